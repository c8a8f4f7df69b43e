"""An ensemble that grows, loses a disk, is repaired and shrinks, as processes, by `./coord member`, under load."""

import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from lab import servers, suite, zkwire
from lab.certificates import for_members
from lab.membership import SUPER, Group, Load

SUITES = [suite.Suite("membership", part="operations", minutes=20, short=True, long_options=["--long"])]
NEEDS = ["openssl"]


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
                "add", f"3={zkwire.HOST}:1", "--clients", "2", "--wait", "1", code=1)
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
        group.command("add", f"4={zkwire.HOST}:{servers.free_port()}", "--clients", str(servers.free_port()),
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
        members = (f"server.1={zkwire.HOST}:{first.peer_port}:1;{zkwire.HOST}:{first.port},"
                   f"server.2={zkwire.HOST}:{second.peer_port}:1:observer")
        reconfig, any_version = 16, zkwire.integer(-1) * 2
        client.must((reconfig, zkwire.buffer(None) * 2 + zkwire.text(members) + any_version))
        group.wait(lambda: second.mode() == "observer", "the observer to serve")
        assert "cannot be asked" in group.command("promote", "2")
        group.wait(lambda: second.mode() == "follower", "it to vote")


@suite.long_only
def test_peer_tls():
    """with certificates the members link; a member without one is refused"""
    with tempfile.TemporaryDirectory(prefix="interop-") as folder:
        files = for_members(Path(folder))
        with Group([f"Coord:PeerTls:{name}={path}" for name, path in files.items()]) as group:
            first = group.begin_alone()
            group.join(2)
            group.settings = ()
            stranger = group.add(3, "Coord:Join=true")
            assert "refuses" not in group.command(
                "add", f"3={zkwire.HOST}:{stranger.peer_port}", "--clients", str(stranger.port), "--wait", "3", code=1)
            group.wait(lambda: first.says("TLS: ") or first.says("Closed 127.0.0.1"), "the stranger to be refused")
            assert stranger.mode() is None
            assert "unreachable" in group.command("list")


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
