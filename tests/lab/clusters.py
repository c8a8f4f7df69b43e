"""Silos of the program on this machine, with their namespaces."""

import contextlib
import json
import re
import subprocess
import time

from lab import servers, suite, zkwire

EPHEMERAL, SYSTEM_ERROR, NO_AUTH = 1, -1, -102
BROKEN = (OSError, zkwire.Disconnected)


class Cluster:
    """Silos of one machine. Silo N adds N - 1 to the port of each namespace."""

    def __init__(self, count, extra=(), **settings):
        common = [servers.LONG_SESSIONS, f"Coord:NamespaceMemoryBytes={3 << 30}", *extra]
        self.silos = dict(enumerate(servers.silos(count, common, **settings), 1))
        self.ports = {}
        self.login = []

    def __enter__(self):
        try:
            self.start(*self.silos)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for silo in self.silos.values():
            silo.destroy()

    def start(self, *numbers):
        servers.start_all([self.silos[number] for number in numbers])

    @property
    def living(self):
        return [number for number, silo in self.silos.items() if silo.running]

    def coord(self, *words, code=0, silos=None):
        addresses = ",".join(self.silos[number].address for number in silos or self.living)
        done = subprocess.run(
            ["./coord", *map(str, words), "--servers", addresses, "--timeout", "60s", *self.login],
            cwd=servers.REPOSITORY, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=900)
        assert done.returncode == code, f"{words}: {done.returncode}\n{done.stdout}{done.stderr}\n{self.logs()}"
        return done.stdout if code == 0 else done.stderr

    def create(self, name, *options):
        self.ports[name] = servers.free_port(len(self.silos))
        self.coord("namespace", "create", name, "--port", self.ports[name], *options)

    def ask(self, **request):
        """Does what `coord` does, at a fraction of its cost. Returns the planner's refusal, or None."""
        client, path = connect(lambda: [self.silos[number].port for number in self.living]), "/zookeeper/grid-request"
        try:
            client.must(zkwire.create(path, json.dumps(request).encode(), EPHEMERAL))
            suite.eventually(lambda: zkwire.read_data(client.must(zkwire.get(path)))[1].version, "the planner answers")
            return json.loads(zkwire.read_data(client.must(zkwire.get(path)))[0]).get("refusal")
        finally:
            client.close()

    def port(self, name, silo):
        return self.ports[name] + silo - 1

    def read(self, znode):
        """One of the grid's znodes, as JSON. Asking `coord` each time would take much of the processor."""
        client = connect(lambda: [self.silos[number].port for number in self.living])
        try:
            client.must(zkwire.sync("/"))
            return json.loads(zkwire.read_data(client.must(zkwire.get(f"/zookeeper/config/{znode}")))[0])
        finally:
            client.close()

    def members(self, name):
        return next(space for space in self.read("grid")["namespaces"] if space["name"] == name)["members"]

    def homes(self, name):
        return sorted(member["silo"] for member in self.members(name))

    def stranger(self, name):
        """A silo that has no member of a namespace."""
        return min(set(self.living) - set(self.homes(name)))

    def client(self, name, silo=None, **options):
        return connect(lambda: [self.port(name, number) for number in ([silo] if silo else self.living)], **options)

    def folders(self, silo, name):
        return list((self.silos[silo].data / "namespaces").glob(f"{name}-*"))

    def is_whole(self, but=None):
        """Whether each namespace has three voters on living silos, and all of them serve."""
        serving = {(member["space"], member["id"]) for silo in self.read("grid-status")["silos"]
                   for member in silo["members"] if member["state"] in ("Leader", "Follower")}
        return all(
            len(space["members"]) == 3 and all(
                one["role"] == "Voter" and one["silo"] in self.living and (space["id"], one["id"]) in serving
                for one in space["members"])
            for space in self.read("grid")["namespaces"] if space["name"] != but)

    def elections(self, names):
        """For the default tree and these namespaces: the terms so far, less the hand-overs that spread leaders."""
        ports = {name: self.port(name, self.homes(name)[0]) for name in names} | {"default": self.silos[1].port}
        terms = {name: int(re.search(r"zk_coord_term\t(\d+)", servers.four_letter_word(port, "mntr"))[1])
                 for name, port in ports.items()}
        said = "".join(silo.log.read_text() for silo in self.silos.values())
        return {name: term - said.count(f"Namespace {name} hands its leadership") for name, term in terms.items()}

    def wait(self, condition, what):
        def holds():
            # Most conditions open a session, which is a write.
            time.sleep(0.5)
            with contextlib.suppress(*BROKEN):
                return condition()
        suite.eventually(holds, what, 2 * zkwire.DEADLINE, told=self.logs)

    def logs(self):
        return "\n".join(f"silo {number}:\n{silo.log_tail(12)}" for number, silo in self.silos.items())


def connect(ports, **options):
    found = []

    def attempt():
        for port in ports():
            with contextlib.suppress(*BROKEN):
                found.append(zkwire.Client(port, **options))
                return True
        return False
    suite.eventually(attempt, "a server accepts the session")
    return found[0]


class Writer:
    """Writes to a namespace through one silo after the other, in one session that must never end."""

    def __init__(self, cluster, name, folder):
        self.cluster, self.name, self.folder = cluster, name, folder
        self.client = cluster.client(name)
        self.client.must(zkwire.create(folder))
        self.client.must(zkwire.create(f"{folder}/alive", flags=EPHEMERAL))
        self.acknowledged, self.sent = {"alive"}, 0

    def write(self):
        self.sent += 1
        try:
            self.client.must(zkwire.create(f"{self.folder}/{self.sent}"))
            self.acknowledged.add(str(self.sent))
        except BROKEN:
            self.resume()
        time.sleep(0.1)

    def resume(self):
        self.client.abort()
        silos = list(self.cluster.silos)
        ports = [self.cluster.port(self.name, silos[(self.sent + step) % len(silos)]) for step in range(len(silos))]
        self.client = connect(lambda: ports, session=self.client.session, last_zxid=self.client.last_zxid)

    def check(self):
        self.resume()
        self.client.must(zkwire.sync("/"))
        found = set(zkwire.read_children(self.client.must(zkwire.children(self.folder)))[0])
        assert self.acknowledged <= found, f"{self.name} has lost {self.acknowledged - found}"
        self.client.close()
