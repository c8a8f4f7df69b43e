"""Replicas of `AddCoordPostgres` that reach nothing but their database, and databases that move or fill up."""

import contextlib
import json
import os
import re
import socket
import subprocess
import sys
import time
from collections.abc import Iterator

from lab import applications, databases, firewall, postgres, releases, servers, suite, tools, zkwire

SUITES = [suite.Suite("only-database", part="stores", minutes=40, short=True, long_options=["--long"]),
          suite.Suite("only-database-newest", part="stores", minutes=40, options=["--newest"], long_options=["--long"])]
NEEDS = ["postgresql", "pgbouncer", "iproute2", "nftables"]

PROGRAM = servers.program_of("tests/Postgres.Application")
COORD = servers.REPOSITORY / "silo-host/bin/Release/net11.0/Orleans.Coord.SiloHost.dll"
ADDRESSES = [f"127.0.0.{number}" for number in range(2, 9)]
# No test waits so long. So a lock that moves has not moved by its session's time-out.
LONG_SESSION = "Coord:SessionTimeout=00:10:00"
THROUGH_DATABASE, GOES_ON, NEEDS_TABLE = r"\[1301\]", r"\[1453\]", r"\[1311\]"


class Replicas(applications.Replicas):
    """Each number has an address of its own."""

    def __init__(self, connection: str, *settings: str) -> None:
        super().__init__(ready="^started")
        self.connection, self.settings = connection, settings

    def create(self, number, *more, **environment):
        return applications.Process("dotnet", PROGRAM, self.connection, f"address={ADDRESSES[number]}", *self.settings,
                                    *more, folder=self.folder, environment=environment)

    def holder(self, number: int) -> applications.Process:
        """Starts the first replica."""
        self.launch(number).await_line("^holds the lock")
        return self.silos[number]

    def tokens(self) -> list[int]:
        return [int(line.split()[-1]) for one in self.processes for line in one.lines if line.startswith("holds the")]

    def complaints(self) -> list[str]:
        return [" ".join(one.lines[at:at + 2]) for one in self.processes for at, line in enumerate(one.lines)
                if re.match("warn|fail|crit", line)]


def coord(connection: str, *words: str, code: int = 0) -> str:
    done = subprocess.run(["dotnet", COORD, *words, "--database", connection, "--timeout", "60s"], text=True,
                          stdin=subprocess.DEVNULL, capture_output=True, timeout=zkwire.DEADLINE)
    assert done.returncode == code and "   at " not in done.stderr, (words, done.returncode, done.stdout, done.stderr)
    return done.stdout + done.stderr


def sockets_to(*addresses: str) -> int:
    return sum(subprocess.check_output(["ss", "-Htn", "state", "established", "dst", one], text=True).count("\n")
               for one in addresses)


def uses_database(database: databases.Postgres) -> bool:
    """A replica listens for notifications only while it has a connection through the database."""
    return database.ask("SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'LISTEN coord%'") != "0"


def deploy(replicas: Replicas, *numbers: int) -> None:
    """Replaces the one replica that runs, again and again. Each time the lock moves at once."""
    for number in numbers:
        old, (new,) = replicas.processes[-1], replicas.start(number)
        assert not new.says("holds the lock") and not old.says("lost the lock"), replicas.tails()
        old.stop()
        new.await_line("^holds the lock")
        new.await_line("^tick", len(new.lines))
    assert replicas.tokens() == sorted(set(replicas.tokens())), replicas.tokens()


@contextlib.contextmanager
def silent_proxy() -> Iterator[str]:
    """Accepts any connection, as a sidecar does, and never answers."""
    with socket.create_server((servers.HOST, 0)) as listener:
        yield f"{servers.HOST}:{listener.getsockname()[1]}"


