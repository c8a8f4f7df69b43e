"""Tests of the samples that also run with an earlier release's sources, and under Wine."""

import collections
import re
import signal
import tempfile
import urllib.error
import urllib.request
from pathlib import Path

from lab import applications, postgres, servers, suite, zkwire
from lab.applications import Sample

SAMPLES = ("OrleansClient", "Workers")
# Release 0.6.0 has a sample of its own for each command of Workers.
FORMER = {"config": "LiveConfiguration", "lead": "LeaderWorker", "lock": "LockWorkers", "queue": "WorkQueue",
          "sql": "FencedSql"}


def worker(command, *arguments):
    if FORMER[command] in Sample.programs:
        return Sample(FORMER[command], *arguments)
    return Sample("Workers", command, *arguments)


def test_leader(address):
    """Workers lead: one leads; after kill -9 the other takes over, after Ctrl-C at once"""
    with worker("lead", address, "ann") as ann:
        ann.await_line("ann: leads")
        with worker("lead", address, "bob") as bob:
            bob.await_line("bob: stands")
            assert not any("leads" in line for line in bob.lines)
            ann.signal(signal.SIGKILL)
            bob.await_line("bob: leads")
            with worker("lead", address, "cid") as cid:
                cid.await_line("cid: stands")
                bob.stop()
                cid.await_line("cid: leads")


def test_live_configuration(address):
    """Workers config: a written znode is in the next answer, and the health check is healthy"""
    port = servers.free_port()

    def get(path):
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{port}{path}", timeout=5) as answer:
                return answer.read().decode()
        except (urllib.error.URLError, OSError):
            return None

    client = zkwire.Client(int(address.rsplit(":", 1)[1]))
    for path in ("/samples", "/samples/config", "/samples/config/Greeting"):
        client.call(zkwire.create(path, b"hello from a znode"))
    with worker("config", "--urls", f"http://127.0.0.1:{port}", f"--Coord:ConnectionString={address}"):
        suite.eventually(lambda: get("/") == "hello from a znode", "the first value")
        client.must(zkwire.put("/samples/config/Greeting", b"changed"))
        suite.eventually(lambda: get("/") == "changed", "the changed value")
        suite.eventually(lambda: get("/health") == "Healthy", "a healthy client")
    client.close()


def test_frozen_holder(address):
    """Workers lock: a holder that was frozen comes too late, and its write is refused by its token"""
    with tempfile.TemporaryDirectory() as folder:
        file = Path(folder) / "store"
        with worker("lock", address, "ann", file, 300) as ann, \
                worker("lock", address, "bob", file, 300) as bob:
            bob.await_line("wrote")
            ann.await_line("wrote")
            held = ann.await_line("holds the lock", len(ann.lines))
            ann.signal(signal.SIGSTOP)
            bob.await_line("wrote", bob.await_line("holds the lock", len(bob.lines)))
            ann.signal(signal.SIGCONT)
            ann.await_line("REFUSED", held)
            ann.await_line("wrote", held)
        check_tokens(file)


def test_sql(address):
    """Workers sql: SQLite refuses the old holder's token, and takes the new one's"""
    with worker("sql", address) as sample:
        sample.await_line(r"^ann, token \d+: REFUSED$")
        sample.await_line(r"^bob, token \d+: wrote 125$")
        sample.await_line("^the balance is 125$")
        assert sample.process.wait(zkwire.DEADLINE) == 0, sample.lines


def test_queue(address):
    """Workers queue: every job is done once, although one of three consumers is killed at its work"""
    jobs = 40
    with worker("queue", address, "produce", jobs) as producer:
        assert producer.process.wait(zkwire.DEADLINE) == 0, producer.lines
    client = zkwire.Client(int(address.rsplit(":", 1)[1]))
    with worker("queue", address, "consume", "a") as a, worker("queue", address, "consume", "b") as b, \
            worker("queue", address, "consume", "c"):
        a.await_line("a: job")
        a.signal(signal.SIGKILL)
        b.await_line("b: job")
        suite.eventually(lambda: len(done(client)) >= jobs, "all jobs to be done")
        assert sorted(done(client)) == sorted(f"job {i}" for i in range(1, jobs + 1))
    client.close()


def done(client):
    client.must(zkwire.sync("/"))
    names = zkwire.read_children(client.must(zkwire.children("/samples/done")))[0]
    return [zkwire.read_data(client.must(zkwire.get(f"/samples/done/{name}")))[0].decode() for name in names]


def check_tokens(file):
    """Of the writes that a store let in the tokens never fall, and no token is two workers'."""
    written = [line.split() for line in file.read_text().splitlines()]
    tokens = [int(token) for token, _ in written]
    assert tokens == sorted(tokens), tokens
    assert len({token for token, _ in written}) == len({tuple(pair) for pair in written})
    return written


def test_store_cluster(redis, *arguments):
    """StoreCluster: a silo keeps its lock when the owner is killed, and the count goes on after all stopped"""
    def start(name):
        return applications.Sample(
            "StoreCluster", f"name={name}", f"redis={redis.connection}", f"address={zkwire.HOST}",
            f"port={ports[name]}", f"urls=http://{zkwire.HOST}:{servers.free_port()}", *arguments)

    def counts(*silos):
        return [int(found[1]) for silo in silos for line in silo.lines if (found := re.match(r"count (\d+)", line))]

    servers.build(servers.program_of("samples/StoreCluster"))
    ports = collections.defaultdict(servers.free_port)
    with start("ann") as ann:
        ann.await_line("^count 3,")
        with start("bob") as bob:
            bob.await_line("^holds its lock")
            ann.signal(signal.SIGKILL)
            killed = len(bob.lines)
            bob.await_line("^count", killed)
            bob.await_line("^tick", killed)
            bob.stop()
    assert not any("LOST" in line for line in bob.lines), bob.lines
    with start("cid") as cid:
        cid.await_line("^count")
        assert min(counts(cid)) > max(counts(ann, bob))


def two_replicas(start):
    """Runs tests/Postgres.Application twice on an empty database, and kills the first."""
    with postgres.Postgres() as database:
        connection = database.connection_string()
        with start(connection) as first:
            first.await_line("^holds the lock")
            first.await_line("^tick")
            with start(connection) as second:
                second.await_line("^started")
                first.await_line("^tick", len(first.lines))
                assert not any(line.startswith("holds") for line in second.lines), second.lines
                first.signal(signal.SIGKILL)
                second.await_line("^tick", second.await_line("^holds the lock"))
