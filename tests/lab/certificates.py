"""Certificates from openssl."""

import subprocess

BOB = "CN=bob,OU=teams,O=Example\\, Inc."


class Folder:
    """An authority, and certificates of it and of a stranger."""

    def __init__(self, path):
        self.path = path
        self._authority("ours")
        self._authority("theirs")
        self.issue("server", "/CN=localhost", "ours")
        self.issue("bob", "/O=Example, Inc./OU=teams/CN=bob", "ours")
        self.issue("eve", "/CN=eve", "theirs")

    def file(self, name):
        return str(self.path / name)

    def issue(self, name, subject, authority, extensions="", bits=2048):
        (self.path / f"{name}.ext").write_text(extensions)
        self._openssl("req", "-newkey", f"rsa:{bits}", "-nodes", "-subj", subject,
                      "-keyout", f"{name}.key", "-out", f"{name}.csr")
        self._openssl("x509", "-req", "-in", f"{name}.csr", "-CA", f"{authority}.pem", "-CAkey", f"{authority}.key",
                      "-CAcreateserial", "-days", "2", "-extfile", f"{name}.ext", "-out", f"{name}.pem")
        self._openssl("pkcs12", "-export", "-in", f"{name}.pem", "-inkey", f"{name}.key", "-passout", "pass:secret",
                      "-out", f"{name}.p12")

    def _authority(self, name):
        self._openssl("req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", f"/CN={name}", "-days", "2",
                      "-keyout", f"{name}.key", "-out", f"{name}.pem")

    def _openssl(self, *arguments):
        subprocess.run(["openssl", *arguments], cwd=self.path, check=True, capture_output=True)


def for_members(folder):
    def openssl(*words):
        subprocess.run(["openssl", *words], cwd=folder, check=True, capture_output=True)
    openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2",
            "-subj", "/CN=ours", "-keyout", "ca.key", "-out", "ca.pem")
    openssl("req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
            "-subj", "/CN=member", "-keyout", "member.key", "-out", "member.csr")
    openssl("x509", "-req", "-in", "member.csr", "-CA", "ca.pem", "-CAkey", "ca.key", "-CAcreateserial", "-days", "1",
            "-out", "member.pem")
    return {"CertificateFile": folder / "member.pem", "KeyFile": folder / "member.key", "CaFile": folder / "ca.pem"}
