"""Strangers at the port for members, members that are not who they were, and mistakes with directories and lists."""

import base64
import contextlib
import functools
import inspect
import os
import re
import select
import shutil
import socket
import ssl
import stat
import struct
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from lab import certificates, ensemble, membership, servers, suite, zkwire
from lab.membership import DEADLINE
from lab.scenarios.keyed import Keyed, Silo, _ask, coord, read, refused, shown, write

SUITES = [suite.Suite("hostile-peers", part="hostile", minutes=25, short=True, long_options=["--long"])]
NEEDS = ["openssl"]

RAFT, FORWARD = 1, 2
APPEND, HEARTBEAT = 14, 7
LEVEL = 13
WELCOME = 0
MAX_GUESTS = 16


def crc32c(data, crc=0):
    crc ^= 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = (crc >> 1) ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def greeting(sender, receiver, incarnation, port=0, name=b"coord"):
    body = (struct.pack(">4sHHBBBBQH", b"OCPL", 4, 0, 0, sender, receiver, len(name), incarnation, port)
            + struct.pack(">qQqB", 0, 0, 0, 0) + bytes(32) + bytes(8) + name)
    body = body[:6] + struct.pack(">H", len(body) + 4) + body[8:]
    return body + struct.pack(">I", crc32c(body))


def frame(envelope):
    # The checksum is seeded with the length.
    return struct.pack(">II", len(envelope), crc32c(envelope, len(envelope))) + envelope


def heartbeat(sender, receiver, term):
    return bytes([RAFT, LEVEL, 1, HEARTBEAT, sender, receiver]) + struct.pack("<qqq", term, 0, 0)


def unreadable_append(sender, receiver, term):
    """One entry that claims to be a command of this level."""
    payload = bytes([LEVEL << 4 | 1]) * 5
    # As EntryPacker writes it: a command with its term and its length, and the mask for the payload's one whole word.
    entry = struct.pack("<BqiI", 0xC1, term, len(payload), 1) + payload
    return bytes([RAFT, LEVEL, 1, APPEND, sender, receiver]) + struct.pack("<qqqqi", term, 0, 0, 0, 1) + entry


def forged_delete(path):
    """A write without a session, with the permissions of the super user."""
    encoded = path.encode()
    body = struct.pack(">i", len(encoded)) + encoded + struct.pack(">i", -1)
    command = (bytes([LEVEL << 4 | 1, 0]) + struct.pack(">qqiqi", 0, 0, 0, 0, 2) + struct.pack(">i", 0) + body)
    return bytes([FORWARD, LEVEL]) + struct.pack(">i", len(command)) + command


def say(silo, sender, incarnation, *envelopes, port=0):
    """Greets as a member, and sends each message on a new link, because an impossible message closes its link."""
    for envelope in envelopes:
        with socket.create_connection((zkwire.HOST, silo.peer_port), timeout=DEADLINE) as link:
            try:
                link.sendall(greeting(sender, silo.number, incarnation, port))
                link.recv(4096)
                link.sendall(frame(envelope))
                time.sleep(0.1)
            except (ConnectionResetError, BrokenPipeError):
                pass


def test_key_command():
    """./coord key new creates a file that only its owner can read, and the command line accepts no key"""
    with tempfile.TemporaryDirectory(prefix="interop-") as folder:
        key = Path(folder) / "key"
        said = coord("key", "new", key)
        assert str(key) in said
        assert stat.S_IMODE(key.stat().st_mode) == 0o600
        assert len(base64.b64decode(key.read_text())) == 32
        assert "cannot be written" in coord("key", "new", key, code=1)
        said = coord("up", "--port", 0, "--data", Path(folder) / "data", "--set", "Coord:EnsembleKey=secret", code=1)
        assert "command line" in said and "secret" not in said, said
        key.write_text("too short")
        said = coord("up", "--port", 0, "--data", Path(folder) / "data", "--set", "Coord:Members=1=127.0.0.1:1",
                     "--set", f"Coord:EnsembleKeyFile={key}", code=1)
        assert "not an ensemble key" in said, said


