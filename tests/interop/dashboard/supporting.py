"""What support staff must be able to trust, in a real Chromium: on a silo's page, and on an application's."""

import contextlib
import itertools
import json
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from lab import servers, suite, zkwire
from lab.browser import Browser
from lab.scenarios import dashboard
from lab.scenarios.dashboard import LOCK, PROGRAM, World, click, picture, press, sees, show, write
from lab.zkwire import HOST

SUITES = [suite.Suite("supporting", part="operations", minutes=20)]
NEEDS = ["chromium", "nginx-light"]

FOCUS = "(document.activeElement.ariaLabel ?? document.activeElement.textContent)"
NOTICE = "document.getElementById('notice').innerText"
TAB, ENTER = ("Tab", "Tab", 9), ("Enter", "Enter", 13)


def labelled(label):
    return f"document.querySelector({json.dumps(f'[aria-label^={json.dumps(label)}]')})"


def lacks(page, text):
    page.wait_for(f"!document.body.innerText.includes({json.dumps(text)})", f"the end of {text}")


def await_refresh(page, name):
    """Waits until the page has asked for a view twice, and so has shown the first answer."""
    page.run("performance.clearResourceTimings()")
    page.wait_for(f"performance.getEntriesByType('resource').filter((one) => one.name.includes('api/{name}'))"
                  ".length > 1", "a refresh")


def is_paused(world, job):
    return b'"paused"' in world.read(f"/scheduled-jobs/{job}")


def test_run_now(world, _):
    """two tabs that have both seen a job ask for a run: it runs once, and the second is told why"""
    def runs():
        return world.application.lines.count("report")

    for place, first in world.pages():
        with world.page(place) as second:
            before = runs()
            for page in (first, second):
                show(page, "#jobs=Report", "@yearly")
                press(page, "Run now: Report")
            click(first, "Run it")
            suite.eventually(lambda: runs() > before and b'"running"' not in world.read("/scheduled-jobs/Report"),
                             "the end of the run")
            await_refresh(second, "jobs")
            click(second, "Run it")
            second.wait_for("document.querySelector('#notice .problem')?.innerText.includes('asked')", "the reason")
            picture(second, f"{place}-second-run")
            assert runs() == before + 1
            # Who has seen that run may ask for another.
            press(second, "Run now: Report")
            click(second, "Run it")
            suite.eventually(lambda: runs() == before + 2, "a second run")


def test_pause(world, _):
    """a second click on Pause does not resume; the result goes when a colleague resumes the job"""
    for place, page in world.pages():
        show(page, "#jobs", "Stock")
        spot = page.spot(labelled("Pause Stock"))
        page.click(spot)
        sees(page, "Paused by")
        sees(page, "✓ Stock is paused")
        page.click(spot)
        page.press(*ENTER)
        await_refresh(page, "jobs")
        assert is_paused(world, "Stock") and page.run(FOCUS) == "Pause Stock"
        picture(page, f"{place}-paused")
        with world.page(place) as colleague:
            show(colleague, "#jobs", "Stock")
            press(colleague, "Resume Stock")
            sees(colleague, "✓ Stock is resumed")
        lacks(page, "Stock is paused")


def test_slow_save(world, _):
    """a pending save shows, what is typed meanwhile stays, and a second save follows the first"""
    for place, page in world.pages():
        path = f"/slow-{place}"
        world.make(path, data=b"old")
        show(page, f"#tree={path}", "old")
        click(page, "Edit")
        for text, saves_again in (("one", False), ("two", True)):
            write(page, "textarea", text)
            with world.stall(place):
                click(page, "Save")
                sees(page, "Saving the data")
                page.run("document.querySelector('textarea').focus()")
                page.type(" more")
                if saves_again:
                    click(page, "Save")
            sees(page, "✓ Saved." if saves_again else "not what you have typed since")
            assert world.read(path) == (b"two more" if saves_again else b"one")
            assert page.run("document.querySelector('textarea')?.value") == (None if saves_again else "one more")
        world.client.must(zkwire.put(path, b"a colleague's"))
        lacks(page, "Saved")


