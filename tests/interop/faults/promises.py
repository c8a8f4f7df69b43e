"""The two promises on each way to run: no name has two holders, and no fencing token goes back.

Three silos serve idle, reading and writing holders of the SDK and of kazoo, each with a session of its own. Further
holders work on threads of their own, and look only at a linked token. A rival waits for each at another silo, and all
report to a witness outside the product. Each fault of tests/Orleans.Coord.Chaos/Faults/SiloFaults.cs strikes once.
Without --long, only one does: the leader loses its disk or its store. The logs stay in artifacts/chaos, with each hold
in witness.log.
"""

import random
import sys
from collections.abc import Callable
from pathlib import Path

from lab import suite
from lab.scenarios import chaos

SUITES = [
    # Beside other suites, its many holders may not get enough of a processor even to start.
    suite.Suite("promises", part="promises", minutes=90, short=True, alone="always", long_options=["--long"]),
    suite.Suite("promises-closed", part="closed-ports", minutes=40, alone="long",
                options=["--shape", "call", "--long", "--closed", "--newest"]),
    suite.Suite("promises-closed-pgbouncer", part="closed-ports", minutes=40, alone="long",
                options=["--shape", "call", "--long", "--closed", "--pgbouncer"]),
]
NEEDS = ["iproute2", "e2fsprogs", "nftables", "strace", "python3-kazoo", "redis-server", "libfaketime", "pgbouncer"]

WAYS = {"program": "a service", "application": "an Orleans cluster with disks", "store": "the log in a store",
        "kept": "an Orleans cluster with disks and its own clustering", "call": "AddCoordPostgres"}


def test_of(way: str) -> Callable[[], str]:
    def test() -> str:
        shape, options.store = ("store", "call") if way == "call" else (way, "redis")
        chaos.prepare(shape, "namespaces" if chaos.permitted() else "proxies", options.binaries)
        if not options.faults or "wrong-clock" in options.faults:
            assert any(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1")), "a wrong clock needs libfaketime"
        return str(chaos.run(options, shape, 3, "namespaces"))
    test.__doc__ = f"no name has two holders, and no token goes back: {WAYS[way]}"
    return test


if __name__ == "__main__":
    parser = suite.arguments(__doc__)
    parser.add_argument("--long", action="store_true", help="all faults")
    parser.add_argument("--faults", default="", help="only these, separated by commas")
    parser.add_argument("--shape", choices=list(WAYS), action="append", help="only this way to run")
    parser.add_argument("--busy", action="store_true",
                        help="other work may starve the silos, so a healthy holder may lose its session")
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(1 << 32))
    parser.add_argument("--binaries", type=lambda text: Path(text).resolve(), metavar="CHECKOUT",
                        help="run the silos of another checkout that is built")
    chaos.add_database_options(parser)
    parser.set_defaults(trial="promises", seconds=0, namespaces=0, further=0, recovery=180)
    options = parser.parse_args()
    if not options.long and not options.faults:
        options.shape = options.shape or ["program", "application", "store"]
        options.faults, options.busy = "leader-without-storage", True
    report = suite.Report("promises")
    if options.server != "coord":
        report.add("SKIP", "all", "for our own silos")
    else:
        suite.run_tests(report, options.match, [test_of(shape) for shape in options.shape or WAYS])
    report.finish()
    sys.exit(1 if report.failed else 0)
