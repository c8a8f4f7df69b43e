"""Hostile and careless clients: none stops a silo, causes an election, loses a write or cuts off another client.

Every attack runs beside a well-behaved client, which must keep its session, on three silos with the heap of a
512 MiB container, and with `--long` on other groups too.

The same group takes all attacks, one after the other. In the end every process is still
the one that was started, and a restart finds everything that was acknowledged.

To add an attack: write a function `attack_…(group)` whose docstring is its title. `group.port()` is a member to speak
to. Whatever it returns is printed. Attacks that need a server of their own are functions `test_…` further below.
"""

import contextlib
import http.client
import shutil
import socket
import struct
import sys
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lab import admin, ensemble, servers, suite, zkwire
from lab.scenarios.attacks import (ADD_WATCH, AUTH_FAILED, BAD_ARGUMENTS, DEFAULT_ELECTIONS, FILTERED_LIST, INVALID_ACL,
                                   LIST_RECURSIVE, LIST_WITH_DATA, MULTI_READ, NOT_EMPTY, RECONFIG, REMOVE_RECURSIVE,
                                   THROTTLED, Group, as_sdk, auth, check, create_with, fill, gets, numbered, paused,
                                   run_group, set_watches, takes_a_write)

SUITES = [suite.Suite("hostile", part="hostile", minutes=40, short=True, measures=True, long_options=["--long"])]

MAX_SESSIONS = 600
SETTINGS = [
    servers.LONG_SESSIONS,
    f"Coord:MaxSessions={MAX_SESSIONS}",
    "Coord:MaxSessionWatches=20000",
]
# For the long attacks, which do not fit into a small container.
AMPLE = ["Coord:MaxUnsentBytes=134217728", "Coord:MaxReplyBytes=33554432"]


def lists(path, count, which=1):
    body = zkwire.text(path) + b"\0" + bytes([which])
    one = struct.pack(">ib", FILTERED_LIST, 0) + zkwire.integer(-1) + body
    return MULTI_READ, one * count + zkwire.integer(-1) + b"\1" + zkwire.integer(-1)


def recursive_lists(path, count):
    one = struct.pack(">ib", LIST_RECURSIVE, 0) + zkwire.integer(-1) + zkwire.text(path) + zkwire.integer(-1)
    return MULTI_READ, one * count + zkwire.integer(-1) + b"\1" + zkwire.integer(-1)


def list_with_data(path):
    return LIST_WITH_DATA, zkwire.text(path) + b"\0\0\1\1"


def is_closed(connection):
    """Reads until the server closes."""
    try:
        while True:
            connection.receive_frame()
    except (zkwire.Disconnected, ConnectionError):
        return True
    except (TimeoutError, socket.timeout):
        return False


def queued_for(client, port):
    """The bytes that the kernel keeps on the server's side of a client's connection."""
    ports = (port, client.socket.getsockname()[1])
    for table in Path("/proc/net").glob("tcp*"):
        for _, local, remote, _, queues, *_ in map(str.split, table.read_text().splitlines()[1:]):
            if (int(local[-4:], 16), int(remote[-4:], 16)) == ports:
                return int(queues.split(":")[0], 16)
    return 0


# The attacks.

def attack_huge_reply(group):
    """a multiRead whose reply would be gigabytes is refused, and was not built"""
    client = group.client()
    client.must(zkwire.create("/huge", bytes(900_000)))
    before = group.resident_mib()
    for _ in range(5):
        assert client.call(gets("/huge", 2400)).error == BAD_ARGUMENTS
    assert client.call(gets("/huge", 8)).error == 0
    assert group.figure("coord_refused_replies") >= 5
    client.must(zkwire.create("/many"))
    for number in range(60):
        client.must(zkwire.create(f"/many/{number}", bytes(900_000)))
    assert client.call(list_with_data("/many")).error == BAD_ARGUMENTS
    client.close()
    return f"{before} MiB before, {group.resident_mib()} after"


def attack_long_paths(group):
    """thousands of children under the longest path make no entry that cannot be applied"""
    client = group.client()
    assert client.call(zkwire.create("/" + "p" * 1_000_000)).error == BAD_ARGUMENTS
    parent = "/" + "p" * 16_000
    client.must(zkwire.create(parent))
    portions = [[f"{parent}/{number}" for number in range(first, first + 60)] for first in range(0, 2160, 60)]
    owner = group.client(1)
    for paths in portions if group.long else portions[:12]:
        owner.must(zkwire.multi(*(zkwire.create(path, b"", zkwire.EPHEMERAL) for path in paths)))
    remove = REMOVE_RECURSIVE, zkwire.text(parent) + zkwire.integer(-1)
    assert client.call(remove).error == NOT_EMPTY
    assert client.call(recursive_lists(parent, 4)).error == BAD_ARGUMENTS
    if group.long:
        assert client.call((LIST_RECURSIVE, zkwire.text(parent) + zkwire.integer(-1))).error == BAD_ARGUMENTS
    owner.close()
    suite.eventually(lambda: client.call(remove).error == 0, "the session's znodes to be gone")
    client.close()
    assert group.figure("coord_refused_writes") >= 2
    suite.eventually(lambda: "too many znodes (MaxWriteZnodes)" in group.members[0].log.read_text(), "the log's reason")


