"""The documentation site: it builds without warnings, has no dead links, and its search finds the pages."""

import json
import subprocess
import sys
from html.parser import HTMLParser
from urllib.parse import unquote, urlsplit

from lab import servers, suite

SUITES = [suite.Suite("site", part="packages", minutes=30, alone="long")]

SITE = servers.REPOSITORY / "artifacts" / "site"


class Page(HTMLParser):
    """What a page points at, and what in it can be pointed at."""

    def __init__(self, file):
        super().__init__()
        self.links, self.names = set(), set()
        self.feed(file.read_text())

    def handle_starttag(self, tag, attributes):
        given = dict(attributes)
        self.names |= {given[key] for key in ("id", "name") if given.get(key)}
        self.links |= {given[key] for key in ("href", "src") if given.get(key)}


def test_builds():
    """the site is built by one command without a warning"""
    done = subprocess.run(["./coord", "docs"], cwd=servers.REPOSITORY, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    assert done.returncode == 0, done.stdout[-3000:]
    assert "0 warning(s)" in done.stdout, done.stdout[-3000:]


def test_links():
    """every link within the site leads to a page and to a place in it"""
    pages = {file: Page(file) for file in SITE.rglob("*.html")}
    dead, checked = [], 0
    for file, page in pages.items():
        for link in page.links:
            parts = urlsplit(link)
            if parts.scheme or parts.netloc:
                continue
            checked += 1
            target = (file.parent / unquote(parts.path)).resolve() if parts.path else file
            place = unquote(parts.fragment)
            if not target.is_file() or place and target in pages and place not in pages[target].names:
                dead.append(f"{file.relative_to(SITE)}: {link}")
    assert not dead, "\n".join(sorted(dead))
    assert {"index.html", "docs/start/ways.html", "api/Orleans.Coord.Client.CoordClient.html"} <= {
        str(file.relative_to(SITE)) for file in pages}
    return f"{checked} links on {len(pages)} pages"


def test_contents():
    """every page is in the table of contents"""
    docs = servers.REPOSITORY / "docs"
    contents = (docs / "site/docs/toc.yml").read_text().splitlines()
    pages = [file.relative_to(docs) for file in docs.glob("*/*.md") if file.parent.name != "site"]
    missing = [str(page) for page in pages if not any(line.endswith(f"href: {page}") for line in contents)]
    assert pages and not missing, missing


def test_search():
    """the search finds settings, messages and the API"""
    index = json.loads((SITE / "index.json").read_text())
    for word, page in (("ElectionTimeoutMs", "docs/reference/settings.html"),
                       ("listening", "docs/reference/messages.html"),
                       ("AcquireAsync", "api/Orleans.Coord.Recipes.CoordLock.html")):
        assert word.lower() in json.dumps(index[page]).lower(), f"{word} is not found on {page}"


if __name__ == "__main__":
    options = suite.arguments(__doc__.splitlines()[0]).parse_args()
    report = suite.Report("site")
    suite.run_tests(report, options.match, suite.tests_of(sys.modules[__name__]))
    sys.exit(report.finish())
