"""As much of S3 and STS as a backup needs, in memory and on loopback, with the rules of a real bucket."""

import base64
import contextlib
import hashlib
import re
import threading
import urllib.parse
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from xml.sax.saxutils import escape

from lab import zkwire

KEY = "interop"
ROLE = "arn:aws:iam::000000000000:role/backups"
ROLE_KEY, ROLE_TOKEN, WEB_TOKEN = "assumed", "session-token", "web-token"


class Bucket:
    """The bucket `backups`. It has Object Lock with a default retention, so each upload needs a checksum."""

    PAGE = 20

    def __init__(self, region="us-east-1", tls=None):
        self.region = region
        self.key = KEY  # ROLE_KEY admits only the role
        self.files = {}
        self.parts = {}
        self.listings = []  # the number of names in each page that was asked for
        self.fault = lambda key, offset: None  # "cut" or "stall" spoils a download half-way
        self.redirect = None  # status and address for every request
        self.answers = threading.Event()
        self.answers.set()
        self.ended = threading.Event()
        self._server = ThreadingHTTPServer((zkwire.HOST, 0), type("Bound", (Handler,), {"bucket": self}))
        self._server.daemon_threads = True
        if tls:
            self._server.socket = tls.wrap_socket(self._server.socket, server_side=True)
        self.address = f"{'https' if tls else 'http'}://{zkwire.HOST}:{self._server.server_port}"

    def __enter__(self):
        threading.Thread(target=self._server.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.answers.set()
        self.ended.set()
        self._server.shutdown()
        self._server.server_close()

    def environment(self):
        """Variables that keep Amazon's library here. As a proxy, the bucket refuses to reach any other host."""
        return {"AWS_EC2_METADATA_DISABLED": "true", "AWS_ENDPOINT_URL": self.address,
                "AWS_ENDPOINT_URL_STS": self.address, "https_proxy": self.address, "no_proxy": zkwire.HOST}

    def listed(self, query):
        after = query.get("continuation-token") or query.get("start-after", "")
        keys = sorted(key for key in list(self.files) if key.startswith(query["prefix"]) and key > after)
        page, more = keys[:self.PAGE], len(keys) > self.PAGE
        self.listings.append(len(page))
        return ("<ListBucketResult>" + "".join(f"<Contents><Key>{escape(key)}</Key></Contents>" for key in page)
                + f"<IsTruncated>{str(more).lower()}</IsTruncated>"
                + (f"<NextContinuationToken>{escape(page[-1])}</NextContinuationToken>" if more else "")
                + "</ListBucketResult>").encode()


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    bucket = None

    def log_message(self, *_):
        pass

    def handle(self):
        with contextlib.suppress(OSError):  # who asked has not waited
            super().handle()

    def serve(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        url = urllib.parse.urlsplit(self.path)
        key = urllib.parse.unquote(url.path).removeprefix("/backups/")
        query = dict(urllib.parse.parse_qsl(url.query, keep_blank_values=True))
        self.bucket.answers.wait()
        if self.command == "POST" and url.path == "/":
            self.assume_role(dict(urllib.parse.parse_qsl(body.decode())))
        elif self.bucket.redirect:
            status, address = self.bucket.redirect
            self.refuse(status, "Redirect", {"Location": address + self.path} if address else {})
        elif self.is_allowed():
            getattr(self, self.command.lower())(key, query, body)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = serve

    def signer(self):
        found = re.search(r"AWS4-HMAC-SHA256 Credential=([^/]+)/\d+/([^/]+)/", self.headers.get("Authorization", ""))
        return found.groups() if found else (None, None)

    def is_allowed(self):
        key, region = self.signer()
        if key != self.bucket.key or (key == ROLE_KEY and self.headers.get("X-Amz-Security-Token") != ROLE_TOKEN):
            return self.refuse(403, "AccessDenied")
        return region == self.bucket.region or self.refuse(400, "AuthorizationHeaderMalformed")

    def assume_role(self, form):
        action = form["Action"]
        proven = form.get("WebIdentityToken") == WEB_TOKEN if "WebIdentity" in action else self.signer()[0] == KEY
        if form["RoleArn"] != ROLE or not proven:
            return self.answer(403, b"<ErrorResponse><Error><Code>AccessDenied</Code><Message>Not authorized to assume "
                                    b"this role</Message></Error></ErrorResponse>")
        self.answer(200, f"<{action}Response><{action}Result><Credentials><AccessKeyId>{ROLE_KEY}</AccessKeyId>"
                         f"<SecretAccessKey>secret</SecretAccessKey><SessionToken>{ROLE_TOKEN}</SessionToken>"
                         f"<Expiration>2999-01-01T00:00:00Z</Expiration></Credentials></{action}Result>"
                         f"</{action}Response>".encode())

    def put(self, key, query, body):
        if self.headers.get("Content-MD5") != base64.b64encode(hashlib.md5(body).digest()).decode():
            return self.refuse(400, "BadDigest" if "Content-MD5" in self.headers else "InvalidRequest")
        if "partNumber" in query:
            self.bucket.parts[key][int(query["partNumber"])] = body
        else:
            self.bucket.files[key] = body
        self.answer(200, headers={"ETag": tag_of(body)})

    def post(self, key, query, _):
        if "uploads" in query:
            self.bucket.parts[key] = {}
            return self.answer(200, b"<InitiateMultipartUploadResult><UploadId>1</UploadId>"
                                    b"</InitiateMultipartUploadResult>")
        self.bucket.files[key] = b"".join(part for _, part in sorted(self.bucket.parts.pop(key).items()))
        self.answer(200, b"<CompleteMultipartUploadResult></CompleteMultipartUploadResult>")

    def get(self, key, query, _):
        if "list-type" in query:
            return self.answer(200, self.bucket.listed(query))
        whole = self.bucket.files.get(key)
        if whole is None:
            return self.refuse(404, "NoSuchKey")
        headers = {"ETag": tag_of(whole)}
        if self.headers.get("If-Match", headers["ETag"]) != headers["ETag"]:
            return self.refuse(412, "PreconditionFailed")
        offset = int(self.headers.get("Range", "bytes=0-")[len("bytes="):-1])
        if offset:
            headers["Content-Range"] = f"bytes {offset}-{len(whole) - 1}/{len(whole)}"
        fault = self.command == "GET" and self.bucket.fault(key, offset)
        self.answer(206 if offset else 200, whole[offset:], headers, share=0.5 if fault else 1)
        if fault == "stall":
            self.bucket.ended.wait()
        self.close_connection = bool(fault)

    head = get

    def delete(self, key, query, _):
        (self.bucket.parts if "uploadId" in query else self.bucket.files).pop(key, None)
        self.answer(204)

    def refuse(self, status, code, headers=None):
        self.answer(status, f"<Error><Code>{code}</Code><Message>{code}</Message></Error>".encode(), headers)

    def answer(self, status, body=b"", headers=None, share=1):
        self.send_response(status)
        for name, value in (headers or {}).items():
            self.send_header(name, value)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body[:int(len(body) * share)])


def tag_of(body):
    return f'"{hashlib.md5(body).hexdigest()}"'
