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

from lab import servers, tools

WINE = Path("/usr/lib/wine/wine64")
# The copy beside the tests is machine code for Linux.
PORTABLE_PROGRAM = servers.REPOSITORY / "silo-host/obj/Release/net11.0/Orleans.Coord.SiloHost.dll"
# Wine's errors for elliptic-curve keys. A test that meets one cannot run there.
NO_CURVES = ("0x80090029", "0xc1000002", "Cryptography.Cryptographi")
# Under Wine, a few in a hundred accepted connections end at once, whichever program listens. So a failed test runs
# again, and at first it does not wait long.
REPEATS = 2
FIRST_PATIENCE = "00:00:30"


def path_of(file):
    """What Windows calls a file of this machine."""
    return "Z:" + str(file).replace("/", "\\")


def _failure_of(test):
    """The exception of a test in xunit's report; None if the test has passed."""
    failure = test.find("failure")
    return None if failure is None else f"{failure.get('exception-type')}: {failure.findtext('message')}"


def _failed(cases):
    """The tests that have failed, but for those that need a key."""
    return [case for case in cases.values() if case["failure"]
            and not any(error in case["failure"] for error in NO_CURVES)]


class Wine:
    """A Windows of its own in a temporary folder. All its processes end with the block."""

    def __enter__(self):
        if not WINE.exists():
            raise unittest.SkipTest("needs Debian's wine64")
        self.dotnet = [WINE, tools.dotnet_for_windows()]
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
        # The tests look for the repository above their folder.
        copy = tests.parents[2] / "wine" / tests.parent.name
        shutil.rmtree(copy, ignore_errors=True)
        shutil.copytree(tests.parent, copy, copy_function=os.link)
        if (program := copy / PORTABLE_PROGRAM.name).exists():
            program.unlink()
            shutil.copy(PORTABLE_PROGRAM, program)
        configuration = (copy / tests.name).with_suffix(".runtimeconfig.json")
        settings = json.loads(configuration.read_text())
        # xunit needs this switch under Wine.
        settings["runtimeOptions"]["configProperties"]["Switch.System.Reflection.ForceEmitInvoke"] = True
        configuration.unlink()
        configuration.write_text(json.dumps(settings))

        cases = self._results(copy / tests.name, filters, seconds, COORD_PATIENCE=FIRST_PATIENCE)
        assert cases, f"no test of {project} has run"
        for _ in range(REPEATS):
            if methods := {case["method"] for case in _failed(cases)}:
                only = [word for method in methods for word in ("-method", method)]
                again = self._results(copy / tests.name, only, seconds)
                cases.update({name: case for name, case in again.items() if not case["failure"]})
        failures = [f"{case['name']}: {case['failure'][:300]!r}" for case in _failed(cases)]
        assert not failures, "\n".join([f"{len(failures)} tests of {project} failed", *failures])
        keyed = sum(bool(case["failure"]) for case in cases.values())
        return len(cases) - keyed, keyed

    def _results(self, tests, filters, seconds, **environment):
        results = tests.with_name("results.xml")
        results.unlink(missing_ok=True)
        said = self.run(*self.dotnet, tests.name, *filters, "-result-xml", results.name, folder=tests.parent,
                        check=False, seconds=seconds, **environment)
        assert results.exists(), f"{tests.stem} has not ended:\n{said[-3000:]}"
        return {test.get("name"): {"name": test.get("name"), "method": f"{test.get('type')}.{test.get('method')}",
                                   "failure": _failure_of(test)}
                for test in xml.parse(results).iter("test") if test.get("result") in ("Pass", "Fail")}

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
