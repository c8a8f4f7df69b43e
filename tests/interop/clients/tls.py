"""TLS clients: kazoo, openssl and the Java client on the port for TLS, and on the plain one."""

import contextlib
import logging
import os
import select
import shutil
import socket
import ssl
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError
from kazoo.security import make_acl

from lab import servers, suite, zkwire
from lab.certificates import BOB, Folder

SUITES = [suite.Suite("tls", part="clients", minutes=10, short=True)]
NEEDS = ["zookeeper", "python3-kazoo", "openssl"]


class Tls:
    """What the tests have: the server's ports and the certificates."""

    def __init__(self, server, port, orleans_ports, folder):
        self.server, self.port, self.orleans_ports, self.folder = server, port, orleans_ports, folder

    def kazoo(self, who, port=None):
        return KazooClient(f"{zkwire.HOST}:{port or self.port}", use_ssl=True, verify_certs=False,
                           ca=self.folder.file("ours.pem"), certfile=self.folder.file(f"{who}.pem"),
                           keyfile=self.folder.file(f"{who}.key"))


def test_kazoo(tls):
    """kazoo: what belongs to a certificate's owner is hidden from others"""
    bob = tls.kazoo("bob")
    stranger = KazooClient(tls.server.address)
    try:
        bob.start(timeout=zkwire.DEADLINE)
        bob.create("/bob", b"hidden", acl=[make_acl("x509", BOB, all=True)])
        assert bob.get("/bob")[0] == b"hidden"
        stranger.start(timeout=zkwire.DEADLINE)
        try:
            stranger.get("/bob")
            raise AssertionError("a stranger reads it")
        except NoAuthError:
            pass
    finally:
        for client in (bob, stranger):
            client.stop()
            client.close()


def test_kazoo_large(tls):
    """kazoo: data of nearly a megabyte there and back"""
    bob = tls.kazoo("bob")
    try:
        bob.start(timeout=zkwire.DEADLINE)
        data = os.urandom(1_000_000)
        bob.create("/large", data)
        assert bob.get("/large")[0] == data
    finally:
        bob.stop()
        bob.close()


def test_stranger(tls):
    """kazoo: a certificate of another authority is refused"""
    eve = tls.kazoo("eve")
    try:
        eve.start(timeout=3)
        raise AssertionError("eve is served")
    except eve.handler.timeout_exception:
        pass
    finally:
        eve.stop()
        eve.close()


def test_unified(tls):
    """kazoo: TLS on the plain port"""
    bob = tls.kazoo("bob", tls.server.port)
    try:
        bob.start(timeout=zkwire.DEADLINE)
        assert bob.exists("/zookeeper")
    finally:
        bob.stop()
        bob.close()


def test_openssl(tls):
    """openssl s_client: a four-letter word, and the server's certificate is verified"""
    finished = subprocess.run(
        ["openssl", "s_client", "-connect", f"{zkwire.HOST}:{tls.port}", "-CAfile", tls.folder.file("ours.pem"),
         "-cert", tls.folder.file("bob.pem"), "-key", tls.folder.file("bob.key"), "-verify_return_error", "-quiet"],
        input="ruok", text=True, capture_output=True, timeout=zkwire.DEADLINE)
    assert finished.stdout == "imok", finished


def test_log(tls):
    """who is refused is told of in the log: a plain client, a wrong certificate, a client that does not trust ours"""
    def dial(authority):
        subprocess.run(["openssl", "s_client", "-connect", f"{zkwire.HOST}:{tls.port}", "-verify_return_error",
                        "-CAfile", tls.folder.file(authority), "-cert", tls.folder.file("eve.pem"),
                        "-key", tls.folder.file("eve.key")],
                       input="", text=True, capture_output=True, timeout=zkwire.DEADLINE)
    dial("ours.pem")
    dial("theirs.pem")
    try:
        servers.four_letter_word(tls.port, "ruok")
    except ConnectionError:
        pass
    for words in ("'CN=eve', issued by 'CN=theirs', is not trusted", "does not accept this silo's certificate",
                  "spoke without TLS to a port for TLS only"):
        suite.eventually(lambda: words in tls.server.log.read_text(), words)


def test_java(tls):
    """the Java client over TLS"""
    flags = {"client.secure": "true", "clientCnxnSocket": "org.apache.zookeeper.ClientCnxnSocketNetty",
             "ssl.hostnameVerification": "false",
             "ssl.keyStore.location": tls.folder.file("bob.p12"), "ssl.keyStore.password": "secret",
             "ssl.trustStore.location": tls.folder.file("ours.pem")}
    # Debian's zkCli.sh leaves Netty out, without which the Java client has no TLS.
    classpath = ":".join([servers.ZOOKEEPER_CLASSPATH, *map(str, Path("/usr/share/java").glob("netty-*.jar"))])
    finished = subprocess.run(["/usr/bin/java", *servers.SHORT_LIVED_JAVA, "-cp", classpath,
                               *(f"-Dzookeeper.{k}={v}" for k, v in flags.items()),
                               "org.apache.zookeeper.ZooKeeperMain", "-server", f"{zkwire.HOST}:{tls.port}",
                               "create", "/cli", "value"],
                              text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=180)
    assert finished.returncode == 0 and "Created /cli" in finished.stdout, finished.stdout


