"""Networks, certificates and disks as operators have them, around three members that run with --cluster."""

import contextlib
import inspect
import re
import shutil
import signal
import subprocess
import sys
import unittest
from pathlib import Path

from lab import servers, sites, suite

SUITES = [suite.Suite("surroundings", part="faults", minutes=30)]
NEEDS = ["curl"]

PROGRAM = servers.REPOSITORY / "silo-host/bin/Release/net11.0/Orleans.Coord.SiloHost.dll"
APPLICATION = servers.program_of("tests/OwnCluster")
ROOM = [f"--set=Coord:NamespaceMemoryBytes={1 << 30}"]
IN_SHOP = ("--namespace", "shop")

# Ends connections in three ways: in order, with a reset, and half, waiting for the other half.
PROBES = """
import socket, struct, sys
for port in map(int, sys.argv[1:]):
    for turn in range(42):
        with socket.create_connection(("a", port)) as probe:
            if turn % 3 == 1:
                probe.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            if turn % 3 == 2:
                probe.shutdown(socket.SHUT_WR)
                try:
                    while probe.recv(4096):
                        pass
                except ConnectionError:
                    pass
"""


def make_shop(site):
    site.coord("namespace", "create", "shop", "--key", site.key)
    site.wait(lambda: site.can("create", "/stock", "7", *IN_SHOP), "the namespace takes a write")


@contextlib.contextmanager
def hung_disk(host):
    # The log's writes sync by themselves.
    calls = "fsync,fdatasync,pwrite64"
    with subprocess.Popen(["strace", "-f", "-o", "/dev/null", "-e", f"trace={calls}", "-p", str(host.silo.pid),
                           "-e", f"inject={calls}:delay_enter=3600s"], stderr=subprocess.PIPE, text=True) as tracer:
        try:
            if "attached" not in tracer.stderr.readline():
                raise unittest.SkipTest("tracing is not permitted")
            yield
        finally:
            tracer.kill()


def test_hung_disk(site):
    """a leader whose disk hangs hands over, and health fails on every member until the disk works again"""
    site.start()
    hung = site.leader()
    with hung_disk(hung):
        site.coord("create", "/during")
        site.wait(lambda: site.leader() not in (hung, None), "another member leads")
        site.wait(lambda: all("disk hangs" in host.get("/healthz") for host in site.hosts), "/healthz fails")
        for command in ("status", "doctor"):
            said = site.coord(command, codes=(1,))
            assert f"member {hung.number}, a voter, stores no write, because its disk hangs" in said, said
        site.coord("create", "/after")
    site.wait_until_well()


def take_snapshot(host):
    host.silo.send_signal(signal.SIGSTOP)
    try:
        state = Path(f"/proc/{host.silo.pid}/stat")
        suite.eventually(lambda: state.read_text().rpartition(") ")[2][0] == "T", "the silo stands still")
        subprocess.run(["cp", "-a", "--sparse=always", host.data, host.folder / "snapshot"], check=True)
    finally:
        host.silo.send_signal(signal.SIGCONT)


def committed_of_others(folder):
    """The least that a member has recorded of how far each other one has committed."""
    lines = [line.split() for line in (folder / "SHOWN").read_text().splitlines()]
    return min(int(words[3]) for words in lines if len(words) == 4)


