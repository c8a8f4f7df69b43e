"""1,000 malformed connections; who behaves must not notice, and the server must be healthy afterwards."""

import collections
import random
import struct
import sys
import time
import traceback

from lab import servers, suite, zkwire
from lab.suite import Background
from lab.zkwire import OK, Client, Connection, Disconnected, frame, integer, text, vector

SUITES = [suite.Suite("malformed", part="hostile", minutes=10, short=True, long_options=["--connections", "5000"])]

# The largest frame that is let in: jute.maxbuffer's default.
FRAME_LIMIT = 1048575
GROWTH_LIMIT_MIB = 512

# What must follow. Closed: the connection ends. Refused: an error is the answer, or the connection ends.
# Anything: the server may well wait for more, so the client hangs up or stays silent.
CLOSED, REFUSED, ANYTHING = "closed", "refused", "anything"

# Operations whose request begins with a path.
# setWatches2 (105) is not among them: it begins with a zxid, and random bytes behind it can be five empty lists.
WITH_PATH = (1, 2, 3, 4, 5, 6, 7, 8, 9, 12, 13, 15, 18, 19, 20, 21, 103, 104, 106)
UNKNOWN = (0, 10, 50, 99, 108, 200, 1000, -1, -2, -5, -12, -100, 1 << 30, -(1 << 31), (1 << 31) - 1)
BAD_PATHS = ("", "a", "a/b", "//", "/a//b", "/a/", "/./a", "/a/..", "/a/../b", "/\0", "/a\0b", "/\x01", "/\x7f",
             "/\ue000", "/\ufff5", "/" + "deep/" * 20000)
BAD_COUNTS = (-2, -1000, -(1 << 31), 1000, 100000, 1 << 24, (1 << 31) - 1)


def huge_length(choose):
    return integer(choose.choice((FRAME_LIMIT + 1, 1 << 24, (1 << 31) - 1, choose.randrange(1 << 21, 1 << 30))))


def negative_length(choose):
    return integer(-choose.choice((1, 2, 1 << 31, choose.randrange(1, 1 << 31))))


def request(op, body):
    return frame(integer(1) + integer(op) + body)


def truncated(choose, whole):
    return whole[:choose.randrange(1, len(whole))]


def random_bytes(choose):
    return choose.randbytes(choose.choice((1, 3, 4, 20, 200, 5000)))


def random_welcome(choose):
    return frame(choose.randbytes(choose.randrange(1, 100)))


def bad_password_length(choose):
    return frame(struct.pack(">iqiqi", 0, 0, 10000, 0, choose.choice((-7, 1 << 20, (1 << 31) - 1))) + b"x")


def garbage_body(choose):
    """A known operation; where its path should be, a length that cannot be."""
    length = choose.choice((-2, -(1 << 31), 1000, FRAME_LIMIT, (1 << 31) - 1))
    return request(choose.choice(WITH_PATH), integer(length) + choose.randbytes(choose.randrange(200)))


def bad_path(choose):
    path = choose.choice(BAD_PATHS)
    return request(*choose.choice((zkwire.create, zkwire.delete, lambda path: zkwire.put(path, b"")))(path))


def invalid_utf8_path(choose):
    path = b"/" + choose.choice((b"\xff", b"\xc0\x80", b"\xed\xa0\x80", b"a\x80"))
    return request(zkwire.CREATE, zkwire.buffer(path) + zkwire.buffer(b"") + zkwire.WORLD_ALL + integer(0))


def oversized_data(choose):
    return request(*zkwire.put("/", bytes(choose.choice((FRAME_LIMIT, FRAME_LIMIT + 1, 3 << 20)))))


def bad_acl_count(choose):
    op = choose.choice((zkwire.CREATE, zkwire.CREATE2, zkwire.CREATE_CONTAINER))
    return request(op, text("/acl") + zkwire.buffer(b"") + integer(choose.choice(BAD_COUNTS)) + zkwire.WORLD_ALL[4:])


