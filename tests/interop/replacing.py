#!/usr/bin/python3
"""Members that lose their disks and replace themselves, under writers, until the ids have gone round."""

import contextlib
import itertools
import json
import re
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import duties
import membership
import namespaces
import servers
import suite
import zkwire

DEFAULT, ORDERS = "default", "orders"
RECONFIG, ANY_VERSION = 16, zkwire.integer(-1) * 2
WITH_LOGIN = ["Coord:ReconfigEnabled=true", f"Coord:SuperDigest={membership.SUPER_DIGEST}"]


def voters_at(ports: list[int]) -> list[int]:
    """The ids of the voters in /zookeeper/config."""
    with contextlib.closing(namespaces.connect(lambda: ports)) as client:
        client.must(zkwire.sync("/"))
        text = zkwire.read_data(client.must(zkwire.get("/zookeeper/config")))[0].decode()
    return [int(found) for found in re.findall(r"^server\.(\d+)=.*:participant", text, re.M)]


class Cluster(namespaces.Cluster):
    """Silos that replace themselves. They keep their numbers here, while their ids change."""

    def __init__(self, *extra: str, count: int = 3) -> None:
        super().__init__(count, ["Coord:ReplaceLostMember=true", *extra])
        self._disks = itertools.count()
        for number, silo in self.silos.items():
            if servers.WITHOUT_ORLEANS in extra:
                silo._extra = [one for one in silo._extra if not one.startswith("Coord:Namespace")]
            else:
                silo._extra.append(f"Coord:NamespacePortOffset={number - 1}")

    def port(self, name: str, silo: int) -> int:
        return int(self.silos[silo].port if name == DEFAULT else super().port(name, silo))

    def voters(self) -> list[int]:
        return voters_at([self.silos[number].port for number in self.living])

    def figure(self, number: int, name: str) -> float:
        said = servers.four_letter_word(self.silos[number].port, "mntr")
        return float(re.findall(rf"^zk_{name}\t(\S+)", said, re.M)[0])

    def warnings(self, number: int) -> dict[str, str]:
        report = json.loads(servers.four_letter_word(self.silos[number].port, "hlth"))
        return {problem["check"]: problem["what"] for problem in report["problems"]}

    def take_disk(self, number: int) -> Path:
        """Kills a silo, and gives it an empty disk. Returns the old one."""
        silo = self.silos[number]
        if silo.running:
            silo.kill()
        old = Path(silo.folder) / f"old{next(self._disks)}"
        silo.data.rename(old)
        silo.data.mkdir()
        silo.log.write_text("")
        return old

    def put_disk(self, number: int, disk: Path) -> Path:
        """Kills a silo, and gives it another disk. Returns the one that it had."""
        own = self.take_disk(number)
        self.silos[number].data.rmdir()
        disk.rename(self.silos[number].data)
        return own

    def await_line(self, number: int, pattern: str) -> None:
        self.wait(lambda: re.search(pattern, self.silos[number].log.read_text()), f"silo {number} says {pattern}")

    def refuse(self, number: int, old: Path) -> None:
        """Starts a silo with an old disk. It is refused and changes nothing. Then the silo gets its own disk back."""
        silo, before = self.silos[number], self.voters()
        own = self.put_disk(number, old)
        silo.launch()
        self.await_line(number, "it was removed|another data directory")
        assert voters_at([one.port for one in self.silos.values() if one is not silo]) == before
        assert f"ready {silo.address}" not in silo.log.read_text()
        self.put_disk(number, own)
        self.start(number)

    def use_up(self, ids: range) -> None:
        """Adds observers that never come, and removes them."""
        with contextlib.closing(self.client(DEFAULT)) as client:
            client.send((zkwire.AUTH, zkwire.integer(0) + zkwire.text("digest") + zkwire.text(membership.SUPER)))
            client.receive_reply()
            for first in ids[::32]:
                some = range(first, min(first + 32, ids.stop))
                port = servers.free_port()
                lines = ",".join(f"server.{one}={servers.HOST}:{port}:1:observer;{port}" for one in some)
                for joining, leaving in ((zkwire.text(lines), zkwire.buffer(None)),
                                         (zkwire.buffer(None), zkwire.text(",".join(map(str, some))))):
                    request = (RECONFIG, joining + leaving + zkwire.buffer(None) + ANY_VERSION)
                    suite.eventually(lambda: client.call(request).error == zkwire.OK, "the change is accepted")

    @contextlib.contextmanager
    def writing(self, *names: str) -> Iterator[None]:
        """Afterwards each writer has its session, and finds all its writes."""
        writers = [namespaces.Writer(self, name, "/written") for name in names]
        with contextlib.ExitStack() as running:
            for writer in writers:
                running.enter_context(suite.Background(writer.write))
            yield
        for writer in writers:
            writer.check()


