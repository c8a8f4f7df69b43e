"""Whether the dashboard says what health says, and leads to work among many tenants: in replicas and on a silo."""

import base64
import contextlib
import hashlib
import json
import re
import subprocess
import sys
import tempfile
import unittest
import urllib.request
from pathlib import Path

from lab import cli, databases, firewall, servers, suite, zkwire
from lab.browser import Browser
from lab.scenarios import dashboard
from lab.scenarios.dashboard import (PROGRAM, RUNS, Application, Group, World, beside, click, fits, frozen, picture,
                                     press, sees, show, write)
from lab.zkwire import HOST

SUITES = [suite.Suite("finding", part="operations", minutes=20),
          suite.Suite("finding-closed", part="operations", minutes=5, options=["--closed"])]
NEEDS = ["chromium", "postgresql", "iproute2", "nftables"]

ADDRESSES = ["127.0.0.2", "127.0.0.3", "127.0.0.4"]
CARDS = "[...document.querySelectorAll('main > ul h3')].map((one) => one.innerText)"
NOTICE = "document.getElementById('notice').innerText"


class Replicas(contextlib.ExitStack):
    """Replicas of an application with `AddCoordPostgres`. The first one owns the log, and a third is on standby."""

    def __init__(self, count):
        super().__init__()
        self._count = count

    def __enter__(self):
        with contextlib.ExitStack() as ends:
            database = ends.enter_context(databases.Call())
            self.folder = Path(ends.enter_context(tempfile.TemporaryDirectory(prefix="finding-")))
            self.applications = []
            for number in range(self._count):
                self.applications.append(ends.enter_context(Application(
                    [], self.folder, f"database={database.connection}", f"address={ADDRESSES[number]}",
                    f"Coord:Standby={number == 2}", "Coord:SessionTimeout=00:02:00")))
                self.applications[-1].await_line(RUNS)
            # Its page shows what only another process knows.
            self.application = self.applications[1]
            self.push(ends.pop_all())
        return self

    @contextlib.contextmanager
    def page(self):
        with Browser() as page:
            page.open(f"{self.application.url}/login")
            sees(page, "This application")
            yield page
            assert dashboard.script_errors(page) == [], page.complaints


class Places:
    """Both ways to run, each with its tenants, and an open page of each."""

    def __init__(self, ends, tenants):
        self.tenants, self.axe = tenants, dashboard.Axe()
        self.replicas = ends.enter_context(Replicas(3))
        self.world = ends.enter_context(World(settings=[f"Coord:MaxTreeBytes={64 << 20}"]))
        self.all = [("application", self.replicas, ends.enter_context(self.replicas.page())),
                    ("silo", self.world, ends.enter_context(self.world.page("silo")))]
        for _, place, _ in self.all:
            place.application.post(f"/keys?count={tenants}")

    def __iter__(self):
        """Only one page polls at a time."""
        for name, place, page in self.all:
            address = page.run("location.href.split('#')[0]")
            for _, _, other in self.all:
                other.run("location.hash = '#tree=/'")
            page.open(f"{address}#overview")
            yield name, place, page

    def pid(self, name):
        """The process that serves a page."""
        return self.world.members[0].pid if name == "silo" else self.replicas.application.process.pid


def name_of(page, application):
    """A process's name, as the overview lists it."""
    pattern = rf"Dashboard\.Application on \S+, pid {application.process.pid}\b"
    return suite.eventually(lambda: re.search(pattern, page.text()), pattern, told=page.text)[0]


def row_has(page, process, text):
    page.wait_for(f"[...document.querySelectorAll('.processes tr')].some((row) => [{json.dumps(process)}, "
                  f"{json.dumps(text)}].every((text) => row.innerText.includes(text)))", f"{text} beside {process}")


def lists(page, *cards):
    page.wait_for(f"JSON.stringify({CARDS}) === JSON.stringify({json.dumps(cards)})", f"only {cards}")


def follow(page, label):
    link = f"document.querySelector({json.dumps(f'a[aria-label={json.dumps(label)}]')})"
    page.wait_for(f"!!{link}", f"the link {label}")
    page.run(f"{link}.click()")


