#!/usr/bin/env python3
"""Silos of an Orleans cluster whose replicas are in a PostgreSQL database, as processes: killed for good and frozen,
while others stand in for them."""

import concurrent.futures
import contextlib
import inspect
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import admin
import ensemble
import postgres
import servers
import suite
import zkwire

END_CONNECTIONS = ("SELECT pg_terminate_backend(pid) FROM pg_stat_activity "
                   "WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()")


class Silos(ensemble.Ensemble):
    """Silos that start one by one. A silo that dies stays dead until the test restarts it."""

    def __enter__(self):
        self.folder = Path(tempfile.mkdtemp(prefix="interop-"))
        self.data = self.folder / "data"
        first = servers.free_port(ensemble.MEMBERS)
        self.ports = list(range(first, first + ensemble.MEMBERS))
        self.processes = {}
        for number in range(1, ensemble.MEMBERS + 1):
            self.start(number)
        self.wait(self.all_serve, "three silos to serve", servers.START_DEADLINE)
        return self

    def __exit__(self, *_):
        for process in self.processes.values():
            if process.poll() is None:
                process.send_signal(signal.SIGCONT)
                process.terminate()
        for process in self.processes.values():
            try:
                process.wait(servers.STOP_DEADLINE)
            finally:
                process.kill()
        shutil.rmtree(self.folder, ignore_errors=True)

    def start(self, number, **environment):
        voters = ",".join(str(n) for n in range(1, ensemble.MEMBERS + 1))
        with open(self.log_of(number), "ab") as log:
            self.processes[number] = subprocess.Popen(
                ["./coord", "up", "--host", "orleans", "--port", str(self.ports[number - 1]),
                 "--data", str(self.data / str(number)), "--set", f"Coord:ReplicaId={number}",
                 "--set", f"Coord:Voters={voters}", *self.options],
                cwd=servers.REPOSITORY, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                env={**os.environ, **environment})

    def end(self, number, how=signal.SIGKILL):
        """Ends a silo; returns its process's code."""
        self.signal(number, how)
        return self.processes[number].wait(servers.STOP_DEADLINE)

    def log_of(self, number):
        return self.folder / f"log{number}"

    def stands_in(self, number):
        """How often other silos have logged that they replace a silo."""
        return self.logged(f"The silo of replica {number} is gone. This silo runs")

    def logged(self, text):
        """How often the silos have logged a text."""
        return sum(self.log_of(n).read_text().count(text) for n in self.processes)

    def wait(self, condition, what, seconds=ensemble.DEADLINE):
        deadline = time.monotonic() + seconds
        while not condition():
            if time.monotonic() > deadline:
                logs = "\n".join(self.log_of(n).read_text()[-1500:] for n in self.processes)
                raise AssertionError(f"{what} did not come:\n{logs}")
            time.sleep(0.02)

    def until_stand_in(self, number, disturb):
        """Disturbs a silo; returns the seconds until another one runs its replica."""
        before, start = self.stands_in(number), time.monotonic()
        disturb()
        self.wait(lambda: self.stands_in(number) > before, f"a stand-in for silo {number}")
        return time.monotonic() - start


def test_kill(silos):
    """kill -9 of the leader's silo under load, for good: its replica runs elsewhere, and comes back"""
    seconds = []

    def disturb():
        leader = silos.leader()
        seconds.append(silos.until_stand_in(leader, lambda: silos.end(leader)))
        # They saw it from the broken connections, and did not wait until Orleans declared the silo dead.
        assert silos.logged(f"Replica {leader} cannot be reached: its silo has ended"), "nobody saw that silo end"
        silos.start(leader)
        silos.wait(silos.all_serve, "the killed silo to serve again")
    note = ensemble.under_load(silos, disturb)
    return f"{note}, elsewhere after {seconds[0]:.1f} s"


def test_one_left(silos):
    """two of three silos are killed for good, one after the other: the last one continues alone, and nothing is lost"""
    client = zkwire.Client(silos.ports[0])
    client.must(zkwire.create("/before", b"x"))
    for number in (2, 3):
        silos.until_stand_in(number, lambda: silos.end(number))
    client.close()
    silos.wait(lambda: silos.mode(1) is not None, "the last silo to serve")
    client = zkwire.Client(silos.ports[0])
    client.must(zkwire.create("/alone", b"x"))
    client.must(zkwire.get("/before"))
    client.close()
    for number in (2, 3):
        silos.start(number)
    silos.wait(silos.all_serve, "all silos to serve again")
    for port in silos.ports:
        client = zkwire.Client(port)
        client.must(zkwire.sync("/"))
        client.must(zkwire.get("/alone"))
        client.close()


