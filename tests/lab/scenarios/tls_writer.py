"""An application on a machine of its own, which writes all the time: what was acknowledged must be there in the end."""

import contextlib

from lab import suite

DEADLINE = 180
# Every write is one znode, and its number is printed once it is acknowledged. With a second word it lists them.
PROGRAM = """\
import sys, time
from kazoo.client import KazooClient
from kazoo.exceptions import NodeExistsError
from kazoo.retry import KazooRetry
forever = lambda: KazooRetry(max_tries=-1, max_delay=1)
client = KazooClient(sys.argv[1], timeout=20, use_ssl=True, ca="certs/ca.pem", certfile="certs/app.pem",
                     keyfile="certs/app-key.pem", connection_retry=forever(), command_retry=forever())
client.start(timeout=120)
client.ensure_path("/app")
if sys.argv[2:]:
    print(*client.retry(client.get_children, "/app"))
    sys.exit()
number = 0
while True:
    try:
        client.retry(client.create, f"/app/{number}")
    except NodeExistsError:
        pass  # the answer was lost with the connection
    print(number, flush=True)
    number += 1
    time.sleep(0.005)
"""


@contextlib.contextmanager
def writes(machine, addresses):
    """Runs it on a machine with certificates in /root/certs. Yields a function that waits for more of its writes."""
    machine.write("/root/app.py", PROGRAM)
    machine.run("systemd-run", "--unit=app", "--collect", "--working-directory=/root",
                "--property=StandardOutput=truncate:/root/written", "--property=StandardError=journal",
                "/usr/bin/python3", "app.py", addresses)

    def written():
        assert machine.can("systemctl", "is-active", "app"), machine.run("journalctl", "--unit=app")
        return set(machine.run("cat", "written").split())

    def goes_on():
        before = len(written())
        suite.eventually(lambda: len(written()) > before + 20, "the application to write", DEADLINE)

    try:
        goes_on()
        yield goes_on
        goes_on()
        acknowledged = written()
    finally:
        machine.run("systemctl", "stop", "app")
    # A follower may list them a moment later.
    suite.eventually(lambda: acknowledged <= set(machine.run("/usr/bin/python3", "app.py", addresses, "list").split()),
                     "all acknowledged writes to be there", DEADLINE)
