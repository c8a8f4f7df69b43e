"""The sample StatefulWeb as processes of this machine: what its pods meet on Kubernetes."""

import contextlib
import itertools
import json
import signal
import sys
import time

from lab import servers, suite, zkwire
from lab.scenarios.stateful_web import DEADLINE, SAMPLE, Members

SUITES = [suite.Suite("stateful-web", part="deployment", minutes=20)]

# A stop that needs one of these time-outs to end does not end within the test's deadline.
ENDLESS = ["--shutdownTimeoutSeconds=3600", "--Orleans:Messaging:ResponseTimeout=01:00:00",
           "--Orleans:Messaging:SystemResponseTimeout=01:00:00"]


def test_stop_of_all():
    """all members get SIGTERM at once, under load: none waits for a time-out, and no visit is lost"""
    with Members() as members:
        members.start_all(*ENDLESS)
        members.await_status(0, "PUT", "/tenants/acme", 200)
        turns, visits = itertools.count(), {}

        def load():
            turn = next(turns)
            page = f"/pages/{turn % 1000}"
            status, body = members.call(turn % 3, "POST", page if turn % 7 else "/tenants/acme/invoices")
            if status == 200 and turn % 7:
                visits[page] = max(visits.get(page, 0), int(body))

        with contextlib.ExitStack() as loads:
            for _ in range(24):
                loads.enter_context(suite.Background(load))
            try:
                suite.eventually(lambda: len(visits) >= 500, "the load to run", DEADLINE)
                began = time.monotonic()
                for silo in members.silos.values():
                    silo.signal(signal.SIGTERM)
                suite.eventually(lambda: all(silo.process.poll() is not None for silo in members.silos.values()),
                                 "all to end", DEADLINE)
                seconds = time.monotonic() - began
            finally:
                for silo in members.silos.values():
                    silo.signal(signal.SIGKILL)
        assert [silo.process.wait() for silo in members.silos.values()] == [0, 0, 0]

        members.start_all()
        for page, count in visits.items():
            assert json.loads(members.await_status(0, "GET", page, 200))["visits"] >= count, page
        return f"they ended in {seconds:.1f} s"


def test_probes():
    """a pod that waits in vain names the StatefulSet's settings; without a majority a member lives, but is not ready"""
    with Members() as members:
        # Only its presence counts. Nothing dials it.
        first = members.start(0, KUBERNETES_SERVICE_HOST=zkwire.HOST)
        first.await_line("podManagementPolicy: Parallel.*publishNotReadyAddresses: true")
        others = [members.start(1), members.start(2)]
        members.await_status(0, "GET", "/ready", 200)
        for other in others:
            other.signal(signal.SIGKILL)
        members.await_status(0, "GET", "/ready", 503)
        members.await_status(0, "GET", "/live", 200)
        members.start(1)
        members.await_status(0, "GET", "/ready", 200)


if __name__ == "__main__":
    options = suite.arguments(__doc__).parse_args()
    servers.build(servers.program_of(f"samples/{SAMPLE}"))
    report = suite.Report("stateful-web")
    suite.run_tests(report, options.match, suite.tests_of(sys.modules[__name__]))
    sys.exit(report.finish())
