"""Builds and runs what is shipped."""

import contextlib
import os
import re
import subprocess

from lab import servers, suite

DEADLINE = 120


def run(*command, **options):
    """What a command prints; fails with it if the command does."""
    done = subprocess.run([str(word) for word in command], cwd=servers.REPOSITORY, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, **options)
    assert done.returncode == 0, f"{command}: {done.returncode}\n{done.stdout[-3000:]}"
    return done.stdout


@contextlib.contextmanager
def serving(command, log, **options):
    """Runs a silo until the block ends."""
    with open(log, "ab") as output:
        began = log.stat().st_size
        process = subprocess.Popen([str(word) for word in command], stdin=subprocess.DEVNULL, stdout=output,
                                   stderr=output, **options)

    def ready():
        said = log.read_bytes()[began:].decode()
        assert process.poll() is None, f"ended with code {process.returncode}:\n{said}"
        return "\nready " in "\n" + said

    try:
        suite.eventually(ready, f"the silo to serve: {log}", DEADLINE)
        yield process
    finally:
        process.terminate()
        code = process.wait(DEADLINE)
    assert code == 0, f"ended with code {code}:\n{log.read_text()[-2000:]}"


def debian_package():
    """Builds it, without analyzers: the tests' own build has run them on the same code."""
    return servers.REPOSITORY / run("deploy/deb/build", env=dict(os.environ, RunAnalyzers="false")).splitlines()[-1]


def repacked(package, folder, version):
    """The same package as a later version, whose own settings differ as well."""
    run("dpkg-deb", "-R", package, folder / "root")
    control = folder / "root/DEBIAN/control"
    control.write_text(re.sub("^Version: .*", f"Version: {version}", control.read_text(), flags=re.MULTILINE))
    shipped = folder / "root/usr/share/orleans-coord/appsettings.json"
    shipped.write_text(shipped.read_text().replace("2000", "3000"))
    run("dpkg-deb", "-Znone", "--root-owner-group", "-b", folder / "root", folder / "later.deb")
    return folder / "later.deb"
