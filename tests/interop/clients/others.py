"""Clients and recipes that others wrote, under load, while the server is killed: Curator, node-zookeeper-client."""

import contextlib
import glob
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from lab import ensemble, servers, suite, tools, zkwire

SUITES = [suite.Suite("others", part="clients", minutes=20)]
NEEDS = ["libcurator-recipes-java", "default-jdk-headless"]

HERE = Path(__file__).resolve().parent
CURATOR = Path("/usr/share/java/curator-recipes.jar")
CLASSES = ":".join(glob.glob("/usr/share/java/curator-*.jar")) + ":" + servers.ZOOKEEPER_CLASSPATH + \
    ":/usr/share/java/guava.jar:/usr/share/java/failureaccess.jar"
NODE_CLIENT = "node-zookeeper-client@1.1.3"
DEADLINE = 120


@contextlib.contextmanager
def clients_return(ports):
    """Waits after a kill until all clients work again.

    Curator 5.4 cannot take a second loss while it repeats a protected create. It returns null as the path then, because
    its nested retry loops share one flag for success.
    """
    def connected():
        count = 0
        for port in ports:
            with contextlib.suppress(OSError):
                count += servers.four_letter_word(port, "cons").count("sid=")
        return count

    before = connected()
    assert before > 0, "no client is connected"
    yield
    time.sleep(0.5)
    suite.eventually(lambda: connected() >= before, "the clients to return")
    time.sleep(1)


class One:
    """One silo, killed and started again."""

    def __init__(self, options):
        self._server = servers.Server(options.server, options.set)

    def __enter__(self):
        self._server.__enter__()
        self.addresses = self._server.address
        return self

    def __exit__(self, *ended):
        self._server.__exit__(*ended)

    def disturb(self):
        for _ in range(2):
            with clients_return([self._server.port]):
                self._server.kill()
                self._server.start()


class Three:
    """Three silos. The leader is killed, and restarts automatically."""

    def __init__(self, options):
        self._members = ensemble.Revived(options.set)

    def __enter__(self):
        self._members.__enter__()
        self.addresses = self._members.address
        return self

    def __exit__(self, *ended):
        self._members.__exit__(*ended)

    def disturb(self):
        for _ in range(3):
            with clients_return(self._members.ports):
                self._members.signal(self._members.leader(), signal.SIGKILL)
        self._members.wait(self._members.all_serve, "all members to come back")


def under_load(server, command, environment=None):
    """Runs a program, disturbs the server once the program is under load, and lets the program check its results."""
    process = subprocess.Popen([*command, server.addresses], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                               stderr=subprocess.STDOUT, text=True, env={**os.environ, **(environment or {})})
    said = []
    try:
        for line in process.stdout:
            said.append(line)
            if line == "running\n":
                break
        assert said and said[-1] == "running\n", "".join(said)[-3000:]
        server.disturb()
        rest, _ = process.communicate("\n", timeout=DEADLINE)
    finally:
        process.kill()
        process.wait()
    assert process.returncode == 0, (rest or "")[-3000:]
    return ", ".join(line for line in rest.splitlines() if line and not line.startswith("SLF4J"))


def curator(folder, server):
    assert CURATOR.exists(), "Debian's libcurator-recipes-java is not installed"
    subprocess.run(["javac", "-nowarn", "-cp", CLASSES, "-d", folder, HERE / "CuratorRecipes.java"], check=True)
    return under_load(server, ["java", "-Xmx256m", "-cp", f"{CLASSES}:{folder}", "CuratorRecipes"])


def node(folder, server):
    return under_load(server, ["node", HERE / "node_client.js"], {"NODE_PATH": tools.node_modules(NODE_CLIENT)})


def tree_cache(options, folders, *settings):
    """What Curator's TreeCache first reports about a tree with a thousand znodes in each folder."""
    tools.need("java", "javac")
    with servers.Server(options.server, [servers.WITHOUT_ORLEANS, *options.set, *settings]) as server:
        client = zkwire.Client(server.port)
        client.must(zkwire.create("/cached"))
        for folder in (f"/cached/{number}" for number in range(folders)):
            client.must(zkwire.multi(zkwire.create(folder), *(zkwire.create(f"{folder}/{n}") for n in range(999))))
        client.close()
        return subprocess.run(["java", "-Xmx1g", "-cp", CLASSES, HERE / "CuratorTreeCache.java", server.address],
                              capture_output=True, text=True, check=True, timeout=5 * DEADLINE).stdout.split()


def test_large_cache(options):
    """Curator's TreeCache holds all of 205,000 znodes"""
    said = tree_cache(options, 205)
    assert said == ["INITIALIZED", "205001"], said


def test_cache_without_room(options):
    """Curator's TreeCache notices that its watches do not fit"""
    said = tree_cache(options, 5, "Coord:MaxWatchBytes=1000000")
    assert said[0] == ("CONNECTION_SUSPENDED" if options.server == "coord" else "INITIALIZED"), said


def test_dead_service(options):
    """Curator's PersistentTtlNode goes when its owner has died, also if its data were changed"""
    tools.need("java", "javac")
    with servers.Server(options.server, [servers.WITHOUT_ORLEANS, *options.set], extended_types=True,
                        container_check_ms=300) as server:
        said = subprocess.run(["java", *servers.SHORT_LIVED_JAVA, "-cp", CLASSES, HERE / "CuratorTtlNode.java",
                               server.address], capture_output=True, text=True, check=True, timeout=5 * DEADLINE)
        assert said.stdout.split() == ["new"], said
        client = zkwire.Client(server.port)
        suite.eventually(lambda: client.call(zkwire.exists("/service")).error == zkwire.NO_NODE, "its end", DEADLINE)
        client.close()


def main():
    options = suite.arguments(__doc__).parse_args()
    report = suite.Report("others")
    programs = {
        "Curator's lock, leader latch and caches": (curator, ("java", "javac"), CURATOR),
        "node-zookeeper-client": (node, ("node", "npm"), HERE),
    }
    for kind, how in ((One, "one silo that is killed"), (Three, "three silos whose leader is killed")):
        if kind is Three and options.server != "coord":
            continue
        tests = []
        for what, (program, wanted, needed) in programs.items():
            title = f"{what}, {how}"
            if not all(map(shutil.which, wanted)) or not needed.exists():
                report.add("SKIP", title, f"wants {', '.join(wanted)} and {needed.name}")
                continue
            tests.append(_test(title, program))
        if any(options.match.lower() in test.__doc__.lower() for test in tests):
            with kind(options) as server, tempfile.TemporaryDirectory(prefix="interop-") as folder:
                suite.run_tests(report, options.match, tests, Path(folder), server)
    suite.run_tests(report, options.match, suite.tests_of(sys.modules[__name__]), options)
    sys.exit(report.finish())


def _test(title, program):
    def test(folder, server):
        return program(folder, server)
    test.__doc__ = title
    return test


if __name__ == "__main__":
    main()
