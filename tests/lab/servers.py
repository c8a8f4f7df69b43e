"""Starts and stops the server under test: our silo, or Debian's real ZooKeeper to prove the tests."""

import base64
import contextlib
import fcntl
import os
import random
import resource
import shutil
import signal
import socket
import subprocess
import tempfile
import time
from pathlib import Path

from lab import zkwire

HOST = zkwire.HOST
KINDS = ("coord", "zookeeper")
REPOSITORY = Path(__file__).resolve().parents[2]

# `./coord up` may have to build first, on a busy machine.
START_DEADLINE = 300
STOP_DEADLINE = zkwire.DEADLINE

ZOOKEEPER_CLASSPATH = "/etc/zookeeper/conf:/usr/share/java/zookeeper.jar"
# No test's ZooKeeper lives long enough for Java's second compiler.
SHORT_LIVED_JAVA = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]

# setting: (our setting's name, how ZooKeeper spells it in zoo.cfg or as a Java property)
SETTINGS = {
    "tick_time_ms": ("Coord:TickTimeMs", "tickTime={}"),
    "super_digest": ("Coord:SuperDigest", "-Dzookeeper.DigestAuthenticationProvider.superDigest={}"),
    "extended_types": ("Coord:ExtendedTypes", "-Dzookeeper.extendedTypesEnabled={}"),
    "enforce_quota": ("Coord:EnforceQuota", "-Dzookeeper.enforceQuota={}"),
    "require_auth": ("Coord:RequireAuth", "-Dzookeeper.enforce.auth.schemes={}"),
    # ZooKeeper's only.
    "snapshot_compression": ("", "-Dzookeeper.snapshot.compression.method={}"),
    "snap_count": ("", "-Dzookeeper.snapCount={}"),
    "container_check_ms": ("Coord:ContainerCheckMs", "-Dznode.container.checkIntervalMs={}"),
}


# Sessions that live however long a busy machine keeps their clients waiting.
LONG_SESSIONS = f"Coord:MaxSessionTimeoutMs={zkwire.TIMEOUT_MS}"
# On a busy machine a leader may be silent for longer than the default allows, and an election cuts off clients. For
# tests that are not about the loss of a leader.
PATIENT_ELECTIONS = "Coord:ElectionTimeoutMs=2000"
# A silo alone, without Orleans, starts with a third of the processor time. For tests that are not about the host.
WITHOUT_ORLEANS = "Coord:Host=standalone"


# What keeps other processes from taking the ports that this one was given.
_reservations = []


def listens(port):
    """Whether a port of the loopback takes connections."""
    with socket.socket() as probe:
        return probe.connect_ex((HOST, port)) == 0


def free_port(in_a_row=1, among=None):
    """A free port outside the range of outgoing connections, or the first of several in a row.

    The servers are restarted on the same port while clients keep trying to connect: inside that range
    a client could be given the very port as its own, and would then be connected to itself. No other suite
    is given it while this process lives, not even while the server is down. The .NET tests reserve theirs, too.
    """
    lowest_outgoing = int(Path("/proc/sys/net/ipv4/ip_local_port_range").read_text().split()[0])
    while True:
        first = random.SystemRandom().choice(among or range(10000, lowest_outgoing - in_a_row))
        taken = [_reserve(port) for port in range(first, first + in_a_row)]
        if all(taken):
            _reservations.extend(taken)
            return first


def _reserve(port):
    """Reserves a port with a socket name that only one process can have. None if the port is reserved or in use."""
    reservation = socket.socket(socket.AF_UNIX)
    try:
        reservation.bind(f"\0coord-port-{port}")
        with socket.socket() as probe:
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            probe.bind((HOST, port))
        return reservation
    except OSError:
        reservation.close()
        return None


