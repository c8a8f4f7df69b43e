"""An operator sees and steers the locks and jobs of samples/OrderShop."""

import concurrent.futures
import contextlib
import json
import os
import re
import signal
import sys
import tempfile
import urllib.error
import urllib.request
from pathlib import Path

from lab import cli, monitoring, postgres, servers, suite, zkwire
from lab.applications import Sample
from lab.browser import Browser
from lab.scenarios import dashboard
from lab.scenarios.dashboard import click, press, sees, show
from lab.zkwire import HOST

SUITES = [suite.Suite("steering", part="operations", minutes=20)]
NEEDS = ["chromium", "postgresql", "prometheus", "python3-kazoo"]

PASSWORD = "of the support staff"
CONFLICT = 5


class Shop(Sample):
    """One process of the sample, with `coord` at its client port."""

    def __init__(self, database, folder, *arguments):
        self.database = database
        self.admin_port, client_port = servers.free_port(), servers.free_port()
        self.url, self.address = f"http://{HOST}:{self.admin_port}", f"{HOST}:{client_port}"
        super().__init__(
            "OrderShop", f"password={PASSWORD}", f"urls={self.url}", f"clientPort={client_port}",
            f"db={database.connection_string()}", *arguments, folder=folder,
            # The keys of its cookies go there.
            environment={"HOME": str(folder)})
        self.coord = cli.Coord(self)

    def ask(self, path, method="GET"):
        try:
            with urllib.request.urlopen(
                    urllib.request.Request(self.url + path, method=method), timeout=zkwire.DEADLINE) as answer:
                return answer.read().decode()
        except urllib.error.HTTPError as refusal:
            return refusal.read().decode()
        except OSError as failure:
            return str(failure)

    def await_hosts(self, count):
        """Waits until that many processes have both jobs."""
        suite.eventually(lambda: self.ask("/health") == "Healthy", f"the shop to be healthy: {self.lines}")
        suite.eventually(lambda: [job["hosts"] for job in self.jobs().values()] == [count] * 2, f"{count} hosts")

    def jobs(self):
        return jobs_of(self.coord)

    def log_in(self, page, name):
        page.open(f"{self.url}/coord")
        page.wait_for("document.activeElement?.name === 'name'", "the shop's own login")
        page.type(name)
        page.press("Tab", "Tab", 9)
        page.type(PASSWORD)
        page.press("Enter", "Enter", 13)
        sees(page, "This application")


def jobs_of(coord):
    return {job["path"].rpartition("/")[2]: job for job in json.loads(coord.run("jobs", "--json")[1] or "[]")}


@contextlib.contextmanager
def shops(*arguments):
    """A shop for each list of arguments. The first owns the log, and runs the jobs."""
    servers.build(servers.program_of("samples/OrderShop"))
    with contextlib.ExitStack() as ends:
        database = ends.enter_context(postgres.Postgres())
        folder = Path(ends.enter_context(tempfile.TemporaryDirectory(prefix="shop-")))
        started = []
        for own in arguments:
            started.append(ends.enter_context(Shop(database, folder, *own)))
            started[-1].await_hosts(len(started))
        yield folder, *started


def slower(part, outcome):
    """Asks Prometheus for waits or holds of locks that took over half a second."""
    bucket = f'coord_recipe_{part}_duration_seconds_bucket{{coord_recipe="lock", coord_outcome="{outcome}", le='
    return f'sum({bucket}"+Inf"}}) - sum({bucket}"0.5"}}) > 0'


def free_the_lock(page, shop, other, prometheus):
    def invoices():
        return [lock for lock in shop.coord.json("locks") if lock["path"] == "/shop/invoices"]

    pool = concurrent.futures.ThreadPoolExecutor()
    try:
        assert "has its invoice" in shop.ask("/invoices/1?seconds=2", "POST")
        suite.eventually(lambda: prometheus.query(slower("hold", "released")), "the slow lock in the metrics")
        stuck = pool.submit(shop.ask, "/invoices/2?seconds=3600", "POST")
        suite.eventually(invoices, "the holder")
        waiting = pool.submit(other.ask, "/invoices/3", "POST")
        suite.eventually(lambda: invoices()[0]["waiters"], "the waiter")
        holder = invoices()[0]["holders"][0]["who"]
        assert holder == f"OrderShop on {os.uname().nodename.partition('.')[0]}, pid {shop.process.pid}", holder
        assert "255.255.255.255" not in shop.coord("locks") + shop.coord("sessions")

        show(page, "#locks", holder)
        page.wait_for("/waits\\s.*pid \\d+\\s+\\d+ s/.test(document.body.innerText)", "a wait of a second")
        dashboard.picture(page, "shop-locks")
        press(page, "Free /shop/invoices")
        dashboard.picture(page, "shop-free")
        click(page, "Free it")
        sees(page, "no longer holds /shop/invoices")
        assert "has lost the lock" in stuck.result() and "has its invoice, number 2," in waiting.result()
    finally:
        pool.shutdown(wait=False)
    for expression in (slower("wait", "granted"), 'coord_recipe_losses_total{coord_recipe="lock"} == 1'):
        suite.eventually(lambda: prometheus.query(expression), expression)


