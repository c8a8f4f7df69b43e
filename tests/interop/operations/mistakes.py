"""An operator clones a member, reuses a directory, or gives the members different settings. The group goes on.

Some tests pause to give a fault time to show. On a slow machine they may miss it.
"""

import contextlib
import fcntl
import os
import resource
import shutil
import signal
import subprocess
import sys
import time

from lab import admin, ensemble, membership, postgres, servers, suite, zkwire
from lab.scenarios.keyed import Keyed, coord, read, refused, shown, write

SUITES = [suite.Suite("mistakes", part="operations", minutes=20)]

CHANGEABLE = ["Coord:ReconfigEnabled=true", f"Coord:SuperDigest={membership.SUPER_DIGEST}"]


def members_of(silos):
    return "Coord:Members=" + ",".join(silo.member for silo in silos)


def _leader_first(members):
    return sorted(members, key=lambda one: "leader" not in servers.four_letter_word(one.port, "srvr"))


def test_clones():
    """copies of two running members are refused, and the real members go on"""
    with Keyed([servers.PATIENT_ELECTIONS]).begin() as group:
        members = list(group.silos.values())
        write(members[0], "/before")
        # The copies must have all entries. Otherwise they are refused as old.
        time.sleep(1)
        for real in members[:2]:
            clone = group.silos[10 + real.number] = group.silo(group, real.number)
            clone.data, clone.log = group.folder / f"clone{real.number}", group.folder / f"clone-log{real.number}"
            shutil.copytree(real.data, clone.data, ignore=shutil.ignore_patterns("*.pid"))
            clone.start(members_of(clone if silo is real else silo for silo in members))
            group.wait(lambda: clone.says("another process") or real.says("seen newer data") or clone.says("old copy"),
                       "one of the two to be refused")
            assert not real.says("seen newer data"), "the clone has displaced the real member"
        for silo in members:
            write(silo, f"/after-{silo.number}")


def _start_over(group, leftover, *settings):
    """Empties the first members, and starts them as a new group. Returns them."""
    founders = [silo for silo in group.silos.values() if silo is not leftover]
    group.wait(lambda: (leftover.data / "SHOWN").exists() and all(shown(leftover, silo) for silo in founders),
               "it to remember the others")
    for silo in group.silos.values():
        silo.stop()
    for silo in founders:
        shutil.rmtree(silo.data)
        silo.start(*settings)
    write(founders[0], "/new")
    return founders


def _survive_refusal(group, founders):
    group.wait(lambda: all(silo.says("it knows this member with another data") for silo in founders), "its refusal")
    # A silo is only a guest until the others have read the list of silos.
    time.sleep(15)
    assert not any((silo.data / "REFUSED").exists() for silo in founders), "the new group has stopped"
    assert all(read(silo, "/new") == b"x" for silo in founders)


def test_added_leftover():
    """a member that is added with the directory of an earlier group does not stop the new group"""
    with Keyed(CHANGEABLE).begin() as group:
        members = members_of(group.silos.values())
        leftover = group.join(4)
        founders = _start_over(group, leftover, members)
        group.command("add", f"4={zkwire.HOST}:{leftover.peer_port}", "--clients", str(leftover.port),
                      "--observer", "--wait", "1s", code=1)
        leftover.start("Coord:Join=true")
        _survive_refusal(group, founders)


def test_used_directory():
    """a silo that has run alone refuses to join a group, and keeps its data"""
    with Keyed() as group:
        silo = group.add(4)
        write(silo, "/own")
        silo.stop()
        assert "a group of its own" in refused(silo, members_of([group.silo(group, 1), silo]), "Coord:Join=true")
        silo.start()
        assert read(silo, "/own") == b"x"


def test_rolling_heartbeat():
    """while the heartbeat is made slower member by member, the last member keeps its idle client"""
    with Keyed(CHANGEABLE).begin("Coord:ElectionTimeoutMs=9000", "Coord:HeartbeatIntervalMs=3000") as group:
        hasty = group.follower()
        hasty.stop()
        hasty.start()
        group.serve()
        group.wait(lambda: all(silo.says("other values for") for silo in group.silos.values()), "their settings")
        # The leader changes its heartbeat within a second.
        time.sleep(3)
        client = zkwire.Client(hasty.port)
        time.sleep(7)
        client.must(zkwire.create("/kept", b""))
        assert hasty.says("other values for Coord:ElectionTimeoutMs, Coord:HeartbeatIntervalMs")