def test_open_ports():
    """without key and TLS a member warns and stays on the loopback; another address is refused"""
    with Keyed(key=False) as group:
        silo = group.silos[1] = group.silo(group, 1)
        silo.start()
        group.wait(lambda: silo.mode() == "leader", "it to serve")
        assert silo.says("no authentication on the port") and silo.says("./coord key new"), silo.log.read_text()
        silo.stop()
        shutil.rmtree(silo.data)
        port = servers.free_port()
        said = refused(silo, f"Coord:Members=1=coord.example:{port}")
        assert "can pose as a member" in said and "Coord:EnsembleKeyFile" in said, said


@suite.long_only
def test_strangers(group):
    """clients without the key learn nothing, and hundreds of silent connections do not keep members from connecting"""
    silo = group.follower()
    with socket.create_connection((zkwire.HOST, silo.peer_port), timeout=DEADLINE) as stranger:
        stranger.sendall(greeting(1, silo.number, 7))
        assert _rest(stranger) == b""
    with socket.create_connection((zkwire.HOST, silo.peer_port), timeout=DEADLINE) as stranger:
        # The opening of 339de3a0's cipher, which a group of this feature level refuses.
        stranger.sendall(b"OCPK" + struct.pack(">HH", 1, 40) + os.urandom(32))
        assert _rest(stranger) == b""
    _return_through_silent(group, silo)


def _return_through_silent(group, silo):
    silent = [socket.create_connection((zkwire.HOST, other.peer_port), timeout=DEADLINE)
              for _ in range(100) for other in group.silos.values()]
    try:
        silo.kill()
        silo.start()
        others = [other for other in group.silos.values() if other is not silo]
        with suite.Background(lambda: silent.append(_knock(others[len(silent) % 2])) or time.sleep(0.005)):
            group.serve()
    finally:
        for connection in silent:
            connection.close()
    write(silo, "/after")


def _rest(connection):
    """What still comes until the other side closes."""
    rest = b""
    try:
        while more := connection.recv(4096):
            rest += more
    except ConnectionResetError:
        pass
    return rest


def _knock(silo):
    return socket.create_connection((zkwire.HOST, silo.peer_port), timeout=DEADLINE)


@suite.long_only
def test_wrong_key(group):
    """a member with another key, or none, stays outside and is told why"""
    silo = group.follower()
    silo.stop()
    other = group.folder / "other"
    coord("key", "new", other)
    silo.start(f"Coord:EnsembleKeyFile={other}")
    group.wait(lambda: silo.says("its ensemble key is not the same as this member's"), "it to be told")
    assert silo.mode() not in ("leader", "follower")
    silo.stop()
    silo.start("Coord:EnsembleKeyFile=")
    group.wait(lambda: silo.says("Give all members the same ensemble key"), "it to be told")
    silo.stop()
    silo.start()
    group.serve()


@suite.long_only
def test_nodes_make_a_key(host="orleans"):
    """./coord up --nodes 3 creates a key that only its owner can read, and uses it"""
    with ensemble.Ensemble(host=host) as group:
        assert stat.S_IMODE((group.data / "ensemble.key").stat().st_mode) == 0o600
        assert "no authentication" not in group.log.read_text()


@suite.long_only
def test_standalone_nodes_make_a_key():
    """./coord up --nodes 3 creates a key on the standalone host too"""
    test_nodes_make_a_key("standalone")


def test_forged_messages():
    """without a key, a client with the protocol cannot stop a member, make the term leap or write"""
    _forge(Keyed(key=False))


