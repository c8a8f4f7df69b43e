"""Power cuts under load: every acknowledged write and every session must be there afterwards.

`kill -9` keeps the page cache, so it cannot show a missing sync. Here each silo of a `--cluster` has a file system in
an image. All silos are killed at once, and start again from copies of the images, which lack whatever the kernel had
not written out. What a drive would lose from its own cache is not modelled; the simulator's disk does that.
"""

import contextlib
import os
import random
import shutil
import signal
import subprocess
import sys
import threading
import time
import unittest
from pathlib import Path

from lab import machines, servers, suite, zkwire
from lab.scenarios.pipelines import Writer

SUITES = [suite.Suite("power-cut", part="power-cut", minutes=90, long_options=["--rounds", "100"])]
NEEDS = ["e2fsprogs", "strace"]

PROGRAM = servers.REPOSITORY / "silo-host/bin/Release/net11.0/Orleans.Coord.SiloHost.dll"
IMAGE_BYTES = 512 << 20
# Small files, so that cuts also meet new segments and snapshots.
SETTINGS = [servers.LONG_SESSIONS, f"Coord:SegmentBytes={1 << 20}", f"Coord:SnapshotLogBytes={1 << 20}",
            f"Coord:DiskReserveBytes={16 << 20}", f"Coord:NamespaceMemoryBytes={1 << 30}"]
# The planted bug: each fdatasync reports success, and does nothing.
WITHOUT_SYNC = ["strace", "--follow-forks", "--seccomp-bpf", "--quiet=all", "--output", os.devnull,
                "--trace=fdatasync", "--inject=fdatasync:retval=0"]


class Lost(AssertionError):
    """After a power cut, something that was acknowledged is gone, or a silo finds its files damaged."""


def run(*command):
    return subprocess.run(list(map(str, command)), check=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          text=True).stdout


class Disk:
    """A file system in an image."""

    def __init__(self, folder):
        self.place, self._image = folder / "disk", folder / "image"
        self.place.mkdir()
        run("truncate", "--size", IMAGE_BYTES, self._image)
        run("mkfs.ext4", "-q", "-E", "lazy_itable_init=0,lazy_journal_init=0", self._image)
        try:
            self._mount()
        except subprocess.CalledProcessError:
            raise unittest.SkipTest("images may not be mounted here") from None

    def cut_power(self):
        """Goes on with what has reached the image. The kernel replays the journal, as it would after a boot."""
        copy = self._image.with_name("copy")
        # A copy during which the kernel wrote would mix two moments, which no power cut does.
        while True:
            before = self._writes()
            run("cp", "--sparse=always", self._image, copy)
            if self._writes() == before:
                break
        self.unmount()
        copy.replace(self._image)
        self._mount()

    def unmount(self):
        run("umount", self.place)

    def _mount(self):
        # With a long interval, the journal is committed only when a program asks for that.
        run("mount", "-o", "loop,commit=600", self._image, self.place)

    def _writes(self):
        """The device's counts of finished writes, and of requests under way."""
        device = self.place.stat().st_dev
        counts = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat").read_text().split()
        return counts[4], counts[8]


class LargeWriter(Writer):
    """Also sends large znodes, because the log syncs large batches in another way than small ones."""

    def _next_write(self):
        request, note = super()._next_write()
        node, field, _ = note
        if field == "created" and len(self.leaves) % 200 == 0:
            node.data *= 4000
            request = zkwire.create(node.path, node.data)
        return request, note


