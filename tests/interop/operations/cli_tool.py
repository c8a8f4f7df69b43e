"""The command line tool against a silo, and against a real ZooKeeper: what people type, what scripts rely on."""

import base64
import contextlib
import datetime
import itertools
import json
import os
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

from lab import servers, suite, zkwire
from lab.cli import LIMIT, Coord
from lab.terminal import Terminal

SUITES = [suite.Suite("cli-tool", part="operations", minutes=10, short=True, long_options=["--long"])]
NEEDS = ["zookeeper"]

UUID = "0123456789abcdef0123456789abcdef"
OTHER = "f123456789abcdef0123456789abcdef"


def test_front_door(coord, server, folder):
    """./coord passes unknown commands on, and its help has both groups"""
    door = servers.REPOSITORY / "coord"
    environment = {**os.environ, "COORD_SERVERS": server.address}
    help_text = subprocess.run([door, "help"], capture_output=True, text=True, check=True).stdout
    assert "init-db" in help_text and "completion" in help_text, help_text
    assert subprocess.run([door, "stat", "/"], capture_output=True, env=environment).returncode == 0
    lines = subprocess.run([door, "export", "/"], capture_output=True, text=True, env=environment, check=True).stdout
    assert lines.startswith('{"coordDump":1'), lines
    for words in (["import", "--help"], ["test", "--help"], ["pack", "--help"], ["get", "--help"]):
        done = subprocess.run([door, *words], capture_output=True, text=True)
        assert done.returncode == 0 and "sage" in done.stdout, (words, done)


def test_write_and_read(coord, server, folder):
    """create, get, set, stat, ls, tree, rm"""
    coord.refused(1, ["no parent", "-p"], "create", "/a/b")
    assert coord("create", "/a/b", '{"x":1}', "-p") == "/a/b"
    coord.refused(5, ["already"], "create", "/a/b")
    assert coord("get", "/a/b") == '{\n  "x": 1\n}'
    assert coord("get", "/a/b", "--raw") == '{"x":1}'
    assert coord("set", "/a/b", "-", input="two") == "/a/b: version 1, 3 B"
    coord.refused(5, ["is different"], "set", "/a/b", "three", "--version", 0)
    assert coord.json("get", "/a/b")["data"] == "two"
    assert coord.json("stat", "/a/b")["version"] == 1
    coord.refused(1, ["There is no znode /nothing"], "get", "/nothing")
    coord.refused(1, ["coord create -p /nothing"], "set", "/nothing", "x")
    assert coord("create", "/a/s-", "--sequential") == "/a/s-0000000001"
    assert coord("ls", "/a") == "b\ns-0000000001"
    assert "persistent" in coord("ls", "-l", "/a")
    assert coord("ls", "-R", "/a").split() == ["/a", "/a/b", "/a/s-0000000001"]
    assert "└── s-0000000001" in coord("tree", "/a")
    coord.refused(1, ["has children", "rm -r"], "rm", "/a")
    coord.refused(2, ["--yes"], "rm", "-r", "/a")
    assert coord("rm", "-r", "/a", "--yes") == "3 znodes deleted"
    coord.refused(1, [], "stat", "/a", "-q")


def test_binary(coord, server, folder):
    """bytes that are no text: hex, raw and base64"""
    client = zkwire.Client(server.port)
    client.must(zkwire.create("/bin", b"\x00\xffA"))
    client.close()
    assert coord("get", "/bin").startswith("00000000  00 ff 41"), coord("get", "/bin")
    assert base64.b64decode(coord.json("get", "/bin")["dataBase64"]) == b"\x00\xffA"
    raw = subprocess.run([*coord.program, "get", "/bin", "--raw", "-s", server.address], capture_output=True)
    assert raw.stdout == b"\x00\xffA"


def test_search(coord, server, folder):
    """find and grep, and their exit codes"""
    coord("create", "/f/one.json", "host=db1", "-p")
    coord("create", "/f/two.txt", "host=db2\nport=5")
    assert coord("find", "*.json", "/f") == "/f/one.json"
    assert coord("find", "/f/*", "--kind", "persistent").split() == ["/f/one.json", "/f/two.txt"]
    assert coord("grep", "db[12]", "/f") == "/f/one.json: host=db1\n/f/two.txt: host=db2"
    assert coord("grep", "-l", "port", "/f") == "/f/two.txt"
    coord.refused(1, [], "grep", "nowhere", "/f")
    coord.refused(1, [], "find", "*.xml", "/f")