def test_new_silos(database):
    """silos with new ids run the voters that are gone, although no leader can tell them who these are"""
    with Silos([database.setting(), "Coord:Storage=GrainStorage", "Coord:ClusterId=newcomers"]) as silos:
        client = zkwire.Client(silos.ports[0])
        client.must(zkwire.create("/kept"))
        silos.wait(lambda: b"server.3" in client.must(zkwire.get("/zookeeper/config")), "the list of members")
        client.close()
        silos.ports += [servers.free_port() for _ in range(3)]
        for number in (1, 2, 3):
            silos.end(number, signal.SIGTERM)
        silos.start(6)
        silos.wait(lambda: _has(silos, 6, "/kept"), "the new silo to serve the old tree")


def test_removed_silo(database):
    """a removed silo runs voters that it has never heard of; the last silo then removes the voters that it runs"""
    def change(*words):
        command = ["member", *words, "--servers", f"127.0.0.1:{silos.ports[0]}", "--auth", admin.SUPER]
        silos.wait(lambda: _has(silos, 1, "/"), "a quorum")
        code, text = postgres.coord(*command)
        assert code == 0, text

    with Silos([database.setting(), "Coord:Storage=GrainStorage", "Coord:ClusterId=removed",
                "Coord:ReconfigEnabled=true", f"Coord:SuperDigest={admin.DIGEST}"]) as silos:
        client = zkwire.Client(silos.ports[0])
        silos.wait(lambda: b"server.3" in client.must(zkwire.get("/zookeeper/config")), "the list of members")
        client.close()
        change("remove", "2")
        for number in (4, 5):
            silos.ports.append(servers.free_port())
            silos.start(number)
            silos.wait(lambda: _has(silos, number, "/"), "the new silo to serve")
            change("promote", str(number))
        change("remove", "3")
        silos.end(3, signal.SIGTERM)
        for number in (4, 5):
            silos.until_stand_in(number, lambda: silos.end(number, signal.SIGTERM))
        silos.wait(lambda: _has(silos, 1, "/"), "a quorum")
        assert "The silo of replica 5 is gone. This silo runs" in silos.log_of(2).read_text()
        silos.until_stand_in(5, lambda: silos.end(2, signal.SIGTERM))
        # The leader must know that both stand-ins have caught up.
        time.sleep(5)
        change("remove", "5")
        change("remove", "4")
        silos.wait(lambda: _has(silos, 1, "/"), "the last voter to serve")


def _has(silos, number, path):
    try:
        client = zkwire.Client(silos.ports[number - 1])
        client.must(zkwire.sync("/"))
        return client.call(zkwire.exists(path)).error == zkwire.OK
    except (OSError, zkwire.Disconnected):
        return False


def test_mistakes(database):
    """one silo with a wrong ClusterId makes up no majority; a database that may forget or cannot delete is refused"""
    stored = ["Coord:Host=orleans", "Coord:Storage=GrainStorage", "Coord:ClusterId=mistyped"]
    alone = servers.Server("coord", [database.setting(), *stored, "Coord:Voters=1,2,3"])
    try:
        alone.launch()
        suite.eventually(lambda: "has never run it" in alone.log_tail() or "\nready " in alone.log_tail(),
                         "the silo to miss the others", servers.START_DEADLINE)
        assert "runs that replica in its place" not in alone.log_tail(), alone.log_tail()
    finally:
        alone.destroy()
    database.query("CREATE ROLE modest LOGIN; GRANT SELECT, INSERT, UPDATE ON ALL TABLES IN SCHEMA public TO modest")
    for change, reason in (("Options=-c synchronous_commit=off", "has synchronous_commit = off"),
                           ("Username=modest", "permission denied for table coord_record")):
        with tempfile.TemporaryDirectory() as folder:
            settings = [word for each in (f"{database.setting()};{change}", *stored) for word in ("--set", each)]
            code, text = postgres.coord("up", "--port", "0", "--data", folder, *settings)
        assert code == 1 and reason in text, text


def test_taken_id(silos):
    """a second silo with the id of a running member waits, and that member goes on"""
    database = silos.database
    twin = servers.Server(
        "coord", [database.setting(), "Coord:Host=orleans", "Coord:Storage=GrainStorage", "Coord:Voters=1,2,3"])
    with twin.launched():
        silos.wait(lambda: "already runs as member 1" in twin.log_tail() or silos.processes[1].poll() is not None,
                   "one of the two to give way")
        assert silos.processes[1].poll() is None, "the real member has ended"
        zkwire.Client(silos.ports[0]).must(zkwire.create("/beside-a-twin"))


