"""Silos of samples/Tenants, and namespaces without ports."""

import contextlib
import itertools
import os
import select
import signal
import struct
import subprocess
from unittest import mock

from lab import clusters, servers, suite, zkwire

SAMPLE = servers.program_of("samples/Tenants")
CHOSEN, UNKNOWN, POOL, OTHER = range(4)
MEMORY = [f"Coord:MemoryBytes={2 << 30}", f"Coord:NamespaceMemoryBytes={1 << 30}"]


class Application(servers.Server):
    """A silo of samples/Tenants. It has no temporary folder."""

    has_data = True

    @property
    def pid(self):
        return self._process.pid

    def launch(self):
        given = self._coord_command()
        settings = dict(text.split("=", 1) for flag, text in zip(given, given[1:]) if flag == "--set")
        own = ["--members", settings.pop("Coord:Cluster"), "--key", self.key]
        if self.has_data:
            own += ["--data", self.data, "--port", self.port, "--address", settings.pop("Coord:MemberAddress"),
                    *(f"--{name.replace('Coord:', 'set:')}={value}" for name, value in settings.items())]
        with open(self.log, "ab") as log:
            self._process = subprocess.Popen(
                ["dotnet", SAMPLE, "silo", *map(str, own)], cwd=self.folder, stdin=subprocess.PIPE,
                stdout=subprocess.PIPE, stderr=log, text=True,
                env=os.environ | {"TMPDIR": "/nonexistent", "Logging__LogLevel__Orleans.Coord": "Information"})

    def _serves(self):
        return self._line() == "ready"

    def _line(self):
        assert select.select([self._process.stdout], [], [], servers.START_DEADLINE)[0], self.log_tail()
        return self._process.stdout.readline().strip()

    def say(self, command):
        print(command, file=self._process.stdin, flush=True)
        return self._line()

    def must(self, command, answer):
        """Repeats a command until it gets this kind of answer. Beside a fault, a first attempt may fail."""
        said = []
        try:
            suite.eventually(lambda: said.append(self.say(command)) or not said[-1].startswith("failed"), command)
        finally:
            assert said[-1].startswith(answer), f"{command}: {said}\n{self.log_tail()}"
        return said[-1]


def application_silos(*arguments, program_silos=servers.silos, **settings):
    """What `servers.silos` makes, but of the sample."""
    with mock.patch.object(servers, "Server", Application):
        return program_silos(*arguments, **settings)


class Named(zkwire.Client):
    """A session with a namespace, through the port of the default tree."""

    def __init__(self, port, name, session=(0, bytes(16)), last_zxid=0):
        zkwire.Connection.__init__(self, port, deadline=10)
        self.last_zxid, self.events, self.encoded_xid = last_zxid, [], 0
        if choose(self, name) != CHOSEN:
            raise zkwire.Disconnected(f"the silo does not know {name}")
        self.send_bytes(zkwire.connect_request(session=session, last_zxid=last_zxid))
        self.accept(self.receive_frame())


def choose(connection, name, known=0):
    connection.send_bytes(b"nmsp" + zkwire.frame(struct.pack(">q", known) + zkwire.text(name)))
    return struct.unpack(">i", connection.receive_frame())[0]


class Tenants(clusters.Cluster):
    """Four silos, so that one has no member of a namespace, and the default tree can lose its quorum before it does."""

    def __init__(self, make_silos, count=4):
        super().__init__(0)
        self.silos = dict(enumerate(make_silos(count, [servers.LONG_SESSIONS, *MEMORY]), 1))
        self.frozen = set()

    @property
    def living(self):
        return [number for number in super().living if number not in self.frozen]

    def client(self, name, silo=None, **options):
        found, silos = [], itertools.cycle([silo] if silo else self.living)
        self.wait(lambda: found.append(Named(self.silos[next(silos)].port, name, **options)) or True, "a session")
        return found[0]

    def leader(self, name):
        space = next(space["id"] for space in self.read("grid")["namespaces"] if space["name"] == name)
        return next((silo["id"] for silo in self.read("grid-status")["silos"] for member in silo["members"]
                     if (member["space"], member["state"]) == (space, "Leader")), None)

    @contextlib.contextmanager
    def killed(self, *numbers):
        for number in numbers:
            self.silos[number].kill()
        try:
            yield
        finally:
            self.start(*numbers)

    @contextlib.contextmanager
    def freezing(self, number):
        self.frozen.add(number)
        os.kill(self.silos[number].pid, signal.SIGSTOP)
        try:
            yield
        finally:
            os.kill(self.silos[number].pid, signal.SIGCONT)
            if isinstance(self.silos[number], Application):
                # Orleans ends an application whose silo it has declared dead. The program rejoins by itself.
                self.silos[number].kill()
                self.start(number)
            self.frozen.clear()
