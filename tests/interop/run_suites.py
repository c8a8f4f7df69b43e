"""Runs the suites, several at a time, each in its own process group, and adds up their results."""

import argparse
import os
import re
import signal
import subprocess
import sys
import textwrap
import threading
import time
from concurrent import futures
from pathlib import Path

import postgres
import servers
import suite

HERE = Path(__file__).resolve().parent

# The parts of `--long`. Each but the two of an hour should take at most 45 minutes on two cores; split a longer one.
PARTS = {
    "clients": "other projects' clients, ours, and the protocol",
    "operations": "commands, monitoring, backups, imports and upgrades",
    "faults": "crashes, cut links, and failing disks and databases",
    "cluster": "Orleans' cluster, its duties, and namespaces",
    "promises": "one holder and rising tokens on each way to run, under each fault of one silo",
    "chaos-coord": "half an hour of random faults on `coord up --cluster`",
    "chaos-app": "the same on an application with `UseCoordCluster`",
    "chaos-store": "20 minutes of the same on an application with the log in its PostgreSQL",
    "stores": "the log in grain storage, on PostgreSQL, PgBouncer, MariaDB, Redis and Azurite",
    "idle-store": "an hour in which the log in grain storage may not grow",
    "power-cut": "100 power cuts",
    "soak": "an hour in which nothing may leak",
    "hostile": "hostile clients and peers",
    "memory": "overload, and full trees in small heaps",
    "packages": "the packages, programs that use them, other platforms, and the site",
    "windows": "the unit tests, the samples and Windows' own SDK, under Wine",
    "deployment": "the Debian package, the image, and Kubernetes",
}
# The program of each suite, its part, the minutes after which it must have hung, and its options. In the order they
# start: the longest first, so that none is left alone in the end.
SUITES = {
    "kazoo": ("kazoo_suite.py", "clients", 20),
    "promises": ("promises.py", "promises", 90),
    "clusters": ("clusters.py", "cluster", 20),
    "hostile": ("hostile.py", "hostile", 40),
    "hostile-peers": ("hostile_peers.py", "hostile", 25),
    "admission": ("admission.py", "memory", 20),
    "diskless": ("diskless.py", "faults", 20),
    "windows": ("windows.py", "windows", 120),
    "dotnet": ("dotnet_client.py", "clients", 20),
    "import": ("importing.py", "operations", 40),
    "kill9": ("kill9", "faults", 40),
    "samples": ("samples.py", "clients", 20),
    "votes": ("votes.py", "cluster", 60),
    "duties": ("duties.py", "cluster", 60),
    "mixed-work": ("mixed_work.py", "operations", 30),
    "membership": ("membership.py", "operations", 20),
    "ensemble": ("ensemble.py", "faults", 20),
    "dotnet-orleans": ("dotnet_client.py", "clients", 20, "--orleans"),
    "chaos": ("chaos.py", "faults", 90),
    "chaos-proxies": ("chaos.py", "faults", 20, "--links", "proxies"),
    # The shape that has all the load. This seed begins with a dark connection beside a full tree.
    "chaos-minute": ("chaos.py", "faults", 30, "--shape", "application", "--members", "4", "--namespaces", "1",
                     "--seed", "31", "--seconds", "60", "--recovery", "180",
                     "--faults", "dark-connection,full-tree,kill-leader,move"),
    "chaos-coord": ("chaos.py", "chaos-coord", 60, "--shape", "program"),
    "chaos-app": ("chaos.py", "chaos-app", 60, "--shape", "application"),
    # After a kill of all silos, Orleans may admit the new ones only at its next read of the table, a minute later.
    "chaos-store": ("chaos.py", "chaos-store", 60, "--shape", "store", "--recovery", "120"),
    "stores": ("stores.py", "stores", 90),
    "idle-store": ("stores.py", "idle-store", 90, "--idle", "3600"),
    "soak": ("chaos.py", "soak", 90, "--shape", "application", "--members", "4", "--soak"),
    "power-cut": ("power_cut.py", "power-cut", 90),
    "application-backup": ("application_backup.py", "operations", 20),
    "memory": ("memory.py", "memory", 40),
    "grid": ("grid.py", "cluster", 20),
    "conformance-orleans": ("conformance", "clients", 20, "--orleans"),
    "readme": ("readme.py", "packages", 30),
    "packages": ("packages.py", "packages", 20),
    "applications": ("applications.py", "packages", 60),
    "compatibility": ("compatibility.py", "operations", 20),
    "removed-ways": ("removed_ways.py", "operations", 30),
    "released-programs": ("released_programs.py", "packages", 30),
    "admin": ("admin.py", "operations", 10),
    "monitoring": ("monitoring.py", "operations", 10),
    "dashboard": ("dashboard.py", "operations", 10),
    "supporting": ("supporting.py", "operations", 20),
    "steering": ("steering.py", "operations", 20),
    "operating": ("operating.py", "operations", 10),
    "recovery": ("recovery.py", "operations", 10),
    "backup": ("backup.py", "operations", 10),
    "conformance": ("conformance", "clients", 10),
    "clouds": ("clouds.py", "operations", 10),
    "cli-tool": ("cli_tool.py", "operations", 10),
    "wire": ("wire", "clients", 10),
    "cli": ("cli.py", "operations", 10),
    "zkcli-orleans": ("zkcli.py", "clients", 10, "--orleans"),
    "cclient-orleans": ("cclient.py", "clients", 10, "--orleans"),
    "tutorial": ("tutorial.py", "clients", 10),
    "malformed": ("malformed", "hostile", 10),
    "tls": ("tls.py", "clients", 10),
    "zkcli": ("zkcli.py", "clients", 10),
    "cclient": ("cclient.py", "clients", 10),
    "others": ("others.py", "clients", 20),
    "secured": ("secured.py", "clients", 10),
    "clickhouse": ("clickhouse.py", "clients", 20),
    "kazoo-orleans": ("kazoo_suite.py", "clients", 30, "--orleans"),
    "upgrade": ("upgrading.py", "operations", 30),
    "portable": ("portable.py", "packages", 40),
    "versions": ("versions.py", "packages", 40),
    "shipping": ("shipping.py", "deployment", 60),
    "kubernetes": ("kubernetes.py", "deployment", 60),
    "kubernetes-applications": ("kubernetes_applications.py", "deployment", 60),
    "stateful-web": ("stateful_web.py", "deployment", 20),
    "moving-in": ("moving_in.py", "operations", 30),
    "production": ("production.py", "deployment", 60),
    "site": ("docs_site.py", "packages", 30),
    "fulltrees": ("fulltrees.py", "memory", 40),
    "disks": ("disks.py", "faults", 20),
    "holders": ("holders.py", "faults", 40),
    "liveness": ("liveness.py", "faults", 40),
    "lease-model": ("lease_model.py", "faults", 10),
    "surroundings": ("surroundings.py", "faults", 30),
    "mistakes": ("mistakes.py", "operations", 20),
    "own-cluster": ("own_cluster.py", "cluster", 60),
    "namespaces": ("namespaces.py", "cluster", 40),
    "namespace-operations": ("namespace_operations.py", "cluster", 40),
    "kazoo-namespace": ("kazoo_suite.py", "cluster", 30, "--namespace"),
    "lockouts": ("lockouts.py", "cluster", 40),
    "founding": ("founding.py", "cluster", 20),
    "strangers": ("strangers.py", "cluster", 10),
    "replacing": ("replacing.py", "cluster", 90),
    "many-namespaces": ("many_namespaces.py", "cluster", 20),
    "tenants": ("tenants.py", "cluster", 20),
    "tenant-churn": ("tenant_churn.py", "cluster", 60),
    "tenants-applications": ("tenants.py", "cluster", 30, "--applications"),
    "namespaces-applications": ("tenants.py", "cluster", 40, "--namespaces"),
    "namespace-health": ("namespace_health.py", "cluster", 30),
    "namespace-health-application": ("namespace_health.py", "cluster", 30, "--application"),
}
assert {part for _, part, *_ in SUITES.values()} == set(PARTS), "each suite needs one of PARTS, and each part a suite"
# Clients against three silos of an Orleans cluster.
ORLEANS = [name for name, (_, _, _, *options) in SUITES.items() if "--orleans" in options]
# As many run at a time: most of them wait more than they work.
AT_ONCE = 4
LONG_AT_ONCE = 3
# With `--long` these report waits. So silos must run as they do for users, without the shortcuts of `tests/run`.
MEASURING = {"hostile", "admission", "memory", "fulltrees"}
SHORTCUTS = {"DOTNET_TieredPGO", "DOTNET_EnableWriteXorExecute"}
# With `--long` these have the machine to themselves. They measure, they count elections, or they build and so change
# the others' programs.
ALONE = MEASURING | {"released-programs", "packages", "shipping", "portable", "production", "kubernetes", "site",
                     "namespaces", "applications", "holders", "liveness", "namespaces-applications", "promises"}
