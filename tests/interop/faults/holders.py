"""A crashed holder's lock moves after its disconnect grace, a living holder keeps its own, and singletons move at once.

Most holders have sessions of an hour, so only the grace can move their locks. `--trials` is the number of kills, and of
resets. `--grace` is that of the living holders; try 500 to see how often a fail-over outlasts half of it.
"""

import contextlib
import json
import random
import signal
import statistics
import sys
import time
from concurrent import futures

from lab import servers, suite
from lab.scenarios import lock_holders
from lab.scenarios.lock_holders import ENDED, singleton_on

SUITES = [suite.Suite("holders", part="faults", minutes=40, alone="long")]

SHORT = ";DisconnectGrace=500ms"
LANES, LOCKS = 6, 30
options = None


def line_up(ports, *names):
    """Waits until each lock has a holder and a waiter."""
    paths = [f"/locks/{name}" for name in names]
    suite.eventually(lambda: all(len(line) == 2 for line in lock_holders.children(ports, *paths)),
                     f"two to ask for {names}")


def hand_over(first, second, ports, name):
    """Kills the holder while the second one waits. Returns the seconds until that one has the lock."""
    (old,) = first.wait(lambda: first.said("held"), "the first to hold the lock")
    line_up(ports, name)
    killed = first.kill()
    (new,) = second.wait(lambda: second.said("held"), "the lock to move")
    assert new.time > killed and new.token > old.token and not first.said("lost"), (old, killed, new)
    return new.time - killed


def check_journal(ports, name):
    """No guarded write of a holder comes after one of a later holder. Returns the number of writes."""
    (names,) = lock_holders.children(ports, f"/journal/{name}")
    entries = sorted((entry.split("-") for entry in names), key=lambda one: one[1])
    tokens = [int(token) for token, _ in entries]
    assert tokens == sorted(tokens), f"a stale write to {name}: {entries}"
    return len(tokens)


