#!/usr/bin/python3
"""Namespaces with the other kinds of Orleans' membership. The suite `namespaces` has it in the tree."""

import sys
import tempfile
import unittest

import namespaces
import postgres
import servers
import suite

SILOS = 4
COMMON = [servers.PATIENT_ELECTIONS, servers.LONG_SESSIONS, f"Coord:NamespaceMemoryBytes={2 << 30}",
          "Coord:HealAfterMs=5000"]


class Cluster(namespaces.Cluster):
    """Silos that find each other as their own settings say."""

    def __init__(self, settings_of):
        super().__init__(0)
        for number in range(1, SILOS + 1):
            self.silos[number] = servers.Server("coord", [*COMMON, *settings_of(number)])


def make_and_heal(cluster):
    """Makes a namespace, and kills a silo of it for good. If it can, it takes the one that runs the planner."""
    cluster.create("a")
    cluster.wait(cluster.is_whole, "it has three members")
    cluster.coord("create", "/carried", "grüße", "--namespace", "a", silos=[cluster.stranger("a")])
    writer = namespaces.Writer(cluster, "a", "/written")
    with suite.Background(writer.write):
        victim = max(cluster.homes("a"), key=lambda number: "Mode: leader" in servers.four_letter_word(
            cluster.silos[number].port, "srvr"))
        cluster.silos[victim].kill()
        cluster.wait(cluster.is_whole, "it has three members again")
        before = len(writer.acknowledged)
        cluster.wait(lambda: len(writer.acknowledged) > before, "it takes writes")
    writer.check()
    assert cluster.homes("a") == cluster.living
    assert "grüße" in cluster.coord("get", "/carried", "--namespace", "a")


def test_folder():
    """with the membership in a folder, a namespace is made, carried and healed"""
    voters = ",".join(map(str, range(1, SILOS + 1)))
    with tempfile.TemporaryDirectory(prefix="interop-") as folder:
        shared = [f"Coord:ClusterDirectory={folder}", f"Coord:Voters={voters}"]
        with Cluster(lambda number: [*shared, f"Coord:ReplicaId={number}"]) as cluster:
            make_and_heal(cluster)


def test_postgres():
    """with the membership in PostgreSQL, a namespace is made, carried and healed"""
    if lacking := postgres.missing("coord"):
        raise unittest.SkipTest(lacking)
    voters = ",".join(map(str, range(1, SILOS + 1)))
    with postgres.Postgres() as database:
        code, text = postgres.coord("init-db", "--set", database.setting())
        assert code == 0, text
        shared = [database.setting(), f"Coord:Voters={voters}"]
        with Cluster(lambda number: [*shared, f"Coord:ReplicaId={number}"]) as cluster:
            make_and_heal(cluster)


def main():
    options = suite.arguments(__doc__).parse_args()
    report = suite.Report("namespace-clusters")
    tests = suite.tests_of(sys.modules[__name__])
    if options.server != "coord":
        print(suite.summary(0, 0, len(tests)))
        sys.exit(0)
    suite.run_tests(report, options.match, tests)
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
