"""What operators do with `coord`: sessions, snapshots, certificates, members over TLS, replaced, and without a quorum."""

import shutil
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

from lab import membership, servers, suite, zkwire
from lab.cli import Coord

SUITES = [suite.Suite("operating", part="operations", minutes=10)]


def with_admin(server, *words):
    return (*words, "--admin", f"{zkwire.HOST}:{server.admin_port}", "--token-file", server.data / "admin-token")


def test_sessions():
    """a session is shown with its client and its ephemeral znode, and ended"""
    with servers.Server("coord") as server:
        coord = Coord(server)
        client = zkwire.Client(server.port)
        client.must(zkwire.create("/live", b"x", 1))
        mine = [one for one in coord.json("sessions") if one["ephemerals"] == ["/live"]]
        assert len(mine) == 1 and mine[0]["server"] == server.address, mine
        assert mine[0]["from"].startswith(zkwire.HOST) and mine[0]["timeoutMs"] > 0, mine
        shown = coord("sessions", mine[0]["session"])
        assert "/live" in shown and mine[0]["session"] in shown, shown
        coord.refused(4, ["Auth info is missing"], "sessions", mine[0]["session"], "--end", "--yes",
                      "--admin", f"{zkwire.HOST}:{server.admin_port}")
        coord.refused(2, ["--yes"], *with_admin(server, "sessions", mine[0]["session"], "--end"))
        coord(*with_admin(server, "sessions", mine[0]["session"], "--end", "--yes"))
        suite.eventually(lambda: coord.run("stat", "/live", "-q")[0] == 1, "the ephemeral znode to vanish")
        coord.refused(1, ["no session"], *with_admin(server, "sessions", mine[0]["session"], "--end", "--yes"))
        client.abort()


def test_snapshots():
    """a snapshot is saved, and restoring it undoes later changes"""
    with servers.Server("coord", ["Coord:AdminSnapshotIntervalMs=0"]) as server:
        coord = Coord(server)
        coord("create", "/kept", "old")
        file = server.folder / "saved.snap"
        coord(*with_admin(server, "snapshot", "save", file))
        coord.refused(5, ["already exists"], *with_admin(server, "snapshot", "save", file))
        coord("set", "/kept", "new")
        coord("create", "/later", "x")
        coord(*with_admin(server, "snapshot", "restore", file, "--yes"))
        assert coord("get", "/kept", "--raw") == "old"
        assert coord.run("stat", "/later", "-q")[0] == 1
        file.write_bytes(file.read_bytes()[:-9])
        coord.refused(1, ["cannot be restored"], *with_admin(server, "snapshot", "restore", file, "--yes"))


def test_members_over_tls():
    """members are listed, and the admin port is asked, over TLS with certificates that `coord cert` has made"""
    folder = Path(tempfile.mkdtemp(prefix="certificates-"))
    try:
        with servers.Server("coord") as plain:
            Coord(plain)("cert", folder, f"{zkwire.HOST},localhost", "operator")
        settings = [
            f"Coord:Members=1={zkwire.HOST}:{servers.free_port()}", "Coord:ClientTls:OnClientPort=true",
            f"Coord:ClientTls:Certificate={folder}/{zkwire.HOST}.pem", f"Coord:ClientTls:Authorities={folder}/ca.pem",
            f"Coord:ClientTls:Key={folder}/{zkwire.HOST}-key.pem", "Coord:AdminTls=true", "Coord:AdminLogin=true"]
        with servers.Server("coord", settings) as server:
            who = ["--ca", folder / "ca.pem", "--cert", folder / "operator.pem", "--key", folder / "operator-key.pem"]
            done = subprocess.run(
                ["./coord", "member", "list", "--servers", server.address, *map(str, who)], cwd=servers.REPOSITORY,
                capture_output=True, text=True, timeout=zkwire.DEADLINE)
            assert done.returncode == 0 and "participant" in done.stdout, done.stdout + done.stderr
            stranger = subprocess.run(
                ["./coord", "member", "list", "--servers", server.address, "--ca", str(folder / "ca.pem")],
                cwd=servers.REPOSITORY, capture_output=True, text=True, timeout=zkwire.DEADLINE)
            assert stranger.returncode == 3 and "   at " not in stranger.stderr, stranger.stdout + stranger.stderr
            coord = Coord(server, *map(str, who))
            assert coord.json("status")["servers"][0]["answers"]
            save = ("snapshot", "save", folder / "saved.snap", "--token-file", server.data / "admin-token", "--admin")
            admin = f"{zkwire.HOST}:{server.admin_port}"
            coord.refused(1, ["This port speaks TLS only"], *save, f"http://{admin}")
            coord(*save, admin)
            coord.refused(4, ["Not authorized"], "snapshot", "save", folder / "other.snap", "--token-file",
                          server.data / "admin-token.read", "--admin", admin)
            coord("support", folder / "support.tar.gz", "--token-file", server.data / "admin-token.read", "--admin", admin)
            with tarfile.open(folder / "support.tar.gz") as archive:
                figures = next(one for one in archive.getmembers() if one.name.endswith("metrics.txt"))
                assert b"coord_is_serving 1" in archive.extractfile(figures).read()
    finally:
        shutil.rmtree(folder)


def test_replaced_and_without_a_quorum():
    """a member whose data are lost is replaced in one step; without a quorum each server is shown as it is"""
    with membership.Group() as group:
        first = group.begin_alone()
        for number in (2, 3):
            group.join(number)
        group.silos[3].kill()
        new = group.add(4, "Coord:Join=true")
        group.wait(lambda: new.says("waits to be added"), "the new silo to wait")
        said = group.command("replace", "3", f"4={zkwire.HOST}:{new.peer_port}", "--clients", str(new.port))
        assert "member 4 serves as" in said, said
        listed = group.command("list")
        assert "unreachable" not in listed and listed.count("participant") == 3, listed
        for number in (2, 4):
            group.silos[number].kill()
        group.wait(lambda: first.mode() is None, "the one left to notice")
        done = subprocess.run(
            ["./coord", "member", "list", "--servers", f"{zkwire.HOST}:{first.port},{zkwire.HOST}:{new.port}"],
            cwd=servers.REPOSITORY, capture_output=True, text=True, timeout=zkwire.DEADLINE)
        assert done.returncode == 3, done.stdout + done.stderr
        assert "runs, no quorum" in done.stdout and "unreachable" in done.stdout, done.stdout + done.stderr
        assert "Start the members that are down" in done.stderr, done.stderr


if __name__ == "__main__":
    options = suite.arguments(__doc__.splitlines()[0]).parse_args()
    report = suite.Report("operating")
    suite.run_tests(report, options.match, suite.tests_of(sys.modules[__name__]))
    sys.exit(report.finish())
