"""Members that lose their disks and replace themselves, under writers, until the ids have gone round."""

import contextlib
import re
import shutil
import signal
import subprocess
import sys

from lab import membership, servers, suite, zkwire
from lab.scenarios import duties
from lab.scenarios.replacing import DEFAULT, ORDERS, SelfReplacing, voters_at

SUITES = [suite.Suite("replacing", part="cluster", minutes=90)]

WITH_LOGIN = ["Coord:ReconfigEnabled=true", f"Coord:SuperDigest={membership.SUPER_DIGEST}"]


def test_wiped() -> None:
    """all three members are wiped in turn, each as soon as the last is ready; a namespace follows"""
    with SelfReplacing() as cluster:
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
    with SelfReplacing(servers.WITHOUT_ORLEANS) as cluster:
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
    with SelfReplacing(servers.WITHOUT_ORLEANS) as cluster:
        # At its new address it knows the others only from its log. A later write stores that their list is committed.
        cluster.wait(lambda: voters_at([cluster.silos[3].port]) == [1, 2, 3], "the list of members")
        with contextlib.closing(cluster.client(DEFAULT, 3)) as client:
            client.must(zkwire.create("/later"))
        moved = servers.Server("coord", [*cluster.silos[3]._extra, "Coord:Join=true",
                                         f"Coord:MemberAddress={zkwire.HOST}:{servers.free_port()}"])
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
    with SelfReplacing(servers.WITHOUT_ORLEANS) as cluster:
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
    with SelfReplacing(servers.WITHOUT_ORLEANS) as cluster:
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
    servers.build(servers.program_of(f"tests/{duties.SAMPLE}"))
    with duties.Duties() as cluster:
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
    with SelfReplacing(servers.WITHOUT_ORLEANS, pinned, *WITH_LOGIN) as cluster:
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
    with SelfReplacing(*WITH_LOGIN) as cluster:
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
    with SelfReplacing(servers.WITHOUT_ORLEANS, *WITH_LOGIN, "Coord:ReplaceLostMember=false") as cluster:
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
    with SelfReplacing(servers.WITHOUT_ORLEANS) as cluster, cluster.writing(DEFAULT):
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
    with SelfReplacing(count=4) as cluster:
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
