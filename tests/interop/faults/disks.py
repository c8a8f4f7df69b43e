"""Clients fill small, real disks. The group must go on without more space and without a restart.

Each member gets a file system of its own, so the suite needs root.
"""

import contextlib
import os
import shutil
import subprocess
import sys
import time
import unittest

from lab import admin, machines, servers, suite, zkwire
from lab.scenarios import attacks

SUITES = [suite.Suite("disks", part="faults", minutes=20)]
NEEDS = ["strace"]

SYSTEM_ERROR = -1
# A quarter of the default, so that the disks fill sooner.
RESERVE_MIB = 16
# Enough entries to fill the reserve twice. An entry that is written alone takes a sector of 512 bytes.
FLOOD = 2 * (RESERVE_MIB << 20) // 512
# Other tests raise the election time-out above its default.
USUAL_ELECTIONS = [servers.LONG_SESSIONS, "Coord:ElectionTimeoutMs=400"]


@contextlib.contextmanager
def on_disks(*sizes_mib):
    if os.getpid() != 1:
        raise unittest.SkipTest("namespaces are not permitted")
    settings = [servers.LONG_SESSIONS, f"Coord:DiskReserveBytes={RESERVE_MIB << 20}", f"Coord:SegmentBytes={1 << 20}"]
    members = servers.ensemble(len(sizes_mib), settings) if sizes_mib[1:] else [servers.Server("coord", settings)]
    with contextlib.ExitStack() as ends:
        for member, mib in zip(members, sizes_mib):
            ends.callback(member.destroy)
            subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={mib}m", "disk", member.data], check=True)
            ends.callback(subprocess.run, ["umount", "--lazy", member.data], check=True)
            member.launch()
        for member in members:
            member.wait_ready()
        yield members


def free_mib(member):
    return shutil.disk_usage(member.data).free >> 20


def leave_free(member, mib):
    (member.data / "foreign").write_bytes(bytes((free_mib(member) - mib) << 20))


def create_megabytes(client, count):
    for number in range(count):
        client.must(zkwire.create(f"/{number}", os.urandom(1_000_000)))


def await_success(client, request, what):
    suite.eventually(lambda: client.call(request).error == zkwire.OK, what)


def test_tiny_writes():
    """Tiny writes go on although their log is larger than the disks."""
    with on_disks(64, 64, 64) as members:
        client = zkwire.Client(members[0].port)
        create_megabytes(client, 14)
        for _ in range(2 * FLOOD):
            await_success(client, zkwire.put("/", b"x"), "the group has made room")
        for member in members:
            member.kill()
        for member in members:
            member.launch()
        for member in members:
            member.wait_ready()
            assert zkwire.read_stat(zkwire.Client(member.port).must(zkwire.exists("/"))).version == 2 * FLOOD


def test_large_lists():
    """Short requests cannot make a tree whose snapshot does not fit."""
    with on_disks(100) as [member]:
        client = zkwire.Client(member.port)
        empty_tree = set(member.data.glob("*.snap"))
        client.send(attacks.auth(b"u" * 10_000 + b":secret"))
        assert client.receive_reply().error == zkwire.OK
        for number in range(3000):
            # The server replaces each of these entries with the long identity.
            entries = attacks.acl([(number << 8 | rights, "auth", "") for rights in range(5)])
            body = zkwire.text(f"/{number}") + zkwire.buffer(b"") + entries + zkwire.integer(0)
            reply = client.call((zkwire.CREATE, body))
            if reply.error != zkwire.OK:
                break
        assert reply.error == SYSTEM_ERROR, reply.error
        suite.eventually(lambda: set(member.data.glob("*.snap")) - empty_tree, "a snapshot fits")
        return f"refused after {number} znodes"


def outgrows(mode):
    with on_disks(900, 900, 900) as members:
        small = next(member for member in members if f"Mode: {mode}" in servers.four_letter_word(member.port, "srvr"))
        leave_free(small, 100)
        client = zkwire.Client(next(member for member in members if member is not small).port)
        create_megabytes(client, 150)
        for number in range(10, 150):
            client.must(zkwire.delete(f"/{number}"))
        suite.eventually(lambda: client.must(zkwire.exists("/")) and takes_writes(small), "the member has caught up")


