"""A real ZooKeeper with all kinds of znodes, and the comparison of its tree with an imported one."""

import os
import subprocess

from kazoo.client import KazooClient
from kazoo.exceptions import NoNodeError
from kazoo.security import OPEN_ACL_UNSAFE, make_acl, make_digest_acl

from lab import servers, zkwire

SUPER = "super:D/InIHSb7yEEbrWz8b9l71RjZJU="  # whose password is `test`


class Source:
    """A real ZooKeeper with all kinds of znodes, and its answers about them."""

    def __init__(self, server):
        self.server = server
        self._fill()
        self.znodes = read_all(server.port)

    def _fill(self):
        client = KazooClient(self.server.address)
        client.start(timeout=zkwire.DEADLINE)
        client.create("/app", b"root of the application")
        client.create("/app/null", None)
        client.create("/app/empty", b"")
        client.create("/app/binary", bytes(range(256)) * 40)
        client.create("/app/ümlaut €", b"utf-8")
        client.create("/app/read-only", b"x", acl=[make_acl("world", "anyone", read=True)])
        client.create("/app/secret", b"hidden", acl=[make_digest_acl("bob", "pw", all=True)])
        # Everyone may read it, and is shown a list without bob's digest.
        client.create("/app/masked", b"x", acl=[make_acl("world", "anyone", read=True),
                                                make_digest_acl("bob", "pw", all=True)])
        for number in range(3):
            client.set("/app", b"version %d" % number)
            client.create("/app/s-", b"", sequence=True)
        client.delete("/app/s-0000000008")
        client.set_acls("/app/empty", OPEN_ACL_UNSAFE)
        client.create("/app/ephemeral", b"", ephemeral=True)
        wire = zkwire.Client(self.server.port)
        wire.must(zkwire.create_container("/app/box", b"a container"))
        wire.must(zkwire.create("/app/box/inside", b""))
        wire.must(zkwire.create_ttl("/app/short", b"for a while", 3_600_000))
        wire.close()
        deep = ""
        for number in range(30):
            deep += f"/d{number}"
            client.create(deep, b"%d" % number)
        requests = [client.create_async(f"/app/empty/{number:04}", os.urandom(20)) for number in range(2000)]
        for request in requests:
            request.get(zkwire.DEADLINE)
        transaction = client.transaction()
        transaction.create("/in-multi", b"1")
        transaction.set_data("/app/null", b"no longer")
        transaction.delete("/app/empty/0000")
        assert not [result for result in transaction.commit() if isinstance(result, Exception)]
        failed = client.transaction()
        failed.create("/never", b"")
        failed.check("/app", 99)
        failed.commit()
        self.client = client

    def close(self):
        self.client.stop()
        self.client.close()


def is_session(owner):
    """An ephemeral znode's owner; ZooKeeper has containers and times to live in the same field."""
    return owner != 0 and owner != -(1 << 63) and (owner >> 40) & 0xFFFFFF != 0xFF0000


def read_all(port, auth=(("digest", "super:test"),), top="/"):
    """All znodes from `top` on but ephemeral ones: path to data, stat and list."""
    client = KazooClient(f"{zkwire.HOST}:{port}", auth_data=list(auth))
    client.start(timeout=zkwire.DEADLINE)
    found, waiting = {}, [top]
    while waiting:
        asked = [(path, client.get_async(path), client.get_acls_async(path), client.get_children_async(path))
                 for path in waiting[:500]]
        del waiting[:500]
        for path, *answers in asked:
            try:
                (data, stat), (acls, _), children = [answer.get(zkwire.DEADLINE) for answer in answers]
            except NoNodeError:
                continue  # an ephemeral one whose session has just ended
            if path == "/zookeeper/config" or is_session(stat.ephemeralOwner):
                continue
            # Children that are left behind are no longer counted.
            shown = stat._replace(cversion=(stat.cversion + stat.numChildren) // 2, numChildren=0, ephemeralOwner=0)
            found[path] = data, shown, sorted((acl.perms, acl.id.scheme, acl.id.id) for acl in acls)
            waiting += [f"{path.rstrip('/')}/{child}" for child in children]
    client.stop()
    client.close()
    return found


def run(*options, expect=0, **environment):
    finished = subprocess.run(["./coord", *options], cwd=servers.REPOSITORY, text=True, timeout=900,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env={**os.environ, **environment})
    assert finished.returncode == expect, finished.stdout
    return finished.stdout


def compare(source, target):
    """The same for a target that runs."""
    ours = read_all(target.port)
    if "/zookeeper/orleans" in ours:
        # The silos of a cluster add their own znodes, which also changes the stat of /zookeeper.
        ours = {path: znode for path, znode in ours.items() if not path.startswith("/zookeeper/orleans")}
        data, stat, acl = ours["/zookeeper"]
        ours["/zookeeper"] = data, stat._replace(cversion=stat.cversion - 1, pzxid=0), acl
    different = sorted(path for path in source.znodes.keys() | ours.keys()
                       if source.znodes.get(path) != ours.get(path))
    assert not different, [(path, source.znodes.get(path), ours.get(path)) for path in different[:3]]
    newest = max(stat.pzxid for _, stat, _ in source.znodes.values())
    # A client that has seen the newest zxid of the source is served.
    client = zkwire.Client(target.port, last_zxid=newest)
    assert client.call(zkwire.create("/app/s-", b"", 2)).zxid > newest
    client.close()
    return f"{len(ours)} znodes"
