#!/usr/bin/python3
"""Many ordinary clients do the same thing at the same moment. A silo with little memory serves all of them.

Loopback hides what a network does, because the kernel takes megabytes at once. So these clients have small packets,
small buffers and a limited speed. The herds run as hostile.py's attacks do. They need a quiet machine: if this
process pauses for 125 ms, the silo takes its writers for too slow.
"""

import asyncio
import contextlib
import random
import resource
import socket
import ssl
import struct
import sys
import tempfile
import time
from pathlib import Path

import bursts
import hostile
import memory
import servers
import suite
import tls
import zkwire

CONTAINER_MIB = 512
DOCUMENT = bytes(range(250)) * 3600
CHILDREN = 100_000
# A client moves at most this many bytes in each step and direction: about 25 Mbit/s.
STEP_BYTES = 32_000
STEP_SECONDS = 0.01


class Distant:
    """A session behind an Ethernet link."""

    def __init__(self, port):
        self.socket = socket.socket()
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1460)
        for option in (socket.SO_RCVBUF, socket.SO_SNDBUF):
            self.socket.setsockopt(socket.SOL_SOCKET, option, 64_000)
        self.socket.connect((zkwire.HOST, port))
        self.socket.setblocking(False)
        self.unsent = memoryview(b"")
        self.missing = 0
        self._received = bytearray()

    def step(self, check):
        """Sends and receives a little. Returns whether any bytes have moved."""
        sent, received = 0, b""
        with contextlib.suppress(BlockingIOError):
            sent = self.socket.send(self.unsent[:STEP_BYTES]) if self.unsent else 0
            self.unsent = self.unsent[sent:]
        with contextlib.suppress(BlockingIOError):
            if not (received := self.socket.recv(STEP_BYTES)):
                raise ConnectionResetError
            self._received += received
        while len(self._received) >= (end := 4 + int.from_bytes(self._received[:4], "big")):
            check(self._received[4:end])
            del self._received[:end]
            self.missing -= 1
        return bool(sent or received)


def succeeded(frame):
    assert frame[12:16] == zkwire.integer(0), frame[:16]


def exchange(clients, data, frames, check=succeeded):
    """Each client sends the same bytes, and receives this many frames."""
    for client in clients:
        client.unsent, client.missing = memoryview(data), frames
    lost, moved = 0, time.monotonic()
    while busy := [client for client in clients if client.missing > 0]:
        began = time.monotonic()
        for client in busy:
            try:
                moved = began if client.step(check) else moved
            except ConnectionError:
                lost, client.missing = lost + 1, 0
        assert began - moved < zkwire.DEADLINE, f"{len(busy)} clients get no answer"
        time.sleep(max(0, began + STEP_SECONDS - time.monotonic()))
    assert not lost, f"{lost} of {len(clients)} clients were disconnected"


def ask(clients, *requests, check=succeeded):
    data = b"".join(zkwire.frame(struct.pack(">ii", xid, op) + body) for xid, (op, body) in enumerate(requests, 1))
    exchange(clients, data, len(requests), check)


@contextlib.contextmanager
def herd(group, count):
    with contextlib.ExitStack() as stack:
        clients = [Distant(group.port()) for _ in range(count)]
        for client in clients:
            stack.enter_context(client.socket)
        exchange(clients, zkwire.connect_request(), 1, check=len)
        yield clients
        ask(clients, (zkwire.CLOSE, b""))
    memory.check_memory(group)


def tree(group):
    """the tree gets a document, a long list, and other data up to about 90 % of its limit"""
    client = group.client()
    client.must(zkwire.create("/document", DOCUMENT))
    client.must(zkwire.create("/page", bytes(60_000)))
    hostile.fill(client, "/list", CHILDREN)
    bursts.pipeline(client, [zkwire.create(path, bytes(2000)) for path in bursts.folder(group, "/cache", 5000)])
    for path in bursts.folder(group, "/ballast", 85):
        client.must(zkwire.create(path, memory.MEGABYTE))
    client.close()


def readers(group):
    """500 clients read a document of 900 kB"""
    def has_document(frame):
        assert zkwire.read_data(frame[16:])[0] == DOCUMENT

    with herd(group, 500) as clients:
        ask(clients, zkwire.get("/document", watch=True), check=has_document)


def listers(group):
    """200 clients list 100,000 children"""
    with herd(group, 200) as clients:
        ask(clients, zkwire.children("/list"))