def _forge(members):
    with members.begin() as group:
        leader, follower = group.leader(), group.follower()
        write(leader, "/kept")
        term = 1
        for silo in group.silos.values():
            others = [other.number for other in group.silos.values() if other is not silo]
            incarnations = {other.number: _incarnation(other) for other in group.silos.values()}
            for number in others:
                say(silo, number, incarnations[number],
                    heartbeat(number, silo.number, 2 ** 62 - 2), b"\x01", bytes(40), os.urandom(200),
                    bytes([FORWARD, LEVEL]) + struct.pack(">i", 60) + b"\x3f" * 60,
                    unreadable_append(number, silo.number, term),
                    *[heartbeat(number, silo.number, t) for t in range(term, term + 4)])
            say(silo, 9, 77, forged_delete("/kept"), heartbeat(9, silo.number, 2 ** 61), port=1)
            say(silo, others[0], incarnations[others[0]], forged_delete("/kept"))
        group.serve()
        for silo in group.silos.values():
            assert silo.process.poll() is None, silo.log.read_text()
            assert read(silo, "/kept") == b"x"
        write(follower, "/after")
        assert any(silo.says("That is impossible") for silo in group.silos.values())
        assert any(silo.says("entry 1, which is not a command") for silo in group.silos.values())
        for silo in group.silos.values():
            silo.kill()
        for silo in group.silos.values():
            silo.start()
        group.serve()
        for silo in group.silos.values():
            assert read(silo, "/after") == b"x"
            # Heartbeats of the next few terms can be true, and so can elections.
            assert _term(silo) < 1000, _term(silo)


@suite.long_only
def test_persistent_guest(members=Keyed):
    """a guest that keeps claiming to lead gains nothing during an election, without a quorum, or at a restart"""
    def claim(silo):
        with contextlib.suppress(OSError), _knock(silo) as link:
            link.sendall(greeting(9, silo.number, 77, port=1))
            link.recv(4096)
            for _ in range(20):
                link.sendall(frame(heartbeat(9, silo.number, 1_000_000)))
                time.sleep(0.005)
        time.sleep(0.005)

    with members(key=False).begin() as group, contextlib.ExitStack() as claims:
        write(group.leader(), "/kept")
        for silo in group.silos.values():
            claims.enter_context(suite.Background(functools.partial(claim, silo)))
        group.wait(lambda: all(silo.says("Member 9 at") for silo in group.silos.values()), "the guest's links")
        for _ in range(2):
            group.leader().kill()
        last, = (silo for silo in group.silos.values() if silo.process.poll() is None)
        group.wait(lambda: last.says("has had no leader for"), "a long time without a quorum")
        for silo in set(group.silos.values()) - {last}:
            silo.start()
        group.serve()
        for silo in group.silos.values():
            assert read(silo, "/kept") == b"x"
            assert _term(silo) < 1000, _term(silo)


def _incarnation(silo):
    manifest = (silo.data / "MANIFEST").read_text()
    return int(manifest.split("incarnation ")[1].split()[0], 16)


def test_swapped_directories(group):
    """two members with each other's directory say so and do no harm; with their own they go on"""
    write(group.leader(), "/kept")
    one, two = group.silos[1], group.silos[2]
    one.stop()
    two.stop()
    one.data, two.data = two.data, one.data
    for silo in (one, two):
        said = refused(silo)
        assert "belongs to member" in said and "no member needs to be removed" in said, said
    one.data, two.data = two.data, one.data
    said = refused(one, "Coord:EnsembleName=other")
    assert "belongs to member 1 of the ensemble 'coord'" in said, said
    one.start()
    two.start()
    group.serve()
    assert all(read(silo, "/kept") == b"x" for silo in group.silos.values())


@suite.long_only
def test_data_of_a_group_alone(group):
    """a group's data started without the group's settings are refused in a sentence, on both hosts"""
    # A silo alone is member 1: the first directory has its id, the second has another one.
    for number, reason in ((1, "belongs to member 1 of a group"), (2, "belongs to member 2")):
        silo = group.silos[number]
        silo.stop()
        for host in ("standalone", "orleans"):
            said = coord("up", "--port", silo.port, "--data", silo.data, "--host", host, code=1)
            assert reason in said and "Coord:Members" in said and "   at " not in said, said
        silo.start()
        group.serve()


