"""A cluster without a database, on machines that are network namespaces: `coord up --cluster` and `UseCoordCluster`.

A writer runs beside each fault, and nothing that was acknowledged may be lost. The suite also follows the procedures of
docs/service/members.md on each host, and tries the mistakes that an operator makes.
"""

import contextlib
import json
import os
import re
import select
import socket
import sys

from lab import servers, suite, zkwire
from lab.hosts import CLI, DEADLINE, INSIDE, LIST, PROGRAM, SAMPLE, Application, Program, Site, contain, finish

SUITES = [suite.Suite("own-cluster", part="cluster", minutes=60)]


class Standalone(Program):
    """`Members`, with each silo's id in its settings."""

    def _start(self, machine, number, members, **more):
        listed = ",".join(f"{id}={host}:2888;2181" for id, host in members.items())
        return machine.up("--address", "*", "--key", self.site.key, ReplicaId=number, Members=listed, **more)

    def found(self, machine):
        members = dict(enumerate(LIST.split(","), 1))
        return self._start(machine, self.site.machines.index(machine) + 1, members)

    def join(self, machine, number):
        return self._start(machine, number, {1: "a.example", 2: "b.example", number: machine.name}, Join="true")


def is_declared_dead(machine, witness):
    """Whether the newest silo of a machine is dead in Orleans' table."""
    dead = 6
    silos = json.loads(witness.read("/zookeeper/orleans/coord/silos") or '{"Silos": []}')["Silos"]
    return [silo["Status"] for silo in silos if silo["Address"].startswith(f"{machine.address}:")][-1:] == [dead]


def survive_faults(kind):
    with Site() as site, site.writing():
        cluster = kind(site)
        a, b, c, d, e, further = site.machines
        versions = []

        def check(machine, what):
            site.check_writes(machine)
            versions.append(cluster.call())
            assert versions == sorted(set(versions)), f"a grain's write was lost in {what}: {versions}"
            print(f"      {what}", flush=True)

        cluster.found(c).await_line(r"Cannot link to member|\[212\]")
        for machine in (cluster.found(a), cluster.found(b), c):
            machine.await_ready()
        site.await_config(*(f"server.{n}={m.name}:2888:3888:participant;{m.name}:2181"
                            for n, m in enumerate((a, b, c), 1)))
        check(b, "a cold start")

        for machine in (a, b, c):
            machine.stop()
            machine.start().await_ready()
        check(c, "a rolling restart")

        for machine in (a, b, c):
            machine.kill()
        for machine in (b, c):
            machine.start()
        for machine in (b, c):
            machine.await_ready()
        a.start().await_ready()
        check(a, "kill -9 of all")

        a.plug(False)
        site.check_writes(b)
        suite.eventually(lambda: is_declared_dead(a, b), "the others to declare it dead", DEADLINE)
        a.plug(True)
        # An application's silo ends when it learns that it was declared dead. The program joins again.
        suite.eventually(lambda: not a.runs or a.says("joined the Orleans cluster again"), "its return", DEADLINE)
        if not a.runs:
            a.start().await_ready()
        check(a, "a partition")

        c.wipe()
        c.start()
        # An application's member replaces itself.
        if kind is not Application:
            words = c.await_line(r"coord member (replace 3 4=\S+ --clients \S+)")[1].split()
            assert c.read("/") is None
            site.member(*words)
        c.await_ready()
        check(c, "a replaced machine")

        for number, machine in ((5, d), (6, e)):
            cluster.join(machine, number).await_ready()
            site.await_config(f"server.{number}={machine.address}:2888:3888:observer")
            site.member("promote", number)
        assert len(re.findall(r"participant +(leader|follower)", site.member("list"))) == 5
        check(e, "growth to five")

        if kind is Application:
            further.start(SAMPLE, "silo", "--members", LIST, "--key", site.key).await_ready()
            check(a, "a further silo")
            further.stop()

        for machine in (a, b, c, d, e):
            machine.stop()
        for machine in (e, d, c, b, a):
            machine.start()
        for machine in (a, b, c, d, e):
            machine.await_ready()
        check(d, "a stop of the last silo")


def test_program():
    """coord up --cluster loses nothing in restarts, kills, a partition, a replacement and growth"""
    survive_faults(Program)


def test_application():
    """an application with UseCoordCluster loses nothing in the same faults"""
    survive_faults(Application)


def follow_the_page(kind):
    page = (servers.REPOSITORY / "docs/service/members.md").read_text()

    def member(line):
        assert f"coord member {line}" in page, line
        return site.member(*line.split())

    with Site() as site, site.writing():
        cluster = kind(site)
        a, b, c, d, e, _ = site.machines
        for machine in (cluster.found(a), cluster.found(b), cluster.found(c)):
            machine.await_ready()
        c.wipe()
        site.await_config("server.3=")
        cluster.join(d, 4)
        if kind is not Standalone:
            site.await_config("server.4=")
        member("replace 3 4=d.example:2888 --clients d.example:2181")
        site.await_config(r"server.4=\S+:participant", absent="server.3=")
        site.check_writes(d)

        cluster.join(e, 5)
        if kind is not Standalone:
            site.await_config("server.5=")
        member("add 5=e.example:2888 --clients e.example:2181 --observer")
        member("promote 5")
        member("transfer 2")
        member("remove 5")
        e.stop()
        assert len(re.findall(r"participant +(leader|follower)", member("list"))) == 3
        site.await_config(absent="0.0.0.0")
        site.check_writes(d)
        assert "--key" in finish(CLI, "member", "remove", 4, "--servers", "a.example:2181", codes=range(1, 256))

        # Any group can become a cluster without a database, with one stop of all members.
        if kind is not Program:
            for machine in (a, b, d):
                machine.stop()
            for machine in (a, b, d):
                machine.up("--cluster", "a.example,b.example,4=d.example", "--key", site.key)
            site.await_config("server.1=a.example:2888", "server.2=b.example:2888", "server.4=d.example:2888")
            site.check_writes(d)
            cluster.call()


