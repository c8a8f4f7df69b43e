"""The servers that are compared: how each is started, found, loaded, killed and cleaned up."""

import base64
import contextlib
import os
import re
import shlex
import shutil
import signal
import socket
import subprocess
from pathlib import Path

from comparison import load, probe

REPOSITORY = Path(__file__).resolve().parents[2]
ZOOKEEPER_JAR = Path("/usr/share/java/zookeeper.jar")
ZOOKEEPER_CONF = Path("/etc/zookeeper/conf")
STOP_SECONDS = 20


def zookeeper_is_installed():
    return ZOOKEEPER_JAR.exists() and shutil.which("java") is not None


def zookeeper_command(home, config):
    """What Debian's zkServer.sh runs with its default environment."""
    return [
        "java",
        f"-Dzookeeper.log.dir={home}",
        "-Dzookeeper.log.file=zookeeper.log",
        "-XX:+HeapDumpOnOutOfMemoryError",
        "-XX:OnOutOfMemoryError=kill -9 %p",
        "-cp", f"{ZOOKEEPER_CONF}:{ZOOKEEPER_JAR}",
        "-Dcom.sun.management.jmxremote",
        "-Dcom.sun.management.jmxremote.local.only=true",
        "org.apache.zookeeper.server.quorum.QuorumPeerMain",
        str(config),
    ]


def zookeeper_config(port, data):
    """Debian's zoo.cfg, on the loopback only, with no limit on connections and no HTTP server on port 8080."""
    return (
        "tickTime=2000\ninitLimit=10\nsyncLimit=5\n"
        f"dataDir={data}\nclientPort={port}\nclientPortAddress=127.0.0.1\n"
        "maxClientCnxns=0\nadmin.enableServer=false\n"
    )


def silo_command(template, port, data):
    return shlex.split(template.format(port=port, data=data))


