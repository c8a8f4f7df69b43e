"""Raw-protocol cases with what the real ZooKeeper answers to each, against our silo or the real one, or both."""

import collections
import concurrent.futures
import contextlib
import pathlib
import sys
import time
import traceback

from lab import ensemble, servers, suite, zkwire
from lab.conform import language
from lab.conform.differences import read_differences
from lab.conform.player import Player

SUITES = [
    suite.Suite("conformance-orleans", part="clients", minutes=20, options=["--orleans"]),
    suite.Suite("conformance", part="clients", minutes=10, short=True),
]

HERE = pathlib.Path(__file__).resolve().parent / "conform"
CASES, DIFFERENCES = HERE / "cases", HERE / "differences.txt"
DIVERGENCE = servers.REPOSITORY / "docs/reference/differences.md"
AT_ONCE = 12
EXISTS = -110
# How many znodes for cases there are, however many cases: one case counts them.
ROOTS = 1000
# Cases that hold only for a server without members, and the row of docs/reference/differences.md that says what an
# ensemble does. A follower's `dump`, and an ensemble's /zookeeper/config, are ZooKeeper's own too.
NOT_OF_AN_ENSEMBLE = {
    "ping: its xid": "a heartbeat is answered after the requests before it", "word: dump": None, "the root": None}

# Figures that ZooKeeper has, but not the release or the lone server that was recorded.
NOT_OF_THE_RECORDED = {
    "zk_quorum_size", "zk_*_restore_time", "zk_restore_error_count", "zk_restore_rate_limited_count",
    "zk_snapshot_error_count", "zk_snapshot_rate_limited_count"}

# The host of an ensemble, by what `--server` calls it.
HOSTS = {"ensemble": "standalone", "orleans": "orleans"}
# A plain `coord up` is an ensemble of one. Cases that tell it from the lone ZooKeeper that was recorded get a silo
# without members.
ALONE = "alone"
OF_A_LONE_SERVER = {*NOT_OF_AN_ENSEMBLE, "word: mntr", "word: conf"}

# The servers that cases ask for with `== title @name`: what each of them has, and others may find there, too.
SERVERS = {
    "plain": {"tick_time_ms": 1000, "super_digest": language.digest_of("super")},
    "extended": {"tick_time_ms": 500, "extended_types": True, "container_check_ms": 300, "enforce_quota": False},
    "sasl": {"tick_time_ms": 1000, "sasl_users": {"bob": "pw", "ann": "pw"}, "enforce_quota": True},
    "strict": {"tick_time_ms": 1000, "sasl_users": {"bob": "pw"}, "require_auth": "sasl,digest"},
}
SERVERS[ALONE] = SERVERS["plain"]
SAME_AS = {"counting": "extended", "quota": "sasl"}


class Members:
    """Three members of one ensemble in the place of a server. A case's sessions are all with one member."""

    def __init__(self, host, extra, **settings):
        self._ensemble = ensemble.Revived([*servers.coord_settings(**settings), *extra], host)

    def launch(self):
        self._ensemble.__enter__()

    def wait_ready(self):
        pass  # it is

    def destroy(self):
        self._ensemble.__exit__()

    def port_for(self, place):
        return self._ensemble.ports[place % len(self._ensemble.ports)]

    def log_tail(self):
        return self._ensemble.log.read_text(errors="replace").splitlines()[-20:]

    def fail_over(self):
        """The leader dies; returns once all serve again."""
        self._ensemble.kill(self._ensemble.leader())
        self._ensemble.wait(self._ensemble.all_serve, "all members to serve again")


class One:
    """One server for all cases."""

    def __init__(self, kind, extra, **settings):
        self._server = servers.Server(kind, extra, **settings)
        self.launch, self.wait_ready, self.destroy = (
            self._server.launch, self._server.wait_ready, self._server.destroy)

    def port_for(self, _):
        return self._server.port

    def log_tail(self):
        return self._server.log_tail(20).splitlines()

    def fail_over(self):
        """There is nobody to take over."""


class Outcome:
    """What one case gave on one server, and the last that the server said."""

    def __init__(self, case, seen, failure=""):
        self.case, self.seen, self.failure = case, seen, failure
        self.log_tail = []


