"""Three members that share a key, and starts that they must refuse."""

import os
import subprocess
import time

from lab import membership, servers, zkwire
from lab.membership import DEADLINE


class Silo(membership.Silo):
    """A member; what a start is given replaces what the group has."""

    def start(self, *settings):
        given = dict(setting.split("=", 1) for setting in (*self.identity(), *self.group.settings, *settings))
        self.launch(*(f"{name}={value}" for name, value in given.items()))


class Keyed(membership.Group):
    """Three members that start together and share a key."""

    silo = Silo

    def __init__(self, settings=(), key=True):
        super().__init__(settings)
        self.key = self.folder / "key"
        if key:
            coord("key", "new", self.key)
            self.settings = (*self.settings, f"Coord:EnsembleKeyFile={self.key}")

    def begin(self, *settings):
        for number in (1, 2, 3):
            self.silos[number] = self.silo(self, number)
        for silo in self.silos.values():
            silo.start(*settings)
        self.serve()
        return self

    def serve(self):
        self.wait(lambda: all(silo.mode() in ("leader", "follower") for silo in self.silos.values()), "all to serve")

    def follower(self):
        return self.one("follower")


def coord(*words, code=0, environment=()):
    done = subprocess.run(
        ["./coord", *map(str, words)], cwd=servers.REPOSITORY, capture_output=True, text=True,
        timeout=servers.START_DEADLINE, env={**os.environ, **dict(environment)})
    assert done.returncode == code, f"{words}: {done.returncode}\n{done.stdout}{done.stderr}"
    return done.stdout + done.stderr


def refused(silo, *settings):
    """Starts a silo that must refuse to start, with one sentence and no stack trace. Returns the sentence."""
    before = silo.log.stat().st_size if silo.log.exists() else 0
    silo.start(*settings)
    code = silo.process.wait(DEADLINE)
    said = silo.log.read_text()[before:]
    assert code == 1, f"{code}: {said}"
    assert "   at " not in said and "Unhandled" not in said, said
    return said


def write(silo, path, data=b"x"):
    def create(client):
        # It exists if an earlier attempt came through and its answer did not.
        assert client.call(zkwire.create(path, data)).error in (0, -110)
    _ask(silo, create)


def read(silo, path):
    def get(client):
        client.must(zkwire.sync("/"))
        return zkwire.read_data(client.must(zkwire.get(path)))[0]
    return _ask(silo, get)


def _ask(silo, question):
    """On a busy machine a member may lose its leader, and its clients with it: then once more."""
    end = time.monotonic() + servers.START_DEADLINE
    while True:
        try:
            client = zkwire.Client(silo.port)
            answer = question(client)
            client.close()
            return answer
        except (zkwire.Disconnected, OSError):
            if time.monotonic() > end:
                raise
            time.sleep(0.2)


def shown(silo, other):
    """Up to where a member has noted on its disk that another one has committed entries."""
    lines = [line.split() for line in (silo.data / "SHOWN").read_text().splitlines()]
    return next((int(line[-1]) for line in lines if line[0] == str(other.number)), 0)
