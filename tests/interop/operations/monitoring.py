"""Prometheus: what promtool says of the figures and the rules; alerts that fire in a real one; the board's figures."""

import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from lab import servers, suite, zkwire
from lab.monitoring import BOARD, DEPLOY, Prometheus, figures, promtool

SUITES = [suite.Suite("monitoring", part="operations", minutes=10, short=True)]
NEEDS = ["prometheus", "openssl"]

# The metrics and tags of applications, which no silo has. The manual lists them, with dots.
OF_APPLICATIONS = {name.replace(".", "_") for name in
                   re.findall(r"`(coord\.[a-z_.]+)`", (servers.REPOSITORY / "docs/reference/client.md").read_text())}
# There only with a snapshot, with TLS, or with the replicas in a database.
SOMETIMES = {"coord_snapshot_age_seconds", "coord_certificate_expiry_timestamp_seconds", "coord_storage_answering"}
# What boards and alerts that are made for ZooKeeper ask for.
ASKED = [
    "leader_uptime", "quorum_size", "znode_count", "watch_count", "ephemerals_count", "approximate_data_size",
    "num_alive_connections", "outstanding_requests", "min_latency", "avg_latency", "max_latency",
    "open_file_descriptor_count", "global_sessions", "synced_followers", "uptime", "packets_received", "packets_sent",
    "rate(fsynctime_sum[5m])", "increase(election_time_count[5m])", "leader_unavailable_time_count",
    'readlatency{quantile="0.99"}', 'updatelatency{quantile="0.99"}', "snapshottime_count"]
# Lines of the word `stat` after its clients, which agents read one after the other.
STAT = re.compile(
    r"Zookeeper version: \d+\.\d+\.\d+-.*\nClients:\n(?: /.*\n)*\nLatency min/avg/max: \d+/\d+(?:\.\d+)?/\d+\n"
    r"Received: \d+\nSent: \d+\nConnections: \d+\nOutstanding: \d+\nZxid: 0x[0-9a-f]+\nMode: \w+\n(?:.*\n)*"
    r"Node count: \d+\n")
WORDS = {"by", "le", "kind", "job", "instance", "sum", "max", "min", "count", "rate", "increase", "time", "up", "for", "and"}


def test_rules():
    """promtool accepts the rules, and their tests pass"""
    promtool("check", "rules", str(DEPLOY / "alerts.yml"))
    promtool("test", "rules", str(DEPLOY / "alerts_test.yml"))


def test_first_events():
    """the board shows a process's first lost lock and first run, and a missed scrape does not repeat earlier ones"""
    panels = {panel["id"]: panel for row in BOARD["panels"] for panel in [row, *row.get("panels", [])]}
    losses, runs, mean = (
        panels[number]["targets"][0]["expr"].replace("$__rate_interval", "2m").replace("$namespace", ".*")
        for number in (44, 52, 53))
    # One count a minute. The board is read at the last one. A series that has a first event begins at 1.
    cases = {"first": ("_ _ _ _ _ 1", 1), "first, a scrape ago": ("_ _ _ _ 1 1", 1), "long ago": ("_ 1 1 1 1 1", 0),
             "later": ("1 1 1 1 2 3", 2), "restarted": ("7 7 stale _ _ 1", 1), "missed": ("7 7 stale _ 7 7", 0)}
    tests = []
    for name, (counts, events) in cases.items():
        # Each run takes 3 s.
        seconds = re.sub(r"\d+", lambda count: str(3 * int(count[0])), counts)
        series = {"coord_recipe_losses_total": counts, "coord_job_run_duration_seconds_count": counts,
                  "coord_job_run_duration_seconds_sum": seconds}
        expected = {losses: events, runs: events, **({mean: 3} if events else {})}
        tests.append({
            "name": name, "interval": "1m",
            "input_series": [
                {"series": f'{metric}{{job="shop"}}', "values": values} for metric, values in series.items()],
            "promql_expr_test": [
                {"expr": expression, "eval_time": "5m", "exp_samples": [{"labels": '{job="shop"}', "value": value}]}
                for expression, value in expected.items()]})
    with tempfile.NamedTemporaryFile("w", suffix=".yml") as file:
        json.dump({"tests": tests}, file)
        file.flush()
        promtool("test", "rules", file.name)