def test_wiped() -> None:
    """all three members are wiped in turn, each as soon as the last is ready; a namespace follows"""
    with Cluster() as cluster:
        cluster.create(ORDERS)
        with cluster.writing(DEFAULT, ORDERS):
            for number in cluster.silos:
                old = cluster.take_disk(number)
                cluster.start(number)
                assert cluster.figure(number, "coord_is_voter") == 1
                cluster.wait(lambda: "namespaces_starting" not in cluster.warnings(number), "the silo is ready")
                assert cluster.homes(ORDERS) == cluster.voters() == [number + 1, number + 2, number + 3]
            cluster.refuse(3, old)


def test_no_majority() -> None:
    """without a majority of the others nothing changes, and the log says why"""
    with Cluster(servers.WITHOUT_ORLEANS) as cluster:
        cluster.silos[2].stop()
        cluster.take_disk(3)
        cluster.silos[3].launch()
        cluster.await_line(3, "cannot join its cluster yet.*majority")
        assert not (cluster.silos[3].data / "VOTERS").exists()
        cluster.start(2)
        cluster.silos[3].wait_ready()
        assert cluster.voters() == [1, 2, 4]


def test_still_heard() -> None:
    """a member that is still heard from another address is not replaced until it ends"""
    with Cluster(servers.WITHOUT_ORLEANS) as cluster:
        # At its new address it knows the others only from its log. A later write stores that their list is committed.
        cluster.wait(lambda: voters_at([cluster.silos[3].port]) == [1, 2, 3], "the list of members")
        with contextlib.closing(cluster.client(DEFAULT, 3)) as client:
            client.must(zkwire.create("/later"))
        moved = servers.Server("coord", [*cluster.silos[3]._extra, "Coord:Join=true",
                                         f"Coord:MemberAddress={servers.HOST}:{servers.free_port()}"])
        shutil.copy(cluster.silos[3].key, moved.key)
        moved.data.rmdir()
        cluster.take_disk(3).rename(moved.data)
        with moved.launched():
            cluster.wait(lambda: "Linked to member 1" in moved.log.read_text(), "the moved member links")
            cluster.silos[3].launch()
            cluster.await_line(3, "still hears member 3")
            assert cluster.voters() == [1, 2, 3]
        cluster.silos[3].wait_ready()
        assert cluster.voters() == [1, 2, 4]


def test_other_name() -> None:
    """an empty silo whose address only resolves like that of a stopped member does not replace it"""
    with Cluster(servers.WITHOUT_ORLEANS) as cluster:
        stopped = cluster.silos[3]
        port = re.findall(r"Coord:MemberAddress=.*:(\d+)", "\n".join(stopped._extra))[-1]
        stopped.stop()
        other = servers.Server("coord", [*stopped._extra, "Coord:Join=true", f"Coord:MemberAddress=localhost:{port}"])
        shutil.copy(stopped.key, other.key)
        with other.launched():
            cluster.wait(lambda: re.search(r"\[524\]|\[535\]", other.log.read_text()), "the other silo decides")
        cluster.start(3)
        assert cluster.voters() == [1, 2, 3]