# These judge how long a recovery takes, or how resources grow.
TRIALS = {"chaos-coord", "chaos-app", "chaos-store", "soak", "idle-store"}
ALONE |= TRIALS | {"readme", "versions", "windows", "stores", "kubernetes-applications"}
# Also without `--long`: beside other suites, its silos would spend the minute on their starts.
ALWAYS_ALONE = {"chaos-minute"}
# Only with `--long`, or when named.
LONG_ONLY = {"holders", "lease-model", "votes", "duties", "released-programs", "portable", "versions",
             "others", "applications", "upgrade", "shipping", "kubernetes", "production", "site", "packages", "samples",
             "dashboard", "operating", "recovery", "backup", "chaos", "dotnet-orleans", "kazoo-orleans",
             "steering", "supporting", "clouds", "secured", "clickhouse", "surroundings",
             "zkcli-orleans", "cclient-orleans", "disks", "mistakes", "conformance-orleans", "fulltrees",
             "namespace-health", "tenants", "tenants-applications", "namespaces-applications",
             "namespace-health-application", "tenant-churn",
             "own-cluster", "namespaces", "namespace-operations", "kazoo-namespace", "chaos-proxies",
             "lockouts", "liveness", "many-namespaces", "replacing", "strangers", "mixed-work"}
LONG_ONLY.add("readme")
LONG_ONLY |= TRIALS | {"power-cut", "application-backup", "kubernetes-applications", "stateful-web", "moving-in"}
# What `--long` adds.
LONGER = {
    "kill9": ["--rounds", "100"],
    "lockouts": ["--rounds", "30"],
    "malformed": ["--connections", "5000"],
    "hostile": ["--long"],
    "admission": ["--long"],
    "hostile-peers": ["--long"],
    "ensemble": ["--long"],
    "grid": ["--long"],
    "diskless": ["--long"],
    "memory": ["--long"],
    "membership": ["--long"],
    "chaos": ["--seconds", "460"],
    "chaos-coord": ["--seconds", "1800"],
    "chaos-app": ["--seconds", "1800"],
    "chaos-store": ["--seconds", "1200"],
    "stores": ["--long"],
    "promises": ["--long"],
    "soak": ["--seconds", "3600"],
    "power-cut": ["--rounds", "100"],
    # Proxies only stand in where namespaces are not permitted. They have the same faults, but none of disks.
    "chaos-proxies": ["--seconds", "60"],
    "kazoo": ["--ensemble"],
    "zkcli": ["--ensemble"],
    "cclient": ["--ensemble"],
    "packages": ["--long"],
    "windows": ["--long"],
    "dotnet": ["--long"],
    "import": ["--long"],
    "admin": ["--long"],
    "compatibility": ["--long"],
    "removed-ways": ["--long"],
    "cli-tool": ["--long"],
    "clouds": ["--long"],
}
# The Debian packages of `run` without which a suite cannot run.
KAZOO = ("zookeeper", "python3-kazoo")
NEEDS = {
    "namespaces.py": ("python3-kazoo", "openssl"),
    "clusters.py": ("python3-kazoo",),
    "upgrading.py": ("python3-kazoo",),
    "liveness.py": ("iproute2", "nftables"),
    "lockouts.py": ("iproute2", "nftables"),
    "many_namespaces.py": ("iproute2",),
    "readme.py": ("iproute2", "nftables", "postgresql"),
    "strangers.py": ("iproute2", "postgresql"),
    "namespace_operations.py": (*KAZOO, "prometheus", "chromium"),
    "kazoo_suite.py": ("python3-kazoo", "python3-pytest", "python3-mock", "python3-objgraph"),
    "secured.py": ("zookeeper", "python3-kazoo", "python3-pytest", "python3-mock", "python3-objgraph", "krb5-kdc",
                   "krb5-admin-server", "krb5-user", "python3-kerberos", "python3-pure-sasl", "default-jdk-headless"),
    "zkcli.py": ("zookeeper",),
    "cclient.py": ("zookeeper-bin", "libzookeeper-mt-dev", "gcc", "libc6-dev"),
    "importing.py": KAZOO,
    "tls.py": (*KAZOO, "openssl"),
    "cli_tool.py": ("zookeeper",),
    "tutorial.py": ("python3-kazoo",),
    "removed_ways.py": ("python3-kazoo", "redis-server"),
    "compatibility.py": ("python3-kazoo", "redis-server"),
    "monitoring.py": ("prometheus", "openssl"),
    "membership.py": ("openssl",),
    "hostile_peers.py": ("openssl",),
    "recovery.py": ("python3-kazoo", "openssl"),
    "dashboard.py": ("zookeeper", "chromium"),
    "supporting.py": ("chromium", "nginx"),
    "steering.py": ("chromium", "prometheus", "python3-kazoo", "redis-server"),
    "applications.py": ("python3-kazoo", "gcc", "postgresql"),
    "others.py": ("libcurator-recipes-java", "default-jdk-headless"),
    "disks.py": ("strace",),
    "lease_model.py": ("spin", "gcc", "libc6-dev"),
    "chaos.py": ("iproute2", "e2fsprogs", "nftables", "strace", "python3-kazoo"),
    "promises.py": ("iproute2", "e2fsprogs", "nftables", "strace", "python3-kazoo", "redis-server", "libfaketime"),
    "stores.py": ("python3-kazoo", "redis-server"),
    "versions.py": ("postgresql",),
    "windows.py": ("wine64", "python3-kazoo", "redis-server"),
    "power_cut.py": ("e2fsprogs", "strace"),
    "kubernetes.py": ("buildah", "containerd"),
    "kubernetes_applications.py": ("buildah", "containerd", "redis-server"),
    "moving_in.py": ("redis-server",),
    "shipping.py": ("qemu-user-static",),
}
LAST_LINE = re.compile(r"(\d+) passed, (\d+) failed, (\d+) skipped\n")


