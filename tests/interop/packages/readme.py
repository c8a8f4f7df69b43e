"""Follows the README word for word, in a new home folder, and takes its program to three hosts and an empty database.

The hosts are network namespaces, so the program has its default ports, and no setting but its connection string.
"""

import contextlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from lab import postgres, servers, sites, suite

SUITES = [suite.Suite("readme", part="packages", minutes=30, alone="long")]
NEEDS = ["iproute2", "nftables", "postgresql"]

README = (servers.REPOSITORY / "README.md").read_text()
PROGRAM, INSTALL, RUN = re.findall(r"^```\w*\n(.*?)^```", README, re.DOTALL | re.MULTILINE)[:3]


class Database(postgres.Postgres):
    """At the desk, on PostgreSQL's usual port, and open to the site."""

    def __init__(self, desk):
        self._desk = desk

    def start(self):
        with open(self.folder / "data/pg_hba.conf", "a") as access:
            access.write("host all all 10.9.0.0/24 trust\n")
        self._run("pg_ctl", "start", "--wait", f"--log={self.folder}/log",
                  f"--options=-k {self.folder} -c listen_addresses=*")
        self.query("CREATE USER postgres SUPERUSER")

    def query(self, text):
        self._desk.run(postgres.PROGRAMS / "psql", "--host=localhost", "--username=coord", f"--command={text}",
                       "postgres")

    def _run(self, program, *options):
        self._desk.run("runuser", "--user=postgres", "--", "env", f"--chdir={self.folder}", postgres.PROGRAMS / program,
                       f"--pgdata={self.folder}/data", *options)


