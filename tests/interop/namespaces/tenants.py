"""Namespaces without ports: on `coord up --cluster` and on the silos of samples/Tenants, also beside faults."""

import contextlib
import itertools
import os
import re
import socket
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lab import clusters, servers, suite, zkwire
from lab.scenarios.tenants import CHOSEN, OTHER, POOL, SAMPLE, UNKNOWN, Application, Tenants, application_silos, choose

SUITES = [
    suite.Suite("tenants", part="cluster", minutes=20),
    suite.Suite("tenants-applications", part="cluster", minutes=30, options=["--applications"]),
]

# How long the SDK waits for absent silos before it passes on the planner's refusal.
SDK_WAITS_SECONDS = 20


class Writer(clusters.Writer):
    """Continues its session at any silo."""

    def resume(self):
        self.client.abort()
        self.client = self.cluster.client(self.name, session=self.client.session, last_zxid=self.client.last_zxid)

    def goes_on(self):
        before = len(self.acknowledged)
        self.cluster.wait(lambda: self.write() or len(self.acknowledged) > before, "a write")


@contextlib.contextmanager
def balancer(ports):
    """One address that passes each connection to the next of the ports."""
    def copy(source, target):
        with contextlib.suppress(OSError):
            while chunk := source.recv(65536):
                target.sendall(chunk)
            target.shutdown(socket.SHUT_WR)

    def accept():
        with contextlib.suppress(OSError):
            for port in itertools.cycle(ports):
                near, far = listener.accept()[0], socket.create_connection((zkwire.HOST, port))
                for ends in ((near, far), (far, near)):
                    threading.Thread(target=copy, args=ends, daemon=True).start()

    with socket.create_server((zkwire.HOST, 0)) as listener:
        threading.Thread(target=accept, daemon=True).start()
        yield f"{zkwire.HOST}:{listener.getsockname()[1]}"
        listener.shutdown(socket.SHUT_RDWR)


def sockets_of(silo):
    """The silo's TCP sockets, each as its own address, the other end and the state."""
    inodes = set()
    for descriptor in Path(f"/proc/{silo.pid}/fd").iterdir():
        with contextlib.suppress(OSError):
            inodes.update(re.findall(r"socket:\[(\d+)", os.readlink(descriptor)))
    rows = [line.split() for table in ("tcp", "tcp6") if (file := Path(f"/proc/{silo.pid}/net/{table}")).exists()
            for line in file.read_text().splitlines()[1:]]
    return {(row[1][-13:], row[2][-13:], row[3]) for row in rows if row[9] in inodes}


def listeners(cluster):
    return {own for silo in cluster.silos.values() for own, _, state in sockets_of(silo) if state == "0A"}


def test_no_port(cluster):
    """a namespace without a port is reached at every silo and behind a balancer, and no silo dials itself"""
    before = listeners(cluster)
    said = cluster.coord("namespace", "create", "acme", "--port", "none")
    assert "no port" in said and "coord namespace port acme" in said, said
    assert listeners(cluster) == before
    clients = [cluster.client("acme", number) for number in cluster.silos]
    for number, client in enumerate(clients):
        client.must(zkwire.create(f"/n{number}", bytes(900_000)))
        assert len(zkwire.read_data(client.must(zkwire.get(f"/n{number}")))[0]) == 900_000
    for silo in cluster.silos.values():
        sockets = sockets_of(silo)
        assert not [own for own, other, state in sockets if (other, own, state) in sockets]
    for client in clients:
        client.close()

    with balancer([silo.port for silo in cluster.silos.values()]) as address:
        for _ in cluster.silos:
            listing = subprocess.run(["./coord", "ls", "/", "--namespace", "acme", "--servers", address, "--timeout",
                                      "60s"], cwd=servers.REPOSITORY, capture_output=True, text=True)
            assert "n3" in listing.stdout, listing.stderr
    assert "n3" not in cluster.coord("ls", "/")
    assert "leader" in cluster.coord("status", "--namespace", "acme")


