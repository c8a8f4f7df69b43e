"""Runs attacks on a group, beside a client that must come to no harm."""

import contextlib
import itertools
import multiprocessing
import os
import signal
import struct

from lab import servers, suite, zkwire

MULTI_READ, FILTERED_LIST, LIST_WITH_DATA, LIST_RECURSIVE, ADD_WATCH = 22, 500, 506, 507, 106
REMOVE_RECURSIVE, RECONFIG, CHECK, NUMBERED = 503, 16, 13, 1001
BAD_ARGUMENTS, NOT_EMPTY, INVALID_ACL, AUTH_FAILED, THROTTLED = -8, -111, -114, -115, -127


# What a process without a limit on its heap may hold in the end, with the garbage of a busy machine.
MAX_RESIDENT_MIB = 1500
# Resident memory includes the files of the program, which Linux can drop.
CODE_MIB = 64
DEFAULT_ELECTIONS = "Coord:ElectionTimeoutMs=400"

MEGABYTE = bytes(1_000_000)
REFUSED = (zkwire.Disconnected, ConnectionError)


class Group:
    """The members of one ensemble, and the acknowledged writes of a normal client."""

    def __init__(self, name, members, long):
        self.name = name
        self.members = members
        self.long = long
        heap = members[0].heap_limit
        self.most_mib = (heap >> 20) * 4 // 3 + CODE_MIB if heap else MAX_RESIDENT_MIB
        self.neighbour = None

    @contextlib.contextmanager
    def running(self):
        try:
            servers.start_all(self.members)
            self._pids = [member.pid for member in self.members]
            self.neighbour = Neighbour(self.members[-1].port)
            yield self
        finally:
            for member in self.members:
                member.destroy()

    def port(self, number=0):
        return self.members[number % len(self.members)].port

    def client(self, number=0, **options):
        return zkwire.Client(self.port(number), **options)

    def check_alive(self):
        """No member ended or was restarted."""
        for member, pid in zip(self.members, self._pids):
            assert member.running and member.pid == pid, f"a silo ended:\n{member.log_tail()}"
            _, found, trace = member.log.read_text(errors="replace").partition("OutOfMemory")
            assert not found, found + trace[:2000]

    def resident_mib(self):
        return max(member.resident_mib() for member in self.members)

    def peak_mib(self):
        return max(member.resident_mib("VmHWM") for member in self.members)

    def figure(self, key, number=0):
        """One of `mntr`'s figures."""
        lines = servers.four_letter_word(self.port(number), "mntr").splitlines()
        return int(next(line.split("\t")[1] for line in lines if line.startswith(f"zk_{key}\t")))


class Neighbour:
    """A client that behaves: it writes and reads, all the time, and must never be cut off.

    In a process of its own, so that the attackers' work in this one does not keep it waiting.
    """

    _count = itertools.count()

    def __init__(self, port):
        context = multiprocessing.get_context("fork")
        self.path = f"/neighbour-{port}-{next(self._count)}"
        self._acknowledged = context.Value("q", 0)
        self._stop = context.Event()
        self._failure = context.SimpleQueue()
        self._process = context.Process(target=self._run, args=(port,), daemon=True)
        self._process.start()
        suite.eventually(lambda: self._acknowledged.value or not self._process.is_alive(), "the neighbour to be there")
        self.check()

    def _run(self, port):
        try:
            client = zkwire.Client(port)
            client.must(zkwire.create(self.path, b"0"))
            client.must(zkwire.create(self.path + "-here", b"", zkwire.EPHEMERAL))
            while not self._stop.wait(0.02):
                self._step(client, self._acknowledged.value + 1)
            client.close()
        except Exception as failure:  # told by whoever asks
            self._failure.put(repr(failure))

    def _step(self, client, value):
        client.must(zkwire.put(self.path, str(value).encode()))
        self._acknowledged.value = value
        data, _ = zkwire.read_data(client.must(zkwire.get(self.path)))
        assert data == str(value).encode(), data
        client.must(zkwire.exists(self.path + "-here"))
        client.must(zkwire.sync(self.path))

    def check(self):
        assert self._failure.empty(), f"the well-behaved client was harmed: {self._failure.get()}"
        assert self._process.is_alive()

    def goes_on(self):
        """Waits until one more of its writes is acknowledged."""
        before = self._acknowledged.value
        suite.eventually(lambda: self._acknowledged.value > before or not self._process.is_alive(), "its next write")
        self.check()

    def end(self):
        """Its path, and the last value that was acknowledged."""
        self.check()
        self._stop.set()
        self._process.join()
        assert self._failure.empty(), f"the well-behaved client was harmed: {self._failure.get()}"
        return self.path, self._acknowledged.value


# What attackers say.

def gets(path, count):
    one = struct.pack(">ib", zkwire.GET_DATA, 0) + zkwire.integer(-1) + zkwire.text(path) + b"\0"
    return MULTI_READ, one * count + zkwire.integer(-1) + b"\1" + zkwire.integer(-1)


def numbered(number, request):
    """A write whose sender confirms no answer, so that the servers must keep all of them."""
    return NUMBERED, struct.pack(">qqi", number, 1, request[0]) + request[1]