def attack_judgements(group):
    """a client with many identities checks a znode with a long access control list, thousands of times in one multi"""
    def create(entries):
        listed = [(31, "digest", f"user{number}:" + "x" * 27) for number in range(entries)] + [(31, "world", "anyone")]
        return create_with(zkwire.CREATE, "/judged", listed)

    client = group.client()
    assert client.call(create(16_000)).error == INVALID_ACL
    client.must(create(900))
    client.send(*(auth(b"other%d:secret" % number) for number in range(50)))
    assert {client.receive_reply().error for _ in range(50)} == {0}
    client.must(zkwire.multi(*[check("/judged")] * 19_000))
    client.must(zkwire.delete("/judged"))
    client.close()


def attack_quota_statistics(group):
    """a multi creates and deletes the statistics of a large subtree's quota, thousands of times"""
    client = group.client()
    fill(client, "/counted", 20_000 if group.long else 2000)
    quota = "/zookeeper/quota/counted"
    client.must(zkwire.create(quota))
    client.must(zkwire.create(quota + "/zookeeper_limits", b"count=1000000"))
    statistics = quota + "/zookeeper_stats"
    client.must(zkwire.multi(*[zkwire.create(statistics), zkwire.delete(statistics)] * 4000))
    client.close()


def attack_long_work(group):
    """a multiRead of thousands of filtered lists is answered bit by bit"""
    client = group.client()
    fill(client, "/long", 20_000 if group.long else 10_000)
    count = 10_000 if group.long else 200
    client.must(zkwire.create("/long/last", b"", zkwire.EPHEMERAL))
    client.must(zkwire.sync("/"))
    started = time.monotonic()
    reply = client.call(lists("/long", count, which=2))
    assert reply.error == 0 and reply.body.count(b"last") == count, reply.error
    seconds = time.monotonic() - started
    # As many requests of a few bytes each, of which any one is quick.
    requests = 200 if group.long else 50
    client.send(*(zkwire.children("/long") for _ in range(requests)))
    for _ in range(requests):
        assert len(client.receive_reply().body) > 20_000
    client.close()
    return f"{count} lists in {seconds:.1f} s"


def attack_held_children(group):
    """hundreds of lists that find nothing, each of another state of a large folder, hold bounded memory"""
    client = group.client()
    count = 400_000 if group.long else 2000
    fill(client, "/held", count)
    # It fails, but each list before it has to keep the children as they were.
    change = zkwire.multi(*(zkwire.delete(f"/held/{number:06}") for number in range(0, count, 100)), check("/none"))
    readers = []
    for _ in range(130 if group.long else 10):
        readers.append(group.client())
        readers[-1].send(lists("/held", 10_000, which=2))
        client.call(change)
    for reader in readers:
        reader.abort()
        group.client(session=reader.session).close()
    client.close()


def attack_long_watched_paths(group):
    """hundreds of recursive watches with paths of a megabyte do not make a write below them slow"""
    watchers = [group.client() for _ in range(16)]
    for watcher in watchers:
        watcher.call(zkwire.exists("/none", watch=True))
    path = "/" + "x" * 1_000_000
    for depth in range(255 if group.long else 10):
        watchers[0].must((ADD_WATCH, zkwire.text(path + "/a" * depth) + zkwire.integer(1)))
    for watcher in watchers[1:]:
        watcher.send((REMOVE_RECURSIVE, zkwire.text(path + "/a" * 256) + zkwire.integer(-1)))
    assert {watcher.receive_reply().error for watcher in watchers[1:]} == {0}
    for watcher in watchers:
        watcher.close()


@suite.long_only
def attack_watched_folders(group):
    """sessions watch each of 250 long folders above a znode, which is written again and again"""
    folders = ["/" + "w" * 15_000 + "/a" * depth for depth in range(250 if group.long else 20)]
    client = group.client(-1)
    for folder in folders:
        client.must(zkwire.create(folder))
    watchers = [group.client(-1) for _ in range(15)]
    for watcher in watchers:
        watcher.send(*((ADD_WATCH, zkwire.text(folder) + zkwire.integer(1)) for folder in folders))
        assert {watcher.receive_reply().error for _ in folders} == {0}
    writes = 100
    for writer in (client, group.client(0)):
        writer.send(*[zkwire.put(folders[-1], b"")] * writes)
        assert {writer.receive_reply().error for _ in range(writes)} == {0}
        for watcher in watchers:
            assert all(watcher.receive().xid == -1 for _ in range(writes))
        writer.close()
    for watcher in watchers:
        watcher.close()


