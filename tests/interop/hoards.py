#!/usr/bin/env python3
"""Silos survive Orleans clients that make Orleans itself keep calls and answers.

A ZooKeeper client works beside each attack. Afterwards, another Orleans client must be served.
"""

import re
import subprocess
import sys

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
    # Streams stay for a minute, so they come last.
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


def attack_of(hoard, cluster):
    def attack(group):
        term = group.figure("coord_term")
        run(cluster, SECONDS, "Hoarded" + hoard)
        group.check_alive()
        memory.check_memory(group)
        assert group.figure("coord_term") == term, "there was an election"
        output = run(cluster, 1, "WellBehaved")
        assert re.match(r"WellBehaved: \d+ ok, the slowest", output), output[-2000:]
        return output.strip()

    attack.__doc__ = HOARDS[hoard]
    return attack


def run_group(report, name, members, cluster, hoards):
    def steady_reads(_):
        """a client that takes each large answer before it asks again is never refused"""
        output = run(cluster, 1, "SteadyReads")
        assert re.match(r"SteadyReads: \d+ ok, the slowest", output), output

    attacks = [attack_of(hoard, cluster) for hoard in hoards]
    group = hostile.Group(name, members, long=True, most_mib=MIB + memory.CODE_MIB)
    hostile.run_group(report, "", group, [memory.full_tree, steady_reads, *attacks])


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