def test_wrong_names(cluster):
    """a misspelt name makes no namespace, and a client of a deleted one does not get its successor"""
    port = cluster.silos[1].port
    assert "There is no namespace acm" in cluster.coord("ls", "/", "--namespace", "acm", code=1)
    assert choose(zkwire.Connection(port), "acm") == UNKNOWN
    cluster.coord("namespace", "create", "locks", "--port", "none", "--stripes", 1, "--members", 1)
    cluster.wait(lambda: choose(zkwire.Connection(port), "locks") == POOL, "the silo knows the pool")
    old = cluster.read("grid")["namespaces"][-1]["id"]
    assert choose(zkwire.Connection(port), "locks.0", old) == CHOSEN
    cluster.coord("namespace", "delete", "locks", "--yes")
    cluster.coord("namespace", "create", "locks", "--port", "none", "--stripes", 1, "--members", 1)
    cluster.wait(lambda: choose(zkwire.Connection(port), "locks.0", old) == OTHER, "the silo knows the new pool")
    cluster.coord("namespace", "delete", "locks", "--yes")
    assert [space["name"] for space in cluster.read("grid")["namespaces"]] == ["acme"]
    assert "none" in cluster.coord("namespace", "create", "x", "--port", "nothing", code=2)


def test_port_later(cluster):
    """a port is added while sessions go on, and a ZooKeeper client then connects to every silo"""
    client = cluster.client("acme", cluster.homes("acme")[0])
    port = servers.free_port(len(cluster.silos))
    assert str(port) in cluster.coord("namespace", "port", "acme", port)
    for offset in range(len(cluster.silos)):
        with contextlib.closing(clusters.connect(lambda: [port + offset])) as stock:
            stock.must(zkwire.exists("/n0"))
    client.close()
    assert "keeps its port" in cluster.coord("namespace", "port", "acme", port + 20, code=1)
    cluster.coord("namespace", "delete", "acme", "--yes")


def test_faults(cluster):
    """a session without a port survives a killed silo, a frozen one, and a default tree without a quorum"""
    cluster.coord("namespace", "create", "shop", "--port", "none")
    homes, stranger = cluster.homes("shop"), cluster.stranger("shop")
    writer = Writer(cluster, "shop", "/written")
    for number, fault in enumerate((cluster.killed, cluster.freezing)):
        cluster.wait(lambda: cluster.is_whole() and cluster.leader("shop"), "all members serve")
        with fault(cluster.leader("shop")):
            writer.goes_on()
            cluster.coord("create", f"/fault{number}", "--namespace", "shop", silos=[stranger])

    cluster.wait(cluster.is_whole, "all members serve")
    with cluster.killed(stranger, homes[0]):
        cluster.wait(lambda: not re.search("Mode: (leader|follower)", servers.four_letter_word(
            cluster.silos[homes[1]].port, "srvr")), "the default tree has no quorum")
        writer.resume()
        writer.goes_on()
        cluster.coord("create", "/without-quorum", "--namespace", "shop")
    writer.check()
    cluster.coord("namespace", "delete", "shop", "--yes")


def test_service(cluster):
    """CoordNamespaces makes, lists and deletes tenants, also on a silo without data, which carries none"""
    first, second, further = cluster.silos[1], cluster.silos[2], cluster.further
    assert "There is no such namespace: globex" in (said := first.say("bill globex")), said
    assert "cannot be a name" in first.say("add Globex")
    made = further.must("add globex", "on silos")
    assert made == first.say("add globex") and len(cluster.homes("globex")) == 3
    silos = [*cluster.silos.values(), further]
    assert [silo.must("bill globex", "invoice") for silo in silos] == [f"invoice {n + 1}" for n in range(len(silos))]
    assert second.say("list") == "tenants globex"
    assert cluster.read("grid")["namespaces"][0]["port"] == 0
    assert [silo["id"] for silo in cluster.read("grid-status")["silos"]] == list(cluster.silos)

    assert (first.say("remove globex"), second.say("remove globex")) == ("removed", "no such tenant")
    assert second.say("add globex").startswith("on silos")
    assert second.must("bill globex", "invoice") == "invoice 1"


def test_locks(cluster):
    """a tenant's lock is kept while a silo is killed or frozen, and while the default tree has no quorum"""
    cluster.silos[1].must("add initech", "on silos")
    homes, stranger = cluster.homes("initech"), cluster.stranger("initech")
    numbers = itertools.count(1)

    def keeps_lock(holder, fault, others):
        holder.must("lock initech", "token")
        with fault:
            writer = Writer(cluster, "initech", f"/beside{next(numbers)}")
            writer.check()
            assert holder.say("unlock initech") == "unlocked"
            invoices = [int(silo.must("bill initech", "invoice").split()[1]) for silo in (holder, *others)]
            assert invoices == sorted(set(invoices)), invoices

    for fault in (cluster.killed, cluster.freezing):
        cluster.wait(lambda: cluster.is_whole() and cluster.leader("initech"), "all members serve")
        leader = cluster.leader("initech")
        keeps_lock(cluster.silos[min(set(homes) - {leader})], fault(leader), [cluster.silos[stranger], cluster.further])
    cluster.wait(cluster.is_whole, "all members serve")
    keeps_lock(cluster.silos[homes[1]], cluster.killed(stranger, homes[0]), [cluster.silos[homes[2]], cluster.further])


