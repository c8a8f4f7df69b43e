#!/usr/bin/env python3
"""Many connections send one kind of request without a pause, with default settings. A client beside them goes on.

Each flood is as expensive as its kind of request can be. The attacks run as those of hostile.py do.
"""

import platform
import re
import resource
import selectors
import subprocess
import sys
import time

import hostile
import servers
import suite
import zkwire
from hostile import check, create_with

SECONDS = 3
GET_EPHEMERALS, CREATE_IF_NOT_EXISTS, PING = 103, 502, 11
DEEP = "/deep" + "/d" * 250
FLOODS = []


def flood(title, connections=30, identities=0):
    """Makes an attack of a function that prepares the tree, and returns the requests that a connection repeats."""
    def register(requests_of):
        def attack(group):
            clients = [group.client(number) for number in range(connections)]
            for client in clients:
                for number in range(identities):
                    client.send(hostile.auth(b"user%d:secret" % number))
                    assert client.receive_reply().error == 0
            megabytes = send_for_a_while({client: client.encode(*requests_of(client)) for client in clients}) >> 20
            group.client().close()
            return f"{megabytes} MiB sent"
        attack.__doc__ = title
        FLOODS.append(attack)
    return register


def send_for_a_while(batches):
    """Sends each client's bytes again and again, and reads what comes. Returns how many were sent."""
    room = bytearray(1 << 20)
    sent = dict.fromkeys(batches, 0)
    with selectors.DefaultSelector() as selector:
        for client in batches:
            client.socket.setblocking(False)
            selector.register(client.socket, selectors.EVENT_READ | selectors.EVENT_WRITE, client)
        end = time.monotonic() + SECONDS
        while time.monotonic() < end:
            for key, events in selector.select(0.1):
                client, batch = key.data, memoryview(batches[key.data])
                try:
                    if events & selectors.EVENT_WRITE:
                        sent[client] += key.fileobj.send(batch[sent[client] % len(batch):])
                    if events & selectors.EVENT_READ and not key.fileobj.recv_into(room):
                        raise ConnectionError
                except BlockingIOError:
                    pass
                except ConnectionError:
                    selector.unregister(key.fileobj)
    for client in batches:
        client.abort()
    return sum(sent.values())


def ensure(client, path, data=b""):
    """Creates a znode. Returns False if another client has done that."""
    return client.call(zkwire.create(path, data)).error == 0


@flood("pings")
def pings(_):
    return [(PING, b"")] * 10_000


@flood("syncs")
def syncs(_):
    return [zkwire.sync("/")] * 10_000


@flood("reads between writes")
def reads_between_writes(client):
    ensure(client, "/between", bytes(2000))
    return [zkwire.put("/between", bytes(2000)), *[zkwire.get("/between")] * 200] * 10


@flood("large reads between writes", connections=300)
def large_reads_between_writes(client):
    ensure(client, "/between")
    if ensure(client, "/large-between"):
        client.must(zkwire.put("/large-between", bytes(900_000)))
    return [zkwire.put("/between", b""), zkwire.get("/large-between")] * 100


@flood("multis that overwrite large data and fail")
def undone_data(client):
    if ensure(client, "/overwritten"):
        client.must(zkwire.put("/overwritten", bytes(1_000_000)))
    return [zkwire.multi(zkwire.put("/overwritten", b""), check("/none"))] * 1000


@flood("the same long identity")
def identity(_):
    return [hostile.auth(b"user:" + b"p" * 65_000)] * 10


@flood("multis of checks of a deep znode")
def deep_checks(client):
    if ensure(client, "/deep"):
        client.must(zkwire.multi(*(zkwire.create(DEEP[:length]) for length in range(7, len(DEEP) + 1, 2))))
    # The second multi has too many names, and is refused.
    return [zkwire.multi(*[check(DEEP), check("/zookeeper")] * pairs) for pairs in (500, 1800)]


@flood("multis of thousands of creates that fail at the end")
def undone_multis(client):
    ensure(client, "/undone")
    return [zkwire.multi(*(zkwire.create(f"/undone/{number}") for number in range(15_000)), check("/none"))]


