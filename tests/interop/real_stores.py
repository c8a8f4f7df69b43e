"""The servers behind Orleans' providers of grain storage, on the loopback: PostgreSQL, Redis and Azurite."""

import base64
import os
import socket
import subprocess
import tempfile
import unittest
from pathlib import Path

import postgres
import servers
import suite
import tools
from zkwire import HOST

AZURITE = "azurite@3.37.0"


class Process:
    """A server with a temporary folder and a free port."""

    def __enter__(self):
        self._folder = tempfile.TemporaryDirectory(prefix="interop-")
        self.folder = Path(self._folder.name)
        self.port = servers.free_port()
        self._process = None
        try:
            self.start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.stop()
        self._folder.cleanup()

    def start(self):
        command, environment = self._command()
        with open(self.folder / "log", "a") as log:
            self._process = subprocess.Popen([str(word) for word in command], stdin=subprocess.DEVNULL, stdout=log,
                                             stderr=log, cwd=self.folder, env=os.environ | environment)
        suite.eventually(self._listens, f"{command[0]} to listen")

    def stop(self):
        """As a crash does."""
        if self._process:
            self._process.kill()
            self._process.wait()

    def _listens(self):
        assert self._process.poll() is None, (self.folder / "log").read_text()[-2000:]
        with socket.socket() as client:
            return client.connect_ex((HOST, self.port)) == 0


class Redis(Process):
    """It syncs each write before it answers."""

    kind = "redis"

    @property
    def connection(self):
        return f"{HOST}:{self.port}"

    def ask(self, *words):
        return subprocess.run(["redis-cli", "-h", HOST, "-p", str(self.port), *words], check=True, text=True,
                              stdout=subprocess.PIPE).stdout.strip()

    def size(self):
        """Its records, and their bytes."""
        script = ("local keys, bytes = redis.call('KEYS', '*'), 0 "
                  "for _, key in ipairs(keys) do bytes = bytes + redis.call('HSTRLEN', key, 'data') end "
                  "return {#keys, bytes}")
        return tuple(map(int, self.ask("EVAL", script, "0").split()))

    def _command(self):
        tools.need("redis-server")
        return ["redis-server", "--port", self.port, "--bind", HOST, "--save", "", "--appendonly", "yes",
                "--appendfsync", "always"], {}


class Azurite(Process):
    """Azure's emulator, with an account of this run's own."""

    def __init__(self, service):
        self.kind = f"{service}s"
        self._service = service
        self._key = base64.b64encode(os.urandom(32)).decode()

    @property
    def connection(self):
        return (f"DefaultEndpointsProtocol=http;AccountName=trial;AccountKey={self._key};"
                f"{self._service.title()}Endpoint=http://{HOST}:{self.port}/trial")

    def _command(self):
        program = Path(tools.node_modules(AZURITE)) / ".bin" / f"azurite-{self._service}"
        return [program, "--disableTelemetry", "--silent", "--skipApiVersionCheck", "--location", self.folder,
                f"--{self._service}Host", HOST, f"--{self._service}Port", self.port,
                ], {"AZURITE_ACCOUNTS": f"trial:{self._key}"}


class Postgres(postgres.Postgres):
    """With the tables of Orleans' grain storage. COORD_ORLEANS_SQL may name a file with Orleans' own scripts."""

    kind = "postgres"

    def __enter__(self):
        if reason := postgres.missing("coord"):
            raise unittest.SkipTest(reason)
        super().__enter__()
        script = os.environ.get("COORD_ORLEANS_SQL") or Path(__file__).with_name("orleans_storage.sql")
        self.query(Path(script).read_text(encoding="utf-8-sig"))
        return self

    @property
    def connection(self):
        return self.connection_of("coord")

    def connection_of(self, user):
        return f"Host={HOST};Port={self.port};Username={user};Database=postgres"

    def ask(self, query):
        command = [postgres.PROGRAMS / "psql", f"--host={HOST}", f"--port={self.port}", "--username=coord",
                   "--tuples-only", "--no-align", f"--command={query}", "postgres"]
        return subprocess.run(command, check=True, text=True, stdout=subprocess.PIPE).stdout.strip()

    def size(self):
        """Its records, and their bytes."""
        return tuple(map(int, self.ask(
            "SELECT count(*), coalesce(sum(length(PayloadBinary)), 0) FROM OrleansStorage").split("|")))


STORES = {"postgres": Postgres, "redis": Redis, "tables": lambda: Azurite("table"), "blobs": lambda: Azurite("blob")}
