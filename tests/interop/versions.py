#!/usr/bin/env python3
"""Applications that have chosen their own versions of what our packages need: the lowest, the newest, and a mix."""

import contextlib
import re
import signal
import sys
import tempfile
import xml.etree.ElementTree as xml
import zipfile
from pathlib import Path

import applications
import packages
import postgres
import samples
import servers
import suite

REPLICA = servers.REPOSITORY / "tests/Postgres.Application/Program.cs"
# All that our packages list of others. A new name here is a new demand on every application.
NEEDED = {
    "Aspire": "OpenTelemetry.Api.ProviderBuilderExtensions",
    "Aspire.Hosting": "Aspire.Hosting",
    "Client": "Microsoft.Extensions.Logging.Abstractions System.Diagnostics.DiagnosticSource",
    "Client.Grains": "Microsoft.Orleans.Client",
    "Client.Hosting": "Cronos Microsoft.Extensions.Configuration Microsoft.Extensions.Diagnostics.HealthChecks "
                      "Microsoft.Extensions.Hosting.Abstractions",
    "Clustering": "Microsoft.Orleans.Reminders Microsoft.Orleans.Server",
    "DistributedLock": "DistributedLock.Core",
    "Grains.Abstractions": "Microsoft.Orleans.Sdk",
    "OpenTelemetry": "OpenTelemetry.Api",
    "Postgres": "Npgsql",
    "RateLimiting": "System.Threading.RateLimiting",
    "Recipes": "Microsoft.Extensions.Logging.Abstractions",
    "Server": "Microsoft.Orleans.Connections.Security Microsoft.Orleans.Server",
    "ServiceDiscovery": "Microsoft.Extensions.Hosting.Abstractions Microsoft.Extensions.ServiceDiscovery",
    "Testing": "Microsoft.Orleans.TestingHost",
}
ORLEANS = [f"Microsoft.Orleans.{name}" for name in ("Server", "Client", "Connections.Security", "Reminders")]
LOWEST = {**dict.fromkeys([*ORLEANS, "Microsoft.Orleans.TestingHost"], "10.2.2"), "Npgsql": "8.0.3",
          "DistributedLock.Core": "1.0.8", "Microsoft.Extensions.ServiceDiscovery": "8.2.2",
          "OpenTelemetry.Api": "1.15.3"}
PROJECT = (applications.HERE / "versions/guest.csproj").read_text()


def newest(*names):
    """The versions on which the program and the unit tests run."""
    listed = xml.parse(servers.REPOSITORY / "Directory.Packages.props")
    return {name: re.sub(r"\$\((\w+)\)", lambda found: listed.findtext(f"PropertyGroup/{found[1]}"),
                         listed.find(f".//PackageVersion[@Include='{name}']").get("Version")) for name in names}


@contextlib.contextmanager
def published(program, framework, ours, theirs):
    """The folder of a program that names some of our packages, and exact versions of others."""
    with tempfile.TemporaryDirectory() as text:
        folder = Path(text) / "guest"
        folder.mkdir()
        named = {**{f"Orleans.Coord.{name}": packages.version() for name in ours}, **theirs}
        listed = "".join(f'<PackageReference Include="{name}" Version="[{exact}]" />' for name, exact in named.items())
        (folder / "guest.csproj").write_text(re.sub("<!--.*-->", listed, PROJECT))
        (folder / "Program.cs").write_text(program)
        applications.publish(folder, framework)
        yield folder


def two_replicas(start):
    """Runs tests/Postgres.Application twice on an empty database, and kills the first."""
    with postgres.Postgres() as database:
        connection = database.setting().partition("=")[2]
        with start(connection) as first:
            first.await_line("^holds the lock")
            first.await_line("^tick")
            with start(connection) as second:
                second.await_line("^started")
                first.await_line("^tick", len(first.lines))
                assert not any(line.startswith("holds") for line in second.lines), second.lines
                first.signal(signal.SIGKILL)
                second.await_line("^tick", second.await_line("^holds the lock"))


def with_orleans(framework, theirs):
    own_orleans = (applications.HERE / "versions/Program.cs").read_text()
    ours = set(NEEDED) - {"Aspire.Hosting"}
    with published(own_orleans, framework, ours, theirs) as folder, applications.Application(folder) as program:
        program.await_line("^works$")
    with published(REPLICA.read_text(), framework, ["Postgres"], theirs) as folder:
        two_replicas(lambda connection: applications.Application(folder, connection))


def test_dependencies():
    """each package lists only what it uses"""
    for name in packages.NAMES:
        with zipfile.ZipFile(packages.PACKAGES / f"{name}.{packages.version()}.nupkg") as package:
            manifest = package.read(f"{name}.nuspec").decode()
        listed = set(re.findall(r'dependency id="(?!Orleans\.Coord)([^"]*)', manifest))
        assert listed == set(NEEDED.get(name.removeprefix("Orleans.Coord."), "").split()), (name, listed)


def test_clients():
    """a client runs on the first release of the libraries of .NET 8 to 11"""
    libraries = ("Configuration", "DependencyInjection", "Diagnostics.HealthChecks", "Hosting.Abstractions",
                 "Logging.Abstractions")
    with servers.Server("coord") as server:
        for major in (8, 9, 10, 11):
            theirs = {f"Microsoft.Extensions.{name}": f"{major}.0.0" for name in libraries}
            theirs["System.Threading.RateLimiting"] = "8.0.0"
            with published(packages.HOST, f"net{major}.0", ["Client.Hosting", "RateLimiting"], theirs) as folder, \
                    samples.Sample("guest", server.address, command=[folder / "out/guest"]) as program:
                program.await_line("^Healthy$")


def test_lowest_on_8():
    """the lowest Orleans and Npgsql on .NET 8"""
    with_orleans("net8.0", LOWEST)


def test_lowest_on_10():
    """the lowest Orleans and Npgsql on .NET 10"""
    with_orleans("net10.0", {**LOWEST, "Microsoft.Extensions.Hosting.Abstractions": "10.0.5"})


def test_newest():
    """the newest versions of all"""
    with_orleans("net11.0", newest(*LOWEST, "Cronos"))


def test_mixed():
    """an application that names only the newest Orleans server, and so gets the lowest of Orleans' other packages"""
    with_orleans("net11.0", newest("Microsoft.Orleans.Server"))


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--packages", type=Path, help="a folder with packages to use, instead of making them")
    options = parser.parse_args()
    if options.packages:
        packages.PACKAGES = options.packages.resolve()
    else:
        packages.pack()
    report = suite.Report("versions")
    suite.run_tests(report, options.match, suite.tests_of(sys.modules[__name__]))
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
