"""The samples and the template of the last release compile with today's code, and run on today's silo.

They are unchanged, except where the changelog has a step.
"""

import re
import shutil
import subprocess
import sys

from lab import applications, databases, packages, releases, servers, suite
from lab.scenarios import duties, samples

SUITES = [suite.Suite("released-programs", part="packages", minutes=30, alone="long")]

RELEASE = releases.PREVIOUS
# Inside the repository, so that the samples find its versions of packages.
OLD = servers.REPOSITORY / "artifacts/released-programs"
# The template has the warning CS9107 with its own release too.
RULES = """<Project>
  <Import Project="../../Directory.Build.props" />
  <PropertyGroup><RunAnalyzers>false</RunAnalyzers><NoWarn>$(NoWarn);CS1591;CS9107</NoWarn></PropertyGroup>
</Project>
"""


def edit(pattern, text, replacement):
    files = [file for file in OLD.glob(pattern) if re.search(text, file.read_text())]
    assert files, (pattern, text)
    for file in files:
        file.write_text(re.sub(text, replacement, file.read_text()))


def unpack():
    shutil.rmtree(OLD, ignore_errors=True)
    OLD.mkdir(parents=True)
    archive = subprocess.run(["git", "archive", RELEASE, "samples", "templates/coord-worker"], cwd=servers.REPOSITORY,
                             check=True, stdout=subprocess.PIPE)
    subprocess.run(["tar", "-xm", "-C", OLD], input=archive.stdout, check=True)
    (OLD / "Directory.Build.props").write_text(RULES)
    edit("samples/**/*.*pro[jp]*", r'(ProjectReference Include=")[^"]*\.\./', rf"\1{servers.REPOSITORY}/")
    edit("templates/**/*.csproj", r'PackageReference Include="(Orleans\.Coord[^"]*)" Version="COORD_VERSION"',
         rf'ProjectReference Include="{servers.REPOSITORY}/client-sdk/\1/\1.csproj"')
    edit("templates/**/*.csproj", r' Version="', ' VersionOverride="')
    follow_the_changelog()


def follow_the_changelog():
    """Takes those steps of the changelog that touch a sample or the template, each with `edit`."""


def test_build():
    """all samples and the template compile, without a new warning"""
    unpack()
    projects = "".join(f'<Project Path="{project}" />' for project in sorted(OLD.glob("**/*.csproj")))
    (OLD / "all.slnx").write_text(f"<Solution>{projects}</Solution>")
    # Projects outside a solution would be built in Debug.
    packages.run(["tools/build", str(OLD / "all.slnx"), "-p:ShouldUnsetParentConfigurationAndPlatform=false"])
    applications.Sample.programs = {program.stem: program for folder in OLD.glob("samples/*/bin/Release/net11.0")
                                    for program in folder.glob(f"{folder.parents[2].name}.dll")}
    return f"{len(applications.Sample.programs)} samples"


def test_template():
    """the template's own tests pass"""
    [tests] = OLD.glob("templates/coord-worker/*/bin/Release/net11.0/CoordWorker.Tests.dll")
    assert "Passed!" in packages.run(["dotnet", "test", str(tests)])


def test_clients():
    """the samples with a client pass the tests of today's samples"""
    with servers.Server("coord") as server:
        for test in (samples.test_leader, samples.test_live_configuration, samples.test_frozen_holder,
                     samples.test_sql, samples.test_queue):
            test(server.address)


def test_orleans_client():
    """OrleansClient takes its turn"""
    port = servers.free_port()
    with servers.Server("coord", [f"Coord:LinkPort={port}"]) as server, \
            applications.Sample("OrleansClient", f"127.0.0.1:{port}", "data/ensemble.key", "ann",
                                folder=server.folder) as ann:
        ann.await_line("has its turn")
        ann.stop()


def test_cluster():
    """the singleton and the job of ClusterDuties survive faults"""
    return duties.test_faults(rounds=1)


def test_store():
    """StoreCluster keeps its lock when the owner is killed"""
    with databases.Redis() as redis:
        samples.test_store_cluster(redis)


def main():
    options = suite.arguments(__doc__).parse_args()
    report = suite.Report(f"programs of {RELEASE}")
    build, *others = suite.tests_of(sys.modules[__name__])
    suite.run_tests(report, "", [build])
    if not report.failed:
        suite.run_tests(report, options.match, others)
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