def auth(identity):
    return zkwire.AUTH, zkwire.integer(0) + zkwire.text("digest") + zkwire.buffer(identity)


def acl(entries):
    return zkwire.vector([zkwire.integer(rights) + zkwire.text(scheme) + zkwire.text(identity)
                          for rights, scheme, identity in entries])


def create_with(operation, path, entries):
    return operation, zkwire.text(path) + zkwire.buffer(b"") + acl(entries) + zkwire.integer(0)


def check(path):
    return CHECK, zkwire.text(path) + zkwire.integer(-1)


def add_watch(path, recursive=False):
    return ADD_WATCH, zkwire.text(path) + zkwire.integer(int(recursive))


def as_sdk(client):
    """After this read, a watch beyond a limit is refused with a code, as for our SDK. Other clients are closed."""
    client.must(zkwire.get("/zookeeper/coord"))
    return client


def set_watches(paths):
    return zkwire.SET_WATCHES, (struct.pack(">q", 0) + zkwire.vector([])
                                + zkwire.vector([zkwire.text(path) for path in paths]) + zkwire.vector([]))


def fill(client, parent, count, data=b""):
    """Many children, in multis."""
    client.must(zkwire.create(parent))
    for first in range(0, count, 1000):
        client.must(zkwire.multi(*(zkwire.create(f"{parent}/{number:06}", data)
                                   for number in range(first, min(count, first + 1000)))))


def run_group(report, match, group, among):
    chosen = [attack for attack in among if match.lower() in f"{group.name}: {attack.__doc__}".lower()]
    if not chosen:
        return
    with group.running():
        for attack in chosen:
            suite.run_tests(report, "", [_titled(attack, group)])
        suite.run_tests(report, "", [_titled(survived, group)])


def _titled(attack, group):
    def run():
        term = group.figure("coord_term")
        note = attack(group)
        group.check_alive()
        group.neighbour.goes_on()
        assert attack is survived or group.figure("coord_term") == term, "there was an election"
        return "; ".join(filter(None, [note, f"{group.peak_mib()} MiB at most until now"]))
    run.__doc__ = f"{group.name}: {attack.__doc__}"
    return run


def survived(group):
    """after all of this, memory is bounded, and a restart finds all acknowledged writes"""
    peak, resident = group.peak_mib(), group.resident_mib()
    assert resident < group.most_mib, f"{resident} MiB"
    path, value = group.neighbour.end()
    group.neighbour = Neighbour(group.port())
    group.neighbour.end()
    for member in group.members:
        member.kill()
    servers.start_all(group.members)
    group._pids = [member.pid for member in group.members]
    client = group.client()
    client.must(zkwire.sync("/"))
    data, _ = zkwire.read_data(client.must(zkwire.get(path)))
    assert int(data) >= value, (data, value)
    client.close()
    group.neighbour = Neighbour(group.port())
    return f"{peak} MiB at most, {value} writes"


@contextlib.contextmanager
def paused(server):
    """A running silo writes deleted files again, and `rmtree` would then fail."""
    pid = server.pid
    os.kill(pid, signal.SIGSTOP)
    os.waitid(os.P_PID, pid, os.WSTOPPED | os.WNOWAIT)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


def takes_a_write(member):
    try:
        return zkwire.Client(member.port).call(zkwire.create("/after", flags=zkwire.SEQUENTIAL)).error == 0
    except (zkwire.Disconnected, OSError):
        return False


class Crowd(contextlib.ExitStack):
    """Clients that keep what they have taken until the block ends."""

    def __init__(self, group, member=0):
        super().__init__()
        self.group = group
        self.heap = group.members[member].heap_limit
        self._member = member

    def each(self, count, act):
        """Lets up to `count` new clients act. The silo may refuse or disconnect any of them."""
        clients = []
        for number in range(count):
            with contextlib.suppress(*REFUSED):
                clients.append(self.group.client(self._member))
                self.callback(clients[-1].abort)
                act(clients[-1], number)
        return clients


def unread_replies(crowd):
    """clients do not read large replies"""
    crowd.each(600, lambda client, _: client.send(*[zkwire.get("/written")] * 20))


def watches(crowd):
    """clients set watches with long and short paths"""
    def watch(client, number):
        as_sdk(client)
        length, count = (16_000, 50) if number < 8 else (1, 5000)
        for first in range(0, count * 100, count):
            client.send(*(zkwire.exists(f"/{number}-{first + index}" + "w" * length, watch=True)
                          for index in range(count)))
            if THROTTLED in [client.receive_reply().error for _ in range(count)]:
                return

    crowd.each(10, watch)


def small_results(crowd):
    """one session after the other sends a pipeline of numbered writes, and never confirms their small answers"""
    writes = [numbered(number, zkwire.multi(*[zkwire.put("/", b"")] * 42)) for number in range(1, 101)]

    def hoard(client, _):
        crowd.callback(client.close)
        client.send(*writes)
        kept.extend(not client.receive_reply().error for _ in writes)

    kept = []
    crowd.each(500, hoard)
    # Each takes 3,300 bytes, and the bound is four times MaxResultBytes.
    assert 500 < sum(kept) < crowd.heap // 12 // 3300, sum(kept)