@suite.long_only
def attack_watched_multis(group):
    """forty sessions watch a subtree, and get all events of multis with 10,000 writes"""
    client = group.client()
    client.must(zkwire.create("/fan"))
    watchers = [group.client(-1) for _ in range(40)]
    for watcher in watchers:
        watcher.must(zkwire.sync("/"))
        watcher.must((ADD_WATCH, zkwire.text("/fan") + zkwire.integer(1)))
    paths = [f"/fan/{number}" for number in range(10_000)]
    for write in (zkwire.create, zkwire.delete):
        client.must(zkwire.multi(*map(write, paths)))
        frames = [watchers[0].receive_frame() for _ in paths]
        assert all(frame.endswith(zkwire.text(path)) for frame, path in zip(frames, paths))
        events = b"".join(map(zkwire.frame, frames))
        assert all(watcher._take(len(events)) == events for watcher in watchers[1:])
    for one in (client, *watchers):
        one.close()


def attack_identities(group):
    """a client cannot swell its writes by identities without end"""
    client = group.client()
    errors = []
    with contextlib.suppress(zkwire.Disconnected):
        for number in range(200):
            client.send(auth(b"user%d:secret" % number))
            errors.append(client.receive_reply().error)
    assert errors.count(0) <= 64 and errors[-1] == AUTH_FAILED, errors
    client = group.client(1)
    client.send(auth(b"u" * 500_000 + b":secret"))
    assert client.receive_reply().error == AUTH_FAILED
    assert is_closed(client)
    assert group.figure("coord_refused_identities") >= 1


def attack_long_reconfig(group):
    """a request that names thousands of new members is refused before anybody compares them"""
    members = b",".join(b"server.%d=m%d:1:2;3" % (number, number) for number in range(1, 10_000))
    body = zkwire.buffer(members) + zkwire.integer(-1) + zkwire.integer(-1) + struct.pack(">q", -1)
    for number in range(len(group.members)):
        client = group.client(number)
        assert client.call((RECONFIG, body)).error == BAD_ARGUMENTS
        client.close()


def attack_wrong_password(group):
    """who connects to a session with a wrong password does not keep it alive, at any member"""
    owner = group.client(timeout_ms=4000)
    owner.must(zkwire.create("/locked", b"", zkwire.EPHEMERAL))
    owner.abort()
    watcher = group.client()
    tries = 0
    deadline = time.monotonic() + zkwire.DEADLINE
    while watcher.call(zkwire.exists("/locked")).error == 0:
        assert time.monotonic() < deadline, f"the session lives on after {tries} wrong passwords"
        for number in range(len(group.members)):
            with contextlib.suppress(zkwire.SessionRefused, zkwire.Disconnected):
                group.client(number, session=(owner.session[0], b"x" * 16), timeout_ms=4000).close()
                raise AssertionError("a wrong password was taken")
            tries += 1
        time.sleep(0.2)
    watcher.close()
    return f"{tries} tries"


def attack_not_reading(group):
    """clients that ask for much and never read take little memory, and are let go in the end"""
    client = group.client()
    client.must(zkwire.create("/unread", bytes(1_000_000)))
    before = group.resident_mib()
    hogs = []
    for number in range(30):
        hog = group.client(number)
        hog.send_bytes(hog.encode(*(zkwire.get("/unread") for _ in range(500))))
        hogs.append(hog)
    client.close()
    time.sleep(3)
    after = group.resident_mib()
    assert after < before + 300, f"{before} MiB before, {after} MiB after"
    queued = max(queued_for(hog, group.port(number)) for number, hog in enumerate(hogs))
    assert 0 < queued < 1 << 20, f"the kernel keeps {queued} bytes for one of them"
    # Who reads late gets everything, in order, unless it was let go.
    with contextlib.suppress(zkwire.Disconnected, ConnectionError):
        for _ in range(500):
            assert len(hogs[0].receive_reply().body) > 1_000_000
    for hog in hogs:
        hog.abort()
    return f"{before} MiB before, {after} MiB with 30 of them, {queued >> 10} KiB in the kernel for each"


def attack_kept_results(group):
    """sessions that never confirm the answers to their numbered writes share a limit, and a newcomer has room"""
    write = zkwire.multi(*[zkwire.put("/hoarded", b"")] * 3000)
    hoarders = [group.client(number) for number in range(70 if group.long else 1)]
    hoarders[0].must(zkwire.create("/hoarded"))
    kept = []
    for hoarder in hoarders:
        kept.append(0)
        for number in range(1, 100):
            reply = hoarder.call(numbered(number, write))
            if reply.error:
                break
            kept[-1] += len(reply.body)
        assert reply.error == THROTTLED, reply.error
    if group.long:
        assert kept[-1] < kept[0], kept
    newcomer = group.client()
    newcomer.must(numbered(1, write))
    for client in (newcomer, *hoarders):
        client.close()
    return f"{sum(kept) >> 20} MiB of answers"


