"""Windows' own .NET under Wine. It runs the same assemblies that were built here."""

import contextlib
import json
import os
import shutil
import signal
import subprocess
import tempfile
import unittest
import xml.etree.ElementTree as xml
from pathlib import Path

import servers
import tools

WINE = Path("/usr/lib/wine/wine64")
# `dotnet vstest` hangs under Wine.
RUNNER = "xunit.runner.console/2.9.3/tools/net6.0"
# Wine's error for each elliptic-curve key. A test that meets it cannot run there.
NO_CURVES = "0x80090029"


def path_of(file):
    """What Windows calls a file of this machine."""
    return "Z:" + str(file).replace("/", "\\")


def package_folder():
    return Path(os.environ.get("NUGET_PACKAGES") or Path.home() / ".nuget/packages")


class Wine:
    """A Windows of its own in a temporary folder. All its processes end with the block."""

    def __init__(self, sdk=False):
        self._packages = ("dotnet-aspnetcore", "dotnet-sdk") if sdk else ("dotnet-aspnetcore",)

    def __enter__(self):
        if not WINE.exists():
            raise unittest.SkipTest("needs Debian's wine64")
        self.dotnet = [WINE, tools.dotnet_for_windows(*self._packages)]
        self._folder = tempfile.TemporaryDirectory(prefix="coord-wine-")
        self.folder = Path(self._folder.name)
        # Wine cannot map memory twice. It would offer to download a browser, and at its first start Mono.
        self.environment = {
            "WINEPREFIX": str(self.folder / "wine"), "WINEDEBUG": "-all", "WINEDLLOVERRIDES": "mshtml=",
            "WINEPATH": path_of(self.dotnet[1].parent), "DOTNET_ROOT": path_of(self.dotnet[1].parent),
            "LC_ALL": "C.UTF-8", "DOTNET_EnableWriteXorExecute": "0", "DOTNET_CLI_TELEMETRY_OPTOUT": "1"}
        (self.folder / "wine").mkdir()
        try:
            self._start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self._end()
        self._folder.cleanup()

    def end_processes(self):
        """Ends all programs of this Windows, also those that others have started."""
        self._end()
        self._start()

    def run(self, *command, folder=None, check=True, seconds=servers.START_DEADLINE, **environment):
        """Runs a command to its end, and returns what it has written to its standard output."""
        with tempfile.TemporaryFile() as output, tempfile.TemporaryFile() as errors:
            try:
                code = subprocess.call([str(word) for word in command], cwd=folder or self.folder, timeout=seconds,
                                       stdin=subprocess.DEVNULL, stdout=output, stderr=errors,
                                       env={**os.environ, **self.environment, **environment})
            except subprocess.TimeoutExpired:
                code = f"none in {seconds} s"
            output.seek(0)
            errors.seek(0)
            said = output.read().decode(errors="replace")
            assert code == 0 or not check, f"code {code}: {said[-3000:]}{errors.read().decode(errors='replace')}"
            return said

    def unit_tests(self, project, *filters, seconds=1800):
        """Runs a built project's tests with xunit's filters, and counts those that pass and those that need a key."""
        tests = servers.program_of(f"tests/{project}")
        # The runner must lie beside the tests, and the tests look for the repository above their folder.
        copy = tests.parents[2] / "wine" / tests.parent.name
        shutil.rmtree(copy, ignore_errors=True)
        shutil.copytree(tests.parent, copy, copy_function=os.link)
        for file in (package_folder() / RUNNER).glob("*.dll"):
            if not (copy / file.name).exists():
                shutil.copy(file, copy)
        settings = json.loads(tests.with_suffix(".runtimeconfig.json").read_text())
        # The runner needs this switch under Wine.
        settings["runtimeOptions"]["configProperties"]["Switch.System.Reflection.ForceEmitInvoke"] = True
        (copy / "xunit.console.runtimeconfig.json").write_text(json.dumps(settings))
        results = copy / "results.xml"
        said = self.run(*self.dotnet, "xunit.console.dll", tests.name, "-xml", results.name, "-nologo", "-nocolor",
                        *filters, folder=copy, check=False, seconds=seconds)
        assert results.exists(), f"{project} ended before its result:\n{said[-3000:]}"
        assembly = xml.parse(results).find("assembly")
        failures = [f"{case.get('name')}: {case.findtext('failure/message')[:300]}"
                    for case in assembly.iterfind(".//failure/..") if NO_CURVES not in case.findtext("failure/message")]
        assert not failures, "\n".join([f"{len(failures)} tests of {project} failed", *failures])
        passed = int(assembly.get("passed"))
        assert passed, f"no test of {project} has run:\n{said}"
        return passed, int(assembly.get("failed"))

    def _start(self):
        # Otherwise Wine's own services would start with a test's program, and keep its output open.
        self._server("--persistent")
        self.run(WINE, "wineboot", WINEDLLOVERRIDES="mscoree,mshtml=")

    def _end(self):
        self._server("--kill")
        self._server("--wait")
        # Wine's host of drivers can outlive its server.
        mark = f"WINEPREFIX={self.environment['WINEPREFIX']}".encode()
        for process in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if mark in (process / "environ").read_bytes().split(b"\0"):
                    os.kill(int(process.name), signal.SIGKILL)

    def _server(self, option):
        subprocess.call([WINE.with_name("wineserver"), option], env={**os.environ, **self.environment},
                        stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