def takes_writes(member):
    with contextlib.suppress(zkwire.Disconnected, OSError):
        with contextlib.closing(zkwire.Client(member.port, deadline=10)) as client:
            return client.call(zkwire.put("/", b"")).error == zkwire.OK
    return False


def test_small_follower():
    """A follower whose disk was too small for the tree serves again once the tree has shrunk."""
    outgrows("follower")


def test_small_leader():
    """A leader whose disk was too small for the tree serves again once the tree has shrunk."""
    outgrows("leader")


def survives(flood):
    """Another program leaves most of the reserve, but no room for a snapshot. The flood must not use up the rest."""
    with on_disks(160) as [member]:
        client = zkwire.Client(member.port)
        create_megabytes(client, 30)
        leave_free(member, RESERVE_MIB - 1)
        suite.eventually(lambda: client.call(zkwire.put("/", b"")).error == SYSTEM_ERROR, "the disk is low")
        for number in range(FLOOD):
            flood(member, client)
            if number % 1000 == 0:
                # On a busy machine, the flood outlasts a silent session.
                client.must(zkwire.exists("/"))
        zkwire.Client(member.port, address="127.0.0.2").must(zkwire.exists("/0"))
        zkwire.Client(member.port, session=client.session).must(zkwire.exists("/0"))
        return f"{free_mib(member)} MiB are free"


def test_deletes():
    """After a flood of failing deletes on a nearly full disk, sessions can begin and return."""
    return survives(lambda _, client: client.call(zkwire.delete("/none")))


def test_connects():
    """After a flood of connects on a nearly full disk, sessions can begin and return."""
    def connect(member, _):
        connection = zkwire.Connection(member.port)
        connection.send_bytes(zkwire.connect_request(session=(12345, bytes(16))))
        with contextlib.suppress(zkwire.Disconnected):
            connection.receive_frame()
        connection.abort()

    return survives(connect)


@contextlib.contextmanager
def slow_syncs(member, seconds):
    # The log's writes sync by themselves.
    calls = "fsync,fdatasync,pwrite64"
    with subprocess.Popen(["strace", "-f", "-o", os.devnull, "-e", f"trace={calls}", "-p", str(member.pid),
                           "-e", f"inject={calls}:delay_exit={seconds}s"], stderr=subprocess.PIPE, text=True) as tracer:
        try:
            if "attached" not in tracer.stderr.readline():
                raise unittest.SkipTest("tracing is not permitted")
            yield
        finally:
            tracer.terminate()


def test_failed_sync_of_a_backup():
    """snapshot save fails and leaves no file if the disk reports its error only at the sync"""
    with servers.Server("coord", super_digest=admin.DIGEST) as server:
        file = server.folder / "saved.snap"
        done = subprocess.run(
            ["strace", "-f", "-o", os.devnull, "-P", f"{file}.part", "-e", "inject=fsync:error=ENOSPC", "./coord",
             "snapshot", "save", file, f"--admin={zkwire.HOST}:{server.admin_port}", f"--auth=digest:{admin.SUPER}"],
            cwd=servers.REPOSITORY, capture_output=True, text=True, timeout=servers.START_DEADLINE)
        if "ptrace" in done.stderr:
            raise unittest.SkipTest("tracing is not permitted")
        assert done.returncode != 0 and "No space left" in done.stderr and not file.exists(), done


def elect_slowly(members):
    with servers.running(members):
        leader = next(member for member in members if "leader" in servers.four_letter_word(member.port, "srvr"))
        others = [member for member in members if member is not leader]
        with slow_syncs(others[0], 1), slow_syncs(others[1], 1):
            leader.kill()
            began = time.monotonic()
            for member in others:
                suite.eventually(lambda: attacks.takes_a_write(member), "a write")
            return f"both took a write after {time.monotonic() - began:.0f} s"


def test_slow_members():
    """Two of three members elect a leader and take writes, although each sync takes a second."""
    return elect_slowly(servers.ensemble(3, USUAL_ELECTIONS))


def test_slow_silos():
    """Two of three silos elect a leader and take writes, although each sync takes a second."""
    return elect_slowly(servers.silos(3, USUAL_ELECTIONS))


def main():
    options = suite.arguments(__doc__.splitlines()[0]).parse_args()
    machines.contain()
    report = suite.Report("disks")
    suite.run_tests(report, options.match, suite.tests_of(sys.modules[__name__]))
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
