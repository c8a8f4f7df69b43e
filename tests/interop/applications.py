#!/usr/bin/env python3
"""Small applications that only use the packages, on .NET 8 and 11, while their server is killed and frozen."""

import os
import shutil
import signal
import sys
import tempfile
import time
import urllib.error
import urllib.request
from pathlib import Path

import packages
import postgres
import samples
import servers
import suite

HERE = Path(__file__).resolve().parent / "applications"
FRAMEWORKS = ("net8.0", "net11.0")
# Longer than a session lives by default.
FROZEN_SECONDS = 12


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--framework", choices=FRAMEWORKS, help="only this one")
    options = parser.parse_args()
    report = suite.Report("applications")
    packages.pack(*(["-p:CoordFrameworks=newest"] if options.framework == FRAMEWORKS[-1] else []))
    with tempfile.TemporaryDirectory() as text:
        folder = Path(text)
        for framework in [options.framework] if options.framework else FRAMEWORKS:
            suite.run_tests(Titled(report, framework), options.match,
                            [test_template, test_web_template, test_console, test_worker, test_web, test_silo,
                             test_killed_silo],
                            folder / framework, framework)
        suite.run_tests(report, options.match, [test_native, test_app_host], folder)
    sys.exit(report.finish())


class Titled:
    """A report whose titles say for which framework a test ran."""

    def __init__(self, report, framework):
        self._report, self._framework = report, framework

    def add(self, outcome, title, note=""):
        self._report.add(outcome, f"{self._framework}: {title}", note)


class Application(samples.Sample):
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


def dotnet(folder, *command, framework=""):
    """Runs the SDK in a folder outside of this repository, with the packages of this build."""
    return packages.run(["dotnet", *command], folder, **surroundings(folder), CoordFramework=framework)


def surroundings(folder):
    return {"NUGET_PACKAGES": str(folder.parent / "restored"), "DOTNET_CLI_HOME": str(folder.parent / "home"),
            "ASPIRE_HOME": str(folder.parent / "aspire"), "CoordVersion": packages.version(),
            "DOTNET_CLI_TELEMETRY_OPTOUT": "1", "ASPIRE_CLI_TELEMETRY_OPTOUT": "1",
            "RestoreAdditionalProjectSources": str(packages.PACKAGES),
            "RestoreFallbackFolders": str(Path.home() / ".nuget" / "packages")}


def publish(folder, framework, *options):
    dotnet(folder, "publish", "-c", "Release", "-r", "linux-x64", "--self-contained", "-o", str(folder / "out"),
           "--nologo", "-v", "quiet", "-nodeReuse:false", *options, framework=framework)


def older_runtime(folder, framework):
    """The program `dotnet` with a runtime that is not installed. Its packages came with the published program."""
    own = Path(shutil.which("dotnet")).resolve().parent
    root = folder / "dotnet"
    root.mkdir()
    shutil.copy(own / "dotnet", root)
    shutil.copytree(own / "host", root / "host")
    for name in ("Microsoft.NETCore.App", "Microsoft.AspNetCore.App"):
        pack = next(pack for place in (folder / "restored", Path.home() / ".nuget" / "packages")
                    for pack in place.glob(f"{name.lower()}.runtime.linux-x64/{framework[3:]}.*"))
        shared = root / "shared" / name / pack.name
        shared.mkdir(parents=True)
        for file in filter(Path.is_file, (pack / "runtimes").rglob("*")):
            shutil.copy(file, shared)
    return root / "dotnet"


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


def test_template(folder, framework):
    """dotnet new coord-worker makes a solution that builds, and whose tests pass with a server in their process"""
    from_template(folder, framework, "coord-worker", "Billing")


def test_web_template(folder, framework):
    """dotnet new coord-web makes a solution whose test needs no database, and whose program serves with one"""
    from_template(folder, framework, "coord-web", "Shop")
    port = servers.free_port()
    with postgres.Postgres() as database, Application(
            folder / "Shop" / "Shop", "--urls", f"http://127.0.0.1:{port}", ASPNETCORE_ENVIRONMENT="Development",
            ConnectionStrings__db=database.setting().partition("=")[2]) as program:
        suite.eventually(lambda: get(port, "/health") == "Healthy", "a healthy application", program.patience)
        assert "fencingToken" in get(port, "/orders/7/pay", data=b"") and "<html" in get(port, "/coord/")


