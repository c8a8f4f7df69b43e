"""Members of samples/StatefulWeb, as processes of this machine."""

import contextlib
import http.client
import time

from lab import applications, servers, suite, zkwire

SAMPLE = "StatefulWeb"
DEADLINE = 180


class Members(applications.Members):
    """Three members, each with its web server."""

    def __init__(self, command=None):
        super().__init__()
        self.command = command

    def __exit__(self, kind, *rest):
        if kind:
            print(self.tails())
        return super().__exit__(kind, *rest)

    def create(self, number, *arguments, **environment):
        return applications.Sample(SAMPLE, f"--urls=http://{servers.HOST}:{self.ports[number]}", *arguments,
                                   command=self.command, folder=self.folder, environment=environment)

    def start(self, number, *more, **environment):
        return self.launch(number, f"--Cluster:Members={self.members}", f"--Cluster:Address={self.addresses[number]}",
                           f"--Cluster:DataDirectory=data{number}", *more, Cluster__Key=self.key.read_text(),
                           **environment)

    def start_all(self, *more):
        for number in range(3):
            self.start(number, *more)
        for number in range(3):
            self.await_status(number, "GET", "/ready", 200)

    def call(self, number, method, path):
        """The status and the body; 0 without an answer."""
        try:
            with contextlib.closing(http.client.HTTPConnection(zkwire.HOST, self.ports[number], DEADLINE)) as web:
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
