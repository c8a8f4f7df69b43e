#!/usr/bin/python3
"""Runs the test suite that kazoo ships (kazoo.tests) against our server.

kazoo's harness starts a cluster of real ZooKeeper servers. A pytest plugin puts a cluster of one in its
place: the server under test. Tests that stop and start a server do so with ours.
"""

import logging
import os
import re
import signal
import sys
import threading
from pathlib import Path

import eventlet.green.threading
import gevent.event
import kazoo.testing.harness
import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import AuthFailedError
from kazoo.protocol.states import KeeperState

import namespaces
import servers
import suite
import zkwire

HERE = Path(__file__).resolve().parent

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
        self.host = servers.HOST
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


class CarryingSilo(ManagedServer):
    """A silo's port for a namespace of which it has no member."""

    def __init__(self, server, port):
        super().__init__(server)
        self.client_port = port
        self.address = f"{servers.HOST}:{port}"

    def run(self):
        super().run()
        # A silo is ready when it serves the default tree. The ports of namespaces open a little later.
        namespaces.connect(lambda: [self.client_port]).close()


class Cluster(list):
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


def read_list(*names):
    """Lines of `name  reason`; the name as we print it: module::Class::test."""
    files = [HERE / name for name in names if (HERE / name).exists()]
    lines = [line.strip() for file in files for line in file.read_text().splitlines()]
    return dict(re.split(r"\s+", line, maxsplit=1) for line in lines if line and not line.startswith("#"))


def _name(nodeid):
    return re.sub(r"^.*?(\w+)\.py::", r"\1::", nodeid)


def _too_long(*_):
    raise TimeoutError("the test did not end in its time")


def run(report, plugin, folder, *chosen):
    ended = pytest.main(["--pyargs", "kazoo.tests", "-p", "no:cacheprovider", "-p", "no:terminal",
                         "--rootdir", str(folder), *chosen], plugins=[plugin])
    if ended not in (pytest.ExitCode.OK, pytest.ExitCode.TESTS_FAILED, pytest.ExitCode.NO_TESTS_COLLECTED):
        report.add("FAIL", "all of kazoo's tests are found and run", f"pytest: {ended!r}")


def run_on_one(report, options, cluster, settings):
    """All tests but those that want three servers."""
    with servers.Server(options.server, options.set, **settings) as server:
        cluster[:] = [ManagedServer(server)]
        excluded = read_list("kazoo_excluded.txt", "kazoo_excluded_one.txt", f"kazoo_excluded_{options.server}.txt")
        chosen = ["-k", "not TestReconfig"] if options.server == "coord" else []
        run(report, Plugin(report, excluded, options.match), server.folder, *chosen)


def run_on_three(report, options, cluster, settings):
    """The tests that stop servers or change the members, or all tests on request."""
    extra = [*options.set, "Coord:ReadOnlyMode=true", "Coord:ReconfigEnabled=true"]
    wants_all = options.ensemble or options.orleans
    if wants_all:
        # Sessions must outlive the restart of a silo, however long a busy machine takes for it. Some tests make a
        # client of their own, so the server must lengthen them.
        extra.append("Coord:MinSessionTimeoutMs=40000")
    if options.orleans:
        kazoo.testing.harness.KazooTestHarness.DEFAULT_CLIENT_TIMEOUT = 40
    start = servers.silos if options.orleans else servers.ensemble
    cluster[:] = [ManagedServer(server) for server in start(3, extra, **settings)]
    excluded = read_list("kazoo_excluded.txt") if wants_all else {}
    chosen = [] if wants_all else ["-k", "TestReadOnlyMode or TestReconfig or test_update_host_list"]
    try:
        cluster.start()
        run(report, Plugin(report, excluded, options.match), cluster[0].folder, *chosen)
    finally:
        cluster.destroy()


def run_on_namespace(report, options, cluster, settings):
    """The tests for one server, on a namespace of three members, through a fourth silo."""
    # Some tests restart that silo, and expect a session of 10 s to survive. It does if the only server is down, but
    # here the members go on, and a busy machine needs longer than that.
    extra = [*options.set, f"Coord:MinSessionTimeoutMs={zkwire.TIMEOUT_MS}"]
    with namespaces.Cluster(4, extra, **settings) as grid:
        grid.login = ["--auth", "super:test"]
        grid.create("kazoo")
        silo = grid.stranger("kazoo")
        cluster[:] = [CarryingSilo(grid.silos[silo], grid.port("kazoo", silo))]
        excluded = read_list("kazoo_excluded.txt", "kazoo_excluded_one.txt")
        run(report, Plugin(report, excluded, options.match), cluster[0].folder, "-k", "not TestReconfig")
        if silo in grid.homes("kazoo"):
            report.add("FAIL", "the silo has no member of the namespace")


def take_over_harness():
    """Returns the cluster that kazoo's tests use from here on. The caller puts the servers into it."""
    signal.signal(signal.SIGALRM, _too_long)
    # The tests break connections all the time, and kazoo warns each time.
    logging.getLogger("kazoo").addHandler(logging.NullHandler())
    cluster = Cluster()
    kazoo.testing.harness.get_global_cluster = lambda: cluster
    kazoo.testing.harness.KazooClient = Client
    for module in (threading, gevent.event, eventlet.green.threading):
        module.Event = patient(module.Event)
    return cluster


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--namespace", action="store_true", help="on a namespace, through a silo without a member")
    options = parser.parse_args()
    report = suite.Report(
        "kazoo, namespace" if options.namespace else "kazoo, three Orleans silos" if options.orleans else "kazoo")
    # As kazoo's harness configures ZooKeeper: the password of `super` is `test`.
    settings = {"super_digest": "super:D/InIHSb7yEEbrWz8b9l71RjZJU=", "sasl_users": {"jaasuser": "jaas_password"}}
    cluster = take_over_harness()
    if options.namespace and options.server != "coord":
        print(suite.summary(0, 0, 1))
        return
    if options.namespace:
        run_on_namespace(report, options, cluster, settings)
    elif not options.orleans:
        run_on_one(report, options, cluster, settings)
    if options.server == "coord" and not options.namespace:
        run_on_three(report, options, cluster, settings)
    code = report.finish()
    # Some tests leave clients behind, whose threads would keep the process alive while they try to reconnect.
    os._exit(code)


if __name__ == "__main__":
    main()
