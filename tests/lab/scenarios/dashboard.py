"""What a person does on the dashboard, and the silos and applications that serve it."""

import base64
import contextlib
import hashlib
import json
import os
import shutil
import signal
import subprocess
import tempfile
import urllib.request
from pathlib import Path

from lab import cli, servers, suite, zkwire
from lab.applications import Sample
from lab.browser import Browser
from lab.zkwire import HOST

LOCK = "0123456789abcdef0123456789abcdef__lock__"
ANN = "ann:secret"
SUPER = "super:secret"

PROGRAM = servers.program_of("tests/Dashboard.Application")
RUNS = "the application runs"


def digest(user):
    """A user as access control lists name it."""
    return user.partition(":")[0] + ":" + base64.b64encode(hashlib.sha1(user.encode()).digest()).decode()


# A list that lets only ann in.
FOR_ANN = zkwire.integer(1) + zkwire.integer(31) + zkwire.text("digest") + zkwire.text(digest(ANN))
PICTURES = os.environ.get("COORD_PICTURES")
AXE = "axe-core@4.14.1"
# The clients say nothing while a page is looked at.
SESSION_MS = 600_000
VIEWS = {"overview": "Figures", "locks": "/locks/report", "sessions": "0x", "tree=%2Fapp": "host=db1",
         "jobs": "Report", "elections": " won"}
REPORT = {"schedule": "0 3 * * *", "timeZone": "Europe/Berlin", "after": "2020-06-15T03:00:00+02:00",
          "next": "2031-06-15T03:00:00+02:00",
          "last": {"attempt": 2, "runner": "web-1:7", "startedAt": "2030-06-15T01:00:00.1234567+00:00",
                   "outcome": "retrying", "error": "IOException: <b>full"}}
JOBS = 12_000
HAS_ASKED = "document.querySelector('main').getAttribute('aria-busy') === 'false'"


class Group:
    """Three members, two clients of the first one, and a browser's login."""

    def __init__(self):
        self.backups = tempfile.mkdtemp(prefix="backups-")
        self.members = servers.ensemble(3, ["Coord:Dashboard=true", "Coord:ExtendedTypes=true",
                                            f"Coord:Backup:To={self.backups}", "Coord:Backup:IntervalMs=5000",
                                            f"Coord:MaxSessionTimeoutMs={SESSION_MS}"],
                                        super_digest=digest(SUPER))

    def __enter__(self):
        try:
            servers.start_all(self.members)
            self.first, self.second = fill(self.members[0])
            return self
        except BaseException:
            self.__exit__()
            raise

    def __exit__(self, *_):
        for member in self.members:
            member.destroy()
        shutil.rmtree(self.backups, ignore_errors=True)

    @staticmethod
    def log_in(page, member, identity="", secret=None):
        """With the keyboard alone."""
        page.open(f"http://{zkwire.HOST}:{member.admin_port}/dashboard")
        page.wait_for("document.activeElement?.id === 'token'", "the login")
        page.type(secret or (member.data / "admin-token").read_text().strip())
        page.press("Tab", "Tab", 9)
        page.type(identity)
        page.press("Enter", "Enter", 13)
        page.wait_for("!!document.querySelector('.status h2')", "the overview")


def fill(server):
    """The first client holds the lock, the second waits for it and watches."""
    first, second = (zkwire.Client(server.port, timeout_ms=SESSION_MS) for _ in range(2))
    first.must(zkwire.create("/app", b'{"db": "host=db1", "big": 12345678901234567890}'))
    first.must(zkwire.create("/app/bytes", bytes(range(40))))
    first.must(zkwire.create("/app/<b>bold", b"text"))
    first.must((zkwire.CREATE, zkwire.text("/app/secret") + zkwire.buffer(b"for ann only") + FOR_ANN
                + zkwire.integer(0)))
    first.must(zkwire.create("/locks", b""))
    first.must(zkwire.create("/locks/report", b""))
    for client, who in ((first, b"worker-1"), (second, b"worker-2")):
        client.must(zkwire.create(f"/locks/report/{LOCK}", who, 3))
    second.must(zkwire.get("/app", watch=True))
    first.must(zkwire.create("/scheduled-jobs", b""))
    first.must(zkwire.create("/scheduled-jobs/Report", json.dumps(REPORT).encode()))
    first.must(zkwire.create("/jobs", b""))
    for start in range(0, JOBS, 1000):
        first.must(zkwire.multi(*(zkwire.create(f"/jobs/job-{i:05}", b"") for i in range(start, start + 1000))))
    return first, second


def picture(page, name):
    if PICTURES:
        page.picture(Path(PICTURES) / f"{name}.png")


def show(page, view, text):
    page.run(f"location.hash = {json.dumps(view)}")
    page.wait_for(f"document.querySelector('main').innerText.includes({json.dumps(text)})", f"{text} in {view}")


def click(page, text):
    """The button or link with that text, as a person finds it."""
    find = f"[...document.querySelectorAll('button, a, summary')].find((one) => one.innerText === {json.dumps(text)})"
    page.wait_for(f"!!{find}", f"the button {text}")
    page.run(f"{find}.click()")


def write(page, field, text):
    page.run(f"document.querySelector({json.dumps(field)}).select()")
    page.type(text)


def press(page, label):
    """The button with that name for screen readers."""
    find = f"document.querySelector({json.dumps(f'button[aria-label^={json.dumps(label)}]')})"
    page.wait_for(f"!!{find}", f"the button {label}")
    page.run(f"{find}.click()")


def sees(page, text):
    page.wait_for(f"document.body?.innerText.includes({json.dumps(text)})", text)