def prepare(server, count):
    """Creates the cases' own znodes; returns their paths, all of one length, and zxids."""
    roots = [b"/c%04d" % number for number in range(ROOTS)]

    def create(client):
        client.send(*(zkwire.create(root.decode()) for root in roots))
        # Some are there already where an earlier connection broke.
        assert {client.receive().error for _ in roots} <= {0, EXISTS}
        client.send(*(zkwire.get(root.decode()) for root in roots))
        return [zkwire.read_data(client.receive().body)[1].czxid for _ in roots]
    zxids = ask(server.port_for(0), create)
    for port in {server.port_for(place) for place in range(count)}:
        ask(port, lambda client: client.must(zkwire.sync("/")))
    return list(zip(roots, zxids))


def ask(port, questions):
    """What the questions give in a whole session: on a busy machine a member may lose its leader meanwhile."""
    deadline = time.monotonic() + servers.START_DEADLINE
    while True:
        try:
            client = zkwire.Client(port)
            client.must((language.OPS["auth"], zkwire.integer(0) + zkwire.text("digest") + zkwire.buffer(b"bob:pw")))
            answer = questions(client)
            client.close()
            return answer
        except (OSError, zkwire.Disconnected):
            if time.monotonic() > deadline:
                raise
            time.sleep(0.2)


def play(cases, kind, extra):
    """Plays the cases against servers of one kind; the outcomes in the order of the cases."""
    wanted = sorted({case.server for case in cases})
    outcomes = {}
    # Ensembles one after the other: all at once are too much for a small machine.
    for names in ([name] for name in wanted) if kind in HOSTS else [wanted]:
        chosen = [case for case in cases if case.server in names]
        outcomes |= zip((case.title for case in chosen), play_at_once(chosen, names, kind, extra))
    return [outcomes[case.title] for case in cases]


def play_at_once(cases, wanted, kind, extra):
    """Plays the cases against the servers that they want, all of which run at once."""
    with contextlib.ExitStack() as stack:
        running = {name: Members(HOSTS[kind], extra, **SERVERS[name]) if kind in HOSTS
                   else One(kind, [servers.WITHOUT_ORLEANS, *extra] if name == ALONE else extra, **SERVERS[name])
                   for name in wanted}
        for server in running.values():
            stack.callback(server.destroy)
            server.launch()
        for server in running.values():
            server.wait_ready()
        places = {name: prepare(server, len(cases)) for name, server in running.items()}

        def one(place):
            case = cases[place]
            try:
                port = running[case.server].port_for(place)
                return Outcome(case, Player(case, port, *places[case.server][place]).play())
            except Exception:  # whatever a case meets is that case's failure
                return Outcome(case, None, traceback.format_exc())

        # Those that wait for the clock come first, so that the others fill the time.
        order = sorted(range(len(cases)), key=lambda place: not any("await" in s.text for s in cases[place].steps))
        middle = len(order) // 2
        with concurrent.futures.ThreadPoolExecutor(AT_ONCE) as pool:
            outcomes = dict(zip(order[:middle], pool.map(one, order[:middle])))
            for server in running.values():
                server.fail_over()
            outcomes |= zip(order[middle:], pool.map(one, order[middle:]))
        for outcome in outcomes.values():
            outcome.log_tail = running[outcome.case.server].log_tail()
        return [outcomes[place] for place in range(len(cases))]


def agrees(step, expected, seen, of_ensemble):
    """Words may tell fewer keys than ZooKeeper, but those after `needs`; keys of ours say that they are.

    The members of an ensemble have more to tell than the one server that was recorded.
    """
    words = step.text.split()
    if words[0] == "word" and expected != seen:
        needed = {need.replace("_", " ") if words[1] in ("srvr", "stat") else need for need in words[3:]}
        common = {key for key in seen if not key.startswith(("zk_coord_", "zk_*_coord_"))} - NOT_OF_THE_RECORDED
        return len(words) > 2 and (of_ensemble or common <= set(expected)) and needed <= common
    return expected == seen


def complaints(case, expected, outcome, of_ensemble):
    """The steps that came out other than expected, as lines to print."""
    if outcome.failure:
        return [outcome.failure]
    lines = []
    for step, wanted, seen in zip(case.steps, expected, outcome.seen):
        if not agrees(step, wanted, seen, of_ensemble):
            lines += [f"    {step.text}", f"        expected  {' | '.join(wanted)}",
                      f"        observed  {' | '.join(seen)}"]
    return lines


def intended(case, kind, differences):
    """What is expected of the server: ZooKeeper's behaviour, for ours with the differences we mean to have."""
    ours = collections.defaultdict(list)
    for difference in differences:
        if difference.case == case.title and kind != "zookeeper":
            ours[difference.step].append(difference.ours)
    # A request that a case has several times stands as often in the table.
    return [ours[step.text].pop(0) if ours[step.text] else step.expected for step in case.steps]


