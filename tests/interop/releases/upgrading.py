"""A rolling upgrade from the release before: two versions in one ensemble, under load, and the way back."""

import contextlib
import subprocess
import sys

from lab import applications, clusters, databases, membership, servers, suite, zkwire
from lab.releases import PREVIOUS, PREVIOUS_LEVEL, program_of
from lab.scenarios import duties, store_cluster
from lab.servers import replace

SUITES = [suite.Suite("upgrade", part="operations", minutes=30)]
NEEDS = ["python3-kazoo"]


def begin(group, program):
    """Starts three members of the group with a program, and waits until all serve."""
    for number in (1, 2, 3):
        group.silos[number] = group.silo(group, number)
    for silo in group.silos.values():
        silo.program = program
        silo.start()
    group.wait(lambda: all(silo.mode() for silo in group.silos.values()), "all members to serve")


def exchange(group, silo, program):
    """Stops a member in an orderly way and starts it with another program, as in docs/service/upgrades.md."""
    code = silo.stop()
    assert code == 0, f"silo {silo.number} ended with code {code}\n{silo.state()}"
    silo.program = program
    silo.start()
    group.wait(silo.mode, f"silo {silo.number} to serve again")


def followers_first(group):
    leader = group.leader()
    return [silo for silo in group.silos.values() if silo is not leader] + [leader]


def exchange_all(kind):
    old, new = program_of(PREVIOUS), membership.Silo.program
    with kind(["Coord:ContainerCheckMs=200"]) as group:
        begin(group, old)
        holders = [Holder(silo) for silo in group.silos.values()]
        with membership.Load(group):
            first, *others = followers_first(group)
            # The second step is the way back.
            for silo, program in ((first, new), (first, old), (first, new), *((other, new) for other in others)):
                # On a busy machine, a silo that is still joining Orleans' cluster may need too long for its stop.
                group.wait(lambda: is_ready(silo), f"silo {silo.number} to be ready")
                exchange(group, silo, program)
                for holder in holders:
                    holder.resume(group, silo)
                if program is new and silo is first:
                    lead_older_members(group, silo)
        return f"from {PREVIOUS}"


def lead_older_members(group, silo):
    """A new member leads, so the old ones apply what it proposes by itself, such as the end of an empty container."""
    def leads():
        return silo.mode() == "leader" or subprocess.run(
            ["./coord", "member", "transfer", str(silo.number), "--auth", membership.SUPER, "--servers",
             f"{zkwire.HOST}:{silo.port}"], cwd=servers.REPOSITORY, capture_output=True).returncode == 0

    def is_swept(port):
        with contextlib.closing(zkwire.Client(port)) as client:
            client.must(zkwire.sync("/"))
            return client.call(zkwire.exists("/container")).error == zkwire.NO_NODE

    group.wait(leads, f"silo {silo.number} to lead")
    group.wait(lambda: all(each.mode() for each in group.silos.values()), "all members to serve")
    with contextlib.closing(zkwire.Client(silo.port)) as client:
        for write in (zkwire.create_container("/container"), zkwire.create("/container/child"),
                      zkwire.delete("/container/child")):
            client.must(write)
    group.wait(lambda: all(map(is_swept, group.ports)), "all members to delete the empty container")


def is_ready(silo):
    """Whether a silo has said `ready` since its last start."""
    return "\nready " in silo.log.read_text().rpartition("Silo[400]")[2]


def test_members():
    """members are exchanged under load, one by one, one of them back and forth: no write and no session is lost"""
    return exchange_all(membership.Group)


def test_cluster():
    """the same with the silos of an Orleans cluster"""
    return exchange_all(membership.ListedGroup)


def test_namespaces():
    """a cluster with namespaces is exchanged silo by silo, one back and forth: no write and no session is lost"""
    old, new = program_of(PREVIOUS), membership.Silo.program
    cluster = clusters.Cluster(3)
    for silo in cluster.silos.values():
        silo.program = old
    with cluster:
        # The namespaces are made as users of that release made them, with its command line.
        for name in "ab":
            cluster.ports[name] = servers.free_port(3)
            subprocess.run([*old, "namespace", "create", name, "--port", str(cluster.ports[name]), "--timeout", "180s",
                            "--servers", cluster.silos[1].address], check=True, stdout=subprocess.DEVNULL)
        cluster.wait(cluster.is_whole, "the namespaces to serve")
        writers = [clusters.Writer(cluster, name, "/written") for name in "ab"]
        with suite.Background(writers[0].write), suite.Background(writers[1].write):
            for number, program in ((1, new), (1, old), (1, new), (2, new), (3, new)):
                replace(cluster.silos[number], program)
                counts = [len(writer.acknowledged) for writer in writers]
                cluster.wait(lambda: all(
                    len(writer.acknowledged) > count for writer, count in zip(writers, counts)), "all to write")
        cluster.wait(cluster.is_whole, "all members to serve")
        for writer in writers:
            writer.check()
        cluster.create("c")
        cluster.wait(cluster.is_whole, "a new namespace to serve")
    return f"from {PREVIOUS}"


