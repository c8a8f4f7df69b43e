"""Three silos of 2 GiB carry 100 small namespaces, each with a session, a lock and a writer, through kills.

It runs on the machines of `lab/hosts.py`.
"""

import contextlib
import os
import sys
import time

from lab import hosts, suite, zkwire
from lab.hosts import AWAY, DEADLINE, LIST, SYSTEM_ERROR, PortClient, Site, await_all, namespace

SUITES = [suite.Suite("many-namespaces", part="cluster", minutes=20)]
NEEDS = ["iproute2"]

COUNT = 100
FIRST_PORT, PORT_STEP = 3000, 10
SESSION_MS = 30_000
EPHEMERAL, SEQUENTIAL = 1, 2


class Tenant:
    """One session that holds a lock, and writes now and then. It follows its namespace from silo to silo."""

    def __init__(self, silos, number):
        self.silos, self.port, self.turn = silos, FIRST_PORT + number * PORT_STEP, number
        self.session, self.last_zxid, self.client = (0, bytes(16)), 0, None
        self.acknowledged, self.sent, self.has_expired = set(), 0, False
        suite.eventually(self.connect, f"a session at port {self.port}", DEADLINE)
        self.client.must(zkwire.create("/written"))
        self.client.must(zkwire.create("/lock", flags=EPHEMERAL))

    def connect(self):
        self.turn += 1
        try:
            self.client = PortClient(self.silos[self.turn % 3], self.port, deadline=10, timeout_ms=SESSION_MS,
                                     session=self.session, last_zxid=self.last_zxid)
        except zkwire.SessionRefused:
            self.has_expired, self.session = True, (0, bytes(16))
            return False
        except AWAY:
            return False
        self.session = self.client.session
        return True

    def write(self):
        if self.client or self.connect():
            self.sent += 1
            try:
                self.client.must(zkwire.create(f"/written/{self.sent}"))
                self.acknowledged.add(str(self.sent))
                self.last_zxid = self.client.last_zxid
            except AWAY:
                self.client.abort()
                self.client = None
        time.sleep(2)

    def check(self, silo, keeps_lock):
        acknowledged = set(self.acknowledged)
        with contextlib.closing(PortClient(silo, self.port, DEADLINE)) as client:
            client.must(zkwire.sync("/"))
            lost = acknowledged - set(zkwire.read_children(client.must(zkwire.children("/written")))[0])
            assert not lost, f"the namespace at {self.port} has lost {lost}"
            if keeps_lock:
                assert not self.has_expired and client.call(zkwire.exists("/lock")).error == 0, self.port


def all_write(tenants):
    before = [len(tenant.acknowledged) for tenant in tenants]
    suite.eventually(lambda: all(len(one.acknowledged) > count for one, count in zip(tenants, before)),
                     "each namespace to take a write", DEADLINE)


def threads(silo):
    return len(os.listdir(f"/proc/{silo.process.pid}/task"))


def fill(silo, port):
    """Returns the bytes that a namespace has taken before it was full."""
    with contextlib.closing(PortClient(silo, port, DEADLINE)) as client:
        count = 0
        while (code := client.call(zkwire.create("/full-", bytes(50_000), SEQUENTIAL)).error) == 0:
            count += 1
        assert code == SYSTEM_ERROR
        return count * 50_000


def test_hundred():
    """100 namespaces of 4 MiB lose no write when silos are killed, and no session when one is"""
    with Site() as site, contextlib.ExitStack() as running:
        silos = site.machines[:3]
        for silo in silos:
            silo.up("--cluster", LIST, "--key", site.key, MemoryBytes=2 << 30)
        for silo in silos:
            silo.await_ready()
        before = threads(silos[0])
        namespace(site, "create", "tenant", "--stripes", COUNT + 1, "--memory", "4M", "--port", FIRST_PORT)
        tenants = [Tenant(silos, number) for number in range(COUNT)]
        ports = [tenant.port for tenant in tenants]
        files = sum(file.stat().st_size for file in (silos[0].data / "namespaces").rglob("*") if file.is_file())
        assert files < COUNT * (256 << 10), files
        for tenant in tenants:
            running.enter_context(suite.Background(tenant.write))
        assert 1 << 20 < fill(silos[0], FIRST_PORT + COUNT * PORT_STEP) < 2 << 20
        all_write(tenants)

        took = []
        for victims in (silos[:1], silos):
            began = time.monotonic()
            for silo in victims:
                silo.kill()
            if victims is not silos:
                all_write(tenants)
            for silo in victims:
                silo.start()
            await_all(silos, [2181], zkwire.sync("/"))
            default = time.monotonic() - began
            await_all(silos, ports, zkwire.sync("/"))
            took.append(f"{default:.0f} and {time.monotonic() - began:.0f} s")
            all_write(tenants)
            for tenant in tenants:
                tenant.check(silos[0], keeps_lock=victims is not silos)

        running.close()
        suite.eventually(lambda: threads(silos[0]) < before + COUNT // 2, "idle members to give up their threads")
        return f"the default tree and all namespaces were back after {took[0]}, and after {took[1]}"


if __name__ == "__main__":
    options = suite.arguments(__doc__.splitlines()[0]).parse_args()
    report = suite.Report("many-namespaces")
    if options.server == "coord":
        hosts.contain()
    if hosts.INSIDE not in os.environ:
        report.add("SKIP", "100 namespaces", "needs our own silos, and the right to make namespaces")
        print(suite.summary(0, 0, 1))
        sys.exit(0)
    suite.run_tests(report, options.match, suite.tests_of(sys.modules[__name__]))
    sys.exit(report.finish())