def check_differences(report, files, differences):
    """Every difference must be one, and have its row in differences.md."""
    rows = DIVERGENCE.read_text()
    listed = collections.Counter((d.case, d.step) for d in differences)
    for case in (case for cases in files.values() for case in cases):
        for step, ours in zip(case.steps, intended(case, "coord", differences)):
            listed[case.title, step.text] -= ours != step.expected
    wrong = [f"{title}: {text}" for (title, text), left in listed.items() if left > 0]
    needed = {d.row for d in differences} | {row for row in NOT_OF_AN_ENSEMBLE.values() if row}
    wrong += sorted({f"no row: {row}" for row in needed if f"\n| {row} |" not in rows})
    titles = [case.title for cases in files.values() for case in cases]
    wrong += sorted({f"twice: {title}" for title in titles if titles.count(title) > 1})
    report.add("FAIL" if wrong else "PASS", "the table of differences fits the cases and docs/reference/differences.md",
               "; ".join(wrong) or f"{len(differences)} steps, {len({d.row for d in differences})} rows")


def report_file(report, name, cases, results):
    """A line for each case that failed, one for all that passed."""
    failed = 0
    for case in cases:
        if results[case.title]:
            failed += 1
            report.add("FAIL", f"{name}: {case.title}")
            print("\n".join(results[case.title]), flush=True)
    if passed := len(cases) - failed:
        requests = sum(len(case.steps) for case in cases)
        report.add("PASS", name, f"{passed} cases, {requests} steps in all", passed)


def record(names, cases, outcomes):
    """Writes what was observed into the case files."""
    for name, in_file in names.items():
        path = CASES / f"{name}.txt"
        observed = {step.line: items for outcome in outcomes if outcome.case in in_file and outcome.seen
                    for step, items in zip(outcome.case.steps, outcome.seen)}
        path.write_text(language.write_cases(path.read_text(), observed))
    for outcome in outcomes:
        if outcome.failure:
            print(f"{outcome.case.title}:\n{outcome.failure}")


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--record", action="store_true", help="write down what the real ZooKeeper answers")
    parser.add_argument("--sample", type=int, default=1, metavar="N",
                        help="only every Nth case, and none that asks for a server with other settings")
    for action in parser._actions:
        if action.dest == "server":
            action.choices = (*servers.KINDS, *HOSTS, "both")
    options = parser.parse_args()
    if options.orleans:
        options.server = "orleans"
    started = time.monotonic()
    files = {path.stem: language.read_cases(path.read_text()) for path in sorted(CASES.glob("*.txt"))}
    for case in (case for cases in files.values() for case in cases):
        case.server = SAME_AS.get(case.server, case.server)
        if case.title in OF_A_LONE_SERVER and options.server not in HOSTS:
            case.server = ALONE
    names = {name: [case for case in cases if options.match.lower() in f"{name}: {case.title}".lower()]
             for name, cases in files.items()}
    if options.server in HOSTS:
        names = {name: [case for case in in_file if case.title not in NOT_OF_AN_ENSEMBLE]
                 for name, in_file in names.items()}
    if options.sample > 1:
        names = {name: [case for case in in_file if case.server == "plain"][::options.sample]
                 for name, in_file in names.items()}
    cases = [case for in_file in names.values() for case in in_file]
    if options.record:
        record(names, cases, play(cases, "zookeeper", []))
        return
    report = suite.Report("conformance" + (f", {options.server}" if options.server in HOSTS else ""))
    differences = read_differences(DIFFERENCES.read_text())
    check_differences(report, files, differences)
    kinds = servers.KINDS if options.server == "both" else (options.server,)
    with concurrent.futures.ThreadPoolExecutor(len(kinds)) as pool:
        played = dict(zip(kinds, pool.map(lambda kind: play(cases, kind, options.set), kinds)))
    results = {}
    for position, case in enumerate(cases):
        results[case.title] = []
        for kind in kinds:
            outcome = played[kind][position]
            if lines := complaints(case, intended(case, kind, differences), outcome, kind in HOSTS):
                results[case.title] += [*lines, *(f"        {kind} said  {line}" for line in outcome.log_tail)]
        if len(kinds) == 2 and results[case.title]:
            results[case.title].insert(0, "    (ours and the real server's; `expected` is the recorded answer)")
    for name, in_file in names.items():
        report_file(report, name, in_file, results)
    print(f"{report.suite}: {len(cases)} cases in {time.monotonic() - started:.0f} s", flush=True)
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
