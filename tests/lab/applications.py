"""Applications as processes: one alone, the replicas of one, and the members of one with `UseCoordCluster`."""

import contextlib
import os
import queue
import re
import signal
import subprocess
import tempfile
import threading
import time
from pathlib import Path

from lab import servers, suite, zkwire

# A folder without an appsettings.json. The one at the top of the repository is the silo's.
NO_SETTINGS = servers.REPOSITORY / "tests/interop"


class Process:
    """A program that runs, and the lines that it has printed. The end of its `with` block kills it."""

    # How long a line is waited for.
    patience = zkwire.DEADLINE
    stdin, stderr = subprocess.PIPE, subprocess.STDOUT
    stop_signal = signal.SIGTERM

    def __init__(self, *command, folder=servers.REPOSITORY, environment=None):
        self.lines = []
        self._command = [str(word) for word in command]
        self._options = {"cwd": folder, "env": {**os.environ, **(environment or {})}}
        self.start()

    def start(self):
        """Runs the program. The constructor does so, and a caller can again once it has ended."""
        self.process = subprocess.Popen(self._command, stdin=self.stdin, stdout=subprocess.PIPE, stderr=self.stderr,
                                        text=True, errors="replace", **self._options)
        self._reader = threading.Thread(target=self._read, args=[self.process], daemon=True)
        self._reader.start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill()

    @property
    def runs(self):
        return self.process.poll() is None

    def signal(self, what):
        self.process.send_signal(what)

    def kill(self):
        """Ends it as a crash does. Returns a moment just before the signal."""
        before = time.monotonic()
        self.signal(signal.SIGKILL)
        self.await_end()
        return before

    def stop(self):
        """Ends it in the orderly way."""
        self.signal(self.stop_signal)
        code = self.await_end()
        assert code == 0, f"ended with code {code}:\n{self.tail()}"

    def await_end(self):
        """Waits for its end and its last line. Returns the exit code."""
        code = self.process.wait(zkwire.DEADLINE)
        # A child of the program may still have its output open.
        self._reader.join(zkwire.DEADLINE)
        if self.process.stdin:
            with contextlib.suppress(BrokenPipeError):
                self.process.stdin.close()
        return code

    def tell(self, line):
        """Writes a line to its input. Returns a moment just before."""
        before = time.monotonic()
        print(line, file=self.process.stdin, flush=True)
        return before

    def says(self, text):
        return any(text in line for line in list(self.lines))

    def await_line(self, pattern, start=0):
        """Waits for a line that matches, from a number of lines on. Returns the number of the line after it."""
        return self.wait(lambda: self.find(pattern, start), f"a line with {pattern!r}")

    def find(self, pattern, start=0):
        """The number of the line after the first one that matches; None if none does."""
        return next((i + 1 for i in range(start, len(self.lines)) if re.search(pattern, self.lines[i])), None)

    def wait(self, condition, what):
        """The condition's first true value. Fails at once if the program has ended without it."""
        with contextlib.suppress(AssertionError):
            suite.eventually(lambda: not self._reader.is_alive() or condition(), what, self.patience)
        assert (value := condition()), f"did not happen: {what}\n{self.tail()}"
        return value

    def tail(self):
        """Its last lines, without stack traces."""
        return "\n".join([line for line in self.lines if not line.lstrip().startswith("at ")][-25:])

    def local_ports(self):
        """Those of its TCP sockets."""
        own = {os.path.realpath(one).rpartition("/")[2] for one in Path(f"/proc/{self.process.pid}/fd").iterdir()}
        rows = [row.split() for name in ("tcp", "tcp6") if (table := Path("/proc/net") / name).exists()
                for row in table.read_text().splitlines()[1:]]
        return {int(row[1].partition(":")[2], 16) for row in rows if f"socket:[{row[9]}]" in own}

    def hear(self, line):
        """Gets each line, with its end. A subclass may keep some of them elsewhere."""
        self.lines.append(line.rstrip("\n"))

    def _read(self, process):
        with process.stdout as output:
            for line in output:
                self.hear(line)


