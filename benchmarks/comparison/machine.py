"""What figures depend on: the machine, and how long its disk and its loopback take at this moment."""

import contextlib
import os
import socket
import statistics
import threading
import time
from pathlib import Path

TIMES = 300
ENTRY = bytes(512)


def describe(directory):
    """One sentence on the machine, with the disk that holds the directory."""
    memory = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") / 2**30
    return (f"{os.cpu_count()} cores of {_processor()}, {memory:.0f} GiB, Linux {os.uname().release}; "
            f"one `fdatasync` {sync_us(directory):.0f} µs, one round trip on the loopback {round_trip_us():.0f} µs")


def watch_stolen():
    """Returns a function for the share of all processor time since now that a virtual machine's host has taken away."""
    def stolen():
        after = _ticks()
        return (after[-1] - before[-1]) / max(1, sum(after) - sum(before))

    before = _ticks()
    return stolen


def wait_until_quiet(seconds=90):
    """Returns False if the machine stays busy. After a build, the compiler's server can use a core for a minute."""
    for _ in range(seconds):
        before = _ticks()
        time.sleep(1)
        user, nice, system, *_ = (now - then for now, then in zip(_ticks(), before))
        if user + nice + system < os.sysconf("SC_CLK_TCK") / 2:
            return True
    return False


def sync_us(directory):
    """Median microseconds of a write of one sector with its fdatasync, in a file that has its size already."""
    return statistics.median(syncs_us(directory, TIMES))


def syncs_us(directory, count):
    """The microseconds of each of so many writes."""
    path = Path(directory) / f"coord-sync-{os.getpid()}"
    file = os.open(path, os.O_CREAT | os.O_RDWR)
    try:
        os.write(file, ENTRY * count)
        os.fsync(file)
        return _times_us(count, lambda number: (os.pwrite(file, ENTRY, number * len(ENTRY)), os.fdatasync(file)))
    finally:
        os.close(file)
        path.unlink()


def bytes_below(directory):
    """The disk space of all files in a directory. A file that is renamed meanwhile counts at most once."""
    blocks = {}
    for path in Path(directory).rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            status = path.stat()
            blocks[status.st_ino] = status.st_blocks
    return sum(blocks.values()) * 512


def written_bytes(directory):
    """What was written to the disk that holds the directory, by all programs. A process's own count in /proc is too high:
    for a few bytes it counts the whole part of the cache that they are in.
    """
    device = os.stat(directory).st_dev
    fields = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat").read_text().split()
    return int(fields[6]) * 512


def round_trip_us():
    """Median microseconds until one byte is back over TCP, from a thread that waits for it."""
    with socket.create_server(("127.0.0.1", 0)) as listener, socket.create_connection(listener.getsockname()) as near:
        far, _ = listener.accept()
        threading.Thread(target=_echo, args=(far,), daemon=True).start()
        near.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return statistics.median(_times_us(TIMES, lambda _: (near.send(b"."), near.recv(1))))


def _ticks():
    # user, nice, system, idle, iowait, irq, softirq, steal
    return [int(word) for word in Path("/proc/stat").read_text().split()[1:9]]


def _times_us(count, act):
    times = []
    for number in range(count):
        start = time.perf_counter()
        act(number)
        times.append((time.perf_counter() - start) * 1e6)
    return times


def _echo(connection):
    with connection:
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while received := connection.recv(1):
            connection.send(received)


def _processor():
    for line in Path("/proc/cpuinfo").read_text().splitlines():
        if line.startswith("model name"):
            return line.partition(":")[2].strip()
    return os.uname().machine
