#!/usr/bin/env python3
"""One client builds a huge tree and removes it again. Each of the silo's tables grows and shrinks on the way.

Each single write is cheap. So if another client waits long, a table or the garbage collector has done too much at once.
"""

import itertools
import random
import sys

import hostile
import servers
import suite
import zkwire

# Just above a power of two, where arrays double.
ZNODES = 4_400_000
FOLDER_ZNODES = 2000
SETTINGS = [servers.LONG_SESSIONS, f"Coord:MaxTreeBytes={3 << 30}"]


def write(client, requests, at_once=1000):
    requests = iter(requests)
    while parts := list(itertools.islice(requests, at_once)):
        assert client.must(zkwire.multi(*parts))[:4] != zkwire.integer(-1), "a multi failed"


def cycle(group, count, create):
    """Fills folders with `create(path)`, and removes them."""
    client, before = group.client(), group.figure("znode_count")
    folders = [f"/{number:x}" for number in range(count // FOLDER_ZNODES)]
    for folder in folders:
        client.must(zkwire.create(folder))
        write(client, itertools.chain.from_iterable(create(f"{folder}/{number:x}") for number in range(FOLDER_ZNODES)))
    assert group.figure("znode_count") > before + count
    # This order leaves gaps all over the heap.
    random.Random(1).shuffle(folders)
    for folder in folders:
        client.must((hostile.REMOVE_RECURSIVE, zkwire.text(folder) + zkwire.integer(-1)))
    assert group.figure("znode_count") == before


def containers(group):
    """4.4 million containers"""
    cycle(group, ZNODES, lambda path: [zkwire.create_container(path)])


def parents(group):
    """2.2 million znodes with one child each"""
    cycle(group, ZNODES // 2, lambda path: [zkwire.create(path), zkwire.create(path + "/c")])


def long_names(group):
    """2.2 million znodes with long names"""
    cycle(group, ZNODES // 2, lambda path: [zkwire.create(path + "n" * 256)])


def own_lists(group):
    """2.2 million znodes with an ACL of their own"""
    def create(path):
        acl = zkwire.integer(2) + zkwire.WORLD_ALL[4:] + zkwire.integer(1) + zkwire.text("digest")
        return [(zkwire.CREATE, zkwire.text(path) + zkwire.buffer(b"") + acl + zkwire.text(path + ":x") + bytes(4))]

    cycle(group, ZNODES // 2, create)


def large_data(group):
    """600,000 znodes of 2,200 bytes are rewritten in random order"""
    client, data = group.client(), bytes(2200)
    paths = [f"/{number:x}" for number in range(600_000)]
    for request in (zkwire.create, zkwire.put):
        write(client, (request(path, data) for path in paths), at_once=200)
        random.Random(1).shuffle(paths)
    write(client, map(zkwire.delete, paths))


def ephemerals(group):
    """eight sessions with 250,000 ephemerals each, in random order"""
    owners, before = [group.client() for _ in range(8)], group.figure("znode_count")
    for place, owner in enumerate(owners):
        paths = [f"/e{place}-{number:x}" for number in range(250_000)]
        again = random.Random(place).sample(paths, len(paths) // 2)
        write(owner, (zkwire.create(path, flags=zkwire.EPHEMERAL) for path in paths))
        write(owner, map(zkwire.delete, again))
        write(owner, (zkwire.create(path, flags=zkwire.EPHEMERAL) for path in again))
        for other in owners:
            other.must(zkwire.exists("/"))
    for owner in owners:
        owner.close()
    suite.eventually(lambda: group.figure("znode_count") == before, "the ephemerals to be deleted")


def on_new_silo(attack, settings):
    def test():
        name, members = hostile.groups(settings)[0]
        with hostile.Group(name, members, long=True, errands=[hostile.reader]).running() as group:
            attack(group)
            group.check_alive()
            group.neighbour.end()
            return f"{group.neighbour.take_worst()}; at most {members[0].resident_mib('VmHWM')} MiB"

    test.__doc__ = attack.__doc__
    return test


def main():
    options = suite.arguments(__doc__.splitlines()[0]).parse_args()
    report = suite.Report("growth")
    attacks = [containers, parents, long_names, own_lists, large_data, ephemerals]
    suite.run_tests(report, options.match, [on_new_silo(attack, [*SETTINGS, *options.set]) for attack in attacks])
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
