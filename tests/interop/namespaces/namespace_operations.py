"""Operating namespaces, on five silos: every command, restore, import, recovery, metrics and the dashboard's map."""

import contextlib
import json
import logging
import re
import socket
import subprocess
import sys
import tarfile
import tempfile
import types
from pathlib import Path
from urllib.error import HTTPError
from urllib.request import Request, urlopen

from lab import clusters, monitoring, servers, suite, zkwire
from lab.browser import Browser
from lab.scenarios import dashboard, imports

SUITES = [suite.Suite("namespace-operations", part="cluster", minutes=40)]
NEEDS = ["zookeeper", "python3-kazoo", "prometheus", "chromium"]

SUPER = "super:test"
SCREENS = [("light", (1400, 1000), False), ("dark", (1400, 1000), True), ("phone", (390, 844), False)]
TOKEN = "the-token-of-all-five-silos"


class Grid(clusters.Cluster):
    """Five silos with backups and one admin token. None is healed, so a test sees what a lost one leaves behind."""

    def __init__(self, folder):
        self.folder, self.backups, self.token = folder, folder / "backups", folder / "token"
        self.backups.mkdir()
        self.token.write_text(TOKEN)
        super().__init__(
            5, [f"Coord:Backup:To={self.backups}", "Coord:Backup:IntervalMs=1000", "Coord:Dashboard=true",
                f"Coord:AdminTokenFile={self.token}", "Coord:AdminSnapshotIntervalMs=0", "Coord:ExtendedTypes=true",
                f"Coord:HealAfterMs={24 * 3600_000}"],
            super_digest=imports.SUPER)
        self.login = ["--auth", SUPER]

    def admin(self, silo):
        return ["--admin", f"{zkwire.HOST}:{self.silos[silo].admin_port}", "--token-file", self.token]

    def http(self, silo, path, token=TOKEN, body=None):
        """The status and the body of the admin port's answer."""
        request = Request(f"http://{zkwire.HOST}:{self.silos[silo].admin_port}{path}", body,
                          {"Authorization": f"Bearer {token}"} if token else {})
        try:
            with urlopen(request, timeout=zkwire.DEADLINE) as answer:
                return answer.status, answer.read().decode()
        except HTTPError as error:
            return error.code, error.read().decode()

    def space(self, name):
        return next((space for space in self.read("grid")["namespaces"] if space["name"] == name), None)

    def leader(self, name):
        """The silo whose member leads; None if none does."""
        wanted = self.space(name)["id"]
        return next((silo["id"] for silo in self.read("grid-status")["silos"] for member in silo["members"]
                     if (member["space"], member["state"]) == (wanted, "Leader")), None)

    def new(self, name):
        """The options of a namespace that a restore makes."""
        self.ports[name] = servers.free_port(len(self.silos))
        return ["--namespace", name, "--port", self.ports[name]]

    def write(self, name, *requests):
        """Returns the zxid of the last write."""
        with contextlib.closing(self.client(name)) as client:
            for request in requests:
                client.must(request)
            return client.last_zxid

    def data(self, name, path):
        with contextlib.closing(self.client(name)) as client:
            client.must(zkwire.sync("/"))
            return zkwire.read_data(client.must(zkwire.get(path)))[0]

    def await_backup(self, name, zxid):
        pieces = f"namespaces/{name}-*/*/*.log"
        self.wait(lambda: any(int(file.name.split("-")[-3], 16) >= zxid for file in self.backups.glob(pieces)),
                  "the backup has the write")

    def state(self):
        """What a refused command must leave as it is."""
        folders = [path for silo in self.silos.values() for path in silo.data.glob("namespaces/*")]
        return self.read("grid"), sorted(folders)


@contextlib.contextmanager
def five_silos():
    with tempfile.TemporaryDirectory(prefix="interop-") as folder, Grid(Path(folder)) as grid:
        grid.create("orders")
        yield grid