def test_disk_snapshots(site):
    """after disk snapshots of different ages, status names the cause, and one command brings back the newest"""
    site.start(lambda host: ROOM)
    make_shop(site)
    for host in site.hosts:
        for place, folder in (((), host.data), (IN_SHOP, next((host.data / "namespaces").iterdir()))):
            site.wait(lambda: site.can("create", f"/before-{host.name}", *place), "a write")
            zxid = zxid_of(site, f"/before-{host.name}", *place)
            site.wait(lambda: committed_of_others(folder) >= zxid, "the members have told each other")
        take_snapshot(host)
    site.coord("create", "/lost")
    for host in site.hosts:
        host.down(signal.SIGKILL)
        shutil.rmtree(host.data)
        (host.folder / "snapshot").rename(host.data)
    for host in site.hosts:
        site.up(host, *ROOM)
    site.wait(lambda: all("old cop" in host.get("/healthz") for host in site.hosts), "all name the cause")
    site.wait(lambda: "refuses connections" not in site.coord("status", codes=None), "all serve reads")
    said = site.coord("status", codes=(1, 3))
    assert "--accept-rollback" in said and "Start the members" not in said and "whether it runs" not in said, said

    manual = (servers.REPOSITORY / "docs/service/members.md").read_text()
    command = re.search(r"coord (recover --accept-rollback --data) DATA --yes", manual)[1].split()
    a, b, c = site.hosts
    assert "in use" in a.coord(*command, a.data, "--yes", codes=(1,))
    for host in site.hosts:
        host.down()
        said = host.coord(*command, host.data, codes=(2,))
        assert "are lost" in said and "namespaces/shop-" in said and (host.data / "SHOWN").exists(), said
        host.coord(*command, host.data, "--yes")
    # The two older copies are a majority. They must not go on without the newest.
    heard = len(a.said())
    site.up(a, *ROOM)
    site.up(b, *ROOM)
    site.wait(lambda: "needs every voter" in a.said()[heard:] and a.has('coord_member_linked{member="2"} 1'),
              "the older copies wait")
    assert site.leader() is None
    site.up(c, *ROOM)
    site.wait_until_well()
    for place in ((), IN_SHOP):
        site.wait(lambda: site.can("create", "/again", *place), "a write")
        found = site.coord("ls", "/", *place)
        assert all(f"before-{host.name}" in found for host in site.hosts) and "lost" not in found, found
    c.down(signal.SIGKILL)
    for place in ((), IN_SHOP):
        site.wait(lambda: site.can("create", "/by-two", *place), "a majority is enough again")


def fork_by_snapshots(site):
    """Puts a and b back to one moment, and c to a later one. Then a and b boot, and take a write without c."""
    a, b, c = site.hosts
    site.start(lambda host: ROOM)
    make_shop(site)
    take_snapshot(a)
    take_snapshot(b)
    for place in ((), IN_SHOP):
        site.coord("create", "/newest", *place)
        site.wait(lambda: c.can("stat", "/newest", "--servers", "c", *place), "c has the write")
    zxid = zxid_of(site, "/newest")
    site.wait(lambda: committed_of_others(c.data) >= zxid, "the members have told each other")
    take_snapshot(c)
    for host in site.hosts:
        host.down(signal.SIGKILL)
        shutil.rmtree(host.data)
        (host.folder / "snapshot").rename(host.data)
    site.up(a, *ROOM)
    site.up(b, *ROOM)
    site.wait(lambda: site.can("create", "/forked"), "the older copies serve")


def zxid_of(site, path, *place):
    return int(re.search(r"0x[0-9a-f]+", site.coord("stat", path, *place))[0], 16)


def accept_rollback(site, chosen=None):
    for host in site.hosts:
        host.down(signal.SIGKILL)
    for host in site.hosts:
        choice = ["--keep-this-copy"] if host is chosen else []
        host.coord("recover", "--accept-rollback", "--data", host.data, "--yes", *choice)


def start_and_list(site):
    """What the default tree and the namespace have, once all members serve and have taken a write."""
    site.start(lambda host: ROOM)
    for place in ((), IN_SHOP):
        site.wait(lambda: site.can("create", "/again", *place), "a write")
    for host in site.hosts:
        site.wait(lambda: host.can("stat", "/again", "--servers", host.name), "each member has it")
    return [site.coord("ls", "/", *place) for place in ((), IN_SHOP)]


def test_older_snapshots_boot_first(site):
    """two older copies boot first and serve: after the command, all three go on with the newest"""
    fork_by_snapshots(site)
    c = site.hosts[2]
    heard = len(c.said())
    site.up(c, *ROOM)
    suite.eventually(lambda: c.silo.poll() is not None or "as old copies" in c.said()[heard:], "c meets them",
                     sites.DEADLINE)
    c.down()
    subprocess.run(["chown", "-R", "4321:4322", c.data], check=True)
    said = c.coord("recover", "--accept-rollback", "--data", c.data, codes=(2,))
    accept_rollback(site)
    files = [file for name in ("MANIFEST", "*.wal", "*.snap") for file in c.data.rglob(name)]
    assert {(file.stat().st_uid, file.stat().st_gid) for file in files} == {(4321, 4322)}, "they stay the silo's"
    for found in start_and_list(site):
        assert "newest" in found and "forked" not in found, found
    assert zxid_of(site, "/again") > 1 << 32
    assert said.count("It is kept") == 2 and "their writes are lost too" in said, said


