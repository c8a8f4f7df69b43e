"""The promise of docs/inside/performance.md: clients that read their replies may be slowed, but are never disconnected.

Pipelines, herds, bursts of events and floods meet silos with the heap of a 512 MiB container, and default limits. They
run as the attacks of hostile.py do: beside a client that must keep its session, and without an election.
"""

import contextlib
import itertools
import resource
import selectors
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

from lab import servers, suite, zkwire
from lab.scenarios import attacks

SUITES = [suite.Suite("admission", part="memory", minutes=20, short=True, measures=True, long_options=["--long"])]

# A silo of this size allows 937 connections from one address.
CROWD = 400
# The frame of an event without its path.
EVENT_BYTES = 32
PING = 11, b""
FLOOD_SECONDS = 2

Request = tuple[int, bytes]


@contextlib.contextmanager
def clients(group: attacks.Group, count: int, member: int = 0, **options: int) -> Iterator[list[zkwire.Client]]:
    made = [group.client(member, **options) for _ in range(count)]
    try:
        yield made
    finally:
        for client in made:
            client.abort()


def pipeline(client: zkwire.Client, requests: list[Request]) -> None:
    client.send(*requests)
    assert not any(client.receive_reply().error for _ in requests)


def prepare(group: attacks.Group, *requests: Request) -> None:
    with clients(group, 1) as (client,):
        for request in requests:
            client.must(request)
    with clients(group, 1, member=-1) as (client,):
        client.must(zkwire.sync("/"))


def exchange(batches: dict[zkwire.Client, bytes], expected: int) -> None:
    """Sends each client's bytes, and reads so many bytes for each. All clients do that at the same time."""
    room = bytearray(1 << 20)
    unsent = {client: memoryview(batch) for client, batch in batches.items()}
    left = dict.fromkeys(batches, expected)
    with selectors.DefaultSelector() as selector:
        for client, batch in batches.items():
            client.socket.setblocking(False)
            selector.register(client.socket, selectors.EVENT_READ | (selectors.EVENT_WRITE if batch else 0), client)
        while selector.get_map():
            ready = selector.select(zkwire.DEADLINE)
            assert ready, "nothing more comes"
            for key, events in ready:
                client = key.data
                if events & selectors.EVENT_WRITE:
                    unsent[client] = unsent[client][client.socket.send(unsent[client]):]
                    if not unsent[client]:
                        selector.modify(client.socket, selectors.EVENT_READ, client)
                if events & selectors.EVENT_READ:
                    received = client.socket.recv_into(room)
                    assert received, "a client that reads was disconnected"
                    left[client] -= received
                    if left[client] == 0:
                        selector.unregister(client.socket)


def pipelining(group: attacks.Group) -> None:
    """a client pipelines 1,000 pairs of a create and a list, and begins to read late"""
    with clients(group, 1, member=-1) as (client,):
        client.must(zkwire.create("/pairs"))
        pipeline(client, [zkwire.put("/pairs", b"x"), zkwire.get("/pairs")] * 2500)
        client.send(*[zkwire.create("/pairs/n-", b"", zkwire.SEQUENTIAL), zkwire.children("/pairs")] * 1000)
        time.sleep(0.2)
        for count in range(1, 1001):
            assert client.receive_reply().error == 0
            assert client.receive_reply().body[:4] == zkwire.integer(count)


@contextlib.contextmanager
def watched(group: attacks.Group, path: str, changed: list[str], count: int = CROWD) -> Iterator[None]:
    """A crowd at a follower watches a subtree. At the end, each watcher must get one event for each changed path."""
    followers = [number for number in range(len(group.members))
                 if "follower" in servers.four_letter_word(group.port(number), "srvr")]
    with clients(group, count, member=max(followers, default=0)) as watchers:
        watchers[0].must(zkwire.sync("/"))
        for watcher in watchers:
            watcher.must(attacks.add_watch(path, recursive=True))
        with ThreadPoolExecutor(1) as reader:
            heard = reader.submit(
                exchange, dict.fromkeys(watchers, b""), sum(EVENT_BYTES + len(one) for one in changed))
            yield
            heard.result()


def burst(group: attacks.Group) -> None:
    """a burst of 20,000 writes reaches every one of 800 watchers at a follower"""
    prepare(group, zkwire.create("/hot"))
    with clients(group, 20) as writers, watched(group, "/hot", ["/hot"] * 20_000, count=2 * CROWD):
        for writer in writers:
            writer.send(*[zkwire.put("/hot", b"")] * 1000)
        assert not any(writer.receive_reply().error for writer in writers for _ in range(1000))


def large_multis(group: attacks.Group) -> None:
    """70 watchers hear all of three multis with 10,000 writes each"""
    paths = [f"/fan/{number:013}" for number in range(10_000)]
    prepare(group, zkwire.create("/fan"))
    with clients(group, 1) as (writer,), watched(group, "/fan", paths * 3, count=70):
        pipeline(writer, [zkwire.multi(*map(write, paths)) for write in (zkwire.create, zkwire.delete, zkwire.create)])


def expiries(group: attacks.Group) -> None:
    """a crowd hears how the sessions of 400 registered services expire"""
    paths = [f"/expiring/{number}" for number in range(CROWD)]
    prepare(group, zkwire.create("/expiring"))
    with watched(group, "/expiring", paths * 2), clients(group, len(paths), timeout_ms=10_000) as services:
        for service, path in zip(services, paths):
            service.send(zkwire.create(path, b"", zkwire.EPHEMERAL))
        assert not any(service.receive_reply().error for service in services)