def test_commands(grid):
    """each command acts on the namespace, or says what to use instead"""
    def coord(*words, **options):
        return grid.coord(*words, "--namespace", "orders", **options)

    holder = grid.client("orders")
    holder.must(zkwire.create("/lock"))
    holder.must(zkwire.create("/lock/write-", b"the holder", zkwire.EPHEMERAL | zkwire.SEQUENTIAL))
    assert "the holder" in coord("locks")
    # Two of the five silos have no member, and answer for another silo's.
    shown = json.loads(coord("status", "--json"))["servers"]
    assert sorted(server["role"] for server in shown) == ["follower", "follower", "leader"], shown
    assert [one["silo"] for one in json.loads(coord("member", "list", "--json"))["namespaces"][0]["members"]] \
        == [one["silo"] for one in grid.members("orders")]
    assert "coord namespace move orders" in coord("member", "remove", 2, code=2)
    assert "Remove --namespace" in coord("drain", 2, code=2)

    home = grid.homes("orders")[0]
    coord("support", grid.folder / "support.tar.gz", *grid.admin(home))
    with tarfile.open(grid.folder / "support.tar.gz") as archive:
        files = {Path(entry.name).name: archive.extractfile(entry).read().decode() for entry in archive}
    assert "orders" in files["catalog.json"] and "\nephemerals_count 1\n" in files["metrics.txt"], files["metrics.txt"]

    session = hex(holder.session[0])
    assert session in coord("sessions")
    assert "No member of namespace orders" in coord(
        "sessions", session, "--end", "--yes", *grid.admin(grid.stranger("orders")), code=1)
    coord("sessions", session, "--end", "--yes", *grid.admin(home))
    grid.wait(lambda: "the holder" not in coord("locks"), "the lock is free")
    holder.abort()

    shell = subprocess.run(
        ["./coord", "shell", "--servers", grid.silos[1].address, "--timeout", "60s"], cwd=servers.REPOSITORY,
        input="create /by-shell inside --namespace orders\nls /\n", capture_output=True, text=True, timeout=900)
    assert grid.data("orders", "/by-shell") == b"inside" and "by-shell" not in grid.coord("ls", "/"), shell


def test_access(grid):
    """a member's admin routes ask what the silo's own ask"""
    home = grid.homes("orders")[0]
    assert grid.http(home, "/namespaces/orders/readyz", token=None)[0] == 200
    for path in ("/namespaces", "/namespaces/orders/commands/snapshot", "/namespaces/orders/dashboard/api/overview"):
        assert [grid.http(home, path, token)[0] for token in (None, "a-wrong-token-of-somebody")] == [401, 401], path
    for path in ("/namespaces/orders/commands/restore", "/namespaces/new/seed?above_zxid=0&memory_bytes=402653184"):
        assert grid.http(home, path, token=None, body=b"anything")[0] == 401, path
    assert grid.http(home, "/namespaces/none/commands/restore", body=b"anything")[0] == 404


def test_in_place(grid):
    """a namespace that serves goes back to a snapshot, and to any point of its backup; its zxids go on"""
    grid.write("orders", zkwire.create("/price", b"1"))
    saved = grid.folder / "orders.snap"
    grid.coord("snapshot", "save", saved, "--namespace", "orders", *grid.admin(grid.leader("orders")))
    grid.write("orders", zkwire.put("/price", b"2"))
    damage = grid.write("orders", zkwire.put("/price", b"damaged"))
    grid.await_backup("orders", damage)
    assert "zxid" in imports.run("backup", "list", "--from", grid.backups, "--namespace", "orders")
    before = grid.space("orders")

    restore = ["backup", "restore", "--from", grid.backups, "--before-zxid", hex(damage), "--namespace", "orders"]
    assert "Only the leader" in grid.coord(*restore, "--yes", *grid.admin(grid.stranger("orders")), code=1)
    assert "--yes" in grid.coord(*restore, *grid.admin(grid.leader("orders")), code=1)
    assert grid.data("orders", "/price") == b"damaged"
    grid.coord(*restore, "--yes", *grid.admin(grid.leader("orders")))
    assert grid.data("orders", "/price") == b"2"

    grid.coord("snapshot", "restore", saved, "--yes", "--namespace", "orders", *grid.admin(grid.leader("orders")))
    assert grid.data("orders", "/price") == b"1"
    assert grid.write("orders", zkwire.create("/later")) > damage and grid.space("orders") == before


