#!/usr/bin/env python3
"""Silos of an Orleans cluster that find each other in a PostgreSQL database, as processes."""

import concurrent.futures
import os
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import ensemble
import servers
import suite
import zkwire

PROGRAMS = Path("/usr/lib/postgresql/15/bin")


class Postgres:
    """A new database server in a temporary folder. PostgreSQL refuses to run as root, so root runs it as postgres."""

    def __enter__(self):
        self.folder = Path(tempfile.mkdtemp(prefix="interop-"))
        self.port = servers.free_port()
        if os.geteuid() == 0:
            shutil.chown(self.folder, "postgres")
        self._run("initdb", "--auth=trust", "--no-sync", "--username=coord")
        self.start()
        return self

    def __exit__(self, *_):
        self.stop()
        shutil.rmtree(self.folder, ignore_errors=True)

    def start(self):
        self._run("pg_ctl", "start", "--wait", "--silent", f"--log={self.folder}/log",
                  f"--options=-p {self.port} -k {self.folder} -c listen_addresses=127.0.0.1 "
                  # As docs/ORLEANS.md recommends.
                  "-c backend_flush_after=256kB -c wal_init_zero=off")

    def stop(self):
        self._run("pg_ctl", "stop", "--mode=immediate", "--wait")

    def restart(self, pause):
        self.stop()
        time.sleep(pause)
        self.start()

    def setting(self, database="postgres"):
        return f"Coord:Database=Host=127.0.0.1;Port={self.port};Username=coord;Database={database};Timeout=30"

    def query(self, text):
        subprocess.run([PROGRAMS / "psql", "--host=127.0.0.1", f"--port={self.port}", "--username=coord", "--quiet",
                        "--set=ON_ERROR_STOP=1", f"--command={text}", "postgres"],
                       check=True, stdout=subprocess.DEVNULL)

    def _run(self, program, *options):
        command = [PROGRAMS / program, f"--pgdata={self.folder}/data", *options]
        if os.geteuid() == 0:
            command = ["runuser", "--user=postgres", "--", *command]
        subprocess.run(command, check=True, cwd=self.folder, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                       stderr=subprocess.STDOUT)


def coord(*arguments):
    """Runs a command of ours to its end; returns its code and all it printed."""
    done = subprocess.run(["./coord", *arguments], cwd=servers.REPOSITORY, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=servers.START_DEADLINE)
    return done.returncode, done.stdout


def not_ours(server):
    """Why tests of an Orleans cluster cannot run against a server; None if they can."""
    return None if server == "coord" else "our own clustering"


def missing(server):
    """Why tests of silos with a database cannot run here; None if they can."""
    return not_ours(server) or (None if PROGRAMS.exists() else "PostgreSQL 15 is not installed")


def answers(silo):
    try:
        zkwire.Client(silo.port).close()
        return True
    except (OSError, zkwire.Disconnected):
        return False


def test_not_initialized(database):
    """a silo says that the database is not initialized, and init-db that it cannot be reached"""
    with tempfile.TemporaryDirectory() as folder:
        code, text = coord("up", "--port", "0", "--data", folder, "--set", database.setting())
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


def test_initialize_at_once(database):
    """three init-db at once, as three pods start them, all succeed"""
    for number in range(3):
        database.query(f"CREATE DATABASE together{number}")
        command = ["init-db", "--set", database.setting(f"together{number}")]
        with concurrent.futures.ThreadPoolExecutor() as pool:
            results = list(pool.map(lambda _: coord(*command), range(3)))
        assert all(code == 0 for code, _ in results), results


def test_old_statements(database):
    """a silo keeps no replica in a database that an older version has prepared"""
    database.query("UPDATE OrleansQuery SET QueryText = split_part(QueryText, 'WHERE CASE current_setting', 1)")
    try:
        with tempfile.TemporaryDirectory() as folder:
            code, text = coord("up", "--port", "0", "--data", folder, "--set", database.setting(),
                               "--set", "Coord:Storage=GrainStorage")
        assert code == 1 and "Run ./coord init-db" in text, text
    finally:
        coord("init-db", "--set", database.setting())


def test_starts_later(database):
    """a silo that starts while the database is away says so, serves on if it comes back broken, and is ready later"""
    stopped, patient = silos = [
        servers.Server("coord", [database.setting(), "Coord:Host=orleans", f"Coord:ClusterId=later-{number}"])
        for number in (1, 2)]
    database.query("ALTER TABLE OrleansQuery RENAME TO hidden")
    database.stop()
    try:
        try:
            for silo in silos:
                silo.launch()
            for silo in silos:
                suite.eventually(lambda: "This silo waits for it" in silo.log_tail(), "the silo to say it",
                                 servers.START_DEADLINE)
            suite.eventually(lambda: answers(patient), "the silo to serve without the database")
            assert stopped.stop() == 0 and "\nready " not in stopped.log_tail(), stopped.log_tail()
        finally:
            database.start()
        try:
            suite.eventually(lambda: "This silo keeps trying" in patient.log_tail(), "the silo to name the fault")
            assert answers(patient)
        finally:
            database.query("ALTER TABLE hidden RENAME TO OrleansQuery")
        patient.wait_ready()
    finally:
        for silo in silos:
            silo.destroy()


