"""The silo of `AddCoordPostgres` as a guest: it never ends its application, and harms no other one."""

import contextlib
import os
import re
import signal
import subprocess
import sys
import time
import unittest
from pathlib import Path

from lab import applications, postgres, servers, suite

SUITES = [suite.Suite("guest", part="stores", minutes=30, short=True, long_options=["--long"])]
NEEDS = ["postgresql", "iproute2", "libfaketime"]

PROGRAM = servers.program_of("tests/Postgres.Application")
DEVELOPMENT = {"DOTNET_ENVIRONMENT": "Development"}
# No test waits so long. So a lock that moves has not moved by its session's time-out.
LONG_SESSION = "Coord:SessionTimeout=00:10:00"
# Each container on Docker's bridge that is the first of its machine.
SHARED_ADDRESS = "172.17.0.2"
DROPPED, REJOINED = r"\[1302\]", r"\[460\]"


class Database(postgres.Postgres):
    def ask(self, query: str) -> str:
        return subprocess.run(
            [postgres.PROGRAMS / "psql", f"--host={self.folder}", f"--port={self.port}", "--username=coord",
             "--tuples-only", "--no-align", f"--command={query}", "postgres"],
            check=True, text=True, stdout=subprocess.PIPE).stdout.strip()

    def at_socket(self) -> str:
        """A connection string that works in any network namespace."""
        return f"Host={self.folder};Port={self.port};Username=coord;Database=postgres;Timeout=30"


class Replica(applications.Process):
    """tests/Postgres.Application on this machine."""

    def __init__(self, database: Database, *settings: str, before: tuple[str, ...] = (), **environment: str) -> None:
        super().__init__(*before, "dotnet", PROGRAM, database.at_socket(), *settings, folder=applications.NO_SETTINGS,
                         environment=environment)

    def complaints(self) -> list[str]:
        return [line for line in self.lines if re.match("warn|fail|crit", line)]

    def await_tick(self) -> None:
        self.await_line("^tick", len(self.lines))


class Container(Replica):
    """The same as process 1. With a name, it is on a machine of its own, which reaches only the database."""

    def __init__(self, database: Database, *settings: str, machine: str = "", **environment: str) -> None:
        if os.geteuid() != 0 or subprocess.run(["unshare", "--net", "true"], stderr=subprocess.DEVNULL).returncode:
            raise unittest.SkipTest("wants root and namespaces")
        before: tuple[str, ...] = ("unshare", "--pid", "--fork", "--mount-proc", "--kill-child")
        if machine:
            boot = f'hostname {machine}; ip link set lo up; ip address add {SHARED_ADDRESS} dev lo; exec "$@"'
            before += ("--net", "--uts", "sh", "-ec", boot, "sh")
        super().__init__(database, *settings, before=before, **environment)

    def signal(self, what: int) -> None:
        """Sends it to the application, and not to `unshare`, which waits for that."""
        pid = self.process.pid
        children = Path(f"/proc/{pid}/task/{pid}/children").read_text().split() if self.runs else []
        if children:
            os.kill(int(children[0]), what)
        else:
            self.process.send_signal(what)


