#!/usr/bin/env python3
"""A cluster without a database, on machines that are network namespaces: `coord up --cluster` and `UseCoordCluster`.

A writer runs beside each fault, and nothing that was acknowledged may be lost. The suite also follows the procedures of
docs/MEMBERSHIP.md on each host, and tries the mistakes that an operator makes.
"""

import contextlib
import itertools
import json
import os
import re
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import servers
import suite
import zkwire

DEADLINE = 240
NAMES = "abcdef"
LIST = "a.example,b.example,c.example"
PROGRAM = servers.REPOSITORY / "silo-host/bin/Release/net11.0/Orleans.Coord.SiloHost.dll"
CLI = servers.program_of("tools/Orleans.Coord.Cli")
SAMPLE = servers.program_of("samples/OwnCluster")
CONTAINED = ["unshare", "--net", "--mount", "--propagation=private"]
AWAY = (OSError, AssertionError, zkwire.Disconnected, zkwire.SessionRefused)
INSIDE = "COORD_TEST_OWN_NETWORK"


def run(*command):
    subprocess.run([str(word) for word in command], check=True)


def finish(*command, codes=(0,)):
    """What a program prints."""
    with subprocess.Popen(["dotnet", *map(str, command)], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, start_new_session=True) as program:
        try:
            said = program.communicate(timeout=DEADLINE)[0]
        finally:
            # The sample starts silos of its own.
            with contextlib.suppress(ProcessLookupError):
                os.killpg(program.pid, signal.SIGKILL)
    assert codes is None or program.returncode in codes, f"{command}: {program.returncode}\n{said[-3000:]}"
    return said


class Client(zkwire.Client):
    """A session with another machine. `zkwire` itself connects only to this one."""

    def __init__(self, host, deadline):
        self.socket = socket.create_connection((host, 2181), timeout=deadline)
        self._received, self._at = bytearray(), 0
        self.last_zxid, self.events, self.encoded_xid = 0, [], 0
        self.send_bytes(zkwire.connect_request())
        self.accept(self.receive_frame())