def attack_watches(group):
    """watches are limited for each session, and go with its connection"""
    # The silos watch each other's presence.
    own = sum(group.figure("watch_count", number) for number in range(len(group.members)))
    clients = []
    for number in range(5):
        client = as_sdk(group.client(number))
        for first in range(0, 20_000, 5000):
            client.must(set_watches(f"/none/{number}/{index:08}" for index in range(first, first + 5000)))
        assert client.call(zkwire.exists("/one/more", watch=True)).error == THROTTLED
        clients.append(client)
    clients[0].send(set_watches(["/one/more"]))
    assert is_closed(clients[0])
    for client in clients[1:]:
        client.abort()
    for number in range(len(group.members)):
        suite.eventually(lambda: group.figure("watch_count", number) <= own, "the watches to be gone")


@suite.long_only
def attack_long_report(group):
    """the operator's list of watches ends at 16 MiB, however long the watched paths are, and whatever they contain"""
    for letter in "w<":
        client = group.client()
        for first in range(0, 1500, 50):
            client.must(set_watches(f"/{number}" + letter * 16_000 for number in range(first, first + 50)))
        url = f"http://{zkwire.HOST}:{group.members[0].admin_port}/commands/watches"
        with urllib.request.urlopen(url, timeout=zkwire.DEADLINE) as report:
            assert 15 << 20 < len(report.read()) < 17 << 20
        client.close()


@suite.long_only
def attack_long_session_report(group):
    """the operator's list of sessions ends before 16 MiB, however long the paths of their ephemerals are"""
    client = group.client()
    folder = "/" + "o" * 16_000
    client.must(zkwire.create(folder))
    owners = [group.client() for _ in range(25)]
    for owner in owners:
        owner.must(zkwire.multi(*[zkwire.create(folder + "/", flags=zkwire.EPHEMERAL | zkwire.SEQUENTIAL)] * 50))
    url = f"http://{zkwire.HOST}:{group.members[0].admin_port}/commands/dump"
    with urllib.request.urlopen(url, timeout=zkwire.DEADLINE) as report:
        assert 15 << 20 < len(report.read()) < 17 << 20
    for owner in owners:
        owner.close()
    suite.eventually(lambda: client.call(zkwire.delete(folder)).error == 0, "the sessions' znodes to be gone")
    client.close()


def attack_deep_znodes(group):
    """deep znodes are much work, so one write may remove fewer of them, and a session that owns many ends bit by bit"""
    client = group.client()
    folders = ["/deep" + "/d" * depth for depth in range(250)]
    client.must(zkwire.multi(*(zkwire.create(folder) for folder in folders)))
    remove = REMOVE_RECURSIVE, zkwire.text("/deep") + zkwire.integer(-1)
    fill(client, folders[-1] + "/f", 4000)
    assert client.call(remove).error == NOT_EMPTY
    for first in range(0, 4000, 1000):
        client.must(zkwire.multi(*(zkwire.delete(f"{folders[-1]}/f/{number:06}")
                                   for number in range(first, first + 1000))))
    owner = group.client(1)
    for first in range(0, 4000, 1000):
        owner.must(zkwire.multi(*(zkwire.create(f"{folders[-1]}/{number}", b"", zkwire.EPHEMERAL)
                                  for number in range(first, first + 1000))))
    owner.close()
    suite.eventually(lambda: client.call(remove).error == 0, "the session's znodes to be gone")
    client.close()


def attack_rows_of_writes(group):
    """who pipelines thousands of writes, or sends row after row of large ones, gets all done"""
    clients = [group.client(number) for number in range(12)]
    for number, client in enumerate(clients):
        client.must(zkwire.create(f"/row-{number}"))
        large = number % 3 == 0
        count = 8 if large else 2000
        client.send(*(zkwire.put(f"/row-{number}", bytes(900_000 if large else 50)) for _ in range(count)))
    for number, client in enumerate(clients):
        errors = {client.receive_reply().error for _ in range(8 if number % 3 == 0 else 2000)}
        assert errors == {0}, errors
        client.must(zkwire.delete(f"/row-{number}"))
        client.close()


def attack_many_are_told(group):
    """many sessions are told of each of a row of changes: none is left out, in order, at any member"""
    watchers = [group.client(number) for number in range(90)]
    for watcher in watchers:
        watcher.must((ADD_WATCH, zkwire.text("/told") + zkwire.integer(1)))
    client = group.client()
    client.must(zkwire.create("/told"))
    count = 400
    client.send(*(zkwire.put("/told", b"x") for _ in range(count)))
    zxids = [client.receive_reply().zxid for _ in range(count)]
    for watcher in watchers:
        told = [watcher.receive().zxid for _ in range(count + 1)]
        assert told[1:] == zxids, "events are missing or out of order"
        watcher.abort()
    client.must(zkwire.delete("/told"))
    client.close()


