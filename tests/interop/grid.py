#!/usr/bin/env python3
"""Silos that join an Orleans cluster and leave it, as processes: each brings a member of the group, a dead voter is
replaced by one of them, and nothing acknowledged is lost meanwhile."""

import fcntl
import json
import os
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
JOINING, DEAD = 2, 6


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
        """The status of this member's newest silo in Orleans' table; None if it has none."""
        rows = json.loads((self.group.folder / "cluster/silos.json").read_text())["Silos"]
        return next((row["Status"] for row in reversed(rows) if row["Name"].startswith(f"coord-{self.number}:")), None)

    def freeze_if_joining(self):
        """Holds the table's lock meanwhile, so that the frozen silo does not keep it."""
        with open(self.group.folder / "cluster/silos.lock") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if self.status() != JOINING:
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


def test_slow_start(cluster):
    """a silo that misses its probes while it starts is not declared dead"""
    silo, others = cluster.silos[3], [cluster.silos[1], cluster.silos[2]]

    def reports():
        return sum(other.log.read_text().count("The silo of member 3 does not answer") for other in others)

    def restart():
        assert silo.stop() == 0
        silo.start()

    def caught():
        if silo.mode():
            restart()
        return silo.freeze_if_joining()

    before = reports()
    restart()
    cluster.wait(caught, "the silo to join")
    try:
        cluster.wait(lambda: reports() > before or silo.status() == DEAD, "the others to miss the silo")
        assert silo.status() == JOINING
    finally:
        silo.process.send_signal(signal.SIGCONT)
    cluster.wait(silo.mode, "the slow silo to serve")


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
