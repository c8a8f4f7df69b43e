#!/usr/bin/env python3
"""Many changes at once reach a crowd of watchers. Each watcher gets every event, and a client beside them goes on.

The watchers use the last member, and the changes come from the first one. The bursts run as hostile.py's attacks do.
"""

import contextlib
import resource
import selectors
import sys

import hostile
import servers
import suite
import zkwire

WATCHERS = 2000
SETTINGS = [servers.LONG_SESSIONS, "Coord:ContainerCheckMs=1000"]
# The frame of an event without its path.
EVENT_BYTES = 32


def pipeline(client, requests):
    client.send(*requests)
    assert not any(client.receive_reply().error for _ in requests)


def recursive(path):
    return hostile.ADD_WATCH, zkwire.text(path) + zkwire.integer(1)


def persistent(path):
    return hostile.ADD_WATCH, zkwire.text(path) + zkwire.integer(0)


def removal(path, limit):
    return hostile.REMOVE_RECURSIVE, zkwire.text(path) + zkwire.integer(limit)


@contextlib.contextmanager
def clients(group, count, member=0, **options):
    made = [group.client(member, **options) for _ in range(count)]
    try:
        yield made
    finally:
        for client in made:
            client.abort()


def folder(group, path, count):
    """Creates a folder, and returns paths for its children."""
    with clients(group, 1) as (client,):
        client.must(zkwire.create(path))
    return [f"{path}/{number}" for number in range(count)]


@contextlib.contextmanager
def watched(group, watches, changed, count=WATCHERS, split=False):
    """A crowd sets watches. At the end, each watcher must get one event for each changed path.

    With `split`, each watcher sets only one of the watches.
    """
    with clients(group, count, -1) as watchers, selectors.DefaultSelector() as selector:
        watchers[0].must(zkwire.sync("/"))
        for number, watcher in enumerate(watchers):
            pipeline(watcher, [watches[number % len(watches)]] if split else watches)
            selector.register(watcher.socket, selectors.EVENT_READ)
        yield
        left = dict.fromkeys(selector.get_map(), sum(EVENT_BYTES + len(path) for path in changed))
        room = bytearray(1 << 20)
        while selector.get_map():
            ready = selector.select(zkwire.DEADLINE)
            assert ready, "no more events come"
            for key, _ in ready:
                received = key.fileobj.recv_into(room)
                assert received, "a watcher was disconnected"
                left[key.fd] -= received
                if left[key.fd] == 0:
                    selector.unregister(key.fileobj)


def writers(group):
    """32 writers start at once"""
    folder(group, "/hot", 0)
    with clients(group, 32) as writing, watched(group, [recursive("/hot")], ["/hot"] * 32 * 30):
        for writer in writing:
            writer.send(*[zkwire.put("/hot", b"")] * 30)


def nested(group):
    """a client writes below 100 nested folders, and each of them has 15 watchers"""
    paths = ["/n" * depth for depth in range(1, 101)]
    with clients(group, 1) as (writer,):
        pipeline(writer, [zkwire.create(path) for path in paths])
        with watched(group, list(map(recursive, paths)), paths[-1:] * 600, count=15 * len(paths), split=True):
            writer.send(*[zkwire.put(paths[-1], b"")] * 600)


def sequences(group):
    """a crowd watches the names that sequential znodes will get"""
    paths = [f"/queue/n{number:010}" for number in range(20)]
    creates = [zkwire.create("/queue/n", b"", zkwire.SEQUENTIAL)] * len(paths)
    cycle = zkwire.multi(zkwire.create("/queue"), *creates, removal("/queue", 1 + len(paths)))
    with clients(group, 1) as (writer,), watched(group, list(map(persistent, paths)), paths * 2 * 40, count=1000):
        writer.send(*[cycle] * 40)


def subtrees(group):
    """a client removes 40 subtrees, and a crowd watches a folder in each"""
    roots = folder(group, "/subtrees", 40)
    inner = [f"{root}/inner" for root in roots]
    leaves = [f"{path}/{number}" for path in inner for number in range(30)]
    with clients(group, 1) as (writer,):
        pipeline(writer, [zkwire.create(path) for path in roots + inner + leaves])
        with watched(group, list(map(persistent, inner)), inner * 31, count=1000):
            writer.send(*(removal(root, 32) for root in roots))


def long_paths(group):
    """a client removes 40 subtrees that have short roots and very long paths"""
    roots = folder(group, "/long", 40)
    inner = [f"{root}/" + "i" * 16_000 for root in roots]
    paths = roots + inner + [f"{path}/{number}" for path in inner for number in range(20)]
    with clients(group, 1) as (writer,):
        for path in paths:
            writer.must(zkwire.create(path))
        with watched(group, [recursive("/long")], paths, count=32):
            writer.send(*(removal(root, 22) for root in roots))


def configuration(group):
    """a client changes 600 znodes, and a crowd has a one-shot watch on each"""
    paths = folder(group, "/settings", 600)
    with clients(group, 1) as (writer,):
        pipeline(writer, [zkwire.create(path) for path in paths])
        with watched(group, [zkwire.exists(path, watch=True) for path in paths], paths, count=1000):
            writer.send(*(zkwire.put(path, b"") for path in paths))


def goodbyes(group):
    """a thousand registered services close their sessions"""
    paths = folder(group, "/closing", 1000)
    with clients(group, len(paths)) as services:
        for service, path in zip(services, paths):
            service.must(zkwire.create(path, b"", zkwire.EPHEMERAL))
        with watched(group, [recursive("/closing")], paths):
            for service in services:
                service.send((zkwire.CLOSE, b""))


def registrar(group):
    """one session has registered 2,000 services, and closes"""
    paths = folder(group, "/registry", 2000)
    with clients(group, 1) as (owner,):
        pipeline(owner, [zkwire.create(path, b"", zkwire.EPHEMERAL) for path in paths])
        with watched(group, [persistent("/registry")], ["/registry"] * len(paths), count=300):
            owner.send((zkwire.CLOSE, b""))


def expiries(group):
    """the sessions of 500 registered services expire"""
    paths = folder(group, "/expiring", 500)
    with contextlib.ExitStack() as later, watched(group, [recursive("/expiring")], paths * 2):
        services = later.enter_context(clients(group, len(paths), timeout_ms=10_000))
        for service, path in zip(services, paths):
            service.send(zkwire.create(path, b"", zkwire.EPHEMERAL))


def reaping(group):
    """500 containers become empty"""
    paths = folder(group, "/containers", 500)
    with clients(group, 1) as (writer,):
        pipeline(writer, [zkwire.create_container(path) for path in paths])
        pipeline(writer, [zkwire.create(path + "/last") for path in paths])
        with watched(group, [persistent("/containers")], ["/containers"] * len(paths)):
            writer.send(*(zkwire.delete(path + "/last") for path in paths))


def main():
    options = suite.arguments(__doc__.splitlines()[0]).parse_args()
    report = suite.Report("bursts")
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    bursts = [writers, nested, sequences, subtrees, long_paths, configuration, goodbyes, registrar, expiries, reaping]
    for name, members in hostile.groups([*SETTINGS, *options.set]):
        hostile.run_group(report, options.match, hostile.Group(name, members, long=True), bursts)
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
