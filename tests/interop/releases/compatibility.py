"""What a release stored opens whole. tests/released has the records, and removed_ways.py tests more of them.

For a new release, `--record NAME` saves its data as NAME.tar.gz. That takes PostgreSQL, Redis, and a checkout of the
release whose solution is built.
"""

import contextlib
import json
import logging
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
import types
import urllib.error
import urllib.request
from pathlib import Path

from kazoo.client import KazooClient
from kazoo.security import OPEN_ACL_UNSAFE, READ_ACL_UNSAFE, make_digest_acl

from lab import applications, databases, postgres, servers, suite, zkwire
from lab.scenarios import duties, store_cluster
from lab.scenarios.records import (NAMESPACE_PORT, RELEASED, SETTINGS, SUPER, at, connected, coord, next_entry,
                                   require_whole, restored, stored, tree_of)

SUITES = [suite.Suite("compatibility", part="operations", minutes=20, short=True, long_options=["--long"])]
NEEDS = ["python3-kazoo", "redis-server"]

KEYED = servers.program_of("tests/Keyed.Application")
ODD_KEY = "名前/with spaces"
# The fields of a CoordJobStatus, and of its runs, that are stored.
LASTING = ("Name", "Key", "Schedule", "TimeZone", "IsPaused", "PausedAt", "PausedBy", "HasFailed")
LASTING_OF_RUNS = ("ScheduledFor", "Attempt", "Outcome", "Error", "Runner", "RequestedBy", "StartedAt", "EndedAt")
YEAR_MS = 365 * 86_400_000


def fetch(server, route):
    """The status and text of an answer of the admin port."""
    try:
        with urllib.request.urlopen(f"http://{zkwire.HOST}:{server.admin_port}{route}", timeout=zkwire.DEADLINE) as got:
            return got.status, got.read().decode()
    except urllib.error.HTTPError as refusal:
        return refusal.code, refusal.read().decode()


def test_data_directories(_):
    """a data directory of each format opens whole, and takes writes"""
    formats = set()
    for release, data, tree in stored("data"):
        formats.add(re.search(r"format\D*(\d+)", (data / "MANIFEST").read_text())[1])
        server = servers.Server("coord", SETTINGS)
        shutil.copytree(data, server.data, dirs_exist_ok=True)
        with server:
            assert tree_of(server) == tree, release
            assert next_entry(server), release
    assert formats >= {"1", "2", "3"}, formats


def test_backups(_):
    """a backup of each format is restored whole"""
    restored = []
    for release, backup, tree in stored("backup"):
        server = servers.Server("coord", SETTINGS)
        coord("backup", "restore", "--from", backup, "--data", server.data)
        with server:
            assert tree_of(server) == tree, release
        restored.append(release)
    assert len(restored) >= 3, restored


def test_dumps(server):
    """a dump of each format is loaded whole"""
    def contents(tree):
        # A dump does not tell null data from empty data.
        return {path: (znode["data"] or "", znode["acl"]) for path, znode in tree.items()}

    loaded = []
    for part in ("dump.jsonl", "dump.tar"):
        for release, dump, tree in stored(part):
            coord("load", dump, "/app", "--servers", server.address, "--auth", "digest:" + SUPER)
            assert contents(tree_of(server)) == contents(tree), (release, part)
            with connected(server) as client:
                client.delete("/app", recursive=True)
            loaded.append(release)
    assert len(loaded) >= 6, loaded


@contextlib.contextmanager
def cluster_of_three(program=("./coord",), data=None):
    """Three silos with `--cluster`, at new addresses, and a server that stands for their namespace."""
    port = servers.free_port(3, among=range(NAMESPACE_PORT, NAMESPACE_PORT + 990))
    silos = servers.silos(3, SETTINGS[:-1])
    with contextlib.ExitStack() as ends:
        for number, silo in enumerate(silos):
            silo.program = program
            silo._extra.append(f"Coord:NamespacePortOffset={port - NAMESPACE_PORT + number}")
            if data:
                shutil.copytree(data / str(number + 1), silo.data, dirs_exist_ok=True)
            ends.enter_context(silo.launched())
        for silo in silos:
            silo.wait_ready()
        yield silos, types.SimpleNamespace(address=",".join(f"{zkwire.HOST}:{port + n}" for n in range(3)))


