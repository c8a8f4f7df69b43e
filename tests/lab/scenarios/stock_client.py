#!/usr/bin/python3
"""The part of a chaos run that kazoo plays: two sessions write and read one znode, until the input ends.

Usage: stock_client.py SERVERS ZNODE. It prints the facts that tests/Orleans.Coord.Chaos checks.
"""

import itertools
import logging
import sys
import threading
import time

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError
from kazoo.retry import KazooRetry

WAIT = 10
FAILURES = (KazooException, KazooTimeoutError)
stop = threading.Event()
printing = threading.Lock()


def tell(kind, begun, value, version=0):
    with printing:
        print("fact", kind, begun, time.monotonic_ns(), value, version, 0, flush=True)


def write(client, path, value):
    begun = time.monotonic_ns()
    try:
        tell("wrote", begun, value, client.set_async(path, value.encode()).get(timeout=WAIT).version)
    except FAILURES:
        tell("unknown", begun, value)


def read(client, path):
    begun = time.monotonic_ns()
    try:
        client.sync_async(path).get(timeout=WAIT)
        data, stat = client.get_async(path).get(timeout=WAIT)
    except FAILURES:
        return
    tell("read", begun, data.decode(), stat.version)


def act(name, servers, path):
    client = KazooClient(servers, timeout=6, connection_retry=KazooRetry(max_tries=-1, max_delay=1))
    client.start_async()
    for number in itertools.count():
        if stop.wait(0.3):
            return
        write(client, path, f"{name}-{number}")
        read(client, path)


def main():
    logging.disable(logging.CRITICAL)
    actors = [threading.Thread(target=act, args=(name, *sys.argv[1:])) for name in "ab"]
    for actor in actors:
        actor.start()
    sys.stdin.read()
    stop.set()
    for actor in actors:
        actor.join()


if __name__ == "__main__":
    main()
