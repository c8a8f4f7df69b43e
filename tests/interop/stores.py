#!/usr/bin/env python3
"""`CoordSiloOptions.GrainStorage` on real stores, through Orleans' own providers.

Without --long, one short test runs on Redis. The logs of a test that failed stay in artifacts/chaos/stores.
"""

import collections
import contextlib
import os
import re
import signal
import struct
import sys
import time

import real_stores
import samples
import servers
import store_cluster
import suite
import zkwire
from store_cluster import Cluster

Lab = collections.namedtuple("Lab", "store clustering options")
PING = struct.pack(">iii", 8, -2, 11)
# So long that a busy machine costs no session.
PATIENT = {"set:MinSessionTimeoutMs": zkwire.TIMEOUT_MS, "set:MaxSessionTimeoutMs": zkwire.TIMEOUT_MS}


def only_on(*kinds):
    def mark(test):
        test.kinds = kinds
        return suite.long_only(test)
    return mark


def kill_owner(cluster):
    """The others must serve before Orleans knows. Then a silo starts on the same port, which tells Orleans."""
    owner = cluster.owner()
    cluster.kill(owner)
    killed = time.monotonic()
    cluster.await_each("by-session")
    pause = time.monotonic() - killed
    cluster.start(port=owner.port)
    cluster.await_each("by-session", "by-grain", "holding")
    return pause


def test_short(lab):
    """a lock, a singleton and a job go on when the owner stops; locks and writes when it is killed, and across zero"""
    with Cluster(lab.store, lab.clustering, **PATIENT) as cluster:
        cluster.scale(2)
        cluster.stop(cluster.owner())
        cluster.scale(2)
        kill_owner(cluster)
        cluster.scale(0)
        cluster.start()
        cluster.await_each("by-session", "by-grain", "holding")
        return cluster.check()


@suite.long_only
def test_scale(lab):
    """1, 5, 2, 0 and 3 silos, and a rolling deployment: no living holder loses its lock, and nothing goes back"""
    with Cluster(lab.store, lab.clustering) as cluster:
        for count in (1, 5, 2, 0, 3):
            cluster.scale(count)
        for _ in range(3):
            cluster.scale(4)
            cluster.scale(3)
        return cluster.check()


@suite.long_only
def test_kills(lab):
    """kills of the owner: no living holder loses its lock, and nothing goes back"""
    with Cluster(lab.store, lab.clustering) as cluster:
        cluster.scale(3)
        pauses = []
        for number in range(1, lab.options.kills + 1):
            pauses.append(kill_owner(cluster))
            # A singleton of the killed silo waits for its session's end. Meanwhile the next kills may come.
            if number % 5 == 0 or number == lab.options.kills:
                cluster.settle()
        return f"{len(pauses)} kills, writes paused for {min(pauses):.1f} to {max(pauses):.1f} s, {cluster.check()}"


@suite.long_only
def test_first_starts(lab):
    """first starts of five silos at once give one head each"""
    for _ in range(lab.options.starts):
        with Cluster(lab.store, lab.clustering) as cluster:
            cluster.scale(5)
            cluster.owner()
            # Two heads would be two trees, whose counters give the same numbers.
            cluster.check()
    if lab.store.kind == "postgres":
        twice = lab.store.ask("SELECT GrainIdExtensionString FROM OrleansStorage GROUP BY ServiceId, GrainTypeString, "
                              "GrainIdN0, GrainIdN1, GrainIdExtensionString HAVING count(*) > 1")
        assert not twice, f"these records have two rows: {twice}"
    return f"{lab.options.starts} times"


@only_on("postgres", "redis")
def test_outage(lab):
    """the store crashes: health says so, a silo starts meanwhile, and afterwards nothing is lost"""
    with Cluster(lab.store, lab.clustering, **PATIENT) as cluster:
        cluster.scale(2)
        with store_cluster.away(lab.store):
            late = cluster.start()
            cluster.wait(lambda: " ready\n" in late.log.read_text(), "a silo to start without the store")
            cluster.wait(lambda: not any(silo.ask("/healthz")[0] for silo in cluster.silos), "health to fail")
        cluster.settle()
        cluster.wait(lambda: all(silo.ask("/healthz")[0] for silo in cluster.silos), "health to return")
        return cluster.check()


@only_on("redis")
def test_sample(lab):
    """samples/StoreCluster: a silo keeps its lock when the owner is killed, and the count goes on after all stopped"""
    def start(name):
        return samples.Sample(
            "StoreCluster", f"name={name}", f"redis={lab.store.connection}", f"address={zkwire.HOST}",
            f"port={ports[name]}", f"urls=http://{zkwire.HOST}:{servers.free_port()}")

    def counts(*silos):
        return [int(found[1]) for silo in silos for line in silo.lines if (found := re.match(r"count (\d+)", line))]

    servers.build(servers.program_of("samples/StoreCluster"))
    ports = collections.defaultdict(servers.free_port)
    with start("ann") as ann:
        ann.await_line("^count 3,")
        with start("bob") as bob:
            bob.await_line("^holds its lock")
            ann.signal(signal.SIGKILL)
            killed = len(bob.lines)
            bob.await_line("^count", killed)
            bob.await_line("^tick", killed)
            bob.stop()
    assert not any("LOST" in line for line in bob.lines), bob.lines
    with start("cid") as cid:
        cid.await_line("^count")
        assert min(counts(cid)) > max(counts(ann, bob))


def refusal(cluster, pattern, **arguments):
    """Starts a silo, which must say why it cannot use the store, and must not serve."""
    silo = cluster.start(**arguments)
    suite.eventually(lambda: re.search(pattern, silo.log.read_text()) or silo.last.get("holding"), pattern)
    assert "holding" not in silo.last and not silo.ask("/healthz")[0], f"{silo} serves"
    cluster.kill(silo)


