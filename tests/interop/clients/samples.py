"""Runs the samples, and checks that they do what their first lines say."""

import signal
import sys
import tempfile
import time
from pathlib import Path

from lab import ensemble, membership, servers, suite, zkwire
from lab.applications import Sample
from lab.scenarios.samples import (SAMPLES, check_tokens, test_frozen_holder, test_leader, test_live_configuration,
                                   test_queue, test_sql)

SUITES = [suite.Suite("samples", part="clients", minutes=20)]


def test_history(group):
    """Workers lock on an ensemble: holders frozen, leaders killed; no late write gets in, by token or by guard"""
    with tempfile.TemporaryDirectory() as folder:
        file = Path(folder) / "store"
        address = ",".join(f"127.0.0.1:{port}" for port in group.ports)
        workers = [Sample("Workers", "lock", address, f"w{i}", file, 50) for i in range(4)]
        try:
            for worker in workers:
                worker.await_line("wrote")
            for _ in range(3):
                frozen = freeze_holder(workers)
                group.kill(group.leader())
                other = next(worker for worker in workers if worker is not frozen)
                other.await_line("wrote", other.await_line("holds the lock", len(other.lines)))
                time.sleep(0.5)
                other.await_line("wrote", other.await_line("holds the lock", len(other.lines)))
                frozen.signal(signal.SIGCONT)
                frozen.await_line("wrote", frozen.await_line("holds the lock", len(frozen.lines)))
                group.wait(group.all_serve, "the killed member to come back")
        finally:
            for worker in workers:
                worker.__exit__()
        written = check_tokens(file)
        guarded = guarded_tokens(group)
        assert guarded == sorted(guarded), guarded
        assert len(set(guarded)) == len(guarded), "two guarded writes under one token"
        refused = sum("REFUSED" in line for worker in workers for line in worker.lines)
    return f"{len(written)} writes by token, {len(guarded)} by guard, {refused} refused"


def freeze_holder(workers):
    """Stops the worker that has just been granted the lock."""
    seen = [len(worker.lines) for worker in workers]
    while True:
        for worker, start in zip(workers, seen):
            if any("holds the lock" in line for line in worker.lines[start:]):
                worker.signal(signal.SIGSTOP)
                return worker
        time.sleep(0.002)


def guarded_tokens(group):
    client = zkwire.Client(group.ports[0])
    client.must(zkwire.sync("/"))
    names = sorted(zkwire.read_children(client.must(zkwire.children("/samples/lock-log")))[0])
    tokens = [int(zkwire.read_data(client.must(zkwire.get(f"/samples/lock-log/{name}")))[0].split()[0])
              for name in names]
    client.close()
    return tokens


def members_and_key(group):
    """What an Orleans client needs to reach `--nodes 3`."""
    ports = (group.data / "peer-ports").read_text().split()
    return ",".join(f"{zkwire.HOST}:{port}" for port in ports), group.data / "ensemble.key"


def test_orleans_client(group):
    """OrleansClient: clients of Orleans alone are configured, see each other and take turns, over the kill of a silo"""
    greeting = "/samples/orleans/greeting"
    cluster = members_and_key(group)
    with Sample("OrleansClient", *cluster, "ann", 50) as ann:
        ann.await_line("ann: the greeting is hello")
        with Sample("OrleansClient", *cluster, "bob", 50) as bob:
            bob.await_line(r"bob: here are ann-\d+, bob-\d+")
            for worker in (ann, bob):
                worker.await_line("has its turn")
            group.kill(group.leader())
            group.wait(group.all_serve, "the killed member to come back")
            client = zkwire.Client(group.ports[0])
            client.must(zkwire.put(greeting, b"still here"))
            client.close()
            for worker in (ann, bob):
                worker.await_line("the greeting is still here")
                worker.await_line("has its turn", len(worker.lines))
            bob.stop()
        ann.stop()


def test_orleans_client_after_pauses(group):
    """OrleansClient: a client works on after Orleans has dropped each silo once"""
    cluster = members_and_key(group)
    with Sample("OrleansClient", *cluster, "eve", 50) as eve:
        for number in range(1, ensemble.MEMBERS + 1):
            eve.await_line("has its turn", len(eve.lines))
            pid = group.pid(number)
            witness = group.ports[number % ensemble.MEMBERS]
            group.signal(number, signal.SIGSTOP)
            group.wait(lambda: membership.status_of(number, witness) == membership.DEAD, "Orleans to drop the silo")
            group.signal(number, signal.SIGCONT)
            group.wait(lambda: membership.status_of(number, witness) == membership.ACTIVE, "the silo to join again")
            assert group.pid(number) == pid
        eve.await_line("has its turn", len(eve.lines))
        eve.stop()


def main():
    options = suite.arguments(__doc__).parse_args()
    report = suite.Report("samples")
    servers.build(*(servers.program_of(f"samples/{sample}") for sample in SAMPLES))
    tests = [test_leader, test_live_configuration, test_frozen_holder, test_sql, test_queue]
    with servers.Server(options.server) as server:
        suite.run_tests(report, options.match, tests, server.address)
    if options.server == "coord":
        with ensemble.Ensemble() as group:
            tests = [test_history, test_orleans_client, test_orleans_client_after_pauses]
            suite.run_tests(report, options.match, tests, group)
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