def steer_the_jobs(page, shop, folder, prometheus):
    show(page, "#jobs", "2 hosts")
    press(page, "Pause Stock")
    sees(page, "Paused by ann")
    suite.eventually(lambda: shop.jobs()["Stock"]["outcome"] == "succeeded", "the last run to end")
    paused = shop.jobs()["Stock"]["state"]["last"]
    press(page, "Run now: Report")
    click(page, "Run it")
    sees(page, "The job Report has failed: DirectoryNotFoundException")
    click(page, "Earlier runs")
    dashboard.picture(page, "shop-jobs")
    assert shop.ask("/health") == "Degraded"
    shop.coord.refused(1, ["The job Report has failed"], "jobs")
    suite.eventually(lambda: "CoordJobFailed" in prometheus.alerts("firing"), "the alert")
    show(page, "#overview", "The job Report has failed")
    dashboard.picture(page, "shop-overview")
    for row in (row for row in monitoring.BOARD["panels"] if row["title"] in ("Locks", "Jobs")):
        for panel in row["panels"]:
            expression = panel["targets"][0]["expr"].replace("$__rate_interval", "5m").replace("$namespace", ".*")
            suite.eventually(lambda: prometheus.query(expression), f"figures in the panel {panel['title']}")

    (folder / "reports").mkdir()
    shop.coord("jobs", "--run", "Report")
    sees(page, "No problems found")
    assert len(list((folder / "reports").iterdir())) == 1
    assert "DirectoryNotFoundException" in shop.coord("jobs", "--history", "Report")
    suite.eventually(lambda: not prometheus.alerts("firing") & {"CoordJobFailed"}, "the alert to end")
    assert shop.jobs()["Stock"]["state"]["last"] == paused
    show(page, "#jobs", "Stock")
    press(page, "Resume Stock")
    suite.eventually(lambda: shop.jobs()["Stock"]["state"]["last"] != paused, "the next run")


def test_operator():
    """an operator sees a slow lock, finds its holder, frees it, pauses a job, runs one, and finds its failure"""
    with shops([], []) as (folder, shop, other), monitoring.Prometheus([shop, other]) as prometheus, Browser() as page:
        assert "Password" in other.ask("/coord/api/locks"), "the login comes first"
        other.log_in(page, "ann")
        free_the_lock(page, shop, other, prometheus)
        steer_the_jobs(page, other, folder, prometheus)
        assert page.complaints == [], page.complaints


def test_invoices():
    """two shops give 20 orders at once the numbers 1 to 20, and count the stock"""
    with shops([], []) as (_, *both), concurrent.futures.ThreadPoolExecutor(8) as pool:
        said = list(pool.map(lambda order: both[order % 2].ask(f"/invoices/{order}", "POST"), range(20)))
        assert sorted(int(re.search(r"number (\d+)", line)[1]) for line in said) == list(range(1, 21)), said
        assert both[1].ask("/invoices/0", "POST").partition(", token")[0] == said[0].partition(", token")[0]
        suite.eventually(lambda: any(shop.says("stock counted") for shop in both), "a count")


def test_silence():
    """each view of an application says that the application or its store is frozen, and recovers by itself"""
    with shops([]) as (_, shop), Browser(1400, 500) as page:
        shop.log_in(page, "ann")
        views = {"overview": "Round trip", "locks": "There are none", "jobs": "Stock", "tree": "Children"}
        for view, text in views.items():
            show(page, "#" + view, text)
            with dashboard.frozen(shop.process.pid):
                dashboard.is_warned(page, view)
            dashboard.recovers(page, view)
        show(page, "#overview", "Round trip")
        with contextlib.ExitStack() as frozen:
            server = int((shop.database.folder / "data/postmaster.pid").read_text().split()[0])
            frozen.enter_context(dashboard.frozen(server))
            for backend in Path(f"/proc/{server}/task/{server}/children").read_text().split():
                frozen.enter_context(dashboard.frozen(int(backend)))
            dashboard.is_warned(page, "a frozen store")
        dashboard.recovers(page, "the store")
        shop.stop()
        dashboard.is_warned(page, "a stopped shop")
        assert dashboard.script_errors(page) == [], page.complaints


def test_killed_runner():
    """two operators at once cause one run and one pause, and both outlive the runner's kill -9"""
    with shops(["reportTime=01:00:00"], []) as (folder, runner, other):
        (folder / "reports").mkdir()
        for order, codes in (("--pause", [0, 0]), ("--run", [0, CONFLICT])):
            operators = [shop.coord.start("jobs", order, "Report") for shop in (runner, other)]
            said = [one.communicate(timeout=zkwire.DEADLINE) for one in operators]
            assert sorted(one.returncode for one in operators) == codes, said
        runner.await_line("^report for .*, attempt 1")
        other.coord("jobs", "--pause", "Stock")
        runner.signal(signal.SIGKILL)
        other.await_line("^report for .*, attempt 2")
        suite.eventually(lambda: other.jobs().get("Report", {}).get("outcome") == "succeeded", "the repeat to end")
        assert len(list((folder / "reports").iterdir())) == 1
        assert "interrupted" in other.coord("jobs", "--history", "Report")
        assert all(job["paused"] for job in other.jobs().values())
        assert not any(line.startswith("stock") for line in other.lines), other.lines


if __name__ == "__main__":
    options = suite.arguments(__doc__.splitlines()[0]).parse_args()
    report = suite.Report("steering")
    if options.server != "coord":
        report.add("SKIP", "the shop has its own silos")
    else:
        suite.run_tests(report, options.match, suite.tests_of(sys.modules[__name__]))
    sys.exit(report.finish())
