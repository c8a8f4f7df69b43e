"""Silos with little memory and default limits survive clients that take all they can get.

Each silo has the heap that .NET gives it in a container, and a tree that is nearly full. If .NET finds no memory, the
test fails. The attacks run as those of hostile.py do.
"""

import contextlib
import resource
import socket
import sys

from lab import servers, suite, zkwire
from lab.scenarios import attacks
from lab.scenarios.attacks import MEGABYTE, REFUSED, Crowd, small_results, unread_replies, watches

SUITES = [suite.Suite("memory", part="memory", minutes=40, short=True, measures=True, long_options=["--long"])]


def offer(client, data):
    """Sends as much as the socket takes within a moment."""
    client.set_deadline(0.005)
    with contextlib.suppress(TimeoutError):
        client.send_bytes(data)


def long_replies(crowd):
    """clients ask for the longest replies"""
    for megabytes in (33, 17, 9, 5):
        crowd.each(20, lambda client, number: client.send(*[attacks.gets(f"/tree/{number}", megabytes)] * 2))


def unfinished_requests(crowd):
    """clients do not finish large requests"""
    crowd.each(400, lambda client, _: offer(client, client.encode(zkwire.put("/tree/0", MEGABYTE))[:-1]))


def large_writes(crowd):
    """clients send large writes at the same moment"""
    for size in (140_000, 530_000):
        write = zkwire.put("/written", bytes(size))
        crowd.each(400, lambda client, _: offer(client, client.encode(write, write)))


def kept_results(crowd):
    """clients never confirm the answers to numbered writes"""
    folder = "/" + "r" * 16_000
    write = zkwire.multi(*[zkwire.create(folder), zkwire.delete(folder)] * 30)

    def hoard(client, _):
        crowd.callback(end, client)
        for number in range(1, 12):
            if client.call(attacks.numbered(number, write)).error:
                return

    def end(client):
        with contextlib.suppress(*REFUSED):
            client.close()

    crowd.each(150, hoard)


def connections(crowd):
    """clients take all connections, each with long identities and requests that wait"""
    def burden(client, number):
        client.send(attacks.auth(b"%d" % number + b"u" * 16_000 + b":secret"))
        offer(client, client.encode(*[zkwire.get("/small")] * 40, *[zkwire.put("/none", bytes(15_000))] * 5))

    crowd.each(crowd.heap >> 18, burden)


def rewritten_tree(crowd):
    """a client rewrites the whole tree, so that snapshots keep old data"""
    def rewrite(client, _):
        for name in zkwire.read_children(client.must(zkwire.children("/tree")))[0][::-1]:
            client.must(zkwire.put(f"/tree/{name}", MEGABYTE))

    crowd.each(2, rewrite)


def growing_lists(group):
    """many writes with `auth` entries at once take the tree only a little beyond its limit"""
    def prepare(client, number):
        for user in b"abcdefghijk":
            client.send(attacks.auth(bytes([user]) + b":secret"))
            client.receive_reply()
        creates = (attacks.create_with(zkwire.CREATE, f"/lists/{index}", [(index * 93 + entry, "auth", "")
                                                                          for entry in range(93)])
                   for index in range(number * 35, number * 35 + 35))
        client.send_bytes(client.encode(zkwire.multi(*creates))[:-1])

    # The tree becomes full, so the neighbour could not write.
    group.neighbour.end()
    owner = group.client()
    owner.must(zkwire.create("/lists"))
    with Crowd(group) as crowd:
        clients = crowd.each(60, prepare)
        with attacks.paused(group.members[0]):
            for client in clients:
                client.send_bytes(b"\xff")
        passed = [client.receive_reply().error for client in clients].count(0)
    for name in zkwire.read_children(owner.must(zkwire.children("/lists")))[0]:
        owner.must(zkwire.delete(f"/lists/{name}"))
    owner.close()
    group.neighbour = attacks.Neighbour(group.port(-1))
    check_memory(group)
    # Each takes 8 MB, and the tree had room for a fiftieth of the heap.
    assert 0 < passed <= crowd.heap // 50 // 8_000_000 + 3, passed


def sessions(crowd):
    """clients leave sessions behind, each with an ephemeral and a result"""
    write = zkwire.multi(zkwire.create("/owned-", flags=zkwire.EPHEMERAL | zkwire.SEQUENTIAL),
                         *[zkwire.put("/", b"")] * 45)

    def leave(client, _):
        client.call(attacks.numbered(1, write))
        client.abort()

    crowd.each(min(6000, crowd.heap >> 16), leave)


def reports(crowd):
    """strangers ask for lists of the watches, and do not read them"""
    for _ in range(50):
        stranger = crowd.enter_context(socket.create_connection((zkwire.HOST, crowd.group.members[0].admin_port)))
        stranger.sendall(b"GET /commands/watches HTTP/1.1\r\nHost: localhost\r\n\r\n")


def figures(crowd):
    """quotas have long names, and strangers ask for the metrics without reading them"""
    owner = crowd.group.client()
    crowd.callback(owner.close)
    for name in ("short", *(f"{number}" + "<" * 16_000 for number in range(16))):
        for path in (f"/zookeeper/quota/{name}", f"/zookeeper/quota/{name}/zookeeper_limits"):
            owner.must(zkwire.create(path, b"count=5"))
            crowd.callback(owner.call, zkwire.delete(path))
    answer = servers.four_letter_word(crowd.group.port(0), "mntr")
    assert "short" in answer and len(answer) < 200_000, len(answer)
    for _ in range(99):
        stranger = crowd.enter_context(socket.create_connection((zkwire.HOST, crowd.group.members[0].admin_port)))
        stranger.sendall(b"GET /commands/mntr HTTP/1.1\r\nHost: localhost\r\n\r\n" * 10)
    stranger.recv(1)


