"""Makes the NuGet packages."""

import os
import shutil
import subprocess
import xml.etree.ElementTree as xml
from pathlib import Path

from lab import servers

# A folder with packages that are already made.
GIVEN = os.environ.get("COORD_PACKAGES")
PACKAGES = Path(GIVEN) if GIVEN else servers.REPOSITORY / "artifacts" / "packages"
NAMES = [f"Orleans.Coord.{name}" for name in (
    "Grains.Abstractions", "Client.Grains", "Clustering", "Testing", "Aspire.Hosting", "Server", "Diagnostics",
    "Postgres", "Primitives", "Client", "Recipes", "Client.Hosting", "OpenTelemetry", "DistributedLock",
    "RateLimiting", "ServiceDiscovery", "Aspire")]


def run(command, folder=servers.REPOSITORY, **environment):
    done = subprocess.run(command, cwd=folder, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, env={**os.environ, **environment})
    assert done.returncode == 0, done.stdout[-3000:]
    return done.stdout


def version(name="Version", file="Directory.Build.props"):
    return xml.parse(servers.REPOSITORY / file).findtext(f"PropertyGroup/{name}")


def pack():
    if not GIVEN:
        shutil.rmtree(PACKAGES, ignore_errors=True)
        run(["./coord", "pack"])
