"""Checks the models of tests/models with Spin: a holder knows of its loss before the next one can have the lock."""

import re
import subprocess
import sys
import tempfile

from lab import servers, suite, tools

SUITES = [suite.Suite("lease-model", part="faults", minutes=10)]
NEEDS = ["spin", "gcc", "libc6-dev"]

MODEL = servers.REPOSITORY / "tests/models/lease.pml"
WITNESSES = MODEL.with_name("witnesses.pml")
FENCE = MODEL.with_name("fence.pml")
GRACE = "-DGRACE=4"
# The bugs of the model, and whether they need the option.
BUGS = {"PING_WITHOUT_QUORUM": False, "PING_AFTER_EXPIRY": False, "TRUST_FROM_ANSWER": False, "NO_MARGIN": False,
        "SHORT_NEW_LEASE": False, "WHOLE_GRACE": True, "ANY_GENERATION": True, "KEEP_WITHDRAWN": True}


def search(*definitions, model=MODEL, violation=""):
    """Whether the promise holds in all states, and their number. If it does not, the assertion must be this one."""
    tools.need("spin", "gcc")
    with tempfile.TemporaryDirectory() as folder:
        for command in (["spin", *definitions, "-a", model], ["gcc", "-w", "-DSAFETY", "-o", "pan", "pan.c"]):
            subprocess.run(command, cwd=folder, check=True, stdout=subprocess.DEVNULL)
        said = subprocess.run(["./pan", "-m1000000", "-w20"], cwd=folder, capture_output=True, text=True).stdout
    states = int(re.search(r"(\d+) states, stored", said)[1])
    if "pan:1: assertion violated" in said:
        assert f"pan:1: assertion violated {violation}" in said, said
        return False, states
    assert "errors: 0" in said and "too small" not in said and "not completed" not in said, said
    # A model whose sessions never end would keep any promise.
    assert "ended = 1" not in said, said
    return True, states


def holds(*definitions, model=MODEL):
    is_kept, states = search(*definitions, model=model)
    assert is_kept
    return f"{states} states"


def test_without_grace():
    """without a disconnect grace, the holder knows first, whichever side of its connection is reset"""
    return holds("-DONE_SIDE")


def test_both_sides():
    """with a grace, the holder knows first if resets reach both sides"""
    return holds(GRACE)


def test_one_side():
    """with a grace, a reset of the server's side alone is what the manual warns of"""
    assert not search(GRACE, "-DONE_SIDE")[0]


def test_planted_bugs():
    """each planted bug breaks the promise"""
    assert set(re.findall(r"#define (\w+) \d+ +/\*", MODEL.read_text())) == set(BUGS)
    missed = [bug for bug, needs in BUGS.items() if search(f"-DBUG={bug}", *[GRACE] * needs)[0]]
    assert not missed, missed
    return f"{len(BUGS)} bugs"


def test_witnesses():
    """two witnesses end no living silo's sessions, whichever proxy or firewall breaks"""
    return holds(model=WITNESSES)


def test_deaf_accused():
    """a silo that is cut off behind a proxy which keeps source ports is what the manual warns of"""
    assert not search("-DDEAF", model=WITNESSES)[0]


def test_planted_bugs_of_witnesses():
    """taking one witness for enough breaks the promise, and so does each other planted bug"""
    bugs = re.findall(r"#define (\w+) \d+ +/\*", WITNESSES.read_text())
    missed = [bug for bug in bugs if search(f"-DBUG={bug}", model=WITNESSES)[0]]
    assert "ONE_WITNESS" in bugs and not missed, missed
    return f"{len(bugs)} bugs"


def test_fence():
    """in fenced transactions no update is lost, and no holder commits after a later one has begun"""
    return holds(model=FENCE)


def test_planted_bugs_of_fence():
    """a fenced transaction that leaves out a step, or swaps two, loses an update"""
    *losing, last = re.findall(r"#define (\w+) \d+ +/\*", FENCE.read_text())
    missed = [bug for bug in losing if search(f"-DBUG={bug}", model=FENCE, violation="(snapshot==balance)")[0]]
    assert "NO_WAIT" in losing and not missed, missed
    assert not search(f"-DBUG={last}", model=FENCE, violation="(doomed<")[0]
    return f"{len(losing) + 1} bugs"


def main():
    options = suite.arguments(__doc__).parse_args()
    report = suite.Report("lease-model")
    suite.run_tests(report, options.match, suite.tests_of(sys.modules[__name__]))
    return report.finish()


if __name__ == "__main__":
    sys.exit(main())
