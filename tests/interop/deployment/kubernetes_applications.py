"""Applications on the three nodes of kubernetes.py: a StatefulSet with `UseCoordCluster`, and a plain Deployment whose
log is in its grain storage. Both run the manifests of their samples."""

import base64
import contextlib
import itertools
import json
import os
import re
import subprocess
import sys
import time

from lab import kubernetes, machines, servers, suite, tools

SUITES = [suite.Suite("kubernetes-applications", part="deployment", minutes=60, alone="long")]
NEEDS = ["buildah", "containerd", "redis-server", "runc", "containernetworking-plugins", "iptables", "etcd-server",
         "curl"]

DEADLINE = 300
MEMBERS = ("web-0", "web-1", "web-2")


def manifest(sample):
    text = (servers.REPOSITORY / "samples" / sample / "kubernetes.yaml").read_text()
    # The nodes' files are in memory.
    return text.replace("  Cluster__Members:", '  Cluster__Settings__TemporaryData: "true"\n  Cluster__Members:')


def pods(made, selector):
    """Those that are not being deleted, by name."""
    found = json.loads(made.kubectl("get", "pods", f"--selector={selector}", "--output=json"))["items"]
    return {pod["metadata"]["name"]: pod for pod in found if "deletionTimestamp" not in pod["metadata"]}


def rolled_out(made, what):
    made.kubectl("rollout", "status", what, f"--timeout={DEADLINE}s")


def step(what):
    print(f"      {time.strftime('%T')} {what}", flush=True)


class Logs:
    """What pods print, which Kubernetes deletes with them."""

    def __init__(self, made, selector):
        self._made, self._selector, self._files = made, selector, {}

    def follow(self):
        """Begins to keep the logs of the present pods. None of them may have crashed."""
        present = pods(self._made, self._selector)
        for name, pod in present.items():
            assert pod["status"]["containerStatuses"][0]["restartCount"] == 0, \
                f"{name} has crashed:\n{self._made.kubectl('logs', '--previous', '--tail=40', name)}"
            key = f"{name}.{pod['metadata']['uid']}"
            if key not in self._files:
                self._files[key] = self._made.follow(name, key)
        return [f"{name}.{pod['metadata']['uid']}" for name, pod in present.items()]

    def texts(self):
        return {key: file.read_text() for key, file in self._files.items()}


@contextlib.contextmanager
def applied(made, text, selector):
    made.kubectl("apply", "--filename=-", text=text)
    logs = Logs(made, selector)
    try:
        yield logs
    except AssertionError as failure:
        state = made.kubectl("get", "pods,pvc", "--output=wide") + made.kubectl("get", "events")[-2000:]
        with contextlib.suppress(AssertionError):
            state += made.kubectl("logs", f"--selector={selector}", "--prefix", "--tail=25", "--ignore-errors")
        raise AssertionError(f"{failure}\n{state}") from failure
    finally:
        made.kubectl("delete", "--filename=-", "--cascade=foreground", text=text)


