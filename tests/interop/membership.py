#!/usr/bin/env python3
"""An ensemble that grows, loses a disk, is repaired and shrinks, as processes, by `./coord member`, under load."""

import base64
import functools
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import ensemble
import servers
import suite
import zkwire

SUPER = "super:test"
SUPER_DIGEST = "super:D/InIHSb7yEEbrWz8b9l71RjZJU="
DEADLINE = zkwire.DEADLINE


class Silo:
    """One member: `./coord up` with a folder and ports of its own."""

    program = ["./coord"]

    def __init__(self, group, number):
        self.group, self.number = group, number
        self.port, self.peer_port = servers.free_port(), servers.free_port()
        self.data, self.log = group.folder / str(number), group.folder / f"log{number}"
        self.process = None

    @property
    def member(self):
        return f"{self.number}={servers.HOST}:{self.peer_port};{servers.HOST}:{self.port}"

    def identity(self):
        """The settings that make it this member of this ensemble."""
        members = ",".join(silo.member for silo in self.group.silos.values())
        return f"Coord:ReplicaId={self.number}", f"Coord:Members={members}"

    def start(self, *settings):
        command = [*self.program, "up", "--port", str(self.port), "--data", str(self.data)]
        for setting in (*self.identity(), "Coord:ReconfigEnabled=true", f"Coord:SuperDigest={SUPER_DIGEST}",
                        *self.group.settings, *settings):
            command += ["--set", setting]
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                command, cwd=servers.REPOSITORY, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def says(self, text):
        return text in self.log.read_text()

    def mode(self):
        try:
            for line in servers.four_letter_word(self.port, "srvr").splitlines():
                if line.startswith("Mode: "):
                    return line.removeprefix("Mode: ")
        except OSError:
            pass
        return None

    def state(self):
        """What it is, and the last that it said."""
        if self.process is None:
            return f"silo {self.number}, not started"
        code = self.process.poll()
        state = self.mode() or "not serving" if code is None else f"ended with code {code}"
        return "\n".join([f"silo {self.number}, {state}:", *self.log.read_text(errors="replace").splitlines()[-8:]])

    def kill(self):
        self.process.kill()
        self.process.wait(servers.STOP_DEADLINE)

    def stop(self):
        self.process.terminate()
        return self.process.wait(servers.STOP_DEADLINE)


class ListedSilo(Silo):
    """A silo of `coord up --cluster`. The first three are on the list, and the others join them."""

    def identity(self):
        key = self.group.folder / "ensemble.key"
        if not key.exists():
            key.touch(0o600)
            key.write_bytes(base64.b64encode(os.urandom(32)))
        listed = ",".join(f"{servers.HOST}:{self.group.silos[number].peer_port}" for number in (1, 2, 3))
        return (f"Coord:Cluster={listed}", f"Coord:EnsembleKeyFile={key}", "Coord:JoinIfUnlisted=true",
                f"Coord:MemberAddress={servers.HOST}:{self.peer_port}")


