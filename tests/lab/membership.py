"""Groups whose members come and go."""

import contextlib
import functools
import json
import shutil
import subprocess
import tempfile
from pathlib import Path

from lab import ensemble, servers, suite, zkwire

SUPER = "super:test"
SUPER_DIGEST = "super:D/InIHSb7yEEbrWz8b9l71RjZJU="
DEADLINE = zkwire.DEADLINE
# Orleans' SiloStatus.
ACTIVE, DEAD = 3, 6


class Silo:
    """One member: `./coord up` with a folder and ports of its own."""

    program = ["./coord"]

    def __init__(self, group, number):
        self.group, self.number = group, number
        self.port, self.peer_port = servers.free_port(), servers.free_port()
        self.data, self.log = group.folder / str(number), group.folder / f"log{number}"
        self.process = None

    @property
    def member(self):
        return f"{self.number}={zkwire.HOST}:{self.peer_port};{zkwire.HOST}:{self.port}"

    def identity(self):
        """The settings that make it this member of this ensemble."""
        members = ",".join(silo.member for silo in self.group.silos.values())
        return f"Coord:ReplicaId={self.number}", f"Coord:Members={members}"

    def start(self, *settings):
        self.launch(*self.identity(), "Coord:ReconfigEnabled=true", f"Coord:SuperDigest={SUPER_DIGEST}",
                    *self.group.settings, *settings)

    def launch(self, *settings):
        """Starts it with these settings alone."""
        options = [word for setting in settings for word in ("--set", setting)]
        self.process = servers.spawn([*self.program, "up", "--port", self.port, "--data", self.data, *options],
                                     self.log)

    def says(self, text):
        return text in self.log.read_text()

    def mode(self):
        return servers.mode_at(self.port)

    def state(self):
        """What it is, and the last that it said."""
        if self.process is None:
            return f"silo {self.number}, not started"
        code = self.process.poll()
        state = self.mode() or "not serving" if code is None else f"ended with code {code}"
        return "\n".join([f"silo {self.number}, {state}:", *self.log.read_text(errors="replace").splitlines()[-8:]])

    def kill(self):
        self.process.kill()
        self.process.wait(servers.STOP_DEADLINE)

    def stop(self):
        self.process.terminate()
        return self.process.wait(servers.STOP_DEADLINE)


class ListedSilo(Silo):
    """A silo of `coord up --cluster`. The first three are on the list, and the others join them."""

    def identity(self):
        key = self.group.folder / "ensemble.key"
        if not key.exists():
            servers.new_key(key)
        listed = ",".join(f"{zkwire.HOST}:{self.group.silos[number].peer_port}" for number in (1, 2, 3))
        return (f"Coord:Cluster={listed}", f"Coord:EnsembleKeyFile={key}", "Coord:JoinIfUnlisted=true",
                f"Coord:MemberAddress={zkwire.HOST}:{self.peer_port}")


