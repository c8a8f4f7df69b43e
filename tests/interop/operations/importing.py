"""`coord import` and `export`, from and to a real ZooKeeper: everything is there, to the stat."""

import contextlib
import logging
import os
import re
import shutil
import signal
import struct
import subprocess
import sys
import tempfile
import time
import zlib
from pathlib import Path

from kazoo.client import KazooClient
from kazoo.security import make_digest_acl

from lab import servers, suite, zkwire
from lab.scenarios import moving
from lab.scenarios.imports import SUPER, Source, compare, read_all, run

SUITES = [suite.Suite("import", part="operations", minutes=40, short=True, long_options=["--long"])]
NEEDS = ["zookeeper", "python3-kazoo"]

# A list's number, then the stat as snapshots have it.
STAT = struct.Struct(">qqqqqiiiqq")


def run_import(*options, expect=0):
    return run("import", *options, expect=expect)


def check(source, target):
    """Everything that the source had is in the target, and zxids go on above."""
    with target:
        return compare(source, target)


def new_silo():
    """A silo that is not started yet, for what is imported."""
    return servers.Server("coord", [servers.WITHOUT_ORLEANS], super_digest=SUPER)


def test_live(source):
    """from a live ZooKeeper"""
    target = servers.Server("coord", super_digest=SUPER)
    printed = run_import("--from", source.server.address, "--auth", "digest:super:test", "--data", str(target.data))
    assert "verified" in printed and "have become persistent" in printed, printed
    return check(source, target)


def test_refused(source):
    """unreadable znodes are listed, and a second run continues where the first ended"""
    target = new_silo()
    printed = run_import("--from", source.server.address, "--data", str(target.data), expect=1)
    assert "/app/secret" in printed and "/app/masked" in printed and "--auth" in printed, printed
    assert (target.data / ".import").stat().st_mode & 0o007 == 0
    printed = run("import", "--from", source.server.address, "--data", str(target.data), COORD_AUTH="super:test")
    assert "continuing" in printed, printed
    return check(source, target)


def test_files(source):
    """from its data directory, snapshot and log"""
    target = new_silo()
    source.server.stop()
    source.server.start()  # which leaves a snapshot
    client = KazooClient(source.server.address, auth_data=[("digest", "super:test")])
    client.start(timeout=zkwire.DEADLINE)
    client.create("/after", b"the snapshot")
    client.set("/app", b"after the snapshot")
    client.set_acls("/app/null", [make_digest_acl("bob", "pw", all=True)])
    client.delete("/app/empty/0001")
    client.delete("/app/empty/0002")
    client.stop()
    client.close()
    source.znodes = read_all(source.server.port)
    source.server.stop()
    source.intact = source.server.folder / "intact"
    shutil.copytree(source.server.data, source.intact)
    printed = run_import("--from-data", str(source.server.data), "--data", str(target.data))
    assert "verified" in printed, printed
    return check(source, target)


@suite.long_only
def test_partial_ensemble(source):
    """members that did not get the imported data serve no empty tree; with the data of a second import, they join"""
    first, *others = members = servers.ensemble(3, super_digest=SUPER)

    def fill(member):
        run_import("--from-data", str(source.server.data), "--data", str(member.data), "--voters", "1,2,3")

    try:
        fill(first)
        first.launch()
        for member in others:
            member.launch()
            # A member that finds others running waits to join them, and makes no directory.
            suite.eventually(lambda: any(words in member.log_tail(200) for words in (
                "takes no part in the group", "has no data, and cannot join")), "the member to stay out")
        suite.eventually(lambda: "began with an empty directory" in first.log_tail(200), "the reason")
        for member in others:
            member.kill()
            shutil.rmtree(member.data, ignore_errors=True)
            fill(member)
        for member in others:
            member.launch()
        for member in members:
            member.wait_ready()
        return compare(source, others[1])
    finally:
        for member in members:
            member.destroy()


