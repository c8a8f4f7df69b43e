"""The dashboard in a real Chromium, of three members: looked at, written with, and through the loss of a leader."""

import sys

from lab import cli, servers, suite, zkwire
from lab.browser import Browser
from lab.scenarios.dashboard import (ANN, AXE, HAS_ASKED, LOCK, SESSION_MS, SUPER, VIEWS, Axe, Group, beside, click,
                                     fill, fits, frozen, in_sight, is_warned, picture, press, recovers, script_errors,
                                     sees, show, write)

SUITES = [suite.Suite("dashboard", part="operations", minutes=10)]
NEEDS = ["zookeeper", "chromium"]

# The job has no host, and the lock is slow. Their lines have links, and those about the servers have none.
ONLY_WORK_IS_IN_TROUBLE = ("!!document.querySelector('.warnings')"
                           " && !document.querySelector('.warnings li:not(:has(a))')")


def test_members_and_locks(group, axe):
    """nothing without the token; members, charts, who holds a lock and who waits; its session is ended"""
    member = group.members[0]
    with Browser(1400, 1000) as page:
        page.open(f"http://{zkwire.HOST}:{member.admin_port}/dashboard")
        page.wait_for("document.activeElement?.id === 'token'", "the login")
        page.type("wrong-token-of-somebody")
        page.press("Enter", "Enter", 13)
        page.wait_for("document.querySelector('main [role=alert]')?.innerText.includes('token is wrong')", "no")
        assert "/app" not in page.text() and "Znodes" not in page.text()
        # The browser itself notes that the silo said 401.
        page.complaints.clear()
        group.log_in(page, member)
        page.wait_for(ONLY_WORK_IS_IN_TROUBLE, "calm servers")
        page.wait_for("document.querySelector('.chart path.line0').getAttribute('d').includes('L')", "a chart's line")
        page.wait_for("document.querySelectorAll('tbody .badge').length === 3"
                      " && document.querySelectorAll('tbody .badge.leader').length === 1", "three members, one leader")
        assert "this one" in page.run("document.querySelector('tbody tr').innerText")
        axe.check(page, "desktop", dark=False)
        show(page, "#locks", "/locks/report")
        holds, waits = page.run("[...document.querySelectorAll('main tbody tr')].map((one) => one.innerText)")
        assert "holds" in holds and "worker-1" in holds, holds
        assert "waits" in waits and "worker-2" in waits and "worker-1" in waits, waits
        name = f"0x{group.first.session[0]:x}"
        show(page, "#sessions", name)
        page.run(f"document.querySelector('[aria-label=\"End session {name}\"]').click()")
        page.wait_for("document.activeElement?.innerText === 'Keep it'", "the question")
        page.press("Tab", "Tab", 9)
        page.press("Enter", "Enter", 13)
        page.wait_for(f"document.body.innerText.includes('Session {name} is ended')", "the end of the session")
        show(page, "#locks", "nobody waits")
        assert "worker-2" in page.text() and "worker-1" not in page.text(), page.text()
        assert page.complaints == [], page.complaints


def test_jobs(group, _):
    """a scheduled job: its last and next run, its runner, its outcome and its hosts; a pause"""
    with Browser(1400, 1000) as page:
        group.log_in(page, group.members[0])
        show(page, "#jobs", "retrying (attempt 2): IOException: <b>full")
        assert all(text in page.text() for text in ("0 3 * * * Europe/Berlin", "web-1:7", "0 hosts", "2030", "2031"))
        group.second.must(zkwire.create("/scheduled-jobs/Report/runners", b""))
        group.second.must(zkwire.create(f"/scheduled-jobs/Report/runners/{LOCK}0000000000", b"web-1:7", 1))
        sees(page, "1 host ")
        press(page, "Pause Report")
        sees(page, "Paused by an administrator at")
        press(page, "Resume Report")
        sees(page, "Next run")
        only_admin = zkwire.integer(1) + zkwire.integer(16) + zkwire.text("world") + zkwire.text("anyone")
        group.second.must(zkwire.set_acl("/scheduled-jobs", only_admin))
        sees(page, "You may not read the jobs")
        assert "There are none" not in page.text()
        group.second.must(zkwire.set_acl("/scheduled-jobs", zkwire.WORLD_ALL))
        sees(page, "Next run")
        picture(page, "desktop-jobs")
        group.second.must(zkwire.delete(f"/scheduled-jobs/Report/runners/{LOCK}0000000000"))
        assert page.complaints == [], page.complaints


