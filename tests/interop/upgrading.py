#!/usr/bin/python3
"""A rolling upgrade from the release before: two versions in one ensemble, under load, and the way back."""

import base64
import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

import duties
import membership
import namespaces
import samples
import servers
import suite
import zkwire

# What users of the main branch had before this version. Another one: COORD_PREVIOUS=COMMIT.
PREVIOUS = os.environ.get("COORD_PREVIOUS", "33a93c1b")
# The last one of an older feature level, whose Orleans silos were linked in another way.
OLD = "11e2f10"
# The last one whose members protect their links with a cipher of their own, if they share a key.
BEFORE_TLS = "339de3a0"
TLS_LEVEL = 13


class SiloOfCluster(membership.Silo):
    """A silo of an Orleans cluster, which finds the others in a folder."""

    def identity(self):
        return (f"Coord:ReplicaId={self.number}", "Coord:Host=orleans", "Coord:Voters=1,2,3",
                f"Coord:ClusterDirectory={self.group.folder / 'cluster'}")


class Cluster(membership.Group):
    """Three silos of an Orleans cluster."""

    silo = SiloOfCluster


class KeyedMember(membership.Silo):
    """A member of the standalone host."""

    def keyed_ports(self):
        return [self.peer_port]


class KeyedSilo(SiloOfCluster):
    """A silo of an Orleans cluster, whose ports are known."""

    def __init__(self, group, number):
        super().__init__(group, number)
        self.silo_port = servers.free_port()

    def identity(self):
        return *super().identity(), f"Coord:LinkPort={self.peer_port}", f"Coord:SiloPort={self.silo_port}"

    def keyed_ports(self):
        return [self.peer_port, self.silo_port]


class KeyedMembers(membership.Group):
    silo = KeyedMember

    def is_whole(self):
        return True


class KeyedCluster(membership.Group):
    silo = KeyedSilo

    def is_whole(self):
        """Whether all three have joined Orleans' cluster. A silo joins only if it reaches each of the others."""
        active = 3
        table = json.loads((self.folder / "cluster/silos.json").read_text())
        return sum(silo["Status"] == active for silo in table["Silos"]) == 3