def test_kills(cluster):
    """grace: killed holders; each lock moves after the kill, and never before"""
    def lane(name):
        # A holder that writes often dies with unread replies, so its kernel resets the connection.
        def start():
            return ends.enter_context(lock_holders.holder(cluster.connection(SHORT), [name], write_every_ms=pause_ms))
        pause_ms, seconds = 2 if name == "kill0" else 100, []
        with contextlib.ExitStack() as ends:
            holder = start()
            holder.wait(lambda: holder.said("held"), "the first holder")
            for _ in range(-(-options.trials // LANES)):
                waiter = start()
                seconds.append(hand_over(holder, waiter, cluster.ports, name))
                holder = waiter
        check_journal(cluster.ports, name)
        return seconds
    with futures.ThreadPoolExecutor(LANES) as lanes:
        seconds = sum(lanes.map(lane, [f"kill{number}" for number in range(LANES)]), [])
    return f"{len(seconds)} kills, {min(seconds):.2f} to {max(seconds):.2f} s, median {statistics.median(seconds):.2f}"


def test_one_side(cluster):
    """grace: resets of the server's side alone; no stale guarded write passes"""
    names, late, resets = [f"reset{number}" for number in range(LOCKS)], 0, 0
    with lock_holders.Proxy(cluster.ports[:3]) as proxy, contextlib.ExitStack() as ends:
        through = f"127.0.0.1:{proxy.port}{SHORT}"
        both = [ends.enter_context(lock_holders.holder(through, names, write_every_ms=150)) for _ in range(2)]

        def newest(name):
            return max((event for one in both for event in one.said("held", name)), key=lambda e: e.token, default=None)

        def is_known_lost(event):
            return any(lost.token == event.token for one in both for lost in one.said("lost", event.name))
        while resets < options.trials:
            line_up(cluster.ports, *names)
            suite.eventually(lambda: all(newest(name) and not is_known_lost(newest(name)) for name in names), "holders")
            holders = [newest(name) for name in names]
            links = [link for link in proxy.links if link.session in {one.session for one in holders}]
            proxy.end(links, "server")
            resets += len(holders)
            # Some learn of it around the end of the grace, so that their attach and their repeated writes race with it.
            racing = random.sample(links, len(links) // 3)
            for link in racing:
                time.sleep(0.7 / len(racing))
                proxy.end([link], "client")
            deceived = [one for one in holders if one.session not in {link.session for link in racing}]
            suite.eventually(lambda: all(newest(one.name) != one for one in deceived), "the locks to move")
            late += sum(not is_known_lost(one) for one in deceived)
            proxy.end(links, "client")
            suite.eventually(lambda: all(map(is_known_lost, deceived)), "the holders to learn of their loss")
    writes = sum(check_journal(cluster.ports, name) for name in names)
    assert late and writes
    return f"{resets} resets, {late} holders learned late, {writes} guarded writes"


def test_both_sides(cluster):
    """grace: a holder that is reset on both sides, and finds no other connection, knows of its loss first"""
    with lock_holders.Proxy(cluster.ports[:3]) as proxy, \
            lock_holders.holder(f"127.0.0.1:{proxy.port}{patient()}", ["both"]) as first:
        first.wait(lambda: first.said("held"), "the holder")
        with lock_holders.holder(cluster.connection(), ["both"]) as second:
            line_up(cluster.ports, "both")
            proxy.refuse()
            proxy.end(proxy.links, "client", "server")
            (granted,) = second.wait(lambda: second.said("held"), "the lock to move")
        assert first.said("lost")[0].time < granted.time


def test_namespaces(cluster):
    """grace: on a namespace, also through a silo without a member"""
    ports = namespace_ports(cluster)
    for silo, port in enumerate(ports):
        name = f"space{silo}"
        with lock_holders.holder(f"127.0.0.1:{port}{SHORT}", [name], write_every_ms=2 * (silo % 2)) as first:
            first.wait(lambda: first.said("held"), "the holder")
            with lock_holders.holder(cluster.connection(f";Namespace=orders{SHORT}"), [name]) as second:
                hand_over(first, second, ports, name)
                with lock_holders.holder(f"127.0.0.1:{port}", [name]) as third:
                    hand_over(second, third, ports, name)


def test_grains(cluster):
    """grace: sessions over grains, of the default tree and of a namespace"""
    for space, ports in (("", cluster.ports), (";Namespace=orders", namespace_ports(cluster))):
        command = ["dotnet", lock_holders.HOLDER, "grains", cluster.members, cluster.key, f"unused{space}{patient()}"]
        with lock_holders.Process(*command, lock_holders.HOUR_MS, "grains") as first:
            first.wait(lambda: first.said("held"), "the holder")
            assert not first.says("DisconnectGrace has no effect"), first.tail()
            with lock_holders.holder(cluster.connection(space + SHORT), ["grains"]) as second:
                hand_over(first, second, ports, "grains")


def patient():
    return f";DisconnectGrace={options.grace}ms"


def namespace_ports(cluster):
    """Those of the namespace `orders`, which has members on three of the four silos."""
    if not hasattr(cluster, "orders"):
        cluster.orders = servers.free_port(len(cluster.silos))
        cluster.coord("namespace", "create", "orders", "--port", cluster.orders)
    return [cluster.orders + offset for offset in range(len(cluster.silos))]


@contextlib.contextmanager
def living(cluster, name, *connections):
    """Holders that write all the time, spread over the servers. None may lose its lock meanwhile."""
    spaces = {cluster.connection(): cluster.ports} | dict.fromkeys(connections, cluster.ports)
    if hasattr(cluster, "orders"):
        spaces[cluster.connection(";Namespace=orders")] = namespace_ports(cluster)
    with contextlib.ExitStack() as ends:
        holders = []
        for number, (connection, ports) in enumerate(spaces.items()):
            names = [f"{name}{number}x{each}" for each in range(10)]
            holder = ends.enter_context(lock_holders.holder(connection + patient(), names, 20_000, write_every_ms=500))
            holder.wait(lambda: len(holder.said("held")) == len(names), "all to hold their locks")
            holders.append((holder, names, ports))

        def all_write():
            for holder, names, ports in holders:
                def counts():
                    return [*map(len, lock_holders.children(ports, *(f"/journal/{one}" for one in names)))]
                before = counts()
                holder.wait(lambda: holder.said("lost") or all(now > old + 1 for now, old in zip(counts(), before)),
                            "all to write")
                assert not holder.said("lost"), f"{len(holder.said('lost'))} lost\n{holder.tail()}"
        yield all_write
        all_write()


def test_living(cluster):
    """living holders keep their locks: resets, a change of leader, a moving namespace"""
    namespace_ports(cluster)
    with lock_holders.Proxy(cluster.ports[:3]) as proxy, \
            living(cluster, "calm", f"127.0.0.1:{proxy.port}") as all_write:
        for reset in (True, False, True):
            proxy.end(list(proxy.links), "client", "server", reset=reset)
            all_write()
        cluster.coord("member", "transfer", (cluster.leader() + 1) % 3 + 1)
        all_write()
        (space,) = json.loads(cluster.coord("get", "/zookeeper/config/grid"))["namespaces"]
        homes = {member["silo"] for member in space["members"]}
        cluster.coord("namespace", "move", "orders", min(homes), min({1, 2, 3, 4} - homes))


def is_whole(cluster):
    """Whether all members of the default tree and of the namespace serve, so that another one may fail."""
    for port in cluster.ports + namespace_ports(cluster):
        lock_holders.children([port], "/")
    silos = json.loads(cluster.coord("get", "/zookeeper/config/grid-status"))["silos"]
    return sum(member["state"] in ("Leader", "Follower") for silo in silos for member in silo["members"]) >= 3


def test_members_fail(cluster):
    """living holders keep their locks: the kill, stop and freeze of a leader and of a follower"""
    namespace_ports(cluster)
    command = ["dotnet", lock_holders.HOLDER, "grains", cluster.members, cluster.key, f"unused{patient()}",
               20_000, "rough"]
    with living(cluster, "rough") as all_write, lock_holders.Process(*command) as over_grains:
        over_grains.wait(lambda: over_grains.said("held"), "the holder over grains")
        for fault, is_leader in [(fault, is_leader) for fault in ("kill", "stop", "freeze") for is_leader in (1, 0)]:
            number = cluster.leader() if is_leader else (cluster.leader() + 1) % 3
            silo = cluster.silos[number]
            if fault == "freeze":
                silo.process.send_signal(signal.SIGSTOP)
            else:
                getattr(silo, fault)()
            all_write()
            silo.process.send_signal(signal.SIGCONT)
            cluster.start(number)
            suite.eventually(lambda: is_whole(cluster), "all members to serve again")
            assert not over_grains.said("lost"), f"{fault}\n{over_grains.tail()}"


def test_silo_killed(cluster):
    """silos: a singleton, a grain's lock and a job move when their silo is killed: a member, and a further silo"""
    seconds = []
    for wanted in ({0, 1, 2}, {3}):
        victim = singleton_on(cluster, wanted)
        told = cluster.count(ENDED)
        killed = cluster.silos[victim].kill()
        seconds.append(cluster.next_to("held", "singleton", killed)[1].time - killed)
        cluster.next_to("held", "grain", killed)
        assert cluster.count(ENDED) > told, cluster.tails()
    cluster.start(0, 1, 2, 3)
    runner = cluster.next_to("beat", "job", time.monotonic())[0]
    killed = cluster.silos[runner].kill()
    seconds.append(cluster.next_to("beat", "job", killed + 0.1)[1].time - killed)
    return "member {:.1f} s, further silo {:.1f} s, job {:.1f} s".format(*seconds)


def test_other_killed(cluster):
    """silos: a singleton keeps its lock while the others are killed or stopped in turn"""
    number = singleton_on(cluster, {0, 1, 2, 3})
    silo, since = cluster.silos[number], time.monotonic()
    for other, fault in zip(sorted(set(cluster.silos) - {number}), ("kill", "stop", "kill")):
        told = cluster.count(ENDED)
        getattr(cluster.silos[other], fault)()
        assert singleton_on(cluster, {0, 1, 2, 3}) == number
        assert fault == "kill" or cluster.count(ENDED) == told
    assert not silo.said("lost", after=since), silo.tail()


def test_silo_frozen(cluster):
    """silos: a frozen one keeps its singleton until its session has timed out"""
    silo = cluster.silos[singleton_on(cluster, {0, 1, 2, 3})]
    told, frozen = cluster.count(ENDED), time.monotonic()
    silo.process.send_signal(signal.SIGSTOP)
    seconds = cluster.next_to("held", "singleton", frozen)[1].time - frozen
    assert cluster.count(ENDED) == told
    silo.kill()
    return f"{seconds:.1f} s"


@contextlib.contextmanager
def behind_proxies():
    """Three members, each behind a proxy. Yields them, the silo with the singleton, and a way to cut it off."""
    with lock_holders.Applications() as cluster:
        cluster.listen_ports = [servers.free_port() for _ in cluster.ports]
        proxies = [cluster.enter_context(lock_holders.Proxy([cluster.listen_ports[n]], cluster.ports[n]))
                   for n in range(3)]
        number = singleton_on(cluster, {0, 1, 2}, silos=3)
        silo = cluster.silos[number]

        def end_links(*sides, reset):
            """Ends its proxy, and those sides of its connections that are `own`, or of the `other` silos."""
            ports = silo.local_ports()
            proxies[number].refuse()
            for proxy in proxies:
                own, other = ("server", "client") if proxy is proxies[number] else ("client", "server")
                links = [link for link in proxy.links if proxy is proxies[number] or link.client_port in ports]
                proxy.end(links, *({"own": own, "other": other}[side] for side in sides), reset=reset)
        yield cluster, silo, end_links


def test_firewall():
    """silos: a firewall that resets and refuses all connections is not taken for the end of a process"""
    with behind_proxies() as (cluster, silo, end_links):
        cut = time.monotonic()
        end_links("other", reset=True)
        suite.eventually(lambda: len(silo.said("beat", "singleton", cut)) > 30 or not silo.runs, "it to work on")
        assert not cluster.count(ENDED) and not any(one.said("held", after=cut) for one in cluster.silos.values())


def test_proxy_ends():
    """silos: if a proxy around a living one ends, it answers at the port for members, and keeps its singleton"""
    with behind_proxies() as (cluster, silo, end_links):
        cut = time.monotonic()
        end_links("own", "other", reset=False)
        silo.wait(lambda: len(silo.said("beat", "singleton", cut)) > 30, "it to work on")
        assert not cluster.count(ENDED) and not any(one.said("held", after=cut) for one in cluster.silos.values())


@contextlib.contextmanager
def started(cluster):
    with cluster:
        cluster.start(0, 1, 2)
        cluster.start(3)
        yield cluster


def main():
    global options
    parser = suite.arguments(__doc__)
    parser.add_argument("--trials", type=int, default=300, help="kills, and resets of one side (300)")
    parser.add_argument("--grace", type=int, default=3000, help="that of living holders, in milliseconds (3000)")
    options = parser.parse_args()
    lock_holders.build()
    report = suite.Report("holders")
    suite.run_with(started(lock_holders.Programs()), report, options.match, [
        test_kills, test_one_side, test_both_sides, test_namespaces, test_grains, test_living, test_members_fail])
    suite.run_with(started(lock_holders.Applications()), report, options.match,
                   [test_silo_killed, test_other_killed, test_silo_frozen])
    suite.run_tests(report, options.match, [test_firewall, test_proxy_ends])
    return report.finish()


if __name__ == "__main__":
    sys.exit(main())