@suite.long_only
def test_clusters(_):
    """the data of a cluster with a namespace open whole, and take writes"""
    opened = []
    for release, data, _ in stored("cluster"):
        trees = json.loads((data / "trees.json").read_text())
        with cluster_of_three(data=data) as (silos, namespace):
            assert [tree_of(silos[0]), tree_of(namespace)] == trees, release
            assert next_entry(namespace), release
        opened.append(release)
    assert opened


@contextlib.contextmanager
def application(data, program=None):
    """One silo of the sample ClusterDuties. Its `address` is that of its port for clients."""
    address, key, port = f"{zkwire.HOST}:{servers.free_port()}", data.with_suffix(".key"), servers.free_port()
    servers.new_key(key)
    with applications.Sample(duties.SAMPLE, address, key, address, data, port, folder=data.parent,
                             command=program and ["dotnet", program]) as silo:
        silo.address = at(port).address
        yield silo
    key.unlink()


def printed(silo, word):
    return [int(found[1]) for line in list(silo.lines) if (found := re.match(rf"{word} (\d+),", line))]


@suite.long_only
def test_applications(_):
    """an application's singleton and job go on where they had stopped"""
    servers.build(servers.program_of(f"tests/{duties.SAMPLE}"))
    opened = []
    for release, data, _ in stored("application"):
        last = json.loads((data.parent / "duties.json").read_text())
        with application(data) as silo:
            for word in ("count", "tick"):
                silo.await_line(f"^{word} ")
                # The stop may have cut the last step off, before or after its write.
                assert printed(silo, word)[0] - last[word] in (0, 1, 2), (release, word, last, silo.lines)
        opened.append(release)
    assert opened


@suite.long_only
def test_paused_jobs(_):
    """a job that was paused stays paused, keeps its history, and goes on when it is resumed"""
    servers.build(servers.program_of(f"tests/{duties.SAMPLE}"))
    opened = []
    for release, part, _ in stored("paused"):
        last = json.loads((part / "duties.json").read_text())
        with application(part / "data") as silo:
            # The singleton counts twice a second, so the job would have run by then.
            silo.await_line(f"^count {last['count'] + 8},")
            assert not printed(silo, "tick"), (release, silo.lines)
            assert "paused" in jobs(silo).lower(), release
            history = jobs(silo, "--history", "Tick")
            assert "succeeded" in history and "NoAuth" in history, (release, history)
            jobs(silo, "--resume", "Tick")
            silo.await_line("^tick ")
            assert printed(silo, "tick")[0] > last["tick"], (release, last, silo.lines)
        opened.append(release)
    assert opened


def jobs(silo, *words, program=("./coord",)):
    """What `coord jobs` prints. Its exit code tells of the jobs' health, so that is not checked."""
    return subprocess.run([*program, "jobs", *words, "--servers", silo.address], cwd=servers.REPOSITORY,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True).stdout


@contextlib.contextmanager
def owner(kind, connection, **arguments):
    """One silo of an application with `AddCoord` and `GrainStorage`, and its cluster."""
    store = types.SimpleNamespace(kind=kind, connection=connection)
    settings = dict(setting.replace("Coord:", "set:").split("=", 1) for setting in SETTINGS[:-1])
    with databases.Redis() as clustering, \
            store_cluster.Service(store, clustering, service="recorded", **arguments, **settings) as cluster:
        silo = cluster.start()
        cluster.await_each("holding")
        yield cluster, at(silo.client_port)


