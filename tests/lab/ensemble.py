"""Three members that come back after a kill, and a writer that moves between them."""

import contextlib
import itertools
import os
import shutil
import signal
import tempfile
import threading
import time
from pathlib import Path

from lab import servers, suite, zkwire

MEMBERS = 3
DEADLINE = zkwire.DEADLINE


class Ensemble:
    """`./coord up --nodes 3` in a temporary folder, with the given host or the default."""

    def __init__(self, settings=(), host=None, data=None):
        self._first_data = data
        self.options = [word for setting in settings for word in ("--set", setting)]
        if host:
            self.options += ["--host", host]

    def __enter__(self):
        self.folder = Path(tempfile.mkdtemp(prefix="interop-"))
        self.data = self.folder / "data"
        if self._first_data:
            shutil.copytree(self._first_data, self.data)
        self.log = self.folder / "log"
        first = servers.free_port(MEMBERS)
        self.ports = list(range(first, first + MEMBERS))
        self.process = servers.spawn(["./coord", "up", "--nodes", MEMBERS, "--port", self.ports[0], "--data", self.data,
                                      *self.options], self.log)
        ready = "ready " + ",".join(f"127.0.0.1:{port}" for port in self.ports) + "\n"
        try:
            self.wait(lambda: ready in self.log.read_text(), "the ready line", servers.START_DEADLINE)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for number in range(1, MEMBERS + 1):
            self.signal(number, signal.SIGCONT)
        self.process.terminate()
        try:
            self.process.wait(servers.STOP_DEADLINE)
        finally:
            self.process.kill()
            shutil.rmtree(self.folder, ignore_errors=True)

    def wait(self, condition, what, seconds=DEADLINE):
        deadline = time.monotonic() + seconds
        while not condition():
            assert self.process.poll() is None, self.log.read_text()[-3000:]
            assert time.monotonic() < deadline, f"{what} did not come:\n{self.log.read_text()[-3000:]}"
            time.sleep(0.05)

    @property
    def address(self):
        """All members, as a client wants them."""
        return ",".join(f"{zkwire.HOST}:{port}" for port in self.ports)

    def pid(self, number):
        return int((self.data / str(number) / "silo.pid").read_text())

    def signal(self, number, what):
        try:
            os.kill(self.pid(number), what)
        except (OSError, ValueError):
            pass

    def kill(self, *numbers):
        """Ends members as a crash does, and waits until they are gone."""
        pids = [self.pid(number) for number in numbers]
        for pid in pids:
            os.kill(pid, signal.SIGKILL)
        self.wait(lambda: not any(map(_lives, pids)), "the end of the killed members")

    def mode(self, number):
        """leader, follower, or None while the member does not serve."""
        return servers.mode_at(self.ports[number - 1])

    def all_serve(self):
        modes = [self.mode(number) for number in range(1, MEMBERS + 1)]
        return modes.count("leader") == 1 and modes.count("follower") == MEMBERS - 1

    def leader(self):
        leaders = []

        def look():
            leaders[:] = [n for n in range(1, MEMBERS + 1) if self.mode(n) == "leader"]
            return leaders and self.all_serve()
        self.wait(look, "a leader and its followers")
        return leaders[0]


class Revived(Ensemble):
    """Three silos with `--cluster`. One that has ended is started again, as a service manager would do it."""

    def __init__(self, settings=(), host=None):
        self.silos = servers.silos(MEMBERS, [*settings, *([f"Coord:Host={host}"] if host else [])])
        self.ports = [silo.port for silo in self.silos]
        self.folder, self.log = self.silos[0].folder, self.silos[0].log

    def __enter__(self):
        with contextlib.ExitStack() as self._ends:
            self._ends.enter_context(servers.running(self.silos))
            self._ends.enter_context(suite.Background(self._revive))
            self._ends = self._ends.pop_all()
        return self

    def __exit__(self, *_):
        for number in range(1, MEMBERS + 1):
            self.signal(number, signal.SIGCONT)
        self._ends.close()

    def wait(self, condition, what, seconds=DEADLINE):
        suite.eventually(condition, what, seconds, told=lambda: "\n".join(silo.log_tail() for silo in self.silos))

    def pid(self, number):
        return int((self.silos[number - 1].data / "silo.pid").read_text())

    def _revive(self):
        ended = [silo for silo in self.silos if not silo.running]
        time.sleep(1 if ended else 0.2)
        for silo in ended:
            silo.launch()


def _lives(pid):
    try:
        # The state comes after the command's name. A zombie answers nobody.
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] not in "ZX"
    except (FileNotFoundError, ProcessLookupError):
        return False


def on_each_server(options, report, run, **settings):
    """Runs a suite's tests on each server that its options ask for; the report is named after it."""
    name = report.suite
    ours = [servers.PATIENT_ELECTIONS, *options.set, *servers.coord_settings(**settings)]
    if options.orleans:
        report.suite = f"{name}, three Orleans silos"
        with Revived(ours) as server:
            run(server)
        return
    with servers.Server(options.server, options.set, **settings) as server:
        run(server)
    if options.ensemble and options.server == "coord":
        report.suite = f"{name}, three silos"
        with Revived(ours, "standalone") as server:
            run(server)


class Writer(threading.Thread):
    """Creates numbered znodes through one member after the other in one session, and records the acknowledged ones."""

    # With an earlier writer's names, a lost write would go unnoticed.
    _count = itertools.count()

    def __init__(self, ensemble, start):
        super().__init__(daemon=True)
        self.ensemble = ensemble
        self.port = itertools.cycle(ensemble.ports[start:] + ensemble.ports[:start])
        self.name_prefix = f"/w{next(self._count)}-"
        self.acknowledged = []
        self.problems = []
        self.stopping = False

    def run(self):
        session, zxid, number = (0, bytes(16)), 0, 0
        while not self.stopping:
            try:
                client = zkwire.Client(next(self.port), zkwire.TIMEOUT_MS, session, zxid, deadline=5)
            except (OSError, zkwire.Disconnected):
                time.sleep(0.05)
                continue
            except zkwire.SessionRefused:
                self.problems.append("the session was lost")
                return
            session = client.session
            try:
                while not self.stopping:
                    path = f"{self.name_prefix}{number}"
                    code = client.call(zkwire.create(path, b"x")).error
                    zxid = client.last_zxid
                    # -110: an earlier attempt whose answer was lost had come through.
                    if code not in (0, -110):
                        self.problems.append(f"{path}: code {code}")
                        return
                    self.acknowledged.append(path)
                    number += 1
                    # A write is under way most of the time, and the machine is left to the members.
                    time.sleep(0.003)
            except (OSError, zkwire.Disconnected):
                pass
            client.abort()

    def finish(self):
        self.stopping = True
        self.join(DEADLINE)
        assert not self.problems, self.problems
        return self.acknowledged
