"""What holders.py and benchmarks/holders start: holders of locks, two kinds of cluster, and a proxy."""
# mypy: allow-untyped-calls

import base64
import contextlib
import os
import random
import selectors
import signal
import socket
import struct
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import Any, NamedTuple

import servers
import suite
import zkwire

HOLDER = servers.program_of("tests/Orleans.Coord.Holder")
PROGRAM = servers.REPOSITORY / "silo-host/bin/Release/net11.0/Orleans.Coord.SiloHost.dll"
# A session that no test outlives. If its lock moves, the grace has moved it.
HOUR_MS = 3_600_000
# After this time another server is asked, because this one may be frozen.
ANSWER_SECONDS = 2
# What a silo says when it ends the sessions of another.
ENDED = "has ended without a stop"


def build() -> None:
    servers.build(PROGRAM, HOLDER)


class Event(NamedTuple):
    """A line of a holder. Its time compares with `time.monotonic()`."""

    word: str
    name: str
    token: int
    session: int
    time: float


class Process:
    """A process whose lines are kept."""

    def __init__(self, *command: object) -> None:
        self.lines: list[str] = []
        self.events: list[Event] = []
        self.process = subprocess.Popen([str(word) for word in command], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        stderr=subprocess.STDOUT, text=True, cwd=servers.REPOSITORY)
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def __enter__(self) -> "Process":
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()

    @property
    def runs(self) -> bool:
        return self.process.poll() is None

    def kill(self) -> float:
        """Returns a moment just before the signal."""
        before = time.monotonic()
        self.process.kill()
        self.process.wait()
        self._reader.join()
        for pipe in filter(None, (self.process.stdin, self.process.stdout)):
            pipe.close()
        return before

    def stop(self) -> None:
        self.process.send_signal(signal.SIGTERM)
        assert self.process.wait(zkwire.DEADLINE) == 0, self.tail()

    def local_ports(self) -> set[int]:
        """Those of its TCP sockets."""
        own = {os.path.realpath(one).rpartition("/")[2] for one in Path(f"/proc/{self.process.pid}/fd").iterdir()}
        rows = [row.split() for name in ("tcp", "tcp6") if (table := Path("/proc/net") / name).exists()
                for row in table.read_text().splitlines()[1:]]
        return {int(row[1].partition(":")[2], 16) for row in rows if f"socket:[{row[9]}]" in own}

    def says(self, text: str) -> bool:
        return any(text in line for line in list(self.lines))

    def said(self, word: str, name: str | None = None, after: float = 0) -> list[Event]:
        return [one for one in list(self.events) if one.word == word and name in (None, one.name) and one.time > after]

    def wait(self, condition: Callable[[], Any], what: str) -> Any:
        """The condition's first true value."""
        with contextlib.suppress(AssertionError):
            suite.eventually(lambda: not self.runs or condition(), what)
        assert (value := condition()), f"did not happen: {what}\n{self.tail()}"
        return value

    def tail(self) -> str:
        return "\n".join([line for line in self.lines if not line.lstrip().startswith("at ")][-25:])

    def _read(self) -> None:
        for line in self.process.stdout or ():
            match line.split():
                case ["held" | "lost" | "beat" as word, name, token, session, at]:
                    self.events.append(Event(word, name, int(token), int(session), float(at)))
                case _:
                    self.lines.append(line.rstrip())


def holder(connection: str, names: Iterable[str], timeout_ms: int = HOUR_MS, write_every_ms: int = 0,
           in_order: bool = False) -> Process:
    """A process with a session for each name, which asks for the lock of that name."""
    return Process("dotnet", HOLDER, "in-order" if in_order else "sdk", connection, timeout_ms, write_every_ms, *names)


def children(ports: Sequence[int], *paths: str) -> list[list[str]]:
    """The newest children of each znode, from any server that answers."""
    end = time.monotonic() + zkwire.DEADLINE
    while (found := _try_children(ports, paths)) is None:
        assert time.monotonic() < end, f"no server answers at {ports}"
        time.sleep(0.1)
    return found


