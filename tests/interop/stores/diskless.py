"""The program with `Database` and `Storage=GrainStorage`: one of its silos owns the log, which is in PostgreSQL."""

import concurrent.futures
import contextlib
import subprocess
import sys
import tempfile
import urllib.request

from lab import membership, postgres, servers, suite, zkwire
from lab.postgres import coord

SUITES = [suite.Suite("diskless", part="faults", minutes=20, short=True, long_options=["--long"])]

STORED = "Coord:Storage=GrainStorage"
END_CONNECTIONS = ("SELECT pg_terminate_backend(pid) FROM pg_stat_activity "
                   "WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()")


def test_not_initialized(database):
    """a silo says that the database is not initialized, and init-db that it cannot be reached"""
    with tempfile.TemporaryDirectory() as folder:
        code, text = coord("up", "--port", "0", "--data", folder, "--set", database.setting(), "--set", STORED)
    assert code == 1 and "Run ./coord init-db" in text, text
    code, text = coord("init-db", "--set", database.setting("missing"))
    assert code == 1 and "missing" in text, text
    code, text = coord("init-db", "--set", "Coord:Database=Host=127.0.0.1;Port=1;Username=nobody;Timeout=1")
    assert code == 1 and "cannot be used" in text, text


def test_initialize(database):
    """init-db prepares a database, and changes nothing when it is repeated"""
    for _ in range(2):
        code, text = coord("init-db", "--set", database.setting())
        assert code == 0 and "ready" in text, text


class Silo(membership.Silo):
    """All silos have the same settings, and no id."""

    def __init__(self, group, number):
        super().__init__(group, number)
        self.admin_port = servers.free_port()

    def identity(self):
        return STORED, f"Coord:AdminPort={self.admin_port}"

    def answers(self, route):
        try:
            with urllib.request.urlopen(f"http://{zkwire.HOST}:{self.admin_port}{route}", timeout=zkwire.DEADLINE):
                return True
        except OSError:
            return False


def owner_of(group):
    """Only the owner's admin port runs commands."""
    found = []

    def look():
        found[:] = [silo for silo in group.silos.values() if silo.answers("/commands/srvr")]
        return len(found) == 1
    group.wait(look, "one owner")
    return found[0]


def test_owner(database):
    """two silos serve; the owner is killed and the database crashes under load, and no write or session is lost"""
    assert coord("init-db", "--set", database.setting())[0] == 0
    with membership.Group([database.setting(), "Coord:ClusterId=two", "Coord:ReconfigEnabled=false"]) as group:
        group.silo = Silo
        silos = [group.add(number) for number in (1, 2)]
        group.wait(lambda: all(silo.answers("/readyz") for silo in silos), "both silos to be ready")
        with membership.Load(group):
            owner = owner_of(group)
            owner.kill()
            assert owner_of(group) is not owner
            database.restart(pause=1)
        assert owner_of(group).stop() == 0


@suite.long_only
def test_rejoin(database):
    """an owner that is declared dead joins again in the same process, and no write or session is lost"""
    assert coord("init-db", "--set", database.setting())[0] == 0
    with membership.Group([database.setting(), "Coord:ClusterId=again", "Coord:ReconfigEnabled=false"]) as group:
        group.silo = Silo
        silos = [group.add(number) for number in (1, 2)]
        group.wait(lambda: all(silo.answers("/readyz") for silo in silos), "both silos to be ready")
        with membership.Load(group):
            database.query("UPDATE coord_silo SET status = 6; UPDATE coord_cluster SET version = version + 1")
            group.wait(lambda: all(silo.says("[460]") for silo in silos), "both silos to join again")
            owner_of(group)
        assert [silo.stop() for silo in silos] == [0, 0]


@suite.long_only
def test_initialize_at_once(database):
    """three init-db at once, as three pods start them, all succeed"""
    for number in range(3):
        database.query(f"CREATE DATABASE together{number}")
        command = ["init-db", "--set", database.setting(f"together{number}")]
        with concurrent.futures.ThreadPoolExecutor() as pool:
            results = list(pool.map(lambda _: coord(*command), range(3)))
        assert all(code == 0 for code, _ in results), results


@suite.long_only
def test_unfit_database(database):
    """a database that may forget, or cannot delete, is refused"""
    database.query("CREATE ROLE modest LOGIN; GRANT SELECT, INSERT, UPDATE ON ALL TABLES IN SCHEMA public TO modest")
    for change, fsync, reason in (("", "off", "has fsync = off"),
                                  ("Username=modest", "on", "permission denied for table coord_record")):
        _configure(database, f"fsync = {fsync}")
        with tempfile.TemporaryDirectory() as folder:
            code, text = coord("up", "--port", "0", "--data", folder, "--set", f"{database.setting()};{change}",
                               "--set", STORED, "--set", "Coord:TemporaryData=false")
        assert code == 1 and reason in text, text