def test_ensemble():
    """promtool has nothing against the figures; the board's are there; a lost quorum and a killed member are alerted on"""
    with servers.running(servers.ensemble(3)) as members, Prometheus(members) as prometheus:
        texts = [figures(member) for member in members]
        for text in texts:
            promtool("check", "metrics", text=text)
        names = {name for text in texts for name in re.findall(r"^# TYPE (\w+) ", text, re.M)}
        rules = (DEPLOY / "alerts.yml").read_text()
        checks = set(re.findall(r'^coord_health{check="(\w+)"}', texts[0], re.M))
        alerted = {check for some in re.findall(r'check=~?"([\w|]+)"', rules) for check in some.split("|")}
        # A fault stays a warning until the silo restarts, so its alert looks at the counters.
        # Other alerts use metrics that name the disk or the namespace. A silo that starts is no problem.
        others = {"disk_hung": "coord_disk_hung", "namespace_down": "coord_namespace_",
                  "namespace_degraded": "coord_namespace_"}
        assert all(metric in rules for metric in others.values())
        assert checks - {"faults", "namespaces_starting", "vote_awaited", *others} == alerted, checks ^ alerted
        for panel in BOARD["panels"]:
            for target in panel["targets"]:
                expression = target["expr"].replace("$__rate_interval", "1m").replace("$job", "coord")
                prometheus.query(re.sub(r"\$(instance|namespace|service)", ".*", expression))
                used = set(re.findall(r"\b([a-z]+_[a-z_]+|uptime|fsynctime)\b(?!\()", re.sub(r'"[^"]*"', "", expression)))
                for name in used - SOMETIMES - WORDS - {"histogram_quantile"}:
                    family = re.sub(r"_(bucket|count|sum)$", "", name)
                    is_applications = re.sub(r"_(seconds|total)$", "", family) in OF_APPLICATIONS
                    assert name in names or family in names or is_applications, f"nobody has the board's {name}"
        suite.eventually(lambda: len(prometheus.query("coord_has_leader == 1")) == 3, "Prometheus to see three members")
        for expression in ASKED:
            suite.eventually(lambda: prometheus.query(expression), f"an answer to {expression}")
        assert not prometheus.alerts("firing"), prometheus.alerts("firing")
        members[0].kill()
        suite.eventually(lambda: "CoordMemberDown" in prometheus.alerts("pending"), "the killed member to be noticed")
        members[1].kill()
        suite.eventually(lambda: "CoordNoQuorum" in prometheus.alerts("firing"), "the alert of the lost quorum")


def test_paused_voters():
    """a leader whose voters are paused does not send the operator to voters without a link, of which there are none"""
    with servers.running(servers.ensemble(3)) as members:
        [leader] = [member for member in members if "\ncoord_is_leader 1\n" in figures(member)]
        paused = [member.pid for member in members if member is not leader]
        try:
            for pid in paused:
                os.kill(pid, signal.SIGSTOP)
            suite.eventually(lambda: "no longer leads" in leader.log.read_text(), "the leader to step down")
        finally:
            for pid in paused:
                os.kill(pid, signal.SIGCONT)
        line = next(line for line in leader.log.read_text().splitlines() if "no longer leads" in line)
        assert ("paused or overloaded" if "not linked: none" in line else "that are not linked") in line, line


def test_agents():
    """agents made for ZooKeeper can read the words `stat` and `mntr`"""
    with servers.running([servers.Server("coord")]) as [silo]:
        client = zkwire.Client(silo.port)
        assert STAT.fullmatch(servers.four_letter_word(silo.port, "stat\n")), servers.four_letter_word(silo.port, "stat")
        for line in servers.four_letter_word(silo.port, "mntr\n").splitlines():
            assert re.match(r"zk_\w+\t[\w.-]+", line), line
        client.close()


def test_disk_and_certificate():
    """A disk that is nearly full and a certificate near its end are alerted on"""
    folder = Path(tempfile.mkdtemp(prefix="certificate-"))
    try:
        subprocess.run(
            ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "5", "-subj", "/CN=localhost",
             "-keyout", folder / "key.pem", "-out", folder / "cert.pem"], check=True, capture_output=True)
        settings = [
            f"Coord:ClientTls:Port={servers.free_port()}", f"Coord:ClientTls:Certificate={folder}/cert.pem",
            f"Coord:ClientTls:Key={folder}/key.pem", "Coord:ClientTls:ClientAuth=none",
            "Coord:DiskReserveBytes=1099511627776"]
        with servers.running([servers.Server("coord", settings)]) as [silo], Prometheus([silo]) as prometheus:
            for alert in ("CoordDiskLow", "CoordCertificateEnds"):
                suite.eventually(lambda: alert in prometheus.alerts("firing"), f"the alert {alert}")
            log = silo.log.read_text()
            assert "Orleans.Coord.Replica[360]" in log and "Orleans.Coord.Storage[370]" in log, log
            promtool("check", "metrics", text=figures(silo))
    finally:
        shutil.rmtree(folder)


if __name__ == "__main__":
    options = suite.arguments(__doc__.splitlines()[0]).parse_args()
    report = suite.Report("monitoring")
    suite.run_tests(report, options.match, suite.tests_of(sys.modules[__name__]))
    sys.exit(report.finish())
