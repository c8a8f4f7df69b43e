"""`CoordSiloOptions.GrainStorage` on real stores, through Orleans' own providers, and `AddCoordPostgres` (the
stores "call" and "call-pgbouncer").

Without --long, one short test runs on Redis. The logs of a test that failed stay in artifacts/chaos/stores.
"""

import collections
import contextlib
import json
import os
import re
import struct
import sys
import tempfile
import time
import types
from pathlib import Path

from lab import databases, servers, suite, zkwire
from lab.scenarios import records, store_cluster
from lab.scenarios.samples import test_store_cluster
from lab.scenarios.store_cluster import Service

SUITES = [
    suite.Suite("stores", part="stores", minutes=90, short=True, alone="long", long_options=["--long"]),
    suite.Suite("idle-store", part="idle-store", minutes=90, alone="long", options=["--idle", "3600"]),
]
NEEDS = ["python3-kazoo", "redis-server"]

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


def assert_one_head(lab):
    twice = lab.store.ask("SELECT GrainIdExtensionString FROM OrleansStorage WHERE GrainIdExtensionString NOT LIKE "
                          "'%/door-%' GROUP BY ServiceId, GrainIdExtensionString HAVING count(*) > 1")
    assert not twice, f"these records have two rows: {twice}"


def test_short(lab):
    """a lock, a singleton and a job go on when the owner stops; locks and writes when it is killed, and across zero"""
    with Service(lab.store, lab.clustering, **PATIENT) as cluster:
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
    with Service(lab.store, lab.clustering) as cluster:
        for count in (1, 5, 2, 0, 3):
            cluster.scale(count)
        for _ in range(3):
            cluster.scale(4)
            cluster.scale(3)
        return cluster.check()


@suite.long_only
def test_kills(lab):
    """kills of the owner: no living holder loses its lock, and nothing goes back"""
    with Service(lab.store, lab.clustering) as cluster:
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
        with Service(lab.store, lab.clustering) as cluster:
            cluster.scale(5)
            cluster.owner()
            # Two heads would be two trees, whose counters give the same numbers.
            cluster.check()
    if lab.store.kind in ("postgres", "mariadb"):
        assert_one_head(lab)
    return f"{lab.options.starts} times"


@only_on("redis")
def test_crowd(lab):
    """900 sessions inside the silos keep their locks when the owner stops, and when the next one is killed"""
    def told(words):
        return sum(silo.log.read_text().count(f"one of the crowd {words}") for silo in crowded)

    with Service(lab.store, lab.clustering) as cluster:
        cluster.scale(1)
        crowded = [cluster.start(crowd=450) for _ in range(2)]
        cluster.wait(lambda: told("holds") == 900, "the crowd to hold its locks")
        # The youngest silo is the next owner.
        cluster.scale(4)
        cluster.scale(3)
        crowded = [silo for silo in crowded if silo is not cluster.owner()]
        kill_owner(cluster)
        time.sleep(30)
        assert told("has lost") == 0, f"{told('has lost')} locks were lost"
        return cluster.check()


@only_on("postgres", "mariadb")
def test_slow_inserts(lab):
    """two clusters start at once on a table that takes both of two inserts, and make one head"""
    # The row is made, and nobody else sees it yet. All inserts that begin within 3 s end together.
    if lab.store.kind == "postgres":
        lab.store.query("CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN "
                        "PERFORM pg_sleep(3 - extract(epoch FROM clock_timestamp()) % 3); RETURN NEW; END $$; "
                        "CREATE TRIGGER slow AFTER INSERT ON OrleansStorage FOR EACH ROW EXECUTE FUNCTION slow()")
    else:
        lab.store.query("CREATE TRIGGER slow AFTER INSERT ON OrleansStorage FOR EACH ROW "
                        "DO sleep(3 - unix_timestamp(sysdate(6)) % 3)")
    with Service(lab.store, lab.clustering, idle=True) as cluster:
        try:
            silos = [cluster.start(cluster=name) for name in ("blue", "green")]
            cluster.wait(lambda: any("the same ServiceId" in silo.ask("/healthz")[1] for silo in silos),
                         "one to wait for the other")
        finally:
            lab.store.query("DROP FUNCTION slow CASCADE" if lab.store.kind == "postgres" else "DROP TRIGGER slow")
        cluster.owner()
        assert_one_head(lab)


