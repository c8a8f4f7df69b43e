#!/usr/bin/python3
"""kazoo's holders and their rivals, like those of tests/Orleans.Coord.Chaos.Application/Holders.

Usage: stock_holders.py SERVER,SERVER,... It prints facts for tests/Orleans.Coord.Chaos, until its input ends.
"""

import collections
import contextlib
import itertools
import logging
import os
import sys
import threading
import time

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.retry import KazooRetry

LOOK = 0.25
WRITTEN = "/promises/written"
printing = threading.Lock()


def tell(kind, begun, name, token=0):
    with printing:
        print("fact", kind, begun, time.monotonic_ns(), name, 0, token, flush=True)


class Role:
    """A holder or a rival. As kazoo's manual says, it holds only while its session is connected."""

    def __init__(self, recipe, habit, silo, servers, is_rival):
        self.recipe, self.habit, self.servers, self.is_rival = recipe, habit, servers, is_rival
        self.name = f"kazoo-{recipe}-{habit}@{silo}"
        self.client, self.hold = None, None

    def look(self, moment):
        client, hold = self.client, self.hold
        if hold and client.client_id == hold.session and self.hold is hold:
            tell("rival-holds" if self.is_rival else "holding", moment, self.name, hold.token)

    def run(self):
        tell("contends", time.monotonic_ns(), self.name)
        while True:
            self.client = KazooClient(self.servers, connection_retry=KazooRetry(max_tries=-1, max_delay=1))
            self.client.start_async().wait()
            with contextlib.suppress(KazooException):
                self._acquire_and_hold()
            self.client.stop()
            self.client.close()
            time.sleep(2 if self.is_rival else 0.5)

    def _acquire_and_hold(self):
        path = f"/promises/{self.name}"
        self.client.ensure_path(WRITTEN)
        if self.recipe == "election":
            election = self.client.Election(path)
            election.run(lambda: self._hold(f"{path}/{election.lock.node}"))
        elif self.recipe == "lock":
            with (lock := self.client.Lock(path)):
                self._hold(f"{path}/{lock.node}")
        else:
            with (semaphore := self.client.Semaphore(path, max_leases=1)):
                self._hold(semaphore.create_path)

    def _hold(self, znode):
        session, stat = self.client.client_id, self.client.exists(znode)
        if not session or not stat or stat.ephemeralOwner != session[0]:
            return
        self.hold = Hold(session, stat.czxid)
        try:
            if self.is_rival:
                time.sleep(1)
            while not self.is_rival and self.client.client_id in (session, None):
                self._work(znode)
        finally:
            self.hold = None

    def _work(self, znode):
        time.sleep(0.5 if self.habit == "Reading" else 1)
        with contextlib.suppress(KazooException):
            if self.habit == "Reading":
                self.client.get(znode)
            elif self.habit == "Writing":
                self.client.set(WRITTEN, b"")


Hold = collections.namedtuple("Hold", "session token")


def watch(roles):
    # A thread of kazoo finds out that a connection is dead, and a busy machine delays it just like this one. So an
    # answer only counts for the moment two looks ago.
    moments = collections.deque([0, 0])
    while True:
        moments.append(time.monotonic_ns())
        moment = moments.popleft()
        for role in roles:
            role.look(moment)
        time.sleep(LOOK)


def main():
    logging.disable(logging.CRITICAL)
    threading.excepthook = lambda failure: (sys.excepthook(*failure[:3]), os._exit(1))
    servers = sys.argv[1].split(",")
    roles = [
        Role(recipe, habit, silo, ",".join(set(servers) - {own}) if is_rival else own, is_rival)
        for (silo, own), recipe, habit, is_rival in itertools.product(
            enumerate(servers, 1), ("lock", "election", "semaphore"), ("Idle", "Reading", "Writing"), (False, True))]
    for work in [*(role.run for role in roles), lambda: watch(roles)]:
        threading.Thread(target=work, daemon=True).start()
    sys.stdin.read()


if __name__ == "__main__":
    main()
