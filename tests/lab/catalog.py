"""Finds the suites in the folders of tests/interop. Each file declares its own, in `SUITES` and `NEEDS`."""

import ast
import dataclasses
import types
from collections.abc import Sequence
from pathlib import Path

TESTS = Path(__file__).resolve().parents[1]

# The parts of `--long`. Each but the two of an hour should take at most 45 minutes on two cores; split a longer one.
PARTS = {
    "clients": "other projects' clients, ours, and the protocol",
    "operations": "commands, monitoring, backups, imports and upgrades",
    "faults": "crashes, cut links, and failing disks and databases",
    "cluster": "Orleans' cluster, its duties, and namespaces",
    "promises": "one holder and rising tokens on each way to run, under each fault of one silo",
    "chaos-coord": "half an hour of random faults on `coord up --cluster`",
    "chaos-app": "the same on an application with `UseCoordCluster`",
    "closed-ports": "the promises and chaos with AddCoordPostgres, whose replicas reach only their database",
    "chaos-store": "20 minutes of the same on an application with the log in its PostgreSQL",
    "stores": "the log in grain storage, on PostgreSQL, PgBouncer, MariaDB, Redis and Azurite",
    "idle-store": "an hour in which the log in grain storage may not grow",
    "power-cut": "100 power cuts",
    "soak": "an hour in which nothing may leak",
    "hostile": "hostile clients and peers",
    "memory": "overload, and full trees in small heaps",
    "packages": "the packages, programs that use them, other platforms, and the site",
    "windows": "the unit tests and the samples under Wine",
    "deployment": "the Debian package, the image, and Kubernetes",
}


@dataclasses.dataclass(frozen=True)
class Suite:
    """One way to run a file of tests."""

    name: str
    # Its part of `--long`.
    part: str
    # After this time it must have hung. Suites with more minutes start first.
    minutes: int
    # Whether it also runs without `--long`.
    short: bool = False
    options: Sequence[str] = ()
    # What `--long` adds to the options.
    long_options: Sequence[str] = ()
    # When it has the machine to itself: "never", with "long", or "always". That is for a suite that judges times,
    # counts elections, or builds and so changes the programs of others.
    alone: str = "never"
    # With `--long` it reports waits. So it runs alone, and its silos run without the shortcuts of `tests/run`.
    measures: bool = False
    # The catalog fills these in: the file, and the Debian packages of its `NEEDS`.
    file: Path | None = None
    needs: Sequence[str] = ()

    def is_alone(self, long):
        return self.alone == "always" or long and (self.alone == "long" or self.measures)


def suites():
    """All suites by name. Raises ValueError, which names the file, if one breaks a rule.

    The files are parsed and not imported, because a machine may lack what they import.
    """
    files = sorted(TESTS.glob("interop/*/*.py"))
    forbidden = {"interop", *(file.stem for file in files)}
    for file in [*files, *TESTS.glob("lab/**/*.py")]:
        if taken := _imported_by(file) & forbidden:
            raise ValueError(f"{file} imports the suite {min(taken)}. Move what both need to tests/lab.")
    found = {}
    for suite in (suite for file in files for suite in _declared_in(file)):
        if suite.name in found:
            raise ValueError(f"{suite.file} and {found[suite.name].file} both declare the suite {suite.name}.")
        if suite.part not in PARTS:
            raise ValueError(f"{suite.file}: there is no part {suite.part}. The parts are {', '.join(PARTS)}.")
        if suite.alone not in ("never", "long", "always"):
            raise ValueError(f"{suite.file}: `alone` must be never, long or always.")
        found[suite.name] = suite
    if empty := set(PARTS) - {suite.part for suite in found.values()}:
        raise ValueError(f"The part {min(empty)} has no suite.")
    return found


def _imported_by(file):
    """The first name of each module that a file imports."""
    modules = []
    for node in ast.walk(ast.parse(file.read_text(), file)):
        if isinstance(node, ast.Import):
            modules += [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom):
            modules.append(node.module or "")
    return {module.partition(".")[0] for module in modules}


def _declared_in(file):
    values = {"SUITES": [], "NEEDS": []}
    for node in ast.parse(file.read_text()).body:
        if isinstance(node, ast.Assign) and (name := getattr(node.targets[0], "id", None)) in values:
            try:
                values[name] = eval(ast.unparse(node.value), {"suite": types.SimpleNamespace(Suite=Suite)})
            except (AttributeError, NameError, TypeError) as error:
                raise ValueError(f"{file}: {name} may hold only literals and `suite.Suite(...)`: {error}") from None
    if not values["SUITES"]:
        raise ValueError(f"{file} has no SUITES. Declare them, or move the file to tests/lab if it is not a suite.")
    return [dataclasses.replace(suite, file=file, needs=values["NEEDS"]) for suite in values["SUITES"]]