def take_over(part, kind, connection):
    """The tree is whole. If a singleton and a job were recorded, they go on, with higher tokens."""
    servers.build(store_cluster.PROGRAM)
    has_duties = (part / "duties.json").exists()
    with owner(kind, connection, idle=not has_duties) as (cluster, port):
        require_whole(part, port)
        if has_duties:
            last = json.loads((part / "duties.json").read_text())
            cluster.settle()
            first = {duty: next(fact for fact in cluster.facts if fact.kind == duty) for duty in last}
            # The end may have come between a write and the line that tells of it.
            assert first["singleton"].value - last["singleton"]["value"] in (1, 2), (last, first)
            assert first["job"].value > last["job"]["value"], (last, first)
            assert all(first[duty].token > last[duty]["token"] for duty in last), (last, first)


def test_owners_on_redis(_):
    """the rows of an application's owner that was killed open whole, on Redis"""
    opened = []
    for release, part, _ in stored("owner-redis"):
        with databases.Redis() as redis:
            # Redis listens before it has made its files, and answers afterwards.
            assert redis.ask("PING") == "PONG"
            redis.stop()
            # Redis loads this file in place of its log.
            shutil.copy(part / "dump.rdb", next(redis.folder.glob("appendonlydir/*.base.rdb")))
            redis.start()
            take_over(part, "redis", redis.connection)
        opened.append(release)
    assert len(opened) >= 2, opened


@suite.long_only
def test_owners_on_postgres(_):
    """the rows of an application's owner open whole, on PostgreSQL"""
    opened = []
    for release, part, _ in stored("owner-postgres"):
        with restored(part) as database:
            take_over(part, "postgres", database.connection_string())
        opened.append(release)
    assert len(opened) >= 2, opened


def in_database(database, program=("./coord",)):
    """The program, with its log in PostgreSQL. It is not started."""
    coord("init-db", "--set", database.setting(), program=program)
    silo = servers.Server("coord", [*SETTINGS[:-1], database.setting(), "Coord:Storage=GrainStorage"])
    silo.program = program
    return silo


@suite.long_only
def test_programs_on_postgres(_):
    """the rows of the program with `Storage=GrainStorage` open whole, after init-db"""
    opened = []
    for release, part, _ in stored("program-postgres"):
        with restored(part) as database, in_database(database) as silo:
            require_whole(part, silo)
        opened.append(release)
    assert opened


class Keyed(applications.Process):
    """A replica of tests/Keyed.Application. Its `address` is that of its port for clients."""

    def __init__(self, database, program=KEYED):
        port = servers.free_port()
        self.address = at(port).address
        super().__init__("dotnet", program, f"connection={database.connection_string()}", f"port={servers.free_port()}",
                         f"siloPort={servers.free_port()}", f"Coord:ClientAddress={zkwire.HOST}",
                         f"Coord:ClientPort={port}", *SETTINGS[:-1])

    def ask(self, *command):
        self.await_line("^ready")
        before = len(self.lines)
        self.tell(json.dumps(command))
        return json.loads(self.lines[self.await_line("^answer ", before) - 1].partition(" ")[2])

    def steps(self, name=None):
        """The runs of a job, or the counts of a singleton, by `NAME/KEY`."""
        steps = [json.loads(line.partition(" ")[2]) for line in list(self.lines) if line.startswith("step ")]
        return [step for step in steps if name in (None, step["name"])]

    def await_steps(self, name, count=1):
        return self.wait(lambda: len(self.steps(name)) >= count and self.steps(name), f"{count} steps of {name}")

    def resting_jobs(self):
        """What must not change about the jobs that do not run by themselves."""
        statuses = [self.ask("status"), *(self.ask("status", key) for key in ("globex", "initech", "failing"))]
        return [{field: status[field] for field in LASTING}
                | {"Runs": [{field: run[field] for field in LASTING_OF_RUNS} for run in status["Runs"]]}
                for status in statuses]

    def stop(self):
        self.tell("stop")
        assert self.await_end() == 0, self.tail()