def test_restore_on_unequal_members():
    """a snapshot that fits only the leader's memory is refused, and no member ends"""
    members = servers.ensemble(3, [admin.FREELY], super_digest=admin.DIGEST)
    with servers.running(members):
        leader, *others = _leader_first(members)
        client = zkwire.Client(leader.port)
        for number in range(250):
            client.must(zkwire.create(f"/{number}", os.urandom(1_000_000)))
        content, _ = admin.take(leader)
        for number in range(250):
            client.must(zkwire.delete(f"/{number}"))
        for member in others:
            zkwire.Client(member.port).must(zkwire.sync("/"))
            admin.take(member)
            member.stop()
            member.heap_limit = 192 << 20
            member.start()
        # Members report their limits once a second.
        time.sleep(5)
        status, answer = admin.restore(leader, content)
        assert status == 409 and "have no room for it" in answer["error"], answer
        assert all(zkwire.Client(member.port).call(zkwire.get("/0")).error == -101 for member in members)


def test_shared_audit_log():
    """a second silo refuses an audit log that another one writes"""
    with Keyed() as group:
        shared = f"Coord:AuditLog={group.folder / 'audit.log'}"
        write(group.add(1, shared), "/audited")
        second = group.silos[2] = group.silo(group, 2)
        # If it listed the first silo too, it would be refused for that before it opens the log.
        said = refused(second, shared, members_of([second]))
        assert "another silo writes to it" in said, said


def test_other_number_of_nodes():
    """--nodes refuses the folder of an ensemble of another size"""
    with Keyed().begin() as group:
        said = coord("up", "--nodes", 7, "--port", servers.free_port(7), "--data", group.folder, code=1)
        assert "began with 3 members" in said, said


def test_cleaning_job():
    """a job that deletes old files spares those that a running member cannot replace"""
    with Keyed() as group:
        silo = group.add(1)
        write(silo, "/kept")
        silo.stop()
        small = [silo.data / name for name in ("LOCK", "VOTERS", "MEMBER")]
        for file in small:
            os.utime(file, (0, 0))
        silo.start()
        group.wait(lambda: all(file.stat().st_mtime > 0 for file in small), "the files to look new")


@contextlib.contextmanager
def _unread(group, *options):
    """Runs `./coord up` with an output that is full from the start. Yields the process and its first port."""
    reader, writer = os.pipe()
    os.write(writer, bytes(fcntl.fcntl(writer, fcntl.F_GETPIPE_SZ)))
    port = servers.free_port(3)
    process = subprocess.Popen(
        ["./coord", "up", "--host", "standalone", "--port", str(port), "--data", group.folder / "data", *options],
        cwd=servers.REPOSITORY, stdout=writer, stderr=writer, start_new_session=True)
    try:
        group.wait(lambda: _serves(port), "it to serve")
        yield process, port
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()
        os.close(reader)
        os.close(writer)


def _serves(port):
    with contextlib.suppress(OSError):
        return "Mode: " in servers.four_letter_word(port, "srvr")
    return False


def test_unread_failure():
    """a silo that has to stop ends, although nobody reads its output"""
    with Keyed() as group, _unread(group) as (process, port):
        (group.folder / "data").rename(group.folder / "gone")
        with contextlib.suppress(zkwire.Disconnected, OSError):
            zkwire.Client(port).call(zkwire.create("/lost", b""))
        assert process.wait(zkwire.DEADLINE) == 1


def test_unread_nodes():
    """--nodes starts its members, although nobody reads its output"""
    with Keyed() as group, _unread(group, "--nodes", "3") as (_, port):
        group.wait(lambda: _serves(port + 1) and _serves(port + 2), "the others to serve")


def test_hang_up():
    """SIGHUP stops --nodes in order, and leaves no member behind"""
    # Children would inherit an ignored signal, for instance from nohup.
    before = signal.signal(signal.SIGHUP, signal.SIG_DFL)
    with ensemble.Ensemble(host="standalone") as group:
        signal.signal(signal.SIGHUP, before)
        group.process.send_signal(signal.SIGHUP)
        code = group.process.wait(servers.STOP_DEADLINE)
        left = [int(file.parent.name) for file in group.data.glob("*/silo.pid")]
        group.kill(*left)
        assert (code, left) == (0, []), (code, left)


def test_rotating_logs():
    """the signals of a job that rotates logs do not end a silo that runs as a service"""
    before = signal.signal(signal.SIGHUP, signal.SIG_DFL)
    with servers.Server("coord") as server:
        signal.signal(signal.SIGHUP, before)
        client = zkwire.Client(server.port)
        for number in (signal.SIGHUP, signal.SIGUSR1, signal.SIGUSR2):
            os.kill(server.pid, number)
            time.sleep(1)
            client.must(zkwire.create(f"/{number.name}", b""))


