"""Namespaces on silos that are processes: made, refused, carried, moved, drained and healed, under writers."""

import contextlib
import functools
import json
import logging
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from urllib.request import urlopen

from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError
from kazoo.security import make_acl

from lab import certificates, membership, servers, suite, zkwire
from lab.clusters import BROKEN, EPHEMERAL, NO_AUTH, SYSTEM_ERROR, Cluster, Writer, connect
from lab.scenarios import tenants

SUITES = [
    suite.Suite("namespaces", part="cluster", minutes=40, alone="long"),
    suite.Suite("namespaces-applications", part="cluster", minutes=40, alone="long", options=["--applications"]),
]
NEEDS = ["python3-kazoo", "openssl"]

NAMES = ("a", "b", "c", "d", "e", "f")
PING, PING_XID = 11, -2
SHORT_SESSION_MS = 15_000


@contextlib.contextmanager
def writing(cluster, folder):
    """A writer on each namespace. Afterwards each writes again, has its session, and finds all its writes."""
    writers = [Writer(cluster, name, folder) for name in NAMES]
    with contextlib.ExitStack() as running:
        for writer in writers:
            running.enter_context(suite.Background(writer.write))
        yield
        counts = [len(writer.acknowledged) for writer in writers]
        cluster.wait(lambda: all(len(one.acknowledged) > count for one, count in zip(writers, counts)), "all write")
    for writer in writers:
        writer.check()


@contextlib.contextmanager
def undisturbed(cluster):
    """The default tree and the six namespaces have no election, and clients with short sessions keep writing."""
    ports = [cluster.silos[1].port, *(cluster.port(name, cluster.homes(name)[0]) for name in NAMES)]
    clients = [connect(lambda: [port], timeout_ms=SHORT_SESSION_MS) for port in ports]
    before = cluster.elections(NAMES)

    def write(client):
        # It never reconnects, so even a lost connection fails the test.
        client.must(zkwire.put("/", b""))
        time.sleep(0.2)
    with contextlib.ExitStack() as running:
        for client in clients:
            running.enter_context(suite.Background(functools.partial(write, client)))
        yield
    for client in clients:
        client.close()
    after = cluster.elections(NAMES)
    assert all(after[name] <= before[name] for name in before), f"{before} became {after}\n{cluster.logs()}"


@contextlib.contextmanager
def six_on_five():
    with Cluster(5, ["Coord:HealAfterMs=10000"]) as cluster:
        client = zkwire.Client(cluster.silos[1].port)
        assert zkwire.read_children(client.must(zkwire.children("/zookeeper/config")))[0] == []
        client.close()
        for name in NAMES:
            cluster.ports[name] = servers.free_port(5)
            assert cluster.ask(action="Create", name=name, port=cluster.ports[name]) is None
        cluster.wait(cluster.is_whole, "all namespaces have three members")
        yield cluster


def test_apart(cluster):
    """each namespace has its own tree and sessions, on its port of every silo"""
    cluster.coord("create", "/only-a", "grüße", "--namespace", "a", silos=[cluster.stranger("a")])
    for silo in cluster.living:
        client = cluster.client("a", silo)
        client.must(zkwire.sync("/"))
        assert zkwire.read_data(client.must(zkwire.get("/only-a")))[0] == "grüße".encode()
        client.close()
    assert "only-a" not in cluster.coord("ls", "/", "--namespace", "b") + cluster.coord("ls", "/")
    client, other = cluster.client("a"), cluster.client("b")
    for port in (cluster.port("b", cluster.homes("b")[0]), cluster.port("b", cluster.stranger("b")),
                 cluster.silos[1].port):
        with contextlib.suppress(zkwire.SessionRefused):
            connect(lambda: [port], session=client.session)
            raise AssertionError(f"port {port} takes a session of a")
    for unharmed in (client, other):
        unharmed.must(zkwire.create("/unharmed", flags=EPHEMERAL))
        unharmed.close()
    assert "Mode: " in servers.four_letter_word(cluster.port("a", cluster.stranger("a")), "srvr")


def test_carried(cluster):
    """a silo without a member carries watches, large znodes and pipelines"""
    client = cluster.client("a", cluster.stranger("a"))
    data = bytes(range(256)) * 3000
    client.must(zkwire.create("/large", data))
    assert zkwire.read_data(client.must(zkwire.get("/large", watch=True)))[0] == data
    last = client.send(*(zkwire.put("/large", b"%d" % number) for number in range(2000)))
    assert [client.receive_reply().xid for _ in range(2000)] == list(range(last - 1999, last + 1))
    assert [event.path for event in client.events] == ["/large"]
    client.close()