def test_other_storage(database):
    """a silo whose Storage was changed refuses to start, and serves no empty tree"""
    for before, after in (("Disk", "GrainStorage"), ("GrainStorage", "Disk")):
        same = [database.setting(), "Coord:Host=orleans", f"Coord:ClusterId=was-{before}"]
        with servers.Server("coord", [*same, f"Coord:Storage={before}"]) as first:
            first.stop()
            second = servers.Server("coord", [*same, f"Coord:Storage={after}"])
            second.data = first.data
            with second.launched():
                suite.eventually(lambda: not second.running or "ready " in second.log_tail(), "its answer")
                assert "The setting moves no data" in second.log_tail(), second.log_tail()


def test_forgotten_database(database):
    """a silo that starts without the settings for its database serves no empty tree"""
    with servers.Server("coord", [database.setting(), "Coord:Host=orleans", "Coord:ClusterId=forgotten",
                                  "Coord:Storage=GrainStorage"]) as first:
        first.stop()
        second = servers.Server("coord")
        second.data = first.data
        with second.launched():
            suite.eventually(lambda: not second.running or "ready " in second.log_tail(), "its answer")
            assert "data are in a database" in second.log_tail(), second.log_tail()


def test_init_during_backup(database):
    """init-db, which runs at each start of a pod, does not wait for a backup of the database"""
    command = ["./coord", "init-db", "--set", database.setting()]
    with subprocess.Popen([postgres.PROGRAMS / "psql", "--host=127.0.0.1", f"--port={database.port}",
                           "--username=coord", "postgres"],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as backup:
        print("BEGIN; LOCK coord_record IN ACCESS SHARE MODE;", file=backup.stdin, flush=True)
        assert [backup.stdout.readline() for _ in range(2)] == ["BEGIN\n", "LOCK TABLE\n"]
        subprocess.run(command, cwd=servers.REPOSITORY, check=True, stdout=subprocess.DEVNULL)


def test_rolled_back(silos):
    """a replica whose rows are put back to an old copy is refused by name, and serves again with its newest rows"""
    database = silos.database
    def restart(sql):
        for process in silos.processes.values():
            process.terminate()
        for process in silos.processes.values():
            process.wait(servers.STOP_DEADLINE)
        database.query(sql)
        for number in list(silos.processes):
            silos.start(number)

    def keep(name):
        return f"CREATE TABLE {name} AS SELECT * FROM coord_record WHERE key LIKE '3/%';"

    def put_back(name):
        return f"DELETE FROM coord_record WHERE key LIKE '3/%'; INSERT INTO coord_record SELECT * FROM {name};"

    restart(keep("old"))
    silos.wait(silos.all_serve, "all silos to serve again")
    client = zkwire.Client(silos.ports[2])
    client.must(zkwire.create("/acknowledged"))
    client.close()
    # Members report twice a second what they have committed.
    time.sleep(3)
    # At its second start, the copy has been opened more often than the newest rows. Then only its log gives it away.
    for sql in (keep("newest") + put_back("old"), "SELECT"):
        restart(sql)
        refusals = silos.logged("refuses replica 3, because it has seen other or newer data")
        silos.wait(lambda: silos.logged("refuses replica 3, because it has seen other or newer data") > refusals
                   and {silos.mode(1), silos.mode(2)} == {"leader", "follower"}, "the refusal")
        assert silos.mode(3) not in ("leader", "follower")
    restart(put_back("newest"))
    silos.wait(silos.all_serve, "all silos to serve again")
    client = zkwire.Client(silos.ports[2])
    client.must(zkwire.sync("/"))
    client.must(zkwire.get("/acknowledged"))
    client.close()


def test_freeze(silos):
    """SIGSTOP of the leader's silo under load until another silo replaces it: it then exits and is restarted"""
    def disturb():
        leader = silos.leader()
        silos.until_stand_in(leader, lambda: silos.signal(leader, signal.SIGSTOP))
        silos.signal(leader, signal.SIGCONT)
        assert silos.processes[leader].wait(ensemble.DEADLINE) != 0
        log = silos.log_of(leader).read_text()
        assert "Orleans has ended this silo" in log and "FailFast" not in log, log[-3000:]
        silos.start(leader)
        silos.wait(silos.all_serve, "the frozen silo to serve again")
    return ensemble.under_load(silos, disturb)


def test_database(silos):
    """the database killed and started again under load: writes wait, no silo ends, nothing is lost"""
    database = silos.database
    def disturb():
        for _ in range(2):
            database.restart(pause=3)
            time.sleep(2)
    pids = [silos.pid(number) for number in silos.processes]
    note = ensemble.under_load(silos, disturb)
    assert pids == [silos.pid(number) for number in silos.processes], "a silo was restarted"
    return note


def test_stop(silos):
    """stopped in order, the silos end with code 0 and find everything again"""
    client = zkwire.Client(silos.ports[0])
    client.must(zkwire.create("/kept", b"x" * 100_000))
    client.close()
    for number in silos.processes:
        assert silos.end(number, signal.SIGTERM) == 0
    for number in list(silos.processes):
        silos.start(number)
    silos.wait(silos.all_serve, "all silos to serve again")
    client = zkwire.Client(silos.ports[2])
    client.must(zkwire.get("/kept"))
    client.close()
    left = [name for number in silos.processes for name in sorted(os.listdir(silos.data / str(number)))]
    assert left == ["IN-DATABASE", "silo.pid"] * ensemble.MEMBERS, left


def test_little_memory(silos):
    """the last silo runs only as many replicas as its memory has room for, and serves"""
    silos.end(1, signal.SIGTERM)
    silos.start(1, DOTNET_GCHeapHardLimit=f"{400 << 20:x}")
    silos.wait(silos.all_serve, "the small silo to serve")
    client = zkwire.Client(silos.ports[0])
    # 120 MB. Four fifths of the memory have room for two such trees.
    for number in range(240):
        client.must(zkwire.create(f"/large-{number}", bytes(500_000)))
    client.close()
    silos.until_stand_in(2, lambda: silos.end(2))
    silos.end(3)
    silos.wait(lambda: silos.logged("too little memory for another tree") and silos.mode(1) in ("leader", "follower"),
               "the last silo to serve")
    zkwire.Client(silos.ports[0]).must(zkwire.create("/with-two-of-three"))


@contextlib.contextmanager
def _own_database(timeout_s=30):
    """Yields a new database, and a client of a silo that keeps its replica there."""
    with postgres.Postgres() as database:
        assert postgres.coord("init-db", "--set", database.setting())[0] == 0
        settings = [f"{database.setting()};Command Timeout={timeout_s}", "Coord:Storage=GrainStorage"]
        with servers.Server("coord", settings) as silo:
            yield database, zkwire.Client(silo.port, timeout_ms=40_000)


def _configure(database, setting):
    database.query(f"ALTER SYSTEM SET {setting}")
    database.query("SELECT pg_reload_conf(), pg_sleep(1)")


def _waits_for_standby(database, client, disturb=lambda: None):
    _configure(database, "synchronous_standby_names = 'nobody'")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        write = pool.submit(client.must, zkwire.create("/replicated"))
        for _ in range(7):
            early, _ = concurrent.futures.wait([write], timeout=1)
            disturb()
        _configure(database, "synchronous_standby_names = ''")
        write.result()
    assert not early, "the write was acknowledged without the standby"


def test_standby_and_timeout(_):
    """a write waits for the database's synchronous standby, even beyond the driver's time-out"""
    with _own_database(timeout_s=2) as (database, client):
        _waits_for_standby(database, client)


def test_standby_and_lost_connection(_):
    """a write waits for the database's synchronous standby, even if its connection is ended"""
    with _own_database() as (database, client):
        _waits_for_standby(database, client, lambda: database.query(END_CONNECTIONS))


def test_standby_and_cancellation(_):
    """a write waits for the database's synchronous standby, even if an operator cancels that wait"""
    cancel = "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
    with _own_database() as (database, client):
        _waits_for_standby(database, client, lambda: database.query(cancel))


def test_standby_and_forgetful_setting(_):
    """a write waits for the database's synchronous standby, even if synchronous_commit is turned off later"""
    with _own_database() as (database, client):
        _configure(database, "synchronous_commit = off")
        _waits_for_standby(database, client)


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


@contextlib.contextmanager
def _three_silos(database):
    with Silos([database.setting(), "Coord:Storage=GrainStorage"]) as silos:
        silos.database = database
        yield silos


def main():
    options = suite.arguments(__doc__).parse_args()
    report = suite.Report("diskless")
    tests = [test for name, test in globals().items() if name.startswith("test_")]
    missing = postgres.missing(options.server)
    if missing:
        for test in tests:
            report.add("SKIP", test.__doc__, missing)
        print(suite.summary(0, 0, len(tests)))
        sys.exit(0)
    with postgres.Postgres() as database:
        code, text = postgres.coord("init-db", "--set", database.setting())
        assert code == 0, text
        # The shared silos run only for the tests that use them. Even idle, they would slow the others.
        sharing = [test for test in tests if "silos" in inspect.signature(test).parameters]
        suite.run_with(_three_silos(database), report, options.match, sharing)
        suite.run_tests(report, options.match, [test for test in tests if test not in sharing], database)
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