def test_move_and_copy(coord, server, folder):
    """cp, mv, dump, load and diff of subtrees"""
    coord("create", "/m/a/b", "1", "-p")
    coord("acl", "set", "/m/a", "world:anyone:cdrwa", "ip:127.0.0.1:r")
    coord.refused(2, ["-r"], "cp", "/m", "/n")
    assert coord("cp", "-r", "/m", "/n") == "3 znodes created"
    assert "ip:127.0.0.1:r" in coord("acl", "get", "/n/a")
    coord.refused(5, ["already", "--overwrite"], "cp", "-r", "/m", "/n")
    assert coord("diff", "/m", "/n", "--acl") == ""
    coord("set", "/n/a/b", "2")
    coord("create", "/n/new")
    code, answer, _ = coord.run("diff", "/m", "/n")
    assert code == 1 and answer == "~ /n/a/b  1 -> 2\n+ /n/new\n", answer
    assert coord("mv", "/n", "/moved") == "4 znodes moved"
    coord.refused(1, ["/n"], "stat", "/n")
    dump = coord("dump", "/moved")
    assert len(dump.splitlines()) == 5
    coord.refused(5, ["already"], "load", "-", input=dump)
    assert coord("load", "-", "/again", input=dump) == "4 znodes created"
    assert coord("diff", "/moved", "/again", "--acl") == ""
    assert coord("load", "-", "/again", "--overwrite", input=dump) == "0 znodes created, 4 overwritten"
    assert coord("load", "-", "/again", "--skip", input=dump) == "0 znodes created, 4 left as they were"
    coord.refused(1, ["not complete"], "load", "-", "/third", input="\n".join(dump.splitlines()[:-1]))


def test_edit(coord, server, folder):
    """edit writes the editor's text, unless another client has changed the znode"""
    coord("create", "/e", "old")
    editor = folder / "editor"
    editor.write_text("#!/bin/sh\nprintf 'new\\n' > \"$1\"\n")
    editor.chmod(0o755)
    assert "version 1" in coord("edit", "/e", environment={"VISUAL": "", "EDITOR": str(editor)})
    assert coord("get", "/e") == "new"
    rival = folder / "rival"
    rival.write_text(f"#!/bin/sh\necho mine > \"$1\"\n{' '.join(coord.program)} set /e theirs -s {server.address}\n")
    rival.chmod(0o755)
    coord.refused(5, ["Your text is in"], "edit", "/e", environment={"VISUAL": "", "EDITOR": str(rival)})
    assert coord("get", "/e") == "theirs"
    # A znode that is created again has the version that was read.
    coord("create", "/e2", "old")
    command = " ".join(coord.program)
    rival.write_text(f"#!/bin/sh\necho mine > \"$1\"\n{command} rm /e2 -s {server.address}\n"
                     f"{command} create /e2 theirs -s {server.address}\n")
    coord.refused(5, ["Your text is in"], "edit", "/e2", environment={"VISUAL": "", "EDITOR": str(rival)})
    assert coord("get", "/e2") == "theirs"


def test_rights(coord, server, folder):
    """another user's znode: exit code 4, and 0 with --auth"""
    ann = ("--auth", "digest:ann:secret")
    coord("create", "/secret", "x", "--acl", "auth::cdrwa", *ann)
    coord.refused(4, ["--auth"], "get", "/secret")
    assert coord("get", "/secret", *ann) == "x"
    assert coord("get", "/secret", environment={"COORD_AUTH": "ann:secret"}) == "x"


