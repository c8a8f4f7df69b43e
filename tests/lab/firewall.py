"""A firewall between the addresses of the loopback, for a program that has a network of its own."""

import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager

_INSIDE = "COORD_OWN_NETWORK"


def has_own_network() -> bool:
    return os.environ.get(_INSIDE) == str(os.getpid())


def enter_own_network() -> bool:
    """Runs this program again in a network namespace of its own. Returns False where that is not permitted."""
    if has_own_network():
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        return True
    if os.geteuid() != 0 or not shutil.which("nft") \
            or subprocess.run(["unshare", "--net", "true"], stderr=subprocess.DEVNULL).returncode:
        return False
    os.execvpe("unshare", ["unshare", "--net", *sys.orig_argv], os.environ | {_INSIDE: str(os.getpid())})


@contextmanager
def closed(*addresses: str) -> Iterator[None]:
    """Drops all packets to and from these addresses, also those of open connections."""
    listed = ", ".join(addresses)
    with _rules("filter hook input priority 0", f"ip daddr {{ {listed} }} drop", f"ip saddr {{ {listed} }} drop"):
        yield


@contextmanager
def only(*ports: int) -> Iterator[None]:
    """Drops each new connection, unless it is to one of these ports."""
    listed = ", ".join(map(str, ports))
    with _rules("filter hook input priority 0", f"tcp flags == syn tcp dport != {{ {listed} }} drop"):
        yield


@contextmanager
def diverted(address: str, to: str) -> Iterator[None]:
    """Leads each new connection to an address to another one, which has a port."""
    with _rules("nat hook output priority -100", f"ip daddr {address} ip protocol tcp dnat to {to}"):
        yield


@contextmanager
def _rules(hook: str, *rules: str) -> Iterator[None]:
    assert has_own_network(), "a firewall needs enter_own_network()"
    table = f"ip lab{os.urandom(4).hex()}"
    subprocess.run(["nft", f"add table {table}; add chain {table} wall {{ type {hook}; }}; "
                    + "; ".join(f"add rule {table} wall {rule}" for rule in rules)], check=True)
    try:
        yield
    finally:
        subprocess.run(["nft", f"delete table {table}"], check=True)
