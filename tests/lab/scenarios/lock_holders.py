"""Holders of locks, two kinds of cluster, and a proxy."""
# mypy: allow-untyped-calls

import contextlib
import itertools
import random
import selectors
import socket
import struct
import subprocess
import threading
import time
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from lab import applications, servers, suite, zkwire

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


class Process(applications.Process):
    """A process whose lines about locks are kept as events."""

    def __init__(self, *command: object) -> None:
        self.events: list[Event] = []
        super().__init__(*command)

    def said(self, word: str, name: str | None = None, after: float = 0) -> list[Event]:
        return [one for one in list(self.events) if one.word == word and name in (None, one.name) and one.time > after]

    def hear(self, line: str) -> None:
        match line.split():
            case ["held" | "lost" | "beat" as word, name, token, session, at]:
                self.events.append(Event(word, name, int(token), int(session), float(at)))
            case _:
                super().hear(line)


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


class Silos(applications.Members):
    """Three members that share a key, and perhaps further silos. Subclasses know their command."""

    def __init__(self) -> None:
        super().__init__(count=4)

    def command_of(self, number: int) -> list[object]:
        raise NotImplementedError

    def create(self, number: int, *_: object, **__: str) -> Process:
        return Process(*self.command_of(number))

    def start(self, *numbers: int) -> None:
        """Orleans may end a silo that starts soon after a kill, so this starts it again."""
        self.heal(*numbers)


class Programs(Silos):
    """`coord up --cluster`. Silo 3 joins the three members as an observer."""

    def __init__(self) -> None:
        super().__init__()
        self.programs: list[Sequence[object]] = [["dotnet", PROGRAM]] * len(self.addresses)

    def command_of(self, number: int) -> list[object]:
        return [*self.programs[number], "up", "--cluster" if number < 3 else "--join", self.members,
                "--key", self.key, "--address", self.addresses[number], "--port", self.ports[number],
                "--data", self.data(number), "--set", f"Coord:MaxSessionTimeoutMs={HOUR_MS}"]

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
        self.listen_ports = list(self.ports)

    def command_of(self, number: int) -> list[object]:
        return ["dotnet", HOLDER, "silo", self.members, self.key, self.addresses[number],
                self.data(number) if number < 3 else "-", self.ports[number], self.listen_ports[number]]

    def next_to(self, word: str, name: str, after: float) -> tuple[int, Event]:
        """The first silo that prints such a line after a moment, and that line."""
        def found() -> list[tuple[int, Event]]:
            return [(number, event) for number, silo in self.silos.items() for event in silo.said(word, name, after)]
        return min(self.wait(found, f"{word} {name}"), key=lambda one: one[1].time)


def singleton_on(cluster: Applications, wanted: set[int], silos: int = 4) -> int:
    """Stops silos until one of the wanted ones has the singleton, and all run. Returns that one."""
    for attempt in itertools.count(1):
        cluster.start(*range(silos))
        number = cluster.next_to("beat", "singleton", time.monotonic())[0]
        if number in wanted:
            # The others need a moment to reach a new silo, and to hear of its sessions.
            since, silo = time.monotonic(), cluster.silos[number]
            silo.wait(lambda: len(silo.said("beat", "singleton", since)) > 20, "the singleton to work")
            return number
        # Each start gives a silo a new rank for the singleton. A wanted one with a poor rank might never get it.
        cluster.silos[number if attempt % 4 else min(wanted)].stop()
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