def test_long_names(group, _):
    """a kazoo lock without an identifier keeps to its column"""
    group.second.must(zkwire.create("/locks/kazoo", b""))
    for _ in range(2):
        group.second.must(zkwire.create(f"/locks/kazoo/{LOCK}", b"", 3))
    for name, size in (("desktop", (1400, 1000)), ("phone", (390, 844))):
        with Browser(*size) as page:
            group.log_in(page, group.members[0])
            show(page, "#locks", "/locks/kazoo")
            picture(page, f"{name}-long-names")
            assert page.run("[...document.querySelectorAll('td')].every((one) => one.scrollWidth <= one.clientWidth)")
            fits(page)


def test_overview(group, _):
    """the overview shows the last backup, and charts from before the page was opened"""
    with Browser(1400, 1000) as page:
        group.log_in(page, group.members[0])
        page.wait_for("/Last backup: .* ago, up to zxid 0x/.test(document.body.innerText)", "the last backup")
        points = page.run("import('./api.js').then((api) => api.get('overview')).then((answer) => answer.points)")
        assert points[0]["at"] < page.run("performance.timeOrigin"), points[0]


def browse(page, name):
    """Goes through a large directory: more on demand, a filter, and from a child to its sibling."""
    names = "[...document.querySelectorAll('#{} li')].map((one) => one.innerText)".format
    show(page, "#tree=%2Fjobs", "200 of 12,000 are shown")
    click(page, "Show more")
    page.wait_for("document.body.innerText.includes('400 of 12,000 are shown')", "more children")
    assert page.run(names("children")) == [f"job-{i:05}" for i in range(400)]
    picture(page, f"{name}-many")
    write(page, "#children input", "B-1199")
    page.wait_for("document.body.innerText.includes('10 of 12,000 match')", "the filter's result")
    click(page, "job-11993")
    current = "document.querySelector('#siblings [aria-current]')?.innerText"
    page.wait_for(f"{current} === 'job-11993'", "the znode among its siblings")
    assert page.run(names("siblings")) == [f"job-1199{i}" for i in range(10)], "the filter stays"
    click(page, "job-11994")
    page.wait_for(f"{current} === 'job-11994' && location.hash.endsWith('11994&siblings=B-1199')", "its sibling")
    fits(page)
    picture(page, f"{name}-siblings")


def test_tree(group, axe):
    """a large directory says how many children there are, and all of them can be reached"""
    for name, size in (("desktop", (1400, 1000)), ("phone", (390, 844))):
        with Browser(*size) as page:
            group.log_in(page, group.members[0])
            browse(page, name)
            axe.look(page, "siblings")
            assert page.complaints == [], page.complaints


