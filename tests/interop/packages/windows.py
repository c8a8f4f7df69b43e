"""What a developer does on Windows, with Windows' own .NET under Wine. No real Windows has run this."""

import contextlib
import sys
import unittest
from unittest import mock

from lab import applications, databases, postgres, servers, suite, wine, zkwire
from lab.scenarios import samples

SUITES = [suite.Suite("windows", part="windows", minutes=120, short=True, alone="long", long_options=["--long"])]
NEEDS = ["wine64", "python3-kazoo", "redis-server"]

# The short run has the unit tests of what Windows does differently.
SHORT = {"Orleans.Coord.Wal.Tests": ("PortableDiskTests", "RecordDiskTests"),
         "Orleans.Coord.SiloHost.Tests": ("OpenFilesTests",)}


def test_files(windows):
    """the unit tests of the portable disk, of the log in records, and of open files"""
    return ", ".join(unit_tests(windows, project, "-method", [f"*.{name}.*" for name in classes])
                     for project, classes in SHORT.items())


def test_store(_):
    """AddCoord serves with its log in Redis, and a singleton counts on after a restart"""
    servers.build(servers.program_of("samples/StoreCluster"))
    with databases.Redis() as redis:
        counts = []
        for _ in range(2):
            with applications.Sample("StoreCluster", f"redis={redis.connection}", f"address={zkwire.HOST}",
                                     f"port={servers.free_port()}", f"urls=http://{zkwire.HOST}:0") as silo:
                for line in ("^holds its lock", "^tick", "^count"):
                    silo.await_line(line)
                silo.stop()
            counts += [int(line.split()[1].rstrip(",")) for line in silo.lines if line.startswith("count")]
        assert counts == sorted(set(counts)), counts


def test_postgres(windows):
    """AddCoordPostgres in Development gives a lock and runs a job"""
    start = replicas(windows)
    with postgres.Postgres() as database, start(database.connection_string()) as replica:
        replica.await_line("^holds the lock")
        replica.await_line("^tick")


@suite.long_only
def test_killed_owner(_):
    """AddCoord keeps a silo's lock when the owner is killed"""
    with databases.Redis() as redis:
        samples.test_store_cluster(redis)


@suite.long_only
def test_killed_replica(windows):
    """with AddCoordPostgres, a second replica takes over the lock and the job"""
    samples.two_replicas(replicas(windows))


@suite.long_only
def test_samples(_):
    """the samples with a client"""
    servers.build(*(servers.program_of(f"samples/{sample}") for sample in samples.SAMPLES))
    with servers.Server("coord") as server:
        for test in (samples.test_leader, samples.test_live_configuration, samples.test_frozen_holder,
                     samples.test_sql, samples.test_queue):
            test(server.address)


def replicas(windows):
    """What starts a replica of tests/Postgres.Application on a database."""
    if reason := postgres.missing("coord"):
        raise unittest.SkipTest(reason)
    program = servers.program_of("tests/Postgres.Application")
    servers.build(program)
    return lambda connection: applications.Sample("replica", connection, command=[*windows.dotnet, program],
                                                  folder=windows.folder,
                                                  environment={"DOTNET_ENVIRONMENT": "Development"})


def unit_tests(windows, project, option, patterns):
    servers.build(servers.program_of(f"tests/{project}"))
    passed, keyed = windows.unit_tests(project, *(word for pattern in patterns for word in (option, pattern)))
    return f"{passed} tests" + (f", without {keyed} that need a key" if keyed else "")


def unit_tests_of(project):
    def test(windows):
        lines = (servers.REPOSITORY / "tests/not-under-wine.txt").read_text().splitlines()
        return unit_tests(windows, project, "-method-", [line for line in lines if line.startswith("*")])
    test.__doc__ = f"the unit tests of {project}"
    return test


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--long", action="store_true", help="all unit tests and the samples too")
    options = parser.parse_args()
    tests = suite.tests_of(sys.modules[__name__], options.long)
    if options.long:
        # The tests of Postgres start their server with Linux's shell.
        tests += [unit_tests_of(folder.name) for folder in sorted(servers.REPOSITORY.glob("tests/*.Tests"))
                  if folder.name != "Orleans.Coord.Postgres.Tests"]
    report = suite.Report("windows")
    suite.run_with(for_samples(wine.Wine()), report, options.match, tests)
    sys.exit(report.finish())


@contextlib.contextmanager
def for_samples(windows):
    """Starts Wine, and lets all samples run there."""
    with windows, mock.patch.multiple(applications.Sample, dotnet=windows.dotnet, environment=windows.environment):
        yield windows


if __name__ == "__main__":
    main()
