"""Silos that replace themselves after they have lost their disks."""

import contextlib
import itertools
import json
import re
from collections.abc import Iterator
from pathlib import Path

from lab import clusters, membership, servers, suite, zkwire

DEFAULT, ORDERS = "default", "orders"
RECONFIG, ANY_VERSION = 16, zkwire.integer(-1) * 2


def voters_at(ports: list[int]) -> list[int]:
    """The ids of the voters in /zookeeper/config."""
    with contextlib.closing(clusters.connect(lambda: ports)) as client:
        client.must(zkwire.sync("/"))
        text = zkwire.read_data(client.must(zkwire.get("/zookeeper/config")))[0].decode()
    return [int(found) for found in re.findall(r"^server\.(\d+)=.*:participant", text, re.M)]


class SelfReplacing(clusters.Cluster):
    """Silos that replace themselves. They keep their numbers here, while their ids change."""

    def __init__(self, *extra: str, count: int = 3) -> None:
        super().__init__(count, ["Coord:ReplaceLostMember=true", *extra])
        self._disks = itertools.count()
        for number, silo in self.silos.items():
            if servers.WITHOUT_ORLEANS in extra:
                silo._extra = [one for one in silo._extra if not one.startswith("Coord:Namespace")]
            else:
                silo._extra.append(f"Coord:NamespacePortOffset={number - 1}")

    def port(self, name: str, silo: int) -> int:
        return int(self.silos[silo].port if name == DEFAULT else super().port(name, silo))

    def voters(self) -> list[int]:
        return voters_at([self.silos[number].port for number in self.living])

    def figure(self, number: int, name: str) -> float:
        said = servers.four_letter_word(self.silos[number].port, "mntr")
        return float(re.findall(rf"^zk_{name}\t(\S+)", said, re.M)[0])

    def warnings(self, number: int) -> dict[str, str]:
        report = json.loads(servers.four_letter_word(self.silos[number].port, "hlth"))
        return {problem["check"]: problem["what"] for problem in report["problems"]}

    def take_disk(self, number: int) -> Path:
        """Kills a silo, and gives it an empty disk. Returns the old one."""
        silo = self.silos[number]
        if silo.running:
            silo.kill()
        old = Path(silo.folder) / f"old{next(self._disks)}"
        silo.data.rename(old)
        silo.data.mkdir()
        silo.log.write_text("")
        return old

    def put_disk(self, number: int, disk: Path) -> Path:
        """Kills a silo, and gives it another disk. Returns the one that it had."""
        own = self.take_disk(number)
        self.silos[number].data.rmdir()
        disk.rename(self.silos[number].data)
        return own

    def await_line(self, number: int, pattern: str) -> None:
        self.wait(lambda: re.search(pattern, self.silos[number].log.read_text()), f"silo {number} says {pattern}")

    def refuse(self, number: int, old: Path) -> None:
        """Starts a silo with an old disk. It is refused and changes nothing. Then the silo gets its own disk back."""
        silo, before = self.silos[number], self.voters()
        own = self.put_disk(number, old)
        silo.launch()
        self.await_line(number, "it was removed|another data directory")
        assert voters_at([one.port for one in self.silos.values() if one is not silo]) == before
        assert f"ready {silo.address}" not in silo.log.read_text()
        self.put_disk(number, own)
        self.start(number)

    def use_up(self, ids: range) -> None:
        """Adds observers that never come, and removes them."""
        with contextlib.closing(self.client(DEFAULT)) as client:
            client.send((zkwire.AUTH, zkwire.integer(0) + zkwire.text("digest") + zkwire.text(membership.SUPER)))
            client.receive_reply()
            for first in ids[::32]:
                some = range(first, min(first + 32, ids.stop))
                port = servers.free_port()
                lines = ",".join(f"server.{one}={zkwire.HOST}:{port}:1:observer;{port}" for one in some)
                for joining, leaving in ((zkwire.text(lines), zkwire.buffer(None)),
                                         (zkwire.buffer(None), zkwire.text(",".join(map(str, some))))):
                    request = (RECONFIG, joining + leaving + zkwire.buffer(None) + ANY_VERSION)
                    suite.eventually(lambda: client.call(request).error == zkwire.OK, "the change is accepted")

    @contextlib.contextmanager
    def writing(self, *names: str) -> Iterator[None]:
        """Afterwards each writer has its session, and finds all its writes."""
        writers = [clusters.Writer(self, name, "/written") for name in names]
        with contextlib.ExitStack() as running:
            for writer in writers:
                running.enter_context(suite.Background(writer.write))
            yield
        for writer in writers:
            writer.check()