def clock_ahead(seconds: int) -> dict[str, str]:
    library = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None)
    if not library:
        raise unittest.SkipTest("wants libfaketime")
    return {"LD_PRELOAD": str(library), "FAKETIME": f"+{seconds}", "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            "FAKETIME_FORCE_MONOTONIC_FIX": "0", "NO_FAKE_STAT": "1"}


def test_killed() -> None:
    """a lone replica that a debugger has killed has its lock and its job again after the next start"""
    with Database() as database:
        with Replica(database, LONG_SESSION, **DEVELOPMENT) as first:
            first.await_line("^holds the lock")
            first.await_tick()
        with Replica(database, LONG_SESSION, **DEVELOPMENT) as second:
            second.await_line("^holds the lock")
            second.await_tick()
            second.stop()


@suite.long_only
def test_frozen() -> None:
    """process 1 stands still until it is declared dead, joins again, and keeps its lock"""
    with Database() as database, Container(database, LONG_SESSION) as first:
        first.await_line("^holds the lock")
        with Container(database, LONG_SESSION) as second:
            second.await_line("^started")
            first.signal(signal.SIGSTOP)
            suite.eventually(lambda: database.ask("SELECT count(*) FROM coord_silo WHERE status = 6") == "1",
                             "the other replica declares it dead")
            first.signal(signal.SIGCONT)
            first.await_line(REJOINED)
            second.stop()
            first.await_tick()
            assert not first.says("lost the lock") and not second.says("holds the lock"), first.tail()
            first.stop()


@suite.long_only
def test_own_orleans() -> None:
    """process 1 ends when the application's own Orleans must, and says why"""
    with Database() as database, Container(database, "fatal=the others gave it up", machine="web") as replica:
        replica.await_line("Fatal error .* the others gave it up")
        suite.eventually(lambda: not replica.runs, "the process ends", told=replica.tail)


@suite.long_only
def test_deployment() -> None:
    """in rolling deployments, each start says one line, nobody warns, and a forgotten lock moves at once"""
    with Database() as database, contextlib.ExitStack() as ends:
        replicas = [ends.enter_context(Replica(database, LONG_SESSION))]
        replicas[0].await_line("^holds the lock")
        for count in range(1, 6):
            replicas.append(ends.enter_context(Replica(database, LONG_SESSION)))
            replicas[-1].await_line("^started")
            if count >= 2:
                replicas[count - 2].stop()
                replicas[count - 1].await_line("^holds the lock")
        for replica in replicas[-2:]:
            replica.stop()
        for replica in replicas:
            assert not replica.complaints(), replica.tail()
            start = replica.lines[:replica.await_line("^started")]
            assert sum(line.startswith("info: Orleans") for line in start) == 1, start


@suite.long_only
def test_laptop_beside_production() -> None:
    """a laptop in Development with production's database is refused, also if its clock is ahead"""
    with Database() as database, Container(database, f"address={SHARED_ADDRESS}", machine="server") as production:
        production.await_line("^holds the lock")
        with Container(database, machine="laptop", **DEVELOPMENT, **clock_ahead(20)) as laptop:
            laptop.await_line("runs on server .* so they cannot reach each other")
        assert database.ask("SELECT string_agg(host || status, ' ') FROM coord_silo") == "server3"
        production.await_tick()
        assert not production.complaints(), production.tail()


@suite.long_only
def test_production_after_laptop() -> None:
    """production starts although a laptop has its database, and gets the lock once the laptop's holder is told"""
    with Database() as database, Container(database, machine="laptop", **DEVELOPMENT) as laptop:
        laptop.await_line("^holds the lock")
        with Container(database, f"address={SHARED_ADDRESS}", machine="server") as production:
            production.await_line("^holds the lock")
            assert laptop.says("lost the lock"), laptop.tail()
            laptop.await_line("runs on server .* so they cannot reach each other")
            production.await_tick()
            assert not production.find(DROPPED), production.tail()
            production.stop()
        laptop.await_line("^holds the lock", laptop.await_line(REJOINED))


@suite.long_only
def test_one_address() -> None:
    """a container with the address and the name of one that serves takes another port, and both serve"""
    with Database() as database, Container(database, f"address={SHARED_ADDRESS}", machine="web") as first:
        first.await_line("^holds the lock")
        with Container(database, f"address={SHARED_ADDRESS}", machine="web") as second:
            second.await_line("^has a session")
            assert database.ask("SELECT count(DISTINCT port) FROM coord_silo WHERE status <> 6") == "2"
            assert not first.find(DROPPED) and not first.says("lost the lock"), first.tail()
            first.stop()
            second.await_line("^holds the lock")


def usage_of(replica: Replica) -> tuple[int, int, int]:
    """Its threads, descriptors and bytes of the heap."""
    lines = len(replica.lines)
    replica.tell("")
    heap = int(replica.lines[replica.await_line("^heap ", lines) - 1].split()[1])
    threads, descriptors = (len(os.listdir(f"/proc/{replica.process.pid}/{what}")) for what in ("task", "fd"))
    return threads, descriptors, heap


@suite.long_only
def test_rejoins() -> str:
    """a replica that joins again and again keeps its lock, and leaves no thread, socket or memory behind"""
    with Database() as database, Replica(database, LONG_SESSION) as replica, contextlib.ExitStack() as ends:
        replica.await_line("^holds the lock")
        # Both are dropped each time, so each is now the owner, and now has links to the other.
        ends.enter_context(Replica(database, LONG_SESSION)).await_line("^started")
        usages = [usage_of(replica)]
        for _ in range(options.rejoins):
            database.ask("UPDATE coord_silo SET status = 6; UPDATE coord_cluster SET version = version + 1")
            suite.eventually(lambda: database.ask("SELECT count(*) FROM coord_silo WHERE status = 3") == "2",
                             "both join again", told=replica.tail)
        assert not replica.says("lost the lock"), replica.tail()

        # The pools of threads and connections vary by themselves, and each library that is loaded has two descriptors.
        # One silo has 20 MiB, and Orleans' last timers keep it for a while.
        def is_level() -> bool:
            time.sleep(3)
            usages.append(usage_of(replica))
            return all(last <= first + room for first, last, room in zip(usages[0], usages[-1], (8, 20, 5 << 20)))

        def figures() -> str:
            return f"threads, descriptors and heap went from {usages[0]} to {usages[-1]}"

        suite.eventually(is_level, "the old silos to be gone", told=figures)
        return figures()


if __name__ == "__main__":
    parser = suite.arguments(__doc__)
    parser.add_argument("--long", action="store_true", help="all tests")
    parser.add_argument("--rejoins", type=int, default=100, help="how often the replica joins again")
    options = parser.parse_args()
    report = suite.Report("guest")
    if reason := postgres.missing(options.server):
        report.add("SKIP", "all", reason)
    else:
        servers.build(PROGRAM)
        suite.run_tests(report, options.match, suite.tests_of(sys.modules[__name__], options.long))
    sys.exit(report.finish())
