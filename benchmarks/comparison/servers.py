"""The servers that are compared: the command of each, and how it is loaded and measured. The lab runs them."""

import contextlib
import os
import re
import shlex
import shutil
import subprocess
from pathlib import Path

from comparison import load, probe
from lab import servers as lab
from lab.servers import free_port

ZOOKEEPER_JAR = Path("/usr/share/java/zookeeper.jar")
ZOOKEEPER_CONF = Path("/etc/zookeeper/conf")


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


class Server(lab.Daemon):
    """A server process with its own directory and port; subclasses know its commands."""

    name = ""
    operations = ("get", "set")

    def __init__(self, directory):
        super().__init__(Path(directory) / self.name)

    def pids(self):
        """All processes that serve."""
        return [self.pid]

    def addresses(self):
        """Where clients connect."""
        return [self.address]

    def cpu_seconds(self):
        """User and system time of all processes that serve, so far."""
        return cpu_seconds(self.pids())

    def pin(self, core):
        """Moves all its threads to one core."""
        for pid in self.pids():
            for thread in os.listdir(f"/proc/{pid}/task"):
                with contextlib.suppress(ProcessLookupError):
                    os.sched_setaffinity(int(thread), [core])

    def _options(self):
        # A process group of its own keeps Ctrl-C from reaching the server before its time. Not a session: the kernel
        # schedules sessions against each other, and that splits the generator's bursts and inflates its CPU.
        return {"process_group": 0}

    def _serves(self):
        return probe.can_read(self.port, "/")

    def measure(self, wanted, seconds, *arguments):
        """Operations per second, latency and CPU under a load of `load.LOADS`."""
        return load.generate(
            self, wanted.operation, "--connections", wanted.connections, "--depth", wanted.depth, "--value-size", 100,
            "--seconds", seconds, "--warm-up", min(2, seconds), *arguments)

    def warm_up(self, seconds):
        load.generate(
            self, "mix", "--connections", 16, "--depth", 32, "--read-percent", 50, "--seconds", seconds)

    def wait_for_read(self, path):
        """The seconds until it answers a read of the path."""
        try:
            return probe.wait_for_read(self.port, path, lambda: self.running)
        except RuntimeError as error:
            raise RuntimeError(f"{self.name}: {error}; its output ended:\n{self.log_tail()}") from error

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

    def stop(self):
        if self.running:
            super().stop()


class ZooKeeper(Server):
    name = "zookeeper"

    def __init__(self, directory):
        super().__init__(directory)
        self._config = self.folder / "zoo.cfg"
        self._config.write_text(zookeeper_config(self.port, self.data))

    def _command(self):
        return zookeeper_command(self.folder, self._config)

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
        lab.start_all(self._members)

    def stop(self):
        for member in self._members:
            member.stop()

    def destroy(self):
        self.stop()

    def kill(self) -> None:
        for member in self._members:
            member.kill()

    def pids(self):
        return [member.pid for member in self._members]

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
        if template.startswith("./coord "):
            lab.build_silo()

    def _command(self):
        return silo_command(self._template, self.port, self.data)

    @property
    def pid(self):
        return int((self.data / "silo.pid").read_text())


class SiloEnsemble(Ensemble):
    """The silos of one cluster, each started with the README's line."""

    def __init__(self, directory, template, nodes, name="ours"):
        self.folder = self.data = Path(directory) / name
        self.data.mkdir(parents=True)
        key = lab.new_key(Path(directory) / f"{name}.key")
        addresses = [f"127.0.0.1:{free_port()}" for _ in range(nodes)]
        command = f"{template} --cluster {','.join(addresses)} --key {key} --address"
        super().__init__([Silo(self.folder, f"{command} {address}", str(number))
                          for number, address in enumerate(addresses, 1)])
        self.name = name
        self.port = free_port(nodes)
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
    return sum(map(lab.cpu_seconds, pids))