def program_of(commit, project="silo-host", name="Orleans.Coord.SiloHost"):
    """The command that runs a program of an older version. It is built once, in artifacts/releases.

    COORD_RELEASE_<COMMIT> may name a checkout of it that is already built in Release.
    """
    if checkout := os.environ.get(f"COORD_RELEASE_{commit}"):
        return ["dotnet", str(Path(checkout) / project / f"bin/Release/net10.0/{name}.dll")]
    folder = servers.REPOSITORY / "artifacts" / "releases" / f"{commit}-{Path(project).name}"
    program = folder / f"{name}.dll"
    if not program.exists():
        with tempfile.TemporaryDirectory(prefix="coord-release-") as sources:
            archive = subprocess.run(["git", "archive", commit], cwd=servers.REPOSITORY, check=True,
                                     stdout=subprocess.PIPE)
            subprocess.run(["tar", "-x", "-C", sources], input=archive.stdout, check=True)
            # Its warnings were its own time's matter.
            done = subprocess.run(
                ["dotnet", "publish", project, "-c", "Release", "-o", folder.with_suffix(".new"), "--nologo",
                 "-v", "quiet", "-nodeReuse:false", "-p:RunAnalyzers=false", "-p:TreatWarningsAsErrors=false"],
                cwd=sources, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
            assert done.returncode == 0, done.stdout[-3000:]
            shutil.rmtree(folder, ignore_errors=True)
            folder.with_suffix(".new").rename(folder)
    return ["dotnet", str(program)]


def level(silo):
    """The feature level that a member reports; None while it does not serve."""
    try:
        for line in servers.four_letter_word(silo.port, "mntr").splitlines():
            if line.startswith("zk_coord_feature_level"):
                return int(line.split()[1])
    except OSError:
        pass
    return None


def begin(group, program):
    """Starts three members of the group with a program, and waits until all serve."""
    for number in (1, 2, 3):
        group.silos[number] = group.silo(group, number)
    for silo in group.silos.values():
        silo.program = program
        silo.start()
    group.wait(lambda: all(silo.mode() for silo in group.silos.values()), "all members to serve")


def exchange(group, silo, program):
    """Stops a member in an orderly way and starts it with another program, as in docs/UPGRADING.md."""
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
    with kind() as group:
        begin(group, old)
        with membership.Load(group):
            first, *others = followers_first(group)
            # The second step is the way back.
            for silo, program in ((first, new), (first, old), (first, new), *((other, new) for other in others)):
                # On a busy machine, a silo that is still joining Orleans' cluster may need too long for its stop.
                group.wait(lambda: is_ready(silo), f"silo {silo.number} to be ready")
                exchange(group, silo, program)
        return f"from {PREVIOUS}"


def is_ready(silo):
    """Whether a silo has said `ready` since its last start."""
    return "\nready " in silo.log.read_text().rpartition("Silo[400]")[2]


def test_members():
    """members of the release before are exchanged for this one under load, one by one, one of them back and forth"""
    return exchange_all(membership.Group)


def test_cluster():
    """the same with the silos of an Orleans cluster"""
    return exchange_all(Cluster)


def replace(silo, program):
    """`exchange` for a servers.Server."""
    assert silo.stop() == 0, silo.log_tail()
    silo.program = program
    silo.start()


def test_namespaces():
    """a cluster with namespaces is exchanged silo by silo, one back and forth: no write and no session is lost"""
    old, new = program_of(PREVIOUS), membership.Silo.program
    cluster = namespaces.Cluster(3)
    for silo in cluster.silos.values():
        silo.program = old
    with cluster:
        # The namespaces are made as users of that release made them, with its command line.
        for name in "ab":
            cluster.ports[name] = servers.free_port(3)
            subprocess.run([*old, "namespace", "create", name, "--port", str(cluster.ports[name]), "--timeout", "180s",
                            "--servers", cluster.silos[1].address], check=True, stdout=subprocess.DEVNULL)
        cluster.wait(cluster.is_whole, "the namespaces to serve")
        writers = [namespaces.Writer(cluster, name, "/written") for name in "ab"]
        with suite.Background(writers[0].write), suite.Background(writers[1].write):
            for number, program in ((1, new), (1, old), (1, new), (2, new), (3, new)):
                replace(cluster.silos[number], program)
                counts = [len(writer.acknowledged) for writer in writers]
                cluster.wait(lambda: cluster.is_whole() and all(
                    len(writer.acknowledged) > count for writer, count in zip(writers, counts)), "all to write")
        for writer in writers:
            writer.check()
        cluster.create("c")
        cluster.wait(cluster.is_whole, "a new namespace to serve")
    return f"from {PREVIOUS}"


def test_application():
    """an application's silos are exchanged one by one: its singleton and its job go on, and repeat nothing"""
    servers.build(servers.program_of(f"samples/{duties.SAMPLE}"))
    samples.Sample.programs = {duties.SAMPLE: program_of(PREVIOUS, f"samples/{duties.SAMPLE}", duties.SAMPLE)[1]}
    with duties.Cluster() as cluster:
        cluster.heal()
        cluster.next_to("tick")
        samples.Sample.programs = {}
        for number in range(3):
            cluster.silos[number].stop()
            cluster.heal()
            cluster.next_to("count")
            cluster.next_to("tick")
        return f"from {PREVIOUS}: {duties.check(cluster)}"


def test_members_to_cluster():
    """an ensemble goes from Members to Cluster one silo after the other, as docs/MODES.md says, and gets namespaces"""
    silos = servers.with_members(3, [servers.LONG_SESSIONS, "Coord:EnsembleName=shop"])
    key = base64.b64encode(os.urandom(32))
    cluster = namespaces.Cluster(0)
    cluster.silos = dict(enumerate(silos, 1))
    for silo in silos:
        silo.key.touch(0o600)
        silo.key.write_bytes(key)
    with cluster:
        holder = zkwire.Client(silos[0].port)
        holder.must(zkwire.create("/held", flags=namespaces.EPHEMERAL))
        for number, silo in enumerate(silos):
            *kept, _, members = silo._extra
            entries = members.removeprefix("Coord:Members=")
            silo._extra = [*kept, f"Coord:Cluster={entries}", f"Coord:MemberAddress={entries.split(',')[number][2:]}"]
            replace(silo, silo.program)
        client = namespaces.connect(lambda: [silos[0].port], session=holder.session, last_zxid=holder.last_zxid)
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


def answers_legacy_cipher(port):
    """Whether a port answers the opening with which a member of BEFORE_TLS begins."""
    with socket.create_connection((servers.HOST, port), timeout=zkwire.DEADLINE) as link:
        link.sendall(b"OCPK\0\1\0\x28" + os.urandom(32))
        try:
            return link.recv(4, socket.MSG_WAITALL) == b"OCPK"
        except ConnectionResetError:
            return False


def exchange_with_key(kind):
    old, new = program_of(BEFORE_TLS), membership.Silo.program
    with kind() as group:
        key = group.folder / "ensemble.key"
        key.touch(0o600)
        key.write_bytes(base64.b64encode(os.urandom(32)) + b"\n")
        group.settings += (f"Coord:EnsembleKeyFile={key}",)
        begin(group, old)
        group.wait(group.is_whole, "the cluster to form")
        holders = [Holder(silo) for silo in group.silos.values()]
        with membership.Load(group):
            first, second, last = followers_first(group)
            for silo, program in ((first, new), (first, old), (first, new), (second, new), (last, new)):
                if silo is last:
                    assert all(map(answers_legacy_cipher, first.keyed_ports())), "an old member would be refused"
                exchange(group, silo, program)
                group.wait(group.is_whole, f"silo {silo.number} to join the cluster again")
                for holder in holders:
                    holder.resume(group, silo)
            group.wait(lambda: all((level(silo) or 0) >= TLS_LEVEL for silo in group.silos.values()),
                       "the feature level to rise")
            ports = [port for silo in group.silos.values() for port in silo.keyed_ports()]
            assert not any(map(answers_legacy_cipher, ports)), "the old cipher is still accepted"
            # Links that can only be TLS carry a restart too.
            exchange(group, first, new)
            group.wait(group.is_whole, "the silo to join the cluster with TLS")
            for holder in holders:
                holder.resume(group, first)
        return f"from {BEFORE_TLS}"


def test_members_with_key():
    """members with an ensemble key change to TLS one by one: no write and no session is lost, the old cipher ends"""
    return exchange_with_key(KeyedMembers)


def test_cluster_with_key():
    """the same with an ensemble key on the silos of an Orleans cluster, at the ports for members and for silos"""
    return exchange_with_key(KeyedCluster)


def test_feature_level():
    """the feature level rises with the last member; until then the way back is open, afterwards it is refused"""
    old, new = program_of(OLD), membership.Silo.program
    with membership.Group() as group:
        begin(group, old)
        before = level(group.silos[1])
        with membership.Load(group):
            first, second, last = followers_first(group)
            exchange(group, first, new)
            exchange(group, second, new)
            assert {level(silo) for silo in group.silos.values()} == {before}, "the level rose while one was old"
            # The way back is open as long as one member is old.
            exchange(group, second, old)
            exchange(group, second, new)
            exchange(group, last, new)
            group.wait(lambda: all((level(silo) or 0) > before for silo in group.silos.values()),
                       "the feature level to rise")
        after = level(group.silos[1])
        silo = group.silos[1]
        silo.stop()
        silo.program = old
        silo.start()
        # In the words of that version. The format rises with the first packed batch, soon after the level.
        refusals = (f"is of feature level {after}; this member takes part up to level {before}",
                    "MANIFEST says format 3, written by a newer release")
        group.wait(lambda: any(map(silo.says, refusals)), "the old version to be refused by name")
        group.wait(lambda: silo.process.poll() not in (None, 0), "the old version to end")
        assert sum(silo.mode() is not None for silo in group.silos.values()) == 2, "the others do not serve on"
        silo.program = new
        silo.start()
        group.wait(silo.mode, "the member to serve again with the new version")
        return f"from {OLD}: feature level {before} to {after}"


def test_cluster_without_link_port():
    """the silos of an old Orleans cluster, of which one alone is told that it cannot join, are exchanged at once"""
    old, new = program_of(OLD), membership.Silo.program
    with Cluster() as group:
        begin(group, old)
        with membership.Load(group):
            pass
        acknowledged = names(group)
        first, *others = followers_first(group)
        first.stop()
        first.program = new
        first.start()
        group.wait(lambda: first.says("whose silo runs an older version without a port for replicas"), "it to be told")
        for silo in (first, *others):
            silo.stop()
        for silo in (first, *others):
            silo.program = new
            silo.start()
        group.wait(lambda: all(silo.mode() for silo in group.silos.values()), "all silos to serve again")
        missing = acknowledged - names(group)
        assert acknowledged and not missing, f"{len(missing)} of {len(acknowledged)} are missing"
        return f"{len(acknowledged)} znodes"


def names(group):
    """The znodes that the load has made."""
    client = zkwire.Client(group.leader().port)
    client.must(zkwire.sync("/"))
    found = set(zkwire.read_children(client.must(zkwire.children("/")))[0])
    client.close()
    return found


if __name__ == "__main__":
    options = suite.arguments(__doc__.splitlines()[0]).parse_args()
    report = suite.Report("upgrade")
    suite.run_tests(report, options.match, suite.tests_of(sys.modules[__name__]))
    sys.exit(report.finish())
