#!/usr/bin/env python3
"""Silos that join an Orleans cluster and leave it, as processes: each brings a member of the group, a dead voter is
replaced by one of them, and nothing acknowledged is lost meanwhile."""

import contextlib
import fcntl
import json
import os
import re
import shutil
import signal
import subprocess
import sys

import membership
import postgres
import servers
import suite

VOTERS = (1, 2, 3)
# Orleans' SiloStatus.
JOINING, ACTIVE, DEAD = 2, 3, 6


@contextlib.contextmanager
def locked_table(folder):
    """The file with Orleans' table of silos. No silo uses it meanwhile."""
    with open(folder / "silos.lock") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield folder / "silos.json"


def status_of(folder, number):
    """The status of a member's newest silo in that table; None if it has none."""
    rows = json.loads((folder / "silos.json").read_text())["Silos"]
    return next((row["Status"] for row in reversed(rows) if row["Name"].startswith(f"coord-{number}:")), None)


class Silo(membership.Silo):
    """A silo of the cluster; which silos there are is not among its settings."""

    def start(self, *settings):
        voters = ",".join(str(number) for number in VOTERS)
        command = ["./coord", "up", "--host", "orleans", "--port", str(self.port), "--data", str(self.data)]
        for setting in (f"Coord:ReplicaId={self.number}", f"Coord:Voters={voters}", "Coord:ReconfigEnabled=true",
                        f"Coord:ClusterDirectory={self.group.folder / 'cluster'}",
                        f"Coord:SuperDigest={membership.SUPER_DIGEST}", *self.group.settings, *settings):
            command += ["--set", setting]
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                command, cwd=servers.REPOSITORY, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def status(self):
        return status_of(self.group.folder / "cluster", self.number)

    def freeze_if(self, status):
        """Freezes the silo if it has this status, at a moment when it does not hold the table's lock."""
        with locked_table(self.group.folder / "cluster"):
            if self.status() != status:
                return False
            self.process.send_signal(signal.SIGSTOP)
            os.waitid(os.P_PID, self.process.pid, os.WSTOPPED)
            return True


class Cluster(membership.Group):
    """The silos of one cluster, started one by one."""

    silo = Silo

    def states(self):
        """The kind and state of each member in `./coord member list`; empty while there is no list yet."""
        said = subprocess.run(
            ["./coord", "member", "list", "--servers", ",".join(f"{servers.HOST}:{port}" for port in self.ports)],
            cwd=servers.REPOSITORY, capture_output=True, text=True, timeout=membership.DEADLINE).stdout
        rows = [line.split() for line in said.splitlines() if line[:1].isdigit()]
        return {int(row[0]): " ".join(row[1:-3]) for row in rows}


def test_voters(cluster):
    """three silos form the group, and the members are listed without anybody having added one"""
    for number in VOTERS:
        cluster.add(number)
    cluster.leader()
    cluster.wait(lambda: sorted(cluster.states().values())
                 == ["participant follower", "participant follower", "participant leader"], "three voters in the list")
    # A guest loses its links when it becomes a member. A follower then has no leader, and turns clients away.
    guests = [line for silo in cluster.silos.values() for line in silo.log.read_text().splitlines() if "[218]" in line]
    assert not guests, f"a first voter was taken for a guest: {guests}"


def test_join(cluster):
    """a silo that joins under load becomes an observer, and serves old and new writes"""
    with membership.Load(cluster):
        silo = cluster.add(4)
        cluster.wait(lambda: silo.mode() == "observer", "the new silo to serve")
        assert cluster.states()[4] == "observer observer"


def test_pause(cluster):
    """a silo that Orleans drops during a pause joins again, in the same process"""
    silo = cluster.silos[3]
    with frozen(cluster, silo, lambda: silo.freeze_if(ACTIVE)):
        cluster.wait(lambda: silo.status() == DEAD, "Orleans to drop the silo")


@suite.long_only
def test_slow_start(cluster):
    """a silo that misses its probes while it starts is dropped only later, and then tries again"""
    silo, others = cluster.silos[3], [cluster.silos[1], cluster.silos[2]]

    def excuses():
        return sum(len(re.findall("member 3 does not answer .* still starting", other.log.read_text()))
                   for other in others)

    def caught():
        if silo.mode() and silo.status() == ACTIVE:
            assert silo.stop() == 0
            silo.start(f"Coord:SiloPort={servers.free_port()}", f"Coord:GrainClientPort={servers.free_port()}")
        return silo.freeze_if(JOINING)

    before = excuses()
    with frozen(cluster, silo, caught):
        cluster.wait(lambda: silo.status() == DEAD, "Orleans to drop the silo")
        assert excuses() > before


@contextlib.contextmanager
def frozen(cluster, silo, freeze):
    """Repeats `freeze` until it succeeds. After the block, the silo must join and serve."""
    def is_back():
        assert silo.process.poll() is None, "the silo has ended"
        return silo.status() == ACTIVE and silo.mode()

    try:
        cluster.wait(freeze, "the moment to freeze the silo")
        yield
    finally:
        silo.process.send_signal(signal.SIGCONT)
    cluster.wait(is_back, "the silo to join again")


@suite.long_only
def test_lost_table(cluster):
    """the table of silos is deleted under load, and a restarted silo still finds the others"""
    with membership.Load(cluster):
        with locked_table(cluster.folder / "cluster") as table:
            table.unlink()
        silo = cluster.silos[1]
        silo.kill()
        silo.start()
        cluster.wait(lambda: silo.mode() in ("leader", "follower"), "the restarted silo to serve")
        cluster.wait(lambda: all(one.status() == ACTIVE for one in cluster.silos.values()), "all silos to join")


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


@suite.long_only
def test_replace(cluster):
    """a voter's machine is lost: it is removed, the observer promoted, under load; the lost one cannot come back"""
    with membership.Load(cluster):
        leader = cluster.leader()
        lost = next(silo for number, silo in cluster.silos.items() if number in VOTERS and silo is not leader)
        lost.kill()
        shutil.rmtree(lost.data)
        cluster.command("remove", str(lost.number))
        said = cluster.command("promote", "4")
        assert "member 4 serves as follower" in said, said
        states = cluster.states()
        assert lost.number not in states and states[4] == "participant follower", states
        lost.start()
        cluster.wait(lambda: lost.says("it was removed"), "the others to refuse the lost one")
        assert lost.mode() is None
        cluster.wait(lambda: lost.number not in cluster.states(), "the list to stay as it is")
        lost.kill()


@suite.long_only
def test_new_quorum(cluster):
    """with the promoted one the group survives the loss of its leader"""
    with membership.Load(cluster):
        leader = cluster.leader()
        leader.process.send_signal(signal.SIGKILL)
        leader.process.wait(servers.STOP_DEADLINE)
        cluster.leader()
        leader.start()
        cluster.wait(lambda: leader.mode() is not None, "the killed one to serve again")


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--long", action="store_true", help="also the loss of a voter, and then of the leader")
    options = parser.parse_args()
    report = suite.Report("grid")
    tests = suite.tests_of(sys.modules[__name__], options.long)
    lacking = postgres.not_ours(options.server)
    if lacking:
        for test in tests:
            report.add("SKIP", test.__doc__, lacking)
        print(suite.summary(0, 0, len(tests)))
        sys.exit(0)
    with Cluster() as cluster:
        suite.run_tests(report, options.match, tests, cluster)
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
