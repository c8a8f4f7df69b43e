"""Tenants come and go: their tokens never go back, and nothing grows with their number."""

import argparse
import contextlib
import datetime
import json
import os
import select
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lab import clusters, releases, servers, suite, zkwire
from lab.scenarios import tenants

SUITES = [suite.Suite("tenant-churn", part="cluster", minutes=60)]

HOLDER = servers.program_of("tests/Orleans.Coord.Holder")
# docs/reference/limits.md states these.
KEPT_IDS, CATALOG_BYTES, MORE_THREADS, MORE_HEAP_BYTES = 1000, 20_000, 30, 16 << 20
SESSION_MS = 8000


def token_of(cluster: tenants.Tenants, name: str) -> int:
    """The zxid of a new znode, which is what a lock hands out."""
    with contextlib.closing(cluster.client(name)) as client:
        client.must(zkwire.create("/lock-", flags=2))
        return client.last_zxid


def renew(cluster: tenants.Tenants, name: str) -> None:
    cluster.coord("namespace", "delete", name, "--yes")
    cluster.coord("namespace", "create", name, "--port", "none", "--memory", "8M")


def test_deaf_holder(cluster: tenants.Tenants) -> None:
    """a name returns only when a holder that hears nothing has timed out, and its tokens are higher"""
    cluster.coord("namespace", "create", "acme", "--port", servers.free_port(3), "--memory", "8M")
    cluster.ports["acme"] = cluster.read("grid")["namespaces"][0]["port"]
    old = max(token_of(cluster, "acme") for _ in range(5))
    holder = clusters.Cluster.client(cluster, "acme", timeout_ms=SESSION_MS)
    confirmed = time.monotonic()
    holder.must(zkwire.create("/held", flags=clusters.EPHEMERAL))
    assert cluster.ask(action="Delete", name="acme") is None
    cluster.coord("namespace", "create", "acme", "--port", "none", "--memory", "8M")
    new = token_of(cluster, "acme")
    assert time.monotonic() - confirmed > SESSION_MS / 1000, "the holder's session may still be alive"
    assert new > old, (old, new)
    cluster.coord("namespace", "delete", "acme", "--yes")


def test_restores(cluster: tenants.Tenants) -> None:
    """each restore of one snapshot, and an empty namespace after them, begins above all before"""
    with tempfile.TemporaryDirectory(prefix="interop-") as folder:
        silo, file = cluster.silos[1], f"{folder}/saved"
        admin = ["--namespace", "shop", "--admin", f"{zkwire.HOST}:{silo.admin_port}",
                 "--token-file", silo.data / "admin-token"]
        cluster.coord("namespace", "create", "shop", "--port", "none", "--memory", "8M")
        tokens = [token_of(cluster, "shop")]
        cluster.coord("snapshot", "save", file, *admin)
        for writes in (5, 1):
            cluster.coord("namespace", "delete", "shop", "--yes")
            cluster.coord("snapshot", "restore", file, *admin, "--port", "none", "--memory", "8M", "--yes")
            tokens += [token_of(cluster, "shop") for _ in range(writes)]
    renew(cluster, "shop")
    tokens.append(token_of(cluster, "shop"))
    assert tokens == sorted(set(tokens)), tokens
    cluster.coord("namespace", "delete", "shop", "--yes")


def test_stuck_folder(cluster: tenants.Tenants) -> None:
    """a folder that cannot be deleted keeps no other folder, and not its name"""
    names = [f"t{number}" for number in range(6)]
    for name in names:
        assert cluster.ask(action="Create", name=name, port=0, members=1, memoryBytes=8 << 20) is None
        token_of(cluster, name)
    stuck = next((cluster.silos[1].data / "namespaces").glob("t?-*"))
    # Rights do not stop root, but a path that is too long does.
    folder = os.open(stuck, os.O_RDONLY)
    for _ in range(20):
        os.mkdir("x" * 250, dir_fd=folder)
        parent, folder = folder, os.open("x" * 250, os.O_RDONLY, dir_fd=folder)
        os.close(parent)
    os.close(folder)
    assert cluster.ask(action="Delete", name=stuck.name[:2]) is None
    cluster.wait(lambda: "Grid[666]" in cluster.silos[1].log.read_text(), "the silo reports the folder")
    for name in set(names) - {stuck.name[:2]}:
        assert cluster.ask(action="Delete", name=name) is None
    cluster.wait(lambda: list(stuck.parent.glob("t?-*")) == [stuck], "the other folders are deleted")
    cluster.coord("namespace", "create", stuck.name[:2], "--port", "none", "--memory", "8M", "--members", 1)


def test_backups() -> None:
    """a deleted namespace's backups go after KeepDays, and others stay"""
    with tempfile.TemporaryDirectory(prefix="interop-") as place:
        settings = [f"Coord:Backup:To={place}", "Coord:Backup:IntervalMs=1000", "Coord:Backup:KeepDays=2"]
        backups = Path(place) / "namespaces"
        with tenants.Tenants(lambda count, extra: servers.silos(count, [*extra, *settings]), count=1) as cluster:
            for name in ("old", "recent", "living"):
                assert cluster.ask(action="Create", name=name, port=0, members=1, memoryBytes=8 << 20) is None
                token_of(cluster, name)
                cluster.wait(lambda: list(backups.glob(f"{name}-*/*/*.snap")), "a backup")
            for name in ("old", "recent"):
                assert cluster.ask(action="Delete", name=name) is None
            suite.eventually(lambda: len(list(backups.glob("deleted/*[0-9a-f]"))) == 2, "both are noted")
            note = next(backups.glob("deleted/*_old-*"))
            day, _, rest = note.name.partition("_")
            note.rename(note.with_name(f"{datetime.date.fromisoformat(day) - datetime.timedelta(days=3)}_{rest}"))
            cluster.silos[1].stop()
            cluster.start(1)
            cluster.wait(lambda: not list(backups.glob("**/*old-*")), "the old backups are removed")
            assert list(backups.glob("recent-*/*/*.snap")) and list(backups.glob("living-*/*/*.snap"))