def test_operator_chooses_the_copy(site):
    """the newest copy boots only after the command, stops, and says what to do; the operator keeps the others' data"""
    fork_by_snapshots(site)
    a, _, c = site.hosts
    accept_rollback(site)
    for host in site.hosts:
        site.up(host, *ROOM)
    c.silo.wait(sites.DEADLINE)
    assert "even if you have before" in c.said() and list(c.data.glob("NEWEST-*")), c.said()
    accept_rollback(site, chosen=a)
    root, shop = start_and_list(site)
    assert "forked" in root and "newest" not in root + shop and "stock" in shop, (root, shop)


def test_authority_expires(site):
    """health, doctor, the log and the metric tell of an authority that expires before the members' certificates"""
    def openssl(line):
        subprocess.run(["openssl", *line.split()], cwd=site.folder, check=True, capture_output=True)

    new = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
    openssl(f"{new} -subj /CN=authority -days 3 -keyout ca.key -out ca.pem")
    openssl(f"{new} -subj /CN=silo -days 300 -CA ca.pem -CAkey ca.key -keyout silo.key -out silo.pem "
            "-addext basicConstraints=CA:FALSE")
    files = {"CertificateFile": "silo.pem", "KeyFile": "silo.key", "CaFile": "ca.pem"}
    site.start(lambda host: [f"--set=Coord:PeerTls:{name}={site.folder / file}" for name, file in files.items()],
               key=False)
    a = site.hosts[0]
    assert "authority for members expires within 3 days" in site.coord("doctor", codes=None)
    assert 'coord_certificate_expiry_timestamp_seconds{use="members_authority"}' in a.get("/metrics")
    assert a.has('coord_health{check="certificate"} 1') and "[1200]" in a.said()

    # The same authority, as it is when its days are over.
    openssl("x509 -in ca.pem -signkey ca.key -days 0 -out expired.pem")
    (site.folder / "expired.pem").rename(site.folder / "ca.pem")
    site.wait(lambda: "authority for members has expired" in a.get("/healthz"), "/healthz fails")
    assert "authority for members has expired" in site.coord("doctor", codes=(1,))


def floating(host):
    return f"10.9.1.{host.number}"


def float_addresses(site):
    """Each host is reached only at an address that the switch translates, as in a cloud."""
    inward = ", ".join(f"{floating(host)} : {host.address}" for host in site.everyone)
    outward = ", ".join(f"{host.address} : {floating(host)}" for host in site.everyone)
    site.network.run("nft", f"""table ip floating {{
        chain inward {{ type nat hook prerouting priority -100; dnat to ip daddr map {{ {inward} }}; }}
        chain outward {{ type nat hook postrouting priority 100; snat to ip saddr map {{ {outward} }}; }}
    }}""")
    for host in site.everyone:
        host.run("nft", f"""table ip private {{ chain out {{
            type filter hook output priority 0; ip daddr 10.9.0.0/24 ip daddr != {host.address} drop;
        }}; }}""")
    site.name(lambda host: [floating(host)])


def test_floating_addresses(site):
    """members that are reached at addresses which they do not have join Orleans, and carry a namespace"""
    float_addresses(site)
    site.start(lambda host: ["--address", host.name, *ROOM])
    make_shop(site)
    site.coord("status")
    assert "10.9.0." not in site.coord("get", "/zookeeper/config")

    # The setting may name that address too.
    b = site.hosts[1]
    b.down()
    site.up(b, "--address", b.name, f"--set=Coord:SiloAddress={floating(b)}", *ROOM)
    site.wait_until_well()


