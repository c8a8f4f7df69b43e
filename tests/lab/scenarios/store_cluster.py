"""Silos of an application that keeps the log in its grain storage, as processes, and the promises that they keep."""

import collections
import contextlib
import itertools
import os
import signal
import time
import urllib.error
import urllib.request
import uuid
from pathlib import Path

from lab import applications, servers, suite
from lab.zkwire import HOST

PROGRAM = Path(os.environ.get("COORD_STORE_PROGRAM")
               or servers.REPOSITORY / "tests/Orleans.Coord.Chaos.Store/bin/Release/net11.0/ChaosStore.dll")
LOGS = servers.REPOSITORY / "artifacts/chaos/stores"

# Something that was acknowledged to a silo. The times are nanoseconds of the machine's monotonic clock.
Fact = collections.namedtuple("Fact", "silo kind name begun ended value token")


class Silo(applications.Process):
    """One process. What it prints goes to its log, and its facts to a list."""

    def __init__(self, name, port, arguments, facts):
        self.name, self.port, self.started = name, port, time.monotonic_ns()
        self.health_port, self.client_port = servers.free_port(), servers.free_port()
        self.log = LOGS / f"{name}.log"
        self.log.touch()
        self.last = {}
        arguments = arguments | {"silo": name, "address": HOST, "port": port, "healthPort": self.health_port,
                                 "clientPort": self.client_port}
        self._facts = facts
        super().__init__("dotnet", PROGRAM, *(f"{key}={value}" for key, value in arguments.items()))

    def hear(self, line):
        # A kill may cut the last line short, even within its last number.
        if line.startswith("fact ") and line.endswith("\n"):
            _, kind, begun, ended, name, value, token = line.split()
            fact = Fact(self, kind, name, int(begun), int(ended), int(value), int(token))
            self.last[name if kind == "grain-state" else kind] = fact
            self._facts.append(fact)
        else:
            with open(self.log, "a") as log:
                log.write(f"{time.strftime('%H:%M:%S')}.{time.time_ns() // 10 ** 6 % 1000:03} {line}")

    def __repr__(self):
        return self.name

    def has_done(self, what, since):
        return what in self.last and self.last[what].begun > since

    def ask(self, path):
        """Whether it is healthy, and what it says."""
        try:
            with urllib.request.urlopen(f"http://{HOST}:{self.health_port}{path}", timeout=5) as answer:
                return True, answer.read().decode()
        except urllib.error.HTTPError as refusal:
            return False, refusal.read().decode()
        except OSError as failure:
            return False, str(failure)


class Service:
    """A new service on a store. Orleans' membership is in a Redis of its own."""

    def __init__(self, store, clustering, **arguments):
        self.service = f"{store.kind}-{uuid.uuid4().hex[:6]}"
        self.arguments = {"store": store.kind, "connection": store.connection, "clustering": clustering.connection,
                          "service": self.service} | arguments
        self.silos = []
        self.facts = []
        self._numbers = itertools.count(1)
        LOGS.mkdir(parents=True, exist_ok=True)

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        self.kill(*self.silos)
        if failure:
            print(f"the logs are {LOGS}/{self.service}-*")
        else:
            for log in LOGS.glob(f"{self.service}-*"):
                log.unlink()

    def start(self, port=None, **arguments):
        name = f"{self.service}-{next(self._numbers)}"
        self.silos.append(Silo(name, port or servers.free_port(), self.arguments | arguments, self.facts))
        return self.silos[-1]

    def stop(self, *silos):
        codes = self._end(silos, signal.SIGTERM)
        assert not any(codes), f"{silos} stopped with the codes {codes}"

    def kill(self, *silos):
        self._end(silos, signal.SIGKILL)

    def _end(self, silos, how):
        for silo in silos:
            silo.process.send_signal(how)
        codes = [silo.await_end() for silo in silos]
        self.silos = [silo for silo in self.silos if silo not in silos]
        return codes

    def scale(self, count):
        """Starts new silos all at once, or stops the oldest all at once, and waits until all works."""
        for _ in range(count - len(self.silos)):
            self.start()
        self.stop(*self.silos[:len(self.silos) - count])
        if count:
            self.settle()

    def wait(self, condition, what):
        def holds():
            for silo in self.silos:
                assert silo.process.poll() is None, f"{silo} has ended by itself:\n{silo.log.read_text()[-3000:]}"
            return condition()
        suite.eventually(holds, what)

    def owner(self):
        owners = []

        def has_one():
            owners[:] = [silo for silo in self.silos if silo.ask("/mode") == (True, "Mode: leader")]
            return len(owners) == 1
        self.wait(has_one, "exactly one silo to own the log")
        return owners[0]

    def await_each(self, *duties):
        """Waits until each silo has done these things anew."""
        since = time.monotonic_ns()
        if self.arguments["store"].startswith("call"):
            # That silo has a host of its own, so the application reaches no znode grain.
            duties = [duty for duty in duties if duty != "by-grain"]
        for silo, duty in itertools.product(self.silos, duties):
            self.wait(lambda: silo.has_done(duty, since), f"{duty} at {silo}")

    def settle(self):
        """Waits until each silo holds its lock and writes, and the singleton and the job run."""
        since = time.monotonic_ns()
        self.await_each("by-session", "by-grain", "holding")
        for duty in ("singleton", "job"):
            self.wait(lambda: any(silo.has_done(duty, since) for silo in self.silos), f"the {duty}")

    def check(self):
        """Fails unless all promises were kept. Returns what was checked."""
        facts = collections.defaultdict(list)
        for fact in list(self.facts):
            facts[fact.kind].append(fact)
        assert not facts["lock-lost"], f"living silos lost their locks: {facts['lock-lost']}"
        writes = facts["grain-state"] + facts["singleton"] + facts["plain-singleton"]
        for name in {write.name for write in writes}:
            counts = sorted((write for write in writes if write.name == name), key=lambda write: write.value)
            last_begun = 0
            for earlier, later in itertools.pairwise(counts):
                last_begun = max(last_begun, earlier.begun)
                assert earlier.value < later.value and later.ended > last_begun, f"a write was lost before {later}"
                assert earlier.token <= later.token, f"a token went back: {earlier}, {later}"
        for earlier, later in itertools.pairwise(sorted(facts["job"], key=lambda run: run.value)):
            assert earlier.value < later.value, f"an occurrence finished twice: {earlier}, {later}"
            assert earlier.token <= later.token, f"a token went back: {earlier}, {later}"
        for silo, token in {(held.silo, held.token) for held in facts["holding"]}:
            newest = max((fact.token for fact in list(self.facts) if fact.ended < silo.started), default=0)
            assert token > newest, f"{silo} got the token {token}, although {newest} was given out before it started"
        return f"{len(writes)} writes, {len(facts['job'])} runs of the job"


@contextlib.contextmanager
def away(store):
    """The store crashes, and starts again when the block ends."""
    store.stop()
    try:
        yield
    finally:
        store.start()