def test_refusals(cluster):
    """bad input is refused with its cause, and changes nothing"""
    before = cluster.read("grid")
    with socket.create_server((zkwire.HOST, (taken := servers.free_port(5)) + 3)):
        for fields, cause in [
            ({"port": cluster.ports["a"]}, "namespace a has"),
            ({"port": taken}, "in use, or not allowed, on silo 4"),
            ({"members": 7}, "Too few silos"),
            ({"memoryBytes": 4 << 30}, "Too little memory"),
            ({"memoryBytes": 3 << 20}, "at least 4 MiB"),
            ({"rate": -1}, "A rate is a number"),
            ({"action": "Move", "silo": 1}, "There is no namespace x"),
            ({"action": "Explode"}, "cannot be read"),
        ]:
            assert cause in (said := cluster.ask(**{"action": "Create", "name": "x", **fields})), said
    assert "The name a is in use" in cluster.coord("namespace", "create", "a", code=1)
    assert "There is no namespace x" in cluster.coord("ls", "/", "--namespace", "x", code=1)
    assert "--yes" in cluster.coord("namespace", "delete", "a", code=2)
    assert "Remove --namespace" in cluster.coord("drain", 2, "--namespace", "a", code=2)
    assert cluster.read("grid") == before
    client = zkwire.Client(cluster.silos[1].port)
    assert client.call(zkwire.delete("/zookeeper/config/grid")).error == NO_AUTH
    assert client.call(zkwire.put("/zookeeper/config/grid", b"")).error == NO_AUTH
    client.close()


def test_full_and_deleted(cluster):
    """a full namespace refuses only its own writes, and deleting it frees its name, port and disk"""
    cluster.create("full")
    client = cluster.client("full", cluster.homes("full")[0])
    with undisturbed(cluster):
        errors = (client.call(zkwire.create(f"/{number}", bytes(500_000))).error for number in range(400))
        assert next(error for error in errors if error != zkwire.OK) == SYSTEM_ERROR
    client.abort()
    metrics = f"http://{zkwire.HOST}:{cluster.silos[cluster.homes('full')[0]].admin_port}/metrics"
    cluster.wait(lambda: b'coord_namespace_full{name="full"} 1' in urlopen(metrics).read(), "the metrics show it")
    cluster.coord("namespace", "delete", "full", "--yes")
    cluster.wait(lambda: not any(cluster.folders(silo, "full") for silo in cluster.living), "its data are deleted")
    cluster.coord("namespace", "create", "full", "--port", cluster.ports["full"], "--yes")
    assert cluster.coord("ls", "/", "--namespace", "full").split() == ["zookeeper"]
    cluster.coord("namespace", "delete", "full", "--yes")


def test_flooded(cluster):
    """a flooded namespace costs no other an election or a session, and a rate slows it without disconnecting"""
    cluster.create("loud")
    clients = [cluster.client("loud", silo) for silo in cluster.living for _ in range(2)]

    def flood(client):
        client.send(*[zkwire.put("/", bytes(1000)), zkwire.get("/")] * 500)
        assert all(client.receive_reply().error == zkwire.OK for _ in range(1000))
        rounds.append(client)
    rounds = []
    with undisturbed(cluster), contextlib.ExitStack() as floods:
        for client in clients:
            floods.enter_context(suite.Background(functools.partial(flood, client)))
        cluster.wait(lambda: len(rounds) >= 100, "the flood has 100,000 answers")

    assert "and 1 requests a second" in cluster.coord("namespace", "rate", "loud", 1)

    def ping_passes():
        # Without a rate, reads are answered before a later ping. At this rate they need longer than any test waits.
        client.send(*[zkwire.exists("/")] * 1000)
        # Only a ping that is read on its own passes. By the third answer, the silo has read all that came before.
        replies = [client.receive_reply() for _ in range(3)]
        client.send_bytes(zkwire.frame(zkwire.integer(PING_XID) + zkwire.integer(PING)))
        while replies[-1].xid != PING_XID:
            replies.append(client.receive_reply())
        return 1001 - len(replies)
    for silo in (cluster.homes("loud")[0], cluster.stranger("loud")):
        client = clients[2 * cluster.living.index(silo)]
        waiting = []
        cluster.wait(lambda: waiting.append(ping_passes()) or waiting[-1], "a ping passes requests that wait")
        cluster.coord("namespace", "rate", "loud", 0)
        assert all(client.receive_reply().error == zkwire.OK for _ in range(waiting[-1]))
        cluster.coord("namespace", "rate", "loud", 1)
    for client in clients:
        client.abort()
    cluster.coord("namespace", "delete", "loud", "--yes")


