"""What is shipped: the Debian package, the program as one file, and the compose file."""

import json
import os
import pwd
import re
import shutil
import sys
import tempfile
import time
import unittest
from pathlib import Path

from lab import servers, suite, tools, zkwire
from lab.scenarios.shipping import debian_package, repacked, run, serving

SUITES = [suite.Suite("shipping", part="deployment", minutes=60, alone="long")]
NEEDS = ["qemu-user-static", "libstdc++6-arm64-cross"]

SETTINGS = Path("/etc/orleans-coord/appsettings.json")
DATA = Path("/var/lib/orleans-coord")
UNIT = Path("/lib/systemd/system/coord.service")


def confined(command, user, writable, log):
    """Runs a silo as a user who may write to one folder alone; all else is read-only, as under the systemd unit."""
    script = ('mount --bind "$1" "$1" && mount -o remount,bind,ro / && mount -t tmpfs none /tmp && cd "$1" && shift 2 '
              '&& exec "$@"')
    return serving(["unshare", "--mount", "--propagation", "private", "sh", "-c", script, "sh", writable, "--", "setpriv",
                    f"--reuid={user}", f"--regid={pwd.getpwnam(user).pw_gid}", "--init-groups", "--no-new-privs",
                    "--inh-caps=-all", *command], log)


def publish(machine, folder):
    """The program as one file."""
    run("dotnet", "publish", "silo-host", "-c", "Release", "-r", f"linux-{machine}", "--self-contained",
        "-p:PublishSingleFile=true", "-p:PublishReadyToRun=true", "-p:RunAnalyzers=false", "-o", folder, "--nologo",
        "-v", "quiet", "-nodeReuse:false")
    return folder / "Orleans.Coord.SiloHost"


def test_one_file(folder):
    """the program is one file, which serves for an ordinary user on a read-only file system"""
    program = publish("x64", folder / "x64")
    folder.chmod(0o755)
    data = folder / "data"
    data.mkdir()
    shutil.chown(data, "nobody")
    port = servers.free_port()
    began = time.monotonic()
    with confined([program, "up", "--port", port, "--data", data], "nobody", data, folder / "log"):
        started = time.monotonic() - began
        run("./coord", "create", "/hello", "world", "--servers", f"{zkwire.HOST}:{port}")
    return f"{program.stat().st_size >> 20} MiB, served after {started:.1f} s"


def test_one_file_for_arm(folder):
    """the same for arm64 machines serves in an emulator"""
    emulator = "qemu-aarch64-static"
    tools.need(emulator)
    program = publish("arm64", folder / "arm64")
    # Debian's cross compilers have all libraries but this one.
    openssl = tools.libraries("openssl", "linux-aarch64")
    port = servers.free_port()
    began = time.monotonic()
    with serving([emulator, "-L", "/usr/aarch64-linux-gnu", "-E", f"LD_LIBRARY_PATH={openssl}", program, "up", "--port",
                  port, "--data", folder / "data"], folder / "log",
                 # The emulator cannot map memory twice.
                 env=dict(os.environ, DOTNET_EnableWriteXorExecute="0")):
        started = time.monotonic() - began
        run("./coord", "create", "/hello", "world", "--servers", f"{zkwire.HOST}:{port}", "--timeout", "60s")
    return f"served after {started:.1f} s"


def test_debian_package(folder):
    """the Debian package is installed, upgraded with a silo's data, removed and purged"""
    if os.geteuid() != 0 or SETTINGS.parent.exists() or DATA.exists():
        raise unittest.SkipTest("wants root, and a machine without the package")
    had_user = any(entry.pw_name == "coord" for entry in pwd.getpwall())
    package = debian_package()
    try:
        run("dpkg", "-i", package)
        assert DATA.stat().st_mode & 0o777 == 0o700 and DATA.owner() == "coord"
        assert SETTINGS.stat().st_mode & 0o777 == 0o640 and SETTINGS.group() == "coord"
        if shutil.which("systemd-analyze"):
            assert not run("systemd-analyze", "verify", UNIT).strip()
        for word in "up init-db settings key import export recover backup member status cert".split():
            run("coord", word, "--help")
        settings = json.loads(SETTINGS.read_text())
        assert settings["Coord"]["AllowAnonymous"] == "none"
        port = settings["Coord"]["ClientPort"] = servers.free_port()
        SETTINGS.write_text(json.dumps(settings))
        command = re.search("^ExecStart=(.*)$", UNIT.read_text(), re.MULTILINE)[1].split()
        server = ["--servers", f"{zkwire.HOST}:{port}"]
        with confined(command, "coord", DATA, folder / "log"):
            run("coord", "create", "/kept", "over upgrades", *server)
        run("dpkg", "-i", repacked(package, folder, "99.0"))
        assert json.loads(SETTINGS.read_text()) == settings, "the operator's settings are lost"
        with confined(command, "coord", DATA, folder / "log"):
            assert "over upgrades" in run("coord", "get", "/kept", *server)
        run("dpkg", "--remove", "orleans-coord")
        assert SETTINGS.exists() and any(DATA.iterdir()) and not Path(command[0]).exists()
        assert str(DATA) in run("dpkg", "--purge", "orleans-coord"), "it does not say where the data are"
        assert not SETTINGS.parent.exists() and any(DATA.iterdir())
    finally:
        run("dpkg", "--purge", "orleans-coord")
        shutil.rmtree(DATA, ignore_errors=True)
        if not had_user:
            run("userdel", "coord")
    return f"{package.stat().st_size >> 20} MiB"


def test_compose(folder):
    """the compose file is complete: all its services, networks, files and variables exist"""
    compose = servers.REPOSITORY / "deploy/docker/compose.yaml"
    found = json.loads(run(tools.find("docker-compose"), "-f", compose, "config", "--format=json"))["services"]
    assert len(found) == 6, found.keys()
    assert [name for name, service in found.items() if "build" in service] == ["silo1"]
    for service in found.values():
        for volume in service.get("volumes", []):
            assert volume["type"] != "bind" or Path(volume["source"]).is_file(), volume
    prometheus = {f"silo{number}:8080" for number in (1, 2, 3)}
    assert all(target in (compose.parent / "prometheus.yml").read_text() for target in prometheus)


def main():
    options = suite.arguments(__doc__.splitlines()[0]).parse_args()
    report = suite.Report("shipping")
    for test in suite.tests_of(sys.modules[__name__]):
        # Not in /tmp, which a confined silo does not see.
        with tempfile.TemporaryDirectory(prefix="coord-shipping-", dir="/var/tmp") as folder:
            suite.run_tests(report, options.match, [test], Path(folder))
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
