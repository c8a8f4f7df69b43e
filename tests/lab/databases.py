"""The servers behind Orleans' providers of grain storage, on the loopback."""

import base64
import contextlib
import os
import shutil
import socket
import subprocess
import tempfile
import threading
import unittest
from pathlib import Path

from lab import postgres, servers, suite, tools
from lab.zkwire import HOST

AZURITE = "azurite@3.38.0"
# What docs/orleans/grain-storage.md adds to the connection string for PostgreSQL.
SAFE = "Application Name=coord;No Reset On Close=true;Connection Lifetime=5"
# Holds for a row in the format of feature level 15.
PACKED = """position('{"Bytes":"T1JESAIA'::bytea IN PayloadBinary) = 1"""


class Process:
    """A server with a temporary folder and a free port."""

    # Where its folder is made, by default among the temporary files.
    parent = None

    def __enter__(self):
        self._folder = tempfile.TemporaryDirectory(prefix="interop-", dir=self.parent)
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
        self._process = servers.spawn(command, self.folder / "log", cwd=self.folder, env=os.environ | environment)
        suite.eventually(self._listens, f"{command[0]} to listen")

    def stop(self):
        """As a crash does."""
        if self._process:
            self._process.kill()
            self._process.wait()

    def _listens(self):
        assert self._process.poll() is None, (self.folder / "log").read_text()[-2000:]
        return servers.listens(self.port)


class Redis(Process):
    """It syncs each write before it answers, unless it is given other options."""

    kind = "redis"

    def __init__(self, options=("--save", "", "--appendonly", "yes", "--appendfsync", "always"), parent=None):
        self._options, self.parent = options, parent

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
        return ["redis-server", "--port", self.port, "--bind", HOST, *self._options], {}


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


class MariaDb(Process):
    """With a table like that of Orleans' script for MySQL."""

    kind = "mariadb"

    def __enter__(self):
        super().__enter__()
        self.query(Path(__file__).with_name("orleans_storage_mysql.sql").read_text(), database="")
        return self

    @property
    def connection(self):
        return f"Server={HOST};Port={self.port};User ID=root;Database=orleans"

    def query(self, text, database="orleans"):
        command = ["mariadb", "--no-defaults", f"--host={HOST}", f"--port={self.port}", "--user=root",
                   "--skip-column-names", f"--database={database}"]
        return subprocess.run(command, input=text, check=True, text=True, stdout=subprocess.PIPE).stdout.strip()

    ask = query

    def _command(self):
        tools.need("mariadbd", "mariadb-install-db")
        options = ["--no-defaults", f"--datadir={self.folder}/data", "--innodb-log-file-size=16M",
                   *(["--user=root"] if os.geteuid() == 0 else [])]
        if not (self.folder / "data").exists():
            subprocess.run(["mariadb-install-db", *options, "--auth-root-authentication-method=normal"], check=True,
                           stdout=subprocess.DEVNULL)
        return ["mariadbd", *options, f"--port={self.port}", f"--bind-address={HOST}",
                f"--socket={self.folder}/socket"], {}


class PgBouncer(Process):
    """In transaction mode, in front of a PostgreSQL of its own."""

    kind = "pgbouncer"

    def __enter__(self):
        with contextlib.ExitStack() as ends:
            self._database = ends.enter_context(self._behind())
            super().__enter__()
            self._ends = ends.pop_all()
        return self

    def __exit__(self, *_):
        super().__exit__()
        getattr(self, "_ends", contextlib.ExitStack()).close()

    def _behind(self):
        return Postgres()

    @property
    def connection(self):
        return f"Host={HOST};Port={self.port};Username=coord;Database=postgres;{SAFE}"

    def _command(self):
        tools.need("pgbouncer")
        (self.folder / "ini").write_text(
            f"[databases]\npostgres = host={HOST} port={self._database.port} user=coord\n"
            f"[pgbouncer]\nlisten_addr = {HOST}\nlisten_port = {self.port}\nunix_socket_dir =\nauth_type = any\n"
            "pool_mode = transaction\n")
        if os.geteuid() == 0:
            shutil.chown(self.folder, "postgres")
        return ["pgbouncer", *(["--user=postgres"] if os.geteuid() == 0 else []), self.folder / "ini"], {}