def test_keyboard(world, _):
    """while waiters come and go, Tab reaches Free, the focus and open cards stay, and no click is lost"""
    for place, page in world.pages():
        paths = [f"/busy-{place}-{name}" for name in "ab"]
        world.make(*paths)
        crowd, waiters, numbers = world.connect(), [], itertools.count()
        for path in paths:
            crowd.must(zkwire.create(f"{path}/{LOCK}", b"holder", 3))

        def come_and_go():
            for path in paths:
                made = crowd.must(zkwire.create(f"{path}/{LOCK}", f"waiter-{next(numbers)}".encode(), 3))
                waiters.append(zkwire.read_buffer(made)[0].decode())
            while len(waiters) > 12:
                crowd.must(zkwire.delete(waiters.pop(0)))
            time.sleep(0.1)

        free = f"Free {paths[1]} from holder"
        with contextlib.closing(crowd), suite.Background(come_and_go):
            show(page, f"#locks=busy-{place}", "Further waiters")
            # The page reads as often as it can, so that each key and click meets a refresh.
            page.run("setInterval(() => dispatchEvent(new Event('outdated')), 20)")
            page.run(f"{labelled('Filter locks')}.focus()")
            for _ in range(50):
                if page.run(FOCUS) == free:
                    break
                page.press(*TAB)
                await_refresh(page, "locks")
            click(page, "Further waiters")
            first = page.run("document.querySelector('details tbody tr').dataset.key")
            page.wait_for(f"document.querySelector('details tbody tr').dataset.key !== '{first}'", "other waiters")
            assert page.run(FOCUS) == free and page.run("document.querySelector('details').open")
            # The open list grows and shrinks, and would move the button before the mouse is on it.
            click(page, "Further waiters")
            for _ in range(10):
                page.click(page.spot(labelled(free)), held=lambda: time.sleep(0.15))
                assert page.run("!!document.querySelector('dialog[open]')"), "the click was lost"
                page.press(*ENTER)
            page.press(*ENTER)
            page.wait_for(f"{FOCUS} === 'Leave it'", "the question")
            page.press(*TAB)
            page.press(*ENTER)
            page.wait_for(f"/The token \\d+ no longer holds/.test({NOTICE})", "the result")
            page.wait_for(f"!{labelled(free)}", "the next holder")
            assert page.run("!!document.activeElement.closest('.locks')"), "the focus stays where the button was"


def test_selection(world, _):
    """text that is selected in a job's last run stays selected while the job runs on"""
    for _, page in world.pages():
        show(page, "#jobs=Stock", "Earlier runs")
        selected = page.run("getSelection().selectAllChildren(document.querySelector('.job [data-head=Runner]'));"
                            " getSelection().toString()")
        page.wait_for("!!document.querySelector('tr[data-gone]')", "a newer run")
        assert selected and page.run("getSelection().toString()") == selected
        page.run("getSelection().empty()")
        page.wait_for("!document.querySelector('tr[data-gone]')", "the old row to go")


def test_lists_follow(world, _):
    """filtered children and siblings follow others' creates and deletes, and keep their scroll position"""
    def names(where):
        return f"[...document.querySelectorAll('#{where} li')].map((one) => one.innerText)"

    for place, page in world.pages():
        top = f"/lists-{place}"
        world.make(top, *(f"{top}/{i:02}" for i in range(60)), *(f"{top}/00/c{i:02}" for i in range(30)))
        show(page, f"#tree={top}/00", "c29")
        write(page, "#children input", "C2")
        sees(page, "10 of 30 match")
        page.run("document.querySelector('#siblings ul').scrollTop = 300")
        world.make(f"{top}/99", f"{top}/00/c2-new")
        for gone in (f"{top}/59", f"{top}/00/c21"):
            world.client.must(zkwire.delete(gone))
        for where, new, old in (("children", "c2-new", "c21"), ("siblings", "99", "59")):
            page.wait_for(f"{names(where)}.includes('{new}') && !{names(where)}.includes('{old}')", f"the {where}")
        assert page.run("document.querySelector('#siblings ul').scrollTop") == 300
        assert page.run("document.activeElement.value") == "C2"


def test_problems(world, axe):
    """the overview names a stuck lock and a job without a host, and leads to them; an election is no problem"""
    crowd = world.connect()
    world.make("/stuck", "/a-calm-lock")
    crowd.must(zkwire.create(f"/a-calm-lock/{LOCK}", b"worker", 3))
    for number in range(17):
        crowd.must(zkwire.create(f"/stuck/{LOCK}", f"worker-{number}".encode(), 3))
    world.make("/scheduled-jobs/Orphan", data=json.dumps(dashboard.REPORT).encode())
    for place, page in world.pages():
        sees(page, "16 wait for /stuck, which worker-0 holds. The longest wait is")
        sees(page, "The job Orphan has no host")
        assert "No problems found" not in page.text() and "/shop/leader" not in page.text(), page.text()
        axe.look(page, "problems")
        picture(page, f"{place}-problems")
        click(page, "Show under Locks")
        sees(page, "Further waiters")
        show(page, "#locks", "/a-calm-lock")
        shown = page.run("[...document.querySelectorAll('.locks h3')].map((one) => one.innerText)")
        assert shown == ["/stuck", "/a-calm-lock", "/shop/leader"], shown
        axe.look(page, "locks")
        picture(page, f"{place}-locks")
        show(page, "#overview", "Orphan")
        click(page, "Show under Jobs")
        press(page, "Run now: Orphan")
        sees(page, "No host has it now")
        click(page, "Run it")
        sees(page, "has asked for a run")
        axe.look(page, "a run that waits")
        picture(page, f"{place}-orphan")
        press(page, "Withdraw the run of Orphan")
        sees(page, "is withdrawn")
        assert b'"requested"' not in world.read("/scheduled-jobs/Orphan")
    crowd.close()
    world.client.must(zkwire.delete("/scheduled-jobs/Orphan"))
    for _, page in world.pages():
        sees(page, "No problems found")