def test_nobody_answers() -> None:
    """a wiped member that starts before all others ends when they come, and replaces itself at its next start"""
    with Cluster(servers.WITHOUT_ORLEANS) as cluster:
        with contextlib.closing(cluster.client(DEFAULT)) as client:
            client.must(zkwire.create("/kept"))
        for silo in cluster.silos.values():
            silo.stop()
        cluster.take_disk(3)
        cluster.silos[3].launch()
        cluster.wait((cluster.silos[3].data / "VOTERS").exists, "it takes itself for a founder")
        cluster.start(1, 2)
        cluster.await_line(3, "start this silo again")
        cluster.wait(lambda: not cluster.silos[3].running, "it ends")
        cluster.start(3)
        assert cluster.voters() == [1, 2, 4]
        with contextlib.closing(cluster.client(DEFAULT, 3)) as client:
            client.must(zkwire.get("/kept"))


def test_application() -> None:
    """UseCoordCluster: two members are wiped in turn, and the singleton counts on without a token going back"""
    servers.build(servers.program_of(f"samples/{duties.SAMPLE}"))
    with duties.Cluster() as cluster:
        cluster.heal()
        for _ in range(2):
            victim = cluster.next_to("count")
            cluster.silos[victim].signal(signal.SIGKILL)
            cluster.silos[victim].process.wait()
            shutil.rmtree(cluster.folder / f"data{victim}")
            cluster.heal()
        cluster.next_to("count")
        assert max(voters_at(cluster.ports)) == 5
        counts, tokens = zip(*sorted(cluster.printed("count")))
        assert len(set(counts)) == len(counts) and list(tokens) == sorted(tokens), cluster.printed("count")


def test_level() -> None:
    """at level 13 health warns while ids run short, and the last one ends repairs; at level 14 they go on"""
    pinned = "Coord:FeatureLevel=13"
    with Cluster(servers.WITHOUT_ORLEANS, pinned, *WITH_LOGIN) as cluster:
        assert cluster.figure(1, "coord_ids_left") == 252 and "ids_short" not in cluster.warnings(1)
        cluster.use_up(range(4, 200))
        cluster.wait(lambda: cluster.warnings(1).get("ids_short", "").startswith("56 ids"), "the warning")
        cluster.use_up(range(200, 256))
        own = cluster.take_disk(3)
        cluster.silos[3].launch()
        cluster.await_line(3, "all 255 ids were used")
        cluster.put_disk(3, own)
        cluster.start(3)
        for number, silo in cluster.silos.items():
            silo.stop()
            silo._extra.remove(pinned)
            cluster.start(number)
        cluster.wait(lambda: cluster.voters() and "ids_short" not in cluster.warnings(1), "the warning ends")
        cluster.take_disk(3)
        cluster.start(3)
        assert cluster.voters() == [1, 2, 4]


def test_return() -> None:
    """ids return, also the founders'; a namespace follows, an old disk with a reused id is refused, and all restart"""
    with Cluster(*WITH_LOGIN) as cluster:
        cluster.login = ["--auth", membership.SUPER]
        cluster.create(ORDERS)
        cluster.use_up(range(4, 255))
        old = {}
        with cluster.writing(DEFAULT, ORDERS):
            # In the end each silo has the id that another one's line in the list names.
            for number, voters in ((1, [2, 3, 255]), (2, [1, 3, 255]), (3, [1, 2, 255]), (1, [1, 2, 3])):
                old.setdefault(number, cluster.take_disk(number))
                cluster.start(number)
                cluster.wait(lambda: "namespaces_starting" not in cluster.warnings(number), "the silo is ready")
                assert cluster.homes(ORDERS) == cluster.voters() == voters
                if number == 2:
                    cluster.refuse(1, old[1])
        for silo in cluster.silos.values():
            silo.kill()
        cluster.start(*cluster.silos)

        # A silo closes the connections that it carries when its own member begins to serve.
        def reads() -> bool:
            with contextlib.closing(cluster.client(ORDERS)) as client:
                return bool(client.call(zkwire.get("/written")).error == zkwire.OK)
        cluster.wait(reads, "the namespace serves its data")


