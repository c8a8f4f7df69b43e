"""No broken proxy, blocked thread pool or failed replica costs a living silo its process, or its singleton unawares.

The silos are those of `holders.py`, each on a machine of `lab/hosts.py`. `--holder` runs another build of them.
"""

import os
import signal
import subprocess
import sys
import time
from pathlib import Path

from lab import hosts, mesh_proxy, servers, suite
from lab.scenarios import lock_holders
from lab.scenarios.lock_holders import ENDED, singleton_on

SUITES = [suite.Suite("liveness", part="faults", minutes=40, alone="long")]
NEEDS = ["iproute2", "nftables"]

SILO_PORT, MEMBER_PORT = 11111, 2888
MEMBERS = {0, 1, 2}
# Ten seconds of the singleton's work. A wrong verdict would come within two, and Orleans' own within eight.
BEATS = 100
BLOCKED_SECONDS = 20
NO_LIFELINE = "[1182]"


class OnHosts(lock_holders.Applications):
    """Three members, and further silos from number 3 on."""

    def __init__(self, *environment):
        super().__init__()
        self.machines = []
        for number in range(1, 6):
            self.machines.append(hosts.Machine(number, self.folder))
            self.callback(self.machines[-1].destroy)
        # /tmp may be in memory.
        self.environment = ["Settings__TemporaryData=true", *environment]
        self.without_singleton = set()

    def command_of(self, number):
        machine = self.machines[number]
        environment = [*self.environment, *["Singleton=false"] * (number in self.without_singleton)]
        return [*machine._inside, "env", *environment, "dotnet", lock_holders.HOLDER, "silo", hosts.LIST, self.key,
                machine.name, machine.data if number in MEMBERS else "-", SILO_PORT, SILO_PORT]

    def mesh(self, number, *ports):
        """Puts a proxy around a machine's silo. As in Istio, the silo's connections to itself bypass it."""
        machine = self.machines[number]
        proxy = self.enter_context(
            lock_holders.Process(*machine._inside, sys.executable, mesh_proxy.__file__, machine.address))
        proxy.wait(lambda: proxy.says("ready"), "the proxy to listen")
        redirect = f"tcp dport {{ {', '.join(map(str, ports))} }} redirect to :{mesh_proxy.PORT}"
        subprocess.run([*machine._inside, "nft", "--file", "-"], check=True, text=True, input=f"""
            table ip mesh {{
                chain arriving {{ type nat hook prerouting priority -100; {redirect}; }}
                chain leaving {{ type nat hook output priority -100; oif != lo mark != {mesh_proxy.MARK} {redirect}; }}
            }}""")
        return proxy

    def works_on(self, number, since):
        """The silo's singleton goes on, and nobody else has had it."""
        silo = self.silos[number]
        silo.wait(lambda: len(silo.said("beat", "singleton", since)) > BEATS or silo.said("lost", after=since), "work")
        taken = [other for other, one in self.silos.items() if one.said("held", "singleton", since)]
        assert not taken and not silo.said("lost", after=since), f"lost, to {taken}\n{self.tails()}"

    def require_running(self, numbers):
        ended = [number for number in numbers if not self.silos[number].runs]
        assert not ended, f"{ended} have ended\n{self.tails()}"


def witness_loses_its_proxy(sick, silos):
    with OnHosts() as cluster:
        proxy = cluster.mesh(sick, SILO_PORT)
        healthy = set(range(silos)) - {sick}
        holder = singleton_on(cluster, healthy, silos)
        cluster.works_on(holder, proxy.kill())
        cluster.require_running(healthy)
        assert not cluster.count(ENDED), cluster.tails()


def test_member_as_witness():
    """a member whose proxy for Orleans' port crashes ends no other silo"""
    witness_loses_its_proxy(sick=2, silos=3)


def test_further_silo_as_witness():
    """a further silo whose proxy for Orleans' port crashes ends no other silo"""
    witness_loses_its_proxy(sick=3, silos=4)


def holder_loses_its_proxy(ports, order=None):
    """The silo with the singleton is behind a proxy, which crashes or obeys the order."""
    with OnHosts() as cluster:
        proxy = cluster.mesh(0, *ports)
        singleton_on(cluster, {0}, silos=3)
        broken = proxy.tell(order) if order else proxy.kill()
        if MEMBER_PORT in ports:
            granted = cluster.next_to("held", "singleton", broken)[1]
            lost = cluster.silos[0].said("lost", "singleton", broken)
            assert lost and lost[0].time < granted.time, f"overtaken before it knew\n{cluster.tails()}"
        else:
            cluster.works_on(0, broken)
        cluster.require_running({1, 2})
        assert not cluster.count(ENDED), cluster.tails()