def test_slips(coord, server, folder):
    """an unset variable deletes nothing, a plain tar empties no folder, and a copied queue gets a warning"""
    coord("create", "/slip/db/url", "old", "-p")
    coord("set", "/slip/db", "kept")
    coord.refused(2, ["is empty"], "rm", "-r", "", "--yes")
    coord.refused(2, ["--whole-tree"], "rm", "-r", "/", "--yes")
    (folder / "db").mkdir()
    (folder / "db/url").write_text("new")
    subprocess.run(["tar", "cf", "plain.tar", "db"], cwd=folder, check=True)
    coord("load", folder / "plain.tar", "/slip", "--overwrite")
    assert (coord("get", "/slip/db"), coord("get", "/slip/db/url")) == ("kept", "new")
    (folder / "db/link").symlink_to("url")
    subprocess.run(["tar", "cf", "plain.tar", "db"], cwd=folder, check=True)
    coord.refused(1, ["/db/link", "--dereference"], "load", folder / "plain.tar", "/slip", "--overwrite")
    coord("create", "/slip/zookeeper/item-0000000007", "-p")
    assert "/zookeeper/item" in coord("dump", "/", "--servers", f"{server.address}/slip")
    coord("rm", "-r", "/", "--yes", "--whole-tree", "--servers", f"{server.address}/slip")


def test_cluster_data(coord, server, folder):
    """rm, acl set and load spare the cluster's own data when they descend, and warn when it is named"""
    if server.kind != "coord":
        raise unittest.SkipTest("uses a server of its own")
    own = ("/zookeeper/orleans/app/state", "/zookeeper/quota/app", "/orleans/app/singletons")
    with servers.Server("coord", ["Coord:Host=standalone"]) as alone:
        coord, client = Coord(alone), zkwire.Client(alone.port)
        for path in (*own, "/zookeeper/junk", "/junk"):
            coord("create", path, "old", "-p")
        dump = coord("dump", "/")
        client.must(zkwire.put(own[2], b"new"))
        coord.refused(0, ["left alone", "/orleans"], "load", "-", "--overwrite", input=dump)
        coord.refused(0, ["left alone", "/orleans"], "acl", "set", "-r", "/", "ip:127.0.0.1:cdrwa")
        coord.refused(0, ["/zookeeper/orleans, /zookeeper/quota"], "rm", "-r", "/zookeeper", "--yes")
        coord("rm", "-r", "/", "--yes", "--whole-tree", "--servers", f"{alone.address}/zookeeper")
        coord.refused(0, ["left alone", "/orleans"], "rm", "-r", "/", "--yes", "--whole-tree")
        assert [coord("get", path) for path in own] == ["old", "old", "new"]
        assert "anyone" in coord("acl", "get", own[2])
        assert all(client.call(zkwire.get(path)).error == -101 for path in ("/junk", "/zookeeper/junk"))
        coord.refused(0, ["warning", "cluster's own data"], "rm", "-r", "/zookeeper/orleans", "--yes")
        assert client.call(zkwire.get("/zookeeper/orleans")).error == -101


def test_vanishing(coord, server, folder):
    """a protected znode that is deleted during a dump does not lose its list"""
    client = zkwire.Client(server.port)
    client.must(zkwire.create("/churn"))
    acl = zkwire.integer(1) + zkwire.integer(31) + zkwire.text("ip") + zkwire.text("127.0.0.1")
    creates = ((zkwire.CREATE, zkwire.text(f"/churn/{number}") + zkwire.buffer(b"secret") + acl + zkwire.integer(0))
               for number in itertools.count())
    deletes = (zkwire.delete(f"/churn/{number}") for number in itertools.count())
    client.must(zkwire.multi(*itertools.islice(creates, 3000)))

    def replace_oldest():
        client.must(zkwire.multi(next(creates), next(deletes)))
        time.sleep(0.002)

    with suite.Background(replace_oldest):
        lines = coord("dump", "/churn").splitlines()
    assert not [line for line in lines if "secret" in line and '"acl"' not in line]
    client.close()
    coord("rm", "-r", "/churn", "--yes")


