#!/usr/bin/env python3
"""Hundreds of clients use up a limit that all clients share. A client beside them still does what it always does.

The attacks run as those of hostile.py do.
"""

import contextlib
import resource
import selectors
import socket
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import floods
import hostile
import servers
import suite
import zkwire

LARGE = bytes(900_000)
CROWD = 250
WATCHES = 100_000
SETTINGS = [
    servers.LONG_SESSIONS,
    "Coord:MaxUnsentBytes=67108864",
    "Coord:MaxLargeRequestsBytes=67108864",
    f"Coord:MaxWatches={WATCHES}",
]


@contextlib.contextmanager
def crowd(group, count=CROWD):
    """Clients of the member that has the neighbour too, and one more client there that has written a large znode."""
    clients = [group.client(-1) for _ in range(count)]
    other = group.client(-1)
    other.must(zkwire.create("/large", LARGE))
    try:
        yield clients, other
    finally:
        for client in clients:
            client.abort()
        other.abort()
        last = group.client(-1)
        last.must(zkwire.delete("/large"))
        last.close()


def write_and_read(client):
    data = bytes(1_000_000)
    for _ in range(5):
        client.must(zkwire.put("/large", data))
        assert zkwire.read_data(client.must(zkwire.get("/large")))[0] == data
        assert len(client.must(hostile.gets("/large", 3))) > 3 * len(data)


def unread_output(group):
    """a crowd that does not read keeps nobody from reading a large znode"""
    with crowd(group) as (clients, other):
        for client in clients:
            client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            client.send(*(zkwire.get("/large") for _ in range(10)))
            hostile.touch(other, "/large")
        suite.eventually(lambda: "MaxUnsentBytes" in group.members[-1].log_tail(), "the limit to be reached")
        write_and_read(other)


def unfinished_requests(group):
    """a crowd that never finishes its requests keeps nobody from writing a large znode"""
    with crowd(group) as (clients, other):
        for client in clients:
            with contextlib.suppress(ConnectionError, zkwire.Disconnected):
                client.send_bytes(client.encode(zkwire.put("/large", bytes(400_000)))[:-1])
        suite.eventually(lambda: "MaxLargeRequestsBytes" in group.members[-1].log_tail(), "the limit to be reached")
        write_and_read(other)


def all_watches(group):
    """sessions that set all the watches they can get keep nobody from setting a hundred"""
    with crowd(group, 10) as (clients, other):
        for client in clients:
            for first in range(0, 2 * WATCHES, 1000):
                client.send(*(zkwire.exists(f"/none/{first + number}", watch=True) for number in range(1000)))
                if hostile.THROTTLED in [client.receive_reply().error for _ in range(1000)]:
                    break
        other.must(hostile.set_watches(f"/own/{number}" for number in range(100)))
        assert WATCHES * 7 // 8 < group.figure("watch_count", -1) <= WATCHES


def large_reads(group):
    """a crowd that reads a large znode again and again gets every reply, and others pass"""
    count = 8
    with crowd(group) as (clients, other), selectors.DefaultSelector() as selector:
        # The length and the header come before the body.
        size = 20 + len(other.must(zkwire.get("/large")))
        for client in clients:
            client.send(zkwire.get("/large"))
            hostile.touch(other, "/large")
            selector.register(client.socket, selectors.EVENT_READ, client)
        left = dict.fromkeys(clients, count * size)
        room = bytearray(size)
        while selector.get_map():
            ready = selector.select(zkwire.DEADLINE)
            assert ready, "no more replies come"
            for key, _ in ready:
                received = key.fileobj.recv_into(room)
                assert received, "a client that reads was disconnected"
                left[key.data] -= received
                if left[key.data] == 0:
                    selector.unregister(key.fileobj)
                elif left[key.data] % size == 0:
                    key.data.send(zkwire.get("/large"))


def slow_reader(group):
    """a client keeps its session while it reads two large replies slowly, and loses it when it stops reading"""
    with crowd(group, 0) as (_, other):
        size = 20 + len(other.must(zkwire.get("/large")))
        slow = group.client(-1, timeout_ms=4000)
        slow.must(zkwire.create("/slow", b"", zkwire.EPHEMERAL))
        slow.send(*[zkwire.get("/large")] * 4)
        for _ in range(2 * size // 20_000):
            assert slow.socket.recv(20_000), "a client that reads was disconnected"
            time.sleep(0.1)
        other.must(zkwire.exists("/slow"))
        suite.eventually(lambda: other.call(zkwire.exists("/slow")).error != 0, "the session to expire")
        slow.abort()


def lists_with_data(group):
    """a crowd that lists sixty megabytes of data each takes little memory"""
    with crowd(group) as (clients, other):
        other.must(zkwire.create("/wide"))
        for number in range(60):
            other.must(zkwire.create(f"/wide/{number}", bytes(1_000_000)))
        for client in clients:
            client.send(hostile.list_with_data("/wide"))
        suite.eventually(lambda: "unfinished replies" in group.members[-1].log_tail(), "the limit to be reached")
        write_and_read(other)
        other.must((hostile.REMOVE_RECURSIVE, zkwire.text("/wide") + zkwire.integer(-1)))
        assert group.peak_mib() < hostile.MAX_RESIDENT_MIB


def large_writes(group):
    """clients that pipeline more large writes than a silo has room for are slowed down, and none is disconnected"""
    def write(client):
        client.send(*(zkwire.put("/large", LARGE) for _ in range(6)))
        return [client.receive_reply().error for _ in range(6)]

    with crowd(group) as (clients, _), ThreadPoolExecutor(100) as writers:
        assert not any(any(errors) for errors in writers.map(write, clients[:100]))


def full_room(group):
    """a crowd that sends more large writes than may wait disconnects no client at another address"""
    with crowd(group) as (clients, _), ThreadPoolExecutor(1) as flooder:
        other = group.client(-1, address="127.0.0.9")
        write = zkwire.put("/large", LARGE)
        flood = flooder.submit(floods.send_for_a_while, dict.fromkeys(clients, clients[0].encode(write)))
        while not flood.done():
            other.must(write)
        other.close()
        return f"{flood.result() >> 20} MiB sent"


def words(group):
    """thousands of strangers ask for srvr at the same moment"""
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    with contextlib.ExitStack() as stack:
        strangers = [stack.enter_context(socket.create_connection((zkwire.HOST, group.port(-1)), zkwire.DEADLINE))
                     for _ in range(min(5000, most // 2))]
        for stranger in strangers:
            stranger.sendall(b"srvr")
        assert all(stranger.recv(9) == b"Zookeeper" for stranger in strangers)


def main():
    options = suite.arguments(__doc__.splitlines()[0]).parse_args()
    report = suite.Report("crowds")
    extra = [*SETTINGS, *options.set]
    attacks = [unread_output, unfinished_requests, all_watches, large_reads, slow_reader, lists_with_data,
               large_writes, full_room, words]
    for name, members in hostile.groups(extra):
        hostile.run_group(report, options.match, hostile.Group(name, members, long=True), attacks)
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
