"""The grid survives what the default tree survives: dead connections between live silos, a full tree, a low disk.

It runs on the machines of `lab/hosts.py`. `--rounds` sets how often a silo is frozen.
"""

import contextlib
import json
import os
import random
import re
import shutil
import signal
import socket
import subprocess
import sys
import time
import unittest

from lab import hosts, servers, suite, zkwire
from lab.hosts import DEADLINE, LIST, SYSTEM_ERROR, Site, answers, await_all, namespace

SUITES = [suite.Suite("lockouts", part="cluster", minutes=40, long_options=["--rounds", "30"])]
NEEDS = ["iproute2", "nftables"]

SILO_PORT = 11111
DUTIES = servers.program_of("tests/ClusterDuties")


def inside(machine, *command, text=None):
    return subprocess.check_output([*machine._inside, *command], input=text, text=True)


def connections(machine, other, least_segments=0):
    """Those at Orleans' port for silos, as this machine's kernel has them: its own port, and the other's."""
    listed = inside(machine, "ss", "--tcp", "--info", "--oneline", "--numeric", "--no-header", "state", "established",
                    "dst", other.address)
    found = set()
    for line in listed.splitlines():
        ports = tuple(int(end.rpartition(":")[2]) for end in line.split()[2:4])
        segments = min(int((re.findall(rf"data_segs_{way}:(\d+)", line) or [0])[0]) for way in ("in", "out"))
        if SILO_PORT in ports and segments >= least_segments:
            found.add(ports)
    return found


def with_calls(machine, other):
    """Those that Orleans uses. Lifelines go to the same port, but one side sends nothing after the handshake."""
    return connections(machine, other, least_segments=15)


def firewall(machine, verdict, others):
    """Applies a verdict to all packets that arrive on the present connections with the others. New ones pass."""
    if not shutil.which("nft"):
        raise unittest.SkipTest("needs nftables")
    rules = [f"ip saddr {other.address} tcp sport {theirs} tcp dport {own} {verdict}"
             for other in others for own, theirs in connections(machine, other)]
    inside(machine, "nft", "--file", "-", text="\n".join([
        "flush ruleset", "table ip test {", "chain arriving {", "type filter hook input priority 0", *rules, "}", "}"]))


def start_grid(site, count, **settings):
    """Three silos with so many namespaces. Returns the silos and the namespaces' ports."""
    silos = site.machines[:3]
    for silo in silos:
        silo.up("--cluster", LIST, "--key", site.key, **settings)
    for silo in silos:
        silo.await_ready()
    ports = [2281 + number for number in range(count)]
    for port in ports:
        namespace(site, "create", f"n{port}", "--port", port)
    await_all(silos, ports)
    return silos, ports


def leads(machine, port):
    with contextlib.suppress(OSError), socket.create_connection((machine.address, port), timeout=5) as asked:
        asked.sendall(b"srvr")
        return b"Mode: leader" in asked.makefile("rb").read()
    return False


def forget(one, other):
    """The network loses the connections between two machines, as a firewall does. Waits until both have closed them."""
    suite.eventually(lambda: with_calls(one, other) and with_calls(other, one), "a connection", DEADLINE)
    lost = with_calls(one, other), with_calls(other, one)
    firewall(one, "drop", [other])
    firewall(other, "drop", [one])
    suite.eventually(lambda: not lost[0] & connections(one, other) and not lost[1] & connections(other, one),
                     "both silos to close the dead connection", DEADLINE)


def test_dead_connection(_):
    """a namespace outlives a dead connection between two silos, and then the loss of the third"""
    with Site() as site:
        silos, ports = start_grid(site, 1)
        leader, follower, third = sorted(silos, key=lambda silo: not leads(silo, ports[0]))
        began = time.monotonic()
        forget(leader, follower)
        await_all(silos, ports)
        took = time.monotonic() - began
        assert follower.says(r"\[1120\]") and not third.says(r"\[1120\]")
        third.kill()
        await_all([leader, follower], ports)
        return f"back after {took:.1f} s"


def test_dead_connection_of_application(_):
    """an application's silos replace a dead connection, also those without data"""
    with Site() as site:
        application = hosts.Application(site)
        a, b, c, further = site.machines[:4]
        for machine in (a, b, c):
            application.found(machine)
        further.start(hosts.SAMPLE, "silo", "--members", LIST, "--key", site.key)
        for machine in (a, b, c, further):
            machine.await_ready()
        for one, other in ((a, b), (c, further)):
            forget(one, other)
            suite.eventually(lambda: with_calls(one, other), "a new connection", DEADLINE)
        application.call()
        assert all(machine.runs for machine in (a, b, c, further))


