"""The .NET client's and the recipes' tests that need a server: the same against our silo, our ensemble and ZooKeeper,
or against three silos of an Orleans cluster."""

import os
import re
import subprocess
import sys
from contextlib import contextmanager

from lab import ensemble, servers, suite

SUITES = [
    suite.Suite("dotnet", part="clients", minutes=20, short=True, long_options=["--long"]),
    suite.Suite("dotnet-orleans", part="clients", minutes=20, options=["--orleans"]),
]

PROJECTS = ("Orleans.Coord.Client.Tests", "Orleans.Coord.Recipes.Tests", "Orleans.Coord.Client.Hosting.Tests")
# Whom the tests log in as by SASL.
SASL = {"dotnet": "a-secret-word"}
# The namespace of the tests that need a server.
SERVER_TESTS = "FullyQualifiedName~.WithServer."
COUNTS = re.compile(r"Failed: +(\d+), Passed: +(\d+), Skipped: +(\d+)")


@contextmanager
def silo():
    with servers.Server("coord", extended_types=True, sasl_users=SASL) as server:
        yield server.address


@contextmanager
def members(host="standalone"):
    users = [f"Coord:Sasl:Users:{user}={password}" for user, password in SASL.items()]
    with ensemble.Revived(["Coord:ExtendedTypes=true", *users], host) as group:
        yield group.address


@contextmanager
def zookeeper():
    with servers.Server("zookeeper", extended_types=True, sasl_users=SASL) as server:
        yield server.address


TARGETS = {
    "coord": [("our ensemble of three", members)],
    "long": [("our silo", silo), ("our ensemble of three", members), ("ZooKeeper", zookeeper)],
    "zookeeper": [("ZooKeeper", zookeeper)],
    "orleans": [("three silos of an Orleans cluster", lambda: members("orleans"))],
}


def program_of(project):
    return servers.program_of(f"tests/{project}")


def run_projects(address):
    """Runs the projects' tests against the address; how many passed."""
    done = subprocess.run(
        ["dotnet", "test", *map(program_of, PROJECTS), "--nologo", "--logger", "console;verbosity=minimal",
         "--filter", SERVER_TESTS],
        cwd=servers.REPOSITORY, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
        env={**os.environ, "COORD_TEST_SERVER": address})
    # A line for each project: failed, passed, skipped.
    counts = [tuple(map(int, found)) for found in COUNTS.findall(done.stdout)]
    assert len(counts) == len(PROJECTS), done.stdout[-6000:]
    assert all(failed == 0 and skipped == 0 and passed > 0 for failed, passed, skipped in counts), done.stdout[-6000:]
    return f"{sum(passed for _, passed, _ in counts)} tests"


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--long", action="store_true", help="also against one silo alone, and against ZooKeeper")
    options = parser.parse_args()
    report = suite.Report("dotnet")
    servers.build(*map(program_of, PROJECTS))
    kind = "orleans" if options.orleans else options.server
    if options.long and kind == "coord":
        kind = "long"
    for name, target in TARGETS[kind]:
        if options.match.lower() not in name.lower():
            continue
        with target() as address:
            def test(address=address):
                return run_projects(address)
            test.__doc__ = f"the client, the recipes and the hosting against {name}"
            suite.run_tests(report, "", [test])
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
