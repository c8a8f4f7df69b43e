"""A PostgreSQL server for tests."""

import os
import re
import shutil
import subprocess
import tempfile
import time
from pathlib import Path

from lab import servers

# Those of the newest version that is installed.
PROGRAMS = max(Path("/usr/lib/postgresql").glob("*/bin"), key=lambda folder: float(folder.parent.name),
               default=Path("/usr/lib/postgresql/none/bin"))


class Postgres:
    """A new database server in a temporary folder. PostgreSQL refuses to run as root, so root runs it as postgres."""

    # Where its folder is made, by default among the temporary files.
    parent: str | None = None
    # As docs/app/production.md recommends.
    tuning = "-c backend_flush_after=256kB -c wal_init_zero=off"

    def __enter__(self):
        self.folder = Path(tempfile.mkdtemp(prefix="interop-", dir=self.parent))
        self.port = servers.free_port()
        if os.geteuid() == 0:
            shutil.chown(self.folder, "postgres")
        self._run("initdb", "--auth=trust", "--no-sync", "--username=coord")
        self.start()
        return self

    def __exit__(self, *_):
        self.stop()
        shutil.rmtree(self.folder, ignore_errors=True)

    def start(self):
        self._run("pg_ctl", "start", "--wait", "--silent", f"--log={self.folder}/log",
                  f"--options=-p {self.port} -k {self.folder} -c listen_addresses=127.0.0.1 {self.tuning}")

    def stop(self):
        self._run("pg_ctl", "stop", "--mode=immediate", "--wait")

    def restart(self, pause):
        self.stop()
        time.sleep(pause)
        self.start()

    def connection_string(self, database="postgres"):
        return f"Host=127.0.0.1;Port={self.port};Username=coord;Database={database};Timeout=30"

    def setting(self, database="postgres"):
        return f"Coord:Database={self.connection_string(database)}"

    def query(self, text):
        self._psql(f"--command={text}")

    def load(self, dump):
        self._psql(f"--file={dump}")

    def save(self, dump):
        text = subprocess.run([PROGRAMS / "pg_dump", "--host=127.0.0.1", f"--port={self.port}", "--username=coord",
                               "--no-owner", "postgres"], check=True, text=True, stdout=subprocess.PIPE).stdout
        # An older psql does not know these two commands.
        dump.write_text(re.sub(r"^\\(un)?restrict .*\n", "", text, flags=re.MULTILINE))

    def _psql(self, what):
        subprocess.run([PROGRAMS / "psql", "--host=127.0.0.1", f"--port={self.port}", "--username=coord", "--quiet",
                        "--set=ON_ERROR_STOP=1", what, "postgres"], check=True, stdout=subprocess.DEVNULL)

    def _run(self, program, *options):
        command = [PROGRAMS / program, f"--pgdata={self.folder}/data", *options]
        if os.geteuid() == 0:
            command = ["runuser", "--user=postgres", "--", *command]
        subprocess.run(command, check=True, cwd=self.folder, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                       stderr=subprocess.STDOUT)


def coord(*arguments):
    """Runs a command of ours to its end; returns its code and all it printed."""
    done = subprocess.run(["./coord", *arguments], cwd=servers.REPOSITORY, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=servers.START_DEADLINE)
    return done.returncode, done.stdout


def not_ours(server):
    """Why tests of an Orleans cluster cannot run against a server; None if they can."""
    return None if server == "coord" else "our own clustering"


def missing(server):
    """Why tests of silos with a database cannot run here; None if they can."""
    return not_ours(server) or (None if PROGRAMS.exists() else "PostgreSQL is not installed")