def test_read_only_snapshots():
    """a silo goes on, and starts again, after a backup job has made its snapshots read-only"""
    server = servers.Server("coord", [admin.FREELY], super_digest=admin.DIGEST)
    if os.geteuid() == 0:
        server.program = ["setpriv", "--bounding-set=-dac_override", "./coord"]
    with server:
        for number in range(6):
            zkwire.Client(server.port).must(zkwire.create(f"/{number}", b"x"))
            admin.take(server)
            for file in server.data.glob("*.snap"):
                with contextlib.suppress(FileNotFoundError):
                    file.chmod(0o400)
        assert server.stop() == 0, server.log_tail()
        server.start()
        assert read(server, "/5") == b"x"


def test_read_only_segments():
    """a silo starts again after a backup job has made its older log files read-only"""
    server = servers.Server("coord", ["Coord:SegmentBytes=1048576"])
    if os.geteuid() == 0:
        server.program = ["setpriv", "--bounding-set=-dac_override", "./coord"]
    with server:
        for number in range(5):
            write(server, f"/{number}", bytes(600_000))
        server.kill()
        *older, _ = sorted(server.data.glob("*.wal"))
        assert older
        for file in older:
            file.chmod(0o400)
        server.start()
        assert read(server, "/0") == bytes(600_000)


def test_limit_on_files():
    """a silo says which file is larger than `ulimit -f` allows"""
    with servers.Server("coord") as server:
        client = zkwire.Client(server.port)
        resource.prlimit(server.pid, resource.RLIMIT_FSIZE, (1 << 20, 1 << 20))
        with contextlib.suppress(zkwire.Disconnected):
            for number in range(3):
                client.call(zkwire.create(f"/{number}", bytes(600_000)))
        suite.eventually(lambda: not server.running, "the silo to stop")
        assert "File too large" in server.log.read_text(), server.log_tail()


def test_quota_of_root():
    """an export is refused if ZooKeeper could not start from it"""
    with servers.Server("coord") as server:
        write(server, "/zookeeper/quota/zookeeper_limits", b"count=5")
        server.stop()
        code, text = postgres.coord("export", "--from-data", server.data, "--to-data", server.folder / "back")
        assert code == 1 and "ZooKeeper cannot start" in text, text


def test_removed_program():
    """silos go on after a deployment has removed the folder that they were started from"""
    for make in (servers.ensemble, servers.silos):
        members = make(3, [admin.FREELY], super_digest=admin.DIGEST)
        release = shutil.copytree(servers.REPOSITORY / "silo-host/bin/Release/net11.0", members[0].folder / "release")
        for member in members:
            member.program = ["env", "--chdir", release, "dotnet", release / "Orleans.Coord.SiloHost.dll"]
        with servers.running(members):
            shutil.rmtree(release)
            for member in members:
                write(member, f"/{member.port}", bytes(900_000))
                admin.take(member)
                assert admin.ask(member, "GET", "monitor")[0] == 200, member.log_tail()
            leader, *others = _leader_first(members)
            assert admin.restore(leader, admin.take(leader)[0])[0] == 200, leader.log_tail()
            assert leader.stop() == 0, leader.log_tail()
            for member in others:
                write(member, "/after")
                assert "Could not load" not in member.log.read_text(), member.log_tail()


def test_backups_beside_the_log():
    """backups on the log's disk stop before they take its reserve, and writes go on"""
    with Keyed() as group:
        backups = group.folder / "backups"
        backups.mkdir()
        silo = group.add(1, f"Coord:Backup:To={backups}", "Coord:Backup:IntervalMs=100",
                         f"Coord:DiskReserveBytes={shutil.disk_usage(backups).free * 2 // 3}")
        write(silo, "/before")
        group.wait(lambda: silo.says("share a disk with the log") or any(backups.iterdir()), "its attempt")
        assert not any(backups.iterdir())
        write(silo, "/after")


def test_daily_backups():
    """a large backlog is backed up early, however long the interval"""
    with Keyed() as group:
        backups = group.folder / "backups"
        backups.mkdir()
        silo = group.add(1, f"Coord:Backup:To={backups}", "Coord:Backup:IntervalMs=86400000",
                         f"Coord:Backup:MaxLogBytes={64 << 20}")
        for number in range(40):
            write(silo, f"/{number}", os.urandom(1_000_000))
        suite.eventually(lambda: any(backups.glob("*/*.snap")), "the backup", 60 + zkwire.DEADLINE)


def main():
    options = suite.arguments(__doc__).parse_args()
    report = suite.Report("mistakes")
    suite.run_tests(report, options.match, suite.tests_of(sys.modules[__name__], True))
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
