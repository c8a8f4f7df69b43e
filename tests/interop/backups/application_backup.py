"""The steps of docs/orleans/disks.md for an application with `UseCoordCluster`."""

import contextlib
import re
import subprocess
import sys
import tempfile
from datetime import datetime, timezone
from pathlib import Path

from lab import servers, suite, zkwire
from lab.scenarios import chaos

SUITES = [suite.Suite("application-backup", part="operations", minutes=20)]

APPLICATION = servers.REPOSITORY / chaos.APPLICATION
PROGRAM = servers.REPOSITORY / chaos.SILO
COUNTS = [f"grain-state counter-{number}" for number in range(4)] + ["singleton importer"]
REMINDERS = [f"reminder of-silo-{number}" for number in (1, 2, 3)]


def coord(*words):
    done = subprocess.run(["dotnet", PROGRAM, *map(str, words)], stdin=subprocess.DEVNULL, capture_output=True,
                          text=True)
    assert done.returncode == 0, f"{words}: {done.stdout}{done.stderr}"
    return done.stdout


@contextlib.contextmanager
def running(folder, name, addresses, is_first):
    """Runs three silos on the data in `folder/name`. Yields a function that tells what they have done so far."""
    logs = [folder / f"{name}-{number}.log" for number in (1, 2, 3)]

    def facts():
        found = {}
        for log in logs:
            for kind, what, value in re.findall(r"^fact (\S+) \d+ \d+ (\S+) (\d+) \d+$", log.read_text(), re.MULTILINE):
                found.setdefault(f"{kind} {what}", []).append(int(value))
        return found

    with contextlib.ExitStack() as ends:
        for number, (address, log) in enumerate(zip(addresses, logs), 1):
            silo = subprocess.Popen(
                ["dotnet", APPLICATION, f"members={','.join(addresses)}", "key=ensemble.key", f"data={name}/{number}",
                 f"silo={number}", f"first={is_first}", f"set:MemberAddress={address}", "set:ClientPort=0",
                 "set:ElectionTimeoutMs=2000", f"set:Backup:To={folder}/backup", "set:Backup:IntervalMs=500"],
                cwd=folder, stdin=subprocess.DEVNULL, stdout=ends.enter_context(open(log, "w")),
                stderr=subprocess.STDOUT)
            ends.callback(silo.wait)
            ends.callback(silo.kill)
        try:
            suite.eventually(lambda: set(COUNTS + REMINDERS) <= set(facts()), "all grains and reminders work")
        except AssertionError as failure:
            raise AssertionError("\n".join([str(failure), *(log.read_text()[-3000:] for log in logs)])) from None
        yield facts


def test_restore():
    """all silos lose their data, and grain states, reminders and the singleton go on from the backup"""
    addresses = [f"{zkwire.HOST}:{servers.free_port()}" for _ in range(3)]
    with tempfile.TemporaryDirectory(prefix="interop-") as name:
        folder = Path(name)
        backup = folder / "backup"
        backup.mkdir()
        coord("key", "new", folder / "ensemble.key")
        with running(folder, "old", addresses, is_first=True) as facts:
            before = facts()
            moment = datetime.now(timezone.utc).isoformat(timespec="milliseconds").replace("+00:00", "Z")
            suite.eventually(
                lambda: any(backup.iterdir()) and any(
                    end > moment for end in re.findall(" to ([^,]*),", coord("backup", "list", "--from", backup))),
                "the backup has all that was done")
        coord("backup", "restore", "--from", backup, "--voters", "1,2,3",
              *(word for number in (1, 2, 3) for word in ("--data", folder / f"new/{number}")))
        with running(folder, "new", addresses, is_first=False) as facts:
            after = facts()
        for count in COUNTS:
            assert min(after[count]) > max(before[count]), (count, before[count], after[count])


def main():
    options = suite.arguments(__doc__).parse_args()
    report = suite.Report("application-backup")
    if options.server != "coord":
        report.add("SKIP", "all", "for our own silos")
    else:
        servers.build(APPLICATION, PROGRAM)
        suite.run_tests(report, options.match, [test_restore])
    report.finish()
    sys.exit(1 if report.failed else 0)


if __name__ == "__main__":
    main()