def test_copy(grid):
    """a backup becomes a new namespace with three members, above all its zxids"""
    zxid = grid.write("orders", zkwire.create("/copied", b"this"))
    grid.await_backup("orders", zxid)
    grid.coord("backup", "restore", "--from", grid.backups, "--from-namespace", "orders", *grid.new("copy"), "--yes",
               *grid.admin(5))
    assert len(grid.homes("copy")) == 3 and 5 in grid.homes("copy")
    for silo in grid.homes("copy"):
        with contextlib.closing(grid.client("copy", silo, last_zxid=zxid)) as client:
            assert zkwire.read_data(client.must(zkwire.get("/copied")))[0] == b"this"


def test_import(grid):
    """a live ZooKeeper and its data directory become namespaces, to the stat; export takes one back"""
    def into(name, *options, **more):
        return imports.run("import", *map(str, [
            *options, *grid.new(name), "--servers", grid.silos[1].address, "--timeout", "60s",
            "--to-auth", SUPER, *grid.admin(4)]), **more)

    def compare(name):
        imports.compare(source, types.SimpleNamespace(port=grid.port(name, grid.homes(name)[0])))

    with servers.Server("zookeeper", super_digest=imports.SUPER, extended_types=True) as zookeeper:
        source = imports.Source(zookeeper)
        into("live", "--from", zookeeper.address, "--auth", "digest:super:test")
        compare("live")
        source.close()
        # The end of its session has changed the parent of its ephemeral znodes.
        source.znodes = imports.read_all(zookeeper.port)
        zookeeper.stop()
        into("files", "--from-data", zookeeper.data)
        compare("files")
        assert "namespace files exists" in into("files", "--from-data", zookeeper.data, expect=1)
        zookeeper.start()
        grid.write("orders", zkwire.create("/exported", b"of orders"))
        imports.run("export", "--from", grid.silos[1].address, "--namespace", "orders", "--subtree", "/exported",
                    "--to", zookeeper.address)
        assert imports.read_all(zookeeper.port, top="/exported")["/exported"][0] == b"of orders"


