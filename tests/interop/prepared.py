#!/usr/bin/env python3
"""Short requests meet a tree that a client has built to make them slow. A client beside them goes on.

Each tree gets new silos. The reported wait leaves out the time in which the tree is built.
"""

import functools
import itertools
import random
import resource
import struct
import subprocess
import sys
import tempfile
import time
from concurrent import futures
from pathlib import Path

import floods
import hostile
import servers
import suite
import zkwire

NO_AUTH = -102
READ, WRITE = 1, 2
GET_CHANGES, SUBTREE = 1003, 1


def crowded_paths(folders, count):
    """For each folder, the paths of children that all fall into one bucket."""
    with tempfile.TemporaryDirectory(prefix="interop-") as place:
        source = Path(__file__).with_name("crowded_names.c")
        subprocess.run(["gcc", "-O2", "-Wall", "-Wextra", "-Werror", "-o", f"{place}/names", source], check=True)
        lines = subprocess.check_output([f"{place}/names", str(count), *(path[1:] for path in folders)], text=True)
    return [[f"{folder}/{name}" for name in line.split()] for folder, line in zip(folders, lines.splitlines())]


def build(group, *lists, batch=1000):
    client, paths = group.client(), itertools.chain(*lists)
    while some := list(itertools.islice(paths, batch)):
        client.must(zkwire.multi(*map(zkwire.create, some)))
        client.must(zkwire.exists(some[-1]))
    client.close()


def begin(group):
    """The tree is ready. Returns the attacker's client."""
    client = group.client()
    group.neighbour.take_worst()
    return client


def pipeline(client, requests):
    """Sends all requests at once, and returns the set of their results."""
    client.send(*requests)
    return {client.receive_reply().error for _ in requests}


def repeat(group, requests, connections=1):
    clients = [group.client() for _ in range(connections)]
    floods.send_for_a_while({client: client.encode(*requests) for client in clients})


def watch(path):
    return hostile.ADD_WATCH, zkwire.text(path) + zkwire.integer(SUBTREE)


def listed_crowd(group):
    """deletes in a bucket of 600,000 children, while new lists of it keep starting"""
    paths, = crowded_paths(["/crowding"], 600_000)
    build(group, ["/crowding"], paths)
    client = begin(group)
    with futures.ThreadPoolExecutor() as pool:
        lists = pool.submit(repeat, group, [(hostile.LIST_RECURSIVE, zkwire.text("/crowding") + zkwire.integer(5000))])
        for first in range(0, 60_000, 2000):
            assert pipeline(client, [zkwire.delete(path) for path in paths[first:first + 2000]]) == {zkwire.OK}
        lists.result()


def splits(group):
    """each of 1,500 creates splits a bucket of a thousand children"""
    folders = [f"/{number:08}" for number in range(1500)]
    children = crowded_paths(folders, 1025)
    build(group, folders, *(paths[:-1] for paths in children))
    assert pipeline(begin(group), [zkwire.create(paths[-1]) for paths in children]) == {zkwire.OK}


@functools.cache
def deep_chains(group):
    """Builds 2,000 chains of folders that are scattered in memory, and returns their deepest paths."""
    def levels():
        for depth in range(250):
            order.shuffle(roots)
            yield from (root + "/d" * depth for root in roots)

    order, roots = random.Random(1), [f"/{number}" for number in range(2000)]
    build(group, levels(), batch=200)
    return [root + "/d" * 249 for root in roots]


def deep_writes(group):
    """writes that fail at the ends of 2,000 deep paths"""
    requests = [zkwire.put(path, b"", version=7) for path in deep_chains(group)]
    begin(group)
    repeat(group, requests, connections=30)


def deep_reads(group):
    """reads of 2,000 deep paths between two writes"""
    requests = [zkwire.put("/0", b""), *map(zkwire.exists, deep_chains(group))]
    begin(group)
    repeat(group, requests, connections=30)


def deep_multis(group):
    """multis that change 500 deep znodes"""
    paths = deep_chains(group)
    begin(group)
    repeat(group, [zkwire.multi(*(zkwire.put(path, b"") for path in paths[first::4])) for first in range(4)], 30)


def deep_ephemerals(group):
    """a session ends that has ephemerals at the ends of 2,000 deep paths"""
    creates = [zkwire.create(f"{path}/e", b"", zkwire.EPHEMERAL) for path in deep_chains(group)]
    client = begin(group)
    assert pipeline(client, creates) == {zkwire.OK}
    client.close()