def test_ensemble(source):
    """into three members that start as one ensemble, each from its own copy"""
    members = servers.ensemble(3, super_digest=SUPER)
    folders = [word for member in members for word in ("--data", str(member.data))]
    printed = run_import("--from-data", str(source.server.data), *folders, "--voters", "1,2,3")
    assert printed.count("verified") == 3, printed
    # Otherwise the first start would choose the voters.
    assert (members[0].data / "VOTERS").read_text().startswith("voters 1 2 3\n")
    with servers.running(members):
        noted = compare(source, members[2])
        members[0].kill()
        members[0].start()
        client = zkwire.Client(members[0].port)
        client.must(zkwire.sync("/"))
        client.must(zkwire.create("/by-the-new-ensemble", b""))
        client.close()
        return noted


def test_not_twice(source):
    """a folder that holds a silo's data is refused"""
    target = new_silo()
    run_import("--from-data", str(source.server.data), "--data", str(target.data))
    printed = run_import("--from-data", str(source.server.data), "--data", str(target.data), expect=1)
    assert "already" in printed, printed
    target.destroy()


def test_damaged(source):
    """a damaged log is named"""
    target = new_silo()
    folder = source.server.data / "version-2"
    newest = max(folder.glob("log.*"), key=lambda path: int(path.suffix[1:], 16))
    raw = bytearray(newest.read_bytes())
    raw[60] ^= 1
    newest.write_bytes(raw)
    printed = run_import("--from-data", str(source.server.data), "--data", str(target.data), expect=1)
    assert newest.name in printed and "does not match its checksum" in printed, printed
    target.destroy()


def test_fixtures(_):
    """small directories written by hand are read or refused, and --check writes nothing"""
    fixtures = servers.REPOSITORY / "tests" / "Orleans.Coord.SiloHost.Tests" / "ZooKeeperFiles"
    right = {
        "gz": (0, "checked 8 znodes at zxid 0x101"),
        "log-from-500": (1, "there is no snapshot"),
        "list-in-the-log": (0, "checked 6 znodes at zxid 0x101"),
        "flipped-bit": (1, "snapshot.100"),
        "negative-versions": (0, "checked 8 znodes at zxid 0x100"),
        "zxid-in-the-name": (0, "checked 5 znodes at zxid 0x100"),
    }
    before = sorted(os.listdir(servers.REPOSITORY))
    for name, (code, words) in right.items():
        printed = run_import("--from-data", str(fixtures / name), "--check", expect=code)
        assert words in printed, printed
    assert sorted(os.listdir(servers.REPOSITORY)) == before


def crash_under_load(compression):
    """A real ZooKeeper with a snapshot every few hundred writes, killed under load, and its tree afterwards."""
    with servers.Server("zookeeper", super_digest=SUPER, snap_count=400, snapshot_compression=compression,
                        extended_types=True) as server:
        with moving.Writers(server.address, 12) as writers:
            suite.eventually(lambda: writers.written > 800, "enough writes")
            server.kill()
        printed = run_import("--from-data", str(server.data), "--check")
        suffix = f".{compression}" if compression else ""
        assert re.search(rf"reading snapshot.[0-9a-f]+{suffix}\n", printed), printed
        assert "is the same" in printed, printed
        # As ZooKeeper itself recovers it.
        target = new_silo()
        run_import("--from-data", str(server.data), "--data", str(target.data))
        server.start()
        theirs = read_all(server.port)
        writers.check(theirs)
        with target:
            ours = read_all(target.port)
        # Ephemeral znodes of dead sessions go one after the other.
        assert ours.keys() == theirs.keys(), sorted(ours.keys() ^ theirs.keys())[:5]
        different = [path for path in ours if ours[path][0] != theirs[path][0] or ours[path][2] != theirs[path][2]
                     or ours[path][1].version != theirs[path][1].version]
        assert not different, [(path, ours[path], theirs[path]) for path in different[:3]]
        return f"{len(ours)} znodes after {writers.written} counts"


def test_crash_plain(_):
    """killed under load, with snapshots taken meanwhile: ZooKeeper's own digest is the same"""
    return crash_under_load("")


def test_crash_gz(_):
    """the same with snapshot.compression.method=gz"""
    return crash_under_load("gz")


def test_crash_snappy(_):
    """the same with snapshot.compression.method=snappy"""
    return crash_under_load("snappy")