class Server:
    """A server process with its own directory and port; subclasses know its commands."""

    name = ""
    operations = ("get", "set")

    def __init__(self, directory):
        self.home = Path(directory) / self.name
        self.data = self.home / "data"
        self.data.mkdir(parents=True)
        self.output = self.home / "output.log"
        self.port = free_port()
        self._process = None

    def command(self):
        raise NotImplementedError

    def pid(self):
        """The process that serves, which need not be the one that was started."""
        raise NotImplementedError

    def pids(self):
        """All processes that serve."""
        return [self.pid()]

    def addresses(self):
        """Where clients connect."""
        return [f"127.0.0.1:{self.port}"]

    def cpu_seconds(self):
        """User and system time of all processes that serve, so far."""
        return cpu_seconds(self.pids())

    def pin(self, core):
        """Moves all its threads to one core."""
        for pid in self.pids():
            for thread in os.listdir(f"/proc/{pid}/task"):
                with contextlib.suppress(ProcessLookupError):
                    os.sched_setaffinity(int(thread), [core])

    def spawn(self):
        """Starts the process without waiting for it to serve."""
        # A process group of its own keeps Ctrl-C from reaching the server before its time. Not a session: the kernel
        # schedules sessions against each other, and that splits the generator's bursts and inflates its CPU.
        with self.output.open("ab") as output:
            self._process = subprocess.Popen(
                self.command(), cwd=REPOSITORY, stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                process_group=0)

    def start(self):
        self.spawn()
        self.wait_until_ready()

    def wait_until_ready(self):
        self.wait_for_read("/")

    def measure(self, wanted, seconds, *arguments):
        """Operations per second, latency and CPU under a load of `load.LOADS`."""
        return load.generate(
            self, wanted.operation, "--connections", wanted.connections, "--depth", wanted.depth, "--value-size", 100,
            "--seconds", seconds, "--warm-up", min(2, seconds), *arguments)

    def warm_up(self, seconds):
        load.generate(
            self, "mix", "--connections", 16, "--depth", 32, "--read-percent", 50, "--seconds", seconds)

    def wait_for_read(self, path, port=None):
        try:
            return probe.wait_for_read(port or self.port, path, lambda: self._process.poll() is None)
        except RuntimeError as error:
            tail = "\n".join(self.output.read_text(errors="replace").splitlines()[-15:])
            raise RuntimeError(f"{self.name}: {error}; its output ended:\n{tail}") from error

    def bytes_between(self):
        """What the members have sent each other so far, without the headers of TCP."""
        pids = self.pids()
        sockets = subprocess.run(["ss", "-tinpHO"], stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()
        own = [line for line in sockets if any(f"pid={pid}," in line for pid in pids)]
        # The same address may be written in two ways, so the ports decide.
        ports = {line.split()[3].rpartition(":")[2] for line in own}
        sent = [re.search(r"bytes_sent:(\d+)", line) for line in own if line.split()[4].rpartition(":")[2] in ports]
        return sum(int(match[1]) for match in sent if match)

    def memory(self):
        """Resident bytes of all processes that serve, now and at their highest."""
        return tuple(map(sum, zip(*map(_resident_bytes, self.pids()))))

    def kill(self):
        """As a power cut would: kill -9 of the serving process."""
        os.kill(self.pid(), signal.SIGKILL)
        self._await_end()

    def stop(self):
        if self._process is not None and self._process.poll() is None:
            self._process.terminate()
            self._await_end()

    def _await_end(self):
        try:
            self._process.wait(STOP_SECONDS)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()


class ZooKeeper(Server):
    name = "zookeeper"

    def __init__(self, directory):
        super().__init__(directory)
        self._config = self.home / "zoo.cfg"
        self._config.write_text(zookeeper_config(self.port, self.data))

    def command(self):
        return zookeeper_command(self.home, self._config)

    def pid(self):
        return self._process.pid

    def join(self, number, lines):
        """Makes it a member of an ensemble, before its first start."""
        self._config.write_text(self._config.read_text() + "".join(lines))
        (self.data / "myid").write_text(str(number))


class Ensemble(Server):
    """Several processes as one server."""

    def __init__(self, members):
        self.name = members[0].name
        self._members = members

    def start(self):
        for member in self._members:
            member.spawn()
        for member in self._members:
            member.wait_until_ready()

    def stop(self):
        for member in self._members:
            member.stop()

    def kill(self) -> None:
        for member in self._members:
            member.kill()

    def pids(self):
        return [member.pid() for member in self._members]

    def addresses(self):
        return [address for member in self._members for address in member.addresses()]


class ZooKeeperEnsemble(Ensemble):
    """Several of Debian's ZooKeepers as one ensemble."""

    def __init__(self, directory, nodes):
        super().__init__([ZooKeeper(Path(directory) / str(number)) for number in range(1, nodes + 1)])
        lines = [
            f"server.{number}=127.0.0.1:{free_port()}:{free_port()}\n"
            for number, _ in enumerate(self._members, 1)
        ]
        for number, member in enumerate(self._members, 1):
            member.join(number, lines)


class Silo(Server):
    name = "ours"

    def __init__(self, directory, template, name="ours"):
        self.name = name
        super().__init__(directory)
        self._template = template
        # `./coord up` alone may run a quick build, which starts more slowly than what ships.
        if template.startswith("./coord "):
            subprocess.run(["./coord", "build"], cwd=REPOSITORY, check=True)

    def command(self):
        return silo_command(self._template, self.port, self.data)

    def pid(self):
        return int((self.data / "silo.pid").read_text())


class SiloEnsemble(Ensemble):
    """The silos of one cluster, each started with the README's line."""

    def __init__(self, directory, template, nodes, name="ours"):
        self.home = self.data = Path(directory) / name
        self.data.mkdir(parents=True)
        key = Path(directory) / f"{name}.key"
        key.touch(0o600)
        key.write_bytes(base64.b64encode(os.urandom(32)))
        addresses = [f"127.0.0.1:{free_port()}" for _ in range(nodes)]
        command = f"{template} --cluster {','.join(addresses)} --key {key} --address"
        super().__init__([Silo(self.home, f"{command} {address}", str(number))
                          for number, address in enumerate(addresses, 1)])
        self.name = name
        self.port = _free_ports(nodes)
        for offset, member in enumerate(self._members):
            member.port = self.port + offset

    def fix_silo_ports(self) -> None:
        """Each keeps its port for Orleans through a restart, as it does on a machine of its own."""
        for member in self._members:
            member._template += f" --set Coord:SiloPort={free_port()}"

    def start(self):
        for member in self._members:
            member.data.mkdir(parents=True, exist_ok=True)
        super().start()


def _resident_bytes(pid):
    status = Path(f"/proc/{pid}/status").read_text()
    return [int(re.search(rf"{key}:\s+(\d+)", status)[1]) * 1024 for key in ("VmRSS", "VmHWM")]


def cpu_seconds(pids: list[int]) -> float:
    """User and system time of these processes, so far."""
    return sum(_cpu_ticks(pid) for pid in pids) / os.sysconf("SC_CLK_TCK")


def _cpu_ticks(pid):
    # After the name, which may hold anything, come the state and then numbers: user and system time are 12th and 13th.
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return int(fields[11]) + int(fields[12])


def _free_ports(count):
    """The first of so many free ports in a row."""
    while True:
        first = free_port()
        try:
            for port in range(first, first + count):
                with socket.socket() as listener:
                    listener.bind(("127.0.0.1", port))
            return first
        except (OSError, OverflowError):
            continue


def free_port():
    with socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        return listener.getsockname()[1]