def test_editor(group, axe):
    """a znode is created, changed and deleted; another client's change is kept; long numbers keep all digits"""
    with Browser(1400, 1000) as page:
        group.log_in(page, group.members[0])
        show(page, "#tree=%2Fapp", "12345678901234567890")
        page.wait_for("document.body.innerText.includes('<b>bold')", "a name as text, never as markup")
        click(page, "New child")
        page.wait_for("document.activeElement?.id === 'child-name'", "the form")
        axe.look(page, "a new child")
        page.type("made")
        page.press("Tab", "Tab", 9)
        page.type('{"size":12345678901234567890}')
        picture(page, "desktop-create")
        click(page, "Create")
        page.wait_for("location.hash.endsWith('made') && !!document.querySelector('pre')", "the new znode")
        click(page, "Edit")
        page.wait_for("document.activeElement?.tagName === 'TEXTAREA'", "the editor")
        axe.look(page, "the editor")
        write(page, "textarea", '{\n  "size": 12345678901234567891\n}')
        picture(page, "desktop-editor")
        click(page, "Save")
        page.wait_for("document.body.innerText.includes('Saved')", "the saved znode")
        data = zkwire.read_data(group.second.must(zkwire.get("/app/made")))[0]
        assert data == b'{"size":12345678901234567891}', data
        page.wait_for("""import('./data.js').then(
            (data) => data.bytesOf('a\\nb', 'Text', Uint8Array.of(97, 13, 10)).join() === '97,13,10,98')""", "CRLF")
        click(page, "Edit")
        group.second.must(zkwire.put("/app/made", b"from elsewhere"))
        click(page, "Hex")
        write(page, "textarea", "00 ff 7")
        click(page, "Save")
        page.wait_for("document.querySelector('main').innerText.includes('two digits for each byte')", "a complaint")
        write(page, "textarea", "00 ff 7f")
        click(page, "Save")
        page.wait_for("document.querySelector('main').innerText.includes('Somebody else has changed it')", "a refusal")
        assert page.run("document.querySelector('textarea').value") == "00 ff 7f", "the text stays"
        click(page, "Show the current version")
        page.wait_for("document.querySelector('pre')?.textContent === 'from elsewhere'", "what is there now")
        axe.look(page, "a conflict")
        picture(page, "desktop-conflict")
        click(page, "Overwrite it")
        page.wait_for("document.body.innerText.includes('Saved')", "the saved znode")
        assert zkwire.read_data(group.second.must(zkwire.get("/app/made")))[0] == b"\0\xff\x7f"
        # Delete spares a version that the page has not shown yet.
        sees(page, "000000  00 ff 7f")
        click(page, "Delete this znode")
        page.wait_for("document.activeElement?.innerText === 'Keep it'", "the question")
        picture(page, "desktop-delete")
        click(page, "Delete it")
        page.wait_for("location.hash === '#tree=%2Fapp'", "the parent")
        assert group.second.call(zkwire.exists("/app/made")).error == zkwire.NO_NODE
        make(page, "short", "ttl")
        group.second.must(zkwire.exists("/app/short"))
        make(page, "job-", numbered=True)
        assert page.run("location.hash").startswith("#tree=%2Fapp%2Fjob-0000"), "the server's number"
        change_list(group, axe, page)
        show(page, "#tree=%2Fapp%2Fbytes", "000010  10 11 12")
        show(page, "#tree=%2Fapp%2Fsecret", "no permission to read it")
        assert "for ann only" not in page.text()
        picture(page, "desktop-no-right")
        assert page.complaints == [], page.complaints


def make(page, name, kind="persistent", numbered=False):
    """Creates a child of /app, and waits until the page shows it."""
    show(page, "#tree=%2Fapp", "12345678901234567890")
    click(page, "New child")
    page.wait_for("document.activeElement?.id === 'child-name'", "the form")
    page.type(name)
    page.run(f"{{ const kind = document.getElementById('child-kind'); kind.value = '{kind}';"
             " kind.dispatchEvent(new Event('change')); }")
    if numbered:
        page.run("document.getElementById('child-number').click()")
    click(page, "Create")
    page.wait_for(f"location.hash.startsWith('#tree=%2Fapp%2F{name}') && !!document.querySelector('table')",
                  "the new znode")


