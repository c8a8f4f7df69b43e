"""Programs that tests need: Debian's, and those that Debian lacks. Who has them on the PATH is asked for nothing."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from lab import servers

FOLDER = servers.REPOSITORY / "artifacts" / "tools"
# Programs that do in place of a package. Ubuntu has no package chromium, and Node.js brings its own npm.
STAND_INS = {"chromium": ("chromium", "chromium-browser", "google-chrome"), "npm": ("npm",)}
WINDOWS_RUNTIME = "11.0.1"
DOWNLOAD = """<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup><TargetFramework>net11.0</TargetFramework></PropertyGroup>
  <ItemGroup><PackageDownload Include="{packages}" Version="[{version}]" /></ItemGroup>
</Project>
"""


def install(packages):
    """Installs the Debian packages that are missing, if this is root on Debian. Returns those that stay missing."""
    missing = sorted(package for package in set(packages) if not _is_installed(package))
    if not missing or os.geteuid() != 0 or not shutil.which("apt-get"):
        return missing
    print("installing", *missing, flush=True)
    command = ["apt-get", "install", "--yes", "--no-install-recommends", *missing]
    if subprocess.run(command, stdout=subprocess.DEVNULL).returncode:
        for step in (["apt-get", "update"], command):
            subprocess.run(step, stdout=subprocess.DEVNULL, check=True)
    return []


def _is_installed(package):
    if any(map(shutil.which, STAND_INS.get(package, ()))):
        return True
    query = ["dpkg-query", "--show", "--showformat=${db:Status-Status}", package]
    return bool(shutil.which(query[0])) and subprocess.run(query, capture_output=True).stdout == b"installed"


def need(*programs):
    """Skips the test if this machine lacks a program of Debian's, which `run` installs."""
    if lacking := [program for program in programs if not shutil.which(program)]:
        raise unittest.SkipTest(f"wants {', '.join(lacking)}")


def find(program, package=None):
    """Where a program is. If it is missing, micromamba fetches its package from conda-forge, into artifacts/tools."""
    return shutil.which(program) or str(_fetch(package or program, f"bin/{program}"))


def newest_postgres():
    """The folder with the programs of conda-forge's PostgreSQL, which is newer than Debian's."""
    return _fetch("postgresql", "bin/postgres").parent


def libraries(package, platform):
    """The folder with a package's libraries for another kind of machine, from conda-forge."""
    return _fetch(package, "lib", f"--platform={platform}")


def dotnet_for_windows():
    """Windows' dotnet.exe, with the runtime that our programs are built for.

    conda-forge has no .NET 11 for Windows. NuGet has its runtime, but no dotnet.exe.
    """
    dotnet = _fetch("dotnet-aspnetcore", "dotnet/dotnet.exe", "--platform=win-64", "dotnet-aspnetcore=10")
    resolver = dotnet.parent / "host/fxr" / WINDOWS_RUNTIME
    if not resolver.exists():
        with tempfile.TemporaryDirectory() as text:
            names = ("Microsoft.AspNetCore.App", "Microsoft.NETCore.App")
            wanted = ";".join(f"{name}.Runtime.win-x64" for name in names)
            Path(text, "runtime.csproj").write_text(DOWNLOAD.format(packages=wanted, version=WINDOWS_RUNTIME))
            subprocess.run(["dotnet", "restore", "--packages", "got", "-v", "quiet"], cwd=text, check=True)
            for name in names:
                shared = dotnet.parent / "shared" / name / WINDOWS_RUNTIME
                shared.mkdir(parents=True, exist_ok=True)
                for file in Path(text).glob(f"got/{name.lower()}.runtime.win-x64/*/runtimes/**/*.*"):
                    if file.is_file():
                        shutil.copy(file, shared)
        resolver.mkdir()
        shutil.move(shared / "hostfxr.dll", resolver)
    return dotnet


def node_modules(package):
    """The NODE_PATH for an npm package, NAME@VERSION, which is installed into artifacts/tools if it is missing."""
    need("node", "npm")
    folder = FOLDER / package.replace("@", "-")
    if not (folder / "package-lock.json").exists():
        done = subprocess.run(["npm", "install", "--ignore-scripts", "--no-audit", "--prefix", folder, package],
                              stdin=subprocess.DEVNULL, capture_output=True, text=True)
        assert done.returncode == 0, done.stderr[-3000:]
    return str(folder / "node_modules")


def _fetch(package, wanted, *options):
    folder = FOLDER / "-".join([package, *(option.partition("=")[2] for option in options if option.startswith("--"))])
    found = folder / wanted
    if not found.exists():
        if not shutil.which("micromamba"):
            raise unittest.SkipTest(f"wants {package}, or micromamba, which gets it from conda-forge")
        done = subprocess.run(["micromamba", "create", "--yes", "--quiet", "--prefix", folder, "--channel",
                               "conda-forge", *options, package], stdin=subprocess.DEVNULL, capture_output=True, text=True)
        if done.returncode or not found.exists():
            shutil.rmtree(folder, ignore_errors=True)
            raise unittest.SkipTest(f"wants {package}, which micromamba could not get: {done.stderr.strip()[-300:]}")
    return found