class Group:
    """The silos of one ensemble, whatever their number at the moment."""

    silo = Silo

    def __init__(self, settings=()):
        self.settings = (servers.LONG_SESSIONS, *settings)
        self.folder = Path(tempfile.mkdtemp(prefix="interop-"))
        self.silos = {}

    @functools.cached_property
    def second(self):
        return self.silo(self, 2)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for silo in self.silos.values():
            if silo.process is not None and silo.process.poll() is None:
                silo.process.terminate()
        for silo in self.silos.values():
            if silo.process is not None:
                try:
                    silo.process.wait(servers.STOP_DEADLINE)
                finally:
                    silo.process.kill()
        shutil.rmtree(self.folder, ignore_errors=True)

    @property
    def ports(self):
        return [silo.port for silo in self.silos.values() if silo.process.poll() is None]

    def add(self, number, *settings):
        self.silos[number] = silo = self.second if number == 2 else self.silo(self, number)
        silo.start(*settings)
        return silo

    def begin_alone(self):
        """Starts a group of one that may grow. For that, its silo must list a further member."""
        first = self.add(1)
        self.wait(lambda: first.mode() == "leader", "the first silo to serve")
        first.stop()
        first.start(f"Coord:Members={first.member},2={servers.HOST}:{self.second.peer_port}")
        self.wait(lambda: first.mode() == "leader", "the first silo to serve again")
        return first

    def wait(self, condition, what):
        try:
            suite.eventually(condition, what, DEADLINE)
        except AssertionError as failure:
            raise AssertionError(f"{failure}\n" + "\n".join(silo.state() for silo in self.silos.values())) from None

    def leader(self):
        return self.one("leader")

    def one(self, mode):
        """A silo that was in this mode a moment ago: on a busy machine it may not be any more."""
        found = []

        def look():
            found[:] = [silo for silo in self.silos.values() if silo.mode() == mode]
            return found
        self.wait(look, f"a {mode}")
        return found[0]

    def command(self, *words, code=0):
        """Runs `./coord member` against all members that live."""
        done = subprocess.run(
            ["./coord", "member", *words, "--auth", SUPER,
             "--servers", ",".join(f"{servers.HOST}:{port}" for port in self.ports)],
            cwd=servers.REPOSITORY, capture_output=True, text=True, timeout=DEADLINE)
        assert done.returncode == code, f"{words}: {done.returncode}\n{done.stdout}{done.stderr}"
        return done.stdout + done.stderr

    def join(self, number, *words):
        """Starts a silo that waits, and adds it."""
        silo = self.add(number, "Coord:Join=true")
        self.wait(lambda: silo.says("waits to be added"), "the new silo to wait")
        said = self.command("add", f"{number}={servers.HOST}:{silo.peer_port}", "--clients", str(silo.port), *words)
        assert f"member {number} serves as" in said, said
        return silo


class Load:
    """Writers through all members that there are when it begins; nothing acknowledged may be missing at its end."""

    def __init__(self, group):
        self.group = group

    def __enter__(self):
        self.writers = [ensemble.Writer(self.group, start) for start in range(len(self.group.ports))]
        for writer in self.writers:
            writer.start()
        self.group.wait(lambda: all(len(w.acknowledged) > 20 for w in self.writers), "writes before")

    def __exit__(self, failure, *_):
        if failure:
            for writer in self.writers:
                writer.stopping = True
            return
        before = [len(w.acknowledged) for w in self.writers]
        self.group.wait(
            lambda: all(len(w.acknowledged) > b + 20 for w, b in zip(self.writers, before)), "writes after")
        paths = {path[1:] for writer in self.writers for path in writer.finish()}
        for silo in self.group.silos.values():
            if silo.mode() is None:
                continue
            missing = paths - self._children(silo)
            assert not missing, f"{silo.number} misses {len(missing)} of {len(paths)}, for instance {min(missing)}"

    def _children(self, silo):
        """On a busy machine a member may lose its leader, and its clients with it: then once more."""
        found = []

        def lists():
            try:
                client = zkwire.Client(silo.port)
                client.must(zkwire.sync("/"))
                found.append(set(zkwire.read_children(client.must(zkwire.children("/")))[0]))
                client.close()
            except (OSError, zkwire.Disconnected):
                pass
            return found
        self.group.wait(lists, f"silo {silo.number} to list its znodes")
        return found[0]


def test_life_of_an_ensemble():
    """one grows to three, a wiped disk is replaced, an observer is promoted, the leader is removed, all under load"""
    with Group() as group:
        group.begin_alone()
        for number in (2, 3):
            group.join(number)
        with Load(group):
            group.silos[3].kill()
            shutil.rmtree(group.silos[3].data)
            assert "unreachable" in group.command("list")
            group.command("remove", "3")
            assert "refuses the change" in group.command(
                "add", f"3={servers.HOST}:1", "--clients", "2", "--wait", "1", code=1)
            group.join(4)
        with Load(group):
            group.join(5, "--observer")
            assert group.silos[5].mode() == "observer"
            group.command("promote", "5")
            leader = group.leader()
            group.command("remove", str(leader.number))
            group.wait(lambda: leader.says("This silo was removed from its ensemble"), "the removed leader to say so")
            assert leader.mode() is None
            assert leader.stop() == 0
        listed = group.command("list")
        assert listed.count("participant") == 3 and listed.count("leader") == 1 and listed.count("follower") == 2, listed
        return listed.splitlines()[-1]