@suite.long_only
def test_other_storage(database):
    """a silo that gains or loses the settings for its database refuses to start, and serves no empty tree"""
    stored = [database.setting(), STORED, "Coord:ClusterId=changed"]
    for before, after, reason in (([], stored, "moves no data"), (stored, [], "data are in a database")):
        with servers.Server("coord", before) as first:
            first.stop()
            second = servers.Server("coord", after)
            second.data = first.data
            with second.launched():
                suite.eventually(lambda: not second.running or "ready " in second.log_tail(), "its answer")
                assert reason in second.log_tail(), second.log_tail()


@suite.long_only
def test_init_during_backup(database):
    """init-db, which runs at each start of a pod, does not wait for a backup of the database"""
    command = ["./coord", "init-db", "--set", database.setting()]
    with subprocess.Popen([postgres.PROGRAMS / "psql", "--host=127.0.0.1", f"--port={database.port}",
                           "--username=coord", "postgres"],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as backup:
        print("BEGIN; LOCK coord_record IN ACCESS SHARE MODE;", file=backup.stdin, flush=True)
        assert [backup.stdout.readline() for _ in range(2)] == ["BEGIN\n", "LOCK TABLE\n"]
        subprocess.run(command, cwd=servers.REPOSITORY, check=True, stdout=subprocess.DEVNULL)


@contextlib.contextmanager
def _own_database():
    """Yields a new database, and a client of a silo that keeps the log there."""
    with postgres.Postgres() as database:
        assert postgres.coord("init-db", "--set", database.setting())[0] == 0
        with servers.Server("coord", [database.setting(), STORED]) as silo:
            yield database, zkwire.Client(silo.port, timeout_ms=40_000)


def _configure(database, setting):
    database.query(f"ALTER SYSTEM SET {setting}")
    database.query("SELECT pg_reload_conf(), pg_sleep(1)")


def _waits_for_standby(database, client, disturb=lambda: None, seconds=7):
    _configure(database, "synchronous_standby_names = 'nobody'")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        write = pool.submit(client.must, zkwire.create("/replicated"))
        for _ in range(seconds):
            early, _ = concurrent.futures.wait([write], timeout=1)
            disturb()
        _configure(database, "synchronous_standby_names = ''")
        write.result()
    assert not early, "the write was acknowledged without the standby"


@suite.long_only
def test_standby_and_timeout(_):
    """a write waits for the database's synchronous standby, even beyond the driver's time-out"""
    with _own_database() as (database, client):
        _waits_for_standby(database, client, seconds=13)


@suite.long_only
def test_standby_and_lost_connection(_):
    """a write waits for the database's synchronous standby, even if its connection is ended"""
    with _own_database() as (database, client):
        _waits_for_standby(database, client, lambda: database.query(END_CONNECTIONS))


@suite.long_only
def test_standby_and_cancellation(_):
    """a write waits for the database's synchronous standby, even if an operator cancels that wait"""
    cancel = "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
    with _own_database() as (database, client):
        # Only a warning tells of the cancellation.
        _configure(database, "client_min_messages = error")
        _waits_for_standby(database, client, lambda: database.query(cancel))


@suite.long_only
def test_standby_and_forgetful_setting(_):
    """a write waits for the database's synchronous standby, even if synchronous_commit is turned off later"""
    with _own_database() as (database, client):
        _configure(database, "synchronous_commit = off")
        _waits_for_standby(database, client)


@suite.long_only
def test_read_only_connections(_):
    """a silo gives up connections that reached a read-only standby, and writes again"""
    with _own_database() as (database, client), concurrent.futures.ThreadPoolExecutor() as pool:
        # Each connection keeps this setting, just as it keeps its server when a name moves to another one.
        database.query("ALTER DATABASE postgres SET default_transaction_read_only = on")
        database.query(END_CONNECTIONS)
        write = pool.submit(client.must, zkwire.create("/after"))
        suite.eventually(lambda: (database.folder / "log").read_text().count("read-only transaction") > 3, "refusals")
        database.query("BEGIN READ WRITE; ALTER DATABASE postgres RESET default_transaction_read_only; COMMIT")
        write.result()


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--long", action="store_true", help="also standbys, and mistakes")
    options = parser.parse_args()
    report = suite.Report("diskless")
    tests = suite.tests_of(sys.modules[__name__], options.long)
    lacking = postgres.missing(options.server)
    if lacking:
        for test in tests:
            report.add("SKIP", test.__doc__, lacking)
        print(suite.summary(0, 0, len(tests)))
        sys.exit(0)
    with postgres.Postgres() as database:
        suite.run_tests(report, options.match, tests, database)
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
