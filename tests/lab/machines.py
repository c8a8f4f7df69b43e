"""Machines of their own for tests: each boots systemd in namespaces, over a copy of this machine's files.

What a machine writes stays in memory. It sees no other process, and no network but that of the other machines, with
which it shares the folder /srv/shared."""

import contextlib
import os
import signal
import subprocess
import sys
import tempfile
import textwrap
import time
import unittest
import uuid
from pathlib import Path

from lab import suite

DEADLINE = 120
SYSTEMD = Path("/lib/systemd/systemd")
# Where the machines' files are, in a file system that only they see.
PLACE = "/mnt"

# $1 is the machine's name, $2 its folder. Settings of the kernel are shared, so no machine may change them.
BOOT = textwrap.dedent("""\
    cd "$2" && mkdir -p work root
    [ -d upper ] || new=yes; mkdir -p upper
    mount -t overlay overlay -o "lowerdir=/,upperdir=$2/upper,workdir=$2/work" root && cd root
    # It runs no service of this machine, and what was enabled on it.
    [ -z "${new-}" ] || rm -r etc/systemd/system/*.wants
    hostname "$1" && echo "$1" >etc/hostname
    ip link set lo up
    mount -t proc proc proc
    # Those of the network are the machine's own.
    mount --bind proc/sys proc/sys && mount --bind proc/sys/net proc/sys/net && mount -o remount,bind,ro proc/sys
    mount -t sysfs -o ro sysfs sys
    mount -t cgroup2 none sys/fs/cgroup
    for folder in run tmp dev; do mount -t tmpfs none $folder; done
    for device in null zero full random urandom tty; do touch dev/$device; mount --bind /dev/$device dev/$device; done
    mkdir dev/pts dev/shm
    mount -t devpts -o newinstance,ptmxmode=0666 devpts dev/pts && ln -s pts/ptmx dev/ptmx
    ln -s /proc/self/fd dev/fd
    # What stands in for a file server.
    mkdir -p srv/shared && mount --bind "$2/../shared" srv/shared
    # For whoever starts containers.
    mkdir -p srv/groups && mount --rbind /sys/fs/cgroup srv/groups
    pivot_root . mnt && cd / && umount -l mnt
    exec env -i container=coord-test PATH="$PATH" /lib/systemd/systemd --log-target=null --show-status=0
    """)


# What a suite mounts and starts there, and what it writes to /var/tmp, vanishes with it, even if it is killed.
CONTAINED = ["unshare", "--mount", "--propagation=private", "--pid", "--fork", "--mount-proc", "--kill-child", "sh", "-c",
             'mount -t tmpfs none /var/tmp && exec "$@"', "sh"]


def contain():
    """Starts the program again in namespaces of its own, where that is permitted."""
    if Path(__file__).resolve().is_relative_to("/var/tmp"):
        sys.exit("This suite hides /var/tmp, and the repository is there. Move the repository to another folder.")
    if os.getpid() != 1 and subprocess.run([*CONTAINED, "true"], stderr=subprocess.DEVNULL).returncode == 0:
        os.execvp(CONTAINED[0], [*CONTAINED, sys.executable, *sys.argv])


def need():
    """Skips the test where machines cannot be had."""
    if os.geteuid() != 0 or not SYSTEMD.exists():
        raise unittest.SkipTest("wants root and systemd")
    if subprocess.run(["unshare", "--net", "--mount", "--pid", "--cgroup", "--fork", "true"],
                      stderr=subprocess.DEVNULL).returncode:
        raise unittest.SkipTest("namespaces are not permitted")
    if not _groups().exists():
        raise unittest.SkipTest("wants the unified hierarchy of control groups")


def _groups():
    """Where control groups of version 2 are."""
    for line in Path("/proc/mounts").read_text().splitlines():
        _, place, kind, *_ = line.split()
        if kind == "cgroup2":
            return Path(place)
    return Path("/nowhere")


