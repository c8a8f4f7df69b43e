"""What operators see of namespaces, and what keeps them from harming one, on the machines of `lab/hosts.py`.

The tests share four silos of `coord up --cluster`, or of an application. They run in their order, because the last one
takes silos away.
"""

import base64
import contextlib
import hashlib
import http.client
import json
import os
import re
import select
import shutil
import socket
import subprocess
import sys
import threading
import time

from lab import hosts, suite, zkwire
from lab.hosts import DEADLINE, LIST, PROGRAM, finish

SUITES = [
    suite.Suite("namespace-health", part="cluster", minutes=30),
    suite.Suite("namespace-health-application", part="cluster", minutes=30, options=["--application"]),
]

AUTH, RECONFIG, END_SESSION = 100, 16, 1006
NO_QUORUM = -13
# Where a stat has the session of an ephemeral znode.
OWNER_AT = 44
SUPER = "super:" + base64.b64encode(hashlib.sha1(b"super:secret").digest()).decode()
SETTINGS = {"AdminPort": 8080, "ReconfigEnabled": "true", "SuperDigest": SUPER}


class Client(zkwire.Client):
    """A session with any port of a machine."""

    def __init__(self, host, port):
        self.socket = socket.create_connection((host, port), timeout=5)
        self._received, self._at = bytearray(), 0
        self.last_zxid, self.events, self.encoded_xid = 0, [], 0
        self.send_bytes(zkwire.connect_request())
        self.accept(self.receive_frame())
        self.set_deadline(DEADLINE)

    def log_in(self, scheme, secret):
        self.send((AUTH, zkwire.integer(0) + zkwire.text(scheme) + zkwire.buffer(secret)))
        return self.receive_reply().error


class Grid:
    """Three voters and an observer. A silo's id is its machine's number."""

    def __init__(self, site, is_application):
        self.site, self.silos, self._is_application = site, site.machines[:4], is_application
        for machine in self.silos[:3]:
            self.start(machine)
        for machine in self.silos[:3]:
            machine.await_ready()
        self.start(self.silos[3], joins=True).await_ready()

    def start(self, machine, joins=False):
        if not self._is_application:
            line = ("--join", "a.example") if joins else ("--cluster", LIST)
            return machine.up(*line, "--key", self.site.key, **SETTINGS)
        settings = [f"--Coord:{name}={value}" for name, value in {**SETTINGS, "MemoryBytes": 4 << 30}.items()]
        return hosts.Application(self.site).found(machine, "--join", joins, *settings)

    def coord(self, *words, at="a.example:2181", codes=(0,)):
        return finish(PROGRAM, *words, "--servers", at, "--key", self.site.key, "--timeout", "60s", codes=codes)

    def show(self, name):
        return json.loads(self.coord("namespace", "show", name, "--json"))["namespaces"][0]

    def create(self, name, *words):
        self.coord("namespace", "create", name, *words)
        return self.show(name)

    def create_on(self, name, *silos):
        """A namespace with its three members on these silos."""
        for member in {one["silo"] for one in self.create(name)["members"]} - set(silos):
            self.coord("namespace", "move", name, member)
        return self.show(name)

    def delete(self, name):
        self.coord("namespace", "delete", name, "--yes")

    def await_healthy(self):
        for machine in self.silos:
            await_probe(machine, "/healthz", 200)


@contextlib.contextmanager
def four_silos(is_application):
    with hosts.Site() as site:
        yield Grid(site, is_application)


def probe(machine, path):
    """The status and the text of a route of the admin port; 0 if it does not answer."""
    with contextlib.closing(http.client.HTTPConnection(machine.address, 8080, timeout=10)) as connection:
        try:
            connection.request("GET", path)
            answer = connection.getresponse()
            return answer.status, answer.read().decode()
        except (OSError, http.client.HTTPException):
            return 0, ""


def await_probe(machine, path, status, text=""):
    seen = [None]

    def holds():
        seen[0] = probe(machine, path)
        return seen[0][0] == status and text in seen[0][1]
    try:
        suite.eventually(holds, f"{status} {text} from {path} of {machine.name}", DEADLINE)
    except AssertionError as failure:
        raise AssertionError(f"{failure}\n{seen[0]}") from None


def serves(machine, port):
    with contextlib.suppress(*hosts.AWAY), contextlib.closing(Client(machine.address, port)) as client:
        return client.call(zkwire.put("/", b"")).error == zkwire.OK
    return False


@contextlib.contextmanager
def recording(machine):
    """A proxy for a machine's port for clients. Yields its address, and the bytes that clients have sent through it."""
    sent = bytearray()

    def carry(near):
        with near, socket.create_connection((machine.address, 2181)) as far, contextlib.suppress(OSError):
            while data := (source := select.select([near, far], [], [])[0][0]).recv(65536):
                sent.extend(data if source is near else b"")
                (far if source is near else near).sendall(data)

    def accept():
        if select.select([listener], [], [], 0.1)[0]:
            threading.Thread(target=carry, args=(listener.accept()[0],), daemon=True).start()

    with socket.create_server(("127.0.0.1", 0)) as listener, suite.Background(accept):
        yield f"127.0.0.1:{listener.getsockname()[1]}", sent


