"""Opens the records of tests/released, and compares their trees."""

import contextlib
import json
import subprocess
import tarfile
import tempfile
import types
import unittest
from pathlib import Path

from kazoo.client import KazooClient
from kazoo.security import make_digest_acl_credential

from lab import postgres, servers, zkwire

RELEASED = servers.REPOSITORY / "tests/released"
SUPER = "super:secret"
SETTINGS = [f"Coord:SuperDigest={make_digest_acl_credential(*SUPER.split(':'))}", "Coord:ExtendedTypes=true",
            "Coord:FourLetterWords=*", servers.WITHOUT_ORLEANS]
# Namespaces keep their ports, so those of the records are reached with an offset.
NAMESPACE_PORT = 9000


def coord(*words, program=("./coord",)):
    done = subprocess.run([*program, *map(str, words)], cwd=servers.REPOSITORY, stdin=subprocess.DEVNULL,
                          capture_output=True, text=True)
    assert done.returncode == 0, (words, done.stdout, done.stderr)
    return done.stdout


@contextlib.contextmanager
def connected(server):
    """A client whose `retry` repeats a call if the connection is lost.

    A namespace's port closes its connections once after a start, when the silo's own member has caught up.
    """
    client = KazooClient(server.address, timeout=zkwire.DEADLINE, auth_data=[("digest", SUPER)],
                         command_retry={"max_tries": -1, "max_delay": 1, "deadline": zkwire.DEADLINE})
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
            data, stat = client.retry(client.get, path)
            tree[path] = {"data": None if data is None else data.hex(), "stat": list(stat),
                          "acl": [[acl.perms, *acl.id] for acl in client.retry(client.get_acls, path)[0]]}
            paths += [f"{path}/{name}" for name in sorted(client.retry(client.get_children, path))]
    return tree


def next_entry(server):
    """Creates the sixth entry of the recorded queue, and returns its stat."""
    def create():
        # A write whose reply was lost may have happened.
        if not client.exists(path):
            assert client.create("/app/queue/entry-", sequence=True) == path
        return client.exists(path)

    path = "/app/queue/entry-0000000005"
    with connected(server) as client:
        return client.retry(create)


@contextlib.contextmanager
def unpacked(archive, part=""):
    """The whole archive, or one part and the JSON files beside it."""
    with tempfile.TemporaryDirectory() as folder, tarfile.open(archive) as files:
        files.extractall(folder, (file for file in files if file.name.startswith(part) or file.name.endswith(".json")
                                  and "/" not in file.name))
        yield Path(folder), json.loads((Path(folder) / "tree.json").read_text())


def stored(part):
    """For each release that could store this part: its name, the part, and the tree that it holds."""
    for archive in sorted(RELEASED.glob("*.tar.gz")):
        with unpacked(archive, part) as (folder, tree):
            if (folder / part).exists():
                yield archive.name.split(".")[0], folder / part, tree


def at(*ports):
    return types.SimpleNamespace(address=",".join(f"{zkwire.HOST}:{port}" for port in ports))


def require_whole(part, *trees):
    """The default tree, and the namespace if there is one, are as they were recorded, and take writes."""
    for served, recorded in zip(trees, json.loads((part / "trees.json").read_text()), strict=True):
        assert tree_of(served) == recorded
        newest = max(znode["stat"][1] for znode in recorded.values())
        assert next_entry(served).czxid > newest, "a fencing token went back"


@contextlib.contextmanager
def restored(part):
    if lacking := postgres.missing("coord"):
        raise unittest.SkipTest(lacking)
    with postgres.Postgres() as database:
        database.load(part / "database.sql")
        yield database
