"""Backups as clouds are really set up: roles, regions, Object Lock, redirects, and downloads that break."""

import contextlib
import os
import ssl
import subprocess
import sys
import tempfile
import unittest.mock
from pathlib import Path

from lab import bucket as s3
from lab import monitoring, servers, suite, zkwire

SUITES = [suite.Suite("clouds", part="operations", minutes=10, long_options=["--long"])]

KEYS = {"AWS_ACCESS_KEY_ID": s3.KEY, "AWS_SECRET_ACCESS_KEY": "secret"}


class Cloud:
    """A bucket, and commands that know of no other credentials or hosts than those of a test."""

    def __init__(self, bucket, folder):
        self.bucket, self.folder = bucket, folder

    def environment(self, variables):
        own = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")}
        files = {"AWS_CONFIG_FILE": self.folder / "config", "AWS_SHARED_CREDENTIALS_FILE": self.folder / "credentials"}
        return own | self.bucket.environment() | {name: str(value) for name, value in (files | variables).items()}

    def run(self, *words, variables=KEYS, code=0, endpoint=None):
        done = subprocess.run(
            ["./coord", "backup", *map(str, words), "--from", "s3://backups/coord", "--s3-endpoint",
             endpoint or self.bucket.address], cwd=servers.REPOSITORY, env=self.environment(variables),
            capture_output=True, text=True, timeout=servers.START_DEADLINE)
        said = done.stdout + done.stderr
        assert done.returncode == code and "   at " not in said, f"code {done.returncode}: {said}"
        return said

    def web_identity(self, token=s3.WEB_TOKEN):
        """What EKS gives a pod with a service account."""
        (self.folder / "token").write_text(token)
        return {"AWS_ROLE_ARN": s3.ROLE, "AWS_WEB_IDENTITY_TOKEN_FILE": self.folder / "token",
                "AWS_REGION": self.bucket.region}

    @contextlib.contextmanager
    def silo(self, variables, **settings):
        settings = {"To": "s3://backups/coord", "S3Endpoint": self.bucket.address, "IntervalMs": 100} | settings
        extra = ["Coord:Host=standalone", *(f"Coord:Backup:{name}={value}" for name, value in settings.items())]
        with unittest.mock.patch.dict(os.environ, self.environment(variables), clear=True):
            with servers.Server("coord", extra) as silo:
                yield silo

    def set(self, **rules):
        return unittest.mock.patch.multiple(self.bucket, **rules)


def write(silo, client, path, size=1000):
    """Creates a znode, and waits until the backup has it."""
    client.must(zkwire.create(path, os.urandom(size)))

    def is_backed_up():
        assert monitoring.figure(silo, "coord_backup_failures_total") <= 0, silo.log_tail()
        return monitoring.figure(silo, "coord_backup_zxid") >= client.last_zxid

    suite.eventually(is_backed_up, "the backup to have a write")


@contextlib.contextmanager
def filled():
    """A bucket with a backup of more files than a page of a listing has."""
    with s3.Bucket() as bucket, tempfile.TemporaryDirectory(prefix="interop-") as folder:
        cloud = Cloud(bucket, Path(folder))
        with cloud.silo(KEYS) as silo:
            client = zkwire.Client(silo.port)
            for number in range(bucket.PAGE):
                write(silo, client, f"/{number}")
            client.close()
        yield cloud


def test_role_of_a_silo(cloud):
    """a silo with the role of a service account writes to a bucket with Object Lock, and lists only what is new"""
    with cloud.set(key=s3.ROLE_KEY, files={}), cloud.silo(cloud.web_identity()) as silo:
        client = zkwire.Client(silo.port)
        for number in range(8):
            write(silo, client, f"/{number}")
        cloud.bucket.listings.clear()
        write(silo, client, "/last")
        assert 0 < max(cloud.bucket.listings) <= 4 < len(cloud.bucket.files), cloud.bucket.listings
        client.close()


def test_roles(cloud):
    """a command takes a role from a service account or a profile, and says why it cannot"""
    (cloud.folder / "credentials").write_text(f"[user]\naws_access_key_id={s3.KEY}\naws_secret_access_key=secret\n")
    (cloud.folder / "config").write_text(f"[profile role]\nrole_arn={s3.ROLE}\nsource_profile=user\nregion=us-east-1\n")
    with cloud.set(key=s3.ROLE_KEY):
        assert "1 snapshots" in cloud.run("list", variables=cloud.web_identity())
        assert "1 snapshots" in cloud.run("list", variables={"AWS_PROFILE": "role"})
        assert "Not authorized" in cloud.run("list", variables=cloud.web_identity("expired"), code=1)
        lost = cloud.web_identity() | {"AWS_WEB_IDENTITY_TOKEN_FILE": cloud.folder / "no-token"}
        assert "no-token" in cloud.run("list", variables=lost, code=1)