def attack_long_lists_watched(group):
    """sessions with many identities watch znodes with long access control lists, which a multi changes in turn"""
    client = group.client()
    client.must(zkwire.create("/listed"))
    for name in "ab":
        entries = [(31, "digest", f"{name}{number}:" + "x" * 27) for number in range(900)] + [(31, "world", "anyone")]
        client.must(create_with(zkwire.CREATE, f"/listed/{name}", entries))
    watchers = [group.client(number) for number in range(20)]
    for watcher in watchers:
        watcher.send(*(auth(b"user%d:secret" % number) for number in range(60)))
        for _ in range(60):
            assert watcher.receive_reply().error == 0
        watcher.must((ADD_WATCH, zkwire.text("/listed") + zkwire.integer(1)))
    changes = 5000 if group.long else 1000
    client.must(zkwire.multi(*(zkwire.put("/listed/" + "ab"[number % 2], b"x") for number in range(changes))))
    for watcher in watchers:
        watcher.abort()
    client.must((REMOVE_RECURSIVE, zkwire.text("/listed") + zkwire.integer(10)))
    client.close()


def attack_growing_lists(group):
    """a multi whose short access control lists would become a gigabyte is refused; one that repeats a list is not"""
    def create(number, rights):
        entry = zkwire.text("auth") + zkwire.text("")
        acl = zkwire.vector([zkwire.integer(rights + more) + entry for more in range(4)])
        return zkwire.CREATE, zkwire.text(f"/grown/{number}") + zkwire.buffer(b"") + acl + zkwire.integer(0)

    client = group.client()
    client.must(zkwire.create("/grown"))
    client.send(auth(b"u" * 16_000 + b":secret"))
    assert client.receive_reply().error == 0
    client.call(zkwire.multi(*(create(number, 4 * number) for number in range(8000))))
    assert client.call(zkwire.exists("/grown/0")).error != 0
    client.must(zkwire.multi(*(create(number, 28) for number in range(8000))))
    client.must(zkwire.exists("/grown/7999"))
    client.must((REMOVE_RECURSIVE, zkwire.text("/grown") + zkwire.integer(-1)))
    client.close()


def attack_dropped_lists(group):
    """a multi creates and deletes a znode with an access control list of 64 kB thousands of times, and fails"""
    client = group.client()
    client.send(auth(b"u" * 16_000 + b":secret"))
    assert client.receive_reply().error == 0
    create = create_with(zkwire.CREATE, "/a", [(rights, "auth", "") for rights in range(28, 32)])
    client.call(zkwire.multi(*[create, zkwire.delete("/a")] * (9000 if group.long else 500), check("/none")))
    assert client.call(zkwire.exists("/a")).error != 0
    client.close()


def attack_quota_figures(group):
    """quotas with the largest numbers, and hundreds of requests for the figures at once, stop no member"""
    client = group.client()
    for folder in ("/zookeeper/quota/most", "/zookeeper/quota/most/more"):
        client.must(zkwire.create(folder))
        client.must(zkwire.create(folder + "/zookeeper_limits", b"count=%d" % (2 ** 63 - 1)))
    fill(client, "/zookeeper/quota/crowded", 50_000 if group.long else 2000)
    with ThreadPoolExecutor(50) as askers:
        answers = list(askers.map(lambda number: servers.four_letter_word(group.port(number), "srvr"), range(300)))
    assert all("Node count" in answer for answer in answers), answers
    client.close()


def attack_watchers_of_other_events(group):
    """hundreds of sessions watch a znode's data, while one write after the other changes thousands of its children"""
    client = group.client(-1)
    client.must(zkwire.create("/passed"))
    watchers = [group.client(-1) for _ in range(400 if group.long else 50)]
    for watcher in watchers:
        watcher.must(zkwire.get("/passed", watch=True))
    for change in (zkwire.create, zkwire.delete):
        client.must(zkwire.multi(*(change(f"/passed/{number}") for number in range(15_000))))
    client.must(zkwire.delete("/passed"))
    for watcher in watchers:
        assert watcher.receive().xid == -1
        watcher.close()
    client.close()


def attack_silent(group):
    """connections that say nothing are closed, and newcomers served"""
    silent = [socket.create_connection((zkwire.HOST, group.port(number))) for number in range(300)]
    group.client().close()
    for connection in silent:
        connection.settimeout(zkwire.DEADLINE)
        with contextlib.suppress(ConnectionError):
            assert connection.recv(1) == b""
        connection.close()


def attack_sessions_left_behind(group):
    """a client that connects again and again, and never ends its sessions, keeps nobody out at any member"""
    count = MAX_SESSIONS + 300
    for _ in range(count):
        group.client().abort()
    for number in range(len(group.members)):
        group.client(number).close()
    return f"{count} sessions"