@flood("removals of a large subtree that fail at the end")
def undone_removals(client):
    if ensure(client, "/doomed-once"):
        hostile.fill(client, "/doomed", 19_000)
    remove = hostile.REMOVE_RECURSIVE, zkwire.text("/doomed") + zkwire.integer(-1)
    return [zkwire.multi(remove, check("/none"))] * 100


@flood("multis whose short access control lists become long ones", identities=63)
def growing_lists(_):
    return [zkwire.multi(*(
        create_with(CREATE_IF_NOT_EXISTS, "/zookeeper", [(16 * number + more, "auth", "") for more in range(16)])
        for number in range(35)))] * 10


@flood("multis that judge many lists for many identities", identities=63)
def judgements(client):
    names = [f"/judged/{number}" for number in range(1400)]
    if ensure(client, "/judged"):
        client.must(zkwire.multi(*(
            create_with(zkwire.CREATE, name, [*((31, "digest", f"{name}-{more}:p") for more in range(6)),
                                              (31, "world", "anyone")]) for name in names)))
    return [zkwire.multi(*map(check, names))] * 10


@flood("watches that are set again")
def watches_again(_):
    return [hostile.set_watches(f"/none/{number}" for number in range(20_000))]


@flood("lists of a session's many ephemerals, and then the sessions end", connections=6)
def ephemerals(client):
    ensure(client, "/owned")
    for _ in range(4):
        client.must(zkwire.multi(*[zkwire.create("/owned/e", flags=zkwire.EPHEMERAL | zkwire.SEQUENTIAL)] * 5000))
    return [(GET_EPHEMERALS, zkwire.text("/"))] * 20 + [(zkwire.CLOSE, b"")]


@flood("writes that all of the writers watch", connections=300)
def watched_writes(client):
    ensure(client, "/watched")
    client.must((hostile.ADD_WATCH, zkwire.text("/watched") + zkwire.integer(1)))
    return [zkwire.put("/watched", b"x")] * 1000


@flood("writes whose watchers have many identities, and may not see them", connections=200)
def unseen_writes(client):
    users = [(1, "digest", f"reader{number}:p") for number in range(7)]
    if client.call(create_with(zkwire.CREATE, "/unseen", [(2, "world", "anyone"), *users])).error == 0:
        return [zkwire.put("/unseen", b"x")] * 1000
    for number in range(60):
        client.send(hostile.auth(b"%d" % number + b"u" * 220 + b":secret"))
        assert client.receive_reply().error == 0
    client.must((hostile.ADD_WATCH, zkwire.text("/unseen") + zkwire.integer(1)))
    return [(PING, b"")]


@flood("writes of a megabyte", connections=100)
def large_writes(client):
    ensure(client, "/megabyte")
    return [zkwire.put("/megabyte", bytes(1_000_000))]


@flood("multis of a hundred writes", connections=300)
def small_multis(client):
    ensure(client, "/hundred")
    return [zkwire.multi(*[zkwire.put("/hundred", b"x")] * 100)] * 20


@flood("multis that just do not count as heavy", connections=100)
def middle_multis(client):
    ensure(client, "/middle")
    return [zkwire.multi(*(zkwire.create(f"/middle/{number}") for number in range(3400)), check("/none"))]


@flood("writes of 4 kB", connections=500)
def small_writes(client):
    ensure(client, "/small")
    return [zkwire.put("/small", bytes(4000))] * 100


@flood("writes of a byte", connections=500)
def tiny_writes(client):
    ensure(client, "/tiny")
    return [zkwire.put("/tiny", b"x")] * 100


@flood("reads of a megabyte", connections=300)
def large_reads(client):
    ensure(client, "/large-read", bytes(1_000_000))
    return [zkwire.get("/large-read")] * 10


@flood("thousands of connections begin to read 30 kB at the same moment", connections=3000)
def wave_of_reads(client):
    if client.call(zkwire.exists("/wave")).error:
        ensure(client, "/wave", bytes(30_000))
    return [zkwire.get("/wave")] * 20


@flood("the same writes of 50 kB as another client sends", connections=1000)
def same_writes(client):
    ensure(client, "/same")
    return [zkwire.put("/same", bytes(50_000))]