@suite.long_only
def test_unlistable(coord, server, folder):
    """rm -r deletes a znode whose children's names fit into no reply, and junk beside the server's own znodes"""
    with servers.Server("coord", ["Coord:Host=standalone", "Coord:MaxReplyBytes=2000000"]) as small:
        client = zkwire.Client(small.port)
        client.must(zkwire.create("/kept"))
        for parent in ("/kept/long", ""):
            if parent:
                client.must(zkwire.create(parent))
            for number in range(400):
                path = f"{parent}/{number:x>15000}"
                client.must(zkwire.create(path))
                if number % 100 == 0:
                    client.must(zkwire.create(path + "/below"))
        assert client.call(zkwire.children("/kept/long")).error == -8
        assert Coord(small).json("rm", "-r", "/kept", "--yes")["deleted"] == 406
        assert Coord(small).json("rm", "-r", "/", "--yes", "--whole-tree")["deleted"] == 404
        assert Coord(small)("ls", "/") == "zookeeper"
        for width in (10, 15000):
            for number in range(400):
                client.must(zkwire.create(f"/zookeeper/{number:a>{width}}"))
            assert Coord(small)("rm", "-r", "/zookeeper", "--yes") == "400 znodes deleted"
            assert Coord(small)("ls", "/zookeeper").split() == ["config", "quota"]


def test_lists_travel(coord, server, folder):
    """cp and load refuse a list with a hidden hash; a subject with commas survives a dump"""
    coord("create", "/lt", "--acl", "world:anyone:r,digest:ann:aGFzaA==:cdrwa")
    coord.refused(4, ["/lt2", "Nothing was written"], "cp", "/lt", "/lt2")
    coord.refused(4, ["/lt2", "--no-acl"], "load", "-", "/lt2", input=coord("dump", "/lt"))
    coord.refused(1, [], "stat", "/lt2", "-q")
    coord("create", "/lx", "--acl", "x509:CN=app,O=Acme:cdrwa,world:anyone:ra")
    coord("dump", "/lx", "-o", folder / "lx.jsonl")
    assert (folder / "lx.jsonl").stat().st_mode & 0o077 == 0
    coord("load", folder / "lx.jsonl", "/lx2")
    assert coord("acl", "get", "/lx2").splitlines() == ["x509:CN=app,O=Acme:cdrwa", "world:anyone:ra"]


@contextlib.contextmanager
def running(process):
    try:
        yield process
    finally:
        process.send_signal(signal.SIGINT)
        process.communicate(timeout=LIMIT)


def test_watch(coord, server, folder):
    """watch shows changes live; an ephemeral znode lives until Ctrl-C"""
    coord("create", "/w/a", "1", "-p")
    with running(coord.start("watch", "/w", "--json")) as watch:
        assert "watching" in watch.stderr.readline()
        coord("set", "/w/a", "2")
        event = json.loads(watch.stdout.readline())
        assert (event["event"], event["path"]) == ("changed", "/w/a") and "1 -> 2" in event["what"], event
        holder = coord.start("create", "/w/live", "--ephemeral")
        assert holder.stdout.readline() == "/w/live\n"
        assert json.loads(watch.stdout.readline())["event"] == "created"
        holder.send_signal(signal.SIGINT)
        assert holder.wait(LIMIT) == 130, holder.stderr.read()
        assert json.loads(watch.stdout.readline())["event"] == "deleted"
    assert watch.returncode == 130


def test_locks(coord, server, folder):
    """locks: who holds, who waits, with fencing tokens, by kazoo's names"""
    holder, waiter = zkwire.Client(server.port), zkwire.Client(server.port)
    holder.must(zkwire.create("/l", b""))
    holder.must(zkwire.create(f"/l/{UUID}__lock__", b"alice", 3))
    waiter.must(zkwire.create(f"/l/{OTHER}__lock__", b"bob", 3))
    [lock] = coord.json("locks", "/l")
    assert lock["kind"] == "lock or election", lock
    [held], [waits] = lock["holders"], lock["waiters"]
    assert (held["who"], waits["who"], waits["behind"]) == ("alice", "bob", held["znode"]), lock
    assert held["fencingToken"] < waits["fencingToken"]
    if server.kind == "coord":
        assert held["from"].startswith("127.0.0.1:"), held
    table = coord("locks")
    assert "alice" in table and "waits" in table, table
    assert "kazoo" not in coord.run("locks", "/l")[2]
    holder.must(zkwire.create(f"/l/{UUID}__lock__-2147483648", b"late", 1))
    coord.refused(0, ["warning", "/l ", "kazoo", "two holders"], "locks", "/l")
    holder.close()
    suite.eventually(lambda: coord.json("locks", "/l")[0]["holders"][0]["who"] == "bob", "bob to hold the lock")
    waiter.close()