def test_own_locks(world, _):
    """freeing the lock of a job or a singleton says what that does"""
    for _, page in world.pages():
        for view, name, effect in (("jobs", "Report", "A run that is under way is cancelled"),
                                   ("singletons", "importer/0", "Its work is cancelled")):
            show(page, f"#{view}={name}", "Its lock")
            click(page, "Its lock")
            press(page, "Free /")
            sees(page, effect)
            click(page, "Free it")
            sees(page, "no longer holds")


def test_keys(world, axe):
    """jobs and singletons by key: sums by class, the spread, trouble first, and one tenant found by its key"""
    first_card = "document.querySelector('main > ul h3')?.innerText"
    (world.folder / "failing").touch()
    world.application.post("/keys?count=200")
    for place, page in world.pages():
        sees(page, "The mailbox is full")
        for view, name in (("singletons", "poller"), ("jobs", "Digest")):
            show(page, f"#{view}", "By key")
            page.wait_for("document.querySelector('.spread b')?.innerText === '200'", "all keys on the one host")
            assert "The first 50 are shown" in page.text()
            if view == "jobs":
                assert page.run(first_card) == "Digest/tenant-77"
            axe.look(page, view)
            picture(page, f"{place}-keys-{view}")
            write(page, "main > input", "tenant-19")
            sees(page, "11 of 20")
            assert page.run(first_card) == f"{name}/tenant-19"
        for order, result in (("Pause", "paused"), ("Resume", "resumed")):
            page.wait_for(f"!{labelled(order + ' Digest/tenant-199')}.ariaDisabled", order)
            press(page, f"{order} Digest/tenant-199")
            sees(page, f"✓ Digest/tenant-199 is {result}")
            assert is_paused(world, "Digest/keys/tenant-199") == (order == "Pause")
        show(page, "#locks", "1 in all")


def test_editor(world, _):
    """an edit keeps the layout and line ends; Delete spares a znode that was never shown; bad input names its cause"""
    before = b'{ "a": 1,\r\n  "b":[ 2 ],\n  "c": 3 }\r\n'
    for place, page in world.pages():
        path = f"/edited-{place}"
        world.make(path, data=before)
        show(page, f"#tree={path}", '"a": 1')
        click(page, "Edit")
        write(page, "textarea", page.run("document.querySelector('textarea').value").replace("2", "7"))
        click(page, "Save")
        sees(page, "Saved")
        assert world.read(path) == before.replace(b"2", b"7")

        page.wait_for("document.querySelector('pre').innerText.includes('7')", "the saved data")
        click(page, "Edit")
        click(page, "Text")
        page.run("document.querySelector('textarea').value = 'x'.repeat(1_100_000)")
        click(page, "Save")
        sees(page, "too large")
        write(page, "textarea", "unsaved")
        world.client.must(zkwire.delete(path))
        world.make(path, data=b"never shown")
        await_refresh(page, "znode")
        click(page, "Delete this znode")
        click(page, "Delete it")
        sees(page, "Somebody else has changed it")
        assert world.read(path) == b"never shown"
        if place == "silo":
            click(page, "Log out")
            click(page, "Keep editing")
            assert page.run("document.querySelector('textarea').value") == "unsaved"
        click(page, "Cancel")
        for name, cause in (("..", "cannot be empty, '.' or '..'"), ("😀", "U+1F600")):
            show(page, f"#tree=/{name}", cause)


def test_wrong_clock(world, _):
    """ages follow the server's clock"""
    for _, page in world.pages():
        page.run("{ const now = Date.now; Date.now = () => now() + 86_400_000 * 3; }")
        show(page, "#locks", "/shop/leader")
        page.wait_for("/^\\d+ (s|min)/.test(document.querySelector('.locks time').innerText)", "an age of minutes")


def test_ended_login(world, _):
    """an application's page stops asking when its login has ended"""
    with world.page("application") as page:
        page.forget_cookies()
        sees(page, "You are no longer logged in")
        asked = page.run("""new Promise((resolve) => {
            let count = 0;
            window.fetch = () => { count += 1; };
            dispatchEvent(new Event('outdated'));
            location.hash = '#locks';
            setTimeout(() => resolve(count), 5000);
        })""")
        assert asked == 0, asked


