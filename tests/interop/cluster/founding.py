"""How a tree begins: only with all its first members, only once, and with zxids from the clock."""

import contextlib
import shutil
import subprocess
import sys
import unittest

from lab import servers, suite, zkwire
from lab.scenarios import replacing

SUITES = [suite.Suite("founding", part="cluster", minutes=20, short=True)]

NEEDS_ALL = "A new group begins only when all its first members run"
QUICK = "Coord:ElectionTimeoutMs=500"


def wipe(*silos: servers.Server) -> None:
    for silo in silos:
        if silo.running:
            silo.kill()
        shutil.rmtree(silo.data)
        silo.log.write_text("")


def write(silo: servers.Server, path: str) -> int:
    """Creates a znode, and returns its zxid."""
    with contextlib.closing(zkwire.Client(silo.port)) as client:
        client.must(zkwire.create(path))
        return int(client.last_zxid)


def has(silo: servers.Server, path: str) -> bool:
    with contextlib.closing(zkwire.Client(silo.port)) as client:
        client.must(zkwire.sync("/"))
        return bool(client.call(zkwire.get(path)).error == zkwire.OK)


def await_instead_of_ready(silo: servers.Server, text: str) -> None:
    ready = f"ready {silo.address}"
    suite.eventually(lambda: any(word in silo.log.read_text() for word in (text, ready)), f"it says {text}")
    assert ready not in silo.log.read_text(), silo.log_tail()


def coord(silos: list[servers.Server], *words: str) -> str:
    done = subprocess.run(
        ["./coord", *words, "--servers", ",".join(silo.address for silo in silos), "--key", silos[0].key,
         "--timeout", "60s"], cwd=servers.REPOSITORY, capture_output=True, text=True, timeout=zkwire.DEADLINE)
    return done.stdout + done.stderr


def _lose_two_then_all(silos: list[servers.Server]) -> None:
    with servers.running(silos):
        before = write(silos[2], "/old")
        silos[2].stop()
        wipe(*silos[:2])
        for silo in silos[:2]:
            silo.launch()
        for silo in silos[:2]:
            await_instead_of_ready(silo, NEEDS_ALL)
        wipe(silos[2])
        silos[2].start()
        assert write(silos[2], "/old") > before


def test_cluster() -> None:
    """two empty members of a Cluster found nothing while the third is down; all three do, and zxids rise"""
    _lose_two_then_all(servers.ensemble(3, [QUICK]))


def test_members() -> None:
    """the same with Members and no key"""
    _lose_two_then_all(servers.with_members(3, [QUICK]))


def test_alone() -> None:
    """a lone silo keeps its zxids over a restart, and they rise when its folder is lost"""
    with servers.Server("coord", [servers.WITHOUT_ORLEANS]) as silo:
        first = write(silo, "/first")
        silo.stop()
        silo.start()
        second = write(silo, "/second")
        wipe(silo)
        silo.start()
        assert first < second < first + 100 < write(silo, "/first")


def test_grown() -> None:
    """a silo grows only with a list of the others, so it never begins anew, even after its removal"""
    a, b, c = silos = servers.ensemble(3)
    own, others = a._extra[-1].partition("=")[2], b._extra[-1].partition("=")[2]
    alone = f"Coord:Cluster={own}"
    with contextlib.ExitStack() as ends:
        for silo in silos:
            ends.callback(silo.destroy)
        a._extra.append(alone)
        a.start()
        write(a, "/kept")
        b._extra += [alone, "Coord:Join=true"]
        b.launch()
        await_instead_of_ready(b, "lists only itself")
        assert "lists only itself" in coord([a], "member", "add", f"2={others}", "--clients", str(b.port))
        b.stop()
        a.stop()

        del a._extra[-1:], b._extra[-2:]
        a.start()
        b.launch()
        c.launch()
        suite.eventually(lambda: all(f"ready {silo.address}" in silo.log.read_text() for silo in (b, c)), "they join")
        suite.eventually(lambda: coord([b], "member", "list").count("follower") == 2, "they vote")
        a.stop()
        a.log.write_text("")
        a._extra.append(alone)
        a.launch()
        await_instead_of_ready(a, "would begin a second tree")
        a.stop()

        a._extra.remove(alone)
        wipe(a)
        suite.eventually(lambda: "no member 1" in coord([b, c], "member", "remove", "1"), "its removal")
        a.start()
        assert has(a, "/kept")