def herd(group: attacks.Group, request: Request, count: int = CROWD) -> None:
    with clients(group, count, member=-1) as members:
        size = 20 + len(members[0].must(request))
        exchange({client: client.encode(request) for client in members}, size)


def reading_herd(group: attacks.Group) -> None:
    """400 clients read a megabyte at the same moment"""
    prepare(group, zkwire.create("/read", attacks.MEGABYTE))
    herd(group, zkwire.get("/read"))


def writing_herd(group: attacks.Group) -> None:
    """400 clients write half a megabyte at the same moment"""
    prepare(group, zkwire.create("/written"))
    herd(group, zkwire.put("/written", bytes(500_000)))


def listing_herd(group: attacks.Group) -> None:
    """100 clients list 50,000 children at the same moment"""
    with clients(group, 1, member=-1) as (client,):
        attacks.fill(client, "/listed", 50_000)
    herd(group, zkwire.children("/listed"), count=100)


def slow_reader(group: attacks.Group) -> None:
    """a client keeps its session while it reads slowly, and loses it when it stops reading"""
    prepare(group, zkwire.create("/slow", attacks.MEGABYTE))
    with clients(group, 1, member=-1, timeout_ms=4000) as (slow,), clients(group, 1) as (other,):
        slow.must(zkwire.create("/slow/alive", b"", zkwire.EPHEMERAL))
        slow.send(*[zkwire.get("/slow")] * 10)
        for _ in range(100):
            assert slow.socket.recv(20_000), "a client that reads was disconnected"
            time.sleep(0.1)
        other.must(zkwire.exists("/slow/alive"))
        suite.eventually(lambda: other.call(zkwire.exists("/slow/alive")).error != 0, "the session to expire")


def flood(title: str, requests: list[Request], setup: tuple[Request, ...] = ()) -> Callable[[attacks.Group], str]:
    """Thirty connections repeat the requests without a pause, and read what comes. Each must get answers."""
    def attack(group: attacks.Group) -> str:
        prepare(group, *setup)
        room = bytearray(1 << 20)
        with contextlib.ExitStack() as ends, selectors.DefaultSelector() as selector:
            flooders = [ends.enter_context(clients(group, 1, number))[0] for number in range(30)]
            batch = memoryview(flooders[0].encode(*requests))
            sent, received = dict.fromkeys(flooders, 0), dict.fromkeys(flooders, 0)
            for client in flooders:
                client.socket.setblocking(False)
                selector.register(client.socket, selectors.EVENT_READ | selectors.EVENT_WRITE, client)
            began = time.monotonic()
            while time.monotonic() < began + FLOOD_SECONDS or not all(received.values()):
                assert time.monotonic() < began + zkwire.DEADLINE, "a session makes no progress"
                for key, events in selector.select(0.1):
                    client = key.data
                    if events & selectors.EVENT_WRITE:
                        sent[client] += client.socket.send(batch[sent[client] % len(batch):])
                    if events & selectors.EVENT_READ:
                        count = client.socket.recv_into(room)
                        assert count, "a client that reads was disconnected"
                        received[client] += count
            group.client().close()
        return f"{sum(sent.values()) >> 20} MiB sent"
    attack.__doc__ = f"a flood of {title}"
    return attack


def floods() -> list[Callable[[attacks.Group], str]]:
    fails = attacks.check("/none")
    return [
        flood("pings", [PING] * 10_000),
        flood("syncs", [zkwire.sync("/")] * 10_000),
        flood("small reads between writes", [zkwire.put("/f1", bytes(2000)), *[zkwire.get("/f1")] * 200],
              (zkwire.create("/f1"),)),
        flood("large reads between writes", [zkwire.put("/f1", b""), zkwire.get("/f2")] * 100,
              (zkwire.create("/f2", attacks.MEGABYTE),)),
        flood("multis of 15,000 creates that fail at the end",
              [zkwire.multi(*(zkwire.create(f"/f1/{number}") for number in range(15_000)), fails)]),
        flood("multis that overwrite a megabyte and fail", [zkwire.multi(zkwire.put("/f2", b""), fails)] * 1000),
    ]


def main() -> None:
    parser = suite.arguments(__doc__.splitlines()[0])
    parser.add_argument("--long", action="store_true", help="everything on one silo and on three")
    options = parser.parse_args()
    report = suite.Report("admission")
    if options.server != "coord":
        report.add("SKIP", "admission", "our own limits")
        print(suite.summary(0, 0, 1))
        sys.exit(0)
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    short = [pipelining, reading_herd, large_multis]
    everything = [*short, burst, expiries, writing_herd, listing_herd, slow_reader, *floods()]
    cases = [("one silo", 1), ("three silos", 3)]
    for (name, count), loads in zip(cases, itertools.repeat(everything) if options.long else [short]):
        members = servers.silos(count, [servers.LONG_SESSIONS, *options.set], container_mib=512)
        attacks.run_group(report, options.match, attacks.Group(name, members, options.long), loads)
    if options.long:
        # The promise holds at the time-out that users have, and the long run has the machine to itself.
        members = servers.silos(3, [servers.LONG_SESSIONS, attacks.DEFAULT_ELECTIONS, *options.set], container_mib=512)
        group = attacks.Group("three silos with the default election time-out", members, options.long)
        attacks.run_group(report, options.match, group, [*short, burst, writing_herd])
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