def filtered_listers(group):
    """100 clients list them as ClickHouse does"""
    with herd(group, 100) as clients:
        ask(clients, (hostile.FILTERED_LIST, zkwire.text("/list") + b"\0\0"))
        ask(clients[:20], (hostile.LIST_RECURSIVE, zkwire.text("/list") + zkwire.integer(-1)))


def caches(group):
    """100 caches load 5,000 znodes each, in one pipeline"""
    with herd(group, 100) as clients:
        ask(clients, *(zkwire.get(f"/cache/{number}") for number in range(5000)))


def copiers(group):
    """20 clients read 60 kB after each of their writes, in one pipeline"""
    with herd(group, 20) as clients:
        for _ in range(50):
            ask(clients, zkwire.exists("/"))
        ask(clients, *[zkwire.put("/cache", bytes(10)), zkwire.get("/page")] * 200)


def writers(group):
    """200 clients write 900 kB"""
    with herd(group, 200) as clients:
        ask(clients, zkwire.put("/document", DOCUMENT))


def returning_watchers(group):
    """100 clients return after a failover, with the same 2,000 watches"""
    with herd(group, 100) as clients:
        ask(clients, hostile.set_watches(f"/{number:059}" for number in range(2000)))


def watchers(group):
    """200 caches watch a folder, and multis create and delete 1,000 znodes there"""
    paths = [path.ljust(60, "x") for path in bursts.folder(group, "/watched", 1000)]
    with herd(group, 200) as clients, bursts.clients(group, 1) as (writer,):
        ask(clients, bursts.recursive("/watched"))
        writer.must(zkwire.multi(*map(zkwire.create, paths)))
        exchange(clients, b"", len(paths))
        writer.must(zkwire.multi(*map(zkwire.delete, paths)))
        exchange(clients, b"", len(paths))


def returning_with_tls(settings):
    """1,500 clients return with TLS, and each tries again if it has no session after three seconds"""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    count, port, served = 1500, servers.free_port(), []

    # The streams of asyncio are too slow for this.
    async def complete(client, act):
        loop, readable = asyncio.get_running_loop(), asyncio.Event()
        loop.add_reader(client.fileno(), readable.set)
        try:
            while True:
                with contextlib.suppress(ssl.SSLWantReadError):
                    return act()
                readable.clear()
                await readable.wait()
        finally:
            loop.remove_reader(client.fileno())

    async def attempt(address):
        plain = zkwire.Connection(port, address=address).socket
        with context.wrap_socket(plain, do_handshake_on_connect=False) as client:
            client.setblocking(False)
            await complete(client, client.do_handshake)
            client.send(zkwire.connect_request())
            if not await complete(client, client.recv):
                raise EOFError

    async def insist(number):
        for attempts in range(1, 31):
            await asyncio.sleep(random.random())
            with contextlib.suppress(OSError, EOFError):
                await asyncio.wait_for(attempt(f"127.0.1.{1 + number % 200}"), 3)
                return served.append(attempts)

    async def storm():
        await asyncio.gather(*map(insist, range(count)))

    with tempfile.TemporaryDirectory(prefix="interop-") as path:
        folder = tls.Folder(Path(path))
        # With a long key, the silo is slower than this one process of clients.
        folder.issue("server", "/CN=localhost", "ours", bits=4096)
        own = {"Port": port, "Certificate": folder.file("server.pem"), "Key": folder.file("server.key"),
               "Authorities": folder.file("ours.pem"), "ClientAuth": "none"}
        with servers.Server("coord", [*settings, *(f"Coord:ClientTls:{name}={value}" for name, value in own.items())]):
            asyncio.run(storm())
    assert len(served) == count, f"{len(served)} of {count} clients got a session in 30 attempts"
    return f"at most {max(served)} attempts"


def main():
    options = suite.arguments(__doc__.splitlines()[0]).parse_args()
    report = suite.Report("herds")
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    herds = [readers, listers, filtered_listers, caches, copiers, writers, returning_watchers, watchers]
    for name, make, count in (("one silo", servers.silos, 1), ("three members", servers.ensemble, 3)):
        if chosen := [each for each in herds if options.match.lower() in f"{name}: {each.__doc__}".lower()]:
            members = make(count, [servers.LONG_SESSIONS, *options.set], container_mib=CONTAINER_MIB)
            group = hostile.Group(name, members, long=True, most_mib=CONTAINER_MIB + memory.CODE_MIB)
            hostile.run_group(report, "", group, [tree, *chosen])
    suite.run_tests(report, options.match, [returning_with_tls], options.set)
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