def freeze(silo, seconds):
    silo.process.send_signal(signal.SIGSTOP)
    time.sleep(seconds)
    silo.process.send_signal(signal.SIGCONT)


def is_calm(silos):
    """Whether the same connections are open at many looks in a row. A check of a silo's port lasts a second."""
    def look():
        return [connections(silos[i], silos[i - 1]) for i in range(3)]
    first, end = look(), time.monotonic() + 3
    while time.monotonic() < end:
        if look() != first:
            return False
        time.sleep(0.2)
    return True


def test_frozen(options):
    """namespaces come back after silos were frozen while connections were reset and opened"""
    draw = random.Random(options.seed)
    with Site() as site:
        silos, ports = start_grid(site, 3)
        waits = []
        for number in range(options.rounds):
            # Only the others see the reset. For this silo the connections stay open, beside the new ones.
            victim = silos[number % 3]
            firewall(victim, "reject with tcp reset", [silo for silo in silos if silo is not victim])
            time.sleep(draw.uniform(0, 0.15))
            for frozen in (victim, draw.choice(silos))[:1 + number % 2]:
                freeze(frozen, draw.choice([2.9, 3.1, 3.5, 5, 10.5]))
            waits.append(await_all(silos, ports))
            print(f"      round {number + 1}: {waits[-1]:.1f} s", flush=True)
        suite.eventually(lambda: is_calm(silos), "the silos to stop opening connections", DEADLINE)
        return f"seed {options.seed}, {options.rounds} rounds, back after at most {max(waits):.1f} s"


def fill(machine):
    """An ordinary client writes until not even an empty znode fits."""
    with contextlib.closing(machine.client(DEADLINE)) as client:
        sequential = 2
        while (code := client.call(zkwire.create("/full-", bytes(500_000), sequential)).error) == 0:
            pass
        assert code == client.call(zkwire.create("/empty")).error == SYSTEM_ERROR


def test_full_tree(_):
    """with a full default tree, silos restart one by one, namespaces serve, and one can be deleted"""
    with Site() as site:
        silos, ports = start_grid(site, 1, MaxTreeBytes=4 << 20)
        fill(silos[0])
        for silo in silos:
            silo.stop()
            silo.start()
            await_all(silos, ports)
        namespace(site, "delete", f"n{ports[0]}", "--yes")
        assert not json.loads(silos[0].read("/zookeeper/config/grid"))["namespaces"]
        assert not answers(silos[0], 2181, zkwire.create("/more"))


def test_low_disk(_):
    """with low disks, all silos restart, and namespaces serve reads"""
    with Site() as site:
        silos, ports = start_grid(site, 1)
        for silo in silos:
            silo.kill()
        more_than_free = 2 * shutil.disk_usage(site.folder).free
        for silo in silos:
            silo.up("--cluster", LIST, "--key", site.key, DiskReserveBytes=more_than_free)
        await_all(silos, [2181, *ports], zkwire.sync("/"))
        assert not answers(silos[0], 2181, zkwire.create("/more"))


def test_full_tree_of_application(_):
    """with a full tree, an application's silos restart, its singleton gets its lock, and its job runs"""
    with Site() as site:
        silos = site.machines[:3]
        # The tree's limit follows the heap.
        os.environ["DOTNET_GCHeapHardLimit"] = f"{256 << 20:x}"
        try:
            for silo in silos:
                silo.start(DUTIES, LIST, site.key, f"{silo.name}:2888", silo.data, 2181)
            for silo in silos:
                silo.await_line("^the silo runs")
            fill(silos[0])
            for silo in silos:
                silo.kill()
            for silo in silos:
                silo.start()
        finally:
            del os.environ["DOTNET_GCHeapHardLimit"]

        def all_say(*patterns):
            said = "".join(silo.log.read_text() for silo in silos)
            return all(len(re.findall(pattern, said, re.MULTILINE)) >= count for pattern, count in patterns)
        # The singleton's state does not grow, so it counts on. The job's own writes are refused.
        suite.eventually(lambda: all_say(("^the silo runs", 3), (r"^tick \d+", 2), (r"^count \d+", 2)),
                         "the silos, the job and the singleton to run", DEADLINE)


if __name__ == "__main__":
    parser = suite.arguments(__doc__.splitlines()[0])
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 30))
    given = parser.parse_args()
    report = suite.Report("lockouts")
    if given.server == "coord":
        servers.build(DUTIES)
        hosts.contain()
    if hosts.INSIDE not in os.environ:
        report.add("SKIP", "dead connections and full trees", "needs our own silos, and the right to make namespaces")
        print(suite.summary(0, 0, 1))
        sys.exit(0)
    suite.run_tests(report, given.match, suite.tests_of(sys.modules[__name__]), given)
    sys.exit(report.finish())
