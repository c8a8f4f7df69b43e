#!/usr/bin/env python3
"""The sample StatefulWeb as processes of this machine: what its pods meet on Kubernetes."""

import base64
import contextlib
import http.client
import itertools
import json
import os
import signal
import sys
import tempfile
import time
from pathlib import Path

import servers
import suite
from samples import Sample

SAMPLE = "StatefulWeb"
DEADLINE = 180
# A stop that needs one of these time-outs to end does not end within the test's deadline.
ENDLESS = ["--shutdownTimeoutSeconds=3600", "--Orleans:Messaging:ResponseTimeout=01:00:00",
           "--Orleans:Messaging:SystemResponseTimeout=01:00:00"]


class Members(contextlib.ExitStack):
    """Three members, each with its web server."""

    def __init__(self, command=None):
        super().__init__()
        self._command = command
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="web-")))
        self.key = base64.b64encode(os.urandom(32)).decode()
        self.addresses = [f"{servers.HOST}:{servers.free_port()}" for _ in range(3)]
        self.ports = [servers.free_port() for _ in range(3)]
        self.silos = {}

    def __exit__(self, kind, *rest):
        if kind:
            print(self.said())
        return super().__exit__(kind, *rest)

    def start(self, number, *more, **environment):
        return self.run(number, f"--Cluster:Members={','.join(self.addresses)}",
                        f"--Cluster:Address={self.addresses[number]}", f"--Cluster:DataDirectory=data{number}", *more,
                        Cluster__Key=self.key, **environment)

    def run(self, number, *arguments, **environment):
        self.silos[number] = self.enter_context(Sample(
            SAMPLE, f"--urls=http://{servers.HOST}:{self.ports[number]}", *arguments, command=self._command,
            folder=self.folder, environment=environment))
        return self.silos[number]

    def start_all(self, *more):
        for number in range(3):
            self.start(number, *more)
        for number in range(3):
            self.await_status(number, "GET", "/ready", 200)

    def call(self, number, method, path):
        """The status and the body; 0 without an answer."""
        try:
            with contextlib.closing(http.client.HTTPConnection(servers.HOST, self.ports[number], DEADLINE)) as web:
                web.request(method, path)
                answer = web.getresponse()
                return answer.status, answer.read().decode()
        except (OSError, http.client.HTTPException):
            time.sleep(0.05)
            return 0, ""

    def await_status(self, number, method, path, status):
        answer = [(0, "")]

        def has_it():
            assert self.silos[number].process.poll() is None, f"silo {number} has ended"
            answer[0] = self.call(number, method, path)
            return answer[0][0] == status
        suite.eventually(has_it, f"{status} for {path} from silo {number}", DEADLINE)
        return answer[0][1]

    def said(self):
        kept = ([line for line in one.lines if not line.lstrip().startswith("at ")] for one in self.silos.values())
        return "\n\n".join("\n".join(lines[-20:]) for lines in kept)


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
        first = members.start(0, KUBERNETES_SERVICE_HOST=servers.HOST)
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