def test_closed() -> None:
    """with all ports closed, replicas share a lock and hand it over, and `coord` sees it through the database"""
    with databases.Call() as database, firewall.closed(*ADDRESSES), \
            Replicas(database.connection, LONG_SESSION) as replicas:
        first, (second,) = replicas.holder(0), replicas.start(1)
        replicas.wait(lambda: first.find(THROUGH_DATABASE) or second.find(THROUGH_DATABASE), "the log says so")
        assert "/lock" in coord(database.connection, "locks")
        assert "tick" in coord(database.connection, "jobs")
        assert "lock" in coord(database.connection, "tree")
        assert f"{ADDRESSES[0]}:" in json.dumps(json.loads(coord(database.connection, "status", "--json")))
        assert "only 'Postgres.Application'" in coord(database.connection, "locks", "--app", "Other", code=3)
        first.stop()
        second.await_line("^holds the lock")
        second.stop()
        assert not replicas.complaints(), replicas.complaints()
        assert all(sum(bool(re.search(THROUGH_DATABASE, line)) for line in one.lines) <= 1 for one in (first, second))
        assert "No process of 'Postgres.Application' runs" in coord(database.connection, "locks", code=3)


@suite.long_only
def test_deployment() -> None:
    """rolling deployments with all ports closed cost no lock and no warning, also behind PgBouncer"""
    for kind in databases.Call, databases.CallBehindPgBouncer:
        with kind() as database, firewall.closed(*ADDRESSES), Replicas(database.connection, LONG_SESSION) as replicas:
            replicas.holder(0)
            deploy(replicas, 1, 2, 0)
            assert "/lock" in coord(database.connection, "locks")
            assert not replicas.complaints(), replicas.complaints()


@suite.long_only
def test_later() -> None:
    """a port that closes later moves the connection into the database, and one that opens moves it back"""
    with databases.Call() as database, Replicas(database.connection, LONG_SESSION) as replicas:
        first, (second,) = replicas.holder(0), replicas.start(1)
        replicas.wait(lambda: sockets_to(*ADDRESSES) and not uses_database(database), "a direct connection")
        with firewall.closed(*ADDRESSES):
            replicas.wait(lambda: first.find(THROUGH_DATABASE) or second.find(THROUGH_DATABASE), "the way changes")
        replicas.wait(lambda: not uses_database(database), "the way changes back")
        assert database.ask("SELECT count(*) FROM coord_silo WHERE status = 3") == "2", "a replica had to join again"
        assert database.ask("SELECT count(*) FROM coord_silo") == "2", "a replica had to join again"
        first.stop()
        second.await_line("^holds the lock")
        # It is worth a warning that a firewall has swallowed a connection.
        assert all("[1120]" in line for line in replicas.complaints()), replicas.complaints()


@suite.long_only
def test_some_pairs() -> None:
    """of four replicas, one is behind a silent proxy, one address leads to another replica, and two are open"""
    with databases.Call() as database, Replicas(database.connection, LONG_SESSION) as replicas, silent_proxy() as proxy:
        replicas.holder(0)
        wrong = f"{ADDRESSES[0]}:{database.ask('SELECT port FROM coord_silo')}"
        with firewall.diverted(ADDRESSES[1], proxy), firewall.diverted(ADDRESSES[2], wrong):
            for number in 1, 2, 3:
                replicas.start(number)
            assert uses_database(database) and sockets_to(ADDRESSES[0], ADDRESSES[3])
            for _ in range(4):
                holder = replicas.wait(
                    lambda: next((one for one in replicas.processes if one.runs and one.says("holds the lock")), None),
                    "the lock moves on")
                holder.stop()
        assert not replicas.complaints(), replicas.complaints()


@suite.long_only
def test_script() -> None:
    """an account that cannot make the table of messages connects directly, and gives a script when it cannot"""
    with databases.Call() as database, Replicas(database.connection, LONG_SESSION) as replicas:
        replicas.holder(0).stop()
        database.query("DROP TABLE coord_message; CREATE USER modest; "
                       "GRANT SELECT, INSERT, UPDATE, DELETE ON coord_cluster, coord_silo, coord_record TO modest")
        replicas.connection = database.connection_of("modest")
        replicas.holder(0)
        deploy(replicas, 1)
        assert not replicas.complaints(), replicas.complaints()
        with firewall.closed(*ADDRESSES):
            walled = replicas.launch(2)
            told = walled.await_line(NEEDS_TABLE)
            database.query("\n".join(walled.lines[told + 1:walled.await_line(r"^ *GRANT ", told)]))
            walled.await_line("^started")
            replicas.silos[1].stop()
            walled.await_line("^holds the lock")


