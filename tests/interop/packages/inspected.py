"""An application with `AddCoordPostgres` under the tools that build or start its host: OpenAPI, EF Core, and tests."""

import contextlib
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from lab import postgres, servers, suite

SUITES = [suite.Suite("inspected", part="packages", minutes=20)]
NEEDS = ["postgresql"]

# The checkout is built already, and other suites may be running from it.
BUILD = ("build", "--configuration", "Release", "-p:BuildProjectReferences=false", "--disable-build-servers")
NO_DOCUMENT = "-p:OpenApiGenerateDocuments=false"


def dotnet(folder: Path, *words: str, code: int = 0, **environment: str) -> str:
    done = subprocess.run(["dotnet", *words], cwd=folder, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, timeout=600,
                          env={**os.environ, "WORK": str(folder / "work"), **environment})
    assert done.returncode == code, done.stdout[-3000:]
    return done.stdout


@contextlib.contextmanager
def project() -> Iterator[Path]:
    servers.build(servers.program_of("tests/Postgres.Application"))
    with tempfile.TemporaryDirectory(prefix="interop-") as place:
        folder = Path(shutil.copytree(Path(__file__).with_suffix(""), Path(place, "Inspected")))
        file = folder / "Inspected.csproj"
        file.write_text(file.read_text().replace("CHECKOUT", str(servers.REPOSITORY)))
        (folder / "work").mkdir()
        # WebApplicationFactory looks for the project beside its solution.
        Path(place, "Inspected.slnx").write_text("<Solution />")
        dotnet(folder, *BUILD, NO_DOCUMENT)
        yield folder


def write_document(folder: Path, code: int = 0, **environment: str) -> str:
    shutil.rmtree(folder / "documents", ignore_errors=True)
    for cache in (folder / "obj").glob("*.OpenApiFiles.cache"):
        cache.unlink()
    return dotnet(folder, *BUILD, "--no-restore", code=code, **environment)


def test_openapi(folder: Path) -> None:
    """a build writes the OpenAPI document without a database, and with one it runs no work and opens nothing"""
    write_document(folder)
    assert "/pay" in (folder / "documents/Inspected.json").read_text()
    with postgres.Postgres() as database:
        write_document(folder, ConnectionStrings__db=database.connection_string())
        database.query("CREATE TABLE coord_silo ()")
    assert not list((folder / "work").iterdir())


def test_openapi_with_lock(folder: Path) -> None:
    """a program that takes a lock in such a build gets it, or fails at once without a database"""
    said = write_document(folder, code=1, LOCKS="yes", ConnectionStrings__db="Host=127.0.0.1;Port=1")
    assert "The database 127.0.0.1:1 cannot be used" in said, said
    with postgres.Postgres() as database:
        write_document(folder, LOCKS="yes", ConnectionStrings__db=database.connection_string())
    assert not list((folder / "work").iterdir())


def test_ef(folder: Path) -> None:
    """dotnet ef finds the context in the application's services without a connection string"""
    dotnet(folder, "tool", "install", "dotnet-ef", "--version", "11.0.0", "--create-manifest-if-needed")
    said = dotnet(folder, "ef", "dbcontext", "info", "--no-build", "--configuration", "Release")
    assert "Provider name: Npgsql" in said and "An error occurred" not in said, said


def test_factory(folder: Path) -> None:
    """WebApplicationFactory's connection string is used in place of the program's, and may have fsync = off"""
    with postgres.Postgres() as database:
        database.query("ALTER SYSTEM SET fsync = off")
        database.restart(pause=0)
        said = dotnet(folder, "bin/Release/net11.0/Inspected.dll", "test", database.connection_string(),
                      ConnectionStrings__db="Host=127.0.0.1;Port=1")
        assert "paid under token" in said and (folder / "work/leader").exists(), said


if __name__ == "__main__":
    options = suite.arguments(__doc__).parse_args()
    report = suite.Report("inspected")
    if reason := postgres.missing(options.server):
        report.add("SKIP", "all", reason)
    else:
        suite.run_with(project(), report, options.match, suite.tests_of(sys.modules[__name__]))
    sys.exit(report.finish())