@suite.long_only
def attack_sessions_with_ephemerals(group):
    """a client whose many sessions each own an ephemeral keeps clients at other addresses out at no member"""
    left = []
    for number in range(len(group.members)):
        with contextlib.suppress(zkwire.Disconnected):
            while len(left) < MAX_SESSIONS:
                client = group.client(number)
                client.must(zkwire.create(f"/left-{len(left)}", flags=zkwire.EPHEMERAL))
                client.abort()
                left.append(client)
    for number in range(len(group.members)):
        group.client(number, address="127.0.0.2").close()
    for client in left:
        group.client(session=client.session).close()
    assert MAX_SESSIONS // 2 < len(left) < MAX_SESSIONS, f"{len(left)} sessions"
    return f"{len(left)} sessions"


def attack_admin(group):
    """nothing is changed through the admin server without a right, from another site, or by GET"""
    member = group.members[0]
    victim = group.client()
    session = f"0x{victim.session[0] & (1 << 64) - 1:x}"
    close = f"/commands/close_session?session_id={session}"
    token = (member.data / "admin-token").read_text().strip()
    assert (member.data / "admin-token").stat().st_mode & 0o077 == 0
    right = {"Authorization": "Bearer " + token}
    assert ask(member, "POST", close) == 401
    assert ask(member, "POST", close, {"Authorization": "Bearer " + token[::-1]}) == 401
    assert ask(member, "GET", close, right) == 405
    assert ask(member, "GET", "/commands/srst", right) == 405
    assert ask(member, "POST", close, {**right, "Host": "evil.example"}) == 403
    assert ask(member, "POST", close, {**right, "Origin": "http://evil.example"}) == 403
    assert ask(member, "GET", "/commands/dump", {"Host": "evil.example"}) == 403
    victim.must(zkwire.exists("/"))
    assert ask(member, "POST", close, right) == 200
    assert is_closed(victim)


def ask(server, method, path, headers=None):
    connection = http.client.HTTPConnection(zkwire.HOST, server.admin_port, timeout=zkwire.DEADLINE)
    connection.request(method, path, headers=headers or {})
    response = connection.getresponse()
    response.read()
    return response.status


def attack_dump_of_ending_sessions(group):
    """`dump` leaves out the sessions that end while it is written"""
    for _ in range(10):
        clients = [group.client() for _ in range(20)]
        for client in clients:
            client.send((zkwire.CLOSE, b""))
            dump = servers.four_letter_word(group.port(), "dump")
            assert "SessionTracker" in dump and "\t0ms" not in dump, dump
            client.abort()


def attack_broken_frames(group):
    """frames with a wrong length, unknown operations and truncated records end only their own connection"""
    for payload in (b"", b"\xff" * 200, struct.pack(">i", -5), struct.pack(">i", 1 << 30), b"GET / HTTP/1.1\r\n\r\n"):
        with contextlib.suppress(ConnectionError):
            connection = socket.create_connection((zkwire.HOST, group.port()), timeout=zkwire.DEADLINE)
            connection.sendall(payload)
            connection.shutdown(socket.SHUT_WR)
            while connection.recv(4096):
                pass
            connection.close()
    known = (MULTI_READ, FILTERED_LIST, LIST_RECURSIVE, zkwire.MULTI, zkwire.SET_WATCHES, ADD_WATCH)
    for operation in (0, 7, 99, 1000, *known):
        for body in (b"", b"\x7f\xff\xff\xff", b"\xff\xff\xff\xff", b"\0\0\0\5ab"):
            client = group.client()
            client.send((operation, body))
            with contextlib.suppress(zkwire.Disconnected):
                client.receive()
            client.abort()


def attacks():
    found = [value for name, value in globals().items() if name.startswith("attack_")]
    return sorted(found, key=lambda attack: attack.__code__.co_firstlineno)


# Attacks that need a server of their own.

def test_few_descriptors(host="orleans"):
    """one silo with few descriptors: silent connections neither stop it nor keep clients out"""
    with servers.Server("coord", ["Coord:SegmentBytes=4194304", "Coord:SnapshotLogBytes=1048576", f"Coord:Host={host}"],
                        descriptors=400) as server:
        client = zkwire.Client(server.port)
        silent = []
        for _ in range(600):
            # On a busy machine a connection may take seconds. The client must be heard between any two.
            with contextlib.suppress(OSError):
                silent.append(socket.create_connection((zkwire.HOST, server.port), timeout=4))
            client.must(zkwire.get("/"))
        # Enough for several files of the log.
        client.must(zkwire.create("/written"))
        for _ in range(24):
            client.must(zkwire.put("/written", bytes(900_000)))
        for _ in range(3):
            zkwire.Client(server.port).close()
        for connection in silent:
            connection.close()
        client.close()
        assert server.running, server.log_tail()