class Group:
    """The silos of one ensemble, whatever their number at the moment."""

    silo = Silo

    def __init__(self, settings=()):
        self.settings = (servers.LONG_SESSIONS, *settings)
        self.folder = Path(tempfile.mkdtemp(prefix="interop-"))
        self.silos = {}

    @functools.cached_property
    def second(self):
        return self.silo(self, 2)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for silo in self.silos.values():
            if silo.process is not None and silo.process.poll() is None:
                silo.process.terminate()
        for silo in self.silos.values():
            if silo.process is not None:
                try:
                    silo.process.wait(servers.STOP_DEADLINE)
                finally:
                    silo.process.kill()
        shutil.rmtree(self.folder, ignore_errors=True)

    @property
    def ports(self):
        return [silo.port for silo in self.silos.values() if silo.process.poll() is None]

    def add(self, number, *settings):
        self.silos[number] = silo = self.second if number == 2 else self.silo(self, number)
        silo.start(*settings)
        return silo

    def begin_alone(self):
        """Starts a group of one that may grow. For that, its silo must list a further member."""
        first = self.add(1)
        self.wait(lambda: first.mode() == "leader", "the first silo to serve")
        first.stop()
        first.start(f"Coord:Members={first.member},2={zkwire.HOST}:{self.second.peer_port}")
        self.wait(lambda: first.mode() == "leader", "the first silo to serve again")
        return first

    def wait(self, condition, what):
        suite.eventually(condition, what, told=lambda: "\n".join(silo.state() for silo in self.silos.values()))

    def leader(self):
        return self.one("leader")

    def one(self, mode):
        """A silo that was in this mode a moment ago: on a busy machine it may not be any more."""
        found = []

        def look():
            found[:] = [silo for silo in self.silos.values() if silo.mode() == mode]
            return found
        self.wait(look, f"a {mode}")
        return found[0]

    def command(self, *words, code=0):
        """Runs `./coord member` against all members that live."""
        done = subprocess.run(
            ["./coord", "member", *words, "--auth", SUPER,
             "--servers", ",".join(f"{zkwire.HOST}:{port}" for port in self.ports)],
            cwd=servers.REPOSITORY, capture_output=True, text=True, timeout=DEADLINE)
        assert done.returncode == code, f"{words}: {done.returncode}\n{done.stdout}{done.stderr}"
        return done.stdout + done.stderr

    def join(self, number, *words):
        """Starts a silo that waits, and adds it."""
        silo = self.add(number, "Coord:Join=true")
        self.wait(lambda: silo.says("waits to be added"), "the new silo to wait")
        said = self.command("add", f"{number}={zkwire.HOST}:{silo.peer_port}", "--clients", str(silo.port), *words)
        assert f"member {number} serves as" in said, said
        return silo


class ListedGroup(Group):
    """The silos of `coord up --cluster`, whatever their number at the moment."""

    silo = ListedSilo


class Load:
    """Writers through all members that there are when it begins; nothing acknowledged may be missing at its end."""

    def __init__(self, group):
        self.group = group

    def __enter__(self):
        self.writers = [ensemble.Writer(self.group, start) for start in range(len(self.group.ports))]
        for writer in self.writers:
            writer.start()
        self.group.wait(lambda: all(len(w.acknowledged) > 20 for w in self.writers), "writes before")

    def __exit__(self, failure, *_):
        if failure:
            for writer in self.writers:
                writer.stopping = True
            return
        before = [len(w.acknowledged) for w in self.writers]
        self.group.wait(
            lambda: all(len(w.acknowledged) > b + 20 for w, b in zip(self.writers, before)), "writes after")
        paths = {path[1:] for writer in self.writers for path in writer.finish()}
        for silo in self.group.silos.values():
            if silo.mode() is None:
                continue
            missing = paths - self._children(silo)
            assert not missing, f"{silo.number} misses {len(missing)} of {len(paths)}, for instance {min(missing)}"

    def _children(self, silo):
        """On a busy machine a member may lose its leader, and its clients with it: then once more."""
        found = []

        def lists():
            try:
                client = zkwire.Client(silo.port)
                client.must(zkwire.sync("/"))
                found.append(set(zkwire.read_children(client.must(zkwire.children("/")))[0]))
                client.close()
            except (OSError, zkwire.Disconnected):
                pass
            return found
        self.group.wait(lists, f"silo {silo.number} to list its znodes")
        return found[0]


def status_of(number, port):
    """The status of a member's newest silo in Orleans' table, as the silo at a port has it; None if it has none."""
    try:
        with contextlib.closing(zkwire.Client(port)) as client:
            answer = client.call(zkwire.get("/zookeeper/orleans/coord/silos"))
    except (OSError, zkwire.Disconnected):
        return None
    rows = json.loads(zkwire.read_data(answer.body)[0] or "{}").get("Silos", []) if answer.error == zkwire.OK else []
    return next((row["Status"] for row in reversed(rows) if row["Name"].partition(":")[0] == f"coord-{number}"), None)