def test_floating_application(site):
    """an application's own silos work behind floating addresses too"""
    float_addresses(site)
    servers.build(APPLICATION)
    cluster = ("--members", "a,b,c", "--key", site.key)
    for host in site.hosts:
        host.launch("dotnet", APPLICATION, "silo", *cluster, "--data", host.data, "--address", host.name,
                    f"--{servers.PATIENT_ELECTIONS}")
    site.wait(lambda: all("ready" in host.said().split() for host in site.hosts), "all silos have started")
    site.wait(lambda: "count " in site.desk.run("dotnet", APPLICATION, "count", *cluster, codes=None), "a grain call")


def test_dropped_ipv6(site):
    """names have an IPv6 address that a firewall drops: the members, and each command, use the other address"""
    for host in site.everyone:
        host.run("ip", "address", "add", f"2001:db8::{host.number}/64", "dev", "eth0", "nodad")
        host.run("nft", "table ip6 wall { chain in { type filter hook input priority 0; meta l4proto tcp drop; }; }")
    site.name(lambda host: [f"2001:db8::{host.number}", host.address])
    assert site.desk.run("getent", "ahosts", "a").startswith("2001:"), "IPv6 is tried first"
    site.start(lambda host: ["--set=Coord:AdminHosts=*", *ROOM])
    site.coord("create", "/one")
    site.coord("status")
    site.coord("doctor")
    assert "unreachable" not in site.coord("member", "list")
    make_shop(site)
    a = site.hosts[0]
    site.desk.coord("snapshot", "save", "saved", "--admin", f"http://a:{sites.ADMIN_PORT}", "--token-file",
                    a.data / "admin-token")
    site.desk.coord("import", "--from", "a:2181", "--data", "copy")
    site.desk.up("--join", "a", "--key", site.key, "--allow", "any", f"--set=Coord:AdminPort={sites.ADMIN_PORT}",
                 f"--set={servers.PATIENT_ELECTIONS}")
    site.wait(lambda: site.desk.has("coord_orleans_joined 1"), "a further silo joins")


def test_dropped_ipv4(site):
    """the firewall drops the names' IPv4 addresses instead: status names the setting that lets the silos join"""
    for host in site.everyone:
        host.run("ip", "address", "add", f"2001:db8::{host.number}/64", "dev", "eth0", "nodad")
    for host in site.hosts:
        others = ", ".join(other.address for other in site.hosts if other is not host)
        host.run("nft", "table ip wall { chain in { type filter hook input priority 0; "
                        f"ip saddr {{ {others} }} drop; }}; }}")
    site.name(lambda host: [f"2001:db8::{host.number}", host.address])
    for host in site.hosts:
        site.up(host)
    site.wait(lambda: "Coord:SiloAddress" in site.coord("status", codes=None), "status names the cure")
    for host in site.hosts:
        host.down(signal.SIGKILL)
    site.start(lambda host: [f"--set=Coord:SiloAddress=2001:db8::{host.number}"])


def test_probes(site):
    """a load balancer's probes of the ports for members and for Orleans leave no trace in the log"""
    site.start()
    a = site.hosts[0]
    # On a busy machine, the members' own first greetings can time out, and that is logged.
    before = len(a.said())
    site.desk.run(sys.executable, "-c", PROBES, 2181, 2888, 11111, 30000)
    # A stop writes all that waits for the log.
    a.down()
    said = a.said()[before:].partition("[408]")[0]
    assert not re.search(r"Exception|Orleans\.(Networking|Connections)|\[221\]", said), said


def test_new_key(site):
    """the key is replaced as the manual says: no write is lost, namespaces go on, and the old key opens nothing"""
    manual = (servers.REPOSITORY / "docs/service/security.md").read_text().partition("### Replace the key")[2]
    site.start(lambda host: ROOM)
    make_shop(site)
    site.coord("create", "/kept", "yes")
    old = site.key
    site.desk.coord(*re.search(r"coord (key new new\.key)", manual)[1].split())
    site.key = site.desk.folder / "new.key"
    first, *others = sorted(site.hosts, key=lambda host: host.has("coord_is_leader 1"))
    first.down()
    site.up(first, *ROOM)
    site.wait(lambda: first.get("/livez") == "ok\n", "the first member runs")
    site.coord("create", "/between")
    for host in others:
        host.down()
        site.up(host, *ROOM)
        site.wait(lambda: host.get("/readyz") == "ok\n", "the members with the new key serve")
    site.wait_until_well()
    assert "yes" in site.coord("get", "/kept") and site.can("stat", "/between")
    site.wait(lambda: site.can("create", "/later", *IN_SHOP), "the namespace takes a write")
    assert "7" in site.coord("get", "/stock", *IN_SHOP)
    assert site.can("namespace", "rate", "shop", "0", "--key", site.key)
    assert not site.can("namespace", "rate", "shop", "0", "--key", old)
    servers.build(APPLICATION)
    client = ("dotnet", APPLICATION, "znodes", "--members", "a,b,c", "--key")
    site.wait(lambda: "version " in site.desk.run(*client, site.key, codes=None), "an Orleans client's call")
    assert "key is not that of" in site.desk.run(*client, old, codes=None)