def test_key(grid):
    """--key sends nothing in clear text, logs in on a namespace's port too, and another key is refused."""
    a = grid.silos[0]
    with recording(a) as (proxy, sent):
        grid.coord("member", "list", at=proxy)
        grid.coord("create", "/confidential", at=proxy)
    assert sent and b"/confidential" not in sent

    space = grid.create("keyed", "--members", 1)
    # Three of these silos carry the connection to the fourth.
    grid.coord("create", "/closed", "inside", "--acl", "ip:192.0.2.1:r", "--namespace", "keyed")
    for machine in grid.silos:
        assert "inside" in grid.coord("get", "/closed", at=f"{machine.name}:{space['port']}")

    other = grid.site.folder / "other.key"
    finish(PROGRAM, "key", "new", other)
    said = finish(PROGRAM, "ls", "/", "--servers", "a.example:2181", "--key", other, "--timeout", "60s", codes=None)
    assert "has another key" in said, said
    grid.delete("keyed")


def test_ports(grid):
    """A deleted namespace's port is not chosen again, and a client notices that it now means another namespace."""
    port = grid.create("old", "--members", 1)["port"]
    shell = subprocess.Popen(["dotnet", PROGRAM, "shell", "-s", f"a.example:{port}", "--timeout", "60s"], text=True,
                             stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    with shell:
        try:
            print("create /owner first --ephemeral", file=shell.stdin, flush=True)
            suite.eventually(lambda: "first" in grid.coord("get", "/owner", "--namespace", "old", codes=None),
                             "the shell's write", DEADLINE)
            # A script stops at a command that loses its session, so the shell must know of the loss before.
            with contextlib.closing(Client(grid.silos[0].address, port)) as client:
                assert client.log_in("digest", b"super:secret") == zkwire.OK
                client.must((END_SESSION, client.must(zkwire.exists("/owner"))[OWNER_AT:OWNER_AT + 8]))
            grid.delete("old")
            assert grid.create("next", "--members", 1)["port"] != port
            said = grid.coord("namespace", "create", "old", "--members", 1, "--port", port, codes=(2,))
            assert f"Port {port} belonged to a deleted namespace" in said and "--yes" in said, said
            grid.create("old", "--members", 1, "--port", port, "--yes")
            grid.coord("create", "/owner", "second", "--namespace", "old")
            said = shell.communicate("set /owner first\n", timeout=DEADLINE)[0]
        finally:
            shell.kill()
    assert "now means another one" in said, said
    assert "second" in grid.coord("get", "/owner", "--namespace", "old")
    grid.delete("old")
    grid.delete("next")


def test_status(grid):
    """status knows each silo's data and uptime with the default settings."""
    grid.await_healthy()
    said = grid.coord("status", at=",".join(f"{machine.name}:2181" for machine in grid.silos))
    assert "UPTIME" in said and "?" not in said, said


def test_observer(grid):
    """A namespace without a leader fails status, doctor and /healthz, although the default tree has all its voters."""
    a, d = grid.silos[0], grid.silos[3]
    if (silo := grid.create("lonely", "--members", 1)["members"][0]["silo"]) != 4:
        grid.coord("namespace", "move", "lonely", silo, 4)
    grid.await_healthy()
    d.stop()
    try:
        suite.eventually(lambda: grid.show("lonely")["state"] == "no leader", "the namespace to be down", DEADLINE)
        for words in (["status"], ["status", "-q"], ["doctor"]):
            said = grid.coord(*words, codes=(1,))
            assert "namespace lonely has no leader" in said and "does not vote" not in said, said
        await_probe(a, "/healthz", 503, "namespace lonely has no leader")
        assert 'coord_namespace_state{name="lonely"} 3' in probe(a, "/metrics")[1]
        assert probe(a, "/readyz")[0] == 200
    finally:
        d.start().await_ready()
        grid.delete("lonely")


def test_old_reports(grid):
    """A silo that the planner does not reach calls the namespaces unknown, and stays ready."""
    grid.create_on("orders", 1, 2, 3)
    grid.await_healthy()
    d = grid.silos[3]
    rules = [["rule", "add", "ipproto", "tcp", side, 11111, "blackhole"] for side in ("sport", "dport")]
    for rule in rules:
        hosts.run(*d._inside, "ip", *rule)
    try:
        await_probe(d, "/healthz", 503, "the state of the namespaces is unknown")
        said = grid.coord("namespace", "list", at="d.example:2181")
        assert re.search(r"orders .* unknown", said) and "healthy" not in said, said
        assert probe(d, "/readyz")[0] == 200
    finally:
        for rule in rules:
            hosts.run(*d._inside, "ip", "rule", "delete", *rule[2:])
    grid.await_healthy()
    grid.delete("orders")


def test_rollout(grid):
    """A silo is ready only when its members serve, so a rolling restart costs no namespace its majority."""
    grid.create_on("rolled", 1, 2, 3)
    try:
        for machine in grid.silos[:3]:
            machine.stop()
            await_probe(machine.start(), "/readyz?exclude=space", 200)
            assert probe(machine, "/namespaces/rolled/readyz")[0] == 200, f"{machine.name} is ready too early"
    finally:
        for machine in grid.silos:
            machine.await_ready()
        grid.delete("rolled")


def test_all_killed(grid):
    """After a kill of all silos, namespaces return by themselves. The note says how long after the default tree."""
    port = grid.create_on("killed", 1, 2, 3)["port"]
    for machine in grid.silos:
        machine.kill()
    began = time.monotonic()
    for machine in grid.silos:
        machine.start()
    times = []
    for wanted in (2181, port):
        suite.eventually(lambda: serves(grid.silos[0], wanted), f"a write at port {wanted}", DEADLINE)
        times.append(time.monotonic() - began)
    grid.await_healthy()
    grid.delete("killed")
    return f"the default tree after {times[0]:.1f} s, the namespace {times[1] - times[0]:.1f} s later"


def test_down(grid):
    """A namespace that stays down holds no rollout up, and the silos with its data cannot be removed by mistake."""
    a, b, _, d = grid.silos
    grid.create_on("broken", 1, 2, 4)
    d.stop()
    b.stop()
    shutil.rmtree(next((b.data / "namespaces").glob("broken-*")))
    try:
        await_probe(b.start(), "/readyz?exclude=space", 200)
        suite.eventually(lambda: grid.show("broken")["state"] == "no leader", "the namespace to be down", DEADLINE)
        assert probe(a, "/readyz?exclude=space")[0] == 200
        said = grid.coord("member", "remove", 4, codes=(1,))
        assert "without a leader: broken" in said and "Delete its data" not in said, said
    finally:
        d.start()
    grid.await_healthy()
    grid.delete("broken")


def test_removal(grid):
    """member remove drains a silo first, or refuses and names the namespaces. So does the leader for reconfig."""
    a, _, c, d = grid.silos
    grid.create_on("kept", 1, 2, 4)
    grid.coord("create", "/data", "precious", "--namespace", "kept")
    with contextlib.closing(Client(a.address, 2181)) as client:
        assert client.log_in("digest", b"super:secret") == zkwire.OK
        none = zkwire.integer(-1)
        assert client.call((RECONFIG, none + zkwire.text("4") + none + none + none)).error == NO_QUORUM

    assert "is drained first" in grid.coord("member", "remove", 4)
    d.wipe()
    space = grid.show("kept")
    assert space["state"] == "healthy" and sorted(one["silo"] for one in space["members"]) == [1, 2, 3], space

    said = grid.coord("member", "remove", 3, codes=(1,))
    assert "members of these namespaces: kept" in said and "Delete its data" not in said, said
    assert "server.3" in a.read("/zookeeper/config")

    # A lost machine is replaced although no silo has room yet, and the new one gets its member at once.
    c.wipe()
    suite.eventually(lambda: grid.show("kept")["state"] == "degraded", "the loss to show", DEADLINE)
    grid.start(grid.site.machines[4], joins=True)
    grid.site.await_config("server.5")
    grid.coord("member", "replace", 3, 5, "--wait", "4m")
    suite.eventually(lambda: grid.show("kept")["state"] == "healthy", "the member to be rebuilt", DEADLINE)
    assert "precious" in grid.coord("get", "/data", "--namespace", "kept", at="e.example:2181")

    if (silo := grid.create("doomed", "--members", 1)["members"][0]["silo"]) != 5:
        grid.coord("namespace", "move", "doomed", silo, 5)
    grid.site.machines[4].wipe()
    suite.eventually(lambda: grid.show("doomed")["state"] == "no leader", "the loss to show", DEADLINE)
    assert "without a leader: doomed" in grid.coord("member", "remove", 5, codes=(1,))
    assert "doomed on silo 5 are given up" in grid.coord("member", "remove", 5, "--force")


if __name__ == "__main__":
    parser = suite.arguments(__doc__.splitlines()[0])
    parser.add_argument("--application", action="store_true", help="the silos of an application, with UseCoordCluster")
    options = parser.parse_args()
    report = suite.Report("namespace-health")
    if options.server == "coord":
        hosts.contain()
    if hosts.INSIDE not in os.environ:
        report.add("SKIP", "the health of namespaces", "needs our own silos, and the right to make namespaces")
        print(suite.summary(0, 0, 1))
        sys.exit(0)
    suite.run_with(four_silos(options.application), report, options.match, suite.tests_of(sys.modules[__name__]))
    sys.exit(report.finish())
