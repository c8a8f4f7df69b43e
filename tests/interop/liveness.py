#!/usr/bin/env python3
"""No broken proxy, blocked thread pool or failed replica costs a living silo its process, or its singleton unawares.

The silos are those of `holders.py`, each on a machine of `own_cluster.py`. `--holder` runs another build of them.
"""

import os
import subprocess
import sys
from pathlib import Path

import holder_lab as lab
import mesh_proxy
import own_cluster
import suite
from holder_lab import singleton_on

SILO_PORT, MEMBER_PORT = 11111, 2888
MEMBERS = {0, 1, 2}
# Ten seconds of the singleton's work. A wrong verdict would come within two, and Orleans' own within eight.
BEATS = 100


class Cluster(lab.Applications):
    """Three members, and further silos from number 3 on."""

    def __init__(self, *environment):
        super().__init__()
        self.machines = []
        for number in range(1, 6):
            self.machines.append(own_cluster.Machine(number, self.folder))
            self.callback(self.machines[-1].destroy)
        self.environment = environment

    def command(self, number):
        machine = self.machines[number]
        return [*machine._inside, "env", *self.environment, "dotnet", lab.HOLDER, "silo", own_cluster.LIST, self.key,
                machine.name, machine.data if number in MEMBERS else "-", SILO_PORT, SILO_PORT]

    def mesh(self, number, *ports):
        """Puts a proxy around a machine's silo. As in Istio, the silo's connections to itself bypass it."""
        machine = self.machines[number]
        proxy = self.enter_context(lab.Process(*machine._inside, sys.executable, mesh_proxy.__file__, machine.address))
        proxy.wait(lambda: proxy.says("ready"), "the proxy to listen")
        redirect = f"tcp dport {{ {', '.join(map(str, ports))} }} redirect to :{mesh_proxy.PORT}"
        subprocess.run([*machine._inside, "nft", "--file", "-"], check=True, text=True, input=f"""
            table ip mesh {{
                chain arriving {{ type nat hook prerouting priority -100; {redirect}; }}
                chain leaving {{ type nat hook output priority -100; oif != lo mark != {mesh_proxy.MARK} {redirect}; }}
            }}""")
        return proxy

    def works_on(self, number, since):
        """The silo's singleton goes on, and nobody else has had it."""
        silo = self.silos[number]
        silo.wait(lambda: len(silo.said("beat", "singleton", since)) > BEATS or silo.said("lost", after=since), "work")
        taken = [other for other, one in self.silos.items() if one.said("held", "singleton", since)]
        assert not taken and not silo.said("lost", after=since), f"taken by {taken}\n{self.tails()}"

    def require_running(self, numbers):
        ended = [number for number in numbers if not self.silos[number].runs]
        assert not ended, f"{ended} have ended\n{self.tails()}"


def witness_loses_its_proxy(sick, silos):
    with Cluster() as cluster:
        proxy = cluster.mesh(sick, SILO_PORT)
        healthy = set(range(silos)) - {sick}
        holder = singleton_on(cluster, healthy, silos)
        cluster.works_on(holder, proxy.kill())
        cluster.require_running(healthy)


def test_member_as_witness():
    """a member whose proxy for Orleans' port crashes ends no other silo"""
    witness_loses_its_proxy(sick=2, silos=3)


def main():
    parser = suite.arguments(__doc__.splitlines()[0])
    parser.add_argument("--holder", type=Path, help="the file Orleans.Coord.Holder.dll")
    options = parser.parse_args()
    if options.holder:
        lab.HOLDER = options.holder
    else:
        lab.servers.build(lab.HOLDER)
    own_cluster.contain(programs=())
    report = suite.Report("liveness")
    if own_cluster.INSIDE not in os.environ:
        report.add("SKIP", "silos behind proxies", "needs the right to make namespaces")
        print(suite.summary(0, 0, 1))
        return 0
    suite.run_tests(report, options.match, suite.tests_of(sys.modules[__name__]))
    return report.finish()


if __name__ == "__main__":
    sys.exit(main())