def test_leaderless(cluster):
    """a namespace without a leader costs no other an election or a session"""
    cluster.create("headless")
    *wiped, survivor = sorted(cluster.homes("headless"), reverse=True)
    client = cluster.client("headless", survivor)
    # Two of its three members find no data after a restart. Meanwhile the third cannot have them replaced.
    for silo in wiped:
        cluster.silos[silo].kill()
        shutil.rmtree(*cluster.folders(silo, "headless"))
    cluster.start(*wiped)
    cluster.wait(lambda: cluster.is_whole(but="headless"), "the others have three members")
    refusals = []

    def knock():
        with contextlib.suppress(*BROKEN):
            zkwire.Client(cluster.port("headless", cluster.living[len(refusals) % 5])).abort()
            raise AssertionError("a namespace without a majority grants a session")
        refusals.append(time.monotonic())
        time.sleep(0.02)
    with undisturbed(cluster), suite.Background(knock):
        # Its last member stands for election several times meanwhile.
        cluster.wait(lambda: len(refusals) > 10 and refusals[-1] - refusals[0] > 15, "its clients keep trying")
    client.abort()
    assert "no leader" in cluster.coord("namespace", "show", "headless")
    cluster.coord("namespace", "delete", "headless", "--yes")


def test_leaders(cluster):
    """leaders spread over the silos"""
    # A test that has failed may have left one. This and the next tests count the members.
    for space in cluster.read("grid")["namespaces"][len(NAMES):]:
        assert cluster.ask(action="Delete", name=space["name"]) is None

    def is_spread():
        leaders = [sum(member["state"] == "Leader" for member in silo["members"])
                   for silo in cluster.read("grid-status")["silos"]]
        return sum(leaders) == len(NAMES) and max(leaders) <= 2
    cluster.wait(is_spread, "no silo has more than two of six leaders")


def test_move(cluster):
    """a move, a drain and a rebalance lose no write and no session"""
    with writing(cluster, "/moved"):
        old, new = cluster.homes("a")[0], cluster.stranger("a")
        cluster.coord("namespace", "move", "a", old, new)
        assert new in cluster.homes("a") and old not in cluster.homes("a")
        cluster.wait(lambda: not cluster.folders(old, "a"), "the old data are deleted")
        cluster.coord("drain", 5)
        assert all(5 not in cluster.homes(name) for name in NAMES)
        cluster.coord("drain", 5, "--undo")
        shown = json.loads(cluster.coord("namespace", "rebalance", "--json"))
        assert sorted(silo["members"] for silo in shown["silos"]) == [3, 3, 4, 4, 4], shown


def test_wiped(cluster):
    """a member whose data were wiped is rebuilt under a new id"""
    wiped = next(member for member in cluster.members("b") if member["silo"] != 1)
    with writing(cluster, "/wiped"):
        assert cluster.silos[wiped["silo"]].stop() == 0
        shutil.rmtree(*cluster.folders(wiped["silo"], "b"))
        cluster.start(wiped["silo"])
        cluster.wait(lambda: wiped not in cluster.members("b") and cluster.is_whole(), "b has three members again")


def test_orderly_stop(cluster):
    """a silo that is stopped in order logs no stack trace, and nor do the others"""
    with writing(cluster, "/stopped"):
        known = {number: silo.log.stat().st_size for number, silo in cluster.silos.items()}
        assert cluster.silos[3].stop() == 0
        cluster.start(3)
        cluster.wait(cluster.is_whole, "all namespaces have three members")
    traces = [f"silo {number}: {line[:600]}" for number, silo in cluster.silos.items()
              for line in silo.log.read_bytes()[known[number]:].decode().splitlines() if "   at " in line]
    assert not traces, "\n".join(traces)


def test_kill_one(cluster):
    """after kill -9 of a silo for good, every namespace is back at three members by itself"""
    with writing(cluster, "/killed-one"):
        # A silo that was slow to restart may have lost all its members to the others.
        cluster.silos[max(cluster.homes("a"))].kill()
        cluster.wait(cluster.is_whole, "all namespaces have three members")


