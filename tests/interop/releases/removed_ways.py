"""The data of each way in which 0.4.0 ran open whole. Where a way is gone, a test follows the changelog's step for it.

tests/released has the records.
"""

import base64
import contextlib
import logging
import os
import re
import shutil
import sys
import tempfile
from pathlib import Path

from lab import applications, databases, ensemble, postgres, servers, suite, zkwire
from lab.scenarios import records
from lab.scenarios.records import NAMESPACE_PORT, at, require_whole, restored, tree_of

SUITES = [suite.Suite("removed-ways", part="operations", minutes=30, short=True, long_options=["--long"])]
NEEDS = ["python3-kazoo", "redis-server"]

ARCHIVE = records.RELEASED / "d314b170.tar.gz"
SETTINGS = [*records.SETTINGS[:-1], servers.PATIENT_ELECTIONS, servers.LONG_SESSIONS]
KEY = base64.b64encode(os.urandom(32))


def step(heading):
    """The text of one step of the changelog."""
    text = (servers.REPOSITORY / "CHANGELOG.md").read_text()
    return re.search(rf"^#+ {re.escape(heading)}\n(.*?)^#", text, re.DOTALL | re.MULTILINE)[1]


def without_removed(settings, text):
    """The settings that stay after a step."""
    removed = re.findall(r"`(\w+)`", re.search(r"Remove the settings (.*?)\.", text, re.DOTALL)[1])
    return [setting for setting in settings if re.match(r"Coord:(\w+)", setting)[1] not in removed]


def on_this_machine(members, addresses):
    """A list of the changelog, with as many entries as there are addresses."""
    return ",".join(entry.replace(host, address) for entry, host, address in zip(
        members.split(","), ("a.example", "b.example", "c.example"), addresses))


def write_key(file, key):
    file.touch(0o600)
    file.write_bytes(key)


def free_namespace_port(recorded=NAMESPACE_PORT):
    """A free port for the recorded namespace, and two more, with the offset that leads there."""
    port = servers.free_port(3, among=range(recorded, recorded + 990))
    return port, port - recorded


def refusal(silo):
    """What a silo says that must not start."""
    with silo.launched():
        suite.eventually(lambda: not silo.running or "\nready " in silo.log.read_text(), "its answer")
        assert not silo.running, f"it serves: {silo.log_tail()}"
        return silo.log_tail()


def with_data(silo, folder):
    shutil.copytree(folder, silo.data, dirs_exist_ok=True)
    return silo


def test_lone(records):
    """a lone `coord up` needs no step"""
    port, offset = free_namespace_port()
    with with_data(servers.Server("coord", [*SETTINGS, f"Coord:NamespacePortOffset={offset}"]),
                   records / "lone/data") as silo:
        require_whole(records / "lone", silo, at(port))


@suite.long_only
def test_nodes(records):
    """`--nodes 3` needs no step, on either host"""
    with ensemble.Ensemble(SETTINGS, "standalone", data=records / "nodes-standalone/data") as group:
        require_whole(records / "nodes-standalone", group)
    port, offset = free_namespace_port(int((records / "nodes/namespace-port").read_text()))
    with ensemble.Ensemble([*SETTINGS, f"Coord:NamespacePortOffset={offset}"], data=records / "nodes/data") as group:
        require_whole(records / "nodes", group, at(port))


@suite.long_only
def test_members(records):
    """`Members` needs no step"""
    silos = servers.with_members(3, SETTINGS)
    with servers.running([with_data(silo, records / f"members/{number}") for number, silo in enumerate(silos, 1)]):
        require_whole(records / "members", silos[0])


def test_voters(records):
    """`Voters` is refused. With `--cluster`, the same ids and the same directories, the silos go on"""
    text = step("Silos with `Voters`")
    listed, allowed = re.search(r"coord up --cluster (\S+) --key ensemble.key --allow (\S+)\n", text).groups()
    addresses = [f"{zkwire.HOST}:{servers.free_port()}" for _ in range(3)]
    port, offset = free_namespace_port()
    silos = []
    for number, address in enumerate(addresses):
        old = [*SETTINGS, f"Coord:ReplicaId={number + 1}", "Coord:Voters=1,2,3", "Coord:RemoveObserversAfterMs=60000",
               f"Coord:Database=Host={zkwire.HOST};Port={servers.free_port()}",
               f"Coord:NamespacePortOffset={offset + number}"]
        if number == 0:
            assert "no longer exists" in refusal(with_data(servers.Server("coord", old), records / "voters/1"))
        silos.append(servers.Server("coord", [
            *without_removed(old, text), f"Coord:Cluster={on_this_machine(listed, addresses)}",
            f"Coord:MemberAddress={address}", f"Coord:AllowAnonymous={allowed}"]))
        write_key(silos[-1].key, KEY)
    with servers.running([with_data(silo, records / f"voters/{number}") for number, silo in enumerate(silos, 1)]):
        require_whole(records / "voters", silos[0], at(port, port + 1, port + 2))


