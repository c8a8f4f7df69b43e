"""The silos of an application, with the log on their disks or in PostgreSQL. They take commands on their input."""

import base64
import contextlib
import os
import socket
import subprocess
import sys
import time
from pathlib import Path

from comparison import servers
from comparison.others import Postgres

TABLES = servers.REPOSITORY / "tests/lab/orleans_storage.sql"
SILOS = 3


class Process:
    """A benchmark's program. It answers each line with a number."""

    def __init__(self, ends: contextlib.ExitStack, program: list[str], arguments: list[str]) -> None:
        self.ends, self.program, self.arguments = ends, program, arguments
        self.start()

    def start(self) -> None:
        self.process = spawn(self.ends, [*self.program, *self.arguments])

    def tell(self, line: str) -> None:
        print(line, file=self.process.stdin, flush=True)

    def answer(self) -> float:
        return float(read_line(self.process))

    def ask(self, line: str) -> float:
        self.tell(line)
        return self.answer()

    def leads(self) -> bool:
        if self.arguments[0] == "store":
            return self.ask("owns") == 1
        return "Mode: leader" in srvr(f"127.0.0.1:{self.arguments[-1]}")


def srvr(address: str) -> str:
    host, port = address.split(":")
    with socket.create_connection((host, int(port))) as connection:
        connection.sendall(b"srvr")
        return connection.makefile().read()


def spawn(ends: contextlib.ExitStack, command: list[str]) -> subprocess.Popen[str]:
    process = ends.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
    ends.callback(process.kill)
    return process


def read_line(process: subprocess.Popen[str]) -> str:
    assert process.stdout is not None
    return process.stdout.readline() or sys.exit(f"{Path(sys.argv[0]).name}: {process.args!r} has ended")


def free_port() -> str:
    return str(servers.free_port())  # type: ignore[no-untyped-call]


def psql(database: Postgres, option: str) -> str:
    return subprocess.run(["psql", "--host=127.0.0.1", f"--port={database.port}", "--username=postgres", "--quiet",
                           "--tuples-only", "--set=ON_ERROR_STOP=1", option],
                          check=True, text=True, stdout=subprocess.PIPE).stdout


def start_database(ends: contextlib.ExitStack, folder: str) -> tuple[Postgres, str]:
    """PostgreSQL with Orleans' tables, and its connection string."""
    database = Postgres(Path(folder))  # type: ignore[no-untyped-call]
    ends.callback(database.stop)
    database.start()  # type: ignore[no-untyped-call]
    psql(database, f"--file={TABLES}")
    return database, database.address()  # type: ignore[no-untyped-call]


def start_redis(ends: contextlib.ExitStack) -> str:
    """Redis has only Orleans' membership. Returns its address."""
    port = free_port()
    redis = spawn(ends, ["redis-server", "--port", port, "--bind", "127.0.0.1", "--save", ""])
    while "Ready to accept" not in read_line(redis):
        pass
    return f"127.0.0.1:{port}"


def start_members(ends: contextlib.ExitStack, program: list[str], folder: str) -> list[Process]:
    """Silos with UseCoordCluster. The last argument of each is its client port."""
    key = base64.b64encode(os.urandom(32)).decode()
    members = [f"127.0.0.1:{free_port()}" for _ in range(SILOS)]
    return [Process(ends, program, ["cluster", ",".join(members), key, member, f"{folder}/{n}", free_port()])
            for n, member in enumerate(members)]


def roles(silos: list[Process]) -> tuple[Process, Process]:
    """The silo that owns the log or leads, and another."""
    deadline = time.monotonic() + 180
    while len(leaders := [silo for silo in silos if silo.leads()]) != 1:
        if time.monotonic() > deadline:
            sys.exit(f"{Path(sys.argv[0]).name}: {len(leaders)} silos lead")
        time.sleep(0.2)
    return leaders[0], next(silo for silo in silos if silo is not leaders[0])
