"""What an operator does with the Debian package: machines with systemd, and the steps of the documents."""

import contextlib
import json
import re
import subprocess
import sys
import tempfile
import types
from pathlib import Path

from lab import machines, servers, suite
from lab.scenarios import shipping, tls_writer

SUITES = [suite.Suite("production", part="deployment", minutes=60, alone="long")]

SETTINGS = "/etc/orleans-coord/appsettings.json"
DATA = "/var/lib/orleans-coord"
BACKUP = "/srv/shared/backup"
DEADLINE = 180


class Site:
    """The machines, and the desk from which the operator works."""

    def __init__(self, network, package):
        self._network, self.package = network, package
        [self.desk] = self.add("desk.example")

    def add(self, *names):
        """New machines with the package, which starts no service."""
        added = self._network.add(*names)
        for machine in added:
            machine.put(self.package, "/root/coord.deb")
            machine.run("apt-get", "install", "--yes", "/root/coord.deb")
            assert not machine.can("systemctl", "is-active", "coord")
            machine.run("install", "-d", "-o", "coord", BACKUP)
            machine.run("mkdir", "/etc/systemd/system/coord.service.d")
            machine.write("/etc/systemd/system/coord.service.d/override.conf", f"[Service]\nReadWritePaths={BACKUP}\n")
            machine.run("systemctl", "daemon-reload")
        return added

    def issue(self, folder, names):
        self.desk.run("coord", "cert", folder, *names)

    def trust(self, machine, folder="certs"):
        """Brings a machine its certificate."""
        files = ["ca.pem", f"{machine.name}.pem", f"{machine.name}-key.pem"]
        for file in files:
            machine.write(f"/root/{file}", self.desk.run("cat", f"{folder}/{file}"))
        machine.run("install", "-g", "coord", "-m", "0640", *files, "/etc/orleans-coord/")

    def coord(self, group, *words, who="app", codes=(0,)):
        """The output of `coord` in a terminal."""
        return self.desk.run("coord", *words, "--servers", addresses(group), "--ca", "certs/ca.pem", "--cert",
                             f"certs/{who}.pem", "--key", f"certs/{who}-key.pem", codes=codes)

    def serve(self, group):
        """Waits until all silos serve and one of them leads."""
        def well():
            said = self.coord(group, "status", "--json", codes=(0, 1, 3))
            found = json.loads(said[said.index("{"):])["servers"]
            return all(each["answers"] for each in found) and any(
                each.get("role") in ("leader", "standalone") for each in found)

        try:
            suite.eventually(well, "all silos to serve", DEADLINE)
        except AssertionError as failure:
            logs = "\n".join(f"== {machine.name}\n{journal(machine)[-2000:]}" for machine in group)
            raise AssertionError(f"{failure}\n{self.coord(group, 'status', codes=(0, 1, 3))}\n{logs}") from None

    def leader(self):
        [found] = [machine for machine in self.group if "leader" in self.coord([machine], "status", codes=(0, 1))]
        return found

    def application(self, group):
        return tls_writer.writes(self.desk, addresses(group))


def addresses(group):
    return ",".join(f"{machine.name}:2181" for machine in group)


def journal(machine):
    return machine.run("journalctl", "--unit=coord", "--output=cat", "--no-pager")


def settings(machine, members, **more):
    """The settings of docs/service/deployment.md for one machine."""
    page = (servers.REPOSITORY / "docs/service/deployment.md").read_text()
    told = json.loads(re.search("```json\n(.*?)```", page, re.DOTALL)[1].replace("a.example", machine.name))
    told["Coord"].update(Cluster=",".join(f"{number}={member.name}" for number, member in members.items()), **more)
    told["Coord"]["Backup"] = {"To": BACKUP, "IntervalMs": 500}
    # The machines' files are in memory, and further machines come later.
    told["Coord"]["TemporaryData"] = True
    told["Coord"]["PeerTls"]["Names"] = "*.example"
    machine.write(SETTINGS, json.dumps(told))


def start(group):
    """Enables the service everywhere at once: each silo waits for the others."""
    processes = [machine.start("systemctl", "enable", "--now", "coord", stdin=subprocess.DEVNULL,
                               stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) for machine in group]
    for machine, process in zip(group, processes):
        said = process.communicate(timeout=DEADLINE)[0]
        assert process.returncode == 0, f"{machine.name}: {said}\n{journal(machine)[-3000:]}"


def test_begin(site):
    """three new machines become an ensemble with TLS everywhere and no plain port"""
    site.group = site.add("a.example", "b.example", "c.example")
    site.issue("certs", [machine.name for machine in site.group])
    site.issue("certs", ["--client", "app", "admin"])
    site.members = dict(enumerate(site.group, 1))
    for machine in site.group:
        site.trust(machine)
        settings(machine, site.members)
    start(site.group)
    site.serve(site.group)
    for machine in site.group:
        ports = set(re.findall(r":(\d+)\s", machine.run("ss", "-Htln")))
        assert ports == {"2181", "2888", "8080", "11111", "30000"}, ports
        said = site.desk.run("coord", "ls", "/", "--servers", f"{machine.name}:2181", "--timeout", "3s", codes=(3,))
        assert "without TLS" in journal(machine), said
    machine = site.group[0]
    assert machine.run("ps", "-o", "user=", "-C", "Orleans.Coord.S").split() == ["coord"]
    pid = machine.run("systemctl", "show", "--property=MainPID", "--value", "coord").strip()
    root = next(line for line in machine.run("cat", f"/proc/{pid}/mounts").splitlines() if line.split()[1] == "/")
    assert root.split()[3].startswith("ro"), root
    machine.run("coord", "snapshot", "save", "monday.snap", "--admin", f"{machine.name}:8080", "--ca",
                "/etc/orleans-coord/ca.pem", "--token-file", f"{DATA}/admin-token")
    said = site.coord(site.group, "member", "list")
    assert said.count("follower") == 2 and said.count("leader") == 1, said
    site.coord(site.group, "sessions")


