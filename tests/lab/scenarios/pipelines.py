"""A session that keeps many writes under way through a crash, and then checks what became of them."""

import random

from lab import zkwire
from lab.zkwire import EPHEMERAL, NO_NODE, OK, Client, Disconnected

COUNTERS = 8
DEPTH = 64
# Sessions must outlive the restart, however long a busy machine takes for it.
SESSION_MS = 40000
READS_AT_ONCE = 1000


class Counter:
    """A node that is set again and again; its version is the number of the last set."""

    def __init__(self, path):
        self.path = path
        self.sent = 0
        self.acknowledged = 0

    def value(self, version):
        return f"{self.path} {version}".encode()


class Leaf:
    """A node that is created once and perhaps deleted."""

    def __init__(self, path):
        self.path = path
        self.data = f"data of {path}".encode()
        self.created = self.delete_sent = self.deleted = False


class Writer:
    """One session that keeps many writes under way, and remembers which were acknowledged."""

    def __init__(self, port, number, seed):
        self._port = port
        self._choose = random.Random(f"{seed}/{number}")
        self._folder = f"/writer-{number}"
        self._ephemeral = f"{self._folder}/alive"
        self.counters = [Counter(f"{self._folder}/counter-{n}") for n in range(COUNTERS)]
        self.leaves = []
        self._verified_leaves = 0
        self.acknowledged = 0
        self.failure = None
        self.client = Client(port, SESSION_MS)
        self.client.must(zkwire.create(self._folder))
        self.client.must(zkwire.create(self._ephemeral, b"", EPHEMERAL))
        for counter in self.counters:
            self.client.must(zkwire.create(counter.path, counter.value(0)))

    def write_until_disconnected(self):
        under_way = {}
        try:
            while True:
                requests, notes = zip(*(self._next_write() for _ in range(DEPTH - len(under_way))))
                under_way.update(enumerate(notes, self.client.encoded_xid + 1))
                try:
                    self.client.send(*requests)
                except Disconnected:
                    pass  # what the server answered before the crash is still to be read, and counts
                for _ in range(DEPTH // 2):
                    self._acknowledge(under_way)
        except Disconnected:
            pass
        except Exception as failure:
            self.failure = failure

    def reattach(self):
        """Resumes the session in a new connection and looks at its ephemeral."""
        session = self.client.session
        self.client.abort()
        self.client = Client(self._port, SESSION_MS, session, self.client.last_zxid)
        assert self.client.session == session
        stat = zkwire.read_stat(self.client.must(zkwire.exists(self._ephemeral)))
        assert stat.ephemeral_owner == session[0]

    def verify(self, leaves):
        """Compares the counters and these leaves with what was sent and acknowledged."""
        for counter, reply in self._read_all(self.counters):
            assert reply.error == OK, f"{counter.path}: {reply.error}"
            data, stat = zkwire.read_data(reply.body)
            assert counter.acknowledged <= stat.version <= counter.sent, \
                f"{counter.path}: version {stat.version}, acknowledged {counter.acknowledged}, sent {counter.sent}"
            assert data == counter.value(stat.version), f"{counter.path}: {data} at version {stat.version}"
            counter.sent = counter.acknowledged = stat.version
        for leaf, reply in self._read_all(leaves):
            if reply.error == OK:
                assert not leaf.deleted, f"{leaf.path} is back: its deletion was acknowledged"
                assert zkwire.read_data(reply.body)[0] == leaf.data, leaf.path
                leaf.created = True
            else:
                assert reply.error == NO_NODE, f"{leaf.path}: {reply.error}"
                assert leaf.delete_sent or not leaf.created, f"{leaf.path} is gone: its creation was acknowledged"
                leaf.delete_sent = leaf.deleted = True

    def verify_new_leaves(self):
        """As `verify`, of the leaves added since the last time: all of them each time would take too long."""
        self.verify(self.leaves[self._verified_leaves:])
        self._verified_leaves = len(self.leaves)

    def _read_all(self, nodes):
        for start in range(0, len(nodes), READS_AT_ONCE):
            batch = nodes[start:start + READS_AT_ONCE]
            self.client.send(*(zkwire.get(node.path) for node in batch))
            for node in batch:
                yield node, self.client.receive_reply()

    def _next_write(self):
        """A request, and what to note when it is acknowledged."""
        kind = self._choose.random()
        if kind < 0.6:
            counter = self._choose.choice(self.counters)
            counter.sent += 1
            return zkwire.put(counter.path, counter.value(counter.sent)), (counter, "acknowledged", counter.sent)
        if kind < 0.7 and self.leaves and not (leaf := self._choose.choice(self.leaves)).delete_sent:
            leaf.delete_sent = True
            return zkwire.delete(leaf.path), (leaf, "deleted", True)
        leaf = Leaf(f"{self._folder}/leaf-{len(self.leaves)}")
        self.leaves.append(leaf)
        return zkwire.create(leaf.path, leaf.data), (leaf, "created", True)

    def _acknowledge(self, under_way):
        reply = self.client.receive_reply()
        node, field, value = under_way.pop(reply.xid)
        assert reply.error == OK, f"{node.path}: {reply.error}"
        setattr(node, field, value)
        self.acknowledged += 1
