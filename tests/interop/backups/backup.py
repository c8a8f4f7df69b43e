"""Backups on schedule to a store that speaks S3, and any moment restored from them into a new ensemble."""

import contextlib
import json
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from lab import servers, suite, tools, zkwire
from lab.bucket import Bucket
from lab.monitoring import figure

SUITES = [suite.Suite("backup", part="operations", minutes=10)]

DEADLINE = zkwire.DEADLINE


def backup(*words, code=0):
    done = subprocess.run(["./coord", "backup", *map(str, words)], cwd=servers.REPOSITORY, capture_output=True,
                          text=True, timeout=servers.START_DEADLINE)
    assert done.returncode == code, f"code {done.returncode}: {done.stdout}{done.stderr}"
    return done.stdout + done.stderr


def tree_of(client, path):
    """Data and stat of a znode and all below it."""
    body = client.must(zkwire.get(path))
    found = {path: body}
    for name in zkwire.read_children(client.must(zkwire.children(path)))[0]:
        found.update(tree_of(client, f"{path}/{name}"))
    return found


def patiently(work):
    """Does it again while members that have just started elect another leader, and send their clients away."""
    end = time.monotonic() + DEADLINE
    while True:
        try:
            return work()
        except (zkwire.Disconnected, OSError):
            assert time.monotonic() < end, "the new ensemble serves nobody"
            time.sleep(0.1)


def test_the_whole_way():
    """under writes, with a store that hangs meanwhile, then all is lost: three members begin before a deletion"""
    with Bucket() as bucket:
        place = ["--from", "s3://backups/coord", "--s3-endpoint", bucket.address]
        settings = {"To": "s3://backups/coord", "S3Endpoint": bucket.address, "IntervalMs": 200,
                    "SnapshotIntervalMs": 1000}
        silo = servers.Server("coord", [f"Coord:Backup:{name}={value}" for name, value in settings.items()])
        fresh = servers.ensemble(3)
        try:
            silo.start()
            client = zkwire.Client(silo.port)
            client.must(zkwire.create("/app"))
            written = 0

            def write():
                nonlocal written
                client.must(zkwire.create(f"/app/{written}", os.urandom(200)))
                client.must(zkwire.put("/app", str(written).encode()))
                written += 1

            def writes_until(condition, what):
                end = time.monotonic() + DEADLINE
                while not condition():
                    write()
                    assert time.monotonic() < end, f"{what}\n{silo.log_tail()}"

            writes_until(lambda: sum(name.endswith(".snap") for name in bucket.files) >= 2, "two snapshots")
            bucket.answers.clear()
            begun = written
            writes_until(lambda: written >= begun + 300, "clients wait for the store")
            bucket.answers.set()
            wanted = tree_of(client, "/app")
            client.must(zkwire.delete("/app/0"))
            deleted = client.last_zxid
            write()
            last = client.last_zxid
            suite.eventually(lambda: figure(silo, "coord_backup_zxid") >= last, "all to be in the backup", DEADLINE)
            history = subprocess.check_output(
                ["./coord", "history", "/", "-n", "1", "-s", silo.address], cwd=servers.REPOSITORY, text=True)
            client.abort()
            silo.kill()

            listed = backup("list", *place)
            assert len(listed.splitlines()) == 1 and "missing" not in listed, listed
            said = backup("restore", *place, "--voters", "1,2,3", "--before-zxid", hex(deleted),
                          *(word for silo in fresh for word in ("--data", silo.data)))
            assert f"as of zxid {hex(deleted - 1)}" in said and "the backup ends there" not in said, said
            servers.start_all(fresh)

            def compare():
                # A client that saw the old silo's last write is served.
                client = zkwire.Client(fresh[1].port, last_zxid=last)
                client.must(zkwire.sync("/"))
                assert tree_of(client, "/app") == wanted
                client.must(zkwire.put("/", b"goes on"))
                client.close()

            patiently(compare)

            # A time as `coord history` prints it.
            assert f"as of zxid {hex(last)}" in backup("restore", *place, "--check", "--to-time", history.split()[0])
            assert "the backup ends there" in backup("restore", *place, "--check")
            return f"{written} writes, {len(bucket.files)} files"
        except Exception:
            print(silo.log_tail())
            raise
        finally:
            for each in [silo, *fresh]:
                each.destroy()


