"""Three silos of one ensemble on this machine, as processes: killed, frozen and stopped under load."""

import signal
import sys

from lab import servers, suite, zkwire
from lab.ensemble import MEMBERS, Ensemble, Writer

SUITES = [suite.Suite("ensemble", part="faults", minutes=20, short=True, long_options=["--long"])]


def under_load(ensemble, disturb):
    """Runs writers while the ensemble is disturbed; nothing acknowledged may be missing at any member afterwards."""
    writers = [Writer(ensemble, start) for start in range(MEMBERS)]
    for writer in writers:
        writer.start()
    ensemble.wait(lambda: all(len(w.acknowledged) > 20 for w in writers), "writes before")
    disturb()
    before = [len(w.acknowledged) for w in writers]
    ensemble.wait(lambda: all(len(w.acknowledged) > b + 20 for w, b in zip(writers, before)), "writes after")
    paths = [path for writer in writers for path in writer.finish()]
    ensemble.wait(ensemble.all_serve, "all members to serve again")
    for port in ensemble.ports:
        client = zkwire.Client(port)
        client.must(zkwire.sync("/"))
        names = set(zkwire.read_children(client.must(zkwire.children("/")))[0])
        missing = [path for path in paths if path[1:] not in names]
        assert not missing, f"port {port} misses {len(missing)} of {len(paths)}, for instance {missing[:3]}"
        client.close()
    return f"{len(paths)} writes"


def test_modes(ensemble):
    """one leader, two followers, and a write at each is read at the others after a sync"""
    ensemble.leader()
    clients = [zkwire.Client(port) for port in ensemble.ports]
    for i, client in enumerate(clients):
        client.must(zkwire.create(f"/m{i}", b"%d" % i))
    for client in clients:
        client.must(zkwire.sync("/"))
        for i in range(MEMBERS):
            assert zkwire.read_data(client.must(zkwire.get(f"/m{i}")))[0] == b"%d" % i
        client.close()


def test_kill_leader(ensemble, times=1):
    """kill -9 of the leader under load: no session and no acknowledged write lost"""
    def disturb():
        for _ in range(times):
            ensemble.kill(ensemble.leader())
            ensemble.wait(ensemble.all_serve, "the killed member to come back")
    return under_load(ensemble, disturb)


@suite.long_only
def test_kill_leaders(ensemble):
    """kill -9 of the leader under load, three times in a row"""
    return test_kill_leader(ensemble, 3)


@suite.long_only
def test_kill_follower(ensemble):
    """kill -9 of a follower under load"""
    def disturb():
        ensemble.kill(ensemble.leader() % MEMBERS + 1)
        ensemble.wait(ensemble.all_serve, "the killed member to come back")
    return under_load(ensemble, disturb)


def test_freeze_leader(ensemble):
    """SIGSTOP of the leader under load, then SIGCONT"""
    def disturb():
        leader = ensemble.leader()
        ensemble.signal(leader, signal.SIGSTOP)
        others = [n for n in range(1, MEMBERS + 1) if n != leader]
        ensemble.wait(lambda: any(ensemble.mode(n) == "leader" for n in others), "another leader")
        ensemble.signal(leader, signal.SIGCONT)
    return under_load(ensemble, disturb)


def test_stop_and_start_all(ensemble):
    """kill -9 of all members at once"""
    def disturb():
        ensemble.kill(*range(1, MEMBERS + 1))
        ensemble.wait(ensemble.all_serve, "all to come back")
    return under_load(ensemble, disturb)


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--long", action="store_true", help="also more kills")
    options = parser.parse_args()
    report = suite.Report("ensemble")
    tests = suite.tests_of(sys.modules[__name__], options.long)
    if options.server != "coord":
        for test in tests:
            report.add("SKIP", test.__doc__, "our own ensemble")
        print(suite.summary(0, 0, len(tests)))
        sys.exit(0)
    with Ensemble([servers.LONG_SESSIONS]) as ensemble:
        suite.run_tests(report, options.match, tests, ensemble)
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