def bad_acl(choose):
    entry = integer(31) + text(choose.choice(("nobody", "", "digest"))) + text(choose.choice(("", "no-colon")))
    return request(zkwire.CREATE, text("/acl") + zkwire.buffer(b"") + vector([entry]) + integer(0))


def bad_watch_count(choose):
    return request(zkwire.SET_WATCHES, struct.pack(">q", 0) + integer(choose.choice(BAD_COUNTS)) + text("/watched"))


def bad_multi(choose):
    header = struct.Struct(">i?i")
    inner = choose.choice((
        header.pack(choose.choice(UNKNOWN), False, -1),
        header.pack(zkwire.CREATE, False, -1) + choose.randbytes(30),
        header.pack(zkwire.MULTI, False, -1) + header.pack(zkwire.CREATE, False, -1),
        header.pack(zkwire.CREATE, False, -1) + text("/m") + zkwire.buffer(b"") + integer((1 << 31) - 1)))
    return request(zkwire.MULTI, inner * choose.choice((1, 3)))


def bad_auth(choose):
    body = choose.choice((integer(0) + text("nobody") + zkwire.buffer(b"x"), integer(0) + integer(1 << 30), b"\1"))
    return frame(integer(zkwire.AUTH_XID) + integer(zkwire.AUTH) + body)


Kind = collections.namedtuple("Kind", "title in_session bytes_of expected")

KINDS = [
    Kind("a negative length instead of a session", False, negative_length, CLOSED),
    Kind("a huge length instead of a session", False, huge_length, CLOSED),
    Kind("an empty frame instead of a session", False, lambda choose: integer(0), CLOSED),
    Kind("random bytes instead of a session", False, random_bytes, ANYTHING),
    Kind("a random frame instead of a session", False, random_welcome, ANYTHING),
    Kind("a session password of impossible length", False, bad_password_length, CLOSED),
    Kind("a truncated session request", False, lambda choose: truncated(choose, zkwire.connect_request()), ANYTHING),
    Kind("a connection that says nothing", False, lambda choose: b"", ANYTHING),
    Kind("a negative length", True, negative_length, CLOSED),
    Kind("a huge length", True, huge_length, CLOSED),
    Kind("a frame too short for a header", True, lambda choose: frame(choose.randbytes(choose.randrange(8))), CLOSED),
    Kind("random bytes", True, random_bytes, ANYTHING),
    Kind("a truncated request", True, lambda choose: truncated(choose, request(*zkwire.create("/t"))), ANYTHING),
    Kind("a length with nothing behind it", True, lambda choose: integer(FRAME_LIMIT), ANYTHING),
    Kind("an unknown operation", True, lambda choose: request(choose.choice(UNKNOWN), choose.randbytes(20)), REFUSED),
    Kind("a second session request", True, lambda choose: zkwire.connect_request(), REFUSED),
    Kind("a garbage body", True, garbage_body, REFUSED),
    Kind("an invalid path", True, bad_path, REFUSED),
    Kind("a path of invalid UTF-8", True, invalid_utf8_path, REFUSED),
    Kind("oversized data", True, oversized_data, CLOSED),
    Kind("an impossible count of ACL entries", True, bad_acl_count, REFUSED),
    Kind("an invalid ACL", True, bad_acl, REFUSED),
    Kind("an impossible count of watches", True, bad_watch_count, REFUSED),
    Kind("a broken multi", True, bad_multi, REFUSED),
    Kind("a broken authentication", True, bad_auth, REFUSED),
]

# Few, since each takes its time: a session request and a request that come byte by byte, and never end.
SLOW = 5


class Witness:
    """Two well-behaved sessions that use the server all the while; any harm done to them is an exception."""

    def __init__(self, port):
        self.turns = 0
        self._reader, self._writer = Client(port), Client(port)
        self._writer.must(zkwire.create("/watched", b"0"))
        self._reader.must(zkwire.create("/witness", b"", zkwire.EPHEMERAL))

    def turn(self):
        data = b"%d" % self.turns
        assert zkwire.read_data(self._reader.must(zkwire.get("/watched", watch=True)))[0] == data
        self.turns += 1
        self._writer.must(zkwire.put("/watched", b"%d" % self.turns))
        reply = self._reader.receive()
        assert reply.xid == zkwire.EVENT_XID, reply
        assert zkwire.read_event(reply.body) == (zkwire.EVENT_CHANGED, 3, "/watched")
        stat = zkwire.read_stat(self._writer.must(zkwire.exists("/witness")))
        assert stat.ephemeral_owner == self._reader.session[0]