def test_application():
    """an application's silos are exchanged one by one: its singleton and its job go on, and repeat nothing"""
    servers.build(servers.program_of(f"tests/{duties.SAMPLE}"))
    applications.Sample.programs = {duties.SAMPLE: program_of(PREVIOUS, duties.RELEASED, duties.SAMPLE)[1]}
    with duties.Duties() as cluster:
        cluster.heal()
        cluster.next_to("tick")
        applications.Sample.programs = {}
        for number in range(3):
            cluster.silos[number].stop()
            cluster.heal()
            cluster.next_to("count")
            cluster.next_to("tick")
        return f"from {PREVIOUS}: {duties.check(cluster)}"


@contextlib.contextmanager
def old_store_cluster(kind):
    """Two silos of the release before, with the log in their grain storage. Further ones have the new version."""
    new = store_cluster.PROGRAM
    servers.build(new)
    with kind() as store, databases.Redis() as clustering, store_cluster.Service(store, clustering) as cluster:
        try:
            store_cluster.PROGRAM = program_of(PREVIOUS, "tests/Orleans.Coord.Chaos.Store", "ChaosStore")[1]
            cluster.scale(1)
            cluster.scale(2)
        finally:
            store_cluster.PROGRAM = new
        yield cluster


def start_until_ready(cluster):
    silo = cluster.start()
    cluster.wait(lambda: silo.ask("/readyz")[0], f"{silo} to be ready")
    return silo


def roll_out(kind):
    with old_store_cluster(kind) as cluster:
        for old in list(cluster.silos):
            start_until_ready(cluster)
            cluster.settle()
            cluster.stop(old)
            cluster.settle()
        return f"from {PREVIOUS}: {cluster.check()}"


def test_owner():
    """with the log in a store, a rollout that waits for readiness ends, and no silo loses a write or a lock"""
    return roll_out(databases.Redis)


def test_call():
    """the same with AddCoordPostgres"""
    return roll_out(databases.Call)


def test_owner_way_back():
    """owners of both versions are killed in turn at the old feature level, and no write is lost"""
    programs = [program_of(PREVIOUS, "tests/Orleans.Coord.Chaos.Store", "ChaosStore")[1], store_cluster.PROGRAM]
    servers.build(programs[1])
    port = servers.free_port()
    with databases.Redis() as store, databases.Redis() as clustering, \
            store_cluster.Service(store, clustering, **{"set:FeatureLevel": PREVIOUS_LEVEL}) as cluster:
        for program in programs * 2:
            store_cluster.PROGRAM = program
            silo = cluster.start(port=port)
            cluster.await_each("by-session", "holding")
            cluster.kill(silo)
        return f"from {PREVIOUS}: {cluster.check()}"


def test_owner_with_sockets():
    """a socket's session moves from an old silo to a new one, which serves it through the old owner"""
    with old_store_cluster(databases.Redis) as cluster:
        holder = zkwire.Client(cluster.silos[1].client_port)
        holder.must(zkwire.create("/held", flags=zkwire.EPHEMERAL))
        new = start_until_ready(cluster)
        cluster.settle()
        with contextlib.closing(zkwire.Client(new.client_port, session=holder.session,
                                              last_zxid=holder.last_zxid)) as client:
            client.must(zkwire.put("/held", b"still here"))
        holder.abort()
        assert cluster.owner() is not new
        return f"from {PREVIOUS}: {cluster.check()}"


def test_members_to_cluster():
    """an ensemble goes from Members to Cluster one silo after the other, and gets namespaces"""
    silos = servers.with_members(3, [servers.LONG_SESSIONS, "Coord:EnsembleName=shop"])
    cluster = clusters.Cluster(0)
    cluster.silos = dict(enumerate(silos, 1))
    servers.share_key(silos)
    with cluster:
        holder = zkwire.Client(silos[0].port)
        holder.must(zkwire.create("/held", flags=clusters.EPHEMERAL))
        for number, silo in enumerate(silos):
            *kept, _, members = silo._extra
            entries = members.removeprefix("Coord:Members=")
            silo._extra = [*kept, f"Coord:Cluster={entries}", f"Coord:MemberAddress={entries.split(',')[number][2:]}"]
            replace(silo, silo.program)
        client = clusters.connect(lambda: [silos[0].port], session=holder.session, last_zxid=holder.last_zxid)
        client.must(zkwire.put("/held", b"still here"))
        cluster.create("a")
        cluster.wait(cluster.is_whole, "the namespace to serve")


class Holder:
    """A session with an ephemeral znode, which moves from member to member."""

    def __init__(self, silo):
        self.path = f"/held-{silo.number}"
        self.client = zkwire.Client(silo.port)
        self.client.must(zkwire.create(self.path, flags=1))

    def resume(self, group, silo):
        """Takes the session to a silo, and writes with it. An expired session raises SessionRefused."""
        def writes():
            self.client.socket.close()
            try:
                self.client = zkwire.Client(silo.port, session=self.client.session, last_zxid=self.client.last_zxid)
                self.client.must(zkwire.put(self.path, b"still here"))
                return True
            except (OSError, zkwire.Disconnected):
                return False
        group.wait(writes, f"the session of {self.path} to write through silo {silo.number}")


if __name__ == "__main__":
    options = suite.arguments(__doc__.splitlines()[0]).parse_args()
    report = suite.Report("upgrade")
    suite.run_tests(report, options.match, suite.tests_of(sys.modules[__name__]))
    sys.exit(report.finish())