@flood("writes of clients that watch the whole tree, and so make all writes expensive", connections=500)
def watched_tree(client):
    client.must((hostile.ADD_WATCH, zkwire.text("/") + zkwire.integer(1)))
    return [zkwire.put("/", b"x")] * 20


@flood("long lists", connections=100)
def long_lists(client):
    if ensure(client, "/listed-once"):
        hostile.fill(client, "/listed", 50_000)
    return [zkwire.children("/listed")] * 10


@flood("reads of very long paths")
def long_paths(_):
    return [zkwire.exists("/" + "p" * 900_000)]


# What other clients that behave do meanwhile; see hostile.Neighbour.

def multi(client, path, _):
    ensure(client, path)
    while True:
        yield client.must(zkwire.multi(*[zkwire.put(path, b"x")] * 3))


def write_50_kb(client, path, _):
    ensure(client, path)
    while True:
        yield client.must(zkwire.put(path, bytes(50_000)))


def read_100_kb(client, path, _):
    ensure(client, path, bytes(100_000))
    while True:
        yield client.must(zkwire.get(path))


def list_2000(client, path, _):
    hostile.fill(client, path, 2000)
    while True:
        yield client.must(zkwire.children(path))


def pipeline(client, path, _):
    ensure(client, path)
    while True:
        client.send(*[zkwire.put(path, b"x"), zkwire.get(path)] * 20)
        assert [client.receive_reply().error for _ in range(40)] == [0] * 40
        yield


def connect(_, __, port):
    while True:
        client = zkwire.Client(port)
        client.send((zkwire.CLOSE, b""))
        yield client.abort()


def srvr(_, __, port):
    while True:
        assert "Node count" in servers.four_letter_word(port, "srvr")
        yield


ERRANDS = [multi, write_50_kb, read_100_kb, list_2000, pipeline, connect, srvr]


def unread_replies(group):
    """clients that do not read have most of the waiting requests, and another client still gets all answers"""
    other, *hogs = (group.client(-1) for _ in range(61))
    other.must(zkwire.create("/unread", bytes(4000)))
    for hog in hogs:
        # Small replies earn a connection the right to have many requests under way.
        for _ in range(30):
            hog.must(zkwire.exists("/unread"))
        hog.send(*[zkwire.get("/unread")] * 4000)
    suite.eventually(lambda: group.figure("outstanding_requests", -1) >= 65_536, "the limit to be reached")
    for _ in range(20):
        other.send(*[zkwire.put("/unread", bytes(20_000))] * 5)
        assert [other.receive_reply().error for _ in range(5)] == [0] * 5
    assert group.figure("outstanding_requests", -1) >= 65_536, "the answers came only after the others were gone"
    for client in (other, *hogs):
        client.abort()


def socket_figures(member, pattern):
    """One number for each connection of a member, from what the kernel says about it."""
    lines = subprocess.check_output(["ss", "--tcp", "--numeric", "--info", "--memory", "--processes", "--oneline"],
                                    text=True).splitlines()
    return [int(number) for line in lines if f"pid={member.pid}," in line for number in re.findall(pattern, line)]


def grown_buffers(group):
    """fast clients do not each earn megabytes of the kernel's memory, and links soon repeat a dropped packet"""
    member, clients = group.members[0], [group.client(0) for _ in range(60)]
    for client in clients:
        client.send(*[zkwire.exists("/" + "p" * 900_000)] * 10)
        for _ in range(10):
            client.receive_reply()
    buffers = socket_figures(member, rf"^\S+ +\d+ +\d+ +\S+:{member.port} .*,rb(\d+),")
    assert len(buffers) >= 60 and sum(size > 512 << 10 for size in buffers) <= 16, buffers
    if len(group.members) > 1 and tuple(map(int, re.findall(r"\d+", platform.release())[:2])) >= (6, 15):
        assert min(socket_figures(member, r" rto:(\d+)")) < 200
    for client in clients:
        client.abort()


def main():
    options = suite.arguments(__doc__.splitlines()[0]).parse_args()
    report = suite.Report("floods")
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    extra = [servers.LONG_SESSIONS, *options.set]
    for name, members in hostile.groups(extra):
        hostile.run_group(report, options.match, hostile.Group(name, members, long=True, errands=ERRANDS),
                          [*FLOODS, unread_replies, grown_buffers])
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