class Reader:
    """Somebody with the repository, and a home folder that has only this machine's sources of packages."""

    def __init__(self, home):
        self.home = home
        settings = Path(".nuget/NuGet/NuGet.Config")
        if (Path.home() / settings).exists():
            (home / settings).parent.mkdir(parents=True)
            shutil.copy(Path.home() / settings, home / settings)
        self.variables = [f"HOME={home}", f"DOTNET_CLI_HOME={home}", f"NUGET_PACKAGES={home}/restored",
                          f"RestoreFallbackFolders={Path.home()}/.nuget/packages", "DOTNET_CLI_TELEMETRY_OPTOUT=1",
                          "MSBUILDDISABLENODEREUSE=1", "UseSharedCompilation=false"]

    def type(self, line):
        # The repository itself is built with the machine's own folder of packages, as all other suites build it.
        variables = [] if line.startswith("./coord") else self.variables
        done = subprocess.run(["env", *variables, "bash", "-c", line], cwd=servers.REPOSITORY, text=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        assert done.returncode == 0, f"{line}\n{done.stdout[-3000:]}"


@contextlib.contextmanager
def installed(packs):
    if reason := postgres.missing("coord"):
        raise unittest.SkipTest(reason)
    with sites.Site(["true"]) as site, Database(site.desk) as database, tempfile.TemporaryDirectory() as home:
        site.database, site.reader = database, Reader(Path(home))
        for line in INSTALL.splitlines()[0 if packs else 1:]:
            site.reader.type(line)
        (site.reader.home / "Shop/Program.cs").write_text(PROGRAM)
        site.reader.type("dotnet publish ~/Shop -o ~/published")
        try:
            yield site
        finally:
            for host in site.everyone:
                host.down(signal.SIGKILL)


def get(host, path, port=5001):
    return host.run("curl", "--silent", "--noproxy", "*", "--max-time", "20", f"http://localhost:{port}{path}",
                    codes=None)


def pay(host, port=5001):
    """Waits until the replica grants a lock, and returns its token."""
    answers = []
    suite.eventually(lambda: answers.append(get(host, "/pay/7", port)) or answers[-1].startswith("paid under token "),
                     f"a lock at {host.name}")
    return int(answers[-1].split()[-1])


def said(hosts, pattern):
    return [found for host in hosts for found in re.findall(pattern, host.said())]


def test_development(site):
    """the README's lines give a lock, a job, a singleton and the dashboard, and a second replica needs no setting"""
    desk = site.desk
    second = RUN.replace("5001", "5002").replace("dotnet run", "dotnet run --no-build")
    # `dotnet run` passes SIGTERM on to the program.
    desk.launch("env", *site.reader.variables, "bash", "-c", f"exec {RUN}")
    try:
        first = pay(desk)
        running = desk.silo
        desk.launch("env", *site.reader.variables, "bash", "-c", f"exec {second}")
        try:
            assert pay(desk, 5002) > first
            suite.eventually(lambda: said([desk], "report for") and said([desk], "importing under"), "the work")
            assert len(said([desk], "importing under")) == 1 and "<html" in get(desk, "/coord/")
        finally:
            desk.down()
            desk.silo = running
    finally:
        desk.down()
    assert not said([desk], r"(?m)^(?:fail|crit): .*"), desk.said()


def start(site, host, database):
    host.launch("dotnet", site.reader.home / "published/Shop.dll", "--urls", "http://localhost:5001",
                "--ConnectionStrings:db", f"Host=desk;Username=postgres;Database={database}")


def test_production(site):
    """three replicas start at once on an empty database; one is killed, and the others are deployed"""
    def imports():
        return sorted(map(int, said(site.hosts, r"importing under token (\d+)")))

    def importer():
        return next(host for host in site.hosts if f"importing under token {imports()[-1]}" in host.said())

    def go_on(hosts):
        reports = len(said(site.hosts, "report for"))
        tokens.extend(pay(host) for host in hosts)
        suite.eventually(lambda: len(said(site.hosts, "report for")) > reports, "a further report")

    site.database.query("CREATE DATABASE shop")
    tokens = []
    for host in site.hosts:
        start(site, host, "shop")
    go_on(site.hosts)
    suite.eventually(imports, "the singleton")
    assert len(imports()) == 1 and "Development" in get(site.hosts[0], "/coord/")
    assert all(f"reach this one at {host.address}:11111" in host.said() for host in site.hosts)

    killed = importer()
    killed.down(signal.SIGKILL)
    others = [host for host in site.hosts if host is not killed]
    suite.eventually(lambda: len(imports()) == 2 and importer() in others, "the singleton to move")
    go_on(others)
    for host in others:
        host.down()
        start(site, host, "shop")
        go_on(others)
    suite.eventually(lambda: len(imports()) > 2, "the singleton to outlive the deployment")

    assert tokens == sorted(set(tokens)), tokens
    # A run whose replica is killed before it is recorded is repeated, so the killed replica's last one is left out.
    reports = said(others, "report for (.*)") + said([killed], "report for (.*)")[:-1]
    assert len(reports) == len(set(reports)), reports
    for host in others:
        host.down()
    return f"{len(tokens)} locks, {len(reports)} reports, {len(imports())} terms of the singleton"


def test_firewall(site):
    """if a firewall blocks the port, both replicas name the other's address, and the start goes on when it opens"""
    a, b, _ = site.hosts
    site.database.query("CREATE DATABASE walled")
    start(site, a, "walled")
    pay(a)
    a.run("nft", "-f", "-", text="table inet wall { chain input { type filter hook input priority 0; "
                                 f"ip saddr {b.address} drop; }}; }}\n")
    start(site, b, "walled")
    for one, other in ((a, b), (b, a)):
        warning = f"cannot connect to the replica on {other.name} at {other.address}:11111"
        suite.eventually(lambda: warning in one.said(), f"{one.name} to name {other.name}")
    # After three missed probes, Orleans votes against a silo.
    suite.eventually(lambda: "consecutive failed probes is 6" in a.said(), "a to miss b for long")
    pay(a)
    a.run("nft", "delete", "table", "inet", "wall")
    pay(b)


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--packed", action="store_true", help="leave out `./coord pack`, and use the last packages")
    options = parser.parse_args()
    report = suite.Report("readme")
    suite.run_with(installed(not options.packed), report, options.match, suite.tests_of(sys.modules[__name__]))
    report.finish()
    sys.exit(1 if report.failed else 0)


if __name__ == "__main__":
    main()