def test_observer(_):
    """an observer's directory, killed while others write through it: ZooKeeper's own digest is the same"""
    members = servers.Server.real_ensemble(["participant", "participant", "observer"], super_digest=SUPER, snap_count=400)
    observer = members[2]
    target = new_silo()
    try:
        servers.start_all(members)
        with moving.Writers(members[0].address, 6) as beside, moving.Writers(observer.address, 6, 6) as through:
            suite.eventually(lambda: beside.written > 600 and through.written > 600, "enough writes")
            observer.kill()
            # Nobody has asked it for anything since, so a member has at least what it has.
            beside.stop()
            printed = run_import("--from-data", str(observer.data), "--data", str(target.data))
            assert "is the same" in printed, printed
            observer.start()
            through.stop()
        theirs = read_all(members[0].port)
        with target:
            ours = read_all(target.port)
        unknown = ours.keys() - theirs.keys()
        written = [writer.path for writer in through.all]
        assert all(any(path.startswith(top) for top in written + ["/writers"]) for path in unknown), unknown
        for path in written:
            # It holds a prefix of the ensemble's history, so no counter is ahead of the members'.
            assert 0 <= int(ours[path][0] or b"-1") <= int(theirs[path][0]), (path, ours[path], theirs[path])
        return f"{len(ours)} znodes"
    finally:
        target.destroy()
        for member in members:
            member.destroy()