def test_deployment(made):
    """a plain Deployment with its log in Redis passes ten rollouts, and no living pod loses its lock"""
    tools.need("redis-server")
    redis = made.desk.start("redis-server", "--bind", made.desk.address, "--protected-mode", "no", "--appendonly",
                            "yes", "--appendfsync", "always", stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
    suite.eventually(lambda: redis.poll() is None and made.desk.can("redis-cli", "-h", made.desk.address, "ping"),
                     "Redis to answer")
    text = manifest("StoreCluster").replace("redis:6379", f"{made.desk.address}:6379")
    with applied(made, text, "app=silos") as logs:
        def printed(word):
            lines = re.findall(rf"^{word} (\d+), token (\d+)$", "".join(logs.texts().values()), re.MULTILINE)
            return sorted((int(number), int(token)) for number, token in lines)

        def all_work():
            rolled_out(made, "deployment/silos")
            present = logs.follow()
            suite.eventually(lambda: all("holds its lock" in logs.texts()[pod] for pod in present),
                             "each pod to hold its lock", DEADLINE)
            for word in ("count", "tick"):
                before = printed(word)
                suite.eventually(lambda: printed(word)[-1:] > before[-1:], f"a new {word}", DEADLINE)

        all_work()
        for number in range(1, 11):
            made.kubectl("rollout", "restart", "deployment/silos")
            all_work()
            step(f"rollout {number}")

        texts = logs.texts()
        assert len(texts) == 33, list(texts)
        for pod, text in texts.items():
            assert "LOST" not in text and text.count("holds its lock") == 1, f"{pod} lost its lock:\n{text[-6000:]}"
        counts = printed("count")
        assert len(dict(counts)) == len(counts), f"a number was counted twice: {counts}"
        assert [token for _, token in counts] == sorted(token for _, token in counts), f"a token went back: {counts}"
        return f"{sum(text.count('now owns the log') for text in texts.values())} owners"


class Visitor:
    """Uses StatefulWeb through its Service, and fails if an answer goes behind an earlier one."""

    PAGES = 10

    def __init__(self, desk):
        self._desk, self._turns = desk, itertools.count()
        self.seen, self.failures, self.longest_pause = {}, 0, 0.0
        self._last_invoice = None

    def call(self, method, path):
        """The answer's body; None for an error."""
        said = self._desk.run("curl", "--silent", "--noproxy", "*", "--max-time", 40, "--request", method,
                              "--write-out", "\n%{http_code}", f"http://web.coord{path}", codes=range(256))
        body, _, status = said.rpartition("\n")
        return body if status == "200" else None

    def must(self, method, path):
        answer = []
        suite.eventually(lambda: answer.append(self.call(method, path)) or answer[-1] is not None, path, DEADLINE)
        return answer[-1]

    def visit(self):
        page = f"/pages/{next(self._turns) % self.PAGES}"
        for method, path, must_grow in (("POST", page, True), ("POST", "/tenants/acme/invoices", True),
                                        ("GET", "/import", False)):
            if (body := self.call(method, path)) is None:
                self.failures += 1
                continue
            answer = json.loads(body)
            for name, value in (answer if isinstance(answer, dict) else {"": answer}).items():
                before = self.seen.get((path, name), 0)
                assert value > before if must_grow else value >= before, f"{path}: {name} was {before}, and is {value}"
                self.seen[path, name] = value
            if "invoices" in path:
                now = time.monotonic()
                self.longest_pause = max(self.longest_pause, now - (self._last_invoice or now))
                self._last_invoice = now
        time.sleep(0.2)

    def goes_on(self):
        """Waits until each page, the namespace and the singleton have got further."""
        before = dict(self.seen)
        wanted = [*((f"/pages/{page}", "") for page in range(self.PAGES)), ("/tenants/acme/invoices", "number"),
                  ("/import", "position")]
        suite.eventually(lambda: all(self.seen.get(key, 0) > before.get(key, 0) for key in wanted),
                         f"all to go on from {before}", DEADLINE)


def test_stateful_set(made):
    """a StatefulSet starts from nothing, passes three rollouts, and heals as each member in turn loses its volume"""
    made.fresh_disks()
    made.kubectl("create", "secret", "generic", "web", "--from-file=key=/dev/stdin",
                 text=base64.b64encode(os.urandom(32)).decode() + "\n")
    with applied(made, manifest("StatefulWeb"), "app=web") as logs:
        rolled_out(made, "statefulset/web")
        rolled_out(made, "deployment/web-further")
        visitor = Visitor(made.desk)
        visitor.must("PUT", "/tenants/acme")
        visitor.must("POST", "/pages/home/digest")

        def digests():
            return json.loads(visitor.must("GET", "/pages/home"))["digests"]

        def check(what):
            logs.follow()
            visitor.goes_on()
            step(f"{what}: {visitor.failures} requests have failed, the longest pause of the namespace was "
                 f"{visitor.longest_pause:.1f} s")

        with suite.Background(visitor.visit):
            check("the start")
            for number in range(1, 4):
                made.kubectl("rollout", "restart", "statefulset/web")
                rolled_out(made, "statefulset/web")
                check(f"rollout {number}")
            for count in (2, 0):
                made.kubectl("scale", "deployment/web-further", f"--replicas={count}")
                rolled_out(made, "deployment/web-further")
                check(f"{count} further silos")
            suite.eventually(digests, "the reminder to fire for the first time", DEADLINE)
            before = digests()
            # After all three, none of the first disks is left.
            for member in MEMBERS:
                made.lose_volume(member)
                check(f"the loss of {member}'s volume")
            after = digests()
            assert after >= before > 0, (before, after)
            suite.eventually(lambda: digests() > after, "the reminder to fire", DEADLINE)
        return f"{visitor.seen['/tenants/acme/invoices', 'number']} invoices"


if __name__ == "__main__":
    machines.contain()
    options = suite.arguments(__doc__).parse_args()
    trials = {"StoreCluster": test_deployment, "StatefulWeb": test_stateful_set}
    samples = [name for name, test in trials.items() if options.match.lower() in (test.__doc__ or "").lower()]
    servers.build(*(servers.program_of(f"samples/{name}") for name in samples))
    report = suite.Report("kubernetes-applications")
    suite.run_with(kubernetes.three_nodes(*samples), report, options.match, list(trials.values()))
    sys.exit(report.finish())
