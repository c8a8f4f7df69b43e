"""The client's packages: their contents, and a program that only uses them."""

import re
import sys
import tempfile
import zipfile
from pathlib import Path

from lab import servers, suite
from lab.packages import NAMES, PACKAGES, pack, run, version

SUITES = [suite.Suite("packages", part="packages", minutes=20, alone="long", long_options=["--long"])]

# The engine's assemblies, by the package that has them inside.
ENGINE = {"Client": ("Jute", "Net"), "Clustering": ("Membership",),
          "Server": ("Consensus", "Gateway", "Grains", "Replication", "Runtime", "Tcp", "Tree", "Wal")}
# All that our packages list of others. A new name here is a new demand on every application.
NEEDED = {
    "Aspire": "OpenTelemetry.Api.ProviderBuilderExtensions",
    "Aspire.Hosting": "Aspire.Hosting",
    "Client.Grains": "Microsoft.Orleans.Client",
    "Client.Hosting": "Cronos Microsoft.Extensions.Configuration Microsoft.Extensions.Diagnostics.HealthChecks",
    "Clustering": "Microsoft.Orleans.Reminders Microsoft.Orleans.Server",
    "DistributedLock": "DistributedLock.Core",
    "Grains.Abstractions": "Microsoft.Orleans.Sdk",
    "OpenTelemetry": "OpenTelemetry.Api",
    "Postgres": "Npgsql",
    "RateLimiting": "System.Threading.RateLimiting",
    "Server": "Microsoft.Orleans.Connections.Security Microsoft.Orleans.Server",
    "ServiceDiscovery": "Microsoft.Extensions.ServiceDiscovery",
    "Testing": "Microsoft.Orleans.TestingHost",
}
PROJECT = """<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net11.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
    <TreatWarningsAsErrors>true</TreatWarningsAsErrors>
    <IsAotCompatible>{aot}</IsAotCompatible>
  </PropertyGroup>
  <ItemGroup>
    {references}
  </ItemGroup>
</Project>
"""
PROGRAM = """using Orleans.Coord.Client;
using Orleans.Coord.Recipes;

await using CoordClient client = await CoordClient.ConnectAsync(args[0]);
var mutex = new CoordLock(client, "/locks/first");
await using CoordHandle handle = await mutex.AcquireAsync();
Console.WriteLine($"held, token {handle.FencingToken}");
"""


HOST = """using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Coord.Client;

var services = new ServiceCollection();
services.AddSingleton<ILoggerFactory>(NullLoggerFactory.Instance);
services.AddSingleton(typeof(ILogger<>), typeof(NullLogger<>));
services.AddCoordClient(options => options.ConnectionString = args[0]);
services.AddHealthChecks().AddCoord();
await using ServiceProvider provider = services.BuildServiceProvider();
HealthReport health = await provider.GetRequiredService<HealthCheckService>().CheckHealthAsync();
Console.WriteLine(health.Status);
"""
SILO = """using System.Globalization;
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Coord.Grains;
using Orleans.Hosting;

using IHost host = new HostBuilder().UseOrleans(silo =>
{
    silo.UseCoordClustering(options => options.ConnectionString = args[0]);
    silo.UseCoordGrainDirectoryAsDefault(options => options.ConnectionString = args[0]);
    silo.Configure<ClusterOptions>(options => options.ClusterId = "packages");
    silo.Services.AddCoordGrainClient();
    silo.ConfigureEndpoints(
        IPAddress.Loopback, int.Parse(args[1], CultureInfo.InvariantCulture),
        int.Parse(args[2], CultureInfo.InvariantCulture));
}).Build();
await host.StartAsync();
Console.WriteLine($"started with {nameof(IZnodeGrain)}");
await host.StopAsync();
"""
IN_PROCESS = """using Orleans.Coord.Client;
using Orleans.Coord.Testing;

await using CoordTestServer server = await CoordTestServer.StartAsync();
await using CoordClient client = await server.ConnectAsync();
await client.CreateAsync("/a");
await server.StopAsync();
await server.StartAgainAsync();
Console.WriteLine(await client.ExistsAsync("/a") is null ? "lost" : "kept");
"""


