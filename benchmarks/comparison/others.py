"""Other servers beside ZooKeeper and ours: etcd, and a group of DotNext's Raft."""

import base64
import json
import os
import struct
import subprocess
import urllib.request
from pathlib import Path

from comparison import load, servers
from lab import servers as lab

VALUE = os.urandom(100)
RAFT = load.GENERATOR.parent / "Orleans.Coord.RaftPeer"


class Other(servers.Server):
    """A server that does not speak ZooKeeper's protocol: it serves when its port answers."""

    _serves = lab.Daemon._serves


class Etcd(Other):
    name = "etcd"

    def __init__(self, directory):
        super().__init__(directory)
        self.peer = f"http://127.0.0.1:{servers.free_port()}"
        self.members = [self]

    def _command(self):
        return ["etcd", "--name", str(self.port), "--data-dir", str(self.data), "--log-level", "error",
                "--listen-client-urls", self.address, "--advertise-client-urls", self.address,
                "--listen-peer-urls", self.peer, "--initial-advertise-peer-urls", self.peer,
                "--initial-cluster", ",".join(f"{member.port}={member.peer}" for member in self.members)]

    @property
    def address(self):
        return f"http://127.0.0.1:{self.port}"


class Members(servers.Ensemble):
    """Members that know each other from the start."""

    def __init__(self, members):
        super().__init__(members)
        for member in members:
            member.members = members

    def warm_up(self, seconds):
        self.measure(load.LOADS[-1], seconds)


class EtcdEnsemble(Members):
    """Debian's etcd under the load of h2load, which sends the same request again and again."""

    READ, WRITTEN = b"/coord-load/read", b"/coord-load/written"

    def __init__(self, directory, nodes):
        super().__init__([Etcd(Path(directory) / f"etcd-{number}") for number in range(1, nodes + 1)])
        # Reads are "serializable": the member answers them itself, as ZooKeeper and our silo do.
        self._requests = {
            "get": ("Range", Path(directory) / "etcd-get", field(1, self.READ) + b"\x38\x01"),
            "set": ("Put", Path(directory) / "etcd-set", field(1, self.WRITTEN) + field(2, VALUE)),
        }
        for _, path, message in self._requests.values():
            path.write_bytes(struct.pack(">BI", 0, len(message)) + message)

    def start(self):
        super().start()
        self.revision("put", key=self.READ, value=VALUE)

    def revision(self, operation="range", **fields):
        """The number of writes so far, by a request to the gateway that turns JSON into gRPC."""
        body = json.dumps({name: base64.b64encode(value).decode() for name, value in fields.items()} or {"key": "AA=="})
        with urllib.request.urlopen(f"{self._members[0].address}/v3/kv/{operation}", body.encode()) as reply:
            return int(json.load(reply)["header"]["revision"])

    def measure(self, wanted, seconds):
        method, body, _ = self._requests[wanted.operation]
        nodes = len(self._members)
        revision, cpu, own = self.revision(), self.cpu_seconds(), os.times()
        runs = []
        for number, member in enumerate(self._members):
            if connections := (wanted.connections + nodes - 1 - number) // nodes:
                log = body.with_suffix(f".{number}")
                log.unlink(missing_ok=True)
                runs.append((log, subprocess.Popen(
                    ["h2load", "-c", str(connections), "-m", str(wanted.depth), "-D", f"{seconds * 1000:.0f}ms",
                     "-d", str(body), "--log-file", str(log), "-H", "content-type: application/grpc",
                     "-H", "te: trailers", f"{member.address}/etcdserverpb.KV/{method}"],
                    stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)))
        times = []
        for log, run in runs:
            if run.wait() != 0:
                raise RuntimeError(f"h2load ended with {run.returncode}")
            times += [int(line.rsplit("\t", 1)[1]) for line in log.read_text().splitlines()]
        if wanted.operation == "set" and self.revision() - revision < len(times):
            raise RuntimeError("etcd has refused writes")
        times.sort()
        used, per_100k = os.times(), 100_000 / len(times)
        return {
            "opsPerSecond": len(times) / seconds,
            "p50Us": times[len(times) // 2], "p99Us": times[len(times) * 99 // 100],
            "serverCpuPer100k": (self.cpu_seconds() - cpu) * per_100k,
            "clientCpuPer100k":
                (used.children_user + used.children_system - own.children_user - own.children_system) * per_100k,
        }


class DotNext(Other):
    """A member of a group of DotNext's Raft, in a process of its own. The leader itself makes the load."""

    name = "dotnext"

    def _command(self):
        ports = ",".join(str(member.port) for member in self.members)
        return [str(RAFT / "bin" / "Release" / "net11.0" / RAFT.name), str(self.data), str(self.port), ports]

    def _options(self):
        return super()._options() | {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}

    def _serves(self):
        return self.answer() == "ready"

    def ask(self, line):
        self._process.stdin.write(line + "\n")
        self._process.stdin.flush()

    def answer(self):
        return self._process.stdout.readline().strip()


class DotNextEnsemble(Members):
    operations = ("set",)

    def __init__(self, directory, nodes):
        super().__init__([DotNext(Path(directory) / f"dotnext-{number}") for number in range(1, nodes + 1)])

    def measure(self, wanted, seconds):
        cpu = self.cpu_seconds()
        for member in self._members:
            member.ask(f"{wanted.connections * wanted.depth} {seconds}")
        # All but the leader answer with an empty line.
        answers = list(filter(None, [member.answer() for member in self._members]))
        if len(answers) != 1:
            raise RuntimeError(f"{self.name} has {len(answers)} leaders")
        result = json.loads(answers[0])
        used = (self.cpu_seconds() - cpu) * 100_000 / result["ops"]
        return result | {"serverCpuPer100k": used, "clientCpuPer100k": 0}


def field(number, value):
    """A field of a Protobuf message: bytes, at most 127."""
    return bytes([number << 3 | 2, len(value)]) + value