@only_on("postgres", "call")
def test_hiccups(lab):
    """dark connections, a full pool and three seconds at a standby cost no lock"""
    def pause_of(fault):
        begun = time.monotonic()
        fault()
        cluster.await_each("by-session")
        pause = time.monotonic() - begun
        cluster.await_each("holding")
        return pause

    def fill_pools(seconds):
        for silo in cluster.silos:
            silo.ask(f"/fill-pool/{seconds}")
        time.sleep(seconds)

    def visit_standby():
        switch.target = standby
        switch.reset()
        time.sleep(3)
        switch.target = lab.store.port

    with databases.Switch(lab.store.port) as switch, lab.store.standby() as standby:
        connection = f"{lab.store.connection};Port={switch.port};Maximum Pool Size=20"
        with Service(lab.store, lab.clustering, connection=connection) as cluster:
            cluster.scale(2)
            pauses = [pause_of(switch.darken), pause_of(lambda: fill_pools(15))]
            cluster.check()
            # AddCoordPostgres needs no addition to the connection string.
            if lab.store.kind != "call":
                visit_standby()
                cluster.wait(lambda: any("Connection Lifetime" in silo.ask("/healthz")[1] for silo in cluster.silos),
                             "health to name the cure")
                connection += f";{databases.SAFE}"
        with Service(lab.store, lab.clustering, connection=connection) as cluster:
            cluster.scale(2)
            pauses.append(pause_of(visit_standby))
            cluster.check()
    return "writes paused for {:.1f} s (dark), {:.1f} s (pool), {:.1f} s (standby)".format(*pauses)


@only_on("pgbouncer")
def test_bouncer_defaults(lab):
    """with the driver's defaults, the log works behind PgBouncer, or health names the cure"""
    def names_cure():
        return any("No Reset On Close" in silo.log.read_text() for silo in cluster.silos)

    with Service(lab.store, lab.clustering, connection=lab.store.connection.replace(databases.SAFE, "")) as cluster:
        cluster.start(), cluster.start()
        cluster.wait(lambda: len(cluster.facts) > 300 or names_cure(), "writes or the cure")
        return f"{cluster.check()}, {'with' if names_cure() else 'without'} errors"


@only_on("postgres", "mariadb")
def test_worn_rows(lab):
    """rows whose versions are about to overflow are left behind, and the log goes on"""
    with Service(lab.store, lab.clustering) as cluster:
        for _ in range(2):
            cluster.scale(1)
            cluster.scale(0)
            lab.store.query(f"UPDATE OrleansStorage SET Version = {2 ** 31 - 10} WHERE ServiceId = '{cluster.service}'")
        cluster.scale(2)
        kill_owner(cluster)
        return cluster.check()


def port_of(silo):
    return types.SimpleNamespace(address=f"{zkwire.HOST}:{silo.client_port}")


@only_on("postgres")
def test_released_rows(lab):
    """rows of 0.4.0 open whole, although their owners are killed while the format changes"""
    def count(condition="true", what="count(*)"):
        return int(store.ask(f"SELECT {what} FROM OrleansStorage WHERE {condition}"))

    stored = records.stored("owner-postgres")
    part = next(part for release, part, _ in stored if release == "d314b170")
    settings = {"set:" + name[len("Coord:"):]: value
                for name, value in (setting.split("=", 1) for setting in records.SETTINGS[:2])}
    with contextlib.closing(stored), databases.Postgres(part / "database.sql") as store, \
            Service(store, lab.clustering, service="recorded", idle=True, deletes=True, **settings) as cluster:
        # The first owner raises the level, and ends. The next claim changes the format. Each kill comes a write later.
        port = servers.free_port()
        for writes in range(1, 4):
            silo = cluster.start(port=port)
            cluster.wait(lambda: count(databases.PACKED) or "[1441]" in silo.log.read_text(), "the level to rise")
            enough = count(what="max(Version)") + writes
            cluster.wait(lambda: count(what="max(Version)") >= enough, "further writes of the head")
            cluster.kill(silo)
        silo = cluster.start(port=port)
        cluster.await_each("holding")
        trees = json.loads((part / "trees.json").read_text())
        assert [records.tree_of(port_of(silo))] == trees

        # Once the log has outgrown the old blocks, they are deleted.
        old, writer = count(f"NOT {databases.PACKED}"), zkwire.Client(silo.client_port)
        writer.must(zkwire.create("/ballast"))
        cluster.wait(lambda: writer.must(zkwire.put("/ballast", bytes(500_000)))
                     and count(f"NOT {databases.PACKED}") == 0, "the old rows to go")
        cluster.scale(0)
        silo = cluster.start()
        cluster.await_each("holding")
        assert [records.tree_of(port_of(silo))] == trees
        return f"{old} old rows were left when the kills ended"


