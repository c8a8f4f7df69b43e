#!/usr/bin/python3
"""What a developer does on Windows, with Windows' own .NET under Wine. No real Windows has run this."""

import contextlib
import subprocess
import sys
import unittest
from unittest import mock

import packages
import postgres
import real_stores
import samples
import servers
import stores
import suite
import versions
import wine
import zkwire

# The short run has the unit tests of what Windows does differently.
SHORT = {"Orleans.Coord.Wal.Tests": ("PortableDiskTests", "RecordDiskTests"),
         "Orleans.Coord.SiloHost.Tests": ("OpenFilesTests",)}
# .NET 10 lacks this method. It only has to compile there, because the test compares no trees.
FULL_JOIN = """namespace System.Linq;

internal static class FullJoins
{
    public static IEnumerable<TResult> FullJoin<T, TKey, TResult>(this IEnumerable<T> left, IEnumerable<T> right,
        Func<T, TKey> leftKey, Func<T, TKey> rightKey, Func<T?, T?, TResult> result) =>
        throw new NotSupportedException();
}
"""


def test_files(windows):
    """the unit tests of the portable disk, of the log in records, and of open files"""
    return ", ".join(unit_tests(windows, project, "-method", [f"*.{name}.*" for name in classes])
                     for project, classes in SHORT.items())


def test_store(_):
    """AddCoord serves with its log in Redis, and a singleton counts on after a restart"""
    servers.build(servers.program_of("samples/StoreCluster"))
    with real_stores.Redis() as redis:
        counts = []
        for _ in range(2):
            with samples.Sample("StoreCluster", f"redis={redis.connection}", f"address={servers.HOST}",
                                f"port={servers.free_port()}", f"urls=http://{servers.HOST}:0") as silo:
                for line in ("^holds its lock", "^tick", "^count"):
                    silo.await_line(line)
                silo.stop()
            counts += [int(line.split()[1].rstrip(",")) for line in silo.lines if line.startswith("count")]
        assert counts == sorted(set(counts)), counts


def test_postgres(windows):
    """AddCoordPostgres in Development gives a lock and runs a job"""
    start = replicas(windows)
    with postgres.Postgres() as database, start(database.setting().partition("=")[2]) as replica:
        replica.await_line("^holds the lock")
        replica.await_line("^tick")


@suite.long_only
def test_killed_owner(_):
    """AddCoord keeps a silo's lock when the owner is killed"""
    with real_stores.Redis() as redis:
        stores.test_sample(stores.Lab(redis, redis, None))


@suite.long_only
def test_killed_replica(windows):
    """with AddCoordPostgres, a second replica takes over the lock and the job"""
    versions.two_replicas(replicas(windows))


@suite.long_only
def test_samples(_):
    """the samples with a client"""
    servers.build(*(servers.program_of(f"samples/{sample}") for sample in samples.SAMPLES))
    with servers.Server("coord") as server:
        for test in (samples.test_leader, samples.test_live_configuration, samples.test_frozen_holder,
                     samples.test_sql, samples.test_queue):
            test(server.address)


@suite.long_only
def test_sdk(windows):
    """Windows' SDK builds the solution in a clone, and coord.cmd starts a silo, writes to it, and packs"""
    clone = windows.folder / "clone"
    subprocess.run(["git", "clone", "--quiet", "--depth", "1", servers.REPOSITORY.as_uri(), clone], check=True)
    # Windows' SDK takes the packages that this machine has. It is another patch, so it may get a later one of its own.
    for_sdk_10(clone)
    packages.run(["dotnet", "restore", "Orleans.Coord.sln"], clone)
    folder = wine.path_of(wine.package_folder())
    settings = {"NUGET_PACKAGES": folder, "RestoreSources": folder, "NuGetAudit": "false",
                "WarningsNotAsErrors": "NU1603"}
    windows.run(*windows.dotnet, "build", "Orleans.Coord.sln", "-c", "Release", "-v", "quiet", "-m:1",
                "-p:RunAnalyzers=false", folder=clone, seconds=2400, **settings)
    coord, port = [wine.WINE, "cmd", "/c", "coord.cmd"], servers.free_port()
    with samples.Sample("coord", "up", "--host", "standalone", "--port", port, command=coord, folder=clone,
                        environment=settings) as silo:
        silo.patience = 900
        silo.await_line("^ready ")
        windows.run(*coord, "create", "/hello", "world", "--servers", f"{servers.HOST}:{port}", folder=clone)
        assert zkwire.Client(port).must(zkwire.get("/hello"))[4:9] == b"world"
        windows.end_processes()
    made = windows.run(*coord, "pack", folder=clone, seconds=2400, **settings)
    assert all(f"{name}.{packages.version()}.nupkg" in made for name in packages.NAMES), made


def for_sdk_10(clone):
    """conda-forge has no newer SDK for Windows, so the clone is built for .NET 10."""
    (clone / "global.json").unlink()
    (clone / "tools/Orleans.Coord.Cli/FullJoin.cs").write_text(FULL_JOIN)
    support = "tests/Orleans.Coord.TestSupport/Orleans.Coord.TestSupport.csproj"
    logging = '<PackageReference Include="Microsoft.Extensions.Logging.Abstractions" />'
    for name, old, new in (
            ("Directory.Build.props", "net11.0", "net10.0"), ("coord.cmd", "net11.0", "net10.0"),
            ("client-sdk/Package.props", "net8.0;net10.0;net11.0", "net10.0"),
            (support, "</ItemGroup>", logging + "</ItemGroup>")):
        (clone / name).write_bytes((clone / name).read_bytes().replace(old.encode(), new.encode()))


def replicas(windows):
    """What starts a replica of tests/Postgres.Application on a database."""
    if reason := postgres.missing("coord"):
        raise unittest.SkipTest(reason)
    program = servers.program_of("tests/Postgres.Application")
    servers.build(program)
    return lambda connection: samples.Sample("replica", connection, command=[*windows.dotnet, program],
                                             folder=windows.folder, environment={"DOTNET_ENVIRONMENT": "Development"})


def unit_tests(windows, project, option, patterns):
    servers.build(servers.program_of(f"tests/{project}"))
    passed, keyed = windows.unit_tests(project, *(word for pattern in patterns for word in (option, pattern)))
    return f"{passed} tests" + (f", without {keyed} that need a key" if keyed else "")


def unit_tests_of(project):
    def test(windows):
        lines = (servers.REPOSITORY / "tests/not-under-wine.txt").read_text().splitlines()
        return unit_tests(windows, project, "-nomethod", [line for line in lines if line.startswith("*")])
    test.__doc__ = f"the unit tests of {project}"
    return test


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--long", action="store_true", help="all unit tests, the samples, and Windows' SDK too")
    options = parser.parse_args()
    tests = suite.tests_of(sys.modules[__name__], options.long)
    if options.long:
        # The tests of Postgres start their server with Linux's shell.
        tests += [unit_tests_of(folder.name) for folder in sorted(servers.REPOSITORY.glob("tests/*.Tests"))
                  if folder.name != "Orleans.Coord.Postgres.Tests"]
    report = suite.Report("windows")
    suite.run_with(for_samples(wine.Wine(sdk=options.long)), report, options.match, tests)
    sys.exit(report.finish())


@contextlib.contextmanager
def for_samples(windows):
    """Starts Wine, and lets all samples run there."""
    with windows, mock.patch.multiple(samples.Sample, dotnet=windows.dotnet, environment=windows.environment):
        yield windows


if __name__ == "__main__":
    main()
