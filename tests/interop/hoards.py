#!/usr/bin/env python3
"""Silos survive Orleans clients that make Orleans itself keep calls and answers.

A ZooKeeper client and an Orleans client work beside each attack. Afterwards, a new Orleans client must be served.
"""

import re
import subprocess
import sys
from concurrent import futures

import hostile
import memory
import postgres
import servers
import suite

SECONDS = 12
MIB = 512
HOARDS = {
    "ForTwin": "a second connection with the same name does not read the answers",
    "ForAbsent": "clients leave before they have read their answers",
    "AtReplicas": "cancellations line up at the replicas' grains",
    "Cancels": "cancellations wait for calls that never come",
    "Steps": "many calls wait for one step of a stream",
    "Values": "short messages become many objects",
    "Texts": "cancellations name a huge caller",
    "Keys": "calls with long keys expire",
    "HugeKeys": "calls with huge keys expire",
    "Counts": "large calls count the grains of all silos",
    "Types": "each connection calls as a new type of client",
    "Names": "the names of clients have the same hash",
    "Hashes": "the keys of grains have the same hash",
    # Streams stay for a minute, so they come last.
    "Lists": "lists of short names become many objects",
    "Elsewhere": "large streams ask for a place on another silo",
    "Streams": "streams keep large request contexts",
}


def run(cluster, seconds, name):
    program = servers.program_of("tests/Orleans.Coord.HostileGrains")
    servers.build(program)
    done = subprocess.run(["dotnet", program, cluster, str(seconds), name], stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=300)
    assert done.returncode == 0 and done.stdout.startswith(name), done.stdout[-2000:]
    return done.stdout


def run_ordinary(cluster, seconds, name):
    """Runs a client whose calls must all succeed."""
    output = run(cluster, seconds, name)
    assert re.match(rf"{name}: \d+ ok, the slowest", output), output[-2000:]
    return output.strip()


def attack_of(hoard, cluster):
    def attack(group):
        term = group.figure("coord_term")
        with futures.ThreadPoolExecutor() as pool:
            beside = pool.submit(run_ordinary, cluster, SECONDS, "WellBehaved")
            run(cluster, SECONDS, "Hoarded" + hoard)
        group.check_alive()
        memory.check_memory(group)
        assert group.figure("coord_term") == term, "there was an election"
        run_ordinary(cluster, 1, "WellBehaved")
        return beside.result()

    attack.__doc__ = HOARDS[hoard]
    return attack


def run_group(report, name, members, cluster, hoards):
    def steady_reads(_):
        """a client that takes each large answer before it asks again is never refused"""
        return run_ordinary(cluster, 1, "SteadyReads")

    def steady_lists(_):
        """ten clients that each read 100,000 names at a time are not refused"""
        return run_ordinary(cluster, 1, "SteadyLists")

    attacks = [attack_of(hoard, cluster) for hoard in hoards]
    group = hostile.Group(name, members, long=True, most_mib=MIB + memory.CODE_MIB)
    hostile.run_group(report, "", group, [memory.full_tree, steady_reads, steady_lists, *attacks])


def main():
    options = suite.arguments(__doc__.splitlines()[0]).parse_args()
    report = suite.Report("hoards")
    if options.server != "coord":
        report.add("SKIP", "Orleans clients", "our own limits")
        print(suite.summary(0, 0, 1))
        sys.exit(0)

    def chosen(name):
        return [hoard for hoard, text in HOARDS.items() if options.match.lower() in f"{name}: {text}".lower()]

    if hoards := chosen(name := "a small silo"):
        members = servers.silos(1, options.set, container_mib=MIB)
        run_group(report, name, members, members[0].folder / "cluster", hoards)
    if lacking := postgres.missing("coord"):
        report.add("SKIP", "replicas in PostgreSQL", lacking)
    elif hoards := chosen(name := "replicas in PostgreSQL"):
        with postgres.Postgres() as database:
            code, text = postgres.coord("init-db", "--set", database.setting())
            assert code == 0, text
            settings = [database.setting(), "Coord:Storage=GrainStorage", *options.set]
            run_group(report, name, servers.silos(3, settings, container_mib=MIB),
                      database.setting().partition("=")[2], hoards)
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
