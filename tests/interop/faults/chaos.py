"""Silos as processes under load and random faults. Every promise is checked (tests/Orleans.Coord.Chaos).

The shapes are `standalone` (ensembles of 3 and 5), `program` (`coord up --cluster`, and silos that join),
`application` (`UseCoordCluster`, with further silos) and `store` (an application with the log in its database). What
happened, and each silo's log, stay in artifacts/chaos.
"""

import random
import sys
from pathlib import Path

from lab import suite
from lab.scenarios.chaos import PROGRAMS, add_database_options, permitted, prepare, run

SUITES = [
    suite.Suite("chaos", part="faults", minutes=90, long_options=["--seconds", "460"]),
    # Proxies only stand in where namespaces are not permitted. They have the same faults, but none of disks.
    suite.Suite("chaos-proxies", part="faults", minutes=20, options=["--links", "proxies"],
                long_options=["--seconds", "60"]),
    # The shape that has all the load. This seed begins with a dark connection beside a full tree. Beside other
    # suites, its silos would spend the minute on their starts.
    suite.Suite("chaos-minute", part="faults", minutes=30, short=True, alone="always",
                options=["--shape", "application", "--members", "4", "--namespaces", "1", "--seed", "31", "--seconds",
                         "60", "--recovery", "180", "--faults", "dark-connection,full-tree,kill-leader,move"]),
    suite.Suite("chaos-coord", part="chaos-coord", minutes=60, alone="long", options=["--shape", "program"],
                long_options=["--seconds", "1800"]),
    suite.Suite("chaos-app", part="chaos-app", minutes=60, alone="long", options=["--shape", "application"],
                long_options=["--seconds", "1800"]),
    # After a kill of all silos, Orleans may admit the new ones only at its next read of the table, a minute later.
    suite.Suite("chaos-store", part="chaos-store", minutes=60, alone="long",
                options=["--shape", "store", "--recovery", "120"], long_options=["--seconds", "1200"]),
    suite.Suite("chaos-closed", part="closed-ports", minutes=60, alone="long",
                options=["--shape", "store", "--store", "call", "--closed", "--recovery", "120"],
                long_options=["--seconds", "1200"]),
    suite.Suite("chaos-closed-pgbouncer", part="closed-ports", minutes=60, alone="long",
                options=["--shape", "store", "--store", "call", "--closed", "--pgbouncer", "--newest",
                         "--recovery", "120"],
                long_options=["--seconds", "1200"]),
    suite.Suite("soak", part="soak", minutes=90, alone="long",
                options=["--shape", "application", "--members", "4", "--soak"], long_options=["--seconds", "3600"]),
]
NEEDS = ["iproute2", "e2fsprogs", "nftables", "strace", "python3-kazoo", "pgbouncer"]

SIZES = {"standalone": [3, 5], "program": [5], "application": [6], "store": [4]}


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
    add_database_options(parser)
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