@suite.long_only
def test_wiped_disk():
    """a member whose disk was wiped is refused under its old id and waits; its data come back under a new one"""
    with Group() as group:
        group.begin_alone()
        for number in (2, 3):
            group.join(number)
        wiped = group.silos[3]
        wiped.kill()
        shutil.rmtree(wiped.data)
        wiped.start("Coord:Join=true")
        group.wait(lambda: wiped.says("It needs a new id only if its data are lost for good"), "it to be told")
        assert wiped.mode() is None
        wiped.kill()
        group.command("remove", "3")
        group.join(4)
        client = zkwire.Client(group.silos[4].port)
        client.must(zkwire.get("/zookeeper/config"))
        client.close()


@suite.long_only
def test_removal_that_waits():
    """a removed voter must keep running while a new one is absent, and it can be the survivor of a recovery"""
    with Group() as group:
        first = group.begin_alone()
        for number in (2, 3):
            group.join(number)
        zkwire.Client(first.port).must(zkwire.create("/kept"))
        group.command("add", f"4={servers.HOST}:{servers.free_port()}", "--clients", str(servers.free_port()),
                      "--wait", "1", code=1)
        assert "keep it running" in group.command("remove", "3", code=1)
        for silo in group.silos.values():
            silo.kill()
        last = group.silos[3]
        old, last.data = last.data, group.folder / "new"
        assert "was being removed" in subprocess.check_output(
            ["./coord", "recover", "--force-new-group", "--data", old, "--to", last.data, "--yes"],
            cwd=servers.REPOSITORY, stderr=subprocess.STDOUT, text=True)
        last.start()
        group.wait(lambda: last.mode() == "leader", "the survivor to serve")
        zkwire.Client(last.port).must(zkwire.put("/kept", b"still"))


@suite.long_only
def test_promotion_without_address():
    """an observer is promoted although the list has no address for its clients"""
    with Group() as group:
        first = group.begin_alone()
        second = group.add(2, "Coord:Join=true")
        client = zkwire.Client(first.port)
        client.send((zkwire.AUTH, zkwire.integer(0) + zkwire.text("digest") + zkwire.text(SUPER)))
        client.receive_reply()
        members = (f"server.1={servers.HOST}:{first.peer_port}:1;{servers.HOST}:{first.port},"
                   f"server.2={servers.HOST}:{second.peer_port}:1:observer")
        reconfig, any_version = 16, zkwire.integer(-1) * 2
        client.must((reconfig, zkwire.buffer(None) * 2 + zkwire.text(members) + any_version))
        group.wait(lambda: second.mode() == "observer", "the observer to serve")
        assert "cannot be asked" in group.command("promote", "2")
        group.wait(lambda: second.mode() == "follower", "it to vote")


@suite.long_only
def test_peer_tls():
    """with certificates the members link; a member without one is refused"""
    with tempfile.TemporaryDirectory(prefix="interop-") as folder:
        files = _certificates(Path(folder))
        with Group([f"Coord:PeerTls:{name}={path}" for name, path in files.items()]) as group:
            first = group.begin_alone()
            group.join(2)
            group.settings = ()
            stranger = group.add(3, "Coord:Join=true")
            assert "refuses" not in group.command(
                "add", f"3={servers.HOST}:{stranger.peer_port}", "--clients", str(stranger.port), "--wait", "3", code=1)
            group.wait(lambda: first.says("TLS: ") or first.says("Closed 127.0.0.1"), "the stranger to be refused")
            assert stranger.mode() is None
            assert "unreachable" in group.command("list")


def _certificates(folder):
    def openssl(*words):
        subprocess.run(["openssl", *words], cwd=folder, check=True, capture_output=True)
    openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2",
            "-subj", "/CN=ours", "-keyout", "ca.key", "-out", "ca.pem")
    openssl("req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
            "-subj", "/CN=member", "-keyout", "member.key", "-out", "member.csr")
    openssl("x509", "-req", "-in", "member.csr", "-CA", "ca.pem", "-CAkey", "ca.key", "-CAcreateserial", "-days", "1",
            "-out", "member.pem")
    return {"CertificateFile": folder / "member.pem", "KeyFile": folder / "member.key", "CaFile": folder / "ca.pem"}


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--long", action="store_true", help="also TLS between the members")
    options = parser.parse_args()
    report = suite.Report("membership")
    tests = suite.tests_of(sys.modules[__name__], options.long)
    if options.server != "coord":
        for test in tests:
            report.add("SKIP", test.__doc__, "our own ensemble")
        print(suite.summary(0, 0, len(tests)))
        sys.exit(0)
    suite.run_tests(report, options.match, tests)
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
