"""Silos that join an Orleans cluster, are dropped by it and leave it, as processes. No acknowledged write is lost."""

import signal
import subprocess
import sys

from lab import membership, postgres, servers, suite, zkwire
from lab.membership import ACTIVE, DEAD, status_of

SUITES = [suite.Suite("grid", part="cluster", minutes=20, short=True, long_options=["--long"])]

VOTERS = (1, 2, 3)


def states(cluster):
    """The kind and state of each member in `./coord member list`; empty while there is no list yet."""
    said = subprocess.run(
        ["./coord", "member", "list", "--servers", ",".join(f"{zkwire.HOST}:{port}" for port in cluster.ports)],
        cwd=servers.REPOSITORY, capture_output=True, text=True, timeout=membership.DEADLINE).stdout
    rows = [line.split() for line in said.splitlines() if line[:1].isdigit()]
    return {int(row[0]): " ".join(row[1:-3]) for row in rows}


def test_voters(cluster):
    """three silos form the group, and the members are listed without anybody having added one"""
    cluster.silos = {number: cluster.silo(cluster, number) for number in VOTERS}
    for silo in cluster.silos.values():
        silo.start()
    cluster.leader()
    cluster.wait(lambda: sorted(states(cluster).values())
                 == ["participant follower", "participant follower", "participant leader"], "three voters in the list")
    # A guest loses its links when it becomes a member. A follower then has no leader, and turns clients away.
    guests = [line for silo in cluster.silos.values() for line in silo.log.read_text().splitlines() if "[218]" in line]
    assert not guests, f"a first voter was taken for a guest: {guests}"


def test_join(cluster):
    """a silo that joins under load becomes an observer, and serves old and new writes"""
    with membership.Load(cluster):
        silo = cluster.add(4)
        cluster.wait(lambda: silo.mode() == "observer", "the new silo to serve")
        assert states(cluster)[4] == "observer observer"


def test_pause(cluster):
    """a silo that Orleans drops during a pause joins again, in the same process"""
    silo, witness = cluster.silos[3], cluster.silos[1].port

    def is_back():
        assert silo.process.poll() is None, "the silo has ended"
        return status_of(3, witness) == ACTIVE and silo.mode()

    cluster.wait(is_back, "the silo to join")
    silo.process.send_signal(signal.SIGSTOP)
    try:
        cluster.wait(lambda: status_of(3, witness) == DEAD, "Orleans to drop the silo")
    finally:
        silo.process.send_signal(signal.SIGCONT)
    cluster.wait(is_back, "the silo to join again")


@suite.long_only
def test_leave(cluster):
    """it leaves in order and by kill -9, and comes back with its data each time, under load"""
    with membership.Load(cluster):
        silo = cluster.silos[4]
        assert silo.stop() == 0
        silo.start()
        cluster.wait(lambda: silo.mode() == "observer", "the silo to serve again")
        silo.kill()
        silo.start()
        cluster.wait(lambda: silo.mode() == "observer", "the killed silo to serve again")


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--long", action="store_true", help="also a silo that leaves and comes back")
    options = parser.parse_args()
    report = suite.Report("grid")
    tests = suite.tests_of(sys.modules[__name__], options.long)
    lacking = postgres.not_ours(options.server)
    if lacking:
        for test in tests:
            report.add("SKIP", test.__doc__, lacking)
        print(suite.summary(0, 0, len(tests)))
        sys.exit(0)
    with membership.ListedGroup() as cluster:
        suite.run_tests(report, options.match, tests, cluster)
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
