"""SASL logins of the Java client, kazoo and `coord`: Kerberos with a realm of the tests' own, and DIGEST-MD5."""

import contextlib
import os
import subprocess
import sys
import types

from lab import kdc, servers, suite, tools, zkwire
from lab.scenarios import kazoo_harness

SUITES = [suite.Suite("secured", part="clients", minutes=10)]
NEEDS = ["zookeeper", "python3-kazoo", "python3-pytest", "python3-mock", "python3-objgraph", "krb5-kdc",
         "krb5-admin-server", "krb5-user", "python3-kerberos", "python3-pure-sasl", "default-jdk-headless"]

SERVICE = f"zookeeper/{zkwire.HOST}"


@contextlib.contextmanager
def site(options):
    """A realm, a silo that also has a user with a password, and one that serves only clients who log in."""
    tools.need("java", "javac")
    with kdc.realm() as realm:
        keytab = realm.add("server", SERVICE)
        realm.add("client", "client", "hbase/node1", "ops")
        realm.add("elsewhere", f"other/{zkwire.HOST}")
        subprocess.run(["javac", "-nowarn", "-cp", servers.ZOOKEEPER_CLASSPATH, "-d", realm.folder,
                        servers.REPOSITORY / "tests/interop/clients/JavaLogin.java"], check=True)
        settings = [*options.set, servers.WITHOUT_ORLEANS, f"Coord:Kerberos:Keytab={keytab}"]
        shortened = ["Coord:Kerberos:RemoveHost=true", "Coord:Kerberos:RemoveRealm=true", "Coord:Sasl:SuperUser=x,ops"]
        with servers.Server("coord", settings, sasl_users={"bob": "pw"}) as plain, \
                servers.Server("coord", settings + shortened, require_auth="sasl") as strict:
            yield types.SimpleNamespace(realm=realm, plain=plain, strict=strict)


def java(at, server, module, *properties):
    jaas = at.realm.folder / "jaas.conf"
    jaas.write_text(f"Client {{ {module}; }};\n")
    done = subprocess.run(
        ["java", *servers.SHORT_LIVED_JAVA, *at.realm.java_options, f"-Djava.security.auth.login.config={jaas}",
         *properties, "-cp", f"{servers.ZOOKEEPER_CLASSPATH}:{at.realm.folder}", "JavaLogin", server.address],
        capture_output=True, text=True, timeout=zkwire.DEADLINE)
    assert done.returncode == 0, done.stderr[-3000:]
    return done.stdout.split()


def java_with_keytab(at, server, principal, service=SERVICE):
    module = (f'com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true principal="{principal}" '
              f'keyTab="{at.realm.folder}/client.keytab"')
    return java(at, server, module, f"-Dzookeeper.server.principal={service}@{kdc.REALM}")


def coord(server, *words):
    return subprocess.run(["./coord", *words, "--servers", server.address, "--timeout", f"{zkwire.DEADLINE}s"],
                          cwd=servers.REPOSITORY, capture_output=True, text=True)


def test_java_kerberos(at):
    """the Java client logs in with a keytab, and its principal is shortened as the settings say"""
    said = java_with_keytab(at, at.plain, "hbase/node1")
    assert {"SaslAuthenticated", f"sasl:hbase/node1@{kdc.REALM}"} <= set(said), said
    said = java_with_keytab(at, at.strict, "hbase/node1")
    assert "sasl:hbase" in said and "super:" not in said, said


def test_java_wrong_service(at):
    """a ticket for another service gives the Java client AuthFailed, and the log says what to check"""
    said = java_with_keytab(at, at.plain, "client", f"other/{zkwire.HOST}")
    assert said == ["SyncConnected", "AuthFailed"], said
    suite.eventually(lambda: "Kerberos refused its ticket" in at.plain.log_tail(), "a line in the log")


def test_java_password(at):
    """beside Kerberos a password works, and a wrong one gives the Java client AuthFailed once"""
    module = 'org.apache.zookeeper.server.auth.DigestLoginModule required username="bob" password="{}"'
    assert "sasl:bob" in java(at, at.plain, module.format("pw"))
    said = java(at, at.plain, module.format("wrong"))
    assert said == ["SyncConnected", "AuthFailed"], said


def test_coord(at):
    """`coord` logs in with the user's ticket, and a principal can be a super user"""
    at.realm.log_in("client", "client")
    done = coord(at.strict, "create", "/own", "mine", "--acl", "sasl:client:cdrwa", "--auth", "kerberos")
    assert done.returncode == 0, done.stderr
    at.realm.log_in("client", "hbase/node1")
    assert coord(at.strict, "get", "/own", "--auth", "kerberos").returncode != 0
    at.realm.log_in("client", "ops")
    assert coord(at.strict, "get", "/own", "--auth", f"kerberos={SERVICE}").stdout.strip() == "mine"


def test_coord_without_ticket(at):
    """without a ticket, `coord` says so"""
    subprocess.run(["kdestroy"], check=True)
    done = coord(at.strict, "ls", "/", "--auth", "kerberos")
    assert done.returncode != 0 and f"no ticket for {SERVICE}" in done.stderr, done.stderr


def test_new_key(at):
    """a key that is added to the keytab works for `coord` without a restart"""
    at.realm.add("server", SERVICE)
    at.realm.log_in("client", "client")
    done = coord(at.strict, "ls", "/", "--auth", "kerberos")
    assert done.returncode == 0, done.stderr


def test_kazoo(at):
    """kazoo's own two tests of GSSAPI pass"""
    report = suite.Report("secured, kazoo")
    kazoo_harness.take_over_harness()[:] = [kazoo_harness.ManagedServer(at.plain)]
    kazoo_harness.run(report, kazoo_harness.Plugin(report, {}, ""), at.plain.folder,
                      "-k", "TestSASLGSSAPIAuthentication")
    assert (report.passed, report.failed) == (2, 0)


def main():
    options = suite.arguments(__doc__).parse_args()
    report = suite.Report("secured")
    if options.server == "coord":
        suite.run_with(site(options), report, options.match, suite.tests_of(sys.modules[__name__]))
    else:
        report.add("SKIP", "all", "the settings are our silo's")
    # kazoo's tests leave clients behind, whose threads would keep the process alive.
    os._exit(report.finish())


if __name__ == "__main__":
    main()