def test_names(places):
    """the overview lists the processes, and each view has the same names for them"""
    for where, place, page in places:
        names = [name_of(page, one) for one in place.applications]
        if where == "application":
            for name, text in zip(names, ("owns the log", "connects directly", "on standby")):
                row_has(page, name, text)
            row_has(page, "Cleaner", "leads")
            leader = page.run("[...document.querySelectorAll('.processes tr')]"
                              ".find((row) => row.innerText.includes('leads')).querySelector('b').innerText")
            places.axe.look(page, "the processes")
            picture(page, "application-processes")
            show(page, "#singletons=Cleaner", f"It leads in {leader}")
            show(page, "#locks=/shop/cleaner", leader)
        else:
            picture(page, "silo-processes")
            show(page, "#sessions=coord-processes", names[0])
        for view in ("jobs", "singletons"):
            show(page, f"#{view}", "By key")
            page.wait_for("[...document.querySelectorAll('.spread b')].reduce((sum, one) => "
                          f"sum + Number(one.innerText.replace(',', '')), 0) === {places.tenants}", "all keys", 300)
            spread = page.run("[...document.querySelectorAll('.spread a')].map((one) => one.innerText)")
            assert sorted(spread) == sorted(names[:2]), spread
            share = page.run("document.querySelector('.spread b').innerText")
            click(page, spread[0])
            sees(page, f"{share} of ")
        show(page, "#locks=/scheduled-jobs/Stock", "● leads")
        assert page.run("document.querySelector('.locks [data-head=Who]').innerText") in names, page.text()


def test_failing_poller(places):
    """a tenant's poller throws: the overview leads to its error, and to the buttons that pause and resume it"""
    for where, place, page in places:
        (place.folder / "unreachable").touch()
        sees(page, "The singleton poller/tenant-42 fails: IOException: The mailbox is unreachable.")
        assert page.text().count("The mailbox is unreachable") == 1, page.text()
        click(page, "Show under Singletons")
        lists(page, "poller/tenant-42")
        sees(page, "It was thrown on")
        places.axe.look(page, "a failing singleton")
        picture(page, f"{where}-failing")
        for text in ("failing", "mailbox is unreach"):
            show(page, f"#singletons={text}", "1 of ")
            lists(page, "poller/tenant-42")
        press(page, "Pause poller/tenant-42")
        sees(page, "Paused by")
        (place.folder / "unreachable").unlink()
        press(page, "Resume poller/tenant-42")
        sees(page, "✓ poller/tenant-42 is resumed")
        sees(page, "It works in")


def test_failing_leader(places):
    """a leader service throws: the overview and the list say why"""
    _, place, page = next(iter(places))
    (place.folder / "locked").touch()
    sees(page, "The leader service Cleaner fails: IOException: The mailbox is locked.")
    show(page, "#singletons=Cleaner", "The mailbox is locked")
    (place.folder / "locked").unlink()


def test_paused_tenant(places):
    """one tenant among all is paused: its count leads to it, and the filter outlasts a reload and Back"""
    key = f"tenant-{places.tenants - 1}"
    for where, _, page in places:
        for view, name in (("jobs", "Digest"), ("singletons", "poller")):
            show(page, f"#{view}", "By key")
            write(page, "main > input", f"{name}[{key}]")
            lists(page, f"{name}/{key}")
            press(page, f"Pause {name}/{key}")
            sees(page, "Paused by")
            page.reload()
            lists(page, f"{name}/{key}")
            show(page, "#tree=/", "Children")
            page.run("history.back()")
            lists(page, f"{name}/{key}")
            show(page, f"#{view}", "in all")
            follow(page, f"1 paused in {name}")
            lists(page, f"{name}/{key}")
            picture(page, f"{where}-paused-{view}")
            show(page, f"#{view}=paused", "1 of ")
            press(page, f"Resume {name}/{key}")
            sees(page, "0 of ")
            assert "is resumed" in page.run(NOTICE), page.text()


def post(page, path, **wish):
    """Changes a znode as another reader of that dashboard would."""
    answer = page.run(f"import('./api.js').then((api) => api.change({json.dumps(path)}, {json.dumps(wish)}))")
    assert answer["error"] is None, answer