def test_calls(_):
    """the tables of AddCoordPostgres open whole: jobs by key, pauses, histories and singletons' states go on"""
    servers.build(KEYED)
    opened = []
    for release, part, _ in stored("call"):
        recorded = json.loads((part / "work.json").read_text())
        with restored(part) as database, Keyed(database) as replica:
            assert sorted(replica.ask("pollers")) == recorded["pollers"], release
            require_whole(part, replica)
            # The pollers count twice a second, so a job that had lost its pause would have run by then.
            replica.await_steps("poller/acme", 8)
            assert replica.resting_jobs() == recorded["jobs"], (release, replica.resting_jobs(), recorded["jobs"])
            resting = ("Report/", "Invoice/globex", "poller/removed")
            assert not any(map(replica.steps, resting)), (release, replica.tail())
            assert replica.ask("resume") and replica.ask("resume", "globex") and replica.ask("add", "removed")
            for name, last in recorded["steps"].items():
                first = replica.await_steps(name)[0]
                assert first["token"] > last["token"], (release, last, first)
                if name.startswith(("importer", "poller")):
                    # The stop may have come between a write and the line that tells of it.
                    assert first["value"] - last["value"] in (1, 2), (release, last, first)
                else:
                    assert first["value"] > last["value"], (release, last, first)
        opened.append(release)
    assert opened


def record_call(folder, program):
    """Saves the tables of AddCoordPostgres. Each kind of work has one key that goes on, and one that rests."""
    with postgres.Postgres() as database, Keyed(database, program) as replica:
        for key in ("acme", ODD_KEY, "globex"):
            replica.ask("schedule", key, "* * * * * *", "UTC")
        for key in ("initech", "failing"):
            # The fifth Monday of a February does not come before 2044.
            replica.ask("schedule", key, "0 6 * 2 1#5", "Asia/Tokyo")
            suite.eventually(lambda: replica.ask("run", key), f"a run of {key} by hand")
        for key in ("acme", ODD_KEY, "removed"):
            replica.ask("add", key)
        going = ["Report/", "importer/0", *(f"Invoice/{key}" for key in ("acme", ODD_KEY, "globex")),
                 *(f"poller/{key}" for key in ("acme", ODD_KEY, "removed"))]
        for name in going:
            replica.await_steps(name, 4)
        assert replica.ask("pause") and replica.ask("pause", "globex") and replica.ask("remove", "removed")
        record_tree(folder, replica)
        suite.eventually(lambda: all(job["Runs"] and all(run["EndedAt"] for run in job["Runs"])
                                     for job in replica.resting_jobs()), "the last runs to end")
        work = {"jobs": replica.resting_jobs(), "pollers": sorted(replica.ask("pollers"))}
        replica.stop()
        work["steps"] = {name: replica.steps(name)[-1] for name in going}
        (folder / "work.json").write_text(json.dumps(work, indent=1))
        database.save(folder / "database.sql")


def record_cluster(folder, program):
    with cluster_of_three(program) as (silos, namespace):
        coord("namespace", "create", "orders", "--port", NAMESPACE_PORT, "--servers", silos[0].address, "--key",
              silos[0].key, "--timeout", "180s", program=program)
        for server in (silos[0], namespace):
            fill_log(server)
        with connected(namespace) as client:
            client.create("/app/only-here", "grüße".encode())
        folder.mkdir()
        (folder / "trees.json").write_text(json.dumps([tree_of(silos[0]), tree_of(namespace)], indent=1))
        for silo in silos:
            silo.stop()
        for number, silo in enumerate(silos, 1):
            shutil.copytree(silo.data, folder / str(number), ignore=shutil.ignore_patterns("admin-token*"))