@only_on("redis")
def test_growing(lab):
    """a tree moves to a disk and back with a snapshot: it stays whole, the singleton goes on, and tokens rise"""
    def save(port, token):
        file = folder / f"{port}.snap"
        records.coord("snapshot", "save", file, "--admin", f"{zkwire.HOST}:{port}", "--token-file", token)
        return file

    def last(kind):
        return max((fact for fact in cluster.facts if fact.kind == kind), key=lambda fact: fact.ended)

    admin = servers.free_port()
    with tempfile.TemporaryDirectory() as name, Service(lab.store, lab.clustering, **PATIENT) as cluster:
        folder = Path(name)
        silo = cluster.start(**{"set:AdminPort": admin, "set:AdminTokenFile": folder / "token"})
        cluster.settle()
        zkwire.Client(silo.client_port).must(zkwire.create("/app", b"from the store"))
        counted, tree = last("singleton").value, records.tree_of(port_of(silo))
        moved_out = save(admin, folder / "token")
        cluster.scale(0)

        server = servers.Server("coord", records.SETTINGS[:2])
        records.coord("import", "--from-snapshot", moved_out, "--data", server.data)
        with server:
            assert records.tree_of(server) == tree
            zkwire.Client(server.port).must(zkwire.create("/app/more", b"from the disk"))
            tree = records.tree_of(server)
            token = tree["/app/more"]["stat"][0]
            assert token > max(fact.token for fact in cluster.facts)
            moved_back = save(server.admin_port, server.data / "admin-token")

        silo = cluster.start(**{"set:ImportSnapshot": moved_back})
        cluster.wait(lambda: "has another log already" in silo.log.read_text(), "the refusal beside the old log")
        cluster.scale(0)
        cluster.scale(1)
        silo = cluster.start(**{"set:ImportSnapshot": moved_back})
        cluster.wait(lambda: "has another log already" in silo.ask("/healthz")[1], "the same beside an owner")
        cluster.scale(0)
        lab.store.ask("FLUSHALL" if lab.store.kind == "redis" else "DELETE FROM OrleansStorage")

        # The second start must not import the snapshot again.
        for event in ("[1450]", "[1451]"):
            silo = cluster.start(**{"set:ImportSnapshot": moved_back})
            cluster.settle()
            assert records.tree_of(port_of(silo)) == tree and event in silo.log.read_text()
            first = next(fact for fact in cluster.facts if fact.silo is silo and fact.kind == "singleton")
            assert first.value > counted and silo.last["holding"].token > token
            counted = last("singleton").value
            cluster.scale(0)

        # A silo reads the file only at its start.
        cluster.scale(1)
        silo = cluster.start(**{"set:ImportSnapshot": moved_back})
        cluster.wait(lambda: "[1451]" in silo.log.read_text(), "the snapshot to be recognised")
        moved_back.unlink()
        kill_owner(cluster)
        assert silo.ask("/healthz")[0] and records.tree_of(port_of(silo)) == tree


@only_on("redis")
def test_redis_without_persistence(lab):
    """a Redis without an append-only file is refused at a start, unless the user accepts that, and at no take-over"""
    with databases.Redis() as redis, Service(redis, lab.clustering, idle=True) as cluster:
        for _ in range(2):
            cluster.start()
        cluster.await_each("holding")
        redis.ask("CONFIG", "SET", "appendonly", "no")
        cluster.stop(cluster.owner())
        cluster.owner()

        refused = cluster.start()
        cluster.silos.remove(refused)
        assert refused.await_end() != 0 and "appendonly yes" in refused.log.read_text()
        cluster.start(**{"set:TemporaryData": True})
        cluster.start(environment="Development")
        cluster.await_each("holding")
        redis.ask("ACL", "SETUSER", "default", "-info")
        cluster.start()
        cluster.await_each("holding")