def test_page_with_cluster():
    """the procedures of members.md work with Cluster"""
    follow_the_page(Program)


def test_page_with_members():
    """the procedures of members.md work with Members"""
    follow_the_page(Standalone)


def test_bad_input():
    """a wrong key, another cluster, another list and an unknown machine get a reason, and start no second tree"""
    with Site() as site:
        a, b, c, d, _, _ = site.machines
        other = site.folder / "other.key"
        finish(PROGRAM, "key", "new", other)
        key = ("--key", site.key)
        for machine in [one.up("--cluster", LIST, *key) for one in (a, b, c)]:
            machine.await_ready()
        c.wipe()
        c.up("--cluster", LIST).await_refusal("coord key new")
        c.up("--cluster", LIST, "--key", other).await_refusal("key is not that of a.example:2888 and b.example:2888")
        c.up("--cluster", "c.example,a.example,b.example", *key).await_refusal("The list of members differs")
        c.up("--cluster", LIST, *key, ClusterId="other").await_refusal("member of another cluster, 'coord'")
        d.up("--cluster", LIST, *key).await_refusal(r"cannot tell which member it is.*10\.8\.0\.4.*--join")
        d.up("--join", "a.example", "--key", other).await_refusal("key is not that of a.example")
        assert "key is not that of" in finish(SAMPLE, "znodes", "--members", LIST, "--key", other, codes=None)
        assert "must be the key" in finish(CLI, "member", "remove", 3, "--servers", "a.example:2181", "--key", other,
                                           codes=range(1, 256))
        with contextlib.closing(a.client()) as stranger:
            assert stranger.call(zkwire.put("/zookeeper/orleans/coord/silos", b"")).error == -102

        with contextlib.ExitStack() as ends:
            idle = [ends.enter_context(socket.create_connection((a.address, 30000), DEADLINE)) for _ in range(200)]
            suite.eventually(lambda: select.select(idle, [], [], 0)[0], "the first idle connections to be closed")
            assert idle[-1] not in select.select(idle, [], [], 0)[0], "they were kept until their time was over"
            Program(site).call()


def test_pods():
    """with the chart's settings, silos with certificates found a cluster, and one beyond the list joins it"""
    with Site() as site:
        a, b, c, d, _, _ = site.machines
        files = site.folder / "certs"
        finish(CLI, "cert", files, "silos")
        tls = {"PeerTls:CertificateFile": files / "silos.pem", "PeerTls:KeyFile": files / "silos-key.pem",
               "PeerTls:CaFile": files / "ca.pem"}
        for pod in (a, b, c, d):
            pod.up(Cluster=LIST, MemberAddress=pod.name, JoinIfUnlisted="true", SiloAddress=pod.address,
                   ClientAddress="*", **tls)
        for pod in (a, b, c, d):
            pod.await_ready()
        site.await_config("server.4=d.example:2888:3888:observer;d.example:2181")


def test_demo():
    """the sample runs three silos of its own, and counts on after one is killed"""
    counts = [int(count) for count in re.findall(r"^count (\d+)", finish(SAMPLE), re.MULTILINE)]
    assert len(counts) == 2 and counts[0] < counts[1], counts


def test_addresses():
    """/zookeeper/config follows the addresses in Members, and never shows a wildcard"""
    with Site() as site, site.writing():
        a, b, c, d, _, _ = site.machines

        def start(port):
            for number, own in enumerate((a, b, c), 1):
                listed = ",".join(f"{id}={'0.0.0.0' if one is own else one.name}:{port};2181"
                                  for id, one in enumerate((a, b, c), 1))
                own.up("--address", "*", "--key", site.key, ReplicaId=number, Members=listed)
            site.await_config(*(rf"server.{id}={one.name}:{port}:\d+:participant;{one.name}:2181"
                                for id, one in enumerate((a, b, c), 1)))

        start(2888)
        for machine in (a, b, c):
            machine.stop()
        start(2999)
        d.up("--join", "a.example:2999", "--key", site.key, "--host", "standalone").await_ready()
        site.check_writes(d)


def test_empty_members():
    """two empty members are refused beside one that has data"""
    with Site() as site:
        a, b, c, _, _, _ = site.machines
        a.up("--address", "*", "--host", "standalone").await_ready()
        with contextlib.closing(a.client()) as client:
            client.must(zkwire.create("/kept", b"x"))
        a.stop()
        Standalone(site).found(a).await_ready()
        for machine in (Standalone(site).found(b), Standalone(site).found(c)):
            machine.await_refusal("began with the members 1, .*Coord:Join=true")
        assert a.read("/kept") == "x" and b.read("/") is None and c.read("/") is None
        Program(site).found(b).await_refusal("began with the members 1, .*--join")


if __name__ == "__main__":
    options = suite.arguments(__doc__.splitlines()[0]).parse_args()
    report = suite.Report("own-cluster")
    if options.server == "coord":
        contain()
    if INSIDE not in os.environ:
        report.add("SKIP", "a cluster without a database", "needs our own silos, and the right to make namespaces")
        print(suite.summary(0, 0, 1))
        sys.exit(0)
    suite.run_tests(report, options.match, suite.tests_of(sys.modules[__name__]))
    sys.exit(report.finish())
