"""kill -9 under pipelined write load, restart on the same data: every acknowledged write must be there.

Each writer owns some nodes, so what they must hold afterwards is known exactly: node versions count the
sets, which one session's order makes a prefix of what was sent. A round passes if, for every node, that
prefix includes all that was acknowledged, and holds nothing that was not sent; and if every session can be
re-attached and still has its ephemeral.
"""

import random
import sys
import threading
import time
import traceback

from lab import servers, suite
from lab.scenarios.pipelines import SESSION_MS, Writer

SUITES = [suite.Suite("kill9", part="faults", minutes=40, short=True, long_options=["--rounds", "100"])]

WRITERS = 4
LONGEST_ROUND = 1.5


def crash_while_writing(server, writers, choose):
    threads = [threading.Thread(target=writer.write_until_disconnected) for writer in writers]
    for thread in threads:
        thread.start()
    time.sleep(choose.uniform(0.02, LONGEST_ROUND))
    server.kill()
    for thread in threads:
        thread.join()
    for writer in writers:
        if writer.failure:
            raise writer.failure


def restart(server, choose, start_seconds):
    """Starts the server again; sometimes it is killed a second time, while it recovers."""
    crashes = 0
    while choose.random() < 0.25:
        server.launch()
        # If this start is quicker than the measured one, the server serves meanwhile, and the sessions must last.
        time.sleep(choose.uniform(0, min(start_seconds, SESSION_MS / 4000)))
        server.kill()
        crashes += 1
    server.start()
    return crashes


def run_round(server, writers, choose, start_seconds):
    before = sum(writer.acknowledged for writer in writers)
    crash_while_writing(server, writers, choose)
    crashes = restart(server, choose, start_seconds)
    for writer in writers:
        writer.reattach()
    for writer in writers:
        writer.verify_new_leaves()
    acknowledged = sum(writer.acknowledged for writer in writers) - before
    return f"{acknowledged} acknowledged" + (f", killed {crashes} × more while starting" if crashes else "")


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(1 << 32))
    options = parser.parse_args()
    print(f"kill9: seed {options.seed}", flush=True)
    choose = random.Random(options.seed)
    report = suite.Report("kill9")
    with servers.Server(options.server, options.set) as server:
        writers = [Writer(server.port, number, options.seed) for number in range(WRITERS)]
        started = time.monotonic()
        server.stop()
        server.start()
        start_seconds = time.monotonic() - started
        for writer in writers:
            writer.reattach()
        try:
            for number in range(1, options.rounds + 1):
                report.add("PASS", f"round {number}", run_round(server, writers, choose, start_seconds))
            for writer in writers:
                writer.verify(writer.leaves)
            total = sum(writer.acknowledged for writer in writers)
            assert total > 0, "no write was acknowledged: nothing was tested"
            report.add("PASS", "nothing acknowledged is lost in the end", f"{total} writes")
        except Exception:
            report.add("FAIL", "an acknowledged write, a session or the server is lost")
            traceback.print_exc(file=sys.stdout)
            print(f"the server said:\n{server.log_tail()}\nits data are kept in {server.keep()}", flush=True)
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