def build(*programs):
    """Builds the projects of those programs that are older than a source, unless `tests/run` has built all since."""
    artifacts = REPOSITORY / "artifacts"
    artifacts.mkdir(exist_ok=True)
    # The lock of `./coord`, too: two at once must not build into each other's files.
    with open(artifacts / ".build.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        solution = (REPOSITORY / "Orleans.Coord.sln").read_text()
        for program in programs:
            # `tests/run` builds only the solution.
            stamps = [program, artifacts / "built"] if f"{program.stem}.csproj" in solution else [program]
            built = max(file.stat().st_mtime if file.exists() else 0 for file in stamps)
            if program.exists() and built > _newest_source():
                continue
            # Of FOLDER/bin/Release/net11.0/NAME.dll.
            done = subprocess.run(["tools/build", program.parents[3]], cwd=REPOSITORY, stdin=subprocess.DEVNULL,
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
            assert done.returncode == 0, done.stdout[-3000:]
            program.touch()


def build_silo():
    """For measurements: `./coord up` alone may run a quick build, which starts more slowly than what ships."""
    subprocess.run(["./coord", "build"], cwd=REPOSITORY, check=True)


def _newest_source():
    settings = [*REPOSITORY.glob("Directory.*"), REPOSITORY / "global.json"]
    newest = max(file.stat().st_mtime for file in settings)
    for folder in ("src", "client-sdk", "silo-host", "samples", "tests", "tools"):
        for place, folders, files in os.walk(REPOSITORY / folder):
            folders[:] = [each for each in folders if each not in ("bin", "obj", "interop", "lab", "__pycache__")]
            newest = max([newest, *(os.stat(os.path.join(place, file)).st_mtime for file in files)])
    return newest


def program_of(folder):
    """What the project of a folder is built into, whose name it bears."""
    return REPOSITORY / folder / "bin/Release/net11.0" / f"{Path(folder).name}.dll"


def cpu_seconds(pid):
    """User and system time of a process until now."""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def four_letter_word(port, word):
    """Sends a four-letter word and returns the whole answer as text."""
    with socket.create_connection((HOST, port), timeout=zkwire.DEADLINE) as connection:
        connection.sendall(word.encode())
        answer = b""
        while chunk := connection.recv(65536):
            answer += chunk
        return answer.decode()


def mode_at(port):
    """leader, follower or observer; None while nobody serves the port."""
    with contextlib.suppress(OSError):
        for line in four_letter_word(port, "srvr").splitlines():
            if line.startswith("Mode: "):
                return line.removeprefix("Mode: ")
    return None


def coord_settings(sasl_users=(), **settings):
    """Settings as our silo spells them."""
    spelled = [f"{SETTINGS[name][0]}={_text(value)}" for name, value in settings.items()]
    return spelled + [f"Coord:Sasl:Users:{user}={password}" for user, password in dict(sasl_users).items()]


def new_key(file):
    """Writes a new key for a cluster into a file that only its owner can read. Returns the file."""
    file.touch(0o600)
    file.write_bytes(base64.b64encode(os.urandom(32)))
    return file


def share_key(members):
    """Gives all these servers one new key."""
    for member in members:
        if member is members[0]:
            new_key(member.key)
        else:
            shutil.copy(members[0].key, member.key)


def silos(count, extra=(), **settings):
    """The silos of one cluster, as the README starts them. Not launched yet; each is ready only once others are."""
    addresses = [f"{HOST}:{free_port()}" for _ in range(count)]
    made = [Server("coord", [PATIENT_ELECTIONS, *extra, f"Coord:Cluster={','.join(addresses)}",
                             f"Coord:MemberAddress={address}"], **settings)
            for address in addresses]
    share_key(made)
    return made


def ensemble(count, extra=(), **settings):
    """The same without Orleans, for tests that need neither grains nor namespaces."""
    return silos(count, [WITHOUT_ORLEANS, *extra], **settings)


def with_members(count, extra=(), **settings):
    """Silos with Coord:Members."""
    members = ",".join(f"{number}={HOST}:{free_port()}" for number in range(1, count + 1))
    return [Server("coord", [PATIENT_ELECTIONS, *extra, f"Coord:ReplicaId={number}", f"Coord:Members={members}"],
                   **settings)
            for number in range(1, count + 1)]


def spawn(command, log, **options):
    """Starts a process whose output is added to a file. The options are those of `subprocess.Popen`."""
    with open(log, "ab") as output:
        usual = {"cwd": REPOSITORY, "stdin": subprocess.DEVNULL, "stdout": output, "stderr": output}
        return subprocess.Popen([str(word) for word in command], **usual | options)


class Daemon:
    """A server's process, with a folder, a log and a port that last through its restarts.

    A subclass gives its `_command`. Unless it overrides `_serves`, it is ready when its port accepts connections.
    """

    def __init__(self, folder=None):
        self.port = free_port()
        self.folder = Path(folder or tempfile.mkdtemp(prefix="interop-"))
        self.data = self.folder / "data"
        self.data.mkdir(parents=True)
        self.log = self.folder / "server.log"
        self._process = None
        self._keep = False

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self.destroy()
            raise
        return self

    def __exit__(self, *_):
        self.destroy()

    @contextlib.contextmanager
    def launched(self):
        """Like `with server`, but does not wait until it serves."""
        try:
            self.launch()
            yield self
        finally:
            self.destroy()

    @property
    def address(self):
        return f"{HOST}:{self.port}"

    @property
    def running(self):
        return self._process is not None and self._process.poll() is None

    @property
    def pid(self):
        """The serving process."""
        return self._process.pid

    def start(self):
        """Starts the server and returns once it serves."""
        self.launch()
        self.wait_ready()

    def launch(self):
        """Starts the process and returns at once."""
        assert not self.running
        self._log_start = self.log.stat().st_size if self.log.exists() else 0
        self._launched = time.monotonic()
        self._process = spawn(self._command(), self.log, **self._options())

    def wait_ready(self):
        deadline = time.monotonic() + START_DEADLINE
        while not self._serves():
            if not self.running:
                raise RuntimeError(f"the server ended with code {self._process.returncode}:\n{self.log_tail()}")
            if time.monotonic() > deadline:
                raise RuntimeError(f"the server was not ready in {START_DEADLINE} s:\n{self.log_tail()}")
            time.sleep(0.02)

    def stop(self):
        """Ends the server in the orderly way; its data stay. Returns its exit code."""
        if self.running:
            self._process.terminate()
        self._await_end()
        return self._process.returncode

    def kill(self):
        """kill -9 of the serving process, as a crash would; its data stay."""
        pid = self.pid
        if pid is None:
            self._process.terminate()
        else:
            os.kill(pid, signal.SIGKILL)
        self._await_end()

    def destroy(self):
        """Ends the server and removes its folder."""
        if self._process is not None:
            self.stop()
        if not self._keep:
            shutil.rmtree(self.folder, ignore_errors=True)

    def keep(self):
        """Makes the folder outlive the server, for a post-mortem; returns it."""
        self._keep = True
        return self.folder

    def resident_mib(self, figure="VmRSS"):
        """The memory that the server's process has; with VmHWM, the most that it ever had."""
        for line in Path(f"/proc/{self.pid}/status").read_text().splitlines():
            if line.startswith(figure + ":"):
                return int(line.split()[1]) // 1024
        raise RuntimeError("the server has no resident memory: it is not running")

    def log_tail(self, lines=25):
        return "\n".join(self.log.read_text(errors="replace").splitlines()[-lines:])

    def _command(self):
        raise NotImplementedError

    def _options(self):
        """Further options for `subprocess.Popen`."""
        return {}

    def _serves(self):
        return listens(self.port)

    def _await_end(self):
        try:
            self._process.wait(STOP_DEADLINE)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()
            raise RuntimeError(f"the server did not end in {STOP_DEADLINE} s:\n{self.log_tail()}") from None


class Server(Daemon):
    """One server with its own data folder and a fixed port."""

    def __init__(self, kind, extra=(), sasl_users=(), descriptors=None, heap_mib=512, container_mib=None, **settings):
        super().__init__()
        self.kind = kind
        self.admin_port = free_port()
        # It is used if it exists, unless the silo has certificates.
        self.key = self.folder / "ensemble.key"
        self.program = ["./coord"]
        self._settings = settings
        self._extra = list(extra)
        self._descriptors = descriptors
        self._heap_mib = heap_mib
        # In a container, .NET limits its heap to three quarters of the memory.
        self.heap_limit = container_mib and (container_mib << 20) * 3 // 4
        # A real ZooKeeper's line for each member of its ensemble, and its own number in it.
        self._ensemble, self._number = [], None
        self._sasl_users = dict(sasl_users)

    @staticmethod
    def real_ensemble(roles, **settings):
        """Real ZooKeepers that are one ensemble, not started yet: one for each of `roles`, participant or observer."""
        members = [Server("zookeeper", **settings) for _ in roles]
        lines = [f"server.{number}={HOST}:{free_port()}:{free_port()}:{role}" for number, role in enumerate(roles, 1)]
        for number, (member, role) in enumerate(zip(members, roles), 1):
            member._ensemble, member._number = lines + ["initLimit=10", "syncLimit=5"], number
            if role == "observer":
                member._ensemble = member._ensemble + ["peerType=observer"]
        return members

    @property
    def pid(self):
        """The serving process; None while `./coord up` has not started it yet."""
        if self.kind == "zookeeper":
            return self._process.pid
        try:
            pid = int((self.data / "silo.pid").read_text())
        except (FileNotFoundError, ValueError):
            return None
        # After a crash the file still names the dead process, whose number may belong to a stranger.
        return pid if _descends(pid, self._process.pid) else None

    def _command(self):
        return self._zookeeper_command() if self.kind == "zookeeper" else self._coord_command()

    def _options(self):
        limit = {"DOTNET_GCHeapHardLimit": f"{self.heap_limit:x}"} if self.heap_limit else {}
        return {"env": os.environ | limit, "preexec_fn": self._limit if self._descriptors else None}

    def _limit(self):
        resource.setrlimit(resource.RLIMIT_NOFILE, (self._descriptors, self._descriptors))

    def _serves(self):
        if self.kind == "coord":
            with open(self.log, "rb") as log:
                log.seek(self._log_start)
                return f"ready {self.address}\n".encode() in log.read()
        # Four-letter words are answered too early: a session requested at that time can stay unserved. So this asks
        # again soon, but later each time, because a busy machine needs long for an answer.
        try:
            zkwire.Client(self.port, deadline=max(1.0, (time.monotonic() - self._launched) / 4)).close()
            return True
        except (OSError, zkwire.Disconnected):
            return False

    def _coord_command(self):
        command = [*self.program, "up", "--port", str(self.port), "--data", str(self.data)]
        for setting in [f"Coord:AdminPort={self.admin_port}", *coord_settings(self._sasl_users, **self._settings),
                        *self._extra]:
            command += ["--set", setting]
        if self.key.exists() and not any(setting.startswith(("Coord:PeerTls", "Coord:EnsembleKey"))
                                         for setting in self._extra):
            command += ["--key", str(self.key)]
        return command

    def _zookeeper_command(self):
        # If ZooKeeper is killed right after it has created a log, it refuses to start with that empty file.
        for log in self.data.glob("version-2/log.*"):
            if log.stat().st_size == 0:
                log.unlink()
        lines = [f"dataDir={self.data}", f"clientPort={self.port}", f"clientPortAddress={HOST}",
                 "maxClientCnxns=0", "admin.enableServer=false", "4lw.commands.whitelist=*"]
        lines += self._ensemble
        properties = [*SHORT_LIVED_JAVA, f"-Xmx{self._heap_mib}m", "-Dfile.encoding=UTF-8"]
        for name, value in self._settings.items():
            spelled = SETTINGS[name][1].format(_text(value))
            (properties if spelled.startswith("-D") else lines).append(spelled)
        if "require_auth" in self._settings:
            properties.append("-Dzookeeper.enforce.auth.enabled=true")
        if self._sasl_users:
            properties.append(f"-Djava.security.auth.login.config={self._jaas()}")
            lines.append("authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider")
        if self._ensemble:
            (self.data / "myid").write_text(str(self._number))
        main = "quorum.QuorumPeerMain" if self._ensemble else "ZooKeeperServerMain"
        configuration = self.folder / "zoo.cfg"
        configuration.write_text("\n".join(lines) + "\n")
        return ["/usr/bin/java", "-cp", ZOOKEEPER_CLASSPATH, *properties,
                "-Dlog4j.configuration=file:" + str(self._log4j()),
                f"org.apache.zookeeper.server.{main}", str(configuration)]

    def _jaas(self):
        path = self.folder / "jaas.conf"
        users = " ".join(f'user_{user}="{password}"' for user, password in self._sasl_users.items())
        path.write_text(f"Server {{ org.apache.zookeeper.server.auth.DigestLoginModule required {users}; }};\n")
        return path

    def _log4j(self):
        path = self.folder / "log4j.properties"
        path.write_text("log4j.rootLogger=WARN, console\n"
                        "log4j.appender.console=org.apache.log4j.ConsoleAppender\n"
                        "log4j.appender.console.layout=org.apache.log4j.PatternLayout\n"
                        "log4j.appender.console.layout.ConversionPattern=%d %-5p %c{1} %m%n\n")
        return path


def _text(value):
    return str(value).lower() if isinstance(value, bool) else str(value)


def _descends(pid, ancestor):
    while pid > 1:
        if pid == ancestor:
            return True
        try:
            # The fields after the command's name, which may itself hold blanks: state, parent.
            pid = int(Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[1])
        except (FileNotFoundError, ProcessLookupError):
            return False
    return False


def start_all(members):
    """Starts servers together, because each one is ready only once the others run."""
    for member in members:
        member.launch()
    for member in members:
        member.wait_ready()


@contextlib.contextmanager
def running(members):
    """Yields the servers once all are ready, and destroys them when the block ends."""
    with contextlib.ExitStack() as ends:
        for member in reversed(members):
            ends.callback(member.destroy)
        start_all(members)
        yield members


def replace(silo, program):
    """Stops a silo in the orderly way, and starts it with another program."""
    assert silo.stop() == 0, silo.log_tail()
    silo.program = program
    silo.start()
