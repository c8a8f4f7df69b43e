#!/usr/bin/env python3
"""A client writes faster than one member can follow. That member's clients must still be served.

The suite slows links down in a network of its own, so it needs root.
"""

import contextlib
import os
import re
import signal
import subprocess
import sys
import unittest

import floods
import hostile
import servers
import suite
import zkwire

OWN_NETWORK = ["unshare", "--net"]
INSIDE = "--inside"
MEGABITS = 200
# MaxLeadBytes, the writes under way, and a margin for a busy machine.
MOST_BEHIND_BYTES = 12 << 20


def tc(words):
    if subprocess.run(["tc", *words.split()]).returncode:
        raise unittest.SkipTest("this kernel cannot slow links down")


@contextlib.contextmanager
def slow_links(member):
    """Limits what the other members send to this one."""
    tc("qdisc add dev lo root handle 1: htb")
    try:
        tc(f"class add dev lo parent 1: classid 1:1 htb rate {MEGABITS}mbit burst 128k cburst 128k quantum 65536")
        for port in set(floods.socket_figures(member, r"^\S+ +\d+ +\d+ +\S+:(\d+) ")) - {member.port}:
            tc(f"filter add dev lo parent 1: protocol ip u32 match ip dport {port} 0xffff flowid 1:1")
        yield
    finally:
        tc("qdisc del dev lo root")


def version_at(client):
    return zkwire.read_stat(client.must(zkwire.exists("/"))).version


def choose(group):
    """A follower, and the other members."""
    slow = next(member for member in group.members if "Mode: follower" in servers.four_letter_word(member.port, "srvr"))
    return slow, [member for member in group.members if member is not slow]


def write_beside(slow, fast, connections, size):
    """Floods the fast members. Returns the bytes that were written, and those that the slow one lacked at the end."""
    ahead, behind = zkwire.Client(fast[0].port), zkwire.Client(slow.port)
    writers = [zkwire.Client(fast[number % 2].port) for number in range(connections)]
    batch = ahead.encode(*[zkwire.put("/", os.urandom(size))] * (1_000_000 // size))
    before = version_at(ahead)
    with slow_links(slow):
        floods.send_for_a_while(dict.fromkeys(writers, batch))
        after = version_at(ahead)
        lacking = after - version_at(behind)
        behind.must(zkwire.sync("/"))
    ahead.close()
    behind.close()
    return (after - before) * size, lacking * size


def flood(connections, size):
    def attack(group):
        slow, fast = choose(group)
        # The neighbours are forked, so they must not inherit the writers' sockets.
        group.neighbour.end()
        group.neighbour = hostile.Neighbour(slow.port)
        other = hostile.Neighbour(fast[0].port, floods.ERRANDS)
        try:
            written, lag = write_beside(slow, fast, connections, size)
        finally:
            other.end()
        note = f"{written >> 20} MiB written, {lag >> 20} behind; at a fast member, {other.take_worst()}"
        assert written > 0, "the flood wrote nothing"
        assert lag < MOST_BEHIND_BYTES, f"{note}; {group.neighbour.take_worst()}"
        return note
    attack.__doc__ = f"a member with {MEGABITS} Mbit/s follows {connections} x {size:,} bytes, again and again"
    return attack


def return_of_frozen(group):
    """a member with a slow link and no clients catches up, although the flood goes on"""
    slow, fast = choose(group)
    group.neighbour.end()
    group.neighbour = hostile.Neighbour(fast[0].port)
    writer, write = zkwire.Client(fast[0].port), zkwire.put("/", os.urandom(1_000_000))
    with slow_links(slow):
        os.kill(slow.pid, signal.SIGSTOP)
        try:
            for _ in range(100):
                writer.must(write)
        finally:
            os.kill(slow.pid, signal.SIGCONT)
        for megabytes in range(1500):
            zxid = writer.call(write).zxid
            shown = re.search(r"Zxid: 0x(\w+)", servers.four_letter_word(slow.port, "srvr"))
            if shown and zxid - int(shown.group(1), 16) < 20:
                return f"after {megabytes} MB more"
    raise AssertionError("it is still behind")


def main():
    parser = suite.arguments(__doc__.splitlines()[0])
    parser.add_argument(INSIDE, action="store_true", help="the suite sets this once it has its own network")
    options = parser.parse_args()
    report = suite.Report("lagging")
    if options.inside:
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        attacks = [flood(1, 1_000_000), flood(30, 1_000_000), flood(30, 50_000), flood(30, 4000), flood(300, 900),
                   return_of_frozen]
        for name, members in hostile.groups([servers.LONG_SESSIONS, *options.set]):
            if members[1:]:
                hostile.run_group(report, options.match, hostile.Group(name, members, long=True), attacks)
            else:
                members[0].destroy()
    elif subprocess.run([*OWN_NETWORK, "true"], stderr=subprocess.DEVNULL).returncode:
        report.add("SKIP", "slow links", "namespaces are not permitted")
    else:
        os.execvp(OWN_NETWORK[0], [*OWN_NETWORK, sys.executable, *sys.argv, INSIDE])
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