class Sample(Process):
    """A program of samples/, or another one that is used as they are: without input, and stopped with Ctrl-C."""

    stdin = subprocess.DEVNULL
    stop_signal = signal.SIGINT
    # Programs to run in place of this checkout's samples, by name.
    programs = {}
    # What runs them, and in which environment.
    dotnet = ["dotnet"]
    environment = {}

    def __init__(self, name, *arguments, command=None, folder=NO_SETTINGS, environment=None):
        command = command or [*self.dotnet, self.programs.get(name) or self.program_of(name)]
        super().__init__(*command, *arguments, folder=folder,
                         environment={"DOTNET_gcServer": "0", **self.environment, **(environment or {})})

    @staticmethod
    def program_of(name: str):
        is_sample = (servers.REPOSITORY / "samples" / name / f"{name}.csproj").exists()
        return servers.program_of(f"{'samples' if is_sample else 'tests'}/{name}")


class Answering(Process):
    """A program whose lines are read one by one, without delay, so that they can be timed. Its errors are shown."""

    stderr = None

    def start(self):
        self._unread = queue.SimpleQueue()
        super().start()

    def hear(self, line):
        self._unread.put(line.rstrip("\n"))

    def read_line(self):
        """Waits as long as the program runs."""
        while self._reader.is_alive() or not self._unread.empty():
            with contextlib.suppress(queue.Empty):
                return self._unread.get(timeout=1)
        raise RuntimeError(f"{' '.join(self._command[:2])} has ended with code {self.process.wait()}")


class Replicas(contextlib.ExitStack):
    """Numbered processes of one application, in a temporary folder. All end with the `with` block.

    Each runs the command, and is ready once it has printed a line that matches `ready`. A subclass whose processes
    differ overrides `create`.
    """

    def __init__(self, *command, ready="^ready"):
        super().__init__()
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="interop-")))
        self.command, self.ready = command, ready
        # The newest process of each number, and all that there have been.
        self.silos, self.processes = {}, []

    def create(self, number, *more, **environment):
        return Process(*self.command, *more, folder=self.folder, environment=environment)

    def launch(self, number, *more, **environment):
        """Starts a process, with further arguments and variables if they are given, and returns it at once."""
        self.silos[number] = self.enter_context(self.create(number, *more, **environment))
        self.processes.append(self.silos[number])
        return self.silos[number]

    def start(self, *numbers):
        """Starts processes together, and returns them once all are ready."""
        started = [self.launch(number) for number in numbers]
        for process in started:
            process.await_line(self.ready)
        return started

    def revive(self, *numbers):
        """Launches those that do not run, as a service manager would."""
        for number in numbers:
            if number not in self.silos or not self.silos[number].runs:
                assert len(self.processes) < 200, "the processes keep ending"
                self.launch(number)

    def heal(self, *numbers):
        """Waits until these are ready, and launches each of them again whenever it does not run."""
        def are_ready():
            self.revive(*numbers)
            return all(self.silos[number].find(self.ready) for number in numbers)
        self.wait(are_ready, "the processes to be ready")

    def wait(self, condition, what):
        """The condition's first true value. A failure shows the last lines of each process."""
        return suite.eventually(condition, what, told=self.tails)

    def count(self, text):
        """The lines with this text, of all processes so far."""
        return sum(text in line for process in self.processes for line in list(process.lines))

    def tails(self):
        return "\n".join(f"silo {number}:\n{silo.tail()}" for number, silo in self.silos.items())


class Members(Replicas):
    """Replicas that share a key. The first three of `addresses` are the members, and each has one of `ports`."""

    def __init__(self, count=3, ready="^ready"):
        super().__init__(ready=ready)
        self.key = servers.new_key(self.folder / "cluster.key")
        self.addresses = [f"{servers.HOST}:{servers.free_port()}" for _ in range(count)]
        self.members = ",".join(self.addresses[:3])
        self.ports = [servers.free_port() for _ in range(count)]

    def data(self, number):
        return self.folder / f"data{number}"
