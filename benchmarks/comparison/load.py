"""The loads that are compared, and the generator that puts them on a server."""

import json
import socket
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

GENERATOR = Path(__file__).resolve().parents[1] / "Orleans.Coord.LoadGenerator"


class Load(NamedTuple):
    """One row of the table, with what it must reach: times the operations, times the CPU."""

    operation: str
    connections: int
    depth: int
    least_speed: float
    most_cpu: float

    @property
    def name(self):
        return f"{self.operation} {self.connections}x{self.depth}"


LOADS = [
    Load("get", 1, 1, 2.0, 0.5),
    Load("get", 64, 1, 1.4, 0.6),
    Load("get", 16, 32, 6.0, 0.15),
    Load("set", 1, 1, 1.3, 0.7),
    Load("set", 64, 1, 1.4, 0.7),
    Load("set", 16, 32, 3.0, 0.35),
]

# The same for an ensemble of three. Connections are spread over the members, and the CPU time is the sum of all.
GROUP_LOADS = [
    Load("set", 1, 1, 1.5, 1.0),
    Load("set", 64, 1, 1.7, 0.5),
    Load("set", 16, 32, 3.0, 0.35),
    Load("get", 16, 32, 5.0, 0.35),
]


def build(project=GENERATOR):
    built = subprocess.run(
        ["dotnet", "build", "-c", "Release", "-v", "quiet", "-nologo", str(project)],
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if built.returncode != 0:
        sys.exit(f"{project.name} does not build:\n{built.stdout}")


def leader_first(addresses):
    """A single client uses the first address. A follower is slower, so the election must not decide a comparison."""
    def follows(address):
        try:
            with socket.create_connection(tuple(address.split(":")), timeout=30) as connection:
                connection.sendall(b"srvr")
                return "Mode: follower" in connection.makefile().read()
        except OSError as error:
            raise RuntimeError(f"{address} does not answer srvr: {error}") from error

    return sorted(addresses, key=follows) if len(addresses) > 1 else addresses


def generate(server, operation, *arguments):
    """One run of the load generator; error replies and lost servers end the comparison."""
    command = [
        str(GENERATOR / "bin" / "Release" / "net11.0" / "coord-load"), operation, "--json",
        "--server", ",".join(leader_first(server.addresses())), "--pid", ",".join(map(str, server.pids())),
        *map(str, arguments),
    ]
    run = subprocess.run(command, capture_output=True, text=True)
    if run.returncode != 0:
        raise RuntimeError(f"{operation} against {server.name}: {run.stderr.strip()}")
    return json.loads(run.stdout)