def test_user_without_a_home(site):
    """a user without a name or HOME runs a member"""
    a = site.hosts[0]
    site.folder.chmod(0o755)
    site.key.chmod(0o640)
    a.folder.chmod(0o770)
    a.up("--cluster", "a", "--key", site.key, "--allow", "any", f"--set=Coord:AdminPort={sites.ADMIN_PORT}",
         before=["env", "--unset=HOME", "setpriv", "--reuid=1000650000", "--regid=0", "--clear-groups"])
    site.wait(lambda: a.has("coord_orleans_joined 1"), "the silo is in Orleans")
    site.desk.coord("create", "/served", "--servers", "a")


def start_from_zoo_cfg(site, host_of):
    for host in site.hosts:
        lines = [f"server.{other.number}={host_of(host, other)}:2888:3888;2181" for other in site.hosts]
        lines += [f"dataDir={host.data}", "4lw.commands.whitelist=mntr, reqs"]
        (host.folder / "zoo.cfg").write_text("\n".join(lines))
        host.run("sh", "-ec", '"$@" >appsettings.json', "sh", *site.program, "settings", "--from", "zoo.cfg",
                 "--myid", host.number)
        shutil.copy(site.key, host.folder)
        host.up(f"--set={servers.PATIENT_ELECTIONS}")


def test_zoo_cfg(site):
    """the settings from three zoo.cfg start a cluster, with ZooKeeper's admin port"""
    start_from_zoo_cfg(site, lambda host, other: other.name)
    site.wait_until_well()
    site.coord("create", "/moved")


def test_own_entry_is_a_wildcard(site):
    """each member calls itself 0.0.0.0, and /zookeeper/config has addresses that lead to them"""
    for host in site.hosts:
        # It knows one of the others by name, and one by address.
        names = ["0.0.0.0", site.hosts[host.number % 3].name, site.hosts[(host.number + 1) % 3].address]
        members = ",".join(f"{(host.number + turn - 1) % 3 + 1}={name}:2888;2181" for turn, name in enumerate(names))
        host.up("--address", "*", "--key", site.key, "--allow", "any", f"--set=Coord:ReplicaId={host.number}",
                f"--set=Coord:Members={members},", f"--set={servers.PATIENT_ELECTIONS}")
    wanted = [rf"server\.{host.number}=({host.name}|{host.address}):2888:\d+:participant;({host.name}|{host.address}):"
              "2181" for host in site.hosts]
    site.wait(lambda: re.search("\n".join(wanted), site.coord("get", "/zookeeper/config", codes=None)),
              "no wildcard is left")


def on_a_site(test, program):
    def run():
        with sites.Site(["dotnet", program]) as site:
            return test(site)
    run.__doc__ = inspect.getdoc(test)
    return run


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--program", type=Path, help="Orleans.Coord.SiloHost.dll of another version")
    options = parser.parse_args()
    tests = suite.tests_of(sys.modules[__name__])
    if options.server != "coord":
        print(suite.summary(0, 0, len(tests)))
        sys.exit(0)
    if not options.program:
        subprocess.run(["./coord", "settings"], cwd=servers.REPOSITORY, check=True, stdout=subprocess.DEVNULL)
    report = suite.Report("surroundings")
    suite.run_tests(report, options.match, [on_a_site(test, options.program or PROGRAM) for test in tests])
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