class Lanes:
    """Runs suites, as many at a time as there are lanes.

    With one lane a suite's lines are shown as they come, with more when it has ended, so that they are not mixed.
    """

    def __init__(self, count, measuring=()):
        self._measuring = measuring
        self._live = count == 1
        self._pool = futures.ThreadPoolExecutor(count)
        self._running = set()
        # Of each suite the seconds that it ran, and those of a processor that it and its processes used.
        self.took = {}

    def run(self, commands):
        """The counts of all suites: passed, failed, skipped. `commands`: name, minutes to live, program, options."""
        runs = [self._pool.submit(self._run, *command) for command in commands]
        try:
            return [sum(counts) for counts in zip((0, 0, 0), *(run.result() for run in runs))]
        finally:
            # When the run was interrupted, no further suite starts, and those under way get the time to tidy up.
            self._pool.shutdown(wait=False, cancel_futures=True)
            for process in list(self._running):
                _end(process)
            self._pool.shutdown()

    def _run(self, name, minutes, program, *options):
        left_out = SHORTCUTS if name in self._measuring else ()
        environment = {key: value for key, value in os.environ.items() if key not in left_out}
        process = subprocess.Popen([HERE / program, *options], stdout=subprocess.PIPE, text=True, errors="replace",
                                   start_new_session=True, env=environment)
        self._running.add(process)
        began = time.monotonic()
        hung = threading.Timer(minutes * 60, _end, [process])
        hung.start()
        try:
            return self._pass_on(process, program)
        finally:
            used = _processor_seconds(process)
            hung.cancel()
            _end(process)
            self.took[name] = time.monotonic() - began, used
            self._running.discard(process)

    def _pass_on(self, process, program):
        """Prints what the suite prints, except its last line; returns that line's counts."""
        counts, lines = None, []
        for line in process.stdout:
            if found := LAST_LINE.fullmatch(line):
                counts = tuple(int(number) for number in found.groups())
            elif self._live:
                print(line, end="", flush=True)
            else:
                lines.append(line)
        if counts is None:
            lines.append(f"FAIL  {program}: ended with code {process.wait()} before its last line\n")
            counts = 0, 1, 0
        print("".join(lines), end="", flush=True)
        return counts