class Switch:
    """Passes connections on to a port, as a load balancer or a firewall in front of a database does."""

    def __init__(self, target):
        self.target = target
        self._listener = socket.create_server((HOST, 0))
        self.port = self._listener.getsockname()[1]
        self._sockets, self._dark = [], set()
        threading.Thread(target=self._accept, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._listener.shutdown(socket.SHUT_RDWR)
        self.reset()
        for one in [self._listener, *self._sockets]:
            one.close()

    def darken(self):
        """The present connections pass nothing any more, and stay open. New ones work."""
        self._dark.update(self._sockets)

    def reset(self):
        for one in list(self._sockets):
            with contextlib.suppress(OSError):
                one.shutdown(socket.SHUT_RDWR)

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                pair = self._listener.accept()[0], socket.create_connection((HOST, self.target))
                self._sockets += pair
                for ends in (pair, pair[::-1]):
                    ends[0].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    threading.Thread(target=self._pass, args=ends, daemon=True).start()

    def _pass(self, source, sink):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                if source not in self._dark:
                    sink.sendall(data)
            if source not in self._dark:
                sink.shutdown(socket.SHUT_RDWR)


class Postgres(postgres.Postgres):
    """With the tables of Orleans' grain storage. COORD_ORLEANS_SQL may name a file with Orleans' own scripts."""

    kind = "postgres"

    def __init__(self, script=None):
        self._script = script or os.environ.get("COORD_ORLEANS_SQL") or Path(__file__).with_name("orleans_storage.sql")

    def __enter__(self):
        if reason := postgres.missing("coord"):
            raise unittest.SkipTest(reason)
        super().__enter__()
        self._psql("--quiet", "--set=ON_ERROR_STOP=1", f"--file={self._script}")
        return self

    @property
    def connection(self):
        return self.connection_of("coord")

    def connection_of(self, user):
        return f"Host={HOST};Port={self.port};Username={user};Database=postgres"

    @contextlib.contextmanager
    def standby(self):
        """Yields the port of a streaming standby."""
        copy = postgres.Postgres()
        copy.folder, copy.port = Path(tempfile.mkdtemp(prefix="interop-")), servers.free_port()
        if os.geteuid() == 0:
            shutil.chown(copy.folder, "postgres")
        copy._run("pg_basebackup", f"--host={HOST}", f"--port={self.port}", "--username=coord", "--no-sync",
                  "--checkpoint=fast", "--write-recovery-conf")
        copy.start()
        try:
            yield copy.port
        finally:
            copy.__exit__()

    def ask(self, query):
        return self._psql("--tuples-only", "--no-align", f"--command={query}")

    def _psql(self, *options):
        command = [postgres.PROGRAMS / "psql", f"--host={HOST}", f"--port={self.port}", "--username=coord", *options,
                   "postgres"]
        return subprocess.run(command, check=True, text=True, stdout=subprocess.PIPE).stdout.strip()

    def size(self):
        """Its records, and their bytes."""
        return tuple(map(int, self.ask(
            "SELECT count(*), coalesce(sum(length(PayloadBinary)), 0) FROM OrleansStorage").split("|")))


class Call(Postgres):
    """For AddCoordPostgres. It must leave the tables of Orleans' grain storage alone."""

    kind = "call"


class CallBehindPgBouncer(PgBouncer):
    """For AddCoordPostgres, on an empty database, and with nothing added to the connection string."""

    kind = "call-pgbouncer"

    def _behind(self):
        return Postgres(os.devnull)

    @property
    def connection(self):
        return super().connection.replace(SAFE, "")


STORES = {"call": Call, "call-pgbouncer": CallBehindPgBouncer,
          "postgres": Postgres, "pgbouncer": PgBouncer, "mariadb": MariaDb, "redis": Redis,
          "tables": lambda: Azurite("table"), "blobs": lambda: Azurite("blob")}