@only_on("postgres", "redis")
def test_lost_store(lab):
    """a store that loses everything gets no owner from a silo that joins, and tokens rise after all have stopped"""
    with Service(lab.store, lab.clustering) as cluster:
        cluster.scale(2)
        lab.store.ask("FLUSHALL" if lab.store.kind == "redis" else "DELETE FROM OrleansStorage")
        cluster.start()
        cluster.wait(lambda: all("has lost writes" in silo.ask("/healthz")[1] for silo in cluster.silos),
                     "all to refuse")
        cluster.kill(*cluster.silos[:2])
        cluster.scale(0)
        newest = max(fact.token for fact in cluster.facts)
        silo = cluster.start()
        cluster.await_each("holding")
        assert silo.last["holding"].token > newest


@only_on("call", "call-pgbouncer", "postgres", "pgbouncer", "mariadb", "redis")
def test_outage(lab):
    """the store crashes: health says so, a silo starts meanwhile, and afterwards nothing is lost"""
    with Service(lab.store, lab.clustering, **PATIENT) as cluster:
        cluster.scale(2)
        with store_cluster.away(lab.store):
            late = cluster.start()
            # With AddCoordPostgres, Orleans' table of silos is away too, so the start waits.
            sign = "[379]" if lab.store.kind.startswith("call") else " ready\n"
            cluster.wait(lambda: sign in late.log.read_text(), "a silo to start without the store")
            cluster.wait(lambda: not any(silo.ask("/healthz")[0] for silo in cluster.silos), "health to fail")
        cluster.settle()
        cluster.wait(lambda: all(silo.ask("/healthz")[0] for silo in cluster.silos), "health to return")
        return cluster.check()


@only_on("redis")
def test_redis_sample(lab):
    """samples/StoreCluster: a silo keeps its lock when the owner is killed, and the count goes on after all stopped"""
    test_store_cluster(lab.store)


@only_on("postgres")
def test_postgres_sample(lab):
    """samples/StoreCluster does the same with its log in PostgreSQL, through Orleans' ADO.NET provider"""
    test_store_cluster(lab.clustering, f"db={lab.store.connection}")


def refusal(cluster, pattern, **arguments):
    """Starts a silo, which must say why it cannot use the store, and must not serve."""
    silo = cluster.start(**arguments)
    suite.eventually(lambda: re.search(pattern, silo.log.read_text()) or silo.last.get("holding"), pattern)
    assert "holding" not in silo.last and not silo.ask("/healthz")[0], f"{silo} serves"
    cluster.kill(silo)


@only_on("postgres")
def test_old_tables(lab):
    """tables from before Orleans 10.1 work with the provider's defaults, and DeleteStateOnClear gets its cure"""
    lab.store.query("UPDATE OrleansQuery SET QueryKey = 'Hidden' WHERE QueryKey = 'DeleteStorageKey'")
    try:
        with Service(lab.store, lab.clustering) as cluster:
            refusal(cluster, "Remove DeleteStateOnClear", deletes=True)
        with Service(lab.store, lab.clustering) as cluster:
            cluster.scale(1)
    finally:
        lab.store.query("UPDATE OrleansQuery SET QueryKey = 'DeleteStorageKey' WHERE QueryKey = 'Hidden'")


@only_on("postgres")
def test_configured_provider(lab):
    """a provider that Orleans makes from the configuration keeps the log"""
    given = {"ProviderType": "AdoNet", "Invariant": "Npgsql", "ConnectionString": lab.store.connection}
    section = {f"Orleans:GrainStorage:coord:{name}": value for name, value in given.items()}
    with Service(lab.store, lab.clustering, **section) as cluster:
        cluster.arguments["store"] = "configured"
        cluster.scale(1)
        counted = cluster.silos[0].last["singleton"].value
        cluster.scale(0)
        cluster.scale(1)
        assert cluster.silos[0].last["singleton"].value > counted


