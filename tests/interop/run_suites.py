"""Runs the suites, several at a time, each in its own process group, and adds up their results."""

import argparse
import ast
import itertools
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

TESTS = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(TESTS))

from lab import catalog, postgres, servers, suite, tools  # noqa: E402
from lab.catalog import PARTS  # noqa: E402

# As many run at a time: most of them wait more than they work.
AT_ONCE = 4
LONG_AT_ONCE = 3
# What `tests/run` sets for short-lived processes. A suite that measures runs without them.
SHORTCUTS = {"DOTNET_TieredPGO", "DOTNET_EnableWriteXorExecute"}
# The Debian packages that the lab itself uses. Without one, it skips the tests that need it.
PACKAGES = ["zookeeper", "python3-kazoo", "openssl", "iproute2", "nftables", "strace", "e2fsprogs", "postgresql",
            "redis-server", "libfaketime", "gcc", "libc6-dev", "prometheus", "chromium", "wine64"]
# The core packages of MariaDB have its programs without its service.
LONG_PACKAGES = ["curl", "npm", "pgbouncer", "mariadb-server-core", "mariadb-client-core"]
LAST_LINE = re.compile(r"(\d+) passed, (\d+) failed, (\d+) skipped\n")


class Lanes:
    """Runs suites, as many at a time as there are lanes.

    With one lane a suite's lines are shown as they come, with more when it has ended, so that they are not mixed.
    """

    def __init__(self, count, long):
        self._long = long
        self._live = count == 1
        self._pool = futures.ThreadPoolExecutor(count)
        self._running = set()
        # Of each suite the seconds that it ran, and those of a processor that it and its processes used.
        self.took = {}

    def run(self, commands):
        """The counts of all suites: passed, failed, skipped. `commands`: each a suite and its options."""
        runs = [self._pool.submit(self._run, *command) for command in commands]
        try:
            return [sum(counts) for counts in zip((0, 0, 0), *(run.result() for run in runs))]
        finally:
            # When the run was interrupted, no further suite starts, and those under way get the time to tidy up.
            self._pool.shutdown(wait=False, cancel_futures=True)
            for process in list(self._running):
                _end(process)
            self._pool.shutdown()

    def _run(self, one, *options):
        left_out = SHORTCUTS if self._long and one.measures else ()
        environment = {key: value for key, value in os.environ.items() if key not in left_out}
        process = subprocess.Popen([sys.executable, one.file, *options], stdout=subprocess.PIPE, text=True,
                                   errors="replace", start_new_session=True, env=environment, cwd=TESTS / "interop")
        self._running.add(process)
        began = time.monotonic()
        hung = threading.Timer(one.minutes * 60, _end, [process])
        hung.start()
        try:
            return self._pass_on(process, one.name)
        finally:
            used = _processor_seconds(process)
            hung.cancel()
            _end(process)
            self.took[one.name] = time.monotonic() - began, used
            self._running.discard(process)

    def _pass_on(self, process, name):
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
            lines.append(f"FAIL  {name}: ended with code {process.wait()} before its last line\n")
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
    alone = [command for command in commands if command[0].is_alone(long)]
    together = sorted((command for command in commands if command not in alone), key=lambda each: -each[0].minutes)
    shared, single = Lanes(1 if len(together) <= 1 else LONG_AT_ONCE if long else AT_ONCE, long), Lanes(1, long)
    counts = shared.run(together)
    # `tests/run` runs the unit tests meanwhile, and removes this file when they have ended.
    while alone and os.path.exists(os.environ.get("COORD_BUSY", "")):
        time.sleep(1)
    counts = [sum(both) for both in zip(counts, single.run(alone))]
    return counts, shared.took | single.took


def why_not(one, server, missing):
    """Why a suite cannot run on this machine; None if it can."""
    if lacking := [package for package in one.needs if package in missing]:
        return f"needs Debian's {', '.join(lacking)}"
    return postgres.not_ours(server) if "--orleans" in one.options else None


def suites_of(suites, part):
    """The suites of a part of `--long`, or of all parts; without one, those of the short run."""
    return [one for one in suites.values() if (one.short if part is None else part in ("all", one.part))]