def _try_children(ports: Sequence[int], paths: Sequence[str]) -> list[list[str]] | None:
    for port in random.sample(ports, len(ports)):
        with contextlib.suppress(OSError, AssertionError, zkwire.Disconnected):
            with contextlib.closing(zkwire.Client(port, timeout_ms=10_000, deadline=ANSWER_SECONDS)) as client:
                client.must(zkwire.sync("/"))
                replies = [client.call(zkwire.children(path)) for path in paths]
                return [[] if one.error else list(zkwire.read_children(one.body)[0]) for one in replies]
    return None


class Silos(contextlib.ExitStack):
    """Three members that share a key, and perhaps further silos. Subclasses know their command."""

    def __init__(self) -> None:
        super().__init__()
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="holders-")))
        self.key = self.folder / "cluster.key"
        self.key.touch(mode=0o600)
        self.key.write_bytes(base64.b64encode(os.urandom(32)))
        self.addresses = [f"127.0.0.1:{servers.free_port()}" for _ in range(4)]
        self.members = ",".join(self.addresses[:3])
        self.silos: dict[int, Process] = {}
        self._all: list[Process] = []

    def command(self, number: int) -> list[object]:
        raise NotImplementedError

    def start(self, *numbers: int) -> None:
        """Starts those that do not run, also again if they end meanwhile, as a service manager would."""
        def are_ready() -> bool:
            for number in numbers:
                if number not in self.silos or not self.silos[number].runs:
                    self.silos[number] = self.enter_context(Process(*self.command(number)))
                    self._all.append(self.silos[number])
                    assert len(self._all) < 100, "silos keep ending"
            return all(any(line.startswith("ready") for line in self.silos[one].lines) for one in numbers)
        try:
            suite.eventually(are_ready, "the silos to be ready")
        except AssertionError as failure:
            raise AssertionError(f"{failure}\n{self.tails()}") from None

    def count(self, text: str) -> int:
        """The lines with this text, of all processes so far."""
        return sum(text in line for process in self._all for line in list(process.lines))

    def tails(self) -> str:
        return "\n".join(f"silo {number}:\n{silo.tail()}" for number, silo in self.silos.items())


class Programs(Silos):
    """`coord up --cluster`. Silo 3 joins the three members as an observer."""

    def __init__(self) -> None:
        super().__init__()
        self.ports = [servers.free_port() for _ in self.addresses]
        self.programs: list[Sequence[object]] = [["dotnet", PROGRAM]] * len(self.addresses)

    def command(self, number: int) -> list[object]:
        return [*self.programs[number], "up", "--cluster" if number < 3 else "--join", self.members,
                "--key", self.key, "--address", self.addresses[number], "--port", self.ports[number],
                "--data", self.folder / f"data{number}", "--set", f"Coord:MaxSessionTimeoutMs={HOUR_MS}"]

    def connection(self, options: str = "") -> str:
        return ",".join(f"127.0.0.1:{self.ports[number]}" for number in self.silos) + options

    def leader(self) -> int:
        def leaders() -> list[int]:
            return [number for number, silo in self.silos.items()
                    if silo.runs and "Mode: leader" in servers.four_letter_word(self.ports[number], "srvr")]
        suite.eventually(leaders, "a leader")
        return leaders()[0]

    def coord(self, *words: object) -> str:
        done = subprocess.run(["dotnet", PROGRAM, *map(str, words), "--servers", self.connection(), "--key", self.key,
                               "--timeout", "120s"], stdin=subprocess.DEVNULL, capture_output=True, text=True)
        assert done.returncode == 0, f"{words}: {done.stdout}{done.stderr}"
        return done.stdout


