#!/usr/bin/python3
"""What a release stored opens whole. tests/released has the records, and removed_ways.py tests more of them.

For a new release, `--record NAME` saves its data as NAME.tar.gz. That takes the sample ClusterDuties too, which must
be built.
"""

import base64
import contextlib
import json
import os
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
from kazoo.security import make_digest_acl, make_digest_acl_credential

import duties
import samples
import servers
import suite
import zkwire

RELEASED = servers.REPOSITORY / "tests/released"
SUPER = "super:secret"
SETTINGS = [f"Coord:SuperDigest={make_digest_acl_credential(*SUPER.split(':'))}", "Coord:ExtendedTypes=true",
            "Coord:FourLetterWords=*", servers.WITHOUT_ORLEANS]
YEAR_MS = 365 * 86_400_000
# Namespaces keep their ports, so those of the records are reached with an offset.
NAMESPACE_PORT = 9000


def coord(*words, program=("./coord",)):
    done = subprocess.run([*program, *map(str, words)], cwd=servers.REPOSITORY, stdin=subprocess.DEVNULL,
                          capture_output=True, text=True)
    assert done.returncode == 0, (words, done.stdout, done.stderr)
    return done.stdout


def fetch(server, route):
    """The status and text of an answer of the admin port."""
    try:
        with urllib.request.urlopen(f"http://{zkwire.HOST}:{server.admin_port}{route}", timeout=zkwire.DEADLINE) as got:
            return got.status, got.read().decode()
    except urllib.error.HTTPError as refusal:
        return refusal.code, refusal.read().decode()


@contextlib.contextmanager
def connected(server):
    client = KazooClient(server.address, timeout=zkwire.DEADLINE, auth_data=[("digest", SUPER)])
    client.start(zkwire.DEADLINE)
    try:
        yield client
    finally:
        client.stop()
        client.close()


def tree_of(server):
    """Each znode below /app with its data, ACL and stat."""
    tree, paths = {}, ["/app"]
    with connected(server) as client:
        for path in paths:
            data, stat = client.get(path)
            tree[path] = {"data": None if data is None else data.hex(), "stat": list(stat),
                          "acl": [[acl.perms, *acl.id] for acl in client.get_acls(path)[0]]}
            paths += [f"{path}/{name}" for name in sorted(client.get_children(path))]
    return tree


@contextlib.contextmanager
def unpacked(archive):
    with tempfile.TemporaryDirectory() as folder, tarfile.open(archive) as files:
        files.extractall(folder)
        yield Path(folder), json.loads((Path(folder) / "tree.json").read_text())


def stored(part):
    """For each release that could store this part: its name, the part, and the tree that it holds."""
    for archive in sorted(RELEASED.glob("*.tar.gz")):
        with unpacked(archive) as (folder, tree):
            if (folder / part).exists():
                yield archive.name.split(".")[0], folder / part, tree


def test_data_directories(_):
    """a data directory of each format opens whole, and takes writes"""
    formats = set()
    for release, data, tree in stored("data"):
        formats.add(re.search(r"format\D*(\d+)", (data / "MANIFEST").read_text())[1])
        server = servers.Server("coord", SETTINGS)
        shutil.copytree(data, server.data, dirs_exist_ok=True)
        with server:
            assert tree_of(server) == tree, release
            with connected(server) as client:
                assert client.create("/app/queue/entry-", sequence=True) == "/app/queue/entry-0000000005", release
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
            with connected(namespace) as client:
                assert client.create("/app/queue/entry-", sequence=True) == "/app/queue/entry-0000000005", release
        opened.append(release)
    assert opened


@contextlib.contextmanager
def application(data, program=None):
    """One silo of the sample ClusterDuties."""
    address, key = f"{zkwire.HOST}:{servers.free_port()}", data.with_suffix(".key")
    key.touch(0o600)
    key.write_bytes(base64.b64encode(os.urandom(32)))
    with samples.Sample(duties.SAMPLE, address, key, address, data, servers.free_port(), folder=data.parent,
                        command=program and ["dotnet", program]) as silo:
        yield silo
    key.unlink()


def printed(silo, word):
    return [int(found[1]) for line in list(silo.lines) if (found := re.match(rf"{word} (\d+),", line))]


@suite.long_only
def test_applications(_):
    """an application's singleton and job go on where they had stopped"""
    servers.build(servers.program_of(f"samples/{duties.SAMPLE}"))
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


def fill_snapshot(server):
    """Writes one of each kind of znode, then so much that the silo takes snapshots and reuses its old files."""
    with connected(server) as client:
        client.create("/app/text", "grüße 日本".encode(), makepath=True)
        client.create("/app/名前 with spaces", bytes(range(256)))
        client.create("/app/null", None)
        client.create("/app/secret", b"s", acl=[make_digest_acl("ann", "pw", read=True, admin=True)])
        wire = zkwire.Client(server.port)
        wire.must(zkwire.create_container("/app/container"))
        wire.must(zkwire.create("/app/container/child"))
        wire.must(zkwire.create_ttl("/app/ttl", b"t", 30 * YEAR_MS))
        wire.close()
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


def record(name, program):
    """Adds a release to tests/released."""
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
        checkout = Path(program[0]).resolve().parent
        record_application(folder / "application", checkout / servers.program_of(
            f"samples/{duties.SAMPLE}").relative_to(servers.REPOSITORY))
        with tarfile.open(RELEASED / f"{name}.tar.gz", "w:gz") as archive:
            for part in sorted(folder.iterdir()):
                archive.add(part, part.name)


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--long", action="store_true", help="also the data of clusters and applications")
    parser.add_argument("--record", metavar="NAME")
    parser.add_argument("--program", default="./coord", help="the program to record")
    options = parser.parse_args()
    if options.record:
        return record(options.record, [options.program])
    report = suite.Report("compatibility")
    with servers.Server("coord", SETTINGS) as server:
        suite.run_tests(report, options.match, suite.tests_of(sys.modules[__name__], options.long), server)
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
