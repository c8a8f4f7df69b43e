"""The silos of an application, with the log on their disks or in PostgreSQL. They take commands on their input."""
# mypy: allow-untyped-calls

import contextlib
import os
from pathlib import Path

from lab import applications, databases, servers, suite

SILOS = 3


class Process(applications.Answering):
    """A benchmark's program. It answers each line with a number."""

    def __init__(self, ends: contextlib.ExitStack, program: list[str], arguments: list[str]) -> None:
        self.arguments = arguments
        super().__init__(*program, *arguments, folder=Path.cwd())
        ends.enter_context(self)

    def answer(self) -> float:
        return float(self.read_line())

    def ask(self, line: str) -> float:
        self.tell(line)
        return self.answer()

    def leads(self) -> bool:
        if self.arguments[0] == "store":
            return self.ask("owns") == 1
        return bool(servers.mode_at(int(self.arguments[-1])) == "leader")


class Postgres(databases.Postgres):
    """PostgreSQL with its default settings, in a folder on the disk that is measured."""

    tuning = ""

    def __init__(self, folder: str, script: str | None = None) -> None:
        super().__init__(script)
        self.parent = folder
        # PostgreSQL runs as a user of its own.
        os.chmod(folder, 0o755)

    def start(self) -> None:
        # Otherwise the new database's files would reach the disk during the measurement.
        os.sync()
        super().start()


def srvr(address: str) -> str:
    return str(servers.four_letter_word(int(address.rpartition(":")[2]), "srvr"))


def free_port() -> str:
    return str(servers.free_port())


def start_database(ends: contextlib.ExitStack, folder: str) -> tuple[Postgres, str]:
    """PostgreSQL with Orleans' tables, and its connection string."""
    database = ends.enter_context(Postgres(folder))
    return database, database.connection


def start_redis(ends: contextlib.ExitStack) -> str:
    """Redis has only Orleans' membership. Returns its address."""
    return str(ends.enter_context(databases.Redis(["--save", ""])).connection)


def members_of(folder: str) -> list[list[str]]:
    """For each silo with UseCoordCluster: the list of members, the key, its own address, and its folder."""
    key = servers.new_key(Path(folder, "cluster.key")).read_text()
    members = [f"{servers.HOST}:{free_port()}" for _ in range(SILOS)]
    return [[",".join(members), key, member, f"{folder}/{number}"] for number, member in enumerate(members)]


def start_members(ends: contextlib.ExitStack, program: list[str], folder: str) -> list[Process]:
    """Silos with UseCoordCluster. The last argument of each is its client port."""
    return [Process(ends, program, ["cluster", *own, free_port()]) for own in members_of(folder)]


def roles(silos: list[Process]) -> tuple[Process, Process]:
    """The silo that owns the log or leads, and another."""
    def only_leader() -> Process | None:
        leaders = [silo for silo in silos if silo.leads()]
        return leaders[0] if len(leaders) == 1 else None

    leader = suite.eventually(only_leader, "exactly one silo to lead")
    return leader, next(silo for silo in silos if silo is not leader)