def test_regions(cloud):
    """the region of another store comes from AWS_DEFAULT_REGION or a profile too"""
    (cloud.folder / "config").write_text("[default]\nregion=eu-north-1\n")
    with cloud.set(region="eu-north-1"):
        cloud.run("list")
        (cloud.folder / "config").unlink()
        cloud.run("list", variables=KEYS | {"AWS_DEFAULT_REGION": "eu-north-1"})
        assert "Set AWS_REGION" in cloud.run("list", code=1)


def test_redirects(cloud):
    """a redirect to another store is not followed, but explained"""
    with s3.Bucket() as front:
        front.redirect = (307, cloud.bucket.address)
        assert f"redirects to {cloud.bucket.address}" in cloud.run("list", endpoint=front.address, code=1)
        front.redirect = (301, None)
        assert "The bucket is elsewhere" in cloud.run("list", endpoint=front.address, code=1)


def test_own_authority(cloud):
    """AWS_CA_BUNDLE makes a store's own authority trusted, and a refusal names that variable"""
    own, other = cloud.folder / "own", cloud.folder / "other"
    for folder in (own, other):
        subprocess.run(["./coord", "cert", folder, f"store,{zkwire.HOST}"], cwd=servers.REPOSITORY, check=True,
                       capture_output=True)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(own / "store.pem", own / "store-key.pem")
    bundle = cloud.folder / "saved on Windows.pem"
    bundle.write_text((other / "ca.pem").read_text() + (own / "ca.pem").read_text(), "utf-8-sig", newline="\r\n")
    with s3.Bucket(tls=tls) as store:
        store.files = cloud.bucket.files

        def listed(file, code):
            variables = KEYS | {"AWS_CA_BUNDLE": file, "AWS_MAX_ATTEMPTS": 1}
            return cloud.run("list", endpoint=store.address, variables=variables, code=code)
        assert "1 snapshots" in listed(bundle, 0)
        assert "name that one's file in AWS_CA_BUNDLE" in listed(other / "ca.pem", 1)
        assert "no file with certificates" in listed(own / "store-key.pem", 1)


def test_cuts(cloud):
    """a restore goes on where a download was cut, and begins a file again that was replaced meanwhile"""
    whole = cloud.run("restore", "--check")
    resumed = []
    with cloud.set(fault=lambda key, offset: resumed.append(key) if offset else "cut"):
        assert cloud.run("restore", "--check") == whole
    assert any(key.endswith(".snap") for key in resumed) and any(key.endswith(".log") for key in resumed), resumed

    snapshot = next(key for key in cloud.bucket.files if key.endswith(".snap"))
    right = cloud.bucket.files[snapshot]

    def replace(key, _):
        if key == snapshot and cloud.bucket.files[key] != right:
            cloud.bucket.files[key] = right
            return "cut"

    with cloud.set(fault=replace, files=cloud.bucket.files | {snapshot: right[::-1]}):
        assert cloud.run("restore", "--check") == whole


def test_target_folders(cloud):
    """restore and export take a mounted disk, and refuse a file or a folder with data"""
    def export(target):
        return subprocess.run(["./coord", "export", "--from-data", disk, "--to-data", target], cwd=servers.REPOSITORY,
                              capture_output=True, text=True, timeout=servers.START_DEADLINE).stderr

    disk, file = cloud.folder / "disk", cloud.folder / "file"
    (disk / "lost+found").mkdir(parents=True)
    file.touch()
    assert "same folder twice" in cloud.run("restore", "--voters", "1 2", "--data", disk, "--data", f"{disk}/", code=1)
    cloud.run("restore", "--data", disk)
    assert "holds a silo's data already" in cloud.run("restore", "--data", disk, code=1)
    assert f"{file} is not a folder" in cloud.run("restore", "--data", file, code=1)
    assert f"{file} is not a folder" in export(file)


@suite.long_only
def test_stalls(cloud):
    """a restore gives up a download that stalls and asks again, but not for ever"""
    faults = iter(["stall"])
    with cloud.set(fault=lambda key, offset: next(faults, None)):
        assert "checked" in cloud.run("restore", "--check")
    with cloud.set(fault=lambda key, offset: "cut"):
        assert "in 4 attempts" in cloud.run("restore", "--check", code=1)


@suite.long_only
def test_parts(cloud):
    """a bucket with Object Lock takes a snapshot in several parts"""
    with cloud.set(files={}), cloud.silo(KEYS, SnapshotIntervalMs=3000) as silo:
        client = zkwire.Client(silo.port)
        for number in range(70):
            client.must(zkwire.create(f"/{number}", os.urandom(1_000_000)))
        write(silo, client, "/last")
        suite.eventually(lambda: any(len(body) > 68_000_000 for body in list(cloud.bucket.files.values())), "parts")
        assert "75 znodes" in cloud.run("restore", "--check")
        client.close()


def main():
    parser = suite.arguments(__doc__)
    parser.add_argument("--long", action="store_true", help="also stalls, and a snapshot in several parts")
    options = parser.parse_args()
    report = suite.Report("clouds")
    suite.run_with(filled(), report, options.match, suite.tests_of(sys.modules[__name__], options.long))
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