def test_frozen_filter(places):
    """a list whose filter was changed during a freeze follows at once, and a deleted parent leaves no links"""
    shown = "[...document.querySelectorAll('#children li')].map((one) => one.innerText)"
    for where, _, page in places:
        for path in ["/thawed", *(f"/thawed/c{i:02}" for i in range(15))]:
            post(page, path, action="create")
        show(page, "#tree=/thawed", "c14")
        with frozen(places.pid(where)):
            write(page, "#children input", "c1")
            page.wait_for("!!document.querySelector('#children .old')", "the mark")
            dashboard.is_warned(page, "the frozen list")
        sees(page, "5 of 15 match")
        post(page, "/thawed/c11", action="delete")
        # The stat and the list are read one after the other, so this counts reads and not seconds.
        sees(page, "Children (14)")
        page.run("performance.clearResourceTimings()")
        page.wait_for("performance.getEntriesByType('resource').filter((one) => one.name.includes('api/znode'))"
                      ".length > 1", "two refreshes")
        assert page.run(shown) == ["c10", "c12", "c13", "c14"], page.text()
        click(page, "c12")
        sees(page, "In /thawed")
        page.run("history.back()")
        sees(page, "4 of 14 match")

        show(page, "#tree=/thawed/c00", "In /thawed")
        for path in [*(f"/thawed/c{i:02}" for i in range(15) if i != 11), "/thawed"]:
            post(page, path, action="delete")
        page.wait_for("!document.querySelector('#siblings li')", "the end of the siblings")


def test_frozen_saves(places):
    """Save, Cancel, Edit, type and Save during a freeze store the second text"""
    for where, _, page in places:
        post(page, "/twice", action="create")
        show(page, "#tree=/twice", "Empty.")
        for text, saves_again in (("second", True), ("fourth", False)):
            click(page, "Edit")
            write(page, "textarea", f"before the {text}")
            with frozen(places.pid(where)):
                for button in ("Save", "Cancel", "Edit"):
                    click(page, button)
                write(page, "textarea", text)
                if saves_again:
                    click(page, "Save")
            if not saves_again:
                sees(page, "not what you have typed since")
                click(page, "Save")
            page.wait_for(f"{NOTICE}.includes('✓ Saved.') && document.querySelector('pre')?.innerText === '{text}'",
                          "the second text")


def test_unsaved_input(places):
    """Back asks before it drops a new child or a removed entry, and a create that was sent tells its end"""
    for where, _, page in places:
        show(page, "#tree=/", "Children")
        click(page, "New child")
        page.type("slow")
        page.run("history.back()")
        click(page, "Keep editing")
        with frozen(places.pid(where)):
            click(page, "Create")
            click(page, "Close, and let it finish")
            sees(page, "New child of /…")
        sees(page, "/slow is created")
        show(page, "#tree=/slow", "Access control list")
        press(page, "Edit the Access control list")
        click(page, "Remove")
        page.run("location.hash = '#locks'")
        click(page, "Discard them")
        sees(page, "those with waiters first")


def test_phone(places):
    """on a phone all tabs show, the header covers no focus, and a double tap hits nothing beneath a dialog"""
    with places.world.page("silo", (390, 700)) as page:
        assert page.run("[...document.querySelectorAll('#tabs a')]"
                        ".every((one) => one.getBoundingClientRect().right <= innerWidth)")
        sees(page, "Processes")
        fits(page)
        picture(page, "phone-processes")
        show(page, "#singletons", "Pause")
        fits(page)
        page.run("document.querySelectorAll('main > ul h3 a')[9].focus()")
        for _ in range(16):
            page.press("Tab", "Tab", 9, modifiers=8)
            assert page.run("document.activeElement.getBoundingClientRect().top"
                            " >= document.querySelector('header').offsetHeight")
        show(page, "#jobs=Report", "Run now")
        press(page, "Run now: Report")
        spot = page.spot("document.querySelector('dialog button')")
        # The second tap must come in time, however busy the machine is.
        page.run("AbortSignal.timeout = () => new AbortController().signal")
        page.click(spot)
        page.run("document.body.onclick = () => { window.isHit = true; }")
        page.click(spot)
        assert not page.run("window.isHit") and not page.run("!!document.querySelector('dialog[open]')")


def test_full_tree(places):
    """a full tree shows on each overview, with how full it is, and a refused write names that cause"""
    for where, place, page in places:
        page.wait_for("/Tree in use\\s+\\d\\d? % of 64 MiB/.test(document.body.innerText)", "the tree's size")
        place.application.post("/fill")
        cause = "The tree is full" if where == "application" else "The tree fills its memory"
        sees(page, cause)
        page.wait_for("/Tree in use\\s+1\\d\\d % of/.test(document.body.innerText)", "the full tree's size")
        assert "No problems found" not in page.text(), page.text()
        picture(page, f"{where}-full")
        show(page, "#tree=/", "Children")
        click(page, "New child")
        page.type("refused")
        click(page, "Create")
        page.wait_for(f"document.querySelector('dialog .problem')?.innerText.includes('{cause}')", "the cause")
        click(page, "Cancel")
    # This application's servers are elsewhere, and none of its checks writes.
    with places.world.page("application") as page:
        sees(page, "The servers refuse writes other than deletes")