def test_starting_silos(make_silos):
    """a request waits for silos that are starting, and the refusal names a silo that stays away"""
    cluster, repeated = Tenants(make_silos, count=3), []

    # The planner refuses at once. It is the SDK, and so `coord`, that asks again while silos are absent. A busy
    # machine can take longer to start a silo than the SDK waits, so only a refusal without that wait is a failure.
    def ask(*words):
        deadline = time.monotonic() + zkwire.DEADLINE
        while True:
            began = time.monotonic()
            try:
                return cluster.coord(*words)
            except AssertionError as refusal:
                has_waited = began + SDK_WAITS_SECONDS <= time.monotonic() < deadline
                if not (has_waited and "outside the Orleans cluster; see" in str(refusal)):
                    raise
                repeated.append(words)

    def ask_before_start(*words):
        cluster.silos[3].stop()
        with ThreadPoolExecutor() as pool:
            answer = pool.submit(ask, *words)
            with contextlib.closing(clusters.connect(lambda: [cluster.silos[1].port])) as client:
                cluster.wait(lambda: answer.done() or client.call(
                    zkwire.exists("/zookeeper/grid-request")).error == zkwire.OK, "the request is made")
            cluster.start(3)
            answer.result()

    try:
        for silo in cluster.silos.values():
            silo.launch()
        # The default tree serves before the silos have joined Orleans.
        clusters.connect(lambda: [cluster.silos[1].port]).close()
        ask("namespace", "create", "first", "--port", "none")
        for silo in cluster.silos.values():
            silo.wait_ready()

        ask_before_start("namespace", "create", "second", "--port", "none")
        assert cluster.homes("first") == cluster.homes("second") == [1, 2, 3]

        cluster.silos[3].stop()
        said = cluster.coord("namespace", "create", "third", "--port", "none", code=1)
        assert "Too few silos" in said and "Silo 3 is down" in said, said
        said = cluster.coord("drain", 3, code=1)
        assert "No silo can take" in said and "is down" not in said, said

        cluster.start(3)
        for name in ("first", "second"):
            cluster.coord("namespace", "delete", name, "--yes")
        ask_before_start("drain", 3)
        return f"{len(repeated)} starts took longer than the SDK waits"
    finally:
        cluster.__exit__()


def test_sample():
    """the sample's three silos bill and serve two tenants, and go on without the first silo"""
    done = subprocess.run(["dotnet", SAMPLE], capture_output=True, text=True, timeout=servers.START_DEADLINE)
    assert done.returncode == 0 and done.stdout.splitlines() == [
        "acme, on silos 1,2,3: invoices 1,2,3", "globex, on silos 1,2,3: invoices 1,2,3", "the first silo has stopped",
        "acme: invoice 4", "acme: its poller and its report went on, and are removed now",
        "globex: invoice 4", "globex: its poller and its report went on, and are removed now",
    ], done.stdout + done.stderr[-3000:]


@contextlib.contextmanager
def applications():
    with Tenants(application_silos) as cluster:
        cluster.further = Application("coord", cluster.silos[1]._extra)
        cluster.further.has_data, cluster.further.key = False, cluster.silos[1].key
        with cluster.further:
            yield cluster


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--applications", action="store_true", help="on the silos of samples/Tenants")
    options = parser.parse_args()
    report = suite.Report("tenants")
    if options.server != "coord":
        print(suite.summary(0, 0, 1))
        sys.exit(0)
    common = [test_no_port, test_wrong_names, test_port_later, test_faults]
    if options.applications:
        servers.build(SAMPLE)
        suite.run_tests(report, options.match, [test_sample])
        suite.run_tests(report, options.match, [test_starting_silos], application_silos)
        suite.run_with(applications(), report, options.match, [*common, test_service, test_locks])
    else:
        suite.run_tests(report, options.match, [test_starting_silos], servers.silos)
        suite.run_with(Tenants(servers.silos), report, options.match, common)
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
