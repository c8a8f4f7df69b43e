"""One program on every machine: the portable disk, the build for Windows under Wine, and the installed tool."""

import contextlib
import os
import shutil
import sys
import tempfile
from pathlib import Path

from lab import applications, servers, suite, wine, zkwire
from lab.scenarios.shipping import run, serving

SUITES = [suite.Suite("portable", part="packages", minutes=40, alone="long")]

TEXT = "grüße 日本"
QUIETLY = ("--nologo", "-v", "quiet", "-nodeReuse:false", "-p:RunAnalyzers=false")


def test_kill9(_):
    """the portable disk loses no acknowledged write in the kill -9 suite"""
    return run("tests/interop/run", "kill9", env=dict(os.environ, COORD_PORTABLE_DISK="1")).splitlines()[-1]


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
        run(coord, "create", "/hello", "world", "--servers", f"{zkwire.HOST}:{port}", env=environment)
        assert zkwire.Client(port).must(zkwire.get("/hello"))[4:9] == b"world"


class Windows:
    """The build for Windows, which carries its own runtime."""

    def __init__(self, under):
        self.wine = under
        run("dotnet", "publish", "silo-host", "-c", "Release", "-r", "win-x64", "--self-contained", "-o",
            under.folder / "program", *QUIETLY)
        self.program = [wine.WINE, under.folder / "program/Orleans.Coord.SiloHost.exe"]
        self.port = servers.free_port()

    def coord(self, *words):
        """What a command writes to its standard output, which is a file."""
        return self.wine.run(*self.program, *words, "--servers", f"{zkwire.HOST}:{self.port}", "--timeout", "120s")

    @contextlib.contextmanager
    def silo(self):
        """Runs a silo, and kills it when the block ends."""
        # The default host has a key, and Wine cannot import the elliptic-curve key that follows from it.
        with applications.Sample("coord", "up", "--host", "standalone", "--port", self.port, "--data", "data",
                                 command=self.program, folder=self.wine.folder,
                                 environment=self.wine.environment) as silo:
            silo.await_line("^ready ")
            yield


def test_windows(_):
    """the build for Windows serves under Wine, is killed, has all writes after its restart, and dumps UTF-8"""
    paths = [f"/n{number}" for number in range(200)]
    with wine.Wine() as under:
        windows = Windows(under)
        with windows.silo():
            windows.coord("create", "/x", TEXT)
            client = zkwire.Client(windows.port)
            for path in paths:
                client.must(zkwire.create(path, b"data"))
        with windows.silo():
            assert windows.coord("get", "/x").strip() == TEXT
            assert {path[1:] for path in paths} <= set(windows.coord("ls", "/").split())
            assert TEXT in windows.coord("dump", "/x")


def main():
    options = suite.arguments(__doc__).parse_args()
    report = suite.Report("portable")
    for test in suite.tests_of(sys.modules[__name__]):
        with tempfile.TemporaryDirectory(prefix="coord-portable-") as folder:
            suite.run_tests(report, options.match, [test], Path(folder))
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