def change_list(group, axe, page):
    """Creates a container and changes its access control list, but does not overwrite another client's change."""
    make(page, "box", "container")
    edit = "document.querySelector('[aria-label=\"Edit the Access control list\"]').click()"
    page.run(edit)
    page.wait_for("document.activeElement?.getAttribute('aria-label') === 'Scheme'", "the list's editor")
    page.run("for (const box of document.querySelectorAll('.entries input[type=checkbox]'))"
             " if (!['Read', 'Admin'].includes(box.parentNode.textContent)) box.click()")
    click(page, "Add an entry")
    page.run("{ const scheme = document.activeElement; scheme.value = 'ip'; scheme.dispatchEvent(new Event('change'));"
             " scheme.nextSibling.focus(); }")
    page.type("10.0.0.0/8")
    axe.look(page, "the list's editor")
    fits(page)
    picture(page, "desktop-list")
    click(page, "Save")
    page.wait_for("document.body.innerText.includes('Saved')", "the saved list")
    reply = group.second.must(zkwire.get_acl("/app/box"))
    assert b"10.0.0.0/8" in reply and reply.startswith(zkwire.integer(2) + zkwire.integer(1 | 16)), reply
    page.run(edit)
    group.second.must(zkwire.set_acl("/app/box", zkwire.WORLD_ALL))
    click(page, "Save")
    page.wait_for("document.querySelector('main').innerText.includes('Somebody else has changed it')", "a refusal")
    click(page, "Show the current version")
    page.wait_for("!document.querySelector('.entries')"
                  " && !document.querySelector('main').innerText.includes('10.0.0.0/8')", "what is there now")


def test_replaced(group, _):
    """a znode that was replaced is not overwritten; unsaved text is kept; saving alone changes nothing"""
    def stored():
        return zkwire.read_data(group.second.must(zkwire.get("/pair/a")))[0]

    spaced = b'{ "a":1,\r\n"b" : 2 }\n'
    for path, data in (("/pair", b""), ("/pair/a", spaced), ("/pair/b", b"the sibling")):
        group.second.must(zkwire.create(path, data))
    with Browser(1400, 1000) as page:
        group.log_in(page, group.members[0])
        show(page, "#tree=%2Fpair%2Fa", '"b": 2')
        click(page, "Edit")
        group.second.must(zkwire.delete("/pair/a"))
        group.second.must(zkwire.create("/pair/a", spaced))
        write(page, "textarea", '{"mine": 1}')
        click(page, "Save")
        sees(page, "Somebody else has changed it")
        assert stored() == spaced

        click(page, "b")
        click(page, "Keep editing")
        sees(page, hex(zkwire.read_data(group.second.must(zkwire.get("/pair/a")))[1].czxid))
        press(page, "Edit the Access control list")
        page.run("document.querySelector('.entries').closest('form').requestSubmit()")
        sees(page, "Saved")
        assert page.run("document.querySelector('textarea').value") == '{"mine": 1}'
        click(page, "Cancel")
        page.wait_for("!document.querySelector('textarea')", "the editor to close")
        click(page, "Edit")
        click(page, "Save")
        page.wait_for("!document.querySelector('textarea')", "the editor to close")
        assert stored() == spaced
        assert page.complaints == [], page.complaints


def test_edges(group, _):
    """odd input: a token with accents, a password as a digest, a split character, a filter without matches, and more"""
    group.second.must(zkwire.create("/zookeeper-tools", b"x" + "é".encode() * 40_000))
    with Browser(1400, 500) as page:
        page.open(f"http://{zkwire.HOST}:{group.members[0].admin_port}/dashboard")
        page.wait_for("document.activeElement?.id === 'token'", "the login")
        page.type("schlüssel€")
        page.press("Enter", "Enter", 13)
        sees(page, "The token is wrong")
        group.log_in(page, group.members[0])
        show(page, "#tree=%2Fjobs", "200 of 12,000 are shown")
        write(page, "#children input", "nothing is called so")
        sees(page, "0 of 12,000 match")
        page.run("document.getElementById('skip').click()")
        assert page.run("location.hash") == "#tree=%2Fjobs&children=nothing%20is%20called%20so"
        assert page.run("document.activeElement.id") == "main"

        show(page, "#tree=%2Fzookeeper-tools", "xééé")
        press(page, "Edit the Access control list")
        page.run("{ const scheme = document.activeElement; scheme.value = 'digest';"
                 " scheme.dispatchEvent(new Event('change')); scheme.nextSibling.focus(); }")
        page.type(ANN)
        click(page, "Save")
        sees(page, "not user:password")
        click(page, "Cancel")
        click(page, "Delete this znode")
        page.run("scrollTo(0, document.body.scrollHeight)")
        group.second.must(zkwire.put("/zookeeper-tools", b"changed"))
        click(page, "Delete it")
        page.wait_for(in_sight("#notice .problem"), "the refusal")
        assert script_errors(page) == [], page.complaints