class Trial:
    """Silos on disks of their own, with writers in the default tree and in a namespace."""

    def __init__(self, ends, count, seed):
        self._choose = random.Random(seed)
        self.silos, self._disks = servers.silos(count, SETTINGS), []
        for silo in self.silos:
            ends.callback(silo.destroy)
            disk = Disk(silo.folder)
            ends.callback(disk.unmount)
            ends.callback(lambda silo=silo: silo.running and silo.kill())
            silo.data = disk.place / "data"
            self._disks.append(disk)
        self.start()
        port = servers.free_port(count)
        run("dotnet", PROGRAM, "namespace", "create", "orders", "--members", count, "--port", port, "--servers",
            self.silos[0].address, "--key", self.silos[0].key, "--timeout", "60s")
        self._ports = [self.silos[0].port, port, self.silos[-1].port, port + count - 1]
        self.writers = [(LargeWriter if number < 2 else Writer)(port, number, seed)
                        for number, port in enumerate(self._ports)]

    def start(self, launcher=()):
        for silo in self.silos:
            silo.program = [*launcher, "dotnet", str(PROGRAM)]
        servers.start_all(self.silos)

    def reattach(self):
        for writer in self.writers:
            self._patiently(writer.reattach)

    def cut_power_under_load(self):
        before = {writer: writer.acknowledged for writer in self.writers}
        # Sometimes one writer is alone, so that its batches are small.
        active = self._choose.choice([self.writers, self.writers, self.writers[2:3]])
        threads = [threading.Thread(target=writer.write_until_disconnected, daemon=True) for writer in active]
        for thread in threads:
            thread.start()
        suite.eventually(lambda: all(writer.acknowledged > before[writer] or not thread.is_alive()
                                     for writer, thread in zip(active, threads)), "writes are acknowledged")
        time.sleep(self._choose.uniform(0, 1))
        for pid in [silo.pid for silo in self.silos]:
            os.kill(pid, signal.SIGKILL)
        for silo, disk in zip(self.silos, self._disks):
            suite.eventually(lambda: not silo.running, "the silo has ended")
            disk.cut_power()
        for thread, writer in zip(threads, active):
            thread.join()
            if writer.failure:
                raise writer.failure

    def restart_and_verify(self):
        try:
            self.start()
        except RuntimeError as refusal:
            raise Lost(refusal) from None
        for writer, port in zip(self.writers, self._ports):
            self._patiently(self._verify, writer, port, writer.verify_new_leaves)
        self.reattach()

    def verify_all(self):
        for writer, port in zip(self.writers, self._ports):
            self._patiently(self._verify, writer, port, lambda writer=writer: writer.verify(writer.leaves))

    @staticmethod
    def _verify(writer, port, check):
        # A silo that has lost writes would only refuse the old session. A new one shows which writes they are.
        own, writer.client = writer.client, zkwire.Client(port)
        try:
            check()
            writer.client.close()
        except AssertionError as loss:
            raise Lost(loss) from None
        finally:
            writer.client.abort()
            writer.client = own

    def _patiently(self, step, *given):
        """Repeats a step while connections fail, as any client would.

        A namespace's port opens late, and its silo closes the connections that it has carried once its own member
        takes over.
        """
        end = time.monotonic() + zkwire.DEADLINE
        while True:
            try:
                return step(*given)
            except (OSError, zkwire.Disconnected) as failure:
                if time.monotonic() > end:
                    raise AssertionError("\n".join([repr(failure), *(silo.log_tail() for silo in self.silos)]))
                time.sleep(0.1)


@contextlib.contextmanager
def cluster_of(count, seed):
    if os.getpid() != 1:
        raise unittest.SkipTest("wants root, and namespaces")
    with contextlib.ExitStack() as ends:
        yield Trial(ends, count, seed)


def survive(count, rounds, seed):
    with cluster_of(count, seed) as cluster:
        for _ in range(rounds):
            cluster.cut_power_under_load()
            cluster.restart_and_verify()
        cluster.verify_all()
        return f"{rounds} cuts, {sum(writer.acknowledged for writer in cluster.writers)} writes"


def test_one_silo(options):
    """one silo loses nothing in power cuts"""
    return survive(1, options.rounds - options.rounds // 4, options.seed)


def test_three_silos(options):
    """three silos that lose their power together lose nothing"""
    return survive(3, max(1, options.rounds // 4), options.seed)


def test_planted(options):
    """a planted missing sync is caught"""
    if not shutil.which("strace"):
        raise unittest.SkipTest("wants strace")
    with cluster_of(1, options.seed) as cluster:
        for number in range(1, 11):
            cluster.silos[0].stop()
            cluster.start(WITHOUT_SYNC)
            cluster.reattach()
            cluster.cut_power_under_load()
            try:
                cluster.restart_and_verify()
            except Lost as loss:
                return f"in cut {number}: {str(loss).splitlines()[-1][:200]}"
    raise AssertionError("ten power cuts lost nothing, although the silo did not sync")


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--rounds", type=int, default=4, help="how many cuts; a quarter of them hit three silos")
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(1 << 32))
    options = parser.parse_args()
    print(f"power-cut: seed {options.seed}", flush=True)
    report = suite.Report("power-cut")
    if options.server != "coord":
        report.add("SKIP", "all", "for our own silos")
    else:
        servers.build(PROGRAM)
        suite.run_tests(report, options.match, suite.tests_of(sys.modules[__name__]), options)
    report.finish()
    sys.exit(1 if report.failed else 0)


if __name__ == "__main__":
    machines.contain()
    main()