@suite.long_only
def test_huge_watched_path():
    """the admin port shortens a watched path that is longer than any znode's"""
    with servers.Server("coord") as server:
        client = zkwire.Client(server.port)
        client.must((ADD_WATCH, zkwire.text("/<" + "a" * 1_000_000) + zkwire.integer(0)))
        status, _, answer = admin.ask(server, "GET", "watches")
        assert status == 200 and b"aaa..." in answer and len(answer) < 20_000, (status, len(answer))


@suite.long_only
def test_many_cores():
    """a silo with 64 cores does not keep the buffers of unfinished requests once for each core"""
    def heap_mib():
        return int(servers.four_letter_word(server.port, "mntr").split("zk_coord_heap_bytes\t")[1].split()[0]) >> 20

    server = servers.Server("coord", ["Coord:Host=standalone"], container_mib=8192)
    server.program = ["env", "DOTNET_PROCESSOR_COUNT=64", "./coord"]
    with server:
        for size, count in ((512 << 10, 400), (256 << 10, 800), (128 << 10, 900)):
            clients = [zkwire.Client(server.port, timeout_ms=40_000) for _ in range(count)]
            for client in clients:
                client.send_bytes(zkwire.integer(size + 8) + bytes(size + 1))
            time.sleep(1)
            for client in clients:
                client.abort()
        writer = zkwire.Client(server.port)

        def has_shrunk():
            # .NET collects only while something is allocated.
            for _ in range(50):
                writer.must(zkwire.put("/", bytes(1_000_000)))
            return heap_mib() < 700
        suite.eventually(has_shrunk, "the heap to shrink")
        return f"{heap_mib()} MiB"


ON_ALL_ADDRESSES = ["Coord:ClientAddress=*", "Coord:AllowAnonymous=none", "Coord:TemporaryData=true"]


def test_words_for_strangers():
    """a silo on all addresses tells anonymous clients no more than ZooKeeper does"""
    with servers.Server("coord", ON_ALL_ADDRESSES) as server:
        assert "Mode: standalone" in servers.four_letter_word(server.port, "srvr")
        _check_words_are_refused(server)


@suite.long_only
def test_words_for_strangers_in_groups():
    """three members and three silos on all addresses tell anonymous clients no more than ZooKeeper does"""
    for make in (servers.ensemble, servers.silos):
        with Group("three", make(3, ON_ALL_ADDRESSES), long=False).running() as group:
            group.neighbour.end()
            for member in group.members:
                _check_words_are_refused(member)


def _check_words_are_refused(server):
    for word in ("cons", "dump", "mntr", "conf", "envi", "wchs"):
        assert "not in the whitelist" in servers.four_letter_word(server.port, word), word


@suite.long_only
def test_secrets():
    """secrets given to ./coord up --nodes are on no member's command line"""
    for host in ("standalone", "orleans"):
        with ensemble.Ensemble(["Coord:Sasl:Users:bob=a-secret-word", "Coord:TickTimeMs=1500"], host=host) as group:
            for number in (1, 2, 3):
                line = Path(f"/proc/{group.pid(number)}/cmdline").read_text()
                assert str(group.data) in line and "a-secret-word" not in line, line
            assert "tickTime=1500" in servers.four_letter_word(group.ports[1], "conf")


def test_removed_directory(host="orleans"):
    """a silo whose data directory is removed acknowledges nothing more, and stops with a clear sentence"""
    _lose_directory(host, shutil.rmtree, "was deleted while this process wrote to it")


def test_replaced_directory():
    """so does a silo whose data directory is replaced with a copy"""
    def replace(data):
        shutil.copytree(data, data.with_name("copy"))
        data.rename(data.with_name("old"))
        data.with_name("copy").rename(data)

    _lose_directory("standalone", replace, "was moved or replaced while this process wrote to it")


def test_cleaned_directory():
    """a silo whose log and snapshots are deleted writes them again, and a restart finds all znodes"""
    with servers.Server("coord", ["Coord:Host=standalone"]) as server:
        client = zkwire.Client(server.port)
        client.must(zkwire.create("/kept"))
        client.close()
        for times, files in enumerate(("*.wal", "*.snap"), 1):
            for file in list(server.data.glob(files)):
                file.unlink()
            suite.eventually(lambda: server.log.read_text().count("A restart is safe now") == times, "new files")
        assert "was deleted, moved or overwritten" in server.log.read_text(), server.log_tail()
        assert not any(file.stat().st_mode & 0o007 for file in server.data.glob("*.snap"))
        server.kill()
        server.start()
        zkwire.Client(server.port).must(zkwire.put("/kept", b"still"))


def _lose_directory(host, lose, sentence):
    with servers.Server("coord", [f"Coord:Host={host}"]) as server:
        client = zkwire.Client(server.port)
        client.must(zkwire.create("/kept"))
        with paused(server):
            lose(server.data)
        try:
            reply = client.call(zkwire.put("/kept", b"lost"))
            raise AssertionError(f"a write into a removed directory was answered with {reply.error}")
        except zkwire.Disconnected:
            pass
        suite.eventually(lambda: not server.running, "the silo to stop")
        assert sentence in server.log.read_text(), server.log_tail()