def test_failures(grid):
    """a restore that is refused, damaged or cut off changes nothing"""
    saved = grid.folder / "whole.snap"
    grid.coord("snapshot", "save", saved, "--namespace", "orders", *grid.admin(grid.leader("orders")))
    whole, damaged = saved.read_bytes(), grid.folder / "damaged.snap"
    damaged.write_bytes(whole[:len(whole) // 2] + bytes(8) + whole[len(whole) // 2 + 9:])
    before = grid.state()
    for file, options, cause in [
        (damaged, ["--namespace", "new"], "cannot be restored"),
        (saved, ["--namespace", "Bad"], "cannot be a name"),
        (saved, ["--namespace", "new", "--members", 7], "Too few silos"),
        (saved, ["--namespace", "orders", "--force-new-group"], "needs no new group"),
    ]:
        said = grid.coord("snapshot", "restore", file, "--yes", *options, *grid.admin(1), code=1)
        assert cause in said, said
    with socket.create_connection((zkwire.HOST, grid.silos[1].admin_port)) as upload:
        upload.sendall(
            f"POST /namespaces/new/seed?above_zxid=0&memory_bytes={384 << 20} HTTP/1.1\r\nHost: localhost\r\n"
            f"Authorization: Bearer {TOKEN}\r\nContent-Length: {len(whole)}\r\n\r\n".encode() + whole[:100])
        grid.wait(lambda: grid.state() != before, "the upload has begun")
    grid.wait(lambda: grid.state() == before, "nothing is left of it")


def test_default_tree(grid):
    """a restore of the default tree leaves the namespaces as they are, even those that are newer"""
    def root_leader():
        return next(number for number in grid.living if "\ncoord_is_leader 1\n" in grid.http(number, "/metrics")[1])

    saved = grid.folder / "root.snap"
    grid.coord("snapshot", "save", saved, *grid.admin(root_leader()))
    grid.create("newer")
    grid.coord("namespace", "move", "orders", grid.homes("orders")[0], grid.stranger("orders"))
    grid.coord("create", "/too-late")
    holder, catalog = grid.client("newer"), grid.read("grid")
    grid.coord("snapshot", "restore", saved, "--yes", *grid.admin(root_leader()))
    assert "too-late" not in grid.coord("ls", "/") and grid.read("grid") == catalog
    # The planner goes on from there, so each silo has read the catalog since.
    grid.create("newest")
    grid.wait(grid.is_whole, "all namespaces have three members")
    holder.must(zkwire.create("/same-session"))
    holder.close()


def test_metrics(grid):
    """the metrics say what each member does, and promtool, the rules and the board agree with them"""
    def values(key):
        pattern = re.compile(rf'^coord_namespace_{key}{{name="orders"}} (\S+)$', re.M)
        return {silo: float(found[1]) for silo in grid.living
                if (found := pattern.search(grid.http(silo, "/metrics")[1]))}

    homes, znodes = grid.homes("orders"), max(values("znodes").values())
    with contextlib.closing(grid.client("orders", homes[0])) as client:
        client.must(zkwire.create("/measured", bytes(500_000)))
        grid.wait(lambda: min(values("applied_zxid").values()) >= client.last_zxid, "all members show the write")
        assert values("connections")[homes[0]] >= 1
    assert values("znodes") == dict.fromkeys(homes, znodes + 1) and min(values("tree_bytes").values()) > 500_000
    assert values("size") == dict.fromkeys(grid.living, 3)
    assert (values("serving"), values("full")) == (dict.fromkeys(homes, 1), dict.fromkeys(homes, 0))
    grid.wait(lambda: values("leader") == {silo: silo == grid.leader("orders") for silo in homes}, "one leads")
    assert sorted(values("backup_overdue_seconds")) == homes

    text = grid.http(homes[0], "/metrics")[1]
    monitoring.promtool("check", "metrics", text=text)
    asked = (monitoring.DEPLOY / "alerts.yml").read_text() + json.dumps(monitoring.BOARD)
    assert set(re.findall(r"coord_namespace_\w+", asked)) <= set(re.findall(r"^# TYPE (\w+) ", text, re.M))
    with monitoring.Prometheus(grid.silos.values()) as prometheus:
        for panel in next(row for row in monitoring.BOARD["panels"] if row["title"] == "Namespaces")["panels"]:
            expression = panel["targets"][0]["expr"].replace("$__rate_interval", "1m").replace("$job", "coord")
            suite.eventually(lambda: prometheus.query(re.sub(r"\$\w+", ".*", expression)), panel["title"])
        assert not [alert for alert in prometheus.alerts("firing") if "Namespace" in alert]


def row(name):
    return f"document.querySelector('.map tr[data-name={name}]')"


def test_map(grid):
    """the map shows members, leaders, a move and a dead silo, and leads to a namespace's own dashboard"""
    axe, home = dashboard.Axe(), grid.homes("orders")[0]
    dead = next(silo for silo in grid.homes("orders") if silo not in (1, home))
    with Browser(1400, 1000) as page:
        dashboard.Group.log_in(page, grid.silos[home], secret=TOKEN)
        dashboard.click(page, "Namespaces")
        page.wait_for("document.querySelector('.fine') && !!" + row("orders"), "a calm map")
        cells = page.run(f"[...{row('orders')}.querySelectorAll('td')].map((cell) => cell.innerText.trim() !== '')")
        assert cells == [silo in grid.homes("orders") for silo in grid.silos], cells
        page.wait_for(f"{row('orders')}.querySelectorAll('.mark.leader').length === 1", "its leader")
        dashboard.picture(page, "map-calm")
        dashboard.click(page, "orders")
        page.wait_for("document.getElementById('inside')?.innerText === 'orders'", "the namespace's page")
        grid.write("orders", zkwire.create("/on-the-page", b"of orders"))
        dashboard.show(page, "#tree=%2Fon-the-page", "of orders")
        dashboard.picture(page, "map-inside")
        assert page.complaints == [], page.complaints

    # The move waits, because a file is in the place of the new member's folder.
    space, target = grid.space("orders"), grid.stranger("orders")
    obstacle = grid.silos[target].data / "namespaces" / f"orders-{space['id']:x}-{space['nextMember']}"
    obstacle.parent.mkdir(exist_ok=True)
    obstacle.touch()
    grid.coord("namespace", "move", "orders", home, target, "--wait", "1ms", code=1)
    grid.silos[dead].kill()
    try:
        for name, size, dark in SCREENS:
            with Browser(*size) as page:
                if dark:
                    page.dark()
                dashboard.Group.log_in(page, grid.silos[home], secret=TOKEN)
                dashboard.show(page, "#namespaces", f"Silo {dead} does not answer")
                assert f"moves from silo {home} to silo {target}" in page.run(f"{row('orders')}.innerText"), page.text()
                dashboard.fits(page)
                dashboard.picture(page, f"map-{name}")
                axe.look(page, f"the map, {name}")
        with dashboard.beside([grid.silos[silo] for silo in grid.living], "--namespace", "orders") as page:
            page.wait_for("!!document.querySelector('.status h2')", "the overview")
            dashboard.show(page, "#tree=%2Fon-the-page", "of orders")
            dashboard.show(page, "#namespaces", f"Silo {dead} does not answer")
            assert page.run("document.getElementById('inside').innerText") == "orders"
    finally:
        obstacle.unlink()
        grid.start(dead)
        grid.wait(grid.is_whole, "the move ends")


def test_lost_majority(grid):
    """after a majority is lost for good, a survivor or the backup gives a new group; the old one never returns"""
    names = [space["name"] for space in grid.read("grid")["namespaces"]]
    lost = [silo for silo in grid.homes("orders") if silo != 1][:2]
    [survivor] = set(grid.homes("orders")) - set(lost)
    for name in set(names) - {"orders"}:
        grid.coord("namespace", "delete", name, "--yes")
    old, zxid = grid.space("orders"), grid.write("orders", zkwire.create("/last-words", b"kept"))
    grid.await_backup("orders", zxid)
    grid.client("orders", survivor, last_zxid=zxid).close()
    recover = ["recover", "--force-new-group", "--namespace", "orders", "--data", grid.silos[survivor].data,
               *grid.admin(survivor)]
    assert "needs no new group" in grid.coord(*recover, "--yes", code=1)

    def lose(silos):
        for silo in silos:
            grid.silos[silo].kill()
        grid.wait(lambda: grid.leader("orders") is None
                  and [silo["id"] for silo in grid.read("grid-status")["silos"]] == grid.living, "the majority is gone")

    with monitoring.Prometheus(grid.silos.values()) as prometheus:
        lose(lost)
        grid.wait(lambda: "CoordNamespaceNoQuorum" in prometheus.alerts("firing"), "the alert of the lost quorum")
    grid.coord(*recover, code=2)
    assert grid.space("orders") == old
    grid.coord(*recover, "--yes")
    assert grid.data("orders", "/last-words") == b"kept" and grid.homes("orders") == grid.living
    later = grid.write("orders", zkwire.put("/last-words", b"of the new group"))
    assert later > zxid + 100_000

    grid.start(*lost)
    for silo in lost:
        with contextlib.closing(grid.client("orders", silo, last_zxid=later)) as client:
            assert zkwire.read_data(client.must(zkwire.get("/last-words")))[0] == b"of the new group"
        assert [folder for folder in grid.folders(silo, "orders") if f"{old['id']:x}" in folder.name]

    grid.await_backup("orders", later)
    lose([silo for silo in grid.homes("orders") if silo != 1][:2])
    restore = ["backup", "restore", "--from", grid.backups, "--namespace", "orders", "--yes", *grid.admin(1)]
    assert "--force-new-group" in grid.coord(*restore, code=1)
    grid.coord(*restore, "--force-new-group")
    assert grid.data("orders", "/last-words") == b"of the new group"
    assert grid.write("orders", zkwire.delete("/last-words")) > later + 100_000


def main():
    logging.getLogger("kazoo").addHandler(logging.NullHandler())
    options = suite.arguments(__doc__).parse_args()
    report = suite.Report("namespace-operations")
    tests = suite.tests_of(sys.modules[__name__])
    if options.server != "coord":
        print(suite.summary(0, 0, len(tests)))
        sys.exit(0)
    suite.run_with(five_silos(), report, options.match, tests)
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