@contextlib.contextmanager
def following(*options, refusal=None):
    """`coord import --follow`, in step; afterwards it must have ended well, or with that refusal."""
    process = subprocess.Popen(["./coord", "import", "--follow", *options], cwd=servers.REPOSITORY, text=True,
                               stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    lines = []

    def wait_for(word):
        while True:
            line = process.stdout.readline()
            assert line, "".join(lines)
            lines.append(line)
            if word in line:
                return

    try:
        wait_for("in step with")
        yield process
        lines.append(process.communicate(timeout=zkwire.DEADLINE)[0])
        assert process.returncode == bool(refusal) and (refusal or "verified") in lines[-1], "".join(lines)
    finally:
        process.kill()
        process.wait()


def test_follow(_):
    """mirrored while 50 clients write; when they have stopped, a line on the terminal finishes"""
    with servers.Server("zookeeper", super_digest=SUPER) as server:
        target = new_silo()
        with moving.Writers(server.address, 50) as writers:
            with following("--from", server.address, "--auth", "digest:super:test", "--data",
                           str(target.data)) as process:
                reached = writers.written + 500
                suite.eventually(lambda: writers.written > reached, "more writes")
                writers.stop()
                process.stdin.write("\n")
                process.stdin.flush()
            theirs = read_all(server.port)
            with target:
                ours = read_all(target.port)
        different = sorted(path for path in theirs.keys() | ours.keys() if theirs.get(path) != ours.get(path))
        assert not different, [(path, theirs.get(path), ours.get(path)) for path in different[:3]]
        return f"{len(ours)} znodes"


def test_wiped_source(_):
    """the mirror stops if ZooKeeper comes back without its data"""
    with servers.Server("zookeeper") as server, tempfile.TemporaryDirectory(prefix="interop-") as folder:
        client = zkwire.Client(server.port)
        for number in range(100):
            client.must(zkwire.create(f"/{number}"))
        with following("--from", server.address, "--data", f"{folder}/data", refusal="went back") as process:
            server.stop()
            shutil.rmtree(server.data / "version-2")
            server.start()
            process.wait(zkwire.DEADLINE)


def test_switch_over(_):
    """50 clients go on writing while they move: ZooKeeper stops, its log's end is read, a silo takes its address"""
    server = servers.Server("zookeeper", super_digest=SUPER)
    target = new_silo()
    target.port = server.port
    try:
        server.start()
        with moving.Writers(server.address, 50) as writers:
            with following("--from", server.address, "--auth", "digest:super:test", "--from-data", str(server.data),
                           "--data", str(target.data)) as process:
                reached = writers.written + 500
                suite.eventually(lambda: writers.written > reached, "more writes")
                server.stop()
                moved = time.monotonic()
                process.send_signal(signal.SIGUSR1)
            target.start()
            before = writers.written
            suite.eventually(lambda: writers.written > before + 500, "writes to the silo")
            away = time.monotonic() - moved
            writers.stop()
            znodes = read_all(target.port)
            writers.check(znodes)
        return f"{len(znodes)} znodes, {away:.1f} s from the stop to 500 more writes"
    finally:
        server.destroy()
        target.destroy()


def test_old_files(_):
    """an old copy of the directory, one without its logs, and wrong voters are refused"""
    server = servers.Server("zookeeper")
    target = new_silo()
    try:
        server.start()
        client = zkwire.Client(server.port)
        client.must(zkwire.create("/early"))
        old = target.folder / "old"
        shutil.copytree(server.data, old)
        client.must(zkwire.create("/acknowledged"))
        client.close()
        with following("--from", server.address, "--from-data", str(old), "--data", str(target.data),
                       refusal="the running ZooKeeper has changes up to") as process:
            server.stop()
            process.send_signal(signal.SIGUSR1)
        assert not (target.data / "MANIFEST").exists()
        for log in old.glob("version-2/log.*"):
            log.unlink()
        assert "there is no transaction log" in run_import("--from-data", str(old), "--check", expect=1)
        words = ["--from-data", str(old), "--from-logs", str(old), "--data", str(target.data)]
        assert "Name all members" in run_import(*words, "--data", str(target.folder / "second"), expect=1)
        run_import(*words, "--voters", "2,3")
        assert "made for the members 2,3" in run("up", "--port", "0", "--data", str(target.data), expect=1)
    finally:
        server.destroy()
        target.destroy()


def test_way_back(source):
    """an exported snapshot is loaded by a real ZooKeeper, whose own digest of it is the same"""
    silo = new_silo()
    back = servers.Server("zookeeper", super_digest=SUPER, extended_types=True)
    try:
        run_import("--from-data", str(source.intact), "--data", str(silo.data))
        silo.start()
        client = KazooClient(silo.address, auth_data=[("digest", "super:test")])
        client.start(timeout=zkwire.DEADLINE)
        client.create("/by-the-silo", b"new")
        client.create("/by-the-silo/e", b"", ephemeral=True)
        client.set("/app", b"newest")
        client.stop()
        client.close()
        ours = read_all(silo.port)
        silo.stop()
        printed = run("export", "--from-data", str(silo.data), "--to-data", str(back.data))
        assert "extendedTypesEnabled" in printed and "ZooKeeper's digest" in printed, printed
        back.start()
        theirs = read_all(back.port)
        different = sorted(path for path in theirs.keys() | ours.keys() if theirs.get(path) != ours.get(path))
        assert not different, [(path, theirs.get(path), ours.get(path)) for path in different[:3]]
        assert "zk_digest_mismatches_count\t0" in servers.four_letter_word(back.port, "mntr")
        # It writes on, above all zxids.
        wire = zkwire.Client(back.port)
        newest = max(stat.pzxid for _, stat, _ in ours.values())
        assert wire.call(zkwire.create("/app/s-", b"", 2)).zxid > newest
        wire.close()
        refused = run("export", "--from-data", str(silo.data), "--to-data", str(back.data), expect=1)
        assert "not empty" in refused, refused
        return f"{len(theirs)} znodes"
    finally:
        silo.destroy()
        back.destroy()


def test_subtree(_):
    """a subtree is copied from a running silo to a running ZooKeeper, and znodes with other data are listed"""
    with new_silo() as silo, servers.Server("zookeeper") as back:
        client = KazooClient(silo.address, auth_data=[("digest", "bob:pw")])
        client.start(timeout=zkwire.DEADLINE)
        client.ensure_path("/top/copied")
        for number in range(500):
            client.create_async(f"/top/copied/{number}", b"%d" % number)
        client.create("/top/copied/secret", b"x", acl=[make_digest_acl("bob", "pw", all=True)])
        client.create("/top/left", b"")
        options = ("export", "--from", silo.address, "--to", back.address, "--subtree", "/top/copied", "--auth",
                   "digest:bob:pw")
        assert "503 znodes created" in run(*options)
        assert "503 were there" in run(*options)
        client.set("/top/copied/7", b"other")
        client.stop()
        client.close()
        assert "/top/copied/7" in run(*options, expect=1)
        assert "of 1 replaced" in run(*options, "--overwrite")
        found = read_all(back.port, [("digest", "bob:pw")])
        assert found["/top/copied/7"][0] == b"other" and found["/top/copied/secret"][2][0][1] == "digest"
        assert "/top/left" not in found


def test_large(_):
    """1,000,000 znodes come in from files"""
    folder = Path(tempfile.mkdtemp(prefix="interop-"))
    try:
        large_snapshot(folder)
        started = time.monotonic()
        printed = run_import("--from-data", str(folder), "--data", str(folder / "silo"))
        took = time.monotonic() - started
        assert "1000004 znodes" in printed, printed
        return f"{took:.1f} s"
    finally:
        shutil.rmtree(folder)


def test_large_live(_):
    """1,000,000 znodes of a live ZooKeeper come in, at once and in step with ten writers"""
    server = servers.Server("zookeeper", super_digest=SUPER, heap_mib=4096)
    large_snapshot(server.data)
    with server:
        target = new_silo()
        started = time.monotonic()
        printed = run_import("--from", server.address, "--auth", "digest:super:test", "--data", str(target.data))
        at_once = time.monotonic() - started
        assert "1000004 znodes" in printed, printed
        target.destroy()
        target = new_silo()
        with moving.Writers(server.address, 10) as writers:
            started = time.monotonic()
            with following("--from", server.address, "--auth", "digest:super:test", "--data",
                           str(target.data)) as process:
                in_step = time.monotonic() - started
                reached = writers.written + 500
                suite.eventually(lambda: writers.written > reached, "more writes")
                writers.stop()
                told = time.monotonic()
                process.stdin.write("\n")
                process.stdin.flush()
            finished = time.monotonic() - told
        with target:
            writers.check(read_all(target.port, top="/writers"))
        return f"at once {at_once:.1f} s; in step after {in_step:.1f} s, finished {finished:.1f} s after the word"


def large_snapshot(folder, count=1_000_000):
    """A snapshot as ZooKeeper writes it, of znodes with 100 bytes in a thousand folders."""
    out = bytearray()

    def znode(path, created):
        out.extend(zkwire.text(path) + zkwire.buffer(b"x" * 100) + STAT.pack(-1, 1, 1, 1, 1, 0, created, 0, 0, 1))

    out += b"ZKSN" + zkwire.integer(2) + b"\xff" * 8 + zkwire.integer(0) * 2
    znode("", 1001)
    for name in ("/zookeeper", "/zookeeper/quota", "/zookeeper/config"):
        znode(name, 0)
    for top in range(1000):
        znode(f"/{top:04}", count // 1000 - 1)
        for name in range(count // 1000 - 1):
            znode(f"/{top:04}/{name:06}", 0)
    out += zkwire.text("/")
    out += zlib.adler32(out).to_bytes(8, "big") + zkwire.text("/")
    (folder / "version-2").mkdir(parents=True)
    (folder / "version-2" / "snapshot.100").write_bytes(out)


# Those of the source, which the first of them fills and the last one damages; then those with servers of their own.
TESTS = [test_live, test_refused, test_files, test_ensemble, test_partial_ensemble, test_not_twice, test_way_back,
         test_damaged, test_fixtures, test_crash_plain, test_old_files]

# In its default run snapshots in snappy come from the source, in gz from a fixture.
LONG = [test_switch_over, test_subtree, test_follow, test_crash_gz, test_crash_snappy, test_observer, test_large,
        test_large_live, test_wiped_source]


def main():
    logging.getLogger("kazoo").addHandler(logging.NullHandler())
    parser = suite.arguments(__doc__)
    parser.add_argument("--long", action="store_true",
                        help="also a move, a mirror, each compression, an observer's files, 1,000,000 znodes")
    options = parser.parse_args()
    report = suite.Report("import")
    with servers.Server("zookeeper", super_digest=SUPER, extended_types=True, snapshot_compression="snappy") as server:
        source = Source(server)
        suite.run_tests(report, options.match, suite.chosen(TESTS, options.long) + LONG * options.long, source)
        source.close()
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