def without_orleans():
    """the standalone host withstands a lack of descriptors too, and notices a removed data directory"""
    test_few_descriptors("standalone")
    test_removed_directory("standalone")


def few_descriptors_in_groups():
    """three members and three silos with few descriptors: silent connections stop none, and cut nobody off"""
    settings = [*SETTINGS, "Coord:SegmentBytes=4194304", "Coord:SnapshotLogBytes=1048576"]
    for make in (servers.ensemble, servers.silos):
        group = Group("three", make(3, settings, descriptors=600), long=False)
        with group.running(), contextlib.ExitStack() as silent:
            client = group.client()
            client.must(zkwire.create("/written"))
            for number in range(2400):
                with contextlib.suppress(OSError):
                    silent.enter_context(socket.create_connection((zkwire.HOST, group.port(number)), timeout=4))
            # Enough for several files of the log.
            for _ in range(24):
                client.must(zkwire.put("/written", bytes(900_000)))
            for number in range(3):
                group.client(number).close()
            group.check_alive()
            group.neighbour.end()


def removed_directory_in_groups():
    """one of three members or silos loses its data directory: it stops and says why, and the others go on"""
    for make in (servers.ensemble, servers.silos):
        group = Group("three", make(3, SETTINGS), long=False)
        with group.running():
            group.neighbour.end()
            loser, other = group.members[1], group.members[2]
            client = zkwire.Client(other.port)
            with paused(loser):
                shutil.rmtree(loser.data)
            with contextlib.suppress(zkwire.Disconnected):
                client.must(zkwire.create("/written"))
            suite.eventually(lambda: not loser.running, "the member to stop")
            assert "was deleted while this process wrote to it" in loser.log.read_text(), loser.log_tail()
            suite.eventually(lambda: takes_a_write(other), "the others to go on")


def large_writes_on_one_silo():
    """one silo that allows 30 MiB: clients write 29 MB each, again and again, and can read it"""
    return large_writes(lambda _, extra: servers.silos(1, extra))


def large_writes_on_silos():
    """three Orleans silos that allow 30 MiB: clients that write 29 MB each, again and again, cause no election"""
    return large_writes(servers.silos)


def large_writes(make=servers.ensemble):
    """three members that allow 30 MiB: clients that write 29 MB each, again and again, cause no election"""
    group = Group("three members", make(3, [
        *SETTINGS, *AMPLE, DEFAULT_ELECTIONS, "Coord:MaxFrameBytes=31457280"]), long=False)
    with group.running():
        term = group.figure("coord_term")
        clients = [group.client(number) for number in range(4)]
        for number, client in enumerate(clients):
            client.must(zkwire.create(f"/large-{number}"))
        for _ in range(3):
            for number, client in enumerate(clients):
                client.send(zkwire.put(f"/large-{number}", bytes(29_000_000)))
            for client in clients:
                assert client.receive_reply().error == 0
        for number, client in enumerate(clients):
            assert zkwire.read_data(client.must(zkwire.get(f"/large-{number}")))[0] == bytes(29_000_000)
        assert group.figure("coord_term") == term
        group.check_alive()
        group.neighbour.end()


def test_large_frames():
    """a setting for larger requests than members carry is refused at the start"""
    server = servers.Server("coord", ["Coord:MaxFrameBytes=73400320", "Coord:SegmentBytes=268435456"])
    try:
        server.start()
        raise AssertionError("it was taken")
    except RuntimeError as refused:
        assert "Coord:MaxFrameBytes" in str(refused), refused
    finally:
        server.destroy()


def main():
    parser = suite.arguments(__doc__.splitlines()[0])
    parser.add_argument("--long", action="store_true",
                        help="more of everything, one silo, and three members without Orleans")
    options = parser.parse_args()
    report = suite.Report("hostile")
    if options.server != "coord":
        report.add("SKIP", "hostile clients", "our own limits")
        print(suite.summary(0, 0, 1))
        sys.exit(0)
    extra = [*SETTINGS, *options.set]
    for name, count in [("three silos", 3), *([("one silo", 1)] if options.long else [])]:
        small = Group(f"{name} with 512 MiB", servers.silos(count, extra, container_mib=512), long=False)
        run_group(report, options.match, small, suite.chosen(attacks(), long=False))
    if options.long:
        large = Group("three members", servers.ensemble(3, [*AMPLE, *extra]), long=True)
        run_group(report, options.match, large, attacks())
        suite.run_tests(report, options.match, [large_writes_on_one_silo, large_writes, large_writes_on_silos,
                                                without_orleans, few_descriptors_in_groups,
                                                removed_directory_in_groups])
    suite.run_tests(report, options.match, suite.tests_of(sys.modules[__name__], options.long))
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
