#!/usr/bin/env python3
"""Programs that were written against a release compile unchanged with today's packages, and run on today's silo."""

import contextlib
import re
import subprocess
import sys
import tempfile
from pathlib import Path

import duties
import ensemble
import samples
import servers
import suite
import zkwire

FIRST, SECOND, NEWEST = "11e2f10", "3a75d849", "33a93c1b"
SAMPLES = ("LeaderWorker", "LiveConfiguration", "LockWorkers", "RecipeBook", "WorkQueue")

PROJECT = """<Project Sdk="Microsoft.NET.Sdk{sdk}">
  <PropertyGroup>
    <TargetFramework>net10.0</TargetFramework><OutputType>{kind}</OutputType><ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>{items}</ItemGroup>
</Project>
"""

# This is built with the grain interfaces of the release, so it sends what the clients of that time send.
ORLEANS_CLIENT = """
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Coord.Grains;

using IHost host = new HostBuilder().UseOrleansClient(client => client
    .Configure<ClusterOptions>(options => options.ClusterId = options.ServiceId = "coord")
    .UseStaticClustering(new IPEndPoint(IPAddress.Loopback, int.Parse(args[0])))).Build();
await host.StartAsync();
var grains = host.Services.GetRequiredService<IGrainFactory>();
IZnodeGrain config = grains.GetGrain<IZnodeGrain>("/config");
ZnodeCreated made = await config.CreateAsync([1]);
long zxid = await config.SetAsync([2], version: 0);
ZnodeValue value = await config.GetAsync();
ZnodeCreated entry = await grains.GetGrain<IZnodeGrain>("/config/entry-").CreateAsync([], sequential: true);
Console.WriteLine($"{made.Path} {value.Data[0]} {zxid > made.Zxid && zxid == value.Stat.Mzxid} {entry.Path}");
await host.StopAsync();
"""


def run(*command, **options):
    done = subprocess.run([str(word) for word in command], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, **options)
    assert done.returncode == 0, done.stdout[-3000:]
    return done.stdout


def build(folder, items, sdk="", kind="Exe"):
    """Builds the C# files of a folder, and returns the program."""
    for project in folder.glob("*.csproj"):
        project.unlink()
    (folder / f"{folder.name}.csproj").write_text(PROJECT.format(sdk=sdk, kind=kind, items=items))
    run("dotnet", "build", folder, "-c", "Release", "--nologo", "-v", "quiet", "-nodeReuse:false", "-clp:ErrorsOnly")
    return folder / "bin/Release/net10.0" / f"{folder.name}.dll"


def todays(package):
    return f'<ProjectReference Include="{servers.REPOSITORY}/client-sdk/Orleans.Coord.{package}/*.csproj" />'


def test_samples(old):
    """the five samples compile, and pass the tests of today's samples"""
    programs = {name: build(old / "samples" / name, todays("Client.Hosting"), ".Web" * (name == "LiveConfiguration"),
                            "Library" if name == "RecipeBook" else "Exe") for name in SAMPLES}
    samples.Sample.programs = programs
    with servers.Server("coord") as server:
        for test in (samples.test_leader, samples.test_live_configuration, samples.test_frozen_holder,
                     samples.test_queue):
            test(server.address)


def test_readme(old):
    """the README's first program takes its lock"""
    code = re.search(r"```csharp\n(.*?)```", (old / "README.md").read_text(), re.DOTALL)[1]
    folder = old / "first"
    folder.mkdir()
    with servers.Server("coord") as server:
        (folder / "Program.cs").write_text(code.replace("127.0.0.1:2181", server.address))
        assert "held, fencing token" in run("dotnet", build(folder, todays("Recipes")), timeout=zkwire.DEADLINE)


def test_orleans_client(old):
    """an Orleans client with the release's grain interfaces creates, sets and reads"""
    folder = old / "grains"
    folder.mkdir()
    (folder / "Program.cs").write_text(ORLEANS_CLIENT)
    orleans = re.search("<OrleansVersion>(.*)<", (servers.REPOSITORY / "Directory.Packages.props").read_text())[1]
    needed = ('<ProjectReference Include="../*Primitives/*.csproj" />'
              f'<PackageReference Include="Microsoft.Orleans.Sdk" Version="{orleans}" />')
    for name, items in (("Primitives", ""), ("Grains.Abstractions", needed)):
        (old / f"src/Orleans.Coord.{name}/Orleans.Coord.{name}.csproj").write_text(
            PROJECT.format(sdk="", kind="Library", items=items))
    program = build(folder, '<ProjectReference Include="../src/*Abstractions/*.csproj" />'
                    f'<PackageReference Include="Microsoft.Orleans.Client" Version="{orleans}" />')
    port = servers.free_port()
    with servers.Server("coord", [f"Coord:GrainClientPort={port}"]):
        assert run("dotnet", program, port, timeout=zkwire.DEADLINE) == "/config 2 True /config/entry-0000000000\n"


def test_orleans_samples(old):
    """the samples with Orleans compile; their singleton and job survive a kill, and their clients take turns"""
    orleans = re.search("<OrleansVersion>(.*)<", (servers.REPOSITORY / "Directory.Packages.props").read_text())[1]
    server = (f'<ProjectReference Include="{servers.REPOSITORY}/src/Orleans.Coord.Server/*.csproj" />'
              f'<PackageReference Include="Microsoft.Orleans.Server" Version="{orleans}" />')
    client = f'<PackageReference Include="Microsoft.Orleans.Client" Version="{orleans}" />' + todays("Recipes")
    samples.Sample.programs = {name: build(old / "samples" / name, items) for name, items in (
        ("ClusterDuties", server + todays("Client.Hosting")), ("OwnCluster", server),
        ("OrleansClient", client + todays("Client.Grains")))}
    duties.test_faults(rounds=1)
    with ensemble.Ensemble() as group:
        samples.test_orleans_client(group)


@contextlib.contextmanager
def sources_of(release):
    with tempfile.TemporaryDirectory(prefix="coord-released-") as folder:
        archive = Path(folder) / "release.tar"
        run("git", "archive", "-o", archive, release, "samples", "README.md", "src/Orleans.Coord.Primitives",
            "src/Orleans.Coord.Grains.Abstractions", cwd=servers.REPOSITORY)
        # The build rules of that checkout are not part of the programs.
        run("tar", "-xf", archive, "-C", folder, "--exclude", "Directory.Build.props")
        yield Path(folder)


def main():
    options = suite.arguments(__doc__).parse_args()
    report = suite.Report("released-programs")
    for release, tests in ((FIRST, [test_samples, test_readme, test_orleans_client]),
                           (SECOND, [test_samples, test_readme, test_orleans_samples]),
                           (NEWEST, [test_samples, test_readme, test_orleans_samples])):
        report.suite = f"programs of {release}"
        suite.run_with(sources_of(release), report, options.match, tests)
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