@suite.long_only
def test_other_list():
    """a member that begins with another list of members is refused by name"""
    with Keyed() as group:
        for number in (1, 2, 3):
            group.silos[number] = group.silo(group, number)
        one, two, three = group.silos.values()
        one.start()
        two.start()
        three.start(f"Coord:Members={two.member},{three.member}")
        group.wait(lambda: two.says("member 3 began with the members 2,3, but this member's with 1,2,3")
                   or three.says("began with the members 1,2,3, but this member's with 2,3"), "it to be told")
        # A tree begins only with all its first members, so the others wait for the third.
        group.wait(lambda: one.says("has had no leader") and two.says("has had no leader"), "the others to wait")
        assert not {silo.mode() for silo in (one, two, three)} & {"leader", "follower"}
        three.stop()
        shutil.rmtree(three.data)
        three.start()
        group.serve()


def test_rolled_back_disk(group):
    """a member whose directory is an old copy is refused by name, and serves again with its newest one"""
    _roll_back(group)


def _roll_back(group, openings=(1, 5)):
    silo = group.follower()
    old, newest = group.folder / "old", group.folder / "newest"
    # Copied while it runs, as a snapshot of a disk is; then started often enough to have a higher number.
    write(silo, "/before")
    silo.stop()
    shutil.copytree(silo.data, old)
    silo.start()
    group.serve()
    for i in range(20):
        write(group.leader(), f"/acknowledged-{i}")
    last = _ask(silo, lambda client: client.call(zkwire.sync("/")).zxid)
    others = [other for other in group.silos.values() if other is not silo]
    group.wait(lambda: all(shown(other, silo) >= last for other in others), "the others to remember its data")
    silo.stop()
    silo.data.rename(newest)
    for opened in openings:
        shutil.copytree(old, silo.data)
        manifest = silo.data / "MANIFEST"
        _raise_generation(manifest, opened)
        before = {other.number: other.log.stat().st_size for other in others}
        silo.start()
        group.wait(lambda: all(
            f"member {silo.number} has less data than before" in other.log.read_text()[before[other.number]:]
            for other in others), "the others to say so")
        group.wait(lambda: silo.says("so this data directory is an old copy"), "it to be told")
        assert silo.mode() not in ("leader", "follower")
        assert all(read(other, "/acknowledged-19") == b"x" for other in others)
        silo.kill()
        shutil.rmtree(silo.data)
    newest.rename(silo.data)
    silo.start()
    group.serve()
    assert read(silo, "/acknowledged-19") == b"x"


@suite.long_only
def test_refused_copy():
    """an old copy that was refused once forms no majority with a member that was away, even after a restart"""
    with Keyed().begin() as group:
        copy, witness, away = group.silos.values()
        away.stop()
        copy.stop()
        shutil.copytree(copy.data, group.folder / "old")
        copy.start()
        group.wait(lambda: {copy.mode(), witness.mode()} == {"leader", "follower"}, "two members")
        write(witness, "/acknowledged")
        last = _ask(copy, lambda client: client.call(zkwire.sync("/")).zxid)
        group.wait(lambda: shown(witness, copy) >= last, "the other member to remember its data")
        copy.stop()
        shutil.rmtree(copy.data)
        (group.folder / "old").rename(copy.data)
        copy.start()
        group.wait(lambda: copy.says("takes no part in the group"), "it to be told")
        witness.stop()
        copy.kill()
        copy.start()
        away.start()
        # Long enough for an election. A shorter time would only make this test miss a fault.
        time.sleep(5)
        assert "leader" not in (copy.mode(), away.mode())
        copy.kill()
        witness.start()
        group.wait(lambda: away.mode() == "follower", "the members with real data")
        assert read(away, "/acknowledged") == b"x"


