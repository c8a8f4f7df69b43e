"""Fenced transactions with real processes: no update is lost, and a job writes each occurrence once."""

import contextlib
import copy
import itertools
import random
import signal
import subprocess
import sys
import time
import types

from lab import applications, clusters, databases, postgres, servers, suite, zkwire
from lab.zkwire import HOST

SUITES = [suite.Suite("fencing", part="stores", minutes=15, short=True, long_options=["--long"])]
NEEDS = ["postgresql", "pgbouncer"]

PROGRAM = servers.program_of("tests/Fenced.Application")
LEVELS = ["ReadCommitted", "RepeatableRead", "Serializable"]
STEPS = ["granted", "locked", "begun", "read", "debited", "written", "committed"]
JOB_STEPS = ["claimed", "locked", "recorded", "written", "committed"]
TABLES = """
    CREATE TABLE account (name text, side text, balance integer, PRIMARY KEY (name, side));
    CREATE TABLE ledger (name text, token bigint, balance_before integer);
    CREATE TABLE tick (job text, key text, at timestamptz)"""


class Bank:
    """The tables behind a port, and the processes that write them."""

    def __init__(self, server, port, connection, seed):
        self.server, self.port, self.connection, self.seed = server, port, connection, seed
        self._numbers = itertools.count()
        self.ask(TABLES)

    def ask(self, text):
        said = subprocess.run(
            [postgres.PROGRAMS / "psql", f"--host={HOST}", f"--port={self.port}", "--username=coord", "--no-align",
             "--tuples-only", "--quiet", f"--command={text}", "postgres"],
            check=True, text=True, stdout=subprocess.PIPE).stdout
        return [line.split("|") for line in said.splitlines()]

    def open_accounts(self, titles):
        """Returns a new name for each title. A name has a lock and two rows."""
        number = next(self._numbers)
        names = [f"{title}-{number}" for title in titles]
        self.ask(f"INSERT INTO account SELECT name, side, 0 FROM unnest(ARRAY{names}) name, "
                 "unnest(ARRAY['from', 'to']) side")
        return names

    def counts(self, name):
        """The coins that have left, those that have arrived, and the moves in the ledger."""
        return [int(row[0]) for row in self.ask(f"""
            SELECT -balance FROM account WHERE name = '{name}' AND side = 'from' UNION ALL
            SELECT balance FROM account WHERE name = '{name}' AND side = 'to' UNION ALL
            SELECT count(*) FROM ledger WHERE name = '{name}'""")]

    def process(self, address, *more):
        return applications.Process("dotnet", PROGRAM, self.connection, address, *more, folder=applications.NO_SETTINGS)


@contextlib.contextmanager
def bank_of(is_pooled, options):
    with servers.Server(options.server) as server, \
            databases.PgBouncer() if is_pooled else postgres.Postgres() as database:
        connection = database.connection if is_pooled else database.connection_string()
        yield Bank(server, database.port, connection, options.seed)


def free(bank, names):
    """Deletes the znodes of the holders, as an operator does."""
    with contextlib.closing(zkwire.Client(bank.server.port)) as client:
        for name in names:
            for child in zkwire.read_children(client.must(zkwire.children(f"/{name}")))[0]:
                client.must(zkwire.delete(f"/{name}/{child}"))


def overtake(bank, fault, cases, kind="fenced"):
    """A holder of each case waits at its step, and meets the fault. A successor commits, and the holder goes on.

    Returns for each case the holder's last word, and the counts.
    """
    names = bank.open_accounts(f"{level}-{step}" for level, step in cases)
    with contextlib.ExitStack() as ends:
        network = ends.enter_context(contextlib.ExitStack())
        switch = network.enter_context(databases.Switch(bank.server.port))
        former = ends.enter_context(bank.process(f"{HOST}:{switch.port}"))
        successor = ends.enter_context(bank.process(bank.server.address))
        successor.await_line("^ready")
        for name, (level, step) in zip(names, cases):
            former.tell(f"{kind} {name} {level} {step}")
        for name in names:
            former.await_line(f"^{name} waits")

        {"frozen": lambda: former.signal(signal.SIGSTOP), "killed": former.kill, "cut off": network.close,
         "freed": lambda: free(bank, names)}[fault]()
        for name, (level, _) in zip(names, cases):
            successor.tell(f"{kind} {name} {level} never")
        for name in names:
            successor.await_line(f"^{name} committed")
        if fault == "killed":
            return [(None, bank.counts(name)) for name in names]

        former.signal(signal.SIGCONT)
        former.tell("go")
        words = [former.lines[former.await_line(f"^{name} (committed|refused)") - 1].split()[1] for name in names]
        return [(word, bank.counts(name)) for word, name in zip(words, names)]


def loses_nothing(bank, fault, kind="fenced"):
    cases = list(itertools.product(LEVELS, STEPS))
    for case, (word, counts) in zip(cases, overtake(bank, fault, cases, kind)):
        was_in_time = case[1] == "committed"
        assert counts == [2 if was_in_time else 1] * 3, (case, counts)
        assert word in (None, "committed" if was_in_time else "refused:"), (case, word)
    return f"{len(cases)} cases"