class Machine:
    """A network namespace at the switch, with at most one silo."""

    def __init__(self, number, folder):
        self.name, self.address = f"{NAMES[number - 1]}.example", f"10.8.0.{number}"
        self.data, self.log = folder / self.name, folder / f"{self.name}.log"
        self.process, self._command, self._port = None, None, f"to{number}"
        # The tests' clients have no login, and /tmp may be in memory.
        self.environment = {"Coord__AllowAnonymous": "10.8.0.0/24", "Coord__TemporaryData": "true"}
        self._holder = subprocess.Popen(["unshare", "--net", "sh", "-c", "echo; exec sleep infinity"],
                                        stdout=subprocess.PIPE)
        self._holder.stdout.readline()
        self._inside = ["nsenter", f"--target={self._holder.pid}", "--net"]
        run("ip", "link", "add", self._port, "type", "veth", "peer", "name", "eth0", "netns", self._holder.pid)
        run("ip", "link", "set", self._port, "master", "switch", "up")
        run(*self._inside, "sh", "-ec",
            f"ip link set lo up; ip address add {self.address}/24 dev eth0; ip link set eth0 up")

    def start(self, *command):
        """Starts a program, by default the last one."""
        self._command = command or self._command
        with open(self.log, "w") as log:
            self.process = subprocess.Popen([*self._inside, "dotnet", *map(str, self._command)], cwd=self.log.parent,
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=subprocess.STDOUT,
                                            env={**os.environ, **self.environment})
        return self

    def up(self, *options, **settings):
        sets = [word for name, value in settings.items() for word in ("--set", f"Coord:{name}={value}")]
        return self.start(PROGRAM, "up", "--data", self.data, *options, *sets)

    def coord(self, *words):
        """What a command of `coord` prints on this machine, whether it works or not."""
        return subprocess.run([*self._inside, "dotnet", PROGRAM, *map(str, words), "--timeout=60s"], text=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              timeout=DEADLINE).stdout

    @property
    def runs(self):
        return self.process is not None and self.process.poll() is None

    def says(self, pattern):
        return re.search(pattern, self.log.read_text(), re.MULTILINE)

    def await_line(self, pattern):
        try:
            suite.eventually(lambda: not self.runs or self.says(pattern), f"{self.name} says {pattern}", DEADLINE)
        finally:
            assert self.says(pattern), f"{self.name} does not say {pattern}:\n{self.log.read_text()[-4000:]}"
        return self.says(pattern)

    def await_ready(self):
        self.await_line("^ready")

    def await_refusal(self, pattern):
        """The silo ends with a reason, and leaves no data that would make it a member."""
        self.await_line(pattern)
        assert self.process.wait(DEADLINE) != 0 and not self.data.exists()

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        assert self.process.wait(DEADLINE) == 0, self.log.read_text()[-4000:]

    def kill(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def wipe(self):
        self.kill()
        shutil.rmtree(self.data, ignore_errors=True)

    def plug(self, is_connected):
        run("ip", "link", "set", self._port, *(["master", "switch"] if is_connected else ["nomaster"]))

    def client(self, deadline=5):
        return Client(self.address, deadline)

    def read(self, path):
        """A znode's newest data; None while this machine does not serve it."""
        with contextlib.suppress(*AWAY):
            with contextlib.closing(self.client()) as client:
                client.must(zkwire.sync(path))
                return zkwire.read_data(client.must(zkwire.get(path)))[0].decode()
        return None

    def destroy(self):
        self.kill()
        run("ip", "link", "delete", self._port)
        self._holder.kill()
        self._holder.wait()
        self._holder.stdout.close()


class Site:
    """Six machines, a key, and a writer."""

    def __enter__(self):
        with contextlib.ExitStack() as ends:
            self.folder = Path(ends.enter_context(tempfile.TemporaryDirectory(prefix="interop-")))
            self.key = self.folder / "ensemble.key"
            finish(PROGRAM, "key", "new", self.key)
            self.machines = []
            for number in range(1, len(NAMES) + 1):
                self.machines.append(Machine(number, self.folder))
                ends.callback(self.machines[-1].destroy)
            self._ends = ends.pop_all()
        self._numbers, self._written, self._client = itertools.count(), [], None
        return self

    def __exit__(self, kind, *_):
        if kind is not None:
            for machine in self.machines:
                if machine.log.exists():
                    print(f"--- {machine.name}\n{machine.log.read_text()[-2500:]}")
        self._ends.close()

    def writing(self):
        return suite.Background(self._write)

    def _write(self):
        number = next(self._numbers)
        try:
            self._client = self._client or self.machines[number % len(self.machines)].client()
            self._client.must(zkwire.create(f"/w{number}"))
            self._written.append(f"w{number}")
        except AWAY:
            if self._client is not None:
                self._client.abort()
            self._client = None
        time.sleep(0.1)

    def check_writes(self, machine):
        """The writer gets on, and the machine has all that it was promised."""
        before = len(self._written)
        suite.eventually(lambda: len(self._written) > before, "a write", DEADLINE)
        promised = set(self._written)
        suite.eventually(lambda: machine.read("/") is not None, f"{machine.name} to serve", DEADLINE)
        with contextlib.closing(machine.client(DEADLINE)) as client:
            client.must(zkwire.sync("/"))
            lost = promised - set(zkwire.read_children(client.must(zkwire.children("/")))[0])
        assert not lost, f"{machine.name} lacks {sorted(lost)}"

    def member(self, *words, codes=(0,)):
        """`coord member`, as the holder of the key."""
        return finish(CLI, "member", *words, "--servers", "a.example:2181", "--key", self.key, "--timeout", "60s",
                      codes=codes)

    def await_config(self, *patterns, absent=None):
        def matches():
            config = self.machines[0].read("/zookeeper/config") or ""
            seen[0] = config
            return all(re.search(pattern, config) for pattern in patterns) and not (absent and absent in config)
        seen = [""]
        try:
            suite.eventually(matches, f"a configuration with {patterns}", DEADLINE)
        except AssertionError as failure:
            raise AssertionError(f"{failure}\n{seen[0]}") from None


class Cluster:
    """How the silos of `coord up --cluster` start."""

    def __init__(self, site):
        self.site = site

    def found(self, machine):
        return machine.up("--cluster", LIST, "--key", self.site.key)

    def join(self, machine, number):
        return machine.up("--join", "a.example", "--key", self.site.key)

    def call(self, role="znodes"):
        """An Orleans client with nothing but the members and the key. Returns the number that it prints."""
        said = [""]

        def succeeds():
            said[0] = finish(SAMPLE, role, "--members", LIST, "--key", self.site.key, codes=None)
            return re.search(r"^(version|count) \d+", said[0], re.MULTILINE)
        try:
            suite.eventually(succeeds, "an Orleans client's call", DEADLINE)
        except AssertionError as failure:
            raise AssertionError(f"{failure}\n{said[0][-3000:]}") from None
        return int(re.search(r"^(version|count) (\d+)", said[0], re.MULTILINE)[2])


class Application(Cluster):
    """The sample, whose own silos are the members."""

    count = 0

    def found(self, machine, *more):
        return machine.start(SAMPLE, "silo", "--members", LIST, "--key", self.site.key, "--data", machine.data,
                             "--port", 2181, *more)

    def join(self, machine, number):
        return self.found(machine, "--join", "true")

    def call(self, role="znodes"):
        count = super().call("count")
        assert count > self.count, "the grain's state was lost"
        self.count = count
        return super().call(role)


class Standalone(Cluster):
    """`Members`, with each silo's id in its settings."""

    def _start(self, machine, number, members, **more):
        listed = ",".join(f"{id}={host}:2888;2181" for id, host in members.items())
        return machine.up("--address", "*", "--key", self.site.key, ReplicaId=number, Members=listed, **more)

    def found(self, machine):
        members = dict(enumerate(LIST.split(","), 1))
        return self._start(machine, self.site.machines.index(machine) + 1, members)

    def join(self, machine, number):
        return self._start(machine, number, {1: "a.example", 2: "b.example", number: machine.name}, Join="true")


def is_declared_dead(machine, witness):
    """Whether the newest silo of a machine is dead in Orleans' table."""
    dead = 6
    silos = json.loads(witness.read("/zookeeper/orleans/coord/silos") or '{"Silos": []}')["Silos"]
    return [silo["Status"] for silo in silos if silo["Address"].startswith(f"{machine.address}:")][-1:] == [dead]


def survive_faults(kind):
    with Site() as site, site.writing():
        cluster = kind(site)
        a, b, c, d, e, further = site.machines
        versions = []

        def check(machine, what):
            site.check_writes(machine)
            versions.append(cluster.call())
            assert versions == sorted(set(versions)), f"a grain's write was lost in {what}: {versions}"
            print(f"      {what}", flush=True)

        cluster.found(c).await_line(r"Cannot link to member|\[212\]")
        for machine in (cluster.found(a), cluster.found(b), c):
            machine.await_ready()
        site.await_config(*(f"server.{n}={m.name}:2888:3888:participant;{m.name}:2181"
                            for n, m in enumerate((a, b, c), 1)))
        check(b, "a cold start")

        for machine in (a, b, c):
            machine.stop()
            machine.start().await_ready()
        check(c, "a rolling restart")

        for machine in (a, b, c):
            machine.kill()
        for machine in (b, c):
            machine.start()
        for machine in (b, c):
            machine.await_ready()
        a.start().await_ready()
        check(a, "kill -9 of all")

        a.plug(False)
        site.check_writes(b)
        suite.eventually(lambda: is_declared_dead(a, b), "the others to declare it dead", DEADLINE)
        a.plug(True)
        # An application's silo ends when it learns that it was declared dead. The program joins again.
        suite.eventually(lambda: not a.runs or a.says("joined the Orleans cluster again"), "its return", DEADLINE)
        if not a.runs:
            a.start().await_ready()
        check(a, "a partition")

        c.wipe()
        c.start()
        # An application's member replaces itself.
        if kind is not Application:
            words = c.await_line(r"coord member (replace 3 4=\S+ --clients \S+)")[1].split()
            assert c.read("/") is None
            site.member(*words)
        c.await_ready()
        check(c, "a replaced machine")

        for number, machine in ((5, d), (6, e)):
            cluster.join(machine, number).await_ready()
            site.await_config(f"server.{number}={machine.address}:2888:3888:observer")
            site.member("promote", number)
        assert len(re.findall(r"participant +(leader|follower)", site.member("list"))) == 5
        check(e, "growth to five")

        if kind is Application:
            further.start(SAMPLE, "silo", "--members", LIST, "--key", site.key).await_ready()
            check(a, "a further silo")
            further.stop()

        for machine in (a, b, c, d, e):
            machine.stop()
        for machine in (e, d, c, b, a):
            machine.start()
        for machine in (a, b, c, d, e):
            machine.await_ready()
        check(d, "a stop of the last silo")


def test_program():
    """coord up --cluster loses nothing in restarts, kills, a partition, a replacement and growth"""
    survive_faults(Cluster)


def test_application():
    """an application with UseCoordCluster loses nothing in the same faults"""
    survive_faults(Application)


def follow_the_page(kind):
    page = (servers.REPOSITORY / "docs/MEMBERSHIP.md").read_text()

    def member(line):
        assert f"coord member {line}" in page, line
        return site.member(*line.split())

    with Site() as site, site.writing():
        cluster = kind(site)
        a, b, c, d, e, _ = site.machines
        for machine in (cluster.found(a), cluster.found(b), cluster.found(c)):
            machine.await_ready()
        c.wipe()
        site.await_config("server.3=")
        cluster.join(d, 4)
        if kind is not Standalone:
            site.await_config("server.4=")
        member("replace 3 4=d.example:2888 --clients d.example:2181")
        site.await_config(r"server.4=\S+:participant", absent="server.3=")
        site.check_writes(d)

        cluster.join(e, 5)
        if kind is not Standalone:
            site.await_config("server.5=")
        member("add 5=e.example:2888 --clients e.example:2181 --observer")
        member("promote 5")
        member("transfer 2")
        member("remove 5")
        e.stop()
        assert len(re.findall(r"participant +(leader|follower)", member("list"))) == 3
        site.await_config(absent="0.0.0.0")
        site.check_writes(d)
        assert "--key" in finish(CLI, "member", "remove", 4, "--servers", "a.example:2181", codes=range(1, 256))

        # Any group can become a cluster without a database, with one stop of all members.
        if kind is not Cluster:
            for machine in (a, b, d):
                machine.stop()
            for machine in (a, b, d):
                machine.up("--cluster", "a.example,b.example,4=d.example", "--key", site.key)
            site.await_config("server.1=a.example:2888", "server.2=b.example:2888", "server.4=d.example:2888")
            site.check_writes(d)
            cluster.call()


def test_page_with_cluster():
    """the procedures of MEMBERSHIP.md work with Cluster"""
    follow_the_page(Cluster)


def test_page_with_members():
    """the procedures of MEMBERSHIP.md work with Members"""
    follow_the_page(Standalone)


def test_bad_input():
    """a wrong key, another cluster, another list and an unknown machine get a reason, and start no second tree"""
    with Site() as site:
        a, b, c, d, _, _ = site.machines
        other = site.folder / "other.key"
        finish(PROGRAM, "key", "new", other)
        key = ("--key", site.key)
        for machine in [one.up("--cluster", LIST, *key) for one in (a, b, c)]:
            machine.await_ready()
        c.wipe()
        c.up("--cluster", LIST).await_refusal("coord key new")
        c.up("--cluster", LIST, "--key", other).await_refusal("key is not that of a.example:2888 and b.example:2888")
        c.up("--cluster", "c.example,a.example,b.example", *key).await_refusal("The list of members differs")
        c.up("--cluster", LIST, *key, ClusterId="other").await_refusal("member of another cluster, 'coord'")
        d.up("--cluster", LIST, *key).await_refusal(r"cannot tell which member it is.*10\.8\.0\.4.*--join")
        d.up("--join", "a.example", "--key", other).await_refusal("key is not that of a.example")
        assert "key is not that of" in finish(SAMPLE, "znodes", "--members", LIST, "--key", other, codes=None)
        assert "must be the key" in finish(CLI, "member", "remove", 3, "--servers", "a.example:2181", "--key", other,
                                           codes=range(1, 256))
        with contextlib.closing(a.client()) as stranger:
            assert stranger.call(zkwire.put("/zookeeper/orleans/coord/silos", b"")).error == -102

        with contextlib.ExitStack() as ends:
            idle = [ends.enter_context(socket.create_connection((a.address, 30000), DEADLINE)) for _ in range(200)]
            suite.eventually(lambda: select.select(idle, [], [], 0)[0], "the first idle connections to be closed")
            assert idle[-1] not in select.select(idle, [], [], 0)[0], "they were kept until their time was over"
            Cluster(site).call()


def test_pods():
    """with the chart's settings, silos with certificates found a cluster, and one beyond the list joins it"""
    with Site() as site:
        a, b, c, d, _, _ = site.machines
        files = site.folder / "certs"
        finish(CLI, "cert", files, "silos")
        tls = {"PeerTls:CertificateFile": files / "silos.pem", "PeerTls:KeyFile": files / "silos-key.pem",
               "PeerTls:CaFile": files / "ca.pem"}
        for pod in (a, b, c, d):
            pod.up(Cluster=LIST, MemberAddress=pod.name, JoinIfUnlisted="true", SiloAddress=pod.address,
                   ClientAddress="*", **tls)
        for pod in (a, b, c, d):
            pod.await_ready()
        site.await_config("server.4=d.example:2888:3888:observer;d.example:2181")


def test_demo():
    """the sample runs three silos of its own, and counts on after one is killed"""
    counts = [int(count) for count in re.findall(r"^count (\d+)", finish(SAMPLE), re.MULTILINE)]
    assert len(counts) == 2 and counts[0] < counts[1], counts


def test_addresses():
    """/zookeeper/config follows the addresses in Members, and never shows a wildcard"""
    with Site() as site, site.writing():
        a, b, c, d, _, _ = site.machines

        def start(port):
            for number, own in enumerate((a, b, c), 1):
                listed = ",".join(f"{id}={'0.0.0.0' if one is own else one.name}:{port};2181"
                                  for id, one in enumerate((a, b, c), 1))
                own.up("--address", "*", "--key", site.key, ReplicaId=number, Members=listed)
            site.await_config(*(rf"server.{id}={one.name}:{port}:\d+:participant;{one.name}:2181"
                                for id, one in enumerate((a, b, c), 1)))

        start(2888)
        for machine in (a, b, c):
            machine.stop()
        start(2999)
        d.up("--join", "a.example:2999", "--key", site.key, "--host", "standalone").await_ready()
        site.check_writes(d)


def test_empty_members():
    """two empty members stay out beside one that has data"""
    with Site() as site:
        a, b, c, _, _, _ = site.machines
        a.up("--address", "*", "--host", "standalone").await_ready()
        with contextlib.closing(a.client()) as client:
            client.must(zkwire.create("/kept", b"x"))
        a.stop()
        Standalone(site).found(a).await_ready()
        for machine in (Standalone(site).found(b), Standalone(site).found(c)):
            machine.await_line("takes no part in the group")
        assert a.read("/kept") == "x" and b.read("/") is None and c.read("/") is None
        b.wipe()
        Cluster(site).found(b).await_refusal("began with the members 1, .*--join")


def contain(programs=(PROGRAM, CLI, SAMPLE)):
    """Starts the program again in a network of its own, with a switch and names for the machines."""
    if INSIDE in os.environ:
        run("sh", "-ec", "ip link set lo up; ip link add switch address 02:00:00:00:00:01 type bridge; "
            "ip address add 10.8.0.254/24 dev switch; ip link set switch up")
        with tempfile.NamedTemporaryFile("w") as hosts:
            hosts.write("127.0.0.1 localhost\n")
            hosts.writelines(f"10.8.0.{number} {name}.example\n" for number, name in enumerate(NAMES, 1))
            hosts.flush()
            run("mount", "--bind", hosts.name, "/etc/hosts")
    elif shutil.which("ip") and subprocess.run([*CONTAINED, "true"], stderr=subprocess.DEVNULL).returncode == 0:
        servers.build(*programs)
        os.execvpe(CONTAINED[0], [*CONTAINED, sys.executable, *sys.argv], {**os.environ, INSIDE: "1"})


if __name__ == "__main__":
    options = suite.arguments(__doc__.splitlines()[0]).parse_args()
    report = suite.Report("own-cluster")
    if options.server == "coord":
        contain()
    if INSIDE not in os.environ:
        report.add("SKIP", "a cluster without a database", "needs our own silos, and the right to make namespaces")
        print(suite.summary(0, 0, 1))
        sys.exit(0)
    suite.run_tests(report, options.match, suite.tests_of(sys.modules[__name__]))
    sys.exit(report.finish())