def test_half_handshakes(tls):
    """strangers that announce a long hello and hang up leave no memory behind"""
    def hang_up(count):
        for _ in range(count // 25):
            strangers = [socket.create_connection((zkwire.HOST, tls.port), zkwire.DEADLINE) for _ in range(25)]
            for stranger in strangers:
                stranger.sendall(bytes.fromhex("160301000401020144"))
            # TLS would not see the hello of a stranger that has hung up already.
            time.sleep(0.1)
            for stranger in strangers:
                with stranger:
                    stranger.shutdown(socket.SHUT_WR)
                    while stranger.recv(100):
                        pass

    hang_up(50)
    before = tls.server.resident_mib("VmHWM")
    hang_up(1000)
    grown = tls.server.resident_mib("VmHWM") - before
    # Without a release, each would keep 200 KiB until the garbage collector finds it.
    assert grown < 25, f"{grown} MiB"
    return f"{grown} MiB more"


def test_no_download(tls):
    """the ports for clients, silos and Orleans clients fetch nothing from a URL in a stranger's certificate"""
    with socket.create_server((zkwire.HOST, 0)) as bait:
        url = f"http://{zkwire.HOST}:{bait.getsockname()[1]}/issuer"
        tls.folder.issue("lure", "/CN=lure", "theirs", f"authorityInfoAccess=caIssuers;URI:{url}")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.load_cert_chain(tls.folder.file("lure.pem"), tls.folder.file("lure.key"))
        for port in (tls.port, *tls.orleans_ports):
            with socket.create_connection((zkwire.HOST, port), zkwire.DEADLINE) as plain:
                with contextlib.suppress(ssl.SSLError, ConnectionError), context.wrap_socket(plain) as stranger:
                    assert not stranger.recv(1)
            assert not select.select([bait], [], [], 0)[0], f"port {port} has fetched {url}"


def test_intermediate(tls):
    """a client of an intermediate authority is served again when it offers to resume its TLS session"""
    folder = tls.folder
    folder.issue("team", "/CN=team", "ours", "basicConstraints=critical,CA:true")
    folder.issue("ann", "/CN=ann", "team")
    (folder.path / "chain.pem").write_text("".join((folder.path / f"{who}.pem").read_text() for who in ("ann", "team")))
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.load_cert_chain(folder.file("chain.pem"), folder.file("ann.key"))
    session = None
    for attempt in range(3):
        plain = socket.create_connection((zkwire.HOST, tls.port), zkwire.DEADLINE)
        with context.wrap_socket(plain, session=session) as client:
            client.sendall(zkwire.connect_request())
            assert client.recv(100), f"connection {attempt} was closed"
            session = client.session


def test_long_handshake(tls):
    """the ports for clients, silos and Orleans clients end a handshake that is too long"""
    # Four records of 16 KiB. The first one announces a hello of 128 KiB, so OpenSSL would wait for more.
    records = 4 * (bytes.fromhex("160301400001020000") + bytes(16 * 1024 - 4))
    for port in (tls.port, *tls.orleans_ports):
        with socket.create_connection((zkwire.HOST, port), zkwire.DEADLINE) as stranger:
            with contextlib.suppress(ConnectionError):
                stranger.sendall(records)
                while stranger.recv(100):
                    pass
    # Orleans' ports end it by their time-out. The port for clients does not wait for that.
    suite.eventually(lambda: "handshake is too long" in tls.server.log.read_text(), "the reason in the log")


def main():
    logging.getLogger("kazoo").addHandler(logging.NullHandler())
    options = suite.arguments(__doc__).parse_args()
    report = suite.Report("tls")
    tests = [test_kazoo, test_kazoo_large, test_stranger, test_unified, test_openssl, test_log, test_java,
             test_no_download, test_half_handshakes, test_long_handshake]
    if options.server != "coord":
        for test in tests:
            report.add("SKIP", test.__doc__, "our settings")
        sys.exit(report.finish())
    path = Path(tempfile.mkdtemp(prefix="interop-tls-"))
    try:
        folder, port = Folder(path), servers.free_port()
        settings = {"Port": port, "OnClientPort": "true", "Certificate": folder.file("server.pem"),
                    "Key": folder.file("server.key"), "Authorities": folder.file("ours.pem")}
        extra = options.set + [f"Coord:ClientTls:{name}={value}" for name, value in settings.items()]
        orleans_ports = servers.free_port(), servers.free_port()
        extra += [f"Coord:SiloPort={orleans_ports[0]}", f"Coord:GrainClientPort={orleans_ports[1]}",
                  f"Coord:PeerTls:CertificateFile={folder.file('server.pem')}",
                  f"Coord:PeerTls:KeyFile={folder.file('server.key')}",
                  f"Coord:PeerTls:CaFile={folder.file('ours.pem')}"]
        # Each of malloc's arenas keeps its own peak of about 5 MiB. Many of them would look like a leak.
        os.environ["MALLOC_ARENA_MAX"] = "2"
        with servers.Server("coord", extra) as server:
            suite.run_tests(report, options.match, tests, Tls(server, port, orleans_ports, folder))
    finally:
        shutil.rmtree(path)
    sys.exit(report.finish())


if __name__ == "__main__":
    main()