@only_on("postgres", "mariadb")
def test_wrong_connection(lab):
    """a wrong user, a missing database and a missing table are called lasting, with their cure"""
    user, empty = ("Username", "template1") if lab.store.kind == "postgres" else ("User ID", "mysql")
    for wrong, cure in [(f"{user}=nobody;Password=wrong", "Correct the account"),
                        ("Database=missing", "Correct the account"), (f"Database={empty}", "Create Orleans' tables")]:
        with Service(lab.store, lab.clustering, connection=f"{lab.store.connection};{wrong}") as cluster:
            refusal(cluster, rf"\[1444\].*{cure}")


@only_on("postgres")
def test_missing_right(lab):
    """a user who may not insert or update is refused in the store's own words"""
    rights = {"SELECT", "INSERT", "UPDATE"}
    for missing in sorted(rights - {"SELECT"}):
        user = f"without_{missing.lower()}"
        lab.store.query(f"CREATE USER {user}; GRANT SELECT ON OrleansQuery TO {user}; "
                        f"GRANT {', '.join(rights - {missing})} ON OrleansStorage TO {user}")
        with Service(lab.store, lab.clustering, connection=lab.store.connection_of(user)) as cluster:
            refusal(cluster, r"Orleans\.Coord.*permission denied")


@only_on("postgres")
def test_too_large(lab):
    """a store whose records are too small is refused before it has taken a write"""
    lab.store.query("ALTER TABLE OrleansStorage ADD CONSTRAINT small CHECK (length(PayloadBinary) < 8000) NOT VALID")
    try:
        with Service(lab.store, lab.clustering) as cluster:
            refusal(cluster, r'Orleans\.Coord.*violates check constraint "small"')
    finally:
        lab.store.query("ALTER TABLE OrleansStorage DROP CONSTRAINT small")


@only_on("postgres")
def test_two_heads(lab):
    """two rows for one head, which Orleans' table permits, are refused with the cure"""
    with Service(lab.store, lab.clustering) as cluster:
        cluster.scale(1)
        cluster.scale(0)
        lab.store.query(f"INSERT INTO OrleansStorage SELECT * FROM OrleansStorage "
                        f"WHERE GrainIdExtensionString = '{cluster.service}/head'")
        try:
            refusal(cluster, "two rows")
        finally:
            lab.store.query(f"DELETE FROM OrleansStorage WHERE ServiceId = '{cluster.service}'")


def test_idle(lab):
    """with ten idle sessions and some writes, the store's rows and bytes are flat"""
    seconds = lab.options.idle
    with Service(lab.store, lab.clustering, idle=True) as cluster:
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
        assert last_rows <= rows and last_size <= size + 512, f"pings: from {rows, size} to {last_rows, last_size}"

        # The log grows and is trimmed, and must do so several times in each half. So the peaks are compared.
        data = min(500_000, int((64 << 20) / seconds))
        halves = [[max(column) for column in zip(*live(seconds * 3 / 8, data))] for _ in range(2)]
        assert all(second <= first * 1.15 for first, second in zip(*halves)), f"the peaks grew: {halves}"
        cluster.check()
        return (f"{last_rows} rows and {last_size} bytes when quiet; with {data} bytes written each second, at most "
                + " and then ".join(f"{rows} rows and {size} bytes" for rows, size in halves))


@contextlib.contextmanager
def lab_of(kind, options):
    with databases.STORES[kind]() as store, databases.Redis() as clustering:
        yield Lab(store, clustering, options)


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--long", action="store_true", help="all tests but the idle one, by default on all stores")
    parser.add_argument("--store", choices=list(databases.STORES), action="append", help="only on this store")
    parser.add_argument("--kills", type=int, default=20, help="how often the owner is killed")
    parser.add_argument("--starts", type=int, default=10, help="how many first starts there are")
    parser.add_argument("--idle", type=int, metavar="SECONDS", help="only the idle test, on PostgreSQL or Redis")
    options = parser.parse_args()
    kinds = options.store or (["postgres"] if options.idle else list(databases.STORES) if options.long else ["redis"])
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