def test_by_hand() -> None:
    """a returned id by `coord member replace`, and its holder alone continues the group after `coord recover`"""
    with Cluster(servers.WITHOUT_ORLEANS, *WITH_LOGIN, "Coord:ReplaceLostMember=false") as cluster:
        cluster.login, silo = ["--auth", membership.SUPER], cluster.silos[3]
        cluster.use_up(range(4, 256))
        cluster.take_disk(3)
        silo.launch()
        cluster.await_line(3, "coord member replace 3 259=")
        words = re.findall(r"coord (member replace .*) --key", silo.log.read_text())[0].split()
        cluster.coord(*words, "--wait", "4m", silos=[1, 2])
        cluster.wait(lambda: cluster.figure(3, "coord_is_voter") == 1, "it votes")
        for one in cluster.silos.values():
            one.stop()
        old = cluster.take_disk(3)
        subprocess.run(["./coord", "recover", "--force-new-group", "--data", old, "--to", silo.data, "--yes"],
                       cwd=servers.REPOSITORY, check=True, capture_output=True)
        silo._extra.append(f"Coord:Cluster={words[3].partition('=')[2]}")
        cluster.start(3)
        assert cluster.voters() == [4]


@suite.long_only
def test_worn_by_wipes(rounds: int) -> None:
    """300 times a member is wiped, one after the other; then an old disk with a reused id is refused"""
    with Cluster(servers.WITHOUT_ORLEANS) as cluster, cluster.writing(DEFAULT):
        disks = {}
        for done in range(rounds):
            number = done % 3 + 1
            held = int(re.findall(r"serverId=(\d+)", servers.four_letter_word(cluster.silos[number].port, "conf"))[0])
            old = cluster.take_disk(number)
            if held in disks or done < rounds - 260:
                shutil.rmtree(old)
            else:
                disks[held] = old
            cluster.start(number)
        reused = [held for held in cluster.voters() if held in disks]
        assert reused or rounds < 255, cluster.voters()
        assert cluster.figure(1, "coord_ids_left") == 252
        for held in reused:
            cluster.refuse((held - 1) % 3 + 1, disks[held])


@suite.long_only
def test_worn_by_moves(rounds: int) -> None:
    """300 times a namespace's member moves; then a silo is wiped, and the namespace heals"""
    with Cluster(count=4) as cluster:
        cluster.create(ORDERS)
        with cluster.writing(ORDERS):
            for done in range(rounds):
                oldest, to = cluster.members(ORDERS)[0], cluster.stranger(ORDERS)
                suite.eventually(lambda: cluster.ask(action="Move", name=ORDERS, silo=oldest["silo"], to=to) is None,
                                 "the move is granted")
                suite.eventually(lambda: oldest["silo"] not in cluster.homes(ORDERS), f"move {done} ends")
            assert cluster.members(ORDERS)[-1]["id"] == rounds + 3
            assert cluster.figure(1, f"coord_namespace_ids_left_{ORDERS}") == 252
            victim = cluster.homes(ORDERS)[0]
            cluster.take_disk(victim)
            cluster.start(victim)
            cluster.wait(lambda: victim not in cluster.homes(ORDERS), "the member is rebuilt")
            cluster.wait(lambda: cluster.figure(victim, f"coord_namespace_state_{ORDERS}") == 0, "it is healthy")


def main() -> None:
    parser = suite.arguments(__doc__)
    parser.add_argument("--rounds", type=int, default=300, help="wipes, and moves, of the long tests")
    options = parser.parse_args()
    report = suite.Report("replacing")
    tests = suite.tests_of(sys.modules[__name__])
    if options.server != "coord":
        print(suite.summary(0, 0, len(tests)))
        sys.exit(0)
    short = suite.chosen(tests, long=False)
    suite.run_tests(report, options.match, short)
    suite.run_tests(report, options.match, [test for test in tests if test not in short], options.rounds)
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
