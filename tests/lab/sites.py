"""A small site for tests: hosts with their own addresses, names and firewalls, at the switch of `machines.py`.

A host is only a set of namespaces. It shares this machine's files, and needs no time to boot."""

import contextlib
import os
import shutil
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

from lab import machines, servers, suite

# A port of each host's own network, so no other program has it.
ADMIN_PORT = 8080
DEADLINE = 180


class Host:
    """One host, and the silo that runs on it."""

    def __init__(self, site, name, number):
        self.name, self.number, self.address = name, number, f"10.9.0.{number}"
        self.folder = site.folder / name
        self.folder.mkdir()
        self.data, self.log = self.folder / "data", self.folder / "log"
        self.silo = None
        self._program = site.program
        self._holder = subprocess.Popen(
            ["unshare", "--net", "--uts", "--mount", "--propagation=private", "sh", "-ec",
             'hostname "$1"; mount --bind "$2" /etc/hosts; ip link set lo up; echo ready; exec sleep infinity',
             "sh", name, site.names], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)
        assert self._holder.stdout.readline() == b"ready\n"
        self.pid = self._holder.pid

    def _command(self, command):
        return ["nsenter", f"--target={self.pid}", "--net", "--uts", "--mount", f"--wd={self.folder}",
                *map(str, command)]

    def run(self, *command, codes=(0,), text=""):
        """What a command on the host prints; fails with it if the command does. Any code is fine with codes=None."""
        done = subprocess.run(self._command(command), input=text, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, timeout=DEADLINE)
        assert codes is None or done.returncode in codes, f"{self.name}: {command}: {done.returncode}\n{done.stdout}"
        self.code = done.returncode
        return done.stdout

    def coord(self, *arguments, codes=(0,)):
        return self.run(*self._program, *arguments, codes=codes)

    def can(self, *arguments):
        self.coord(*arguments, codes=None)
        return self.code == 0

    def get(self, path):
        """The body of an answer of the silo's admin port; empty if there is none."""
        return self.run("curl", "--silent", "--noproxy", "*", "--max-time", "10",
                        f"http://{self.address}:{ADMIN_PORT}{path}", codes=None)

    def has(self, metric):
        return f"\n{metric}\n" in self.get("/metrics")

    def up(self, *options, before=()):
        self.launch(*before, *self._program, "up", *options)

    def launch(self, *command):
        """Starts the host's silo, and does not wait for it."""
        with open(self.log, "a") as log:
            self.silo = subprocess.Popen(self._command(command), stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                         env={**os.environ, "Coord__TemporaryData": "true"})

    def said(self):
        return self.log.read_text() if self.log.exists() else ""

    def down(self, how=signal.SIGTERM):
        if self.silo:
            self.silo.send_signal(how)
            self.silo.wait(DEADLINE)
            self.silo = None

    def destroy(self):
        self.down(signal.SIGKILL)
        self._holder.kill()
        self._holder.wait(DEADLINE)


class Site:
    """The hosts a, b and c for silos, the operator's desk, and a key."""

    def __init__(self, program):
        self.program = program

    def __enter__(self):
        if os.geteuid() != 0 or subprocess.run(["unshare", "--net", "true"], stderr=subprocess.DEVNULL).returncode:
            raise unittest.SkipTest("wants root and network namespaces")
        if lacking := [tool for tool in ("ip", "nft", "curl", "strace") if not shutil.which(tool)]:
            raise unittest.SkipTest(f"wants {', '.join(lacking)}")
        with contextlib.ExitStack() as ends:
            self.folder = Path(ends.enter_context(tempfile.TemporaryDirectory(prefix="interop-")))
            self.names, self.key = self.folder / "hosts", self.folder / "ensemble.key"
            self.names.touch()
            self.network = ends.enter_context(machines.Network())
            self.everyone = []
            for number, name in enumerate(["a", "b", "c", "desk"], 1):
                self.everyone.append(Host(self, name, number))
                ends.callback(self.everyone[-1].destroy)
                self.network.connect(self.everyone[-1])
            *self.hosts, self.desk = self.everyone
            self.name(lambda host: [host.address])
            self.desk.coord("key", "new", self.key)
            self._ends = ends.pop_all()
        return self

    def __exit__(self, kind, *_):
        if kind and kind is not unittest.SkipTest:
            for host in self.hosts:
                print(f"--- {host.name}:", *host.said().splitlines()[-12:], sep="\n")
        self._ends.close()

    def name(self, addresses_of):
        """Says which addresses each host's name has."""
        self.names.write_text("127.0.0.1 localhost\n" + "".join(
            f"{address} {host.name}\n" for host in self.everyone for address in addresses_of(host)))

    def up(self, host, *options, key=True):
        """Starts a member with the line of the README."""
        host.up("--cluster", "a,b,c", *(["--key", self.key] if key else []), "--allow", "any", *options,
                f"--set=Coord:AdminPort={ADMIN_PORT}", f"--set={servers.PATIENT_ELECTIONS}")

    def start(self, options_of=lambda host: [], key=True):
        """Starts all members, and waits until they are well and in Orleans."""
        for host in self.hosts:
            self.up(host, *options_of(host), key=key)
        self.wait_until_well()

    def wait(self, condition, what):
        def holds():
            for host in self.hosts:
                assert not host.silo or host.silo.poll() is None, f"the silo of {host.name} has ended"
            return condition()
        suite.eventually(holds, what, DEADLINE)

    def wait_until_well(self):
        self.wait(lambda: all(host.has("coord_orleans_joined 1") and host.get("/healthz") == "ok\n"
                              for host in self.hosts), "all members are well, and in Orleans")

    def coord(self, *arguments, codes=(0,)):
        return self.desk.coord(*arguments, "--servers", "a,b,c", codes=codes)

    def can(self, *arguments):
        return self.desk.can(*arguments, "--servers", "a,b,c")

    def leader(self):
        return next((host for host in self.hosts if host.has("coord_is_leader 1")), None)
