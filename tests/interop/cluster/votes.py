"""An application's silos (tests/OwnCluster) lose their quorum for a while, and no healthy one ends afterwards."""

import re
import signal
import sys

from lab import servers, suite
from lab.applications import Members, Sample

SUITES = [suite.Suite("votes", part="cluster", minutes=60)]

SAMPLE = "OwnCluster"
DEADLINE = 180
# Orleans' words when it puts a vote back into its queue, and when it has taken it out for good.
QUEUED = "Error while processing suspect or kill lists"
DECIDED = "Evicting '|Voting to evict '"


class Voters(Members):
    """Three members on the loopback."""

    def create(self, name, role, *more):
        return Sample(SAMPLE, role, "--members", self.members, "--key", self.key, *more,
                      "--Logging:LogLevel:Orleans.Runtime.MembershipService=Information", folder=self.folder)

    def run(self, role):
        return self.launch(f"{role} {len(self.processes)}", role)

    def member(self, number):
        return self.launch(number, "silo", "--address", self.addresses[number], "--data", self.data(number))


def pause_the_second_of_two(further):
    with Voters() as cluster:
        silos = [cluster.member(number) for number in range(3)] + [cluster.run("silo") for _ in range(further)]
        for silo in silos:
            silo.await_line("^ready")
        silos.pop(2).stop()
        paused = silos[1]
        voters = [silo for silo in silos if silo is not paused]

        marks = {voter: len(voter.lines) for voter in voters}

        def who_says(words):
            return [voter for voter, mark in marks.items() if re.search(words, "\n".join(voter.lines[mark:]))]

        paused.signal(signal.SIGSTOP)
        suite.eventually(lambda: len(who_says(QUEUED)) > min(further, 1), "votes to be queued", DEADLINE)
        paused.signal(signal.SIGCONT)
        suite.eventually(
            lambda: paused.process.poll() is not None or set(who_says(QUEUED)) <= set(who_says(DECIDED)),
            "the queued votes to reach the table", DEADLINE)

        # A silo joins only if each active one answers. The paused one would have read of its death by then.
        again = cluster.member(2)
        again.await_line("^ready")
        cluster.run("count").await_line("^count 1$")
        ended = [silo.lines[-5:] for silo in silos if silo.process.poll() is not None]
        assert not ended, f"{len(ended)} silos have ended: {ended}"


def test_members():
    """One member is stopped and another pauses: when it wakes, the queued vote ends nobody"""
    pause_the_second_of_two(further=0)


def test_further_silos():
    """The same beside two further silos, which have no link that tells them who lives"""
    pause_the_second_of_two(further=2)


def main():
    options = suite.arguments(__doc__).parse_args()
    report = suite.Report("votes")
    servers.build(servers.program_of(f"tests/{SAMPLE}"))
    suite.run_tests(report, options.match, [test_members, test_further_silos])
    return report.finish()


if __name__ == "__main__":
    sys.exit(main())