def print_parts(suites):
    for part, subject in PARTS.items():
        print(textwrap.fill(f"{subject}: {', '.join(one.name for one in suites_of(suites, part))}", 116,
                            initial_indent=f"  {part:13}", subsequent_indent=" " * 15, break_on_hyphens=False))


def print_subjects(suites):
    for file, own in itertools.groupby(suites.values(), lambda one: one.file):
        summary = ast.get_docstring(ast.parse(file.read_text())).partition("\n\n")[0]
        print(f"{file.parent.name}/{file.name}: {', '.join(one.name for one in own)}")
        print(textwrap.fill(summary, 116, initial_indent="    ", subsequent_indent="    "))


def main():
    try:
        suites = catalog.suites()
    except ValueError as broken:
        sys.exit(f"run: {broken}")
    os.environ["PYTHONPATH"] = str(TESTS)
    # An interrupted run still stops its processes. This comes before any suite starts: a script's background job
    # ignores SIGINT, and without a handler here, so would the samples that the tests stop with it.
    for interruption in (signal.SIGINT, signal.SIGTERM):
        signal.signal(interruption, lambda *_: sys.exit("interrupted"))
    if len(sys.argv) > 1 and not sys.argv[1].startswith("-"):
        if not (one := suites.get(sys.argv[1])):
            sys.exit(f"run: no suite {sys.argv[1]}; there are {', '.join(sorted(suites))}")
        if reason := why_not(one, "coord", tools.install(one.needs)):
            sys.exit(f"run: {one.name} {reason}")
        os.execv(sys.executable, [sys.executable, one.file, *one.options, *sys.argv[2:]])

    parser = argparse.ArgumentParser(prog="run", description=__doc__,
                                     epilog="`run SUITE [OPTIONS]` runs one suite with options of its own.")
    parser.add_argument("--server", choices=servers.KINDS, default="coord")
    parser.add_argument("--long", nargs="?", const="all", choices=["all", *PARTS], metavar="PART",
                        help="the slow suites too, and all at full length; with a part's name, only its suites")
    parser.add_argument("--list", action="store_true", help="list the suites by subject, with what they check")
    parser.add_argument("--parts", action="store_true", help="list the parts of --long with their suites")
    parser.add_argument("--orleans", action="store_true", help="only clients against three silos of an Orleans cluster")
    parser.add_argument("--only", action="append", default=[], metavar="SUITE[:TEXT]",
                        help="only this suite; may be given several times")
    parser.add_argument("--set", action="append", default=[], metavar="Section:Key=Value")
    options = parser.parse_args()
    if options.parts or options.list:
        (print_parts if options.parts else print_subjects)(suites)
        return
    only = dict(each.partition(":")[::2] for each in options.only)
    if unknown := set(only) - set(suites):
        parser.error(f"no suite {', '.join(sorted(unknown))}; there are {', '.join(sorted(suites))}")

    common = ["--server", options.server]
    for setting in options.set:
        common += ["--set", setting]
    if only:
        chosen = [suites[name] for name in only]
    elif options.orleans:
        chosen = [one for one in suites.values() if "--orleans" in one.options]
    else:
        chosen = suites_of(suites, options.long)
    needed = [package for one in chosen for package in one.needs]
    missing = tools.install([*PACKAGES, *(LONG_PACKAGES if options.long else []), *needed])
    left_out = {one.name: reason for one in chosen if (reason := why_not(one, options.server, missing))}
    for name, reason in left_out.items():
        print(f"SKIP  {name}: {reason}", flush=True)
    commands = [(one, *common, "--match=" + only.get(one.name, ""), *one.options,
                 *(one.long_options if options.long else [])) for one in chosen if one.name not in left_out]
    (passed, failed, skipped), took = run_all(commands, options.long)
    print("seconds (of a processor): " + ", ".join(
        f"{each} {seconds:.0f} ({used:.0f})"
        for each, (seconds, used) in sorted(took.items(), key=lambda entry: -entry[1][0]))
        + f"; in all ({sum(used for _, used in took.values()):.0f})")
    print(suite.summary(passed, failed, skipped + len(left_out)))
    sys.exit(1 if failed or not passed else 0)


if __name__ == "__main__":
    main()