@suite.long_only
def test_copy_of_only_voter():
    """an old copy from before the group grew stops when it meets the others, however much it has written alone"""
    with Keyed(["Coord:ReconfigEnabled=true", f"Coord:SuperDigest={membership.SUPER_DIGEST}"]) as group:
        first = group.add(1)
        alone = f"Coord:Members={first.member}"
        write(first, "/early")
        first.stop()
        shutil.copytree(first.data, group.folder / "old")
        first.start(f"{alone},{group.second.member}")
        group.serve()
        others = [group.join(2), group.join(3)]
        write(first, "/acknowledged")
        group.wait(lambda: all(shown(silo, first) for silo in others), "the others to remember its data")
        for silo in group.silos.values():
            silo.stop()
        shutil.rmtree(first.data)
        (group.folder / "old").rename(first.data)
        first.start(alone)
        for number in range(50):
            write(first, f"/forked-{number}")
        first.stop()
        for silo in others:
            silo.start("Coord:Join=true")
        # A supervisor would start it again and again.
        for _ in range(4):
            assert "is an old copy. Put the newest directory back" in refused(first)
        assert read(others[0], "/acknowledged") == b"x"


@suite.long_only
def test_missing_mounts():
    """two of three members start with empty directories: they form no second group, and serve again with their own"""
    with Keyed().begin() as group:
        *wiped, whole = group.silos.values()
        write(whole, "/acknowledged")
        group.wait(lambda: all(shown(whole, silo) for silo in wiped), "it to remember the others")
        for silo in wiped:
            silo.stop()
            silo.data.rename(group.folder / f"unmounted-{silo.number}")
        for silo in wiped:
            silo.start()
        group.wait(lambda: all(silo.says("has no data, and cannot join") for silo in wiped), "both to stay out")
        group.wait(lambda: not any(silo.mode() in ("leader", "follower") for silo in wiped), "neither to serve")
        for silo in wiped:
            silo.kill()
        for silo in wiped:
            shutil.rmtree(silo.data, ignore_errors=True)
            (group.folder / f"unmounted-{silo.number}").rename(silo.data)
            silo.start()
        group.serve()
        assert read(wiped[0], "/acknowledged") == b"x"


@suite.long_only
def test_missing_mount_of_founder():
    """the only first voter of a group that has grown stops if it starts with an empty directory and its first list"""
    with Keyed(["Coord:ReconfigEnabled=true", f"Coord:SuperDigest={membership.SUPER_DIGEST}"]) as group:
        first = group.begin_alone()
        alone = f"Coord:Members={first.member}"
        others = [group.join(2), group.join(3)]
        write(first, "/acknowledged")
        group.wait(lambda: all(shown(silo, first) for silo in others), "the others to remember its data")
        first.stop()
        shutil.rmtree(first.data)
        assert "or mount it" in refused(first, alone)


@suite.long_only
def test_leftover():
    """a member that is left over from a group that was emptied on purpose does not stop the new group"""
    with Keyed(["Coord:ReconfigEnabled=true", f"Coord:SuperDigest={membership.SUPER_DIGEST}"]).begin() as group:
        founders = list(group.silos.values())
        members = "Coord:Members=" + ",".join(silo.member for silo in founders)
        leftover = group.join(4)
        group.wait(lambda: (leftover.data / "SHOWN").exists() and all(shown(leftover, silo) for silo in founders),
                   "it to remember the others")
        for silo in group.silos.values():
            silo.kill()
        for silo in founders:
            shutil.rmtree(silo.data)
            silo.start(members)
        leftover.start("Coord:Join=true")
        group.wait(lambda: all(silo.says("it knows this member with another data") for silo in founders), "its refusal")
        assert not any(silo.says("takes no part") or (silo.data / "REFUSED").exists() for silo in founders)
        group.wait(lambda: any(silo.mode() == "leader" for silo in founders), "the new group to serve")


@suite.long_only
def test_other_loopbacks():
    """members link at other addresses of the loopback, with certificates of an intermediate authority"""
    with Keyed(key=False) as group:
        for name, issuer in (("root", None), ("issuer", "root"), ("member", "issuer")):
            signed = ["-CA", f"{issuer}.pem", "-CAkey", f"{issuer}.key"] if issuer else []
            subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", f"/CN={name}",
                            "-keyout", f"{name}.key", "-out", f"{name}.pem", *signed],
                           cwd=group.folder, check=True, capture_output=True)
        chain = group.folder / "chain.pem"
        chain.write_text("".join(
            (group.folder / name).read_text() for name in ("member.pem", "issuer.pem", "member.key")))
        members = ",".join(f"{number}=127.0.0.{number + 1}:{servers.free_port()}" for number in (1, 2, 3))
        group.begin(f"Coord:Members={members}", f"Coord:PeerTls:CertificateFile={chain}",
                    f"Coord:PeerTls:CaFile={group.folder / 'root.pem'}")


