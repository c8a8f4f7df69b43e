"""Order on the wire: of one session's requests, of watch events and data, with thousands of connections."""

import random
import resource
import sys

from lab import servers, suite, zkwire
from lab.suite import Background
from lab.zkwire import EPHEMERAL, EVENT_XID, OK, Client

SUITES = [suite.Suite("wire", part="clients", minutes=10, short=True)]

LARGEST = 20000
CONNECTIONS = 2000
TURNS = 3


def test_set_get_set(port, seed):
    """set 1, get, set 2 of one session reads 1, while others write"""
    repetitions = 3000
    choose = random.Random(seed)
    client, other = Client(port), Client(port)
    client.must(zkwire.create("/mine"))
    other.must(zkwire.create("/theirs"))
    others_requests = [zkwire.put("/theirs", bytes(100))] * 50

    def write_elsewhere():
        other.send(*others_requests)
        for _ in others_requests:
            assert other.receive().error == OK

    def data(prefix):
        return prefix + bytes(choose.choice((0, 10, choose.randrange(LARGEST))))

    with Background(write_elsewhere):
        for repetition in range(repetitions):
            first, second = data(b"1"), data(b"2")
            encoded = client.encode(zkwire.put("/mine", first), zkwire.get("/mine"), zkwire.put("/mine", second))
            # Sometimes the three come in pieces, as a network may cut them.
            cut = choose.randrange(len(encoded)) if choose.random() < 0.3 else 0
            client.send_bytes(encoded[:cut])
            client.send_bytes(encoded[cut:])
            set_first, got, set_second = (client.receive() for _ in range(3))
            xids = [set_first.xid, got.xid, set_second.xid]
            assert xids == [client.encoded_xid - 2, client.encoded_xid - 1, client.encoded_xid], xids
            value, stat = zkwire.read_data(got.body)
            assert value == first and stat.version == 2 * repetition + 1, (value[:1], stat.version)
            assert stat == zkwire.read_stat(set_first.body)
            assert set_first.zxid < set_second.zxid
    client.close()
    other.close()
    return f"{repetitions} times"


def test_pipeline(port, seed):
    """replies come in the order of the requests, reads mixed with writes"""
    depth, rounds = 500, 20
    choose = random.Random(seed)
    client = Client(port)
    client.must(zkwire.create("/mixed", b"0"))
    expected, written = b"0", 0
    for _ in range(rounds):
        requests, answers = [], []
        for _ in range(depth):
            kind = choose.choice(("get", "get", "set", "sync", "missing"))
            if kind == "set":
                written += 1
                expected = b"%d" % written
                requests.append(zkwire.put("/mixed", expected))
            else:
                requests.append({"get": zkwire.get("/mixed"), "sync": zkwire.sync("/"),
                                 "missing": zkwire.get("/missing")}[kind])
            answers.append((kind, expected))
        last = client.send(*requests)
        zxid = 0
        for xid, (kind, value) in enumerate(answers, last - depth + 1):
            reply = client.receive()
            assert reply.xid == xid and reply.zxid >= zxid, (reply.xid, xid, reply.zxid, zxid)
            zxid = reply.zxid
            assert reply.error == (zkwire.NO_NODE if kind == "missing" else OK)
            assert kind != "get" or zkwire.read_data(reply.body)[0] == value
    client.close()
    return f"{depth * rounds} requests, {depth} at a time"


def test_watch_before_newer_data(port, seed):
    """a watch event never comes after data newer than it"""
    enough_events, depth = 1000, 8
    writer, watcher = Client(port), Client(port)
    for path in ("/first", "/second"):
        writer.must(zkwire.create(path, b"0"))
    value = 0

    def write():
        # The second is never ahead of the first, whose watch must therefore have fired.
        nonlocal value
        value += 1
        for path in ("/first", "/second"):
            writer.must(zkwire.put(path, b"%d" % value))

    armed, events, asked, number = None, 0, {}, 0
    with Background(write):
        while events < enough_events:
            while len(asked) < depth:
                # Reads without a watch, of both nodes, between those that set one.
                path, watches = "/second" if number % 4 == 1 else "/first", number % 4 == 0
                asked[watcher.send(zkwire.get(path, watches))] = path, watches
                number += 1
            reply = watcher.receive()
            if reply.xid == EVENT_XID:
                events, armed = events + 1, None
                continue
            path, watches = asked.pop(reply.xid)
            seen = int(zkwire.read_data(reply.body)[0])
            assert armed is None or seen <= armed, f"{path} is {seen}: no event since the watch at {armed}"
            if watches and armed is None:
                armed = seen
    writer.close()
    watcher.abort()
    return f"{number} reads, {events} events"


def test_watch_before_own_write(port, seed):
    """the event of a session's own write comes before the write's reply"""
    client = Client(port)
    client.must(zkwire.create("/own"))
    for number in range(500):
        client.send(zkwire.get("/own", watch=True), zkwire.put("/own", b"%d" % number))
        xids = [client.receive().xid for _ in range(3)]
        assert xids[1] == EVENT_XID, xids
    client.close()
    return "500 times"


def test_many_connections(port, seed):
    """2,000 connections at the same time each create an ephemeral and read it"""
    clients = [Client(port, timeout_ms=40000) for _ in range(CONNECTIONS)]
    setup = clients[0]
    setup.must(zkwire.create("/crowd"))

    def each(request_of):
        """One request of every client, all under way at once."""
        for number, client in enumerate(clients):
            client.send(request_of(number))
        replies = [client.receive() for client in clients]
        assert all(reply.error == OK for reply in replies)
        return replies

    each(lambda number: zkwire.create(f"/crowd/{number}", b"%d" % number, EPHEMERAL))
    for turn in range(TURNS):
        replies = each(lambda number: zkwire.get(f"/crowd/{(number + turn) % CONNECTIONS}"))
        for number, reply in enumerate(replies):
            data, stat = zkwire.read_data(reply.body)
            owner = (number + turn) % CONNECTIONS
            assert data == b"%d" % owner and stat.ephemeral_owner == clients[owner].session[0]

    witness = Client(port)
    assert len(zkwire.read_children(witness.must(zkwire.children("/crowd")))[0]) == CONNECTIONS
    each(lambda number: (zkwire.CLOSE, b""))
    for client in clients:
        client.abort()
    assert zkwire.read_children(witness.must(zkwire.children("/crowd")))[0] == []
    witness.close()
    return f"{CONNECTIONS * (TURNS + 2)} requests"


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(1 << 32))
    options = parser.parse_args()
    print(f"wire: seed {options.seed}", flush=True)
    # One descriptor for each connection, at both ends: the server inherits the limit.
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(most, 2 * CONNECTIONS), most))
    report = suite.Report("wire")
    with servers.Server(options.server, options.set) as server:
        tests = suite.tests_of(sys.modules[__name__])
        suite.run_tests(report, options.match, tests, server.port, options.seed)
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