def test_history(coord, server, folder):
    """history since a zxid, and its limit; ZooKeeper has no history"""
    if server.kind == "zookeeper":
        coord.refused(1, ["keeps no history", "coord watch"], "history", "/")
        return
    coord("create", "/h", "1")
    since = coord.json("stat", "/h")["modifiedZxid"]
    coord("set", "/h", "2")
    coord("rm", "/h")
    changes = [json.loads(line) for line in coord("history", "/h", "--since", since, "--json").splitlines()]
    assert [change["event"] for change in changes] == ["changed", "deleted"], changes
    assert abs(time.time() - datetime.datetime.fromisoformat(changes[0]["time"]).timestamp()) < 3600, changes
    assert [line.split()[2] for line in coord("history", "/h").splitlines()] == ["created", "changed", "deleted"]


def test_status(coord, server, folder):
    """status, top and doctor: ready servers, warnings, exit codes"""
    # A silo serves before it has joined its Orleans cluster.
    suite.eventually(lambda: "Orleans cluster" not in coord("status"), "the silo to join")
    status = coord.json("status")
    # On a busy machine the disk may be slow, and only that is allowed.
    failures = [finding for finding in status["findings"]
                if finding["severity"] != "warn" or "disk" not in str(finding)]
    assert status["servers"][0]["role"] == "standalone" and not failures, status
    assert server.address in coord("status")
    # A warning about a slow disk names the server, too.
    screens = coord("top", "-n", 2, "-i", "100ms")
    assert [line.split()[0] for line in screens.splitlines() if line.strip()].count(server.address) == 2, screens
    report = coord("doctor")
    assert "starts sessions and reaches a quorum" in report and "A write took" in report, report
    dead = f"{zkwire.HOST}:{servers.free_port()}"
    code, answer, said = coord.run("status", "-s", f"{server.address},{dead}")
    assert code == 1 and "refuses connections" in answer, (answer, said)
    coord.refused(3, [dead, "refuses connections"], "ls", "-s", dead)


def test_shell(coord, server, folder):
    """shell: one session, a folder, completion over paths; stops at the first failure"""
    answer = coord("shell", input="create /sh 1\ncd /sh\npwd\ncreate live -e\nls\nget .\n")
    assert answer == "/sh\n/sh\n/sh/live\nlive\n1", answer
    coord.refused(1, ["/nowhere"], "shell", input="cd /nowhere\ncreate /never\n")
    coord.refused(1, [], "stat", "/never", "-q")
    for name in ("/sh;reboot", "/sh$(reboot)", "/sh .."):
        coord("create", name)
    # A completion gives up quickly and says nothing, so a busy machine needs several attempts.
    suite.eventually(lambda: coord("__complete", "get /sh").split() == ["/sh"], "only the harmless name")
    suite.eventually(lambda: coord("__complete", "ls /zookee") == "/zookeeper", "the completion")


def test_keyboard(coord, server, folder):
    """shell on a terminal: Tab, editing keys, the history of an earlier shell; data cannot move the cursor"""
    coord("create", "/keys-only", "shown\rhidden")
    state = {"XDG_STATE_HOME": str(folder)}
    with coord.on_terminal("shell", environment=state) as shell:
        shell.expect("/> ")
        shell.type("wrong\x15et /keys-only extra\x17\x01g\r")
        shell.expect("shown\\x0dhidden")
        shell.expect("/> ")
        shell.type("pw\t\r")
        shell.expect("/> ")
        shell.type("\x04")
        assert shell.finish() == 0, shell.shown
    with coord.on_terminal("shell", environment=state) as shell:
        shell.expect("/> ")
        shell.type("\x10\x1bOA\r")
        shell.expect("hidden")
    assert (folder / "coord/history").read_text().splitlines()[:2] == ["get /keys-only ", "pwd "]