def _raise_generation(manifest, opened):
    """As if the copy had been opened so often since."""
    lines = manifest.read_text().splitlines()
    lines[2] = f"generation {int(lines[2].split()[1]) + opened - 1}"
    body = "\n".join(lines[:4]) + "\n"
    manifest.write_text(body + f"crc32c {crc32c(body.encode()):08x}\n")


@suite.long_only
def test_large_writes():
    """30 MiB on three members, written at the leader and at a follower, is on all of them"""
    with Keyed(["Coord:MaxFrameBytes=31457281"]).begin() as group:
        leader, follower = group.leader(), group.follower()
        write(leader, "/large")
        terms = _term(leader)
        for silo in (leader, follower):
            data = os.urandom(30 * 1024 * 1024 - 100)
            _write_large(group, silo, data)
        group.serve()
        for silo in group.silos.values():
            assert read(silo, "/large") == data
            assert silo.process.poll() is None
            assert not silo.says("That is impossible"), silo.log.read_text()
        return f"{_term(group.leader()) - terms} elections meanwhile, of this machine's load"


def _write_large(group, silo, data):
    """On a busy machine the connection may be lost for other reasons: then once more."""
    end = time.monotonic() + servers.START_DEADLINE
    while time.monotonic() < end:
        try:
            client = zkwire.Client(silo.port)
            client.must(zkwire.put("/large", data))
            client.close()
            return
        except (zkwire.Disconnected, OSError):
            group.serve()
    raise AssertionError("the write never came through")


def _term(silo):
    for line in servers.four_letter_word(silo.port, "mntr").splitlines():
        if line.startswith("zk_coord_term\t"):
            return int(line.split("\t")[1])
    raise AssertionError("mntr has no term")


