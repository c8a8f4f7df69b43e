"""A current ClickHouse, the one in the npm package chdb, with the server as its Keeper."""

import json
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from lab import servers, suite, tools, zkwire

SUITES = [suite.Suite("clickhouse", part="clients", minutes=20)]

CHDB = "chdb@3.4.0"
CONFIGURATION = """<clickhouse>
    <zookeeper><node><host>{host}</host><port>{port}</port></node>{more}</zookeeper>
    <keeper_map_path_prefix>/maps</keeper_map_path_prefix>
    <logger><level>debug</level><log>{folder}/log</log></logger>
    <send_crash_reports><enabled>false</enabled></send_crash_reports>
</clickhouse>"""


def run(server, statements, more=""):
    """What each statement prints, or `ERROR` and the reason; and ClickHouse's log."""
    with tempfile.TemporaryDirectory(prefix="interop-") as folder:
        config = Path(folder, "config.xml")
        config.write_text(CONFIGURATION.format(host=zkwire.HOST, port=server.port, more=more, folder=folder))
        done = subprocess.run(["node", Path(__file__).with_suffix(".js"), Path(folder, "data"), config],
                              input=json.dumps(statements), capture_output=True, text=True, timeout=zkwire.DEADLINE,
                              env={**os.environ, "NODE_PATH": tools.node_modules(CHDB)})
        assert done.returncode == 0, done.stderr[-3000:]
        return [json.loads(line) for line in done.stdout.splitlines()], Path(folder, "log").read_text()


def children(server, path):
    client = zkwire.Client(server.port)
    names, _ = zkwire.read_children(client.must(zkwire.children(path)))
    client.close()
    return names


def check(server, *steps):
    """Each step is a statement that prints nothing, or a statement and what it prints."""
    steps = [(step, "") if isinstance(step, str) else step for step in steps]
    (*results, version), _ = run(server, [statement for statement, _ in steps] + ["SELECT version()"])
    wrong = [f"{statement}: {got!r}" for (statement, wanted), got in zip(steps, results, strict=True) if got != wanted]
    assert not wrong, "\n".join(wrong)
    return f"{len(steps)} statements, ClickHouse {version}"


def test_keeper_map(server):
    """a KeeperMap table"""
    note = check(
        server,
        "CREATE TABLE m (k String, v UInt32) ENGINE = KeeperMap('/m') PRIMARY KEY k",
        "CREATE TABLE twin (k String, v UInt32) ENGINE = KeeperMap('/m') PRIMARY KEY k",
        "INSERT INTO m VALUES ('a', 1), ('b', 2), ('c', 3)",
        "INSERT INTO m VALUES ('a', 10), ('d', 4)",
        ("SELECT sum(v) FROM twin", "19"),
        ("SELECT v FROM m WHERE k IN ('a', 'missing')", "10"),
        "ALTER TABLE m UPDATE v = v + 1 WHERE k = 'b'",
        "DELETE FROM m WHERE k = 'c'",
        ("SELECT groupArray(v) FROM (SELECT v FROM m ORDER BY k)", "[10,3,4]"),
        "INSERT INTO m SELECT toString(number), 1 FROM numbers(5000)",
        ("SELECT count() FROM twin", "5003"),
        "TRUNCATE TABLE m",
        ("SELECT count() FROM m", "0"),
        "DROP TABLE twin SYNC",
        "DROP TABLE m SYNC")
    assert not children(server, "/maps")
    return note


def test_serial_ids(server):
    """serial ids"""
    return check(server, ("SELECT max(generateSerialID('s')) FROM numbers(5)", "4"),
                 ("SELECT generateSerialID('s')", "5"))


def test_replicated_table(server):
    """replicas of a ReplicatedMergeTree table are created and dropped"""
    # They stay read-only, because chdb has no port for other servers. It cannot exit while one of them is left.
    create = "CREATE TABLE {0} (n UInt32) ENGINE = ReplicatedMergeTree('/tables/r', '{0}') ORDER BY n"
    note = check(server, create.format("one"), create.format("two"), "DROP TABLE one SYNC", "DROP TABLE two SYNC")
    assert not children(server, "/tables")
    return note


def test_flags(server):
    """ClickHouse reads our flags by the names that we mean"""
    _, log = run(server, ["SELECT generateSerialID('flags')"])
    flags = re.findall(r"Keeper feature flag (\w+): enabled", log)
    assert flags == ([] if server.kind == "zookeeper" else [
        "FILTERED_LIST", "MULTI_READ", "CHECK_NOT_EXISTS", "CREATE_IF_NOT_EXISTS", "REMOVE_RECURSIVE", "CHECK_STAT",
        "PERSISTENT_WATCHES", "CREATE_WITH_STATS", "TRY_REMOVE", "LIST_WITH_STAT_AND_DATA", "GET_CHILDREN_RECURSIVE",
        "CREATE_TTL", "CREATE_CONTAINER"]), flags


def test_other_framings(server):
    """for a handshake that only Keeper knows, the log names ClickHouse's settings"""
    tracing, xid, compression = "pass_opentelemetry_tracing_context", "use_xid_64", "use_compression"
    for names in ([compression], [xid], [xid, compression], [tracing, xid], [tracing, xid, compression]):
        more = "".join(f"<{name}>true</{name}>" for name in names)
        (result,), _ = run(server, ["SELECT generateSerialID('framed')"], more)
        # Only from compression does ClickHouse fall back by itself.
        assert result.startswith("ERROR") == (names != [compression]), result
        advice = f"set {' and '.join(names)} to false"
        suite.eventually(lambda: server.kind == "zookeeper" or advice in server.log_tail(), advice)


def main():
    options = suite.arguments(__doc__).parse_args()
    report = suite.Report("clickhouse")
    server = servers.Server(options.server, [servers.WITHOUT_ORLEANS, *options.set], extended_types=True)
    suite.run_with(server, report, options.match, suite.tests_of(sys.modules[__name__]))
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