def test_bash(coord, server, folder):
    """bash completes names with : and =, and the names of files"""
    coord("create", "/bash/host=db:5432", "-p")
    (folder / "my dump.jsonl").touch()
    (folder / "bin").mkdir()
    (folder / "bin/coord").write_text(f'#!/bin/sh\nexec {" ".join(coord.program)} "$@"\n')
    (folder / "bin/coord").chmod(0o755)
    environment = {**os.environ, "COORD_SERVERS": server.address, "PATH": f"{folder}/bin:{os.environ['PATH']}",
                   "HISTFILE": "", "INPUTRC": "/dev/null"}

    def completed(line):
        bash.type(line + "\t\x01printf '<%s>' \x05; echo E''ND\r")
        bash.expect("END")
        return bash.shown.rsplit("<", 1)[1].split(">")[0]

    with Terminal(["bash", "--norc"], environment, cwd=folder) as bash:
        bash.type("source <(coord completion bash)\r")
        assert completed("coord load my") == "my dump.jsonl", bash.shown
        # A completion gives up quickly and says nothing, so a busy machine needs several attempts.
        suite.eventually(lambda: completed("coord get /bash/host=db:5") != "/bash/host=db:5", "a completion")
        assert "</bash/host=db:5432>" in bash.shown, bash.shown


@suite.long_only
def test_million(coord, server, folder):
    """load, dump and cp -r of 1,000,000 znodes work in a heap of 384 MiB, show progress, and can go on after Ctrl-C"""
    count, heap, notes = 1_000_000, {"DOTNET_GCHeapHardLimit": f"{384 << 20:x}"}, []
    given, dumped = folder / "million.jsonl", folder / "million-again.jsonl"
    with open(given, "w") as lines:
        lines.write(f'{{"coordDump":1,"root":"/big","zxid":"0x1","znodes":{count + 1}}}\n{{"path":""}}\n')
        lines.writelines(f'{{"path":"/n{number:07}","data":"{number:x>100}"}}\n' for number in range(count))

    def run(*words, result):
        started = time.monotonic()
        with large.on_terminal(*words, environment=heap) as screen:
            assert screen.finish(20 * 60) == 0 and result in screen.shown, screen.shown[-1000:]
            assert f"of {count + 1:,}" in screen.shown, screen.shown[-1000:]
        notes.append(f"{words[0]} {time.monotonic() - started:.0f} s")

    with servers.Server("coord", ["Coord:Host=standalone"]) as silo:
        large = Coord(silo, "--timeout", "3m")
        with large.on_terminal("load", given, environment=heap) as screen:
            screen.expect("loading")
            suite.eventually(lambda: large.run("stat", "/big/n0001000")[0] == 0, "the first znodes")
            screen.type("\x03")
            assert screen.finish() == 130 and "run the same command with --skip" in screen.shown, screen.shown[-1000:]
        run("load", given, "--skip", result="left as they were")
        run("cp", "-r", "/big", "/copy", result=f"{count + 1:,} znodes created")
        run("dump", "/copy", "-o", dumped, result=f"{count + 1:,} znodes written")
    assert dumped.read_bytes().split(b"\n", 1)[1] == given.read_bytes().split(b"\n", 1)[1]
    return ", ".join(notes)


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--long", action="store_true", help="also huge lists, and a real ZooKeeper")
    options = parser.parse_args()
    report = suite.Report("cli-tool")
    tests = suite.tests_of(sys.modules[__name__], options.long)
    with tempfile.TemporaryDirectory(prefix="interop-") as folder:
        extra = ["Coord:Host=standalone", *options.set] if options.server == "coord" else []
        with servers.Server(options.server, extra) as server:
            suite.run_tests(report, options.match, tests, Coord(server), server, Path(folder))
        if options.server == "coord" and options.long:
            # Some tests against a real ZooKeeper, which has none of our extensions.
            few = [test_move_and_copy, test_watch, test_locks, test_history, test_status]
            with servers.Server("zookeeper") as server:
                for test in few:
                    test.__doc__ = "ZooKeeper: " + test.__doc__
                suite.run_tests(report, options.match, few, Coord(server), server, Path(folder))
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