def test_renew(site):
    """the authority and all certificates are replaced while an application writes"""
    site.issue("next", [machine.name for machine in site.group])
    site.issue("next", ["--client", "app", "admin"])
    site.desk.shell("cat certs/ca.pem next/ca.pem >both.pem")
    with site.application(site.group) as goes_on:
        for step in ("cp both.pem certs/ca.pem", "cp next/* certs && cp both.pem certs/ca.pem", "cp next/ca.pem certs"):
            site.desk.shell(step)
            for machine in site.group:
                before = journal(machine).count("were read again")
                site.trust(machine)
                suite.eventually(lambda: journal(machine).count("were read again") > before,
                                 f"{machine.name} to read its certificate: {step}", DEADLINE)
            goes_on()
        # Certificates of the old authority are refused now.
        site.serve(site.group)


def test_upgrade(site):
    """the package is upgraded on one machine after the other while an application writes"""
    with tempfile.TemporaryDirectory(prefix="coord-", dir="/var/tmp") as folder:
        later = shipping.repacked(site.package, Path(folder), "99.0")
        with site.application(site.group) as goes_on:
            for machine in sorted(site.group, key=lambda machine: machine is site.leader()):
                machine.put(later, "/root/later.deb")
                machine.run("apt-get", "install", "--yes", "/root/later.deb")
                assert "99.0" in machine.run("dpkg-query", "--show", "orleans-coord")
                site.serve(site.group)
                goes_on()


def test_restore(site):
    """a subtree is deleted, and a new ensemble begins from the backup at the moment before"""
    site.coord(site.group, "create", "/config/db", "right", "-p")
    moment = site.desk.run("date", "--utc", "+%FT%T.%3NZ").strip()
    site.coord(site.group, "rm", "-r", "/config", "--yes")
    deleted = site.desk.run("date", "--utc", "+%FT%T.%3NZ").strip()

    def backup_ends():
        # If the first leader was replaced at once, it may have left a short line of its own.
        return re.findall(" to ([^,]*),", site.desk.run("coord", "backup", "list", "--from", BACKUP))
    with site.application(site.group):
        suite.eventually(lambda: max(backup_ends()) > deleted, "the deletion to be in the backup", DEADLINE)
    group = site.add("d.example", "e.example", "f.example")
    folders = [f"/srv/shared/new/{number}" for number in (1, 2, 3)]
    said = site.desk.run("coord", "backup", "restore", "--from", BACKUP, "--to-time", moment, "--voters", "1,2,3",
                         *(word for folder in folders for word in ("--data", folder)))
    site.issue("certs", [machine.name for machine in group])
    for number, machine in enumerate(group, 1):
        site.trust(machine)
        machine.run("cp", "-r", f"/srv/shared/new/{number}/.", DATA)
        settings(machine, dict(enumerate(group, 1)))
    start(group)
    site.serve(group)
    assert site.coord(group, "get", "/config/db", "--raw") == "right", said
    for machine in group:
        machine.destroy()


def test_majority_lost(site):
    """two of three machines are lost for good; the third begins a new group, which grows, and an old member is no part"""
    with site.application(site.group):
        pass
    count = len(site.coord(site.group, "ls", "/app").split())
    first, second, survivor = site.group
    first.cut_power()
    second.cut_power()
    # What happened, as docs/service/monitoring.md finds it out; and a look at the tree, which needs no quorum.
    suite.eventually(lambda: "[304]" in survivor.shell("journalctl -u coord --since -1h -p warning"),
                     "the log to tell of the lost quorum", DEADLINE)
    said = survivor.shell(r"journalctl -u coord --since -1h --grep '\[3[0-9][0-9]\]'")
    assert "[300]" in said or "[301]" in said, said
    assert len(site.coord([survivor], "ls", "/app").split()) >= count
    survivor.run("systemctl", "stop", "coord")
    words = ["coord", "recover", "--force-new-group", "--data", DATA, "--to", f"{DATA}.new"]
    said = survivor.run(*words, codes=(2,))
    assert "nothing was written" in said, said
    survivor.run(*words, "--yes")
    survivor.shell(f"mv {DATA} {DATA}.old && mv {DATA}.new {DATA}")
    planned = {3: survivor.name, 4: "g.example", 5: "h.example"}
    listed = {number: types.SimpleNamespace(name=name) for number, name in planned.items()}
    settings(survivor, listed)
    start([survivor])
    members = {3: survivor}
    for number, name in ((4, "g.example"), (5, "h.example")):
        [machine] = site.add(name)
        members[number] = machine
        site.issue("certs", [name])
        site.trust(machine)
        settings(machine, listed)
        start([machine])
    group = list(members.values())
    site.serve(group)
    assert len(site.coord(group, "ls", "/app").split()) >= count
    first.boot()
    suite.eventually(lambda: "was removed" in journal(first), "the old member to be told", DEADLINE)
    site.coord([first], "ls", "/", "--timeout", "3s", codes=(3,))
    with site.application(group):
        pass


@contextlib.contextmanager
def begin():
    machines.need()
    package = shipping.debian_package()
    with machines.Network() as network:
        yield Site(network, package)


if __name__ == "__main__":
    machines.contain()
    options = suite.arguments(__doc__).parse_args()
    report = suite.Report("production")
    suite.run_with(begin(), report, options.match, suite.tests_of(sys.modules[__name__]))
    sys.exit(report.finish())