@suite.long_only
def test_frozen(bank):
    """a holder that is frozen at any step, at any isolation level, loses no update"""
    return loses_nothing(bank, "frozen")


def test_frozen_without_limit(bank):
    """without an idle time-out, the successor ends a frozen holder's transaction, and no update is lost"""
    return loses_nothing(bank, "frozen", "patient")


def test_unfenced(bank):
    """without the fence, a frozen holder loses an update"""
    assert overtake(bank, "frozen", [("ReadCommitted", "read")], "unfenced") == [("committed", [1, 1, 2])]


@suite.long_only
def test_killed(bank):
    """a holder that is killed at any step loses no update"""
    return loses_nothing(bank, "killed")


@suite.long_only
def test_cut_off(bank):
    """a holder that is cut off from the tree at any step loses no update"""
    return loses_nothing(bank, "cut off")


@suite.long_only
def test_freed(bank):
    """a holder whose lock is freed at any step loses no update"""
    return loses_nothing(bank, "freed")


@suite.long_only
def test_namespace(bank):
    """holders fence each other if one reaches a namespace at its port, and the other by its name"""
    with clusters.Cluster(3) as cluster:
        cluster.create("acme")
        tenant = copy.copy(bank)
        tenant.server = types.SimpleNamespace(
            port=cluster.port("acme", 1), address=f"{cluster.silos[2].address};Namespace=acme")
        return loses_nothing(tenant, "frozen", "patient")


@suite.long_only
def test_replicas(bank):
    """replicas of AddCoordPostgres that are frozen and killed at random moments lose no update"""
    def moves():
        return [bank.counts(name)[2] for name in names]

    def start():
        replica = ends.enter_context(bank.process("replica"))
        for name, level in zip(names, LEVELS):
            replica.tell(f"loop {name} {level}")
        return replica

    def goes_on(frozen=None):
        before = moves()

        def have_moved():
            # A replica that the others have declared dead may end its process.
            replicas[:] = [one if one.runs or one is frozen else start() for one in replicas]
            time.sleep(0.5)
            return all(now >= then + 5 for now, then in zip(moves(), before))
        suite.eventually(have_moved, "further moves", told=lambda: "\n".join(one.tail() for one in replicas))

    choices = random.Random(bank.seed)
    names = bank.open_accounts(LEVELS)
    with contextlib.ExitStack() as ends:
        replicas = [start() for _ in range(3)]
        for fault in (signal.SIGSTOP, signal.SIGKILL):
            goes_on()
            for replica in replicas:
                replica.await_line("^ready")
            victim = choices.choice(replicas)
            time.sleep(choices.random())
            victim.signal(fault)
            goes_on(victim)
            victim.signal(signal.SIGCONT)
        goes_on()
    for name in names:
        ledger = [[int(cell) for cell in row] for row in bank.ask(
            f"SELECT balance_before, token FROM ledger WHERE name = '{name}' ORDER BY token")]
        assert [before for before, _ in ledger] == list(range(len(ledger))), (name, ledger)
        assert bank.counts(name) == [len(ledger)] * 3
    return f"{sum(moves())} moves, seed {bank.seed}"


def commits_once(bank, kind, job, keys):
    # With the grace, a killed process loses its job after a second.
    address = f"{bank.server.address};DisconnectGrace=1s"
    for step in JOB_STEPS:
        with bank.process(address, kind, step) as doomed:
            doomed.await_line(f"^dies at {step}")
    with bank.process(address, kind, "never") as last:
        last.await_line("^skipped")
        for key in keys:
            last.await_line(f"^wrote '{key}', attempt 1")

    found = bank.ask(f"""SELECT key, count(*), count(DISTINCT at), extract(epoch FROM max(at) - min(at))::integer + 1
                         FROM tick WHERE job = '{job}' GROUP BY key ORDER BY key""")
    assert [key for key, *_ in found] == keys, found
    assert all(rows == distinct == seconds for _, rows, distinct, seconds in found), found
    assert bank.ask(f"SELECT count(*) FROM coord_job WHERE job = '/scheduled-jobs/{job}'") == [[str(len(keys))]]
    return f"{sum(int(row[1]) for row in found)} occurrences"


@suite.long_only
def test_job(bank):
    """a job that is killed at each step around its commit writes each occurrence once"""
    return commits_once(bank, "plain", "tick", [""])


@suite.long_only
def test_keyed_job(bank):
    """so does a job by key"""
    return commits_once(bank, "keyed", "ticks", ["ann", "bob", "eve"])


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--long", action="store_true", help="all faults, the jobs, and all of it behind PgBouncer")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 30), help="repeats the random choices")
    options = parser.parse_args()
    report = suite.Report("fencing")
    if reason := postgres.missing("coord"):
        report.add("SKIP", reason)
        return report.finish()
    servers.build(PROGRAM)
    tests = suite.tests_of(sys.modules[__name__], options.long)
    suite.run_with(bank_of(False, options), report, options.match, tests)
    if options.long:
        print("behind PgBouncer in transaction mode:", flush=True)
        suite.run_with(bank_of(True, options), report, options.match, tests)
    return report.finish()


if __name__ == "__main__":
    sys.exit(main())