class Machine:
    """One machine. It can lose its power and boot again, with the files that it had."""

    def __init__(self, network, name, address):
        self.name, self.address = name, address
        self._network = network
        self._group = _groups() / f"coord-{uuid.uuid4().hex[:12]}"
        self._process = None
        self._files = f"{PLACE}/{name}"
        network.run("mkdir", self._files)

    def boot(self):
        """Starts systemd, and all that is enabled."""
        self._group.mkdir(exist_ok=True)
        # `unshare` complains there about signals.
        self._said = tempfile.TemporaryFile()
        self._process = subprocess.Popen(
            ["sh", "-ec", 'echo $$ >"$1/cgroup.procs"; shift; exec "$@"', "sh", self._group,
             *self._network.inside("mount"),
             "unshare", "--cgroup", "--mount", "--propagation=private", "--uts", "--ipc", "--net", "--pid", "--fork",
             "--kill-child", "sh", "-ec", BOOT, "sh", self.name, self._files],
            stdin=subprocess.DEVNULL, stdout=self._said, stderr=self._said)
        suite.eventually(lambda: self.pid and self.can("test", "-S", "/run/systemd/private"), "systemd to start",
                         DEADLINE)
        self._network.connect(self)

    @property
    def pid(self):
        """The machine's first process, as others see it; None before the start."""
        if self._process.poll() is not None:
            self._said.seek(0)
            raise AssertionError(f"{self.name} ended:\n{self._said.read().decode()}")
        pid = self._process.pid
        try:
            for _ in range(3):
                children = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
                if not children:
                    return None
                pid = int(children[0])
                if Path(f"/proc/{pid}/comm").read_text() == "systemd\n":
                    return pid
        except (FileNotFoundError, ProcessLookupError):
            pass  # one of the commands before it has just ended
        return None

    def cut_power(self):
        """All processes end at once."""
        os.kill(self.pid, signal.SIGKILL)
        self._process.wait(DEADLINE)
        remove_groups([self._group])

    def start(self, *command, **options):
        """Starts a command as root on the machine, and returns its process."""
        return subprocess.Popen(self._command(command), **options)

    def _command(self, command):
        return ["nsenter", f"--target={self.pid}", "--all", "env", "--chdir=/root", "HOME=/root", *map(str, command)]

    def can(self, *command):
        return subprocess.run(self._command(command), stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                              stderr=subprocess.DEVNULL).returncode == 0

    def run(self, *command, codes=(0,), text=None):
        """What a command on the machine prints; fails with it if the command does."""
        done = subprocess.run(self._command(command), input=text or "", stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=DEADLINE * 2)
        assert done.returncode in codes, f"{self.name}: {command}: {done.returncode}\n{done.stdout[-3000:]}"
        return done.stdout

    def shell(self, script):
        """Runs lines that a reader of the documents would paste into a terminal."""
        return self.run("bash", "-ec", script)

    def write(self, file, text):
        self.run("sh", "-c", 'cat >"$1"', "sh", file, text=text)

    def put(self, file, place):
        """Copies a file of this machine there."""
        with open(file, "rb") as content:
            subprocess.run(self._command(["sh", "-c", 'cat >"$1"', "sh", place]), stdin=content, check=True)

    @property
    def runs(self):
        return self._process is not None and self._process.poll() is None

    def destroy(self):
        if self.runs:
            self.cut_power()


def make_groups(name):
    """Control groups for containers, one in each hierarchy that this machine has."""
    top = Path("/sys/fs/cgroup")
    hierarchies = [top] if (top / "cgroup.controllers").exists() else [each for each in top.iterdir() if each.is_dir()]
    groups = [hierarchy / name for hierarchy in hierarchies if not hierarchy.is_symlink()]
    for group in groups:
        group.mkdir()
        for setting in ("cpuset.cpus", "cpuset.mems"):
            # In version 1 nothing can run in a group without them.
            if (group.parent / setting).exists():
                (group / setting).write_text((group.parent / setting).read_text())
    return groups


def remove_groups(groups):
    """Removes control groups with all below them, once nothing runs there."""
    for group in groups:
        for folder, _, _ in os.walk(group, topdown=False):
            suite.eventually(lambda: _removed(folder), f"{folder} to be empty")


def _removed(folder):
    try:
        os.rmdir(folder)
    except OSError:
        return False
    return True


class Network:
    """A switch, and a file system for the machines. Programs of this machine can be at the switch, too."""

    ADDRESS = "10.9.0.254"

    def __enter__(self):
        for group in _groups().glob("coord-*"):
            # Those of a suite that was killed. Nothing else survives it.
            if "populated 0" in (group / "cgroup.events").read_text() and time.time() - group.stat().st_mtime > 60:
                remove_groups([group])
        self._process = subprocess.Popen(
            ["unshare", "--net", "--mount", "--propagation=private", "sh", "-ec",
             f"mount -t tmpfs none {PLACE}; mkdir {PLACE}/shared; ip link set lo up; ip link add switch type bridge; "
             f"ip address add {Network.ADDRESS}/24 dev switch; ip link set switch up; "
             "echo 1 >/proc/sys/net/ipv4/ip_forward; echo ready; exec sleep infinity"],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)
        assert self._process.stdout.readline() == b"ready\n"
        self.machines = []
        return self

    def __exit__(self, *_):
        with contextlib.ExitStack() as ends:
            ends.callback(self._process.wait, DEADLINE)
            ends.callback(self._process.kill)
            for machine in self.machines:
                ends.callback(machine.destroy)

    def inside(self, *namespaces):
        return ["nsenter", f"--target={self._process.pid}", *(f"--{name}" for name in namespaces)]

    def run(self, *command):
        subprocess.run([*self.inside("mount", "net"), *command], check=True)

    def add(self, *names):
        """Boots machines that know each other by their names."""
        first = len(self.machines) + 1
        added = [Machine(self, name, f"10.9.0.{number}") for number, name in enumerate(names, first)]
        self.machines += added
        for machine in added:
            machine.boot()
            machine.run("systemctl", "is-system-running", "--wait", codes=(0, 1))
        hosts = "127.0.0.1 localhost\n" + "".join(f"{each.address} {each.name}\n" for each in self.machines)
        for machine in self.machines:
            if machine.runs:
                machine.write("/etc/hosts", hosts)
        return added

    def connect(self, machine):
        port = "to" + machine.address.rpartition(".")[2]
        self.run("ip", "link", "add", port, "type", "veth", "peer", "name", "eth0", "netns", str(machine.pid))
        self.run("ip", "link", "set", port, "master", "switch", "up")
        machine.run("ip", "address", "add", f"{machine.address}/24", "dev", "eth0")
        machine.run("ip", "link", "set", "eth0", "up")
        machine.run("ip", "route", "add", "default", "via", self.ADDRESS)