def record_application(folder, program):
    with application(folder, program) as silo:
        silo.await_line("^count 10,")
        silo.await_line("^tick ", len(silo.lines))
        silo.stop()
    (folder.parent / "duties.json").write_text(json.dumps({w: printed(silo, w)[-1] for w in ("count", "tick")}))


def record_paused(folder, sample, program):
    """Saves an application whose job has failed, has succeeded since, and is paused."""
    folder.mkdir()
    with application(folder / "data", sample) as silo:
        silo.await_line("^tick ", silo.await_line("^tick "))
        with contextlib.closing(KazooClient(silo.address, timeout=zkwire.DEADLINE)) as client:
            client.start(zkwire.DEADLINE)
            suite.eventually(lambda: client.exists("/samples/ticks"), "the first tick")
            client.set_acls("/samples/ticks", [*READ_ACL_UNSAFE, make_digest_acl(*SUPER.split(":"), all=True)])
            suite.eventually(lambda: b"retrying" in client.get("/scheduled-jobs/Tick")[0], "a run to fail")
            client.add_auth("digest", SUPER)
            client.set_acls("/samples/ticks", OPEN_ACL_UNSAFE)
            silo.await_line("^tick ", silo.await_line("^tick ", len(silo.lines)))
            jobs(silo, "--pause", "Tick", program=program)
            suite.eventually(lambda: b'"running"' not in client.get("/scheduled-jobs/Tick")[0], "the last run to end")
            znodes, paths = {}, ["/scheduled-jobs", *(f"/{name}" for name in client.get_children("/") if name not in (
                "scheduled-jobs", "zookeeper", "samples"))]
            for path in paths:
                znodes[path] = (client.get(path)[0] or b"").decode(errors="replace")
                paths += [f"{path}/{name}" for name in sorted(client.get_children(path))]
            client.stop()
        silo.stop()
    (folder / "znodes.json").write_text(json.dumps(znodes, indent=1))
    (folder / "duties.json").write_text(json.dumps({w: printed(silo, w)[-1] for w in ("count", "tick")}))


def record_tree(folder, server):
    """Fills a log in a store, so that it has a snapshot and entries after it."""
    fill_kinds(server)
    with connected(server) as client:
        for _ in range(40):
            client.set("/app/null", bytes(500_000))
        client.set("/app/null", None)
    fill_log(server)
    folder.mkdir()
    (folder / "trees.json").write_text(json.dumps([tree_of(server)], indent=1))


def record_owner(folder, store, end):
    with owner(store.kind, store.connection) as (cluster, port):
        record_tree(folder, port)
        cluster.settle()
        end(cluster, *cluster.silos)
    last = {fact.kind: fact for fact in cluster.facts}
    (folder / "duties.json").write_text(json.dumps(
        {duty: {"value": last[duty].value, "token": last[duty].token} for duty in ("singleton", "job")}))


def record_stores(folder, program):
    with databases.Redis() as redis:
        record_owner(folder / "owner-redis", redis, store_cluster.Service.kill)
        redis.ask("SAVE")
        shutil.copy(redis.folder / "dump.rdb", folder / "owner-redis")
    with databases.Postgres() as database:
        record_owner(folder / "owner-postgres", database, store_cluster.Service.stop)
        database.save(folder / "owner-postgres/database.sql")
    with postgres.Postgres() as database:
        with in_database(database, program) as silo:
            record_tree(folder / "program-postgres", silo)
            silo.stop()
        database.save(folder / "program-postgres/database.sql")


def fill_kinds(server):
    """Writes one of each kind of znode."""
    with connected(server) as client:
        client.create("/app/text", "grüße 日本".encode(), makepath=True)
        client.create("/app/名前 with spaces", bytes(range(256)))
        client.create("/app/null", None)
        client.create("/app/secret", b"s", acl=[make_digest_acl("ann", "pw", read=True, admin=True)])
        wire = zkwire.Client(int(server.address.rpartition(":")[2]))
        wire.must(zkwire.create_container("/app/container"))
        wire.must(zkwire.create("/app/container/child"))
        wire.must(zkwire.create_ttl("/app/ttl", b"t", 30 * YEAR_MS))
        wire.close()