def _end(process):
    """Gives a suite the time to tidy up; then whatever it left behind ends."""
    _signal(process, signal.SIGTERM)
    try:
        process.wait(servers.STOP_DEADLINE)
    except subprocess.TimeoutExpired:
        pass
    _signal(process, signal.SIGKILL)
    process.wait()


def _processor_seconds(process):
    """The resources that a process and its children have used. Waits for its end, but does not reap it."""
    try:
        os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOWAIT)
        # User and system time, its own and its children's, after the command's name, which may itself hold blanks.
        ticks = Path(f"/proc/{process.pid}/stat").read_text().rpartition(")")[2].split()[11:15]
    except (ChildProcessError, FileNotFoundError):
        return 0  # it hung, and was ended
    return sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK")


def _signal(process, how):
    try:
        os.killpg(process.pid, how)
    except ProcessLookupError:
        pass


def run_all(commands, long):
    """The counts of all suites, and how long each one took."""
    alone = [command for command in commands if command[0] in ALWAYS_ALONE or long and command[0] in ALONE]
    together = [command for command in commands if command not in alone]
    if long:
        together.sort(key=lambda command: -command[1])
    shared, single = Lanes(1 if len(together) <= 1 else LONG_AT_ONCE if long else AT_ONCE), Lanes(1, MEASURING)
    counts = [sum(both) for both in zip(shared.run(together), single.run(alone))]
    return counts, shared.took | single.took