@contextlib.contextmanager
def nginx(locations):
    """A real nginx with its defaults, which passes each prefix on to an address."""
    port, folder = servers.free_port(), Path(tempfile.mkdtemp(prefix="nginx-"))
    temporary = " ".join(f"{kind}_temp_path {folder};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    passed = " ".join(f"location {prefix} {{ proxy_pass {to}; }}" for prefix, to in locations.items())
    (folder / "nginx.conf").write_text(
        f"daemon off; master_process off; pid {folder}/pid; events {{}} "
        f"http {{ access_log off; {temporary} server {{ listen {HOST}:{port}; {passed} }} }}")
    program = shutil.which("nginx") or "/usr/sbin/nginx"
    process = subprocess.Popen([program, "-e", "stderr", "-c", folder / "nginx.conf"])
    try:
        suite.eventually((folder / "pid").exists, "nginx to listen")
        yield f"http://{HOST}:{port}"
    finally:
        process.terminate()
        process.wait(zkwire.DEADLINE)
        shutil.rmtree(folder)


def test_behind_nginx(world, _):
    """behind nginx with a path prefix, both pages show each view, and change the tree"""
    silo = world.members[0]
    with nginx({"/ops/shop/": f"{world.application.url}/", "/ops/silo/": f"http://{HOST}:{silo.admin_port}/"}) as front:
        token = (silo.data / "admin-token").read_text().strip()
        for name, entry in (("shop", "login"), ("silo", f"dashboard#login={token}")):
            world.make(f"/behind-{name}", data=b"old")
            with Browser() as page:
                page.open(f"{front}/ops/{name}/{entry}")
                sees(page, "Figures")
                for view, text in (("locks", "/shop/leader"), ("singletons", "importer/0"), ("jobs", "Stock")):
                    show(page, f"#{view}", text)
                for order, result in (("Pause", "paused"), ("Resume", "resumed")):
                    page.wait_for(f"!{labelled(order + ' Stock')}.ariaDisabled", order)
                    press(page, f"{order} Stock")
                    sees(page, f"✓ Stock is {result}")
                show(page, f"#tree=/behind-{name}", "old")
                click(page, "Edit")
                write(page, "textarea", "new")
                click(page, "Save")
                sees(page, "✓ Saved")
                if name == "silo":
                    session = f"0x{world.connect().session[0]:x}"
                    show(page, f"#sessions={session}", session)
                    press(page, f"End session {session}")
                    click(page, "End it")
                    sees(page, "is ended")
                assert world.read(f"/behind-{name}") == b"new"
                assert page.run("location.pathname").startswith(f"/ops/{name}/")
                assert page.complaints == [], page.complaints


def test_no_quorum(*_):
    """without a quorum each view says so, and what the page has read before is marked as old"""
    with World(members=3) as world, world.page("silo") as silo, world.page("application") as application:
        world.make("/value", data=b"before")
        for page in (silo, application):
            show(page, "#tree=/value", "before")
        for member in world.members[1:]:
            member.kill()
        for place, page in (("silo", silo), ("application", application)):
            dashboard.is_warned(page, f"the tree of the {place}")
            picture(page, f"{place}-no-quorum")
        # From now on this silo answers reads from its own tree.
        sees(silo, "Read-only: this member has no leader")
        for page, reason in ((silo, "no leader"), (application, "may lack a quorum")):
            for view in page.run("[...document.querySelectorAll('#tabs a')].map((one) => one.hash)"):
                page.run(f"location.hash = '{view}'")
                page.wait_for(f"document.querySelector('#tabs [aria-current]').hash === '{view}'"
                              + (f" && {dashboard.HAS_ASKED}" if page is silo else ""), view)
                page.wait_for(f"document.getElementById('lost').innerText.includes('{reason}')", view)
                is_about_servers = page is silo and view in ("#overview", "#elections")
                assert page.run("document.body.classList.contains('stale')") != is_about_servers, view
                assert "No problems found" not in page.text(), view
        show(silo, "#overview", "cannot be reached")
        assert "follower" not in silo.run("document.querySelector('tbody').innerText"), silo.text()
        picture(silo, "silo-no-quorum-overview")
        world.members[1].start()
        zkwire.Client(world.members[1].port).must(zkwire.put("/value", b"after"))
        for page in (silo, application):
            show(page, "#tree=/value", "after")
            dashboard.recovers(page, "the tree")


if __name__ == "__main__":
    options = suite.arguments(__doc__.splitlines()[0]).parse_args()
    report = suite.Report("supporting")
    if options.server != "coord":
        report.add("SKIP", "the dashboard is our silo's")
    else:
        servers.build(PROGRAM)
        with World() as made:
            suite.run_tests(report, options.match, suite.tests_of(sys.modules[__name__]), made, dashboard.Axe())
    sys.exit(report.finish())
