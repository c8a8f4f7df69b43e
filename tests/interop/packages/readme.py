"""Follows the README and each quick start word for word, in a new home folder. The application with PostgreSQL also
goes to three hosts and an empty database.

The hosts are network namespaces, so the programs have their default ports, and no setting that the pages do not name.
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

from lab import applications, postgres, servers, sites, suite

SUITES = [suite.Suite("readme", part="packages", minutes=30, alone="long")]
NEEDS = ["iproute2", "nftables", "postgresql"]


def blocks(page):
    return re.findall(r"^```\w*\n(.*?)^```", (servers.REPOSITORY / page).read_text(), re.DOTALL | re.MULTILINE)


README = blocks("README.md")
INSTALL, PROGRAM, RUN = blocks("docs/app/quickstart.md")
# The first lines of each page that uses packages.
PACKAGES = INSTALL.splitlines()[:2]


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
        self.query("CREATE USER shop PASSWORD 'secret'")
        self.query("CREATE DATABASE shop OWNER shop")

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

    def make(self, name, lines, program):
        """Types a page's lines, of which those in PACKAGES are done already, and builds its program."""
        for line in lines.splitlines():
            if line not in PACKAGES:
                self.type(line)
        (self.home / name / "Program.cs").write_text(program)
        # The hosts have no way to a feed.
        self.type(f"dotnet build ~/{name}")


@contextlib.contextmanager
def installed(packs):
    if reason := postgres.missing("coord"):
        raise unittest.SkipTest(reason)
    with sites.Site(["true"]) as site, Database(site.desk) as database, tempfile.TemporaryDirectory() as home:
        site.database, site.reader = database, Reader(Path(home))
        for line in PACKAGES[0 if packs else 1:]:
            site.reader.type(line)
        site.reader.make("Shop", INSTALL, PROGRAM)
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


class Terminal(applications.Process):
    """A line that keeps running on a host, until Ctrl-C."""

    def __init__(self, site, host, line):
        variables = [] if line.startswith("./coord") else site.reader.variables
        super().__init__("nsenter", f"--target={host.pid}", "--net", "--uts", "--mount", f"--wd={host.folder}",
                         "env", *variables, "bash", "-c", f"exec {line}")

    def __exit__(self, *_):
        # A kill would leave the children of `dotnet run` and `coord up --nodes` behind.
        if self.runs:
            self.signal(signal.SIGTERM)
            self.await_end()


def with_coord(host):
    """Gives the host's folder a `./coord`, so that the data are not written into the checkout."""
    script = host.folder / "coord"
    script.write_text(f'#!/bin/sh\nexec "{servers.REPOSITORY}/coord" "$@"\n')
    script.chmod(0o755)
    # The hosts have no way to a feed, so the program is built here.
    for command in ("key", "ls"):
        subprocess.run([script, command, "--help"], check=True, stdout=subprocess.DEVNULL)
    return host


def test_first_program(site):
    """the README's first program has a znode, a lock, an election and a watch"""
    commands, program, install = README[:3]
    site.reader.make("First", install, program)
    host = with_coord(site.hosts[0])
    run = "dotnet run --project $HOME/First"
    with Terminal(site, host, commands.splitlines()[0]) as silo:
        silo.await_line("^ready 127.0.0.1:2181")
        with Terminal(site, host, run) as first:
            first.await_line("^the leader sees hello")
            with Terminal(site, host, run) as second:
                second.await_line("^locked, with fencing token")
                host.run("./coord", "set", "/greeting", "bye")
                first.await_line("^the leader sees bye")
                assert not second.says("leader"), second.lines
                first.signal(signal.SIGTERM)
                second.await_line("^the leader sees bye")
        silo.stop()


def test_fenced_job(site):
    """the README's second program writes its reports in fenced transactions"""
    site.reader.make("Reports", INSTALL.replace("Shop", "Reports"), README[-1])
    site.database.query("CREATE DATABASE reports OWNER shop")
    run = RUN.replace("Shop", "Reports").replace("Database=shop", "Database=reports")
    with Terminal(site, site.desk, run) as shop:
        count = (postgres.PROGRAMS / "psql", "--host=localhost", "--username=coord", "--tuples-only",
                 "--command=SELECT count(*) > 1 FROM report", "reports")
        suite.eventually(lambda: site.desk.run(*count, codes=None).strip() == "t", "two reports")
        shop.stop()


def test_service(site):
    """the service's quick start passes a lock on, and outlives a killed silo"""
    up, look, install, program, run, three, kill = blocks("docs/service/quickstart.md")
    site.reader.make("Locker", install, program)
    host = with_coord(site.hosts[1])
    with Terminal(site, host, up) as silo:
        silo.await_line("^ready 127.0.0.1:2181")
        assert "world" in host.run("bash", "-ec", look)
        with Terminal(site, host, run) as first:
            first.await_line("^held")
            with Terminal(site, host, run) as second:
                suite.eventually(lambda: host.run("./coord", "locks").count("Locker on") == 2, "the second to wait")
                assert not second.says("held"), second.lines
                first.tell("")
                second.await_line("^held")
                second.tell("")
        silo.stop()
    with Terminal(site, host, three) as silos:
        silos.await_line("^ready .*2183")
        assert host.run("bash", "-ec", kill).split()[-1] == "again"
        silos.stop()


def test_orleans(site):
    """the quick start with Orleans keeps its znode and its singleton's state across a restart"""
    install, program, run = blocks("docs/orleans/quickstart.md")[:3]
    host = site.hosts[2]
    site.reader.make("Silo", install, program)
    counts = []
    for version in (1, 2):
        with Terminal(site, host, run) as silo:
            silo.await_line("^count")
            silo.await_line("Now listening")
            assert get(host, "/hello") == f"version {version}"
            silo.stop()
        counts += [int(line.split()[1]) for line in silo.lines if line.startswith("count ")]
    assert counts == sorted(set(counts)), counts


def test_development(site):
    """the quick start gives a lock, a job, a singleton and the dashboard, and a second process needs no setting"""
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

    site.database.query("CREATE DATABASE live")
    tokens = []
    for host in site.hosts:
        start(site, host, "live")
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
        start(site, host, "live")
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
    """if a firewall blocks the port, the processes talk through the database, and say so"""
    a, b, _ = site.hosts
    site.database.query("CREATE DATABASE walled")
    start(site, a, "walled")
    first = pay(a)
    a.run("nft", "-f", "-", text="table inet wall { chain input { type filter hook input priority 0; "
                                 f"ip saddr {b.address} drop; }}; }}\n")
    start(site, b, "walled")
    assert pay(b) > first
    suite.eventually(lambda: said([a, b], "so they talk through the database"), "one of them to say so")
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