@suite.long_only
def test_cannot_rejoin(database):
    """a silo whose row is deleted serves on while it cannot join, and joins when the database is repaired"""
    with servers.Server("coord", [database.setting(), "Coord:Host=orleans", "Coord:ClusterId=lost"]) as silo:
        database.query("ALTER TABLE OrleansQuery RENAME TO hidden; DELETE FROM coord_silo WHERE cluster_id = 'lost'")
        try:
            suite.eventually(lambda: "This silo keeps trying" in silo.log_tail(), "the silo to say that it cannot join")
            zkwire.Client(silo.port).close()
        finally:
            database.query("ALTER TABLE hidden RENAME TO OrleansQuery")
        suite.eventually(lambda: "joined the Orleans cluster again" in silo.log_tail(), "the silo to join")


def test_silos(database):
    """three silos: modes, kill -9 of the leader under load, the database gone for five seconds under load"""
    with ensemble.Ensemble([database.setting()]) as silos:
        assert not (silos.data / "cluster").exists()
        ensemble.test_modes(silos)
        ensemble.under_load(silos, lambda: silos.kill(silos.leader()))
        pids = [silos.pid(number) for number in range(1, ensemble.MEMBERS + 1)]
        note = ensemble.under_load(silos, lambda: database.restart(pause=5))
        assert pids == [silos.pid(number) for number in range(1, ensemble.MEMBERS + 1)], "a silo was restarted"
        return note


@suite.long_only
def test_no_primary(database):
    """a silo on its own disk serves while none of its database's hosts is the primary, and joins later"""
    hosts = database.setting().replace("Host=127.0.0.1", "Host=127.0.0.1,localhost")
    settings = [hosts + ";Target Session Attributes=read-write", "Coord:ClusterId=standbys"]
    database.query("ALTER DATABASE postgres SET default_transaction_read_only = on")
    with servers.Server("coord", settings).launched() as silo:
        try:
            suite.eventually(lambda: "No suitable host" in silo.log_tail(), "the silo to try the hosts")
            suite.eventually(lambda: not silo.running or answers(silo), "the silo to serve")
            assert silo.running, silo.log_tail()
        finally:
            database.query("BEGIN READ WRITE; ALTER DATABASE postgres RESET default_transaction_read_only; COMMIT")
        silo.wait_ready()


@suite.long_only
def test_cold_start(database):
    """three silos restart while their database is down or read-only: they serve, end dead sessions, and join later"""
    def joined():
        return [servers.four_letter_word(port, "mntr").split("zk_coord_orleans_joined\t")[1][0] for port in silos.ports]

    def remembers_all(number):
        links = silos.data / str(number) / "LINKS"
        return links.exists() and all(f"\n{other} " in links.read_text() for other in numbers)

    def is_released():
        client = zkwire.Client(silos.ports[1])
        client.must(zkwire.sync("/"))
        names = zkwire.read_children(client.must(zkwire.children("/")))[0]
        client.close()
        assert "kept" in names
        return "lock" not in names

    numbers = range(1, ensemble.MEMBERS + 1)
    with ensemble.Ensemble([database.setting(), "Coord:ClusterId=cold", servers.PATIENT_ELECTIONS]) as silos:
        silos.wait(lambda: all(map(remembers_all, numbers)), "the addresses on disk")
        holder = zkwire.Client(silos.ports[0], timeout_ms=10_000)
        holder.must(zkwire.multi(zkwire.create("/kept"), zkwire.create("/lock", flags=zkwire.EPHEMERAL)))
        database.stop()
        try:
            silos.kill(*numbers)
            silos.leader()
        finally:
            (database.folder / "data" / "standby.signal").touch()
            database.start()
        try:
            pids = list(map(silos.pid, numbers))
            silos.wait(lambda: "read-only transaction" in silos.log.read_text(), "a silo to try the standby")
            silos.wait(is_released, "the end of the dead session")
            assert joined() == ["0"] * ensemble.MEMBERS
        finally:
            database.query("SELECT pg_promote()")
        silos.wait(lambda: joined() == ["1"] * ensemble.MEMBERS, "the silos to join", servers.START_DEADLINE)
        assert pids == list(map(silos.pid, numbers)), "a silo was restarted"


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--long", action="store_true", help="also a deleted row, and a start without the database")
    options = parser.parse_args()
    report = suite.Report("postgres")
    tests = suite.tests_of(sys.modules[__name__], options.long)
    lacking = missing(options.server)
    if lacking:
        for test in tests:
            report.add("SKIP", test.__doc__, lacking)
        print(suite.summary(0, 0, len(tests)))
        sys.exit(0)
    with Postgres() as database:
        suite.run_tests(report, options.match, tests, database)
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