class Applications(Silos):
    """`UseCoordCluster` with a singleton and a job. Silo 3 is a further silo, without data."""

    def __init__(self) -> None:
        super().__init__()
        self.ports = [servers.free_port() for _ in self.addresses]
        self.listen_ports = list(self.ports)

    def command(self, number: int) -> list[object]:
        return ["dotnet", HOLDER, "silo", self.members, self.key, self.addresses[number],
                self.folder / f"data{number}" if number < 3 else "-", self.ports[number], self.listen_ports[number]]

    def next_to(self, word: str, name: str, after: float) -> tuple[int, Event]:
        """The first silo that prints such a line after a moment, and that line."""
        def found() -> list[tuple[int, Event]]:
            return [(number, event) for number, silo in self.silos.items() for event in silo.said(word, name, after)]
        try:
            suite.eventually(found, f"{word} {name}")
        except AssertionError as failure:
            raise AssertionError(f"{failure}\n{self.tails()}") from None
        return min(found(), key=lambda one: one[1].time)


def singleton_on(cluster: Applications, wanted: set[int], silos: int = 4) -> int:
    """Stops silos until one of the wanted ones has the singleton, and all run. Returns that one."""
    while True:
        cluster.start(*range(silos))
        number = cluster.next_to("beat", "singleton", time.monotonic())[0]
        if number in wanted:
            # The others need a moment to reach a new silo, and to hear of its sessions.
            since, silo = time.monotonic(), cluster.silos[number]
            silo.wait(lambda: len(silo.said("beat", "singleton", since)) > 20, "the singleton to work")
            return number
        cluster.silos[number].stop()
        # It stays away until another silo has the singleton, or it could get it back.
        cluster.next_to("beat", "singleton", time.monotonic())


class Link:
    """A connection through the proxy. An end that is None is closed."""

    def __init__(self, client: socket.socket, server: socket.socket, client_port: int) -> None:
        self.ends: dict[str, socket.socket | None] = {"client": client, "server": server}
        self.client_port = client_port
        self.welcome = b""

    @property
    def session(self) -> int | None:
        return struct.unpack_from(">q", self.welcome, 12)[0] if len(self.welcome) >= 20 else None


class Proxy(contextlib.AbstractContextManager["Proxy"]):
    """Passes connections to some ports in turn, and can end each side of one alone. What it cannot pass, it drops."""

    def __init__(self, targets: Sequence[int], port: int = 0) -> None:
        self.port = port or servers.free_port()
        self.links: list[Link] = []
        self._targets = targets
        self._listener = socket.create_server(("127.0.0.1", self.port), backlog=512)
        self._selector = selectors.DefaultSelector()
        self._selector.register(self._listener, selectors.EVENT_READ)
        self._lock = threading.RLock()
        self._running = suite.Background(self._pass)
        self._running.__enter__()

    def __exit__(self, kind: object, *_: object) -> None:
        self._running.__exit__(kind)
        self.end(self.links, "client", "server")
        self._listener.close()
        self._selector.close()

    def refuse(self) -> None:
        with self._lock:
            self._selector.unregister(self._listener)
            self._listener.close()

    def end(self, links: Iterable[Link], *sides: str, reset: bool = True) -> None:
        with self._lock:
            for link, side in [(link, side) for link in links for side in sides]:
                if end := link.ends[side]:
                    link.ends[side] = None
                    self._selector.unregister(end)
                    end.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", reset, 0))
                    end.close()

    def _pass(self) -> None:
        for key, _ in self._selector.select(0.05):
            with self._lock:
                if key.data is not None:
                    self._copy(*key.data)
                elif self._listener.fileno() >= 0:
                    self._accept()

    def _accept(self) -> None:
        client, (_, client_port) = self._listener.accept()
        try:
            server = socket.create_connection(("127.0.0.1", self._targets[len(self.links) % len(self._targets)]))
        except OSError:
            client.close()
            return
        self.links.append(Link(client, server, client_port))
        for side, end in (("client", client), ("server", server)):
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self._selector.register(end, selectors.EVENT_READ, (self.links[-1], side))

    def _copy(self, link: Link, side: str) -> None:
        source, target = link.ends[side], link.ends["server" if side == "client" else "client"]
        with contextlib.suppress(OSError):
            if source is None:
                return
            if data := source.recv(1 << 16):
                link.welcome += data[:20] if side == "server" and link.session is None else b""
                if target:
                    target.sendall(data)
                return
        self.end([link], "client", "server", reset=False)
