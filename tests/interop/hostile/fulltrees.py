"""Clients fill the tree of small members, and keep all the results they can.

The members must then still take, receive and restore snapshots. Their memory barely holds two such states.
"""

import contextlib
import itertools
import re
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from lab import admin, monitoring, servers, suite, zkwire
from lab.scenarios import attacks

SUITES = [suite.Suite("fulltrees", part="memory", minutes=40, measures=True)]

CONTAINER_MIB = 1024
INSTALLED = "has installed the leader's snapshot"
LARGE = bytes(500_000)


def write(client, requests, at_once=1000):
    requests = iter(requests)
    while parts := list(itertools.islice(requests, at_once)):
        assert client.must(zkwire.multi(*parts))[:4] != zkwire.integer(-1), "a multi failed"


def long_name(path):
    """These znodes take about as much memory as they count for. Most others take less."""
    return zkwire.create_container(path + "n" * 256)


def large_data(path):
    return zkwire.create(path, LARGE)


def fill(client, create):
    """Creates znodes until the tree is nearly full. Returns the paths that it gave to `create`."""
    spare = [f"/spare-{number}" for number in range(4)]
    for path in ("/written", *spare):
        client.must(large_data(path))
    paths, made = (f"/{number:x}" for number in itertools.count()), []
    while True:
        some = list(itertools.islice(paths, max(1, 100_000 // len(create("/")[1]))))
        reply = client.call(zkwire.multi(*map(create, some)))
        if reply.error or reply.body[:4] == zkwire.integer(-1):
            write(client, map(zkwire.delete, spare))
            return made
        made += some


@contextlib.contextmanager
def full_group(members, create):
    """Yields the group, the crowd that keeps the results, and the paths."""
    with attacks.Group("", members, long=True).running() as group:
        # It could not write while the tree is full.
        group.neighbour.end()
        paths = fill(group.client(), create)
        group.neighbour = attacks.Neighbour(group.port(-1))
        # It keeps what it has taken until the members are gone.
        crowd = attacks.Crowd(group, member=-1)
        attacks.small_results(crowd)
        try:
            yield group, crowd, paths
        finally:
            group.check_alive()
        assert not any("OutOfMemory" in member.log.read_text() for member in members)


def small(make, count, settings):
    return make(count, settings, container_mib=CONTAINER_MIB, super_digest=admin.DIGEST)


def first(mode, members):
    return next(member for member in members if mode in servers.four_letter_word(member.port, "srvr"))


def catch_up(members):
    with full_group(members, long_name) as (group, _, _):
        late = first("follower", members)
        # Nothing of these reads may keep the old state alive.
        reader = zkwire.Client(late.port)
        reader.send(zkwire.exists("/none", watch=True), attacks.gets("/written", 20))
        reader.receive_reply()
        servers.four_letter_word(late.port, "mntr")
        # The first time replaces a state from the log, and the second time one from a snapshot.
        for _ in range(2):
            before = late.log.read_text().count(INSTALLED)
            with attacks.paused(late):
                write(group.client(-1), [zkwire.put("/written", LARGE)] * 1600, at_once=1)
            suite.eventually(lambda: not late.running or attacks.takes_a_write(late), "the member to catch up")
            assert late.log.read_text().count(INSTALLED) > before, late.log_tail()
        group.check_alive()
        return attacks.survived(group)


def test_members_catch_up(settings):
    """three members: a frozen one catches up from a snapshot, and all restart"""
    return catch_up(small(servers.ensemble, 3, settings))


def test_silos_catch_up(settings):
    """three silos: a frozen one catches up from a snapshot, and all restart"""
    return catch_up(small(servers.silos, 3, settings))


def test_lost_transfer(settings):
    """a member has dropped its state for a snapshot, loses the others, and rebuilds the state from its disk"""
    def znodes():
        began = time.monotonic()
        text = monitoring.figures(late)
        waits.append(time.monotonic() - began)
        return int(re.search(r"^znode_count (\d+)", text, re.MULTILINE)[1])

    members, waits = small(servers.ensemble, 3, settings), []
    with full_group(members, long_name) as (group, _, paths):
        group.neighbour.end()
        late = first("follower", members)
        others = [member for member in members if member is not late]
        with attacks.paused(late):
            write(zkwire.Client(others[0].port), [zkwire.put("/written", LARGE)] * 1600, at_once=1)
        suite.eventually(lambda: znodes() < len(paths), "the member to drop its state")
        with attacks.paused(others[0]), attacks.paused(others[1]):
            waits.clear()
            suite.eventually(lambda: znodes() > len(paths), "the member to rebuild its state")
            assert INSTALLED not in late.log.read_text(), late.log_tail()
        suite.eventually(lambda: not late.running or attacks.takes_a_write(late), "the member to catch up")
        return f"its metrics took at most {max(waits) * 1000:.0f} ms meanwhile"


def test_rewrites(settings):
    """clients keep watches and unread replies, and rewrite the tree during snapshots"""
    def rewrite(paths):
        client = group.client()
        for _ in range(6):
            write(client, (zkwire.put(path, LARGE) for path in reversed(paths)), at_once=2)

    with full_group(small(servers.silos, 1, settings), large_data) as (group, crowd, paths):
        attacks.watches(crowd)
        attacks.unread_replies(crowd)
        with ThreadPoolExecutor(24) as pool:
            list(pool.map(rewrite, (paths[number::24] for number in range(24))))
        group.neighbour.check()


def test_restore(settings):
    """a restore is refused while it does not fit beside the state, and passes after deletes"""
    # This test is about memory. Near the limit, a garbage collection can outlast the usual election time-out.
    members = small(servers.ensemble, 3, [*settings, admin.FREELY, "Coord:ElectionTimeoutMs=10000"])
    with full_group(members, long_name) as (group, _, paths):
        group.neighbour.end()
        leader, znodes = first("leader", members), group.figure("znode_count")
        content, _ = admin.take(leader)
        status, answer = admin.restore(leader, content)
        assert status == 409, answer
        # Small steps, so that the restore passes with as little room as the check allows.
        for step in range(3, 11):
            assert "do not fit together" in answer["error"], answer
            keep = znodes * (10 - step) // 10
            write(group.client(), (zkwire.delete(path + "n" * 256) for path in paths[keep:]))
            del paths[keep:]
            status, answer = admin.restore(first("leader", members), content)
            if status == 200:
                break
        for number, member in enumerate(members):
            suite.eventually(lambda: not member.running or attacks.takes_a_write(member), "the member to serve")
            assert group.figure("znode_count", number) >= znodes, answer
        return f"after {step}0 % of the znodes were deleted"


def test_smallest_member(settings):
    """a restore is refused if only a follower lacks the memory for both states"""
    members = small(servers.ensemble, 3, [*settings, admin.FREELY, f"Coord:MaxTreeBytes={100 << 20}"])
    with servers.running(members):
        leader, follower = first("leader", members), first("follower", members)
        follower.stop()
        follower.heap_limit = 192 << 20
        follower.start()
        client = zkwire.Client(leader.port)
        write(client, (large_data(f"/{number}") for number in range(120)), at_once=1)
        # Members report their limits once a second.
        time.sleep(5)
        status, answer = admin.restore(leader, admin.take(leader)[0])
        assert status == 409 and "do not fit together" in answer["error"], answer
        client.must(zkwire.create("/same-session"))
        assert attacks.takes_a_write(follower)


def test_too_small(settings):
    """a member refuses a snapshot that exceeds its memory, says why, and catches up when the tree has shrunk"""
    members = servers.ensemble(3, settings)
    with servers.running(members):
        client, follower = zkwire.Client(first("leader", members).port), first("follower", members)
        follower.stop()
        paths = [f"/{number}" for number in range(700)]
        write(client, map(large_data, paths), at_once=1)
        write(client, (zkwire.put(path, LARGE) for path in paths), at_once=1)
        follower.heap_limit = 256 << 20
        follower.launch()
        suite.eventually(lambda: not follower.running or "snapshot needs more" in follower.log.read_text(), "a refusal")
        assert follower.running, follower.log_tail()
        write(client, map(zkwire.delete, paths[1:]), at_once=1)
        suite.eventually(lambda: not follower.running or attacks.takes_a_write(follower), "the member to catch up")
        assert follower.running, follower.log_tail()


def main():
    options = suite.arguments(__doc__.splitlines()[0]).parse_args()
    report = suite.Report("fulltrees")
    tests = [test for name, test in globals().items() if name.startswith("test_")]
    suite.run_tests(report, options.match, tests, [servers.LONG_SESSIONS, *options.set])
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