def test_silence(*_):
    """each view says that its silo is frozen or stopped, dates what it shows, and recovers by itself"""
    settings = [servers.WITHOUT_ORLEANS, "Coord:Dashboard=true", f"Coord:MaxSessionTimeoutMs={SESSION_MS}"]
    views = {"overview": "Figures", "locks": "/locks/report", "sessions": "0x", "jobs": "Report",
             "elections": "Leaders of the ensemble", "namespaces": "0 namespaces", "tree=%2Fapp": "host=db1"}
    with servers.Server("coord", settings) as silo, Browser(1400, 500) as page:
        fill(silo)
        Group.log_in(page, silo)
        for view, text in views.items():
            show(page, "#" + view, text)
            recovers(page, view)
            page.wait_for(HAS_ASKED, f"an answer in {view}")
            with frozen(silo.pid):
                is_warned(page, f"{view}, frozen")
                picture(page, f"frozen-{view.partition('=')[0]}")
            recovers(page, view)
            silo.stop()
            is_warned(page, f"{view}, stopped")
            silo.start()
            recovers(page, view)
        zkwire.Client(silo.port).must(zkwire.put("/app", b"after the restart"))
        sees(page, "after the restart")
        assert script_errors(page) == [], page.complaints


def test_silence_beside(*_):
    """each view of `coord dashboard` says that its only server is stopped, and recovers by itself"""
    with servers.Server("coord", [servers.WITHOUT_ORLEANS, f"Coord:MaxSessionTimeoutMs={SESSION_MS}"]) as silo:
        fill(silo)
        with beside([silo]) as page:
            sees(page, "Figures")
            show(page, "#locks", "/locks/report")
            silo.stop()
            for view in VIEWS:
                page.run(f"location.hash = '#{view}'")
                page.wait_for(f"document.querySelector('#tabs [aria-current]').hash === '#{view.partition('=')[0]}'"
                              f" && {HAS_ASKED}", f"an answer in {view}")
                assert page.run("!document.getElementById('lost').hidden || !!document.querySelector('.alarm')"), view
                picture(page, f"beside-stopped-{view.partition('=')[0]}")
            silo.start()
            show(page, "#tree=%2Fapp", "host=db1")
            recovers(page, "the tree")


def test_deleted_namespace(*_):
    """the page of a namespace says so when the namespace is deleted"""
    silo, = servers.silos(1, ["Coord:Dashboard=true", f"Coord:NamespaceMemoryBytes={512 << 20}"])
    with silo, Browser() as page:
        coord = cli.Coord(silo, "--key", str(silo.key))
        coord("namespace", "create", "orders", "--members", "1")
        Group.log_in(page, silo)
        page.open(f"http://{zkwire.HOST}:{silo.admin_port}/namespaces/orders/dashboard/#tree")
        sees(page, "Children")
        coord("namespace", "delete", "orders", "--yes")
        page.wait_for("document.getElementById('lost').innerText.includes('namespace')", "the warning")
        assert script_errors(page) == [], page.complaints
        return page.run("document.getElementById('lost').innerText")


def test_phone(group, axe):
    """on a phone in the dark, as ann: her znode is shown; nothing is wider than the screen"""
    with Browser(390, 844) as page:
        page.dark()
        group.log_in(page, group.members[0], ANN)
        page.wait_for(ONLY_WORK_IS_IN_TROUBLE, "calm servers")
        show(page, "#tree=%2Fapp%2Fsecret", "for ann only")
        fits(page)
        axe.check(page, "phone", dark=True)
        page.run("document.getElementById('logout').click()")
        page.wait_for("document.activeElement?.id === 'token'", "the login")
        axe.look(page, "the login")
        picture(page, "phone-login")
        assert "for ann only" not in page.text()
        assert page.complaints == [], page.complaints