def in_sight(selector):
    """A script that says whether the element is on the screen."""
    return f"""{{ const box = document.querySelector({json.dumps(selector)})?.getBoundingClientRect();
        box?.height > 0 && box.top >= 0 && box.bottom <= innerHeight + 1 }}"""


def script_errors(page):
    """Without the browser's own notes of requests that failed."""
    return [one for one in page.complaints if one.get("source") != "network"]


@contextlib.contextmanager
def frozen(pid):
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


def is_warned(page, what):
    """The page says in sight that it is old, and from when, and no longer says that all is well."""
    page.run("scrollTo(0, document.body.scrollHeight)")
    page.wait_for(in_sight("#lost"), f"the warning in {what}")
    assert "What you see is from" in page.run("document.getElementById('lost').innerText"), page.text()
    assert "No problems found" not in page.text(), page.text()


def recovers(page, what):
    page.wait_for("document.getElementById('lost').hidden", f"the recovery of {what}")


def fits(page):
    assert page.run("document.documentElement.scrollWidth <= innerWidth"), "the page is wider than the screen"


@contextlib.contextmanager
def beside(members, *options):
    """The page that `coord dashboard` serves."""
    command = subprocess.Popen(
        [*cli.tool(), "dashboard", "--servers", ",".join(member.address for member in members),
         "--port", str(servers.free_port()), "--quiet", *options],
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True)
    try:
        address = command.stdout.readline().strip()
        with Browser(1400, 1000) as page:
            page.open(address)
            yield page
    finally:
        command.terminate()
        command.wait(zkwire.DEADLINE)


class Axe:
    """Deque's accessibility engine, run inside the page. Without the registry it looks for nothing, and says so."""

    def __init__(self):
        folder = tempfile.mkdtemp(prefix="axe-")
        try:
            subprocess.run(["npm", "install", "--silent", "--prefix", folder, AXE], check=True, timeout=zkwire.DEADLINE)
            self._engine = (Path(folder) / "node_modules/axe-core/axe.min.js").read_text()
        except (OSError, subprocess.SubprocessError):
            self._engine = None
        finally:
            shutil.rmtree(folder, ignore_errors=True)

    @property
    def is_there(self):
        return self._engine is not None

    def look(self, page, what):
        """Fails if the engine finds a problem in the current page."""
        if not self.is_there:
            return
        if not page.run("!!window.axe"):
            page.run(self._engine + "\n;0")
        found = page.run("""axe.run(document, {resultTypes: ['violations']}).then(({violations}) => violations.map(
            (one) => `${one.id}: ${one.help}: ${one.nodes.map((node) => node.html).slice(0, 3).join(' | ')}`))""")
        assert found == [], f"{what}: " + "\n".join(found)

    def check(self, page, name, dark):
        """Each view fits the screen and has no findings."""
        for view, text in VIEWS.items():
            show(page, "#" + view, text)
            fits(page)
            self.look(page, f"{view}{' in the dark' if dark else ''}")
            picture(page, f"{name}-{view.partition('=')[0]}")


class Application(Sample):
    """A silo with jobs, singletons and the dashboard."""

    def __init__(self, members, folder, *settings):
        self.url = f"http://{HOST}:{servers.free_port()}"
        super().__init__(
            "Dashboard.Application", f"servers={','.join(member.address for member in members)}", f"urls={self.url}",
            f"port={servers.free_port()}", *settings, command=["dotnet", PROGRAM], folder=folder,
            # The keys of its cookies go there.
            environment={"HOME": str(folder)})

    def post(self, path):
        urllib.request.urlopen(urllib.request.Request(self.url + path, method="POST"), timeout=1800).close()


class World:
    """Members, and applications that use them."""

    def __init__(self, members=1, applications=1, settings=()):
        self.members = servers.ensemble(
            members, ["Coord:Dashboard=true", f"Coord:MaxSessionTimeoutMs={SESSION_MS}", *settings])
        self._count = applications
        self._ends = contextlib.ExitStack()

    def __enter__(self):
        with self._ends as ends:
            for member in self.members:
                ends.callback(member.destroy)
                member.launch()
            for member in self.members:
                member.wait_ready()
            self.folder = Path(ends.enter_context(tempfile.TemporaryDirectory(prefix="supporting-")))
            self.applications = [ends.enter_context(Application(self.members, self.folder)) for _ in range(self._count)]
            for application in self.applications:
                suite.eventually(lambda: RUNS in application.lines or application.process.poll(), "the application")
                assert RUNS in application.lines, "\n".join(application.lines)
            self.application = next(iter(self.applications), None)
            self.client = self.connect()
            self._ends = ends.pop_all()
        return self

    def __exit__(self, *_):
        self._ends.close()

    def connect(self):
        return zkwire.Client(self.members[0].port, timeout_ms=SESSION_MS)

    def read(self, path):
        self.client.must(zkwire.sync("/"))
        return zkwire.read_data(self.client.must(zkwire.get(path)))[0]

    def make(self, *paths, data=b""):
        for path in paths:
            self.client.must(zkwire.create(path, data))

    @contextlib.contextmanager
    def page(self, place, size=(1400, 1000)):
        with Browser(*size) as page:
            if place == "silo":
                Group.log_in(page, self.members[0])
            else:
                page.open(f"{self.application.url}/login")
                sees(page, "This application")
            yield page
            assert script_errors(page) == [], page.complaints

    def pages(self):
        """The page of a silo, and then that of the application."""
        for place in ("silo", "application"):
            with self.page(place) as page:
                yield place, page

    def stall(self, place):
        """Freezes the process that serves a page."""
        return frozen(self.members[0].pid if place == "silo" else self.application.process.pid)