def from_template(folder, framework, template, name):
    folder.mkdir(exist_ok=True)
    dotnet(folder, "new", "install", f"Orleans.Coord.Templates::{packages.version()}", "--force",
           "--add-source", str(packages.PACKAGES))
    dotnet(folder, "new", template, "-o", name, "--framework", framework)
    publish(folder / name / name, framework)
    command = ["test", "--nologo", "-nodeReuse:false"]
    if framework != FRAMEWORKS[-1]:
        command += ["--", f"RunConfiguration.DotNetHostPath={older_runtime(folder / name, framework)}"]
    answer = dotnet(folder / name, *command)
    assert "Passed!" in answer or "succeeded: 1" in answer, answer


def test_console(folder, framework):
    """a console program's lock outlives a server that is killed, started again and frozen"""
    folder = prepared(folder, "console")
    publish(folder, framework)
    with servers.Server("coord") as server, Application(folder, server.address) as program:
        hurt(server, program.goes_on)


def test_worker(folder, framework):
    """the template's worker leads again after each of them, and its health check says how things are"""
    worker = folder / "Billing" / "Billing"
    publish(worker, framework)
    port = servers.free_port()
    with servers.Server("coord") as server, Application(
            worker, "--urls", f"http://127.0.0.1:{port}", ConnectionStrings__coord=server.address,
            Worker__Pause="00:00:00.1") as program:
        hurt(server, lambda: program.await_line("Run under token", len(program.lines)))
        suite.eventually(lambda: get(port, "/health") == "Healthy", "a healthy worker", program.patience)
        server.stop()
        suite.eventually(lambda: get(port, "/health") == "Unhealthy", "an unhealthy worker", program.patience)


def test_web(folder, framework):
    """a web application counts on after each of them, says how it is, and measures its client"""
    folder = prepared(folder, "web")
    publish(folder, framework)
    port = servers.free_port()
    with servers.Server("coord") as server, Application(
            folder, "--urls", f"http://127.0.0.1:{port}", ConnectionStrings__coord=server.address) as program:
        hurt(server, lambda: suite.eventually(
            lambda: (get(port, "/") or "").startswith("progress"), "a counted visitor", program.patience))
        suite.eventually(lambda: get(port, "/health") == "Healthy", "a healthy application", program.patience)
        program.await_line("rpc.client.call.duration")


def test_silo(folder, framework):
    """an Orleans silo with the ensemble inside counts on from its folder after kill -9, and after it was frozen"""
    folder = prepared(folder, "silo")
    publish(folder, framework)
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


def test_killed_silo(folder, framework):
    """a silo that is killed is declared dead as soon as its session has ended"""
    folder = prepared(folder, "cluster")
    publish(folder, framework)
    ports = [servers.free_port() for _ in range(4)]
    with servers.Server("coord", ["Coord:MinSessionTimeoutMs=1000"]) as server, \
            Application(folder, server.address, *ports[:2]) as survivor, \
            Application(folder, server.address, *ports[2:]) as victim:
        survivor.await_line(f"silo {ports[2]} Active")
        killed = time.monotonic()
        victim.signal(signal.SIGKILL)
        survivor.await_line(f"silo {ports[2]} Dead")
        return f"after {time.monotonic() - killed:.1f} s"


def test_native(folder):
    """the console program, compiled to native code with warnings as errors, takes its lock without a runtime"""
    compiler = next((name for name in ("clang", "clang-14", "gcc") if shutil.which(name)), None)
    assert compiler, "native code needs clang or gcc to link"
    (folder / "native").mkdir()
    folder = prepared(folder / "native", "console")
    publish(folder, "net11.0", "-p:PublishAot=true", f"-p:CppCompilerAndLinker={compiler}",
            "-p:TreatWarningsAsErrors=true", "-p:TrimmerSingleWarn=false")
    with servers.Server("coord") as server, Application(folder, server.address) as program:
        program.goes_on()
        size = (folder / "out" / "console").stat().st_size
        resident = next(line for line in Path(f"/proc/{program.process.pid}/status").read_text().splitlines()
                        if line.startswith("VmRSS:")).split()[1]
        return f"{size >> 20} MiB, {int(resident) >> 10} MiB resident"


def test_app_host(folder):
    """an Aspire app host runs three servers, and an Orleans silo that keeps everything on them"""
    (folder / "aspire").mkdir()
    folder = prepared(folder / "aspire", "apphost")
    dotnet(folder / "Host", "tool", "install", "Aspire.Cli", "--version", "17.0.0", "--tool-path", str(folder / "cli"))
    dotnet(folder / "Host", "build", "-c", "Release", "--nologo", "-v", "quiet", "-nodeReuse:false",
           f"-p:AspireCliPath={folder / 'cli/aspire'}")
    ports = [servers.free_port() for _ in range(3)]
    with samples.Sample("apphost", command=["dotnet", folder / "Host/bin/Release/net11.0/Host.dll"], environment={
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
