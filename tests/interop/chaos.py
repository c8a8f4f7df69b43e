#!/usr/bin/env python3
"""Silos as processes under load and random faults. Every promise is checked (tests/Orleans.Coord.Chaos).

The shapes are `standalone` (ensembles of 3 and 5), `program` (`coord up --cluster`, and silos that join),
`application` (`UseCoordCluster`, with further silos) and `store` (an application with the log in its database). What
happened, and each silo's log, stay in artifacts/chaos.
"""

import os
import random
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import servers
import suite
import tools

PROGRAM = servers.REPOSITORY / "tests/Orleans.Coord.Chaos/bin/Release/net11.0/coord-chaos.dll"
STOCK_CLIENT = servers.REPOSITORY / "tests/interop/stock_client.py"
STOCK_HOLDERS = servers.REPOSITORY / "tests/interop/stock_holders.py"
SILO = "silo-host/bin/Release/net11.0/Orleans.Coord.SiloHost.dll"
APPLICATION = "tests/Orleans.Coord.Chaos.Application/bin/Release/net11.0/ChaosApplication.dll"
STORE_APPLICATION = "tests/Orleans.Coord.Chaos.Store/bin/Release/net11.0/ChaosStore.dll"
# The programs that each shape runs. The last is its silo.
PROGRAMS = {"standalone": [SILO], "program": [SILO], "application": [SILO, APPLICATION],
            "kept": [SILO, STORE_APPLICATION], "store": [STORE_APPLICATION]}
SIZES = {"standalone": [3, 5], "program": [5], "application": [6], "store": [4]}

# Hosts, cuts and disks are made in namespaces of our own, which vanish with the processes in them.
NAMESPACES = ["unshare", "--net", "--mount", "--propagation", "private", "--pid", "--fork", "--mount-proc",
              "--kill-child"] + ([] if os.geteuid() == 0 else ["--user", "--map-root-user"])


def permitted():
    return all(map(shutil.which, ("unshare", "ip", "mkfs.ext4", "strace"))) and subprocess.run(
        [*NAMESPACES, "true"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL).returncode == 0


def run(options, shape, members, links):
    trial = options.trial
    logs = servers.REPOSITORY / f"artifacts/chaos/{trial}-{shape}-{members}-{links}-{options.seed}"
    shutil.rmtree(logs, ignore_errors=True)
    logs.mkdir(parents=True)
    checkout = options.binaries or servers.REPOSITORY
    given = {"shape": shape, "members": members, "seconds": options.seconds, "seed": options.seed, "links": links,
             "trial": trial, "logs": logs, "recovery": options.recovery,
             "application": checkout / PROGRAMS[shape][-1]}
    if options.faults:
        given["faults"] = options.faults
    if shape != "standalone":
        given |= {"namespaces": 0 if shape == "store" else options.namespaces,
                  "stock-client": STOCK_CLIENT, "stock-holders": STOCK_HOLDERS,
                  "holders": servers.REPOSITORY / APPLICATION, "machine": "busy" if options.busy else "quiet"}
    if shape == "store" and options.store != "redis":
        tools.need("psql")
        given["store"] = options.store
    if shape == "store" and options.store == "postgres":
        given["postgres-tables"] = Path(__file__).resolve().with_name("orleans_storage.sql")
    if shape == "application":
        given["further"] = max(0, members - 4) if options.further is None else options.further
    with tempfile.TemporaryDirectory(prefix="chaos-") as folder, open(logs / "run.log", "w") as log:
        command = [*(NAMESPACES if links == "namespaces" else []), "dotnet", PROGRAM, checkout / SILO, folder,
                   *(word for name, value in given.items() for word in (f"--{name}", str(value)))]
        code = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=log, stderr=subprocess.STDOUT).returncode
    said = (logs / "run.log").read_text(errors="replace")
    assert code == 0, f"seed {options.seed}, code {code}, logs in {logs}:\n{said[-20000:]}"
    return "; ".join(line for line in said.splitlines() if not line.startswith(" "))


def prepare(shape, links, binaries):
    """Builds what a shape runs. Skips the test where this machine cannot have that shape."""
    if shape != "standalone" and (links == "proxies" or not shutil.which("nft")):
        raise unittest.SkipTest("a cluster wants network namespaces, and nft")
    if shape in ("kept", "store"):
        tools.need("redis-server")
    own = ([] if binaries else PROGRAMS[shape]) + ([] if shape == "standalone" else [APPLICATION])
    servers.build(PROGRAM, *(servers.REPOSITORY / program for program in own))


def test_of(options, shape, members, links):
    def test():
        prepare(shape, links, options.binaries)
        return run(options, shape, members, links)
    promise = "use no more as time goes by" if options.trial == "soak" else "keep every promise under faults"
    test.__doc__ = f"{members} silos {promise}: {shape}, {links}"
    return test


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--shape", choices=list(SIZES), default="standalone")
    parser.add_argument("--store", choices=["postgres", "redis", "call"], default="postgres",
                        help="of the shape `store`; `call` is AddCoordPostgres. Only PostgreSQL has dark connections, "
                        "a full pool and a standby")
    parser.add_argument("--seconds", type=int, default=12, help="for how long new faults begin")
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(1 << 32))
    parser.add_argument("--faults", default="", help="only these, separated by commas")
    parser.add_argument("--members", type=int, help="how many silos; in a cluster at least 4")
    parser.add_argument("--further", type=int, help="how many of an application's have no replica; by default all "
                        "but 4")
    parser.add_argument("--namespaces", type=int, default=2, help="how many a cluster has beside the default tree")
    parser.add_argument("--recovery", type=int, default=60, metavar="SECONDS",
                        help="how soon after a fault everything must serve again")
    parser.add_argument("--busy", action="store_true",
                        help="other work may starve the silos, so a healthy holder may lose its session")
    parser.add_argument("--soak", action="store_const", dest="trial", const="soak", default="chaos",
                        help="look for leaks: sessions, locks, namespaces and grains come and go, and silos restart")
    parser.add_argument("--binaries", type=lambda text: Path(text).resolve(), metavar="CHECKOUT",
                        help="run the silos of another checkout that is built, such as a release")
    parser.add_argument("--links", choices=["namespaces", "proxies"], action="append",
                        help="hosts and disks of their own, the default where permitted, or proxies between members")
    options = parser.parse_args()
    needed = PROGRAMS[options.shape]
    for program in needed if options.binaries else []:
        if not (options.binaries / program).exists():
            parser.error(f"{options.binaries} has no {program}")
    report = suite.Report(options.trial)
    if options.server != "coord":
        report.add("SKIP", "all", "for our own ensemble")
    else:
        sizes = [options.members] if options.members else SIZES[options.shape]
        for links in options.links or ["namespaces" if permitted() else "proxies"]:
            if links == "proxies":
                report.add("SKIP", "full and slow disks", "behind proxies the members have folders, not disks")
            suite.run_tests(report, options.match, [test_of(options, options.shape, size, links) for size in sizes])
    report.finish()
    sys.exit(1 if report.failed else 0)


if __name__ == "__main__":
    main()