def fill_snapshot(server):
    """Writes one of each kind of znode, then so much that the silo takes snapshots and reuses its old files."""
    fill_kinds(server)
    with connected(server) as client:
        while (server.data / "log-000000000008.wal").exists() or client.exists("/app/null").version < 100:
            client.set("/app/null", bytes(500_000))
        client.set("/app/null", None)


def fill_log(server):
    """Writes what only the log will hold."""
    with connected(server) as client:
        for _ in range(5):
            client.create("/app/queue/entry-", b"job", sequence=True, makepath=True)
        both = client.transaction()
        both.delete("/app/queue/entry-0000000000")
        both.set_data("/app/queue", b"one taken")
        both.commit()
        for done in [client.create_async(f"/app/burst-{number}", b"%d" % number) for number in range(50)]:
            done.get()


def record(name, checkout):
    """Adds a release to tests/released."""
    def built(path):
        return checkout / path.relative_to(servers.REPOSITORY)

    program = ["dotnet", str(checkout / "silo-host/bin/Release/net11.0/Orleans.Coord.SiloHost.dll")]
    sample = built(servers.program_of(f"tests/{duties.SAMPLE}"))
    store_cluster.PROGRAM = built(store_cluster.PROGRAM)
    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(temporary)
        extra = [f"Coord:SegmentBytes={3 << 20}", f"Coord:SnapshotLogBytes={1 << 20}"]
        first = servers.Server("coord", SETTINGS + extra)
        first.program = program
        with first:
            fill_snapshot(first)
            first.stop()
            shutil.copytree(first.data, folder / "data")
        (folder / "backup").mkdir()
        extra += [f"Coord:Backup:To={folder / 'backup'}", "Coord:Backup:IntervalMs=100"]
        server = servers.Server("coord", SETTINGS + extra)
        server.program = program
        server.data.rmdir()
        shutil.move(folder / "data", server.data)
        with server:
            fill_log(server)
            (folder / "tree.json").write_text(json.dumps(tree_of(server), indent=1))
            for dump in ("dump.jsonl", "dump.tar"):
                coord("dump", "/app", "-o", folder / dump, "--servers", server.address, "--auth", "digest:" + SUPER,
                      program=program)
            with connected(server) as client:
                newest = client.exists("/app").pzxid
            suite.eventually(lambda: float(re.search(
                r"^coord_backup_zxid\S* (\S+)", fetch(server, "/metrics")[1], re.MULTILINE)[1]) >= newest, "backup")
            server.stop()
            shutil.copytree(server.data, folder / "data", ignore=shutil.ignore_patterns("admin-token*"))
        record_cluster(folder / "cluster", program)
        record_application(folder / "application", sample)
        record_paused(folder / "paused", sample, program)
        record_stores(folder, program)
        record_call(folder / "call", built(KEYED))
        with tarfile.open(RELEASED / f"{name}.tar.gz", "w:gz") as archive:
            for part in sorted(folder.iterdir()):
                archive.add(part, part.name)


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--long", action="store_true", help="also the data of clusters and applications")
    parser.add_argument("--record", metavar="NAME")
    parser.add_argument("--checkout", type=Path, default=servers.REPOSITORY, help="the release to record")
    options = parser.parse_args()
    # kazoo warns of each attempt to connect while a silo starts.
    logging.getLogger("kazoo").setLevel(logging.ERROR)
    if options.record:
        return record(options.record, options.checkout.resolve())
    report = suite.Report("compatibility")
    with servers.Server("coord", SETTINGS) as server:
        suite.run_tests(report, options.match, suite.tests_of(sys.modules[__name__], options.long), server)
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
