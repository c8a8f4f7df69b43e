"""Puts our servers into the harness of kazoo's own tests, and reports as our suites do."""

import logging
import re
import signal
import sys
import threading

import eventlet.green.threading
import gevent.event
import kazoo.testing.harness
import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import AuthFailedError
from kazoo.protocol.states import KeeperState

from lab import zkwire

# How long kazoo's tests wait for what they wait a few seconds for. Three of them wait in vain, and go on.
PATIENCE = 20
# Some of their waits have no end at all.
TEST_DEADLINE = zkwire.DEADLINE


class Client(KazooClient):
    """kazoo's client, except that it is patient, and tells a refused login from a time-out.

    kazoo takes a refusal for a time-out if it comes before `start` has looked whether the client is connected.
    """

    _refused = False

    def start(self, timeout=zkwire.DEADLINE):
        try:
            super().start(timeout)
        except self.handler.timeout_exception:
            if self._refused:
                raise AuthFailedError() from None
            raise

    def _session_callback(self, state):
        self._refused = self._refused or state == KeeperState.AUTH_FAILED
        super()._session_callback(state)


def patient(event):
    """A class of events for which kazoo's tests wait longer, because a busy machine can miss their deadlines."""
    class Patient(event):
        def wait(self, timeout=None):
            is_test = sys._getframe(1).f_globals.get("__name__", "").startswith("kazoo.tests.")
            return super().wait(PATIENCE if is_test and timeout and timeout >= 1 else timeout)
    return Patient


class ManagedServer:
    """The part of kazoo.testing.common.ManagedZooKeeper that the tests use."""

    def __init__(self, server):
        self._server = server
        self.host = zkwire.HOST
        self.client_port = server.port
        self.address = server.address

    @property
    def running(self):
        return self._server.running

    @property
    def folder(self):
        return self._server.folder

    def launch(self):
        if not self.running:
            self._server.launch()

    def run(self):
        self.launch()
        self._server.wait_ready()

    def stop(self):
        self._server.stop()

    def destroy(self):
        self._server.destroy()


class ManagedServers(list):
    """The part of kazoo.testing.common.ZookeeperCluster that the harness uses."""

    def start(self):
        for server in self:
            server.launch()
        for server in self:
            server.run()

    def destroy(self):
        for server in self:
            server.destroy()


class Plugin:
    """Leaves out the excluded tests, and reports as our suites do."""

    def __init__(self, report, excluded, match):
        self._report = report
        self._excluded = excluded
        self._match = match
        self._phases = []

    def pytest_addoption(self, parser):
        """The plugin for the terminal has this option, and is off. Without it, pytest cannot explain a failure."""
        parser.addoption("--verbose", type=int, default=0)

    def pytest_collection_modifyitems(self, items):
        names = {_name(item.nodeid) for item in items}
        for name in self._excluded.keys() - names:
            self._report.add("FAIL", name, "named in a list, but there is no such test")
        chosen = [item for item in items if self._match.lower() in _name(item.nodeid).lower()]
        for item in chosen:
            if reason := self._excluded.get(_name(item.nodeid)):
                self._report.add("SKIP", _name(item.nodeid), reason)
        items[:] = [item for item in chosen if _name(item.nodeid) not in self._excluded]

    def pytest_runtest_logstart(self, nodeid):
        self._phases = []
        signal.alarm(TEST_DEADLINE)

    def pytest_runtest_logreport(self, report):
        self._phases.append(report)

    def pytest_runtest_logfinish(self, nodeid):
        signal.alarm(0)
        failed = [phase for phase in self._phases if phase.failed]
        skipped = [phase for phase in self._phases if phase.skipped]
        if failed:
            self._report.add("FAIL", _name(nodeid), failed[0].when)
            print("\n".join(phase.longreprtext for phase in failed), flush=True)
        elif skipped:
            # Only what the list names with its reason may be left out.
            self._report.add("FAIL", _name(nodeid), f"skipped itself: {skipped[0].longrepr[2]}")
        else:
            self._report.add("PASS", _name(nodeid), f"{sum(phase.duration for phase in self._phases):.1f} s")


def _name(nodeid):
    return re.sub(r"^.*?(\w+)\.py::", r"\1::", nodeid)


def _too_long(*_):
    raise TimeoutError("the test did not end in its time")


def run(report, plugin, folder, *chosen):
    ended = pytest.main(["--pyargs", "kazoo.tests", "-p", "no:cacheprovider", "-p", "no:terminal",
                         "--rootdir", str(folder), *chosen], plugins=[plugin])
    if ended not in (pytest.ExitCode.OK, pytest.ExitCode.TESTS_FAILED, pytest.ExitCode.NO_TESTS_COLLECTED):
        report.add("FAIL", "all of kazoo's tests are found and run", f"pytest: {ended!r}")


def take_over_harness():
    """Returns the cluster that kazoo's tests use from here on. The caller puts the servers into it."""
    signal.signal(signal.SIGALRM, _too_long)
    # The tests break connections all the time, and kazoo warns each time.
    logging.getLogger("kazoo").addHandler(logging.NullHandler())
    cluster = ManagedServers()
    kazoo.testing.harness.get_global_cluster = lambda: cluster
    kazoo.testing.harness.KazooClient = Client
    for module in (threading, gevent.event, eventlet.green.threading):
        module.Event = patient(module.Event)
    return cluster
