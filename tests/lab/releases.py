"""Programs of earlier releases."""

import os
import shutil
import subprocess
import tempfile
from pathlib import Path

from lab import servers

# What users of the main branch had before this version. Another one: COORD_PREVIOUS=COMMIT.
PREVIOUS = os.environ.get("COORD_PREVIOUS", "5cbd6a3e")
PREVIOUS_LEVEL = 16


def program_of(commit, project="silo-host", name="Orleans.Coord.SiloHost"):
    """The command that runs a program of an older version. It is built once, in artifacts/releases.

    COORD_RELEASE_<COMMIT> may name a folder of tools/unpack-release that is already built in Release.
    """
    if checkout := os.environ.get(f"COORD_RELEASE_{commit}"):
        return ["dotnet", str(Path(checkout) / project / f"bin/Release/net11.0/{name}.dll")]
    folder = servers.REPOSITORY / "artifacts" / "releases" / f"{commit}-{Path(project).name}"
    program = folder / f"{name}.dll"
    if not program.exists():
        with tempfile.TemporaryDirectory(prefix="coord-release-") as sources:
            subprocess.run([servers.REPOSITORY / "tools/unpack-release", commit, sources], check=True)
            done = subprocess.run(
                ["dotnet", "publish", project, "-c", "Release", "-o", folder.with_suffix(".new"), "--nologo",
                 "-v", "quiet", "-nodeReuse:false", "-p:RunAnalyzers=false"],
                cwd=sources, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
            assert done.returncode == 0, done.stdout[-3000:]
            shutil.rmtree(folder, ignore_errors=True)
            folder.with_suffix(".new").rename(folder)
    return ["dotnet", str(program)]
