"""Three silo processes run a singleton, a job of one second and a lease (tests/ClusterDuties) through faults."""

import sys

from lab import servers, suite
from lab.scenarios.duties import SAMPLE, test_faults

SUITES = [suite.Suite("duties", part="cluster", minutes=60)]


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--rounds", type=int, default=20)
    options = parser.parse_args()
    report = suite.Report("duties")
    servers.build(servers.program_of(f"tests/{SAMPLE}"))
    suite.run_tests(report, options.match, [test_faults], options.rounds)
    return report.finish()


if __name__ == "__main__":
    sys.exit(main())