class Attacker:
    """Makes the malformed connections, and checks what follows each."""

    def __init__(self, port, choose):
        self._port = port
        self._choose = choose
        self._left_open = []

    def attack(self, kind):
        connection = Client(self._port, timeout_ms=4000) if kind.in_session else Connection(self._port)
        try:
            connection.send_bytes(kind.bytes_of(self._choose))
            if kind.expected == ANYTHING:
                self._leave(connection)
            elif kind.expected == CLOSED:
                self._expect_end(connection)
            else:
                reply = zkwire.Reply(*struct.unpack_from(">iqi", connection.receive_frame()), b"")
                assert reply.error != OK, "the request succeeded"
        except Disconnected:
            pass

    def dribble(self):
        connection = Connection(self._port)
        for byte in zkwire.connect_request() + request(*zkwire.create("/slow"))[:-1]:
            connection.send_bytes(bytes([byte]))
            time.sleep(0.005)
        self._left_open.append(connection)

    def hang_up(self):
        for connection in self._left_open:
            connection.abort()

    def _leave(self, connection):
        if self._choose.random() < 0.5:
            self._left_open.append(connection)
        else:
            connection.finish_sending()
            self._expect_end(connection)

    @staticmethod
    def _expect_end(connection):
        while True:
            connection.receive_frame()


def attack_all(report, attacker, choose, connections):
    kinds = (KINDS * (connections // len(KINDS) + 1))[:connections - SLOW]
    choose.shuffle(kinds)
    failures = collections.Counter()
    for kind in kinds:
        try:
            attacker.attack(kind)
        except Exception:
            failures[kind] += 1
            print(f"{kind.title}: expected {kind.expected}, but", flush=True)
            traceback.print_exc(file=sys.stdout)
    for _ in range(SLOW):
        attacker.dribble()
    for kind, count in collections.Counter(kinds).items():
        if failures[kind]:
            report.add("FAIL", kind.title, f"{failures[kind]} of {count} times, expected: {kind.expected}")
        else:
            report.add("PASS", kind.title, f"{count} times")


def check_health(server, before_mib):
    """the server is healthy afterwards"""
    assert servers.four_letter_word(server.port, "ruok") == "imok"
    client = Client(server.port)
    client.must(zkwire.create("/afterwards"))
    client.must(zkwire.delete("/afterwards"))
    names = zkwire.read_children(client.must(zkwire.children("/")))[0]
    assert sorted(names) == ["watched", "witness", "zookeeper"], f"something malformed took effect: {names}"
    client.close()
    after_mib = server.resident_mib()
    assert after_mib - before_mib < GROWTH_LIMIT_MIB, f"resident memory grew from {before_mib} to {after_mib} MiB"
    return f"resident memory {before_mib} MiB before, {after_mib} MiB after"


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--connections", type=int, default=1000)
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(1 << 32))
    options = parser.parse_args()
    print(f"malformed: seed {options.seed}", flush=True)
    choose = random.Random(options.seed)
    report = suite.Report("malformed")
    with servers.Server(options.server, options.set) as server:
        before_mib = server.resident_mib()
        attacker, witness = Attacker(server.port, choose), Witness(server.port)

        def unharmed():
            """another client's session, watches and operations are unharmed throughout"""
            with Background(witness.turn):
                attack_all(report, attacker, choose, options.connections)
            attacker.hang_up()
            witness.turn()
            return f"{witness.turns} turns"

        suite.run_tests(report, "", [unharmed])
        suite.run_tests(report, "", [check_health], server, before_mib)
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
