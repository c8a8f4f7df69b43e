"""A majority lost for good, and certificates that are renewed: three silos as processes, on either host."""

import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from lab import certificates, servers, suite, zkwire

SUITES = [suite.Suite("recovery", part="operations", minutes=10)]
NEEDS = ["python3-kazoo", "openssl"]

DEADLINE = zkwire.DEADLINE


def recover(*words, code=0):
    done = subprocess.run(["./coord", "recover", *map(str, words)], cwd=servers.REPOSITORY, capture_output=True,
                          text=True, timeout=servers.START_DEADLINE)
    assert done.returncode == code, f"code {done.returncode}: {done.stdout}{done.stderr}"
    return done.stdout + done.stderr


def stopped(group):
    for silo in group:
        silo.destroy()


def logs_of(group):
    return "\n".join(f"== {silo.address}\n{silo.log_tail()}" for silo in group)


def eventually(group, condition, what):
    try:
        suite.eventually(condition, what, DEADLINE)
    except AssertionError as failure:
        raise AssertionError(f"{failure}\n{logs_of(group)}") from None


def lose_two_and_recover(group):
    try:
        servers.start_all(group)
        survivor, second, third = group
        client = zkwire.Client(survivor.port)
        client.must(zkwire.create("/kept", b"before"))
        client.must(zkwire.create("/mine", b"", 1))
        # It still has the old list of members, so the new group refuses it.
        eventually(group, lambda: zkwire.read_data(client.must(zkwire.get("/zookeeper/config")))[0].count(b"server.") == 3,
                   "the list of members")
        client.must(zkwire.sync("/"))
        seen, session = client.last_zxid, client.session
        target = survivor.folder / "new"
        words = ("--force-new-group", "--data", survivor.data, "--to", target)
        assert "in use" in recover(*words, "--yes", code=1)
        client.abort()
        for silo in group:
            silo.kill()
        for lost in (second, third):
            # What is kept of one plays the old member that comes back.
            shutil.copytree(lost.data, lost.folder / "old")
            shutil.rmtree(lost.data)
            lost.data.mkdir()
        assert "--force-new-group" in recover("--data", survivor.data, "--to", target, code=1)
        said = recover(*words, code=2)
        assert "The members 2, 3 are removed" in said and "nothing was written" in said, said
        assert re.search(r"last entry has term [1-9]", said), said
        assert not target.exists()
        # A mounted disk is as good as an empty folder.
        (target / "lost+found").mkdir(parents=True)
        said = recover(*words, "--yes")
        zxid = int(re.search(r"recovered: .* at zxid 0x([0-9a-f]+)", said)[1], 16)
        assert zxid > seen, said
        assert "not empty" in recover(*words, "--yes", code=1)

        survivor.data = target
        survivor.start()
        # The client continues. Its session has ended, and its zxid is not ahead of the server's.
        try:
            zkwire.Client(survivor.port, session=session, last_zxid=seen)
            raise AssertionError("a session of the old group lives")
        except zkwire.SessionRefused:
            pass
        client = zkwire.Client(survivor.port, last_zxid=seen)
        assert zkwire.read_data(client.must(zkwire.get("/kept")))[0] == b"before"
        assert client.call(zkwire.exists("/mine")).error != zkwire.OK
        client.must(zkwire.put("/kept", b"after"))
        assert client.last_zxid > zxid

        second.data = second.folder / "old"
        second.launch()
        refused = re.compile(r"member 2 is not in this member's configuration")
        eventually(group, lambda: refused.search(survivor.log.read_text()), "the old member to be refused by name")
        eventually(group, lambda: "was removed" in second.log.read_text(), "the old member to be told")
        assert f"ready {second.address}" not in second.log.read_text()[second._log_start:]
        client.must(zkwire.put("/kept", b"still"))
        client.close()
    except zkwire.Disconnected as failure:
        raise AssertionError(f"{failure}\n{logs_of(group)}") from failure
    finally:
        stopped(group)


def test_standalone():
    """two of three silos are lost for good: one begins a new group, clients go on, an old member is refused"""
    lose_two_and_recover(servers.with_members(3))


def test_orleans():
    """the same with Cluster, on the Orleans host"""
    lose_two_and_recover(servers.silos(3))


