"""Three silos of tests/ClusterDuties, their faults, and the check of what they have done."""

import contextlib
import re
import signal
import subprocess

from lab import applications, zkwire

SAMPLE = "ClusterDuties"
# Where release 0.6.0 has the program.
RELEASED = f"samples/{SAMPLE}"
LEASE_MS = 10_000
AWAKE_SECONDS = 3


class Duties(applications.Members):
    """The three silos, and all processes that they have had."""

    def __init__(self):
        super().__init__(ready="^the silo runs$")

    def create(self, number):
        return applications.Sample(SAMPLE, self.members, self.key, self.addresses[number], self.data(number),
                                   self.ports[number], folder=self.folder)

    def heal(self):
        super().heal(0, 1, 2)

    def printed(self, word, processes=None):
        """The number and the token of each line that begins with the word."""
        lines = [line for process in processes or self.processes for line in list(process.lines)]
        found = (re.fullmatch(rf"{word} (\d+), token (\d+)", line) for line in lines)
        return [(int(match[1]), int(match[2])) for match in found if match]

    def next_to(self, word, but=None):
        """Waits until a silo prints a higher number than any before; that silo's number."""
        before = max(self.printed(word), default=(0, 0))[0]

        def found():
            self.revive(*{0, 1, 2} - {but})
            return [number for number, silo in self.silos.items()
                    if number != but and any(value > before for value, _ in self.printed(word, [silo]))]
        return self.wait(found, f"a silo other than {but} to {word}")[0]


def fault(cluster, round_number):
    """Hits the silo of the singleton or of the job, and waits until the others have taken over both."""
    kind = ("kill", "freeze", "restart")[round_number % 3]
    victim = cluster.next_to(("count", "tick")[round_number % 2])
    silo = cluster.silos[victim]
    if kind == "restart":
        silo.stop()
    else:
        silo.signal(signal.SIGKILL if kind == "kill" else signal.SIGSTOP)
    for word in ("count", "tick"):
        cluster.next_to(word, but=victim)
    if kind == "freeze":
        # It wakes with its old tokens. Orleans ends it if it was declared dead, which must not meet the next fault.
        silo.signal(signal.SIGCONT)
        with contextlib.suppress(subprocess.TimeoutExpired):
            silo.process.wait(AWAKE_SECONDS)
        silo.signal(signal.SIGKILL)
        silo.process.wait()
    cluster.heal()


def ticks_of(cluster):
    """The token that has finished each occurrence."""
    client = zkwire.Client(cluster.ports[0])
    client.must(zkwire.sync("/"))
    names = zkwire.read_children(client.must(zkwire.children("/samples/ticks")))[0]
    ticks = {int(name): int(zkwire.read_data(client.must(zkwire.get(f"/samples/ticks/{name}")))[0]) for name in names}
    client.close()
    return ticks


def check(cluster):
    # A write of an old activation would set the count back, and some number would be counted twice.
    counts = sorted(cluster.printed("count"))
    assert len({count for count, _ in counts}) == len(counts), f"a number was counted twice: {counts}"
    assert [token for _, token in counts] == sorted(token for _, token in counts), f"an old token wrote: {counts}"

    begun = cluster.printed("tick")
    ticks = ticks_of(cluster)
    seconds = sorted(ticks)
    assert seconds == list(range(min(begun)[0], seconds[-1] + 1)), f"an occurrence is missing: {seconds}"
    assert [ticks[second] for second in seconds] == sorted(ticks.values()), f"an old token finished a run: {ticks}"
    again = [(second, token) for second, token in begun if token > ticks.get(second, token)]
    assert not again, f"finished occurrences ran again: {again}"

    leases = sorted(cluster.printed("notice until"), key=lambda lease: lease[1])
    assert leases and all(b[0] - a[0] >= LEASE_MS for a, b in zip(leases, leases[1:])), f"leases overlap: {leases}"
    return (f"{len(counts)} counts under {len({token for _, token in counts})} tokens, {len(seconds)} occurrences in "
            f"{len(begun)} runs, {len(leases)} leases")


def test_faults(rounds):
    """Through kill -9, SIGSTOP and restarts no old token writes, and each occurrence finishes exactly once"""
    with Duties() as cluster:
        cluster.heal()
        for round_number in range(rounds):
            fault(cluster, round_number)
        cluster.next_to("tick")
        return f"{rounds} rounds: {check(cluster)}"
