"""A silo's metrics, and a real Prometheus that scrapes them."""

import json
import re
import shutil
import subprocess
import tempfile
import urllib.error
import urllib.parse
import urllib.request
from pathlib import Path

from lab import servers, zkwire

DEPLOY = servers.REPOSITORY / "deploy" / "grafana"
BOARD = json.loads((DEPLOY / "board.json").read_text())


def figures(server):
    url = f"http://{zkwire.HOST}:{server.admin_port}/metrics"
    with urllib.request.urlopen(url, timeout=zkwire.DEADLINE) as answer:
        return answer.read().decode()


def promtool(*words, text=None):
    done = subprocess.run(["promtool", *words], input=text, capture_output=True, text=True, timeout=zkwire.DEADLINE)
    assert done.returncode == 0, f"promtool {words}: {done.returncode}\n{done.stdout}{done.stderr}"


class Prometheus:
    """A real Prometheus with our rules, which looks every second."""

    def __init__(self, targets):
        self.port = servers.free_port()
        self._folder = Path(tempfile.mkdtemp(prefix="prometheus-"))
        shutil.copy(DEPLOY / "alerts.yml", self._folder)
        addresses = ", ".join(f'"{zkwire.HOST}:{target.admin_port}"' for target in targets)
        (self._folder / "prometheus.yml").write_text(
            "global: {scrape_interval: 1s, evaluation_interval: 1s}\nrule_files: [alerts.yml]\n"
            f"scrape_configs:\n  - job_name: coord\n    static_configs: [{{targets: [{addresses}]}}]\n")
        with open(self._folder / "log", "wb") as log:
            self._process = subprocess.Popen(
                ["prometheus", f"--config.file={self._folder}/prometheus.yml",
                 f"--storage.tsdb.path={self._folder}/data", f"--web.listen-address={zkwire.HOST}:{self.port}"],
                stdout=log, stderr=log)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._process.terminate()
        self._process.wait(zkwire.DEADLINE)
        shutil.rmtree(self._folder, ignore_errors=True)

    def query(self, expression):
        """The samples of an instant query, as (labels, value)."""
        url = f"http://{zkwire.HOST}:{self.port}/api/v1/query?{urllib.parse.urlencode({'query': expression})}"
        try:
            with urllib.request.urlopen(url, timeout=zkwire.DEADLINE) as answer:
                found = json.loads(answer.read())
        except urllib.error.HTTPError as error:
            # It answers 503 until it has read what it kept.
            assert error.code == 503, f"{expression}: {error.read().decode()}"
            return []
        except OSError:
            return []
        return [(sample["metric"], float(sample["value"][1])) for sample in found["data"]["result"]]

    def alerts(self, state):
        return {labels["alertname"] for labels, _ in self.query(f'ALERTS{{alertstate="{state}"}}')}


def figure(silo, name):
    """A figure of the silo; -1 if it has none yet. The admin server answers always, however busy the backup is."""
    found = re.search(rf"^{name} (\S+)$", figures(silo), re.MULTILINE)
    return float(found[1]) if found else -1