@contextlib.contextmanager
def store(folder, port, *command):
    """A store that others have made, with an empty bucket."""
    address = f"http://{zkwire.HOST}:{port}"
    user = "{AWS_ACCESS_KEY_ID}:{AWS_SECRET_ACCESS_KEY}".format_map(os.environ)
    log = folder / "store.log"
    with open(log, "wb") as output:
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, cwd=folder)

    def made():
        assert process.poll() is None, log.read_text()[-3000:]
        return subprocess.run(["curl", "--silent", "--fail", "--request", "PUT", "--user", user, "--aws-sigv4",
                               "aws:amz:us-east-1:s3", f"{address}/backups"], stdout=subprocess.DEVNULL).returncode == 0

    try:
        suite.eventually(made, f"the store to have a bucket: {log}", DEADLINE)
        yield address
    finally:
        process.terminate()
        process.wait(DEADLINE)


def minio(folder):
    port = servers.free_port()
    # It has the keys of this process.
    user = [f"{name}={os.environ[ours]}" for name, ours in (
        ("MINIO_ROOT_USER", "AWS_ACCESS_KEY_ID"), ("MINIO_ROOT_PASSWORD", "AWS_SECRET_ACCESS_KEY"))]
    return store(folder, port, "env", *user, "MINIO_BROWSER=off", "MINIO_UPDATE=off",
                 tools.find("minio", "minio-server"), "server", folder / "kept", f"--address={zkwire.HOST}:{port}")


def seaweedfs(folder):
    ports = {name: servers.free_port() for name in (
        "master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc",
        "s3.port", "s3.port.grpc")}
    (folder / "kept").mkdir()
    (folder / "users").write_text(json.dumps({"identities": [{"name": "interop", "actions": ["Admin"], "credentials": [
        {"accessKey": os.environ["AWS_ACCESS_KEY_ID"], "secretKey": os.environ["AWS_SECRET_ACCESS_KEY"]}]}]}))
    return store(folder, ports["s3.port"], tools.find("weed", "seaweedfs"), "server", "-s3", "-s3.port.iceberg=0",
                 f"-dir={folder}/kept", f"-ip={zkwire.HOST}", f"-s3.config={folder}/users",
                 *(f"-{name}={port}" for name, port in ports.items()))


def back_up_to(kind):
    with tempfile.TemporaryDirectory(prefix="interop-") as folder, kind(Path(folder)) as address:
        place = ["--from", "s3://backups/coord", "--s3-endpoint", address]
        settings = {"To": "s3://backups/coord", "S3Endpoint": address, "IntervalMs": 200, "SnapshotIntervalMs": 1000}
        # Without Orleans, the tree has only ZooKeeper's znodes and this test's.
        extra = [servers.WITHOUT_ORLEANS, *(f"Coord:Backup:{name}={value}" for name, value in settings.items())]
        with servers.Server("coord", extra) as silo:
            client = zkwire.Client(silo.port)
            # A store may take seconds for its first answer, and the backup begins only then.
            suite.eventually(lambda: figure(silo, "coord_backup_zxid") > 0, "the backup to begin", DEADLINE)
            # More than one part has room for.
            for number in range(70):
                client.must(zkwire.create(f"/{number}", os.urandom(1_000_000)))
            wanted, last = tree_of(client, "/69"), client.last_zxid
            client.must(zkwire.delete("/69"))
            suite.eventually(lambda: figure(silo, "coord_backup_zxid") > last, "all to be in the backup", DEADLINE)
            suite.eventually(lambda: "73 znodes" in backup("restore", *place, "--check"), "the large snapshot",
                             DEADLINE)
            client.close()
        fresh = servers.Server("coord")
        try:
            said = backup("restore", *place, "--to-zxid", hex(last), "--data", fresh.data)
            fresh.start()
            client = zkwire.Client(fresh.port)
            assert tree_of(client, "/69") == wanted, said
            client.close()
        finally:
            fresh.destroy()
        return backup("list", *place).strip()


def test_minio():
    """MinIO gets a snapshot in several parts, and gives back the moment before a deletion"""
    return back_up_to(minio)


def test_seaweedfs():
    """SeaweedFS does as well"""
    return back_up_to(seaweedfs)


if __name__ == "__main__":
    options = suite.arguments(__doc__).parse_args()
    os.environ.update(AWS_ACCESS_KEY_ID="interop", AWS_SECRET_ACCESS_KEY="interop-secret",
                      AWS_EC2_METADATA_DISABLED="true")
    report = suite.Report("backup")
    found = suite.tests_of(sys.modules[__name__])
    if options.server != "coord":
        for skipped in found:
            report.add("SKIP", skipped.__doc__, "our own backups")
    else:
        suite.run_tests(report, options.match, found)
    sys.exit(report.finish())