def test_lone_silo_grows() -> None:
    """a silo that began without a list and a key grows to three voters with its data"""
    a, b, c = silos = servers.silos(3)
    with servers.Server("coord") as lone:
        before = write(lone, "/kept")
        lone.stop()
        a.data = lone.data
        with a, servers.running([b, c]):
            suite.eventually(lambda: coord(silos, "member", "list").count("follower") == 2, "they vote")
            a.kill()
            suite.eventually(lambda: "leader" in coord([b, c], "status"), "another one leads")
            assert has(c, "/kept") and write(b, "/later") > before


def test_grows_while_away() -> None:
    """new silos that start while the single founder is away give up founding when it comes, and then join it"""
    a, b, c = silos = servers.silos(3)
    with servers.Server("coord") as lone:
        write(lone, "/kept")
        lone.stop()
        a.data = lone.data
        with b.launched(), c.launched():
            suite.eventually(lambda: all((silo.data / "VOTERS").exists() for silo in (b, c)), "they become founders")
            with a:
                for silo in (b, c):
                    await_instead_of_ready(silo, "start this silo again")
                    suite.eventually(lambda: not silo.running, "it ends")
                for silo in (b, c):
                    silo.start()
                suite.eventually(lambda: coord(silos, "member", "list").count("follower") == 2, "they vote")
                assert has(c, "/kept")


def test_first_founder() -> None:
    """the first founder, wiped and started before the others, gives up its new tree when they come"""
    with replacing.SelfReplacing(servers.WITHOUT_ORLEANS) as cluster:
        first = cluster.silos[1]
        write(first, "/kept")
        for silo in cluster.silos.values():
            silo.stop()
        cluster.take_disk(1)
        first.launch()
        cluster.wait((first.data / "VOTERS").exists, "it takes itself for a founder")
        cluster.start(2, 3)
        await_instead_of_ready(first, "start this silo again")
        cluster.wait(lambda: not first.running, "it ends")
        cluster.start(1)
        assert cluster.voters() == [2, 3, 4] and has(first, "/kept")


def test_late_mount() -> None:
    """a silo whose disk is not mounted yet replaces nobody, and goes on once its data are there"""
    private = ["unshare", "--mount", "--propagation=private"]
    if subprocess.run([*private, "true"], stderr=subprocess.DEVNULL).returncode != 0:
        raise unittest.SkipTest("needs the right to make mount namespaces")
    cluster = replacing.SelfReplacing(servers.WITHOUT_ORLEANS)
    for silo in cluster.silos.values():
        silo.program = [*private, "sh", "-c", 'mount --bind "$0" "$0" && exec ./coord "$@"', str(silo.data)]
    with cluster:
        late = cluster.silos[3]
        write(late, "/kept")
        disk = cluster.take_disk(3)
        late.program = ["./coord"]
        late.launch()
        await_instead_of_ready(late, "[524]")
        disk.replace(late.data)
        late.wait_ready()
        assert cluster.voters() == [1, 2, 3] and has(late, "/kept")


if __name__ == "__main__":
    options = suite.arguments(__doc__).parse_args()
    report = suite.Report("founding")
    if options.server != "coord":
        print(suite.summary(0, 0, 1))
        sys.exit(0)
    suite.run_tests(report, options.match, suite.tests_of(sys.modules[__name__]))
    sys.exit(report.finish())