def test_beside(group, axe):
    """`coord dashboard` shows the same for several servers, and writes with its user's permissions"""
    with beside(group.members, "--auth", ANN) as page:
        page.wait_for("document.querySelectorAll('tbody .badge.leader').length === 1", "the servers and their leader")
        assert "login" not in page.run("location.hash"), "the token does not stay in the address"
        assert all(member.address in page.text() for member in group.members), page.text()
        axe.check(page, "beside", dark=False)
        browse(page, "beside")
        show(page, "#tree=%2Fapp%2Fsecret", "for ann only")
        click(page, "Edit")
        write(page, "textarea", "for ann alone")
        click(page, "Save")
        page.wait_for("document.body.innerText.includes('Saved')", "the saved znode")
        assert page.complaints == [], page.complaints


def test_zookeeper(_, axe):
    """`coord dashboard` shows what a real ZooKeeper reports, and edits its tree"""
    with servers.Server("zookeeper") as server, beside([server]) as page:
        page.wait_for("document.querySelectorAll('tbody tr').length === 1", "the server")
        assert "standalone" in page.text(), page.text()
        fits(page)
        axe.look(page, "a ZooKeeper")
        picture(page, "zookeeper-overview")
        show(page, "#tree=%2F", "zookeeper")
        click(page, "New child")
        page.wait_for("document.activeElement?.id === 'child-name'", "the form")
        page.type("made")
        page.press("Enter", "Enter", 13)
        page.wait_for("location.hash === '#tree=%2Fmade'", "the new znode")
        assert page.complaints == [], page.complaints


def test_lost_leader(group, axe):
    """the leader is killed: the others show the five times of the election; without a majority they say so"""
    first = leader_of(group.members)
    others = [member for member in group.members if member is not first]
    first.kill()
    suite.eventually(lambda: leader_of(others), "another leader")
    second = leader_of(others)
    third = next(member for member in others if member is not second)
    # The first write after an election is one of its times.
    zkwire.Client(second.port).must(zkwire.create("/after", b""))
    with Browser(1400, 1000) as page:
        group.log_in(page, third, secret=SUPER)
        page.wait_for("document.querySelector('.warnings')?.innerText.includes('cannot be reached')", "the warning")
        picture(page, "desktop-member-gone")
        axe.look(page, "a member is gone")
        show(page, "#elections", "after member")
        # The winner has told the other one.
        page.wait_for("[...document.querySelectorAll('.times')][0]?.innerText.includes('–') === false", "all times")
        times = page.run("[...document.querySelector('.times').querySelectorAll('b')].map((one) => one.innerText)")
        assert len(times) == 5 and all(time.endswith(("ms", " s")) for time in times), times
        axe.look(page, "elections")
        picture(page, "desktop-elections")
        second.kill()
        show(page, "#overview", "There is no leader")
        page.wait_for("document.querySelector('.warnings')?.innerText.includes('no leader')", "what it means")
        picture(page, "desktop-no-leader")
        show(page, "#elections", "This silo has no leader now")
        assert "no quorum" in page.run("import('./api.js').then((api) => api.endSession('0x1'))")
        third.kill()
        page.wait_for("document.querySelector('[role=alert]')?.innerText.includes('does not answer')", "the silence")
        picture(page, "desktop-silence")
    return f"T_leader_election {times[0]}, T_propagation {times[1]}, T_commit {times[3]}"


def leader_of(members):
    """The member that says so; None for none."""
    return next((member for member in members
                 if "\tleader" in (servers.four_letter_word(member.port, "mntr") or "")), None)


if __name__ == "__main__":
    options = suite.arguments(__doc__.splitlines()[0]).parse_args()
    report = suite.Report("dashboard")
    if options.server != "coord":
        report.add("SKIP", "the dashboard is our silo's")
    else:
        accessibility = Axe()
        if not accessibility.is_there:
            report.add("SKIP", "accessibility", f"npm cannot install {AXE} here")
        with Group() as members:
            suite.run_tests(report, options.match, suite.tests_of(sys.modules[__name__]), members, accessibility)
    sys.exit(report.finish())
