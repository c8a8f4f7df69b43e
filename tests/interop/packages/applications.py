"""Small applications that only use the packages, while their server is killed and frozen."""

import os
import re
import shutil
import signal
import sys
import tempfile
import time
import urllib.error
import urllib.request
from pathlib import Path

from lab import applications, packages, postgres, servers, suite
from lab.scenarios import samples

SUITES = [suite.Suite("applications", part="packages", minutes=60, alone="long")]
NEEDS = ["python3-kazoo", "gcc", "postgresql"]

HERE = Path(__file__).resolve().parent / "applications"
# Longer than a session lives by default.
FROZEN_SECONDS = 12


def main():
    options = suite.arguments(__doc__).parse_args()
    report = suite.Report("applications")
    packages.pack()
    with tempfile.TemporaryDirectory() as folder:
        suite.run_tests(report, options.match, suite.tests_of(sys.modules[__name__]), Path(folder) / "applications")
    sys.exit(report.finish())


class Application(applications.Sample):
    """A published program, which carries its own runtime."""

    # Two silos that find each other take their time on a busy machine.
    patience = 180

    def __init__(self, folder, *arguments, **environment):
        # In its own folder: the repository's appsettings.json is the silo's.
        out = folder / "out"
        super().__init__(folder, *arguments, command=[out / folder.name], folder=out, environment=environment)

    def goes_on(self):
        """Waits for a line of progress that is not there yet."""
        self.await_line("progress ", len(self.lines))


def dotnet(folder, *command):
    """Runs the SDK in a folder outside of this repository, with the packages of this build."""
    return packages.run(["dotnet", *command], folder, **surroundings(folder))


def surroundings(folder):
    return {"NUGET_PACKAGES": str(folder.parent / "restored"), "DOTNET_CLI_HOME": str(folder.parent / "home"),
            "ASPIRE_HOME": str(folder.parent / "aspire"), "CoordVersion": packages.version(),
            "DOTNET_CLI_TELEMETRY_OPTOUT": "1", "ASPIRE_CLI_TELEMETRY_OPTOUT": "1",
            "RestoreAdditionalProjectSources": str(packages.PACKAGES),
            "RestoreFallbackFolders": str(Path.home() / ".nuget" / "packages")}


def publish(folder, *options):
    dotnet(folder, "publish", "-c", "Release", "-r", "linux-x64", "--self-contained", "-o", str(folder / "out"),
           "--nologo", "-v", "quiet", "-nodeReuse:false", *options)


def prepared(folder, name):
    """A copy of an application's source, away from this repository's own build files."""
    shutil.copytree(HERE / name, folder / name)
    return folder / name


def hurt(server, goes_on):
    """Kills and restarts the server, then freezes it for longer than the session time-out. The work continues."""
    goes_on()
    server.kill()
    server.start()
    goes_on()
    os.kill(server.pid, signal.SIGSTOP)
    time.sleep(FROZEN_SECONDS)
    os.kill(server.pid, signal.SIGCONT)
    goes_on()


def test_template(folder):
    """dotnet new coord-worker makes a solution that builds, and whose tests pass with a server in their process"""
    from_template(folder, "coord-worker", "Billing")


def test_web_template(folder):
    """dotnet new coord-web makes a solution whose test needs no database, and whose program serves with one"""
    from_template(folder, "coord-web", "Shop")
    port = servers.free_port()
    with postgres.Postgres() as database, Application(
            folder / "Shop" / "Shop", "--urls", f"http://127.0.0.1:{port}", ASPNETCORE_ENVIRONMENT="Development",
            ConnectionStrings__db=database.connection_string()) as program:
        suite.eventually(lambda: get(port, "/health") == "Healthy", "a healthy application", program.patience)
        assert "fencingToken" in get(port, "/orders/7/pay", data=b"") and "<html" in get(port, "/coord/")


def from_template(folder, template, name):
    folder.mkdir(exist_ok=True)
    dotnet(folder, "new", "install", f"Orleans.Coord.Templates::{packages.version()}", "--force",
           "--add-source", str(packages.PACKAGES))
    dotnet(folder, "new", template, "-o", name)
    publish(folder / name / name)
    answer = dotnet(folder / name, "test")
    assert re.search(r"Passed!|succeeded: [1-9]", answer), answer


def test_console(folder):
    """a console program's lock outlives a server that is killed, started again and frozen"""
    folder = prepared(folder, "console")
    publish(folder)
    with servers.Server("coord") as server, Application(folder, server.address) as program:
        hurt(server, program.goes_on)


def test_worker(folder):
    """the template's worker leads again after each of them, and its health check says how things are"""
    worker = folder / "Billing" / "Billing"
    publish(worker)
    port = servers.free_port()
    with servers.Server("coord") as server, Application(
            worker, "--urls", f"http://127.0.0.1:{port}", ConnectionStrings__coord=server.address,
            Worker__Pause="00:00:00.1") as program:
        hurt(server, lambda: program.await_line("Run under token", len(program.lines)))
        suite.eventually(lambda: get(port, "/health") == "Healthy", "a healthy worker", program.patience)
        server.stop()
        suite.eventually(lambda: get(port, "/health") == "Unhealthy", "an unhealthy worker", program.patience)


