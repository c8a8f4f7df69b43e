"""Up to six hosts that are network namespaces, for a suite that starts itself again in a network of its own."""

import contextlib
import itertools
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from lab import servers, suite, zkwire

# Less than the quarter of an hour after which the kernel gives a connection up.
DEADLINE = 240
NAMES = "abcdef"
LIST = "a.example,b.example,c.example"
PROGRAM = servers.REPOSITORY / "silo-host/bin/Release/net11.0/Orleans.Coord.SiloHost.dll"
CLI = servers.program_of("tools/Orleans.Coord.Cli")
SAMPLE = servers.program_of("tests/OwnCluster")
CONTAINED = ["unshare", "--net", "--mount", "--propagation=private"]
AWAY = (OSError, AssertionError, zkwire.Disconnected, zkwire.SessionRefused)
INSIDE = "COORD_TEST_OWN_NETWORK"
SYSTEM_ERROR = -1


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


class Program:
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


class Application(Program):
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


class PortClient(Client):
    """A session at any port of a machine."""

    def __init__(self, machine, port, deadline=2, **session):
        self.socket = socket.create_connection((machine.address, port), timeout=deadline)
        self._received, self._at = bytearray(), 0
        self.last_zxid, self.events, self.encoded_xid = 0, [], 0
        self.send_bytes(zkwire.connect_request(**session))
        self.accept(self.receive_frame())


def answers(machine, port, request):
    with contextlib.suppress(*AWAY), contextlib.closing(PortClient(machine, port)) as client:
        client.must(request)
        return True
    return False


def await_all(machines, ports, request=zkwire.put("/", b"")):
    """Waits until each port of each machine answers, one right after the other. Returns the seconds."""
    began = time.monotonic()
    suite.eventually(lambda: all(answers(machine, port, request) for machine in machines for port in ports),
                     "each namespace to serve at each silo", DEADLINE)
    return time.monotonic() - began


def namespace(site, *words):
    return finish(PROGRAM, "namespace", *words, "--servers", "a.example:2181", "--key",
                  site.key, "--timeout", "60s")