@only_on("postgres", "redis", "tables")
def test_keeps_cleared_rows(lab):
    """a provider that keeps cleared rows is refused, and works with the setting that the refusal names"""
    with Cluster(lab.store, lab.clustering) as cluster:
        refusal(cluster, "DeleteStateOnClear", deletes=False)
    with Cluster(lab.store, lab.clustering) as cluster:
        cluster.scale(1)


@only_on("postgres")
def test_missing_right(lab):
    """a user who may not insert, update or delete is refused in the store's own words"""
    rights = {"SELECT", "INSERT", "UPDATE", "DELETE"}
    for missing in sorted(rights - {"SELECT"}):
        user = f"without_{missing.lower()}"
        lab.store.query(f"CREATE USER {user}; GRANT SELECT ON OrleansQuery TO {user}; "
                        f"GRANT {', '.join(rights - {missing})} ON OrleansStorage TO {user}")
        with Cluster(lab.store, lab.clustering, connection=lab.store.connection_of(user)) as cluster:
            refusal(cluster, r"Orleans\.Coord.*permission denied")


@only_on("postgres")
def test_too_large(lab):
    """a store whose records are too small is refused before it has taken a write"""
    lab.store.query("ALTER TABLE OrleansStorage ADD CONSTRAINT small CHECK (length(PayloadBinary) < 8000) NOT VALID")
    try:
        with Cluster(lab.store, lab.clustering) as cluster:
            refusal(cluster, r'Orleans\.Coord.*violates check constraint "small"')
    finally:
        lab.store.query("ALTER TABLE OrleansStorage DROP CONSTRAINT small")


@only_on("postgres")
def test_two_heads(lab):
    """two rows for one head, which Orleans' table permits, are refused with the cure"""
    with Cluster(lab.store, lab.clustering) as cluster:
        cluster.scale(1)
        cluster.scale(0)
        lab.store.query(f"INSERT INTO OrleansStorage SELECT * FROM OrleansStorage "
                        f"WHERE ServiceId = '{cluster.service}' ORDER BY Version DESC LIMIT 1")
        try:
            refusal(cluster, "unique index")
        finally:
            lab.store.query(f"DELETE FROM OrleansStorage WHERE ServiceId = '{cluster.service}'")


def test_idle(lab):
    """with ten idle sessions and some writes, the store's rows and bytes are flat"""
    seconds = lab.options.idle
    with Cluster(lab.store, lab.clustering, idle=True) as cluster:
        silo = cluster.start()
        cluster.await_each("holding")
        clients = [zkwire.Client(silo.client_port, timeout_ms=30_000) for _ in range(10)]
        clients[0].must(zkwire.create("/written"))

        def live(length, data):
            """Each session pings every three seconds. Returns the store's size at each second."""
            sizes, end = [], time.monotonic() + length
            while time.monotonic() < end:
                for client in clients[len(sizes) % 3::3]:
                    client.send_bytes(PING)
                    assert client.receive().error == zkwire.OK
                if data:
                    clients[0].must(zkwire.put("/written", os.urandom(data)))
                sizes.append(lab.store.size())
                time.sleep(1)
            return sizes

        # First no writes, because their snapshots would also trim what the pings leave.
        quiet = live(seconds / 4, 0)
        (rows, size), (last_rows, last_size) = quiet[len(quiet) // 4], quiet[-1]
        assert last_rows <= rows and last_size <= size + 256, f"pings: from {rows, size} to {last_rows, last_size}"

        # The log grows and is trimmed, and must do so several times in each half. So the peaks are compared.
        data = min(500_000, int((64 << 20) / seconds))
        halves = [[max(column) for column in zip(*live(seconds * 3 / 8, data))] for _ in range(2)]
        assert all(second <= first * 1.15 for first, second in zip(*halves)), f"the peaks grew: {halves}"
        cluster.check()
        return (f"{last_rows} rows and {last_size} bytes when quiet; with {data} bytes written each second, at most "
                + " and then ".join(f"{rows} rows and {size} bytes" for rows, size in halves))


@contextlib.contextmanager
def lab_of(kind, options):
    with real_stores.STORES[kind]() as store, real_stores.Redis() as clustering:
        yield Lab(store, clustering, options)


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--long", action="store_true", help="all tests but the idle one, by default on all stores")
    parser.add_argument("--store", choices=list(real_stores.STORES), action="append", help="only on this store")
    parser.add_argument("--kills", type=int, default=20, help="how often the owner is killed")
    parser.add_argument("--starts", type=int, default=10, help="how many first starts there are")
    parser.add_argument("--idle", type=int, metavar="SECONDS", help="only the idle test, on PostgreSQL or Redis")
    options = parser.parse_args()
    kinds = options.store or (["postgres"] if options.idle else list(real_stores.STORES) if options.long else ["redis"])
    if options.idle and not set(kinds) <= {"postgres", "redis"}:
        parser.error("--idle measures only PostgreSQL and Redis")
    report = suite.Report("stores")
    if options.server != "coord":
        report.add("SKIP", "all", "for our own silos")
        kinds = []
    elif "COORD_STORE_PROGRAM" not in os.environ:
        servers.build(store_cluster.PROGRAM)
    for kind in kinds:
        report.suite = f"stores, {kind}"
        tests = [test for test in suite.tests_of(sys.modules[__name__], options.long)
                 if (test is test_idle) == bool(options.idle) and kind in getattr(test, "kinds", [kind])]
        suite.run_with(lab_of(kind, options), report, options.match, tests)
    report.finish()
    sys.exit(1 if report.failed else 0)


if __name__ == "__main__":
    main()
