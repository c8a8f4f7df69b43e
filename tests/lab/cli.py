"""Runs the command line tool."""

import json
import os
import subprocess
import threading

from lab import servers, zkwire
from lab.terminal import Terminal

LIMIT = zkwire.DEADLINE


class Coord:
    """Runs `coord` against one server."""

    def __init__(self, server, *options):
        self._environment = {**os.environ, "COORD_SERVERS": server.address, "NO_COLOR": "1"}
        self._options = options
        self.program = tool()

    def start(self, *words, stdin=subprocess.DEVNULL):
        return subprocess.Popen(
            [*self.program, *map(str, words), *self._options], stdin=stdin, stdout=subprocess.PIPE,
            stderr=subprocess.PIPE, text=True, env=self._environment)

    def run(self, *words, input=None, environment=None):
        """Returns the exit code, standard output and standard error."""
        done = subprocess.run(
            [*self.program, *map(str, words), *self._options], capture_output=True, text=True, timeout=LIMIT,
            env={**self._environment, **(environment or {})},
            **({"input": input} if input is not None else {"stdin": subprocess.DEVNULL}))
        assert "Unhandled" not in done.stderr and "   at " not in done.stderr, done.stderr
        return done.returncode, done.stdout, done.stderr

    def __call__(self, *words, **how):
        """The answer of a command that must succeed."""
        code, answer, said = self.run(*words, **how)
        assert code == 0, (words, code, answer, said)
        return answer.rstrip("\n")

    def refused(self, code, words, *line, **how):
        """A command that must fail with that code, and with these words on standard error."""
        got, answer, said = self.run(*line, **how)
        assert got == code, (line, got, answer, said)
        for word in words:
            assert word in said, (line, said)

    def on_terminal(self, *words, environment=None):
        return Terminal([*self.program, *map(str, words), *self._options], self._environment | (environment or {}))

    def json(self, *words, **how):
        return json.loads(self(*words, "--json", **how))


_built = threading.Lock()
_program = None


def tool():
    """The program itself: `./coord` looks each time whether it must build, which a test of thirty calls would feel."""
    global _program
    with _built:
        if _program is None:
            subprocess.run([servers.REPOSITORY / "coord", "ls", "--help"], check=True, stdout=subprocess.DEVNULL)
            _program = ["dotnet", str(servers.REPOSITORY / "tools/Orleans.Coord.Cli/bin/Release/net11.0"
                                      / "Orleans.Coord.Cli.dll")]
        return _program