def test_upgrade() -> None:
    """tenants come and go beside silos of the release before, and the names that it has deleted count"""
    cluster = tenants.Tenants(servers.silos, count=3)
    new = cluster.silos[1].program
    for silo in cluster.silos.values():
        silo.program = releases.program_of(releases.PREVIOUS)
        # Keeps the way back open.
        silo._extra.append(f"Coord:FeatureLevel={releases.PREVIOUS_LEVEL}")
    with cluster:
        cluster.coord("namespace", "create", "early", "--port", "none", "--memory", "8M")
        early = max(token_of(cluster, "early") for _ in range(5))
        cluster.coord("namespace", "delete", "early", "--yes")
        cluster.coord("namespace", "create", "during", "--port", "none", "--memory", "8M")
        for silo in cluster.silos.values():
            during = token_of(cluster, "during")
            servers.replace(silo, new)
            cluster.wait(cluster.is_whole, "all members serve")
            renew(cluster, "during")
        cluster.coord("namespace", "create", "early", "--port", "none", "--memory", "8M")
        assert token_of(cluster, "early") > early and token_of(cluster, "during") > during

        # The way back: a member of the release before runs a namespace that began at the clock.
        servers.replace(cluster.silos[1], releases.program_of(releases.PREVIOUS))
        cluster.wait(cluster.is_whole, "all members serve")


class Churner(tenants.Application):
    """A silo of an application that makes, uses and deletes tenants when it is told to."""

    def launch(self) -> None:
        settings = dict(text.split("=", 1) for text in self._extra)
        with open(self.log, "ab") as log:
            self._process = subprocess.Popen(
                ["dotnet", HOLDER, "tenants", settings["Coord:Cluster"], self.key, settings["Coord:MemberAddress"],
                 self.data, str(self.port)], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True)

    def measure(self, command: str = "measure") -> list[int]:
        """The threads and the bytes of the heap, after a command."""
        assert self._process and self._process.stdin and self._process.stdout
        print(command, file=self._process.stdin, flush=True)
        assert select.select([self._process.stdout], [], [], 3600)[0], self.log_tail()
        assert (words := self._process.stdout.readline().split()), self.log_tail(40)
        return [int(word) for word in words]


def test_churn(options: argparse.Namespace) -> str:
    """two silos make, use and delete many tenants at once, and threads, heap, folders and catalog stay bounded"""
    def make_silos(count: int, extra: list[str]) -> list[Churner]:
        silos = tenants.application_silos(count, extra)
        for silo in silos:
            silo.__class__ = Churner
        return silos

    with tenants.Tenants(make_silos, count=3) as cluster, ThreadPoolExecutor() as pool:
        silos = list(cluster.silos.values())

        def churn(first: int, last: int) -> None:
            commands = [f"churn a b {first} {last}", f"churn b a {first} {last}"]
            list(pool.map(Churner.measure, silos, commands))
            cluster.wait(lambda: not cluster.read("grid").get("tombstones") and not any(
                os.listdir(silo.data / "namespaces") for silo in silos), "no tombstone and no folder is left")

        def growth() -> list[list[int]]:
            return [[now - then for now, then in zip(silo.measure(), old)] for silo, old in zip(silos, before)]

        # The first ones load code and fill pools.
        churn(0, 25)
        before, began = [silo.measure() for silo in silos], time.monotonic()
        churn(25, options.tenants // 2)
        took = time.monotonic() - began
        with contextlib.suppress(AssertionError):
            cluster.wait(lambda: all(
                threads <= MORE_THREADS and heap <= MORE_HEAP_BYTES for threads, heap in growth()), "all is released")
        grown, catalog = growth(), cluster.read("grid")
        assert all(threads <= MORE_THREADS and heap <= MORE_HEAP_BYTES for threads, heap in grown), (before, grown)
        size = len(json.dumps(catalog, separators=(",", ":")))
        assert len(catalog["deleted"]) <= KEPT_IDS and size <= CATALOG_BYTES, size
        return f"{options.tenants} in {took:.0f} s; threads and heap were {before}, and grew by {grown}; catalog {size}"


def main() -> None:
    parser = suite.arguments(__doc__)
    parser.add_argument("--tenants", type=int, default=2000)
    options = parser.parse_args()
    report = suite.Report("tenant-churn")
    if options.server != "coord":
        print(suite.summary(0, 0, 1))
        sys.exit(0)
    servers.build(HOLDER)
    suite.run_with(tenants.Tenants(servers.silos, count=3), report, options.match, [test_deaf_holder, test_restores])
    suite.run_with(tenants.Tenants(servers.silos, count=1), report, options.match, [test_stuck_folder])
    suite.run_tests(report, options.match, [test_backups, test_upgrade])
    suite.run_tests(report, options.match, [test_churn], options)
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