@suite.long_only
def test_dump() -> None:
    """a copy by a dump waits while the original's replica runs, and then goes on with higher tokens"""
    settings = "Coord:SessionTimeout=00:00:10", "Coord:MaxSessionTimeoutMs=10000"
    with databases.Call(os.devnull) as original, databases.Call(os.devnull) as copy, \
            Replicas(original.connection, *settings) as replicas:
        old = replicas.holder(0)
        original.save(replicas.folder / "dump")
        copy.load(replicas.folder / "dump")
        # A large database takes long to load, and the original's key changes meanwhile.
        original.query("UPDATE coord_record SET state_name = 'coord.former-key' WHERE state_name = 'coord.key'; "
                       "INSERT INTO coord_record SELECT cluster_id, 'coord.key', 0, 0, '', "
                       "encode(sha256('another'), 'base64')::bytea, 1 FROM coord_cluster")
        copy.query("UPDATE coord_silo SET alive = now() - interval '1 hour'")
        replicas.connection = copy.connection
        new = replicas.launch(1)
        new.await_line("is a copy of one that is still in use|^started")
        time.sleep(30)
        assert not new.says("holds the lock") and not old.says("lost the lock"), replicas.tails()
        old.stop()
        new.await_line("^holds the lock")
        new.await_line("^tick", len(new.lines))
        assert replicas.tokens() == sorted(set(replicas.tokens())), replicas.tokens()
        errors = [line for line in new.lines if re.match("fail|crit", line)]
        assert len(errors) == 1 and re.search(GOES_ON, errors[0]), new.tail()


@suite.long_only
def test_full() -> None:
    """while the application has taken all free connections, the replicas keep their lock and hand it over"""
    with databases.Call() as database, contextlib.ExitStack() as ends:
        database.query("CREATE USER app; GRANT CREATE ON SCHEMA public TO app")
        replicas = ends.enter_context(Replicas(database.connection_of("app"), LONG_SESSION))
        ends.enter_context(firewall.closed(*ADDRESSES))
        first, (second,) = replicas.holder(0), replicas.start(1)
        # The server now refuses each new connection with the error of a full one.
        database.query("ALTER USER app CONNECTION LIMIT 0")
        assert "/lock" in coord(database.connection, "locks")
        first.stop()
        second.await_line("^holds the lock")
        second.await_line("^tick", len(second.lines))
        assert not replicas.complaints(), replicas.complaints()


@suite.long_only
def test_way_back() -> None:
    """the last release runs beside this one, and takes over again after a loss and a move of the head"""
    previous = releases.program_of(releases.PREVIOUS, "tests/Postgres.Application", "Postgres.Application")
    with databases.Call() as database, Replicas(database.connection) as replicas:
        def start_previous() -> applications.Process:
            process = replicas.enter_context(
                applications.Process(*previous, database.connection, folder=replicas.folder))
            replicas.processes.append(process)
            process.await_line("^started")
            return process

        old = start_previous()
        old.await_line("^holds the lock")
        (new,) = replicas.start(0)
        old.stop()
        new.await_line("^holds the lock")
        lines = len(new.lines)
        database.query("DELETE FROM coord_record WHERE state_name = 'coord.record'")
        new.await_line("^holds the lock", lines)
        again = start_previous()
        while database.ask("SELECT count(*) FROM coord_record WHERE key LIKE '%/head-%'") == "0":
            coord(database.connection, "bench", "--clients", "1", "--depth", "1", "--znodes", "500")
        new.stop()
        again.await_line("^holds the lock")
        again.await_line("^tick", len(again.lines))
        assert replicas.tokens() == sorted(set(replicas.tokens())), replicas.tokens()


if __name__ == "__main__":
    parser = suite.arguments(__doc__)
    parser.add_argument("--long", action="store_true", help="all tests")
    parser.add_argument("--newest", action="store_true", help="on the newest PostgreSQL of conda-forge")
    options = parser.parse_args()
    # These need the machine's network, which the tests give up.
    if not firewall.has_own_network():
        servers.build(PROGRAM, COORD)
    if options.long:
        releases.program_of(releases.PREVIOUS, "tests/Postgres.Application", "Postgres.Application")
    if options.newest:
        postgres.PROGRAMS = tools.newest_postgres()
    report = suite.Report("only-database")
    if reason := postgres.missing(options.server) or (None if firewall.enter_own_network() else "wants root, and nft"):
        report.add("SKIP", "all", reason)
    else:
        suite.run_tests(report, options.match, suite.tests_of(sys.modules[__name__], options.long))
    sys.exit(report.finish())
