"""Jobs and singletons of real replicas on PostgreSQL: a run that ends its process, a wrong clock, and a large tree."""

import datetime
import sys
import time
import unittest
from pathlib import Path

from lab import applications, postgres, servers, suite

SUITES = [suite.Suite("work", part="stores", minutes=20)]
NEEDS = ["postgresql", "libfaketime"]

PROGRAM = servers.program_of("tests/Work.Application")
TENANTS = 10_000


def replicas_of(database: postgres.Postgres, *settings: str) -> applications.Replicas:
    return applications.Replicas("dotnet", PROGRAM, database.connection_string(), *settings)


def ask(replica: applications.Process, command: str) -> str:
    before = len(replica.lines)
    replica.tell(command)
    return str(replica.lines[replica.await_line("^answer ", before) - 1].removeprefix("answer "))


def pollers(replica: applications.Process) -> tuple[int, int]:
    """How many singletons work in it, and how many have ended."""
    working, ended = ask(replica, "pollers").split()
    return int(working), int(ended)


def test_poison() -> str:
    """a tenant whose run ends its process three times is the only one to lose the day's run"""
    with postgres.Postgres() as database, replicas_of(database) as replicas:
        (replica,) = replicas.start(0)
        due = datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=15)
        tenants = [f"tenant-{number}" for number in range(12)]
        for key in ("poison", *tenants):
            ask(replica, f"schedule {key} {due.second} {due.minute} {due.hour} * * *")
        for _ in range(3):
            replicas.wait(lambda: not replicas.silos[0].runs, "the run to end its process")
            replicas.launch(0)
        replica = replicas.silos[0]
        replica.await_line("^ready")
        wanted = sorted(["poison=Failed", *(f"{key}=Succeeded" for key in tenants)])
        replicas.wait(lambda: sorted(ask(replica, "outcomes").split()) == wanted, "only that tenant to fail")
        return f"{replicas.count('run ')} attempts of {len(wanted)} keys"


def test_clock() -> None:
    """a lone replica whose clock jumps a day ahead runs nothing early, says so, and goes on when it is right again"""
    library = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None)
    if not library:
        raise unittest.SkipTest("wants libfaketime")
    with postgres.Postgres() as database, replicas_of(database) as replicas:
        offset = replicas.folder / "offset"
        offset.write_text("+0")
        faked = {"LD_PRELOAD": str(library), "FAKETIME_TIMESTAMP_FILE": str(offset), "FAKETIME_CACHE_DURATION": "1",
                 "FAKETIME_DONT_FAKE_MONOTONIC": "1", "FAKETIME_FORCE_MONOTONIC_FIX": "0", "NO_FAKE_STAT": "1"}
        replica = replicas.launch(0, **faked)
        replica.await_line("^ready")
        ask(replica, "schedule acme */2 * * * * *")
        replica.await_line("^run acme")

        offset.write_text("+1d")
        for starts_so in (False, True):
            if starts_so:
                replica.stop()
                replica = replicas.launch(0, **faked)
                replica.await_line("^ready")
            replicas.wait(lambda: "ahead of that of the database" in ask(replica, "health"), "health to say so")
            assert replica.await_line("so it runs no jobs")
        offset.write_text("+0")
        replica.await_line("^run acme")
        replicas.wait(lambda: "Degraded" not in ask(replica, "health"), "health")
        runs = [int(line.split()[2]) for one in replicas.processes for line in one.lines if line.startswith("run ")]
        assert max(runs) <= time.time(), f"a run was early: {runs}"


def test_tenants() -> str:
    """10,000 tenants with two jobs and a singleton fit, and a take-over of that tree costs no holder its lock"""
    with postgres.Postgres() as database, replicas_of(database) as replicas:
        # The first replica owns the log.
        (owner,) = replicas.start(0)
        ask(owner, "lock /orders/1")
        (other,) = replicas.start(1)
        ask(other, f"tenants {TENANTS}")
        replicas.wait(lambda: (shares := [pollers(one)[0] for one in (owner, other)]) and sum(shares) == TENANTS
                      and max(shares) <= 1.1 * min(shares), "all singletons to work")
        ask(other, "lock /orders/2")
        _, ended = pollers(other)

        killed = owner.kill()
        ask(other, "lock /orders/3")
        took = time.monotonic() - killed
        replicas.wait(lambda: pollers(other)[0] == TENANTS, "the other replica to have all singletons")
        assert not other.says("lost /orders") and pollers(other)[1] == ended, other.tail()
        return f"a lock {took:.1f} s after the owner's kill"


def main() -> None:
    options = suite.arguments(__doc__).parse_args()
    servers.build(PROGRAM)
    report = suite.Report("work")
    suite.run_tests(report, options.match, suite.tests_of(sys.modules[__name__]))
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