def test_web(folder):
    """a web application counts on after each of them, says how it is, and measures its client"""
    folder = prepared(folder, "web")
    publish(folder)
    port = servers.free_port()
    with servers.Server("coord") as server, Application(
            folder, "--urls", f"http://127.0.0.1:{port}", ConnectionStrings__coord=server.address) as program:
        hurt(server, lambda: suite.eventually(
            lambda: (get(port, "/") or "").startswith("progress"), "a counted visitor", program.patience))
        suite.eventually(lambda: get(port, "/health") == "Healthy", "a healthy application", program.patience)
        program.await_line("rpc.client.call.duration")


def test_silo(folder):
    """an Orleans silo with the ensemble inside counts on from its folder after kill -9, and after it was frozen"""
    folder = prepared(folder, "silo")
    publish(folder)
    ports = [servers.free_port() for _ in range(3)]
    arguments = [ports[0], ports[1], folder / "data", ports[2]]
    with Application(folder, *arguments) as silo:
        silo.await_line("progress 10$")
    with Application(folder, *arguments) as silo:
        silo.goes_on()
        first = next(line for line in silo.lines if line.startswith("progress"))
        assert int(first.split()[1]) > 10, first
        silo.signal(signal.SIGSTOP)
        time.sleep(FROZEN_SECONDS)
        silo.signal(signal.SIGCONT)
        silo.goes_on()


def test_killed_silo(folder):
    """a silo that is killed is declared dead as soon as its session has ended"""
    folder = prepared(folder, "cluster")
    publish(folder)
    ports = [servers.free_port() for _ in range(4)]
    with servers.Server("coord", ["Coord:MinSessionTimeoutMs=1000"]) as server, \
            Application(folder, server.address, *ports[:2]) as survivor, \
            Application(folder, server.address, *ports[2:]) as victim:
        survivor.await_line(f"silo {ports[2]} Active")
        killed = time.monotonic()
        victim.signal(signal.SIGKILL)
        survivor.await_line(f"silo {ports[2]} Dead")
        return f"after {time.monotonic() - killed:.1f} s"


def test_own_orleans(folder):
    """an application with all packages and an Orleans of its own keeps a state, a reminder and a singleton"""
    folder = prepared(folder, "guest")
    publish(folder)
    with Application(folder) as program:
        program.await_line("^works$")


def test_replicas(folder):
    """with the package for PostgreSQL alone, a second replica takes over the lock and the job"""
    folder = prepared(folder, "replica")
    shutil.copy(servers.REPOSITORY / "tests/Postgres.Application/Program.cs", folder)
    publish(folder)
    samples.two_replicas(lambda connection: Application(folder, connection))


def test_native(folder):
    """the console program, compiled to native code with warnings as errors, takes its lock without a runtime"""
    compiler = next((name for name in ("clang", "clang-14", "gcc") if shutil.which(name)), None)
    assert compiler, "native code needs clang or gcc to link"
    folder = prepared(folder / "native", "console")
    publish(folder, "-p:PublishAot=true", f"-p:CppCompilerAndLinker={compiler}",
            "-p:TreatWarningsAsErrors=true", "-p:TrimmerSingleWarn=false")
    with servers.Server("coord") as server, Application(folder, server.address) as program:
        program.goes_on()
        size = (folder / "out" / "console").stat().st_size
        resident = next(line for line in Path(f"/proc/{program.process.pid}/status").read_text().splitlines()
                        if line.startswith("VmRSS:")).split()[1]
        return f"{size >> 20} MiB, {int(resident) >> 10} MiB resident"


def test_app_host(folder):
    """an Aspire app host runs three servers, and an Orleans silo that keeps everything on them"""
    folder = prepared(folder / "aspire", "apphost")
    dotnet(folder / "Host", "tool", "install", "Aspire.Cli", "--version", "17.0.0", "--tool-path", str(folder / "cli"))
    dotnet(folder / "Host", "build", "-c", "Release", "--nologo", "-v", "quiet", "-nodeReuse:false",
           f"-p:AspireCliPath={folder / 'cli/aspire'}")
    ports = [servers.free_port() for _ in range(3)]
    with applications.Sample("apphost", command=["dotnet", folder / "Host/bin/Release/net11.0/Host.dll"], environment={
            "ASPNETCORE_URLS": f"http://127.0.0.1:{ports[0]}", "ASPIRE_ALLOW_UNSECURED_TRANSPORT": "true",
            "ASPIRE_DASHBOARD_OTLP_ENDPOINT_URL": f"http://127.0.0.1:{ports[1]}",
            "ASPIRE_RESOURCE_SERVICE_ENDPOINT_URL": f"http://127.0.0.1:{ports[2]}",
            "PROGRESS": str(folder / "progress"), **surroundings(folder / "Host")}) as host:
        try:
            suite.eventually(lambda: (folder / "progress").exists(), "the silo's sign", 180)
        except AssertionError as e:
            raise AssertionError(f"{e}, after {host.lines[-20:]}") from None
        host.stop()


def get(port, path, data=None):
    """A page's text, also of an error page; None without an answer."""
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}{path}", data, timeout=10) as answer:
            return answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.read().decode()
    except OSError:
        return None


if __name__ == "__main__":
    main()
