"""Runs the test suite that kazoo ships (kazoo.tests) against our server.

kazoo's harness starts a cluster of real ZooKeeper servers. A pytest plugin puts a cluster of one in its
place: the server under test. Tests that stop and start a server do so with ours.
"""

import os
import re
from pathlib import Path

import kazoo.testing.harness

from lab import clusters, servers, suite, zkwire
from lab.scenarios.kazoo_harness import ManagedServer, Plugin, run, take_over_harness

SUITES = [
    suite.Suite("kazoo", part="clients", minutes=20, short=True, long_options=["--ensemble"]),
    suite.Suite("kazoo-orleans", part="clients", minutes=30, options=["--orleans"]),
    suite.Suite("kazoo-namespace", part="cluster", minutes=30, options=["--namespace"]),
]
NEEDS = ["python3-kazoo", "python3-pytest", "python3-mock", "python3-objgraph"]

HERE = Path(__file__).resolve().parent


class CarryingSilo(ManagedServer):
    """A silo's port for a namespace of which it has no member."""

    def __init__(self, server, port):
        super().__init__(server)
        self.client_port = port
        self.address = f"{zkwire.HOST}:{port}"

    def run(self):
        super().run()
        # A silo is ready when it serves the default tree. The ports of namespaces open a little later.
        clusters.connect(lambda: [self.client_port]).close()


def read_list(*names):
    """Lines of `name  reason`; the name as we print it: module::Class::test."""
    files = [HERE / name for name in names if (HERE / name).exists()]
    lines = [line.strip() for file in files for line in file.read_text().splitlines()]
    return dict(re.split(r"\s+", line, maxsplit=1) for line in lines if line and not line.startswith("#"))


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
    with clusters.Cluster(4, extra, **settings) as grid:
        grid.login = ["--auth", "super:test"]
        grid.create("kazoo")
        silo = grid.stranger("kazoo")
        cluster[:] = [CarryingSilo(grid.silos[silo], grid.port("kazoo", silo))]
        excluded = read_list("kazoo_excluded.txt", "kazoo_excluded_one.txt")
        run(report, Plugin(report, excluded, options.match), cluster[0].folder, "-k", "not TestReconfig")
        if silo in grid.homes("kazoo"):
            report.add("FAIL", "the silo has no member of the namespace")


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
