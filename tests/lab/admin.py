"""Commands of a silo's admin server."""

import base64
import hashlib
import http.client
import json

from lab import zkwire

SUPER = "super:secret"
DIGEST = "super:" + base64.b64encode(hashlib.sha1(SUPER.encode()).digest()).decode()
FREELY = "Coord:AdminSnapshotIntervalMs=0"


def ask(server, method, command, body=None, authorization="digest " + SUPER):
    """Returns status, headers and body."""
    connection = http.client.HTTPConnection(zkwire.HOST, server.admin_port, timeout=zkwire.DEADLINE)
    headers = {"Authorization": authorization} if authorization else {}
    connection.request(method, "/commands/" + command, body, headers)
    response = connection.getresponse()
    return response.status, response.headers, response.read()


def take(server):
    status, headers, content = ask(server, "GET", "snapshot?streaming=true")
    assert status == 200 and len(content) == int(headers["snapshot_size"]), (status, content[:200])
    return content, int(headers["last_zxid"], 16)


def restore(server, content):
    status, _, answer = ask(server, "POST", "restore", content)
    return status, json.loads(answer)