class OrleansSilo(Silo):
    """A silo of an Orleans cluster."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.silo_port = servers.free_port()

    def identity(self):
        listed = ",".join(f"{zkwire.HOST}:{self.group.silos[number].peer_port}" for number in (1, 2, 3))
        return [f"Coord:Cluster={listed}", f"Coord:MemberAddress={zkwire.HOST}:{self.peer_port}",
                f"Coord:SiloPort={self.silo_port}"]


class Silos(Keyed):
    """Silos of an Orleans cluster."""

    silo = OrleansSilo

    def __init__(self, settings=(), key=True):
        super().__init__(settings, key)
        self.silos = {number: self.silo(self, number) for number in (1, 2, 3)}

    def add(self, number, *settings):
        self.silos[number].start(*settings)
        return self.silos[number]


@suite.long_only
def test_rolled_back_silo():
    """on silos of an Orleans cluster, too, an old copy of a directory is refused, and the newest one serves again"""
    with Silos().begin() as group:
        _roll_back(group, openings=(5,))


@suite.long_only
def test_strangers_at_silos():
    """hundreds of silent connections do not keep a silo of an Orleans cluster from linking again"""
    with Silos().begin() as group:
        _return_through_silent(group, group.follower())


@suite.long_only
def test_guests_of_members():
    """a member dials only few of those who greet it and never join, and forgets them after a minute"""
    with Keyed(key=False).begin() as group, socket.create_server((zkwire.HOST, 0)) as guests:
        def dialled():
            """The guests that the silo dials within a few seconds."""
            found, end = set(), time.monotonic() + 5
            while select.select([guests], [], [], max(0, end - time.monotonic()))[0] and time.monotonic() < end:
                with guests.accept()[0] as link:
                    found.update(link.recv(4096)[11:12])
            return found

        silo = group.silos[1]
        silent = [_knock(silo) for _ in range(100)]
        for guest in range(10, 40):
            say(silo, guest, 77, heartbeat(guest, silo.number, 1), port=guests.getsockname()[1])
        assert 0 < len(dialled()) <= MAX_GUESTS
        # The silo has not remembered the first guest's data, so a real silo may still take that id.
        with socket.create_connection((zkwire.HOST, silo.peer_port), timeout=DEADLINE) as link:
            link.sendall(greeting(10, silo.number, 78, guests.getsockname()[1]))
            assert link.recv(4096)[8] == WELCOME
        suite.eventually(lambda: not dialled(), "the silo to give them up", servers.START_DEADLINE)
        for connection in silent:
            connection.close()
        write(silo, "/after")


@suite.long_only
def test_announced_frames_and_floods():
    """guests that announce frames of 64 MiB or flood a member with messages take little memory"""
    # The announced frames add up to 1 GiB, and so does the flood.
    most_mib, announced, floods = 500, struct.pack(">II", (64 << 20) - 1024, 0) + bytes(100), 1024
    with Keyed(key=False).begin() as group, contextlib.ExitStack() as links:
        silo = group.follower()
        before = _writable_mib(silo)
        for guest in range(10, 9 + MAX_GUESTS):
            links.enter_context(_link_as_guest(silo, guest)).sendall(announced)
        # A member reads the forwarded writes of a guest, and ignores them.
        megabyte = frame(forged_delete("/" + "x" * 16_000)) * 64
        with _link_as_guest(silo, 9) as link:
            for _ in range(floods):
                link.sendall(megabyte)
        growth = _writable_mib(silo) - before
        assert growth < most_mib, growth
        write(silo, "/after")
        assert all(each.process.poll() is None for each in group.silos.values())
    return f"{growth} MiB more"


def _link_as_guest(silo, guest):
    link = _knock(silo)
    link.sendall(greeting(guest, silo.number, 77, port=1))
    assert link.recv(4096)[8] == WELCOME
    return link


def _writable_mib(silo):
    """Unlike resident memory, this includes buffers that nothing has touched yet."""
    status = Path(f"/proc/{int((silo.data / 'silo.pid').read_text())}/status").read_text()
    return int(re.search(r"VmData:\s+(\d+)", status)[1]) >> 10


def test_orleans_key():
    """silos of an Orleans cluster with a key refuse strangers at both ports, and a silo with another key"""
    with Silos().begin() as group:
        one, late = group.silos[1], group.silos[3]
        late.kill()
        assert not one.says("no authentication")
        write(one, "/kept")
        with socket.create_connection((zkwire.HOST, one.peer_port), timeout=DEADLINE) as stranger:
            stranger.sendall(greeting(2, 1, 7))
            assert _rest(stranger) == b""
        # The group serves before Orleans opens its port.
        group.wait(lambda: servers.listens(one.silo_port), "Orleans' port")
        with socket.create_connection((zkwire.HOST, one.silo_port), timeout=DEADLINE) as stranger:
            stranger.sendall(b"GET / HTTP/1.1\r\n\r\n")
            assert b"coord" not in _rest(stranger)
        assert one.process.poll() is None, one.log.read_text()[-500:]

        other = group.folder / "other"
        coord("key", "new", other)
        late.start(f"Coord:EnsembleKeyFile={other}")
        group.wait(lambda: late.says("key is not the same"), "its refusal")
        late.kill()
        late.start()
        group.wait(lambda: _tried_again(group) and late.mode() in ("leader", "follower"), "the silo with the right key")
        assert read(late, "/kept") == b"x"


@suite.long_only
def test_orleans_tls():
    """silos of an Orleans cluster link by TLS; one without a certificate stays outside"""
    with tempfile.TemporaryDirectory(prefix="interop-") as folder:
        files = certificates.for_members(Path(folder))
        with Silos([f"Coord:PeerTls:{name}={path}" for name, path in files.items()], key=False) as group:
            group.begin()
            assert not any(silo.says("no authentication") for silo in group.silos.values())
            write(group.silos[1], "/kept")
            stranger, key = group.silos[3], group.folder / "other"
            stranger.kill()
            coord("key", "new", key)
            settings, group.settings = group.settings, ()
            stranger.start(f"Coord:EnsembleKeyFile={key}")
            # Long enough for a silo that is let in. A shorter time would only make this test miss a fault.
            time.sleep(5)
            assert stranger.mode() not in ("leader", "follower")
            stranger.kill()
            group.settings = settings
            stranger.start()
            group.wait(lambda: len(_tried_again(group) & {"leader", "follower"}) == 2
                       and stranger.mode() in ("leader", "follower"), "the third silo with its certificate")
            assert read(stranger, "/kept") == b"x"


@suite.long_only
def test_orleans_tls_chains():
    """silos below different intermediate authorities link; a client's certificate opens only the port for clients"""
    with Silos(key=False) as group:
        def issue(name, issuer=None, *more):
            signed = ["-CA", f"{issuer}.pem", "-CAkey", f"{issuer}.key"] if issuer else []
            subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", f"/CN={name}",
                            "-keyout", f"{name}.key", "-out", f"{name}.pem", *signed, *more],
                           cwd=group.folder, check=True, capture_output=True)

        def chain(name, *more):
            issue(f"above-{name}", "root")
            issue(name, f"above-{name}", *more)
            parts = (f"{name}.pem", f"above-{name}.pem", f"{name}.key")
            (group.folder / name).write_text("".join((group.folder / part).read_text() for part in parts))
            return group.folder / name

        issue("root")
        root, clients = group.folder / "root.pem", servers.free_port()
        for number, more in ((1, [f"Coord:GrainClientPort={clients}"]), (2, []), (3, [])):
            group.add(number, f"Coord:PeerTls:CertificateFile={chain(f'silo{number}')}",
                      f"Coord:PeerTls:CaFile={root}", "Coord:PeerTls:Names=silo1,silo2,silo3", *more)
        group.wait(lambda: all(silo.says("\nready") for silo in group.silos.values()), "all silos")
        context = ssl.create_default_context(cafile=root)
        context.check_hostname, context.verify_flags = False, ssl.VERIFY_DEFAULT
        context.load_cert_chain(chain("app", "-addext", "extendedKeyUsage=clientAuth"))

        def is_greeted(port):
            plain = socket.create_connection((zkwire.HOST, port), zkwire.DEADLINE)
            with contextlib.suppress(ssl.SSLError, ConnectionError), context.wrap_socket(plain) as connection:
                # Whoever passes TLS is greeted, or is waited for. Anybody else is disconnected.
                connection.settimeout(3)
                with contextlib.suppress(TimeoutError):
                    return connection.recv(1) != b""
                return True
            return False

        first = group.silos[1]
        assert is_greeted(clients) and not first.says("for clients only")
        assert not is_greeted(first.silo_port)
        group.wait(lambda: first.says("'CN=app' is for clients only"), "the reason in the log")


def _tried_again(group):
    """The silos' roles. On a busy machine, a silo that did not join in time is restarted."""
    for silo in group.silos.values():
        if silo.process.poll() is not None:
            silo.start()
    return {silo.mode() for silo in group.silos.values()}


@contextlib.contextmanager
def _three_members():
    """For all tests that take a group. Each leaves it as it found it."""
    with Keyed() as group:
        yield group.begin()


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--long", action="store_true", help="also the tests that take long")
    options = parser.parse_args()
    report = suite.Report("hostile-peers")
    tests = suite.tests_of(sys.modules[__name__], options.long)
    if options.server != "coord":
        for test in tests:
            report.add("SKIP", test.__doc__, "our own ensemble")
        print(suite.summary(0, 0, len(tests)))
        sys.exit(0)
    sharing = [test for test in tests if "group" in inspect.signature(test).parameters]
    suite.run_with(_three_members(), report, options.match, sharing)
    suite.run_tests(report, options.match, [test for test in tests if test not in sharing])
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
