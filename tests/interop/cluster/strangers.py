"""With default settings, no stranger reads or changes anything, and no member begins in a folder that will not last.

It runs on the machines of `lab/hosts.py`. Clients come from two of them: a friend, and a stranger.
"""

import contextlib
import http.client
import os
import sys
import unittest

from lab import hosts, postgres, servers, suite
from lab.hosts import PROGRAM, SAMPLE, Site, finish, run

SUITES = [suite.Suite("strangers", part="cluster", minutes=10)]
NEEDS = ["iproute2", "postgresql"]

PAIR = "a.example,b.example"
DENIED = "requires a login"
SASL = "--auth=sasl:ann:secret"


@contextlib.contextmanager
def plain_site():
    """Machines whose silos have no settings but those of the test. The last two are the friend and the stranger."""
    with Site() as site:
        for machine in site.machines:
            machine.environment = {}
        yield site


def check_access(site, server, *where):
    """The friend is served without a login, and the stranger only with a real one."""
    friend, stranger = site.machines[-2:]
    at = ("--servers", server, *where)
    assert DENIED not in (said := friend.coord("create", "/open", "plain", *at)), said
    for login in ([], ["--auth=made:up", "--tls=false"]):
        assert DENIED in (said := stranger.coord("rm", "/open", "--yes", *at, *login)), said
    assert "plain" in (said := stranger.coord("get", "/open", *at, SASL)), said
    friend.coord("rm", "/open", "--yes", *at)


def status_of(machine, path, token=None):
    with contextlib.closing(http.client.HTTPConnection(machine.address, 8080, timeout=60)) as connection:
        connection.request("GET", path, headers={"Authorization": f"Bearer {token}"} if token else {})
        return connection.getresponse().status


def test_service():
    """a cluster starts only with a choice, which holds for its tree, its namespaces and its admin port"""
    with plain_site() as site:
        a, b, _, _, friend, stranger = site.machines
        key = ("--key", site.key)
        a.up("--cluster", PAIR, *key).await_refusal("with --allow")
        settings = {"AdminPort": 8080, "Sasl:Users:ann": "secret", "TemporaryData": "true"}
        for silo in [one.up("--cluster", PAIR, *key, "--allow", friend.address, **settings) for one in (a, b)]:
            silo.await_ready()
        stranger.coord("namespace", "create", "shop", "--members=1", "--port=2200", "--servers=a.example", *key)
        # The silo without the namespace's member carries its clients to the other one.
        home, other = (a, b) if a.says("of namespace shop") else (b, a)
        check_access(site, a.name)
        check_access(site, f"{home.name}:2200")
        check_access(site, f"{other.name}:2200")
        check_access(site, other.name, "--namespace=shop")
        assert a.says("AllowAnonymous does not name its network")

        token = (home.data / "admin-token.read").read_text().strip()
        for prefix in ("", "/namespaces/shop"):
            assert [status_of(home, prefix + path) for path in ("/livez", "/metrics")] == [200, 200]
            for path in (f"{prefix}/commands/{name}" for name in ("dump", "connections", "watches_by_path")):
                assert (status_of(home, path), status_of(home, path, token)) == (401, 200), path


def test_application():
    """an application's port for clients needs a choice too, and RequireAuth leaves its own sessions alone"""
    with plain_site() as site:
        a, stranger = site.machines[0], site.machines[-1]
        cluster = ("--members", "a.example", "--key", site.key)
        line = (SAMPLE, "silo", *cluster, "--data", a.data, "--port", 2181, "--Coord:TemporaryData=true")
        a.start(*line).await_refusal(r'Settings\["AllowAnonymous"\]')
        a.start(*line, "--Coord:RequireAuth=sasl", "--Coord:Sasl:Users:ann=secret").await_ready()
        assert "version" in finish(SAMPLE, "znodes", *cluster)
        assert DENIED in stranger.coord("ls", "/", "--servers=a.example")
        assert "zookeeper" in stranger.coord("ls", "/", "--servers=a.example", SASL)


