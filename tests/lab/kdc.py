"""A Kerberos realm of the tests' own: Debian's key distribution center on the loopback, in a temporary folder."""

import contextlib
import os
import subprocess
import tempfile
from pathlib import Path
from unittest import mock

from lab import servers, suite, tools, zkwire

# The name that kazoo's tests expect.
REALM = "KAZOOTEST.ORG"

# Nothing is looked up in DNS, so no program can reach another center, whatever this machine's own files say.
CONFIGURATION = """
[libdefaults]
default_realm = {realm}
dns_lookup_kdc = false
dns_lookup_realm = false
dns_uri_lookup = false
dns_canonicalize_hostname = false
qualify_shortname = ""
rdns = false
udp_preference_limit = 1
[realms]
{realm} = {{
    kdc = {address}
    kdc_listen = {address}
    kdc_tcp_listen = {address}
    database_name = {folder}/principals
    key_stash_file = {folder}/stash
}}
[logging]
default = FILE:{folder}/kdc.log
"""


class Realm:
    """Its principals and their keytabs."""

    def __init__(self, folder):
        self.folder = folder
        self.java_options = [f"-Djava.security.krb5.conf={folder}/krb5.conf"]

    def add(self, keytab, *principals):
        """Gives principals new keys, and adds them to NAME.keytab, whose path it returns."""
        file = self.folder / f"{keytab}.keytab"
        script = "".join(f"addprinc -randkey {name}\nktadd -k {file} {name}\n" for name in principals)
        subprocess.run(["kadmin.local"], input=script, text=True, capture_output=True, check=True)
        assert file.exists()
        return file

    def log_in(self, keytab, principal):
        """Replaces the tickets of this process and its children."""
        subprocess.run(["kinit", "-kt", self.folder / f"{keytab}.keytab", principal], check=True)


@contextlib.contextmanager
def realm():
    """Runs the center. Meanwhile this process and its children know only this realm."""
    tools.need("krb5kdc", "kdb5_util", "kadmin.local", "kinit")
    port = servers.free_port()
    with tempfile.TemporaryDirectory(prefix="interop-") as name:
        file = Path(name, "krb5.conf")
        file.write_text(CONFIGURATION.format(realm=REALM, address=f"{zkwire.HOST}:{port}", folder=name))
        with mock.patch.dict(os.environ, KRB5_CONFIG=str(file), KRB5_KDC_PROFILE=str(file), KRB5RCACHEDIR=name,
                             KRB5CCNAME=f"FILE:{name}/tickets", KRB5_TEST_ENV=name):
            subprocess.run(["kdb5_util", "create", "-s", "-P", os.urandom(16).hex()], capture_output=True, check=True)
            with subprocess.Popen(["krb5kdc", "-n"], stderr=subprocess.DEVNULL) as center:
                try:
                    suite.eventually(lambda: servers.listens(port), "the key distribution center to listen")
                    yield Realm(Path(name))
                finally:
                    center.terminate()
