"""The two clusters of the README, as three processes each: a namespace is made, one is killed, and all goes on."""

import signal
import subprocess
import sys

from lab import clusters, servers, suite, zkwire
from lab.scenarios import duties

SUITES = [suite.Suite("clusters", part="cluster", minutes=20, short=True)]
NEEDS = ["python3-kazoo"]


class Namespace:
    """What a namespaces.Writer needs: silo N adds N - 1 to the port."""

    silos = (1, 2, 3)

    def __init__(self, address, key):
        self.first = servers.free_port(3)
        done = subprocess.run(
            ["./coord", "namespace", "create", "orders", "--port", str(self.first), "--servers", address, "--key", key,
             "--timeout", "180s"], cwd=servers.REPOSITORY, stdin=subprocess.DEVNULL, capture_output=True, text=True)
        assert done.returncode == 0, done.stdout + done.stderr

    def port(self, _, silo):
        return self.first + silo - 1

    def client(self, name):
        return clusters.connect(lambda: [self.port(name, silo) for silo in self.silos])

    def leader(self):
        def leads(silo):
            try:
                return "Mode: leader" in servers.four_letter_word(self.port("orders", silo), "srvr")
            except OSError:
                return False
        found = []
        suite.eventually(lambda: found.extend(filter(leads, self.silos)) or found, "the namespace to have a leader")
        return found[0]


def write_through(namespace, kill, ports):
    """Writes to the namespace while `kill` runs, and to both trees afterwards. No write and no session is lost."""
    writer = clusters.Writer(namespace, "orders", "/written")
    with suite.Background(writer.write):
        suite.eventually(lambda: len(writer.acknowledged) > 3, "writes before the kill")
        kill()
        before = len(writer.acknowledged)
        suite.eventually(lambda: len(writer.acknowledged) > before + 3, "writes after the kill")
    writer.check()

    def writes_to_default_tree():
        client = clusters.connect(lambda: ports)
        try:
            return client.call(zkwire.create("/after-", flags=zkwire.SEQUENTIAL)).error == zkwire.OK
        except clusters.BROKEN:
            return False
        finally:
            client.abort()
    suite.eventually(writes_to_default_tree, "a write to the default tree")


def test_program():
    """coord up --cluster: the silo of a namespace's leader is killed, and both trees take writes"""
    with clusters.Cluster(3) as cluster:
        namespace = Namespace(cluster.silos[1].address, cluster.silos[1].key)
        write_through(namespace, lambda: cluster.silos[namespace.leader()].kill(),
                      [silo.port for silo in cluster.silos.values()])


def test_application():
    """UseCoordCluster: the singleton's silo is killed, another counts on, and a namespace takes writes"""
    servers.build(servers.program_of(f"tests/{duties.SAMPLE}"))
    with duties.Duties() as cluster:
        cluster.heal()
        namespace = Namespace(f"{zkwire.HOST}:{cluster.ports[0]}", cluster.key)

        def kill():
            victim = cluster.next_to("count")
            cluster.silos[victim].signal(signal.SIGKILL)
            cluster.next_to("count", but=victim)
        write_through(namespace, kill, cluster.ports)
        counts = [count for count, _ in cluster.printed("count")]
        assert len(set(counts)) == len(counts), f"a number was counted twice: {counts}"


def main():
    options = suite.arguments(__doc__).parse_args()
    report = suite.Report("clusters")
    tests = suite.tests_of(sys.modules[__name__])
    if options.server != "coord":
        print(suite.summary(0, 0, len(tests)))
        sys.exit(0)
    suite.run_tests(report, options.match, tests)
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