def test_kill_all(cluster):
    """kill -9 of all silos loses no acknowledged write"""
    with writing(cluster, "/killed-all"):
        living = cluster.living
        for number in living:
            cluster.silos[number].kill()
        cluster.start(*living)
        cluster.wait(cluster.is_whole, "all namespaces have three members")


@contextlib.contextmanager
def guarded():
    with tempfile.TemporaryDirectory(prefix="interop-") as path:
        (Path(path) / "backups").mkdir()
        folder = certificates.Folder(Path(path))
        settings = {"OnClientPort": "true", "Certificate": folder.file("server.pem"), "Key": folder.file("server.key"),
                    "Authorities": folder.file("ours.pem")}
        extra = [f"Coord:ClientTls:{name}={value}" for name, value in settings.items()]
        extra += [f"Coord:Backup:To={path}/backups", "Coord:Backup:IntervalMs=500"]
        with Cluster(2, extra, super_digest=membership.SUPER_DIGEST) as cluster:
            yield cluster, folder


def test_identities(given):
    """with logins only the super user makes namespaces, and a carried client keeps certificate and address"""
    cluster, folder = given
    assert "same right as changing members" in cluster.coord("namespace", "create", "a", "--members", 1, code=1)
    cluster.login = ["--auth", membership.SUPER]
    cluster.create("a", "--members", 1)
    stranger = cluster.stranger("a")
    address = f"{zkwire.HOST}:{cluster.port('a', stranger)}"
    bob = KazooClient(address, use_ssl=True, verify_certs=False, ca=folder.file("ours.pem"),
                      certfile=folder.file("bob.pem"), keyfile=folder.file("bob.key"))
    plain = KazooClient(address)
    try:
        bob.start(timeout=zkwire.DEADLINE)
        plain.start(timeout=zkwire.DEADLINE)
        bob.create("/bob", b"hidden", acl=[make_acl("x509", certificates.BOB, all=True)])
        bob.create("/seven", acl=[make_acl("ip", "127.0.0.7", all=True)])
        assert bob.get("/bob")[0] == b"hidden"
        for path in ("/bob", "/seven"):
            with contextlib.suppress(NoAuthError):
                plain.get(path)
                raise AssertionError(f"a stranger reads {path}")
    finally:
        for client in (bob, plain):
            client.stop()
            client.close()
    seven = cluster.client("a", stranger, address="127.0.0.7")
    seven.must(zkwire.get("/seven"))
    seven.close()


def test_backup(given):
    """a namespace has backups of its own, which restore"""
    cluster, folder = given
    cluster.login = ["--auth", membership.SUPER]
    cluster.create("saved", "--members", 1)
    client = cluster.client("saved")
    client.must(zkwire.create("/precious", b"kept"))
    written = client.last_zxid
    client.close()

    def saved():
        return [file for file in folder.path.glob("backups/namespaces/saved-*/*/*")
                if file.suffix in (".log", ".snap") and int(file.name.split("-")[-3], 16) >= written]
    cluster.wait(saved, "the write is in the backup")
    restored = servers.Server("coord", [servers.WITHOUT_ORLEANS])
    restored.data.rmdir()
    subprocess.run(["./coord", "backup", "restore", "--from", saved()[0].parents[1], "--data", restored.data],
                   cwd=servers.REPOSITORY, check=True, capture_output=True)
    with restored:
        assert zkwire.read_data(zkwire.Client(restored.port).must(zkwire.get("/precious")))[0] == b"kept"


def main():
    logging.getLogger("kazoo").addHandler(logging.NullHandler())
    parser = suite.arguments(__doc__)
    parser.add_argument("--applications", action="store_true", help="on the silos of samples/Tenants")
    options = parser.parse_args()
    report = suite.Report("namespaces")
    tests = suite.tests_of(sys.modules[__name__])
    if options.server != "coord":
        print(suite.summary(0, 0, len(tests)))
        sys.exit(0)
    if options.applications:
        servers.build(tenants.SAMPLE)
        servers.silos = tenants.application_silos
    with_logins = [test_identities, test_backup]
    suite.run_with(six_on_five(), report, options.match, [test for test in tests if test not in with_logins])
    suite.run_with(guarded(), report, options.match, with_logins)
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
