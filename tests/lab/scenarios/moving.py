"""Writers for tests that migrate a ZooKeeper. They record the acknowledged writes."""

import os
import threading

from kazoo.client import KazooClient
from kazoo.exceptions import ConnectionLoss, KazooException, NoNodeError, NodeExistsError, SessionExpiredError
from kazoo.handlers.threading import KazooTimeoutError
from kazoo.security import make_digest_acl

from lab import suite, zkwire

LOST = (ConnectionLoss, SessionExpiredError, KazooTimeoutError)


class Writer:
    """A client that increments a counter in a znode, and creates and deletes others, until it is stopped."""

    def __init__(self, address, number, pause):
        self.path = f"/writers/{number}"
        self.counted = self.attempted = -1
        self.created = set()
        self.uncertain = set()
        self.states = []
        self._client = KazooClient(address, timeout=10, connection_retry={"max_tries": -1, "max_delay": 0.2})
        self._client.add_listener(self.states.append)
        self._pause = pause
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)

    def start(self):
        self._client.start(timeout=zkwire.DEADLINE)
        self._client.ensure_path(self.path)
        self._thread.start()

    def stop(self):
        self._stop.set()
        self._thread.join(zkwire.DEADLINE)
        assert not self._thread.is_alive()

    def close(self):
        self._stop.set()
        # Without a connection, kazoo's write waits for the next one. It ends with the client.
        suite.eventually(lambda: not (self._thread.is_alive() and self._client.connected), "the last write to end")
        self._client.stop()
        self.stop()
        self._client.close()

    def _run(self):
        number = 0
        while not self._stop.wait(self._pause):
            number += 1
            try:
                self._write(number)
            except KazooException as problem:
                if not isinstance(problem, LOST):
                    raise
                self._stop.wait(0.05)
            except KazooTimeoutError:
                self._stop.wait(0.05)

    def _write(self, number):
        self.attempted = number
        self._client.set(self.path, b"%d" % number)
        self.counted = number
        name = f"{self.path}/{number}"
        self.uncertain.add(name)
        try:
            self._client.create(name, os.urandom(50), ephemeral=number % 7 == 3)
        except NodeExistsError:
            pass
        if number % 7 != 3:
            self.created.add(name)
        self.uncertain.discard(name)
        if number % 5 == 0:
            self._client.set_acls(name, [make_digest_acl("bob", "pw", all=True)])
        if number % 3 == 0 and number % 7 != 3:
            self.created.discard(name)
            self.uncertain.add(name)
            try:
                self._client.delete(name)
            except NoNodeError:
                pass
            self.uncertain.discard(name)

    def check(self, znodes):
        """All that was acknowledged is there: `znodes`, path to data, stat and list."""
        counted = int(znodes[self.path][0] or b"-1")
        assert self.counted <= counted <= self.attempted, (self.path, counted, self.counted, self.attempted)
        missing = self.created - self.uncertain - znodes.keys()
        assert not missing, sorted(missing)[:5]


class Writers:
    """Some of them, all writing while the block runs."""

    # All together, in a second. More would only keep the processor from the servers.
    RATE = 400

    def __init__(self, address, count, first=0):
        self.all = [Writer(address, number, count / self.RATE) for number in range(first, first + count)]

    def __enter__(self):
        for writer in self.all:
            writer.start()
        return self

    def __exit__(self, *_):
        for writer in self.all:
            writer._stop.set()
        for writer in self.all:
            writer.close()

    def stop(self):
        """No more writes; the clients stay."""
        for writer in self.all:
            writer._stop.set()
        for writer in self.all:
            writer.stop()

    @property
    def written(self):
        return sum(max(0, writer.counted) for writer in self.all)

    def check(self, znodes):
        for writer in self.all:
            writer.check(znodes)
