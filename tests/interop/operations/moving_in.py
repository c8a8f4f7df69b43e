"""Follows docs/orleans/disks.md: three silos go from Orleans' clustering in Redis or PostgreSQL to `UseCoordCluster`,
and back."""

import re
import signal
import sys
import unittest

from lab import databases, postgres, servers, suite
from lab.scenarios.stateful_web import DEADLINE, Members

SUITES = [suite.Suite("moving-in", part="operations", minutes=30)]
NEEDS = ["redis-server"]

PROGRAM = servers.program_of("tests/Moving.Application")
PAGES = [f"/pages/{number}" for number in range(10)]


def move(*stores):
    with Members(["dotnet", PROGRAM]) as silos:
        ports = [servers.free_port() for _ in range(3)]
        visits, tokens = 0, []

        def run(has_moved):
            """Starts all silos, finds the states of all runs before, and stops all silos."""
            nonlocal visits
            for number, port in enumerate(ports):
                (silos.start if has_moved else silos.launch)(number, *stores, f"--port={port}")
            for number in range(3):
                suite.eventually(lambda: silos.await_status(number, "GET", "/ready", 200) == "3", "one cluster",
                                 DEADLINE)
            visits += 1
            for number, page in enumerate(PAGES):
                assert silos.call(number % 3, "POST", page) == (200, str(visits))
            if visits == 1:
                silos.await_status(0, "POST", "/pages/home/digest", 200)
            suite.eventually(lambda: silos.await_status(1, "GET", "/pages/home/digest", 200) != "0",
                             "the reminder to fire", DEADLINE)
            if has_moved:
                tokens.append(int(silos.await_status(0, "POST", "/lock", 200)))
            for silo in silos.silos.values():
                silo.signal(signal.SIGTERM)
            assert [silo.process.wait(DEADLINE) for silo in silos.silos.values()] == [0, 0, 0]

        for has_moved in (False, True, False, True):
            run(has_moved)
            print(f"      ran with {'UseCoordCluster' if has_moved else 'its former clustering'}", flush=True)
        assert tokens[0] < tokens[1], tokens


def test_page():
    """the program that moves has the lines of the page"""
    page = (servers.REPOSITORY / "docs/orleans/disks.md").read_text().partition("## From another clustering")[2]
    program = (PROGRAM.parents[3] / "Program.cs").read_text()
    lines = "".join(re.findall(r"```csharp\n(.*?)```", page, re.DOTALL)).splitlines()
    assert lines and all(line.partition("//")[0].strip() in program for line in lines), lines


def test_redis():
    """from Redis and back: states and a reminder stay, and a second move goes on with its tokens"""
    with databases.Redis() as redis:
        move(f"--redis={redis.connection}")


def test_postgres():
    """from ADO.NET and back: the same"""
    if reason := postgres.missing("coord"):
        raise unittest.SkipTest(reason)
    with databases.Redis() as redis, postgres.Postgres() as database:
        # Orleans' packages have no SQL. These make the tables that its two providers need.
        code, said = postgres.coord("init-db", "--set", database.setting())
        assert code == 0, said
        database.load(servers.REPOSITORY / "tests/lab/orleans_storage.sql")
        move(f"--redis={redis.connection}", f"--postgres={database.setting().partition('=')[2]}")


if __name__ == "__main__":
    options = suite.arguments(__doc__).parse_args()
    servers.build(PROGRAM)
    report = suite.Report("moving-in")
    suite.run_tests(report, options.match, suite.tests_of(sys.modules[__name__]))
    sys.exit(report.finish())
