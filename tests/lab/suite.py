"""How every suite reports: one line per test, then `N passed, N failed, N skipped`."""

import argparse
import contextlib
import inspect
import os
import signal
import subprocess
import sys
import tempfile
import threading
import time
import traceback
import unittest

from lab import servers, zkwire
from lab.catalog import Suite  # noqa: F401 - each suite declares itself with it


# Applications keep their data in temporary folders here. If those do not last, a silo starts only in development.
if subprocess.run(["stat", "--file-system", "--format=%T", tempfile.gettempdir()], capture_output=True,
                  text=True).stdout.strip() in ("tmpfs", "ramfs", "overlayfs"):
    os.environ.setdefault("DOTNET_ENVIRONMENT", "Development")


class Report:
    """Prints results as they come and counts them."""

    def __init__(self, suite):
        self.suite = suite
        self.passed = self.failed = self.skipped = 0

    def add(self, outcome, title, note="", count=1):
        counter = {"PASS": "passed", "FAIL": "failed", "SKIP": "skipped"}[outcome]
        setattr(self, counter, getattr(self, counter) + count)
        print(f"{outcome}  {self.suite}: {title}" + (f"  ({note})" if note else ""), flush=True)

    def finish(self):
        """Prints the last line and returns the exit code."""
        print(summary(self.passed, self.failed, self.skipped), flush=True)
        return 1 if self.failed or not self.passed else 0


def summary(passed, failed, skipped):
    return f"{passed} passed, {failed} failed, {skipped} skipped"


def arguments(description):
    """The command line that all suites share; a suite may add its own to the result."""
    # So that a suite which is told to end still ends the servers it started.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("--server", choices=servers.KINDS, default="coord")
    parser.add_argument("--match", default="", help="only tests whose title contains this text")
    parser.add_argument("--set", action="append", default=[], metavar="Section:Key=Value",
                        help="a setting for our silo, as `./coord up --set` takes it")
    parser.add_argument("--ensemble", action="store_true",
                        help="suites that can: all tests against three of our members, too")
    parser.add_argument("--orleans", action="store_true",
                        help="suites that can: all tests against three silos of an Orleans cluster instead")
    return parser


def run_tests(report, match, tests, *given):
    """Runs each function with the arguments. A docstring's first line is the title, and the returned value a note.

    A test that cannot run here raises SkipTest with the reason.
    """
    for test in tests:
        title = _title(test)
        if match.lower() not in title.lower():
            continue
        started = time.monotonic()
        try:
            note = test(*given)
        except unittest.SkipTest as lacking:
            report.add("SKIP", title, lacking)
        except Exception:  # a failed test must not keep the others from running
            report.add("FAIL", title)
            traceback.print_exc(file=sys.stdout)
        else:
            seconds = f"{time.monotonic() - started:.1f} s"
            report.add("PASS", title, f"{note}, {seconds}" if note else seconds)


def run_with(place, report, match, tests):
    """Runs tests that share what a context manager yields; skips them where it raises SkipTest."""
    tests = [test for test in tests if match.lower() in _title(test).lower()]
    if not tests:
        return
    with contextlib.ExitStack() as ends:
        try:
            given = ends.enter_context(place)
        except unittest.SkipTest as lacking:
            for test in tests:
                report.add("SKIP", _title(test), lacking)
        else:
            run_tests(report, match, tests, given)


def _title(test):
    return inspect.getdoc(test).splitlines()[0]


def long_only(test):
    """Marks a test that only runs with `--long`."""
    test.long_only = True
    return test


def chosen(tests, long):
    """The tests for a short or a long run."""
    return [test for test in tests if long or not hasattr(test, "long_only")]


def tests_of(module, long=True):
    """The module's test functions, in the order they were written. Those that it imports are not among them."""
    found = [value for name, value in vars(module).items()
             if name.startswith("test_") and inspect.isfunction(value) and value.__module__ == module.__name__]
    return sorted(chosen(found, long), key=lambda test: test.__code__.co_firstlineno)


def eventually(condition, what, deadline=zkwire.DEADLINE, told=None):
    """Waits until the condition holds, generously: the machine may be busy. Returns the condition's value.

    `told` is a function whose text a time-out shows, such as the ends of logs.
    """
    end = time.monotonic() + deadline
    pause = 0.01
    while not (value := condition()):
        if time.monotonic() > end:
            raise AssertionError(f"did not happen in {deadline} s: {what}" + (f"\n{told()}" if told else ""))
        time.sleep(pause)
        # Asking is work for the servers, too.
        pause = min(pause * 1.5, 0.1)
    return value


class Background:
    """Runs a function again and again in a thread until the block ends; its failure is the block's."""

    def __init__(self, function):
        self._function = function
        self._stop = threading.Event()
        self._failure = None
        self._thread = threading.Thread(target=self._run)

    def __enter__(self):
        self._thread.start()

    def __exit__(self, kind, *_):
        self._stop.set()
        self._thread.join()
        # A suite that is told to end must not go on with its next test.
        if self._failure and kind is not KeyboardInterrupt:
            raise self._failure

    def _run(self):
        try:
            while not self._stop.is_set():
                self._function()
        except Exception as failure:
            self._failure = failure