def test_contents(_):
    """./coord pack makes packages with library, documentation, readme and icon, and symbol packages"""
    pack()
    made = {file.name.removesuffix(f".{version()}.nupkg") for file in PACKAGES.glob("*.nupkg")}
    assert made == {*NAMES, "Orleans.Coord.Cli", "Orleans.Coord.Templates"}, made
    for name in NAMES:
        with zipfile.ZipFile(PACKAGES / f"{name}.{version()}.nupkg") as package:
            files = package.namelist()
            needed = set(re.findall(r'dependency id="(Orleans\.Coord[^"]*)', package.read(f"{name}.nuspec").decode()))
        assert needed <= made, (name, needed - made)
        for part in ENGINE.get(name.removeprefix("Orleans.Coord."), ()):
            assert f"lib/net11.0/Orleans.Coord.{part}.dll" in files, (name, part, files)
        for wanted in (f"lib/net11.0/{name}.dll", f"lib/net11.0/{name}.xml", "README.md", "icon.png"):
            assert wanted in files, (name, wanted, files)
        with zipfile.ZipFile(PACKAGES / f"{name}.{version()}.snupkg") as symbols:
            assert f"lib/net11.0/{name}.pdb" in symbols.namelist(), name


def test_dependencies(_):
    """each package lists only what it uses"""
    for name in NAMES:
        with zipfile.ZipFile(PACKAGES / f"{name}.{version()}.nupkg") as package:
            manifest = package.read(f"{name}.nuspec").decode()
        listed = set(re.findall(r'dependency id="(?!Orleans\.Coord)([^"]*)', manifest))
        assert listed == set(NEEDED.get(name.removeprefix("Orleans.Coord."), "").split()), (name, listed)


def test_first_lock(server):
    """a program with nothing but the package takes its first lock, with the analyzers for AOT on"""
    answer = built(PROGRAM, ["Recipes"], server.address)
    assert answer.startswith("held, token "), answer


def test_host(server):
    """a program with the package for hosts says that the server is healthy"""
    packages = ["Client.Hosting", "OpenTelemetry", "Microsoft.Extensions.DependencyInjection"]
    answer = built(HOST, packages, server.address)
    assert answer == "Healthy\n", answer


def test_silo(server):
    """an Orleans silo with nothing but the packages keeps its membership on the server"""
    answer = built(SILO, ["Clustering", "Client.Grains"], server.address, servers.free_port(), servers.free_port(),
                   aot=False)
    assert answer.endswith("started with IZnodeGrain\n"), answer


def test_in_process(_):
    """a program with nothing but the package for tests has a server in its own process"""
    answer = built(IN_PROCESS, ["Testing"], aot=False)
    assert answer == "kept\n", answer


def test_trimmed(server):
    """that program, trimmed with warnings as errors and with its own runtime, acquires its lock"""
    with tempfile.TemporaryDirectory() as text:
        folder = Path(text)
        dotnet(folder, "publish", "-r", "linux-x64", "--self-contained", "-o", str(folder / "out"),
               "-p:PublishTrimmed=true", "-p:TrimmerSingleWarn=false")
        answer = run([str(folder / "out" / "first"), server.address], folder)
        assert answer.startswith("held, token "), answer
        size = sum(file.stat().st_size for file in (folder / "out").iterdir())
        ours = sum(file.stat().st_size for file in (folder / "out").glob("Orleans.Coord.*.dll"))
        return f"{size >> 20} MiB with its runtime, {ours >> 10} KiB of them ours"


def built(program, packages, *arguments, aot=True):
    """Builds and runs a program. Returns its output."""
    with tempfile.TemporaryDirectory() as text:
        folder = Path(text)
        dotnet(folder, "build", program=program, packages=packages, aot=aot)
        return run(["dotnet", str(folder / "bin/Release/net11.0/first.dll"), *map(str, arguments)], folder)


def dotnet(folder, command, *options, program=PROGRAM, packages=("Recipes",), aot=True):
    """Builds or publishes a program in a new folder."""
    references = "".join(
        f'<PackageReference Include="{name}" Version="{version("ExtensionsVersion", "Directory.Packages.props")}" />'
        if name.startswith("Microsoft.") else
        f'<PackageReference Include="Orleans.Coord.{name}" Version="{version()}" />' for name in packages)
    (folder / "first.csproj").write_text(PROJECT.format(references=references, aot="true" if aot else "false"))
    (folder / "Program.cs").write_text(program)
    # Packages restored before serve as a source; ours must come from this build.
    environment = {"NUGET_PACKAGES": str(folder / "restored"), "DOTNET_CLI_TELEMETRY_OPTOUT": "1"}
    run(["dotnet", command, "-c", "Release", "--nologo", "-v", "quiet", *options,
         f"-p:RestoreAdditionalProjectSources={PACKAGES}",
         f"-p:RestoreFallbackFolders={Path.home() / '.nuget' / 'packages'}"], folder, **environment)


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--long", action="store_true", help="publish a trimmed program as well")
    options = parser.parse_args()
    tests = [test_contents, test_dependencies, test_first_lock, test_host, test_silo, test_in_process]
    tests += [test_trimmed] if options.long else []
    report = suite.Report("packages")
    with servers.Server(options.server) as server:
        suite.run_tests(report, options.match, tests, server)
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