class Certificates(certificates.Folder):
    """A certificate for each silo, which are replaced in place."""

    def put(self, silo, step, authority, trusted):
        self.issue("next", f"/CN=silo{silo}-{step}", authority, f"subjectAltName=IP:{zkwire.HOST}")
        bundle = "".join(Path(self.file(f"{name}.pem")).read_text() for name in trusted)
        Path(self.file("next-ca.pem")).write_text(bundle)
        for new, old in (("next-ca.pem", f"ca{silo}.pem"), ("next.key", f"silo{silo}.key"),
                         ("next.pem", f"silo{silo}.pem")):
            os.replace(self.file(new), self.file(old))

    def settings(self, silo):
        return [f"Coord:PeerTls:CertificateFile={self.file(f'silo{silo}.pem')}",
                f"Coord:PeerTls:KeyFile={self.file(f'silo{silo}.key')}",
                f"Coord:PeerTls:CaFile={self.file(f'ca{silo}.pem')}"]


def test_certificates_are_renewed():
    """the authority and the certificates of three silos are renewed one after the other while a client writes"""
    folder = Path(tempfile.mkdtemp(prefix="interop-"))
    group = servers.ensemble(3)
    try:
        files = Certificates(folder)
        for number, silo in enumerate(group, 1):
            files.put(number, 0, "ours", ["ours"])
            silo._extra += files.settings(number)
        servers.start_all(group)
        client = zkwire.Client(group[0].port)
        client.must(zkwire.create("/written"))
        before = _term(group[0])
        with suite.Background(lambda: client.must(zkwire.put("/written", b"x"))):
            for step, (authority, trusted) in enumerate(
                    [("ours", ["ours", "theirs"]), ("theirs", ["ours", "theirs"]), ("theirs", ["theirs"])], 1):
                for number, silo in enumerate(group, 1):
                    files.put(number, step, authority, trusted)
                    # The certificate's file is the last that was put there.
                    eventually(group, lambda: f"were read again: CN=silo{number}-{step}" in silo.log.read_text(),
                               f"step {step} at silo {number}")
            Path(files.file("silo1.pem")).write_text("broken")
            eventually(group, lambda: "links between members cannot be used" in group[0].log.read_text(),
                       "the broken file to be told of")
        elections = _term(group[0]) - before
        client.close()
        files.put(1, 4, "theirs", ["theirs"])
        # The others trust the new authority alone, so links with the old certificate would be refused.
        group[2].kill()
        group[2].start()
        client = zkwire.Client(group[2].port)
        client.must(zkwire.put("/written", b"over a new link"))
        client.close()
        return f"{elections} elections meanwhile, of this machine's load"
    finally:
        stopped(group)
        shutil.rmtree(folder)


def test_orleans_ports_follow_the_certificate():
    """Orleans' own port shows the new certificate without a restart"""
    folder, port = Path(tempfile.mkdtemp(prefix="interop-")), servers.free_port()
    [silo] = servers.silos(1, [f"Coord:SiloPort={port}"])
    try:
        files = Certificates(folder)
        files.put(1, 0, "ours", ["ours"])
        silo._extra += files.settings(1)
        silo.start()

        def shown():
            return subprocess.run(["openssl", "s_client", "-connect", f"{zkwire.HOST}:{port}"], input="", text=True,
                                  capture_output=True, timeout=zkwire.DEADLINE).stdout

        assert "silo1-0" in shown(), shown()
        files.put(1, 1, "ours", ["ours"])
        suite.eventually(lambda: "silo1-1" in shown(), "the new certificate", DEADLINE)
    finally:
        silo.destroy()
        shutil.rmtree(folder)


def _term(silo):
    lines = servers.four_letter_word(silo.port, "mntr")
    return int(re.search(r"zk_coord_term\t(\d+)", lines)[1])


if __name__ == "__main__":
    options = suite.arguments(__doc__.splitlines()[0]).parse_args()
    report = suite.Report("recovery")
    found = suite.tests_of(sys.modules[__name__])
    if options.server != "coord":
        for skipped in found:
            report.add("SKIP", skipped.__doc__, "our own ensemble")
    else:
        suite.run_tests(report, options.match, found)
    sys.exit(report.finish())