def keep_clustering(part, count):
    """The directories of `AddCoord`, in an application that calls `UseCoordCluster` and keeps its clustering."""
    program = servers.program_of("tests/Moving.Application")
    servers.build(program)
    port, offset = free_namespace_port()
    members = [f"{zkwire.HOST}:{servers.free_port()}" for _ in range(count)]
    ports = [servers.free_port() for _ in members]
    told = dict(re.findall(r'cluster\.(\w+) = "?(.*?)"?;', step("`AddCoord` with a data directory")))
    told["Members"] = on_this_machine(told["Members"], members)
    with databases.Redis() as redis, tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as ends:
        silos = []
        for number, member in enumerate(members):
            home = Path(folder) / str(number)
            told["DataDirectory"] = shutil.copytree(part / str(number + 1), home / "data")
            write_key(home / "ensemble.key", KEY)
            silos.append(ends.enter_context(applications.Sample(
                "", f"--redis={redis.connection}", f"--port={servers.free_port()}",
                f"--urls=http://{zkwire.HOST}:{servers.free_port()}",
                *(f"--Cluster:{name}={value}" for name, value in told.items()), f"--Cluster:Address={member}",
                f"--Cluster:ClientPort={ports[number]}", f"--Cluster:Settings:NamespaceMemoryBytes={512 << 20}",
                f"--Cluster:Settings:NamespacePortOffset={offset + number}",
                *(setting.replace("Coord:", "--Cluster:Settings:") for setting in SETTINGS),
                command=["dotnet", program], folder=home)))
        try:
            require_whole(part, at(*ports), at(*range(port, port + count)))
        except Exception as failure:
            raise AssertionError([silo.lines[-8:] for silo in silos]) from failure
        assert "default" in redis.ask("KEYS", "*"), "Orleans' table is not in the application's Redis"


@suite.long_only
def test_add_coord(records):
    """the directories of `AddCoord` open with `UseCoordCluster` and `KeepClustering`, of three silos and of one"""
    keep_clustering(records / "add-coord", 3)
    keep_clustering(records / "add-coord-alone", 1)


def move_replicas(part, before=lambda *_: None):
    """Returns what init-db has said."""
    with restored(part) as database:
        text = step("Replicas in PostgreSQL")
        stored = without_removed([database.setting(), "Coord:Storage=GrainStorage", "Coord:Voters=1,2,3",
                                  "Coord:ReplicaId=2", "Coord:LinkPort=2888"], text)
        init = [re.search(r"Run `coord (\S+)` once", text)[1],
                *(word for setting in stored for word in ("--set", setting))]
        assert "run coord init-db once" in refusal(servers.Server("coord", stored))
        before(database, init)
        code, said = postgres.coord(*init)
        assert code == 0, said
        with with_data(servers.Server("coord", [*stored, *records.SETTINGS[:-1]]), part / "1") as silo:
            require_whole(part, silo)
            tree = tree_of(silo)
            # It runs at each start of a pod.
            code, again = postgres.coord(*init)
            assert code == 0 and "moved" not in again, again
            database.query(re.search(r"`(DELETE .*?)`", text)[1])
            silo.kill()
            silo.start()
            assert tree_of(silo) == tree
        return said


def test_replicas(records):
    """`Storage=GrainStorage` is refused until init-db has moved the newest of three replicas to an owner's log"""
    def refused_attempts(database, init):
        database.query("UPDATE coord_silo SET alive = now()")
        code, said = postgres.coord(*init)
        assert code == 1 and "still runs" in said, said
        database.query("UPDATE coord_silo SET alive = now() - interval '1 minute'")
        hide = "UPDATE coord_record SET key = reverse(key) WHERE key ~ '^3/[0-9]|[0-9]/3$'"
        database.query(hide)
        code, said = postgres.coord(*init)
        assert code == 1 and "Replica 3 cannot be read" in said, said
        database.query(hide)

    said = move_replicas(records / "replicas", refused_attempts)
    assert "the newest of 3" in said and "replica 1," not in said, said


@suite.long_only
def test_replica_alone(records):
    """the same with the replica of a single silo"""
    assert "the newest of 1" in move_replicas(records / "replica-alone")


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--long", action="store_true", help="all ways")
    options = parser.parse_args()
    # kazoo warns of each attempt to connect while a silo starts.
    logging.getLogger("kazoo").setLevel(logging.ERROR)
    report = suite.Report("removed-ways")
    with records.unpacked(ARCHIVE) as (folder, _):
        suite.run_tests(report, options.match, suite.tests_of(sys.modules[__name__], options.long), folder)
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