def test_store():
    """the same holds with the log in a store, at the owner and at a silo that carries its clients there"""
    if reason := postgres.missing("coord"):
        raise unittest.SkipTest(reason)
    with plain_site() as site, postgres.Postgres() as database:
        settings = [database.setting(), "Coord:Storage=GrainStorage", "Coord:ClientAddress=*"]
        finish(PROGRAM, "init-db", f"--set={database.setting()}")
        assert "with --allow" in finish(PROGRAM, "up", "--data", site.folder / "data",
                                        *(f"--set={one}" for one in settings), codes=(1,))
        settings += [f"Coord:AllowAnonymous={site.machines[-2].address}", "Coord:Sasl:Users:ann=secret"]
        with servers.Server("coord", settings) as owner, servers.Server("coord", settings) as other:
            for silo in (owner, other):
                check_access(site, f"10.8.0.254:{silo.port}")


def test_certificates():
    """a server's certificate of the members' authority makes a member only if it has a member's name"""
    with Site() as site:
        a, b, *_ = site.machines
        files = site.folder / "certs"
        finish(PROGRAM, "cert", files, "a.example", "shop.example")

        def start(machine, name, **more):
            tls = {"CertificateFile": f"{name}.pem", "KeyFile": f"{name}-key.pem", "CaFile": "ca.pem"}
            return machine.up("--cluster", PAIR, "--host", "standalone", **more,
                              **{f"PeerTls:{setting}": files / file for setting, file in tls.items()})

        start(b, "shop.example")
        start(a, "a.example").await_line("'shop.example', which is not the name of a member")
        assert not a.says("^ready")
        a.kill()
        start(a, "a.example", **{"PeerTls:Names": "shop.example"}).await_ready()
        b.await_ready()


def test_folders():
    """a member refuses a new folder in memory, on a container's layer, or with a relative path in an application"""
    with plain_site() as site, contextlib.ExitStack() as ends:
        a = site.machines[0]
        memory, layer = site.folder / "memory", site.folder / "layer"
        for folder in (memory, layer):
            folder.mkdir()
        run("mount", "-t", "tmpfs", "none", memory)
        ends.callback(run, "umount", memory)
        for name in ("lower", "upper", "work"):
            (memory / name).mkdir()
        run("mount", "-t", "overlay", "none", layer, "-o",
            f"lowerdir={memory}/lower,upperdir={memory}/upper,workdir={memory}/work")
        ends.callback(run, "umount", layer)
        ends.callback(a.kill)

        line = ("--cluster", "a.example", "--key", site.key, "--allow", "none", "--host", "standalone")
        (site.folder / "link").symlink_to(memory)
        for a.data, said in ((layer / "data", "container's own layer"), (site.folder / "link/new/data", "in memory")):
            a.up(*line).await_refusal(said)
        a.up(*line, TemporaryData="true").await_ready()
        a.stop()
        # Data that exist always open.
        a.up(*line).await_ready()
        a.stop()

        a.data = site.folder / "data"
        a.start(SAMPLE, "silo", "--members", "a.example", "--key", site.key, "--data", "data").await_refusal("relative")

        # An application refuses them on the loopback too, unless it runs for a developer.
        alone = (SAMPLE, "silo", "--members", "127.0.0.1", "--key", site.key, "--data")
        a.start(*alone, layer / "alone", "--environment=Production").await_refusal("own layer.*=Development")
        for more in ([layer / "alone", "--environment=Development"], [site.folder / "usual"]):
            a.start(*alone, *more).await_ready()
            a.stop()


if __name__ == "__main__":
    given = suite.arguments(__doc__.splitlines()[0]).parse_args()
    report = suite.Report("strangers")
    if given.server == "coord":
        hosts.contain((PROGRAM, SAMPLE))
    if hosts.INSIDE not in os.environ:
        report.add("SKIP", "strangers and folders", "needs our own silos, and the right to make namespaces")
        print(suite.summary(0, 0, 1))
        sys.exit(0)
    suite.run_tests(report, given.match, suite.tests_of(sys.modules[__name__]))
    sys.exit(report.finish())
