"""Silos of the last release and of this one share singletons, jobs and partitions: none twice at once, none undone."""

import collections
import itertools
import shutil
import subprocess
import sys
from pathlib import Path

from lab import releases, servers, suite
from lab.applications import Sample
from lab.scenarios import duties

SUITES = [suite.Suite("mixed-work", part="operations", minutes=30)]

# Fixed singletons, and again singletons by key, keys of a job, and partitions.
COUNT = 12
# Inside the repository, so that the project finds its versions of packages.
FOLDER = servers.REPOSITORY / "artifacts/mixed-work"

Term = collections.namedtuple("Term", "token begin end count silo")
Run = collections.namedtuple("Run", "second begin end")


def compile_with(sample, name):
    """Compiles the program with the libraries that lie beside a sample's program."""
    folder = FOLDER / name
    shutil.copytree(Path(__file__).with_name("mixed-work"), folder, dirs_exist_ok=True)
    command = ["tools/build", "--quick", folder, f"-p:Libraries={Path(sample).parent}"]
    done = subprocess.run(command, cwd=servers.REPOSITORY, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True)
    assert done.returncode == 0, done.stdout[-3000:]
    return folder / "bin/Release/net11.0/MixedWork.dll"


class Mixed(duties.Duties):
    """Three silos, each with the program that it was given last."""

    def __init__(self, program):
        super().__init__()
        self.programs = [program] * 3

    def create(self, number):
        return Sample("", self.members, self.key, self.addresses[number], self.data(number), COUNT,
                      command=["dotnet", self.programs[number]], folder=self.folder)

    def exchange(self, number, program):
        self.silos[number].stop()
        self.all_work()
        self.programs[number] = program
        self.heal()
        self.all_work()

    def terms(self):
        """The terms of each singleton and partition, in the order of their tokens."""
        found = collections.defaultdict(dict)
        for silo in self.processes:
            for what, name, token, time, count in (line.split() for line in list(silo.lines)
                                                   if line.startswith(("begin ", "end "))):
                terms, token = found[name], int(token)
                terms[token] = (Term(token, int(time), None, int(count), silo) if what == "begin"
                                else terms[token]._replace(end=int(time)))
        return {name: sorted(terms.values()) for name, terms in found.items()}

    def shares(self, kind):
        return sorted(collections.Counter(terms[-1].silo for name, terms in self.terms().items()
                                          if name.startswith(kind) and terms[-1].end is None).values())

    def all_work(self):
        """Work that is left undone shows only after its old holder has let go. So all must work for some time."""
        looks = collections.deque(maxlen=25)

        def is_steady():
            looks.append(sum(self.shares("")))
            return looks.count(3 * COUNT) == looks.maxlen
        try:
            suite.eventually(is_steady, "all singletons and partitions to work")
        except AssertionError as e:
            raise AssertionError(f"{e}: {self.shares('singleton')}, {self.shares('partition')}\n{self.tails()}") from e

    def check(self):
        for name, terms in self.terms().items():
            for one, after in itertools.pairwise(terms):
                assert one.end is not None and one.end < after.begin, f"{name} ran twice at once: {one}, {after}"
                assert name.startswith("partition") or one.count < after.count, f"{name} lost its state: {after}"
        runs = collections.defaultdict(list)
        for silo in self.processes:
            for _, name, *times in (line.split() for line in list(silo.lines) if line.startswith("ran ")):
                runs[name].append(Run(*map(int, times)))
        assert len(runs) == COUNT + 1, sorted(runs)
        for name, own in runs.items():
            for one, after in itertools.pairwise(sorted(own)):
                assert after.second == one.second + 2, f"{name} repeated or lost an occurrence: {one}, {after}"
                assert one.end < after.begin, f"{name} ran twice at once: {one}, {after}"
        return f"{sum(map(len, self.terms().values()))} terms, {sum(map(len, runs.values()))} runs"


def test_upgrade():
    """silos are exchanged one by one, also a canary that goes back, and in the end the work is even"""
    sample = f"tests/{duties.SAMPLE}"
    servers.build(servers.program_of(sample))
    old = compile_with(releases.program_of(releases.PREVIOUS, duties.RELEASED, duties.SAMPLE)[1], "previous")
    new = compile_with(servers.program_of(sample), "current")
    with Mixed(old) as cluster:
        cluster.heal()
        cluster.all_work()
        for number, program in ((0, new), (0, old), (0, new), (1, new), (2, new)):
            cluster.exchange(number, program)
        suite.eventually(lambda: cluster.shares("singleton") == [2 * COUNT // 3] * 3
                         and cluster.shares("partition") == [COUNT // 3] * 3, "even shares")
        return cluster.check()


def main():
    options = suite.arguments(__doc__).parse_args()
    report = suite.Report(f"work beside {releases.PREVIOUS}")
    suite.run_tests(report, options.match, suite.tests_of(sys.modules[__name__]))
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
