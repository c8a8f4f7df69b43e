#!/usr/bin/env python3
"""One program on every machine: the portable disk, the build for Windows under Wine, and the installed tool."""

import contextlib
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import servers
import suite
import zkwire
from shipping import run, serving

HERE = Path(__file__).resolve().parent
WINE = Path("/usr/lib/wine/wine64")
TEXT = "grüße 日本"
QUIETLY = ("--nologo", "-v", "quiet", "-nodeReuse:false", "-p:RunAnalyzers=false")


def test_kill9(_):
    """the portable disk loses no acknowledged write in the kill -9 suite"""
    return run(HERE / "kill9", env=dict(os.environ, COORD_PORTABLE_DISK="1")).splitlines()[-1]


def test_tool(folder):
    """the tool, packed in a clone by a file URL and installed elsewhere, shows its help, serves and writes"""
    run("git", "clone", "--quiet", "--depth", "1", servers.REPOSITORY.as_uri(), folder / "clone")
    run("dotnet", "pack", folder / "clone/silo-host", "-c", "Release", "-o", folder / "packages", *QUIETLY)
    shutil.rmtree(folder / "clone")
    run("dotnet", "tool", "install", "Orleans.Coord.Cli", "--tool-path", folder / "bin", "--source",
        folder / "packages")
    coord = folder / "bin/coord"
    # The tool's launcher looks for .NET only in the usual places.
    environment = {"DOTNET_ROOT": str(Path(shutil.which("dotnet")).resolve().parent), **os.environ}
    assert {"up", "ls", "backup"} <= set(run(coord, env=environment).split())
    port = servers.free_port()
    with serving([coord, "up", "--port", port], folder / "log", cwd=folder, env=environment):
        run(coord, "create", "/hello", "world", "--servers", f"{servers.HOST}:{port}", env=environment)
        assert zkwire.Client(port).must(zkwire.get("/hello"))[4:9] == b"world"


class Windows:
    """The build for Windows, in a Wine of its own."""

    def __init__(self, folder):
        if not WINE.exists():
            raise unittest.SkipTest("needs Debian's wine64")
        self.folder = folder
        run("dotnet", "publish", "silo-host", "-c", "Release", "-r", "win-x64", "--self-contained", "-o",
            folder / "program", *QUIETLY)
        self.program = [WINE, folder / "program/Orleans.Coord.SiloHost.exe"]
        # Wine cannot map memory twice. The variables of this machine's .NET mean nothing there.
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith("DOTNET_")}
        self.environment.update(WINEPREFIX=str(folder / "wine"), WINEDEBUG="-all", LC_ALL="C.UTF-8",
                                WINEDLLOVERRIDES="mshtml=", DOTNET_EnableWriteXorExecute="0")
        self.port = servers.free_port()

    def coord(self, *words):
        """What a command writes to its standard output, which is a file."""
        with open(self.folder / "out", "wb") as out, open(self.folder / "err", "wb") as err:
            code = subprocess.call([*self.program, *words, "--servers", f"{servers.HOST}:{self.port}", "--timeout",
                                    "120s"], stdin=subprocess.DEVNULL, stdout=out, stderr=err, cwd=self.folder,
                                   env=self.environment, timeout=zkwire.DEADLINE)
        assert code == 0, f"{words}: {code}\n{(self.folder / 'err').read_text(errors='replace')}"
        return (self.folder / "out").read_bytes()

    @contextlib.contextmanager
    def silo(self):
        """Runs a silo, and kills it when the block ends."""
        log = self.folder / "log"
        with open(log, "wb") as output:
            # The default host has a key, and Wine cannot import the elliptic-curve key that follows from it.
            process = subprocess.Popen(
                [*self.program, "up", "--host", "standalone", "--port", str(self.port), "--data", "data"],
                stdin=subprocess.DEVNULL, stdout=output, stderr=output, cwd=self.folder, env=self.environment)

        def ready():
            said = log.read_text(errors="replace")
            assert process.poll() is None, f"ended with code {process.returncode}:\n{said}"
            return "\nready " in "\n" + said

        try:
            suite.eventually(ready, "the silo to serve", zkwire.DEADLINE)
            yield
        finally:
            process.kill()
            process.wait()
            # Ends the helper processes of this prefix, and no other Wine's.
            for option in ("--kill", "--wait"):
                subprocess.call([WINE.with_name("wineserver"), option], env=self.environment)


def test_windows(folder):
    """the build for Windows serves under Wine, is killed, has all writes after its restart, and dumps UTF-8"""
    windows = Windows(folder)
    paths = [f"/n{number}" for number in range(200)]
    with windows.silo():
        windows.coord("create", "/x", TEXT)
        client = zkwire.Client(windows.port)
        for path in paths:
            client.must(zkwire.create(path, b"data"))
    with windows.silo():
        assert windows.coord("get", "/x").decode().strip() == TEXT
        assert {path[1:] for path in paths} <= set(windows.coord("ls", "/").decode().split())
        assert TEXT in windows.coord("dump", "/x").decode()


def main():
    options = suite.arguments(__doc__).parse_args()
    report = suite.Report("portable")
    for test in suite.tests_of(sys.modules[__name__]):
        with tempfile.TemporaryDirectory(prefix="coord-portable-") as folder:
            suite.run_tests(report, options.match, [test], Path(folder))
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
