"""Runs the harness tests/Orleans.Coord.Chaos, which puts silos under load and faults."""

import os
import shutil
import subprocess
import tempfile
import unittest

from lab import postgres, servers, tools

PROGRAM = servers.REPOSITORY / "tests/Orleans.Coord.Chaos/bin/Release/net11.0/coord-chaos.dll"
STOCK_CLIENT = servers.REPOSITORY / "tests/lab/scenarios/stock_client.py"
STOCK_HOLDERS = servers.REPOSITORY / "tests/lab/scenarios/stock_holders.py"
SILO = "silo-host/bin/Release/net11.0/Orleans.Coord.SiloHost.dll"
APPLICATION = "tests/Orleans.Coord.Chaos.Application/bin/Release/net11.0/ChaosApplication.dll"
STORE_APPLICATION = "tests/Orleans.Coord.Chaos.Store/bin/Release/net11.0/ChaosStore.dll"
# The programs that each shape runs. The last is its silo.
PROGRAMS = {"standalone": [SILO], "program": [SILO], "application": [SILO, APPLICATION],
            "kept": [SILO, STORE_APPLICATION], "store": [STORE_APPLICATION]}

# Hosts, cuts and disks are made in namespaces of our own, which vanish with the processes in them.
NAMESPACES = ["unshare", "--net", "--mount", "--propagation", "private", "--pid", "--fork", "--mount-proc",
              "--kill-child"] + ([] if os.geteuid() == 0 else ["--user", "--map-root-user"])


def permitted():
    return all(map(shutil.which, ("unshare", "ip", "mkfs.ext4", "strace"))) and subprocess.run(
        [*NAMESPACES, "true"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL).returncode == 0


def add_database_options(parser):
    parser.add_argument("--closed", action="store_true",
                        help="with AddCoordPostgres: the silos cannot connect to each other")
    parser.add_argument("--pgbouncer", action="store_true", help="PostgreSQL is behind PgBouncer")
    parser.add_argument("--newest", action="store_true", help="the newest PostgreSQL of conda-forge")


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
        given |= {"store": options.store, "ports": "closed" if options.closed else "open",
                  "pooler": "pgbouncer" if options.pgbouncer else "none",
                  "postgres-programs": tools.newest_postgres() if options.newest else postgres.PROGRAMS}
    if shape == "store" and options.store == "postgres":
        given["postgres-tables"] = servers.REPOSITORY / "tests/lab/orleans_storage.sql"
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