def test_holders_proxy():
    """a holder whose proxy for Orleans' port crashes keeps its lock"""
    holder_loses_its_proxy([SILO_PORT])


def test_holder_is_cut_off():
    """a holder whose proxy for all ports crashes knows of its loss before the next one begins"""
    holder_loses_its_proxy([SILO_PORT, MEMBER_PORT])


def test_holder_saw_nothing():
    """the same if that proxy closes only the other silos' side"""
    holder_loses_its_proxy([SILO_PORT, MEMBER_PORT], "remote")


def test_holder_is_drained():
    """the same if that proxy drains"""
    holder_loses_its_proxy([SILO_PORT, MEMBER_PORT], "drain")


def test_own_tls():
    """if the application's own TLS keeps lifelines out, each silo says so once, and a singleton moves by time-out"""
    with OnHosts("OwnTls=true") as cluster:
        holder = singleton_on(cluster, MEMBERS, silos=3)
        suite.eventually(lambda: cluster.count(NO_LIFELINE) >= len(MEMBERS), "each silo to warn")
        assert cluster.count(NO_LIFELINE) == len(MEMBERS)
        killed = cluster.silos[holder].kill()
        seconds = cluster.next_to("held", "singleton", killed)[1].time - killed
        assert not cluster.count(ENDED), cluster.tails()
        return f"{seconds:.1f} s"


def test_two_watchers_killed():
    """members keep their locks if two further silos are killed together while the group is slow to commit"""
    with OnHosts() as cluster:
        # In the order of the addresses, the further silos come next after this member, and so both watch it.
        singleton_on(cluster, {2}, silos=5)
        cluster.works_on(2, time.monotonic())
        others = [cluster.silos[number].process for number in (0, 1)]
        for member in others:
            member.send_signal(signal.SIGSTOP)
        killed = min(cluster.silos[number].kill() for number in (3, 4))
        time.sleep(1)
        for member in others:
            member.send_signal(signal.SIGCONT)
        cluster.works_on(2, killed)
        cluster.require_running(MEMBERS)


def test_blocked_pool():
    """two further silos spare a member whose thread pool is blocked"""
    with OnHosts() as cluster:
        singleton_on(cluster, set(range(5)), silos=5)
        slow = cluster.silos[2]
        slow.tell(BLOCKED_SECONDS)
        slow.wait(lambda: slow.says("the pool runs again"), "the pool to run")
        # A silo joins only if each active one answers. The slow one would have read of its death by then.
        cluster.silos[4].stop()
        cluster.start(4)
        cluster.require_running(range(5))
        assert cluster.silos[3].says("[458]"), cluster.tails()


def test_blocked_holder():
    """a member keeps its singleton and its grain's lock while its thread pool is blocked"""
    with OnHosts() as cluster:
        number = singleton_on(cluster, MEMBERS, silos=3)
        slow = cluster.silos[number]
        blocked = slow.tell(BLOCKED_SECONDS)
        slow.wait(lambda: slow.says("the pool runs again"), "the pool to run")
        cluster.works_on(number, blocked)


def test_failed_replica():
    """a member whose replica has failed runs the singleton, with a session at another member"""
    with OnHosts() as cluster:
        # Only this silo has the singleton's class, so Orleans cannot avoid the trap.
        cluster.without_singleton = {1, 2}
        singleton_on(cluster, {0}, silos=3)
        (cluster.machines[0].data / "LOCK").unlink()
        failed = cluster.silos[0]
        failed.wait(lambda: failed.says("[433]"), "the replica to fail")
        since = time.monotonic()
        failed.wait(lambda: len(failed.said("beat", "singleton", since)) > 2 * BEATS, "the singleton to work")


def main():
    parser = suite.arguments(__doc__.splitlines()[0])
    parser.add_argument("--holder", type=Path, help="the file Orleans.Coord.Holder.dll")
    options = parser.parse_args()
    if options.holder:
        lock_holders.HOLDER = options.holder
    else:
        servers.build(lock_holders.HOLDER)
    hosts.contain(programs=())
    report = suite.Report("liveness")
    if hosts.INSIDE not in os.environ:
        report.add("SKIP", "silos behind proxies", "needs the right to make namespaces")
        print(suite.summary(0, 0, 1))
        return 0
    suite.run_tests(report, options.match, suite.tests_of(sys.modules[__name__]))
    return report.finish()


if __name__ == "__main__":
    sys.exit(main())