def test_dead_leader():
    """the killed leader's lag is unknown, on the page and in the metrics; `coord dashboard` keeps its election"""
    with World(members=3, applications=0) as world:
        def leader():
            return next((one for one in world.members if one.running and servers.mode_at(one.port) == "leader"), None)

        dead = suite.eventually(leader, "a leader")
        dead.kill()
        heir = suite.eventually(leader, "another leader")
        zkwire.Client(heir.port).must(zkwire.create("/after", b""))
        with Browser() as page:
            Group.log_in(page, heir)
            page.wait_for("JSON.stringify([...document.querySelectorAll('[data-head=\"Writes behind\"]')]"
                          """.map((one) => one.innerText).sort()) === '["0","0","unknown"]'""", "the lags")
            picture(page, "silo-unknown-lag")
        with urllib.request.urlopen(f"http://{HOST}:{heir.admin_port}/metrics") as answer:
            lags = re.findall(r"^coord_member_lag\S* (\S+)", answer.read().decode(), re.MULTILINE)
        assert len(lags) == 1 and float(lags[0]) < 100, lags
        with beside(world.members) as page:
            sees(page, " leads")
            show(page, "#elections", f"{heir.address} won")
            heir.kill()
            sees(page, "The election below is an earlier one")
            sees(page, f"{heir.address} won")
            page.run("location.hash = '#login=wrong'")
            sees(page, "Open the whole address that coord dashboard has printed")
            assert "admin-token" not in page.text(), page.text()


def test_tls():
    """the page works on an admin port with TLS"""
    with tempfile.TemporaryDirectory(prefix="certificates-") as folder:
        subprocess.run([*cli.tool(), "cert", folder, HOST], check=True, capture_output=True)
        settings = ["Coord:Dashboard=true", "Coord:AdminTls=true", f"Coord:ClientTls:Port={servers.free_port()}",
                    f"Coord:ClientTls:Certificate={folder}/{HOST}.pem", f"Coord:ClientTls:Key={folder}/{HOST}-key.pem",
                    f"Coord:ClientTls:Authorities={folder}/ca.pem"]
        # The browser trusts this one key, and checks all other certificates as usual.
        public = subprocess.check_output(["openssl", "pkey", "-in", f"{folder}/{HOST}-key.pem", "-pubout", "-outform",
                                          "der"])
        trust = f"--ignore-certificate-errors-spki-list={base64.b64encode(hashlib.sha256(public).digest()).decode()}"
        with servers.Server("coord", settings) as silo, Browser(1400, 1000, trust) as page:
            token = (silo.data / "admin-token").read_text().strip()
            page.open(f"https://{HOST}:{silo.admin_port}/dashboard/#login={token}")
            sees(page, "No problems found")
            show(page, "#tree=/", "Children")
            click(page, "New child")
            page.type("secure")
            click(page, "Create")
            page.wait_for("location.href.match(/^https:.*#tree=%2Fsecure$/) !== null", "the new znode")
            assert page.complaints == [], page.complaints


def connects_through_database():
    """with all ports closed, the overview says which replica connects through the database"""
    if not firewall.enter_own_network():
        raise unittest.SkipTest("wants root, and nft")
    with firewall.closed(*ADDRESSES), Replicas(2) as replicas, replicas.page() as page:
        for application, text in zip(replicas.applications, ("owns the log", "connects through the database")):
            row_has(page, name_of(page, application), text)


if __name__ == "__main__":
    parser = suite.arguments(__doc__)
    parser.add_argument("--tenants", type=int, default=10_000, help="of each job and singleton by key (10,000)")
    parser.add_argument("--closed", action="store_true", help="only the test that needs a network of its own")
    options = parser.parse_args()
    report = suite.Report("finding")
    if options.server != "coord":
        report.add("SKIP", "the dashboard is our silo's")
    else:
        servers.build(PROGRAM)
        if options.closed:
            suite.run_tests(report, options.match, [connects_through_database])
        else:
            alone = [test_dead_leader, test_tls]
            suite.run_tests(report, options.match, alone)
            shared = [test for test in suite.tests_of(sys.modules[__name__])
                      if test not in alone and options.match.lower() in test.__doc__.lower()]
            if shared:
                with contextlib.ExitStack() as stack:
                    suite.run_tests(report, options.match, shared, Places(stack, options.tenants))
    sys.exit(report.finish())