def why_not(name, server):
    """Why a suite cannot run on this machine; None if it can."""
    missing = os.environ.get("COORD_MISSING_PACKAGES", "").split()
    if lacking := [package for package in NEEDS.get(SUITES[name][0], ()) if package in missing]:
        return f"needs Debian's {', '.join(lacking)}"
    return postgres.not_ours(server) if name in ORLEANS else None


def suites_of(part):
    """The suites of a part of `--long`, or of all parts; without one, those of the short run."""
    if part is None:
        return [name for name in SUITES if name not in LONG_ONLY]
    return [name for name, (_, its_part, *_) in SUITES.items() if part in ("all", its_part)]


def print_parts():
    for part, subject in PARTS.items():
        print(textwrap.fill(f"{subject}: {', '.join(suites_of(part))}", 116, initial_indent=f"  {part:12}",
                            subsequent_indent=" " * 14, break_on_hyphens=False))


def main():
    parser = argparse.ArgumentParser(prog="run", description=__doc__)
    parser.add_argument("--server", choices=servers.KINDS, default="coord")
    parser.add_argument("--long", nargs="?", const="all", choices=["all", *PARTS], metavar="PART",
                        help="the slow suites too, and all at full length; with a part's name, only its suites")
    parser.add_argument("--parts", action="store_true", help="list the parts of --long with their suites")
    parser.add_argument("--orleans", action="store_true", help=f"only {', '.join(ORLEANS)}")
    parser.add_argument("--only", action="append", default=[], metavar="SUITE[:TEXT]",
                        help=f"one of {', '.join(SUITES)}; may be given several times")
    parser.add_argument("--set", action="append", default=[], metavar="Section:Key=Value")
    options = parser.parse_args()
    if options.parts:
        print_parts()
        return
    only = dict(each.partition(":")[::2] for each in options.only)
    if unknown := set(only) - set(SUITES):
        parser.error(f"no suite {', '.join(sorted(unknown))}; there are {', '.join(SUITES)}")

    # An interrupted run still stops its processes.
    for interruption in (signal.SIGINT, signal.SIGTERM):
        signal.signal(interruption, lambda *_: sys.exit("interrupted"))
    common = ["--server", options.server]
    for setting in options.set:
        common += ["--set", setting]
    chosen = list(only) if only else ORLEANS if options.orleans else suites_of(options.long)
    left_out = {each: reason for each in chosen if (reason := why_not(each, options.server))}
    for each, reason in left_out.items():
        print(f"SKIP  {each}: {reason}", flush=True)
    commands = []
    for each in chosen:
        program, _, minutes, *own = SUITES[each]
        if each not in left_out:
            commands.append((each, minutes, program, *common, "--match=" + only.get(each, ""), *own,
                             *(LONGER.get(each, []) if options.long else [])))
    (passed, failed, skipped), took = run_all(commands, options.long)
    print("seconds (of a processor): " + ", ".join(
        f"{each} {seconds:.0f} ({used:.0f})"
        for each, (seconds, used) in sorted(took.items(), key=lambda entry: -entry[1][0]))
        + f"; in all ({sum(used for _, used in took.values()):.0f})")
    print(suite.summary(passed, failed, skipped + len(left_out)))
    sys.exit(1 if failed or not passed else 0)


if __name__ == "__main__":
    main()