def grown_subtrees(group):
    """removals that fail in a subtree, which was empty when they came"""
    writer, remover = group.client(), begin(group)
    for folder in (f"/{number}" for number in range(20)):
        writer.must(zkwire.create(folder))
        writer.must(hostile.create_with(zkwire.CREATE, f"{folder}/kept", [(READ, "world", "anyone")]))
        removal = hostile.REMOVE_RECURSIVE, zkwire.text(folder) + zkwire.integer(-1)
        growth = zkwire.multi(*(zkwire.create(f"{folder}/{number}") for number in range(17_000)))
        with futures.ThreadPoolExecutor() as pool:
            grown = pool.submit(writer.must, growth)
            while not grown.done():
                assert pipeline(remover, [removal] * 62) == {NO_AUTH}
            grown.result()


def judged_history(group):
    """reads of a short history with long access control lists, between two writes"""
    client, paths = group.client(), [f"/judged-{number}" for number in range(40)]
    for number, path in enumerate(paths):
        ranges = [(READ, "ip", f"10.{number}.{more // 256}.{more % 256}") for more in range(1000)]
        client.must(hostile.create_with(zkwire.CREATE, path, [*ranges, (WRITE, "world", "anyone")]))
    since = client.call(zkwire.multi(*(zkwire.put(path, b"") for path in paths))).zxid - 1
    changes = GET_CHANGES, zkwire.text("/") + struct.pack(">iq", SUBTREE, since)
    begin(group).must(changes)
    repeat(group, [zkwire.delete("/none"), *[changes] * 12] * 100, connections=4)


def long_watches(group):
    """watches of 200,000 names between two writes"""
    begin(group)
    repeat(group, [zkwire.delete("/none"), watch("/a" * 200_000)], connections=200)


def judged_reads(group):
    """reads that compare long identities with an access control list, between two writes"""
    users = [(READ, "digest", f"{number}:x") for number in range(7)]
    begin(group).must(hostile.create_with(zkwire.CREATE, "/judged", [*users, (READ, "ip", zkwire.HOST)]))
    clients = [group.client() for _ in range(40)]
    for client in clients:
        assert pipeline(client, [hostile.auth(b"u" * 16_000 + b":p")]) == {zkwire.OK}
    requests = [zkwire.delete("/none"), *[zkwire.get_acl("/judged")] * 500]
    floods.send_for_a_while({client: client.encode(*requests) for client in clients})


def watcher(group, paths):
    client = group.client()
    for first in range(0, len(paths), 2000):
        assert pipeline(client, [watch(path) for path in paths[first:first + 2000]]) == {zkwire.OK}
    return client


def large_watchers(group):
    return [watcher(group, [f"/{number}-{more}" + "/x" * 29 for more in range(120_000)]) for number in range(5)]


def refused_watches(group):
    """a session at its limit asks for watches between two writes, while 600,000 others are removed"""
    full, large = watcher(group, [f"/full-{number}" for number in range(200_000)]), large_watchers(group)
    begin(group)
    for client in large:
        client.abort()
    assert hostile.THROTTLED in pipeline(full, [zkwire.delete("/none"), *[zkwire.exists("/new", True)] * 24] * 560)


def departed_watchers(group):
    """writes pass a crowd of watchers that has left, while 600,000 other watches are removed first"""
    folders = ["/d" * depth for depth in range(1, 16)]
    build(group, folders)
    crowd = [watcher(group, [*folders, *(f"/other-{more}" for more in range(60))]) for _ in range(1000)]
    large = large_watchers(group)
    writer = begin(group)
    for client in (*large, *crowd):
        client.abort()
    time.sleep(0.1)
    assert pipeline(writer, [zkwire.put(folders[-1], b"")] * 2000) == {zkwire.OK}


TREES = [[listed_crowd], [splits], [deep_writes, deep_reads, deep_multis, deep_ephemerals],
         [judged_history, judged_reads, long_watches, grown_subtrees], [departed_watchers], [refused_watches]]


def main():
    options = suite.arguments(__doc__.splitlines()[0]).parse_args()
    report = suite.Report("prepared")
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    extra = [servers.LONG_SESSIONS, *options.set]
    for attacks in TREES:
        for name, members in hostile.groups(extra)[:2]:
            group = hostile.Group(name, members, long=True, errands=[hostile.reader])
            hostile.run_group(report, options.match, group, attacks)
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