def events(crowd):
    """watchers of everything do not read the events of large writes"""
    path = "/" + "e" * 2000
    writer = crowd.group.client()
    crowd.each(300, lambda client, _: client.call((attacks.ADD_WATCH, zkwire.text("/") + zkwire.integer(1))))
    for _ in range(100):
        writer.must(zkwire.multi(*[zkwire.create(path), zkwire.delete(path)] * 10))
    writer.close()


def different_events(crowd):
    """watchers do not read events that differ"""
    paths = [f"/{number}" + "e" * 2000 for number in range(200)]
    writer = crowd.group.client()
    crowd.each(len(paths), lambda client, number: client.call(attacks.add_watch(paths[number])))
    for _ in range(150):
        writer.must(zkwire.multi(*map(zkwire.create, paths), *map(zkwire.delete, paths)))
    writer.close()


HOARDS = [events, different_events, watches, kept_results, rewritten_tree, reports, unfinished_requests,
          unread_replies, long_replies, large_writes, connections]
# These need room that the hoards would take.
OTHERS = [figures, small_results]


def attack_of(*hoards):
    def attack(group):
        with Crowd(group) as crowd:
            for hoard in hoards:
                hoard(crowd)
        check_memory(group)
    attack.__doc__ = hoards[0].__doc__ if len(hoards) == 1 else "clients use up all limits together"
    return attack


def check_memory(group):
    suite.eventually(lambda: not group.members[0].running or is_calm(group), "the crowd to be gone")
    group.check_alive()


def is_calm(group):
    with contextlib.suppress(*REFUSED, StopIteration):
        return group.figure("num_alive_connections") < 10 and group.figure("outstanding_requests") < 10


def everyday(group):
    """a list of 100,000 children, a multi of 10,000 writes, 3,000 watches and eight large writes at once pass"""
    client = group.client()
    attacks.fill(client, "/list", 100_000)
    assert len(zkwire.read_children(client.must(zkwire.children("/list")))[0]) == 100_000
    client.must(attacks.set_watches(f"/none/{number}" for number in range(3000)))
    writers = [group.client() for _ in range(8)]
    for writer in writers:
        writer.send(zkwire.put("/list", MEGABYTE), zkwire.get("/list"))
    for writer in writers:
        assert (writer.receive_reply().error, writer.receive_reply().error) == (0, 0)
        writer.close()
    for first in range(0, 100_000, 10_000):
        client.must(zkwire.multi(*(zkwire.delete(f"/list/{first + number:06}") for number in range(10_000))))
    client.must(zkwire.delete("/list"))
    client.close()
    assert "some limits have lower defaults" in group.members[0].log.read_text()


def full_tree(group):
    """the tree grows to 95 % of its limit"""
    client = group.client()
    for path, data in (("/tree", b""), ("/written", bytes(530_000)), ("/small", bytes(8000))):
        client.must(zkwire.create(path, data))
    for number in range(int((group.members[0].heap_limit - (64 << 20)) * 0.4 * 0.95) // len(MEGABYTE)):
        client.must(zkwire.create(f"/tree/{number}", MEGABYTE))
    client.close()


def catching_up(group):
    """a frozen member catches up from a snapshot, while sessions keep all the results they can"""
    late = next(number for number in (0, 1) if "follower" in servers.four_letter_word(group.port(number), "srvr"))
    with Crowd(group, member=1 - late) as crowd:
        kept_results(crowd)
        with attacks.paused(group.members[late]):
            for _ in range(2):
                rewritten_tree(crowd)
        suite.eventually(lambda: not group.members[late].running or attacks.takes_a_write(group.members[late]),
                         "the member to catch up")
    check_memory(group)


def main():
    parser = suite.arguments(__doc__.splitlines()[0])
    parser.add_argument("--long", action="store_true", help="all attacks, three members, and 2 GiB")
    options = parser.parse_args()
    report = suite.Report("memory")
    if options.server != "coord":
        report.add("SKIP", "silos with little memory", "our own limits")
        print(suite.summary(0, 0, 1))
        sys.exit(0)
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    together = [attack_of(*HOARDS)]
    cases = [("one silo", servers.silos, 1, 512,
              together if options.long else map(attack_of, (watches, kept_results, long_replies, figures)))]
    if options.long:
        cases += [("three members", servers.ensemble, 3, 512,
                   [*map(attack_of, (*HOARDS, *OTHERS)), catching_up, *together, attack_of(sessions)]),
                  ("three silos", servers.silos, 3, 2048, [catching_up, *together])]
    for name, make, count, mib, hoards in cases:
        name += f" with {mib} MiB"
        # The attacks need the tree, so a match selects a whole group.
        if options.match.lower() in name.lower():
            members = make(count, [servers.LONG_SESSIONS, *options.set], container_mib=mib)
            group = attacks.Group(name, members, options.long)
            attacks.run_group(report, "", group, [everyday, full_tree, growing_lists, *hoards])
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
