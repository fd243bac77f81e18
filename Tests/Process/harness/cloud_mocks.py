# SPDX-License-Identifier: Apache-2.0
"""Mocks of S3, STS, a container's credentials endpoint and an HTTP proxy, on loopback."""

import base64
import hashlib
import json
import re
import select
import socket
import ssl
import threading
import time
import uuid
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, unquote, urlsplit

Reply = tuple[int, bytes, dict[str, str]]


@dataclass
class Request:
    method: str
    path: str
    query: dict[str, str]
    headers: dict[str, str]
    body: bytes

    @property
    def key_id(self) -> str:
        return self.headers.get("authorization", "").partition("Credential=")[2].partition("/")[0]

    @property
    def creates_object(self) -> bool:
        return (self.method == "PUT" and not self.query) or (
            self.method == "POST" and "uploads" in self.query
        )

    @property
    def price(self) -> float:
        """The list price of S3 Standard, in dollars."""
        is_listing = "list-type" in self.query or "uploads" in self.query
        if self.method in ("PUT", "POST") or is_listing:
            return 0.005 / 1000
        return 0 if self.method == "DELETE" else 0.0004 / 1000


def document(name: str, contents: str, status: int = 200) -> Reply:
    return status, f"<{name}>{contents}</{name}>".encode(), {}


def error(status: int, code: str, message: str = "") -> Reply:
    return document("Error", f"<Code>{code}</Code><Message>{message}</Message>", status)


def checksum(algorithm: str, data: bytes) -> str:
    return base64.b64encode(hashlib.new(algorithm, data).digest()).decode()


class Server(ThreadingHTTPServer):
    daemon_threads = True
    request_queue_size = 128

    def __init__(
        self,
        handler: type[BaseHTTPRequestHandler],
        tls: ssl.SSLContext | None = None,
        host: str = "127.0.0.1",
    ):
        super().__init__((host, 0), handler)
        if tls:
            self.socket = tls.wrap_socket(
                self.socket, server_side=True, do_handshake_on_connect=False
            )
        self.url = f"http{'s' if tls else ''}://{host}:{self.server_port}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, *_: object) -> None:
        """Tests kill the clients."""

    def stop(self) -> None:
        self.shutdown()
        self.server_close()


class Cloud:
    """One bucket at /backups, STS at /, and container credentials at /credentials."""

    def __init__(self, tls: ssl.SSLContext | None = None, host: str = "127.0.0.1") -> None:
        self.objects: dict[str, bytes] = {}
        #: The requests to S3.
        self.requests: list[Request] = []
        #: Answers a request to S3 instead of the mock, unless it returns None.
        self.intercept: Callable[[Request], Reply | None] = lambda _: None
        #: The checksums that the bucket knows. Every upload needs one, as under Object Lock.
        self.algorithms = {"sha256", "md5"}
        self.capacity = 1 << 40
        #: The token that STS and the container's endpoint accept, and what they issue for it.
        self.token, self.lifetime, self.issues_keys = "first-token", 3600.0, True
        self.issued: dict[str, float] = {}
        self.expired_uses = 0
        self._uploads: dict[str, tuple[bool, dict[int, bytes]]] = {}
        self._lock = threading.Lock()
        answer = self._answer

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True

            def respond(self) -> None:
                url = urlsplit(self.path)
                query = dict(parse_qsl(url.query, keep_blank_values=True))
                fields = {name.lower(): value for name, value in self.headers.items()}
                sent = self.rfile.read(int(fields.get("content-length", 0)))
                request = Request(self.command, unquote(url.path), query, fields, sent)
                status, body, headers = answer(request)
                self.send_response_only(status)
                for name, value in (headers | {"content-length": str(len(body))}).items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(b"" if self.command == "HEAD" else body)

            do_GET = do_PUT = do_POST = do_DELETE = do_HEAD = respond

        self.server = Server(Handler, tls, host)

    @property
    def size(self) -> int:
        return sum(map(len, list(self.objects.values())))

    def _answer(self, request: Request) -> Reply:
        if not request.path.startswith("/backups"):
            return self._credentials(request)
        self.requests.append(request)
        if reply := self.intercept(request):
            return reply
        if request.key_id in self.issued:
            if request.headers.get("x-amz-security-token") != f"session/{request.key_id}":
                return error(400, "InvalidToken")
            if time.time() > self.issued[request.key_id]:
                self.expired_uses += 1
                return error(400, "ExpiredToken")
        with self._lock:
            key = request.path.removeprefix("/backups").lstrip("/")
            return self._object(key, request) if key else self._bucket(request)

    def _credentials(self, request: Request) -> Reply:
        form = dict(parse_qsl(request.body.decode()))
        is_sts = form.get("Action") == "AssumeRoleWithWebIdentity" and "RoleSessionName" in form
        token = form["WebIdentityToken"] if is_sts else request.headers.get("authorization")
        if not self.issues_keys:
            return 503, b"", {}
        if token != self.token:
            refusal = error(400, "InvalidIdentityToken", f"rejected {token}")[1].decode()
            return document("ErrorResponse", refusal, 400)
        key_id = f"{form['RoleArn'].rpartition('/')[2] if is_sts else 'container'}-{uuid.uuid4()}"
        self.issued[key_id] = time.time() + self.lifetime
        fields = {
            "AccessKeyId": key_id,
            "SecretAccessKey": "issued-secret",
            "SessionToken" if is_sts else "Token": f"session/{key_id}",
            "Expiration": datetime.fromtimestamp(self.issued[key_id], UTC).isoformat(),
        }
        if not is_sts:
            return 200, json.dumps(fields).encode(), {}
        text = "".join(f"<{name}>{value}</{name}>" for name, value in fields.items())
        result = document("AssumeRoleWithWebIdentityResult", f"<Credentials>{text}</Credentials>")
        return document("AssumeRoleWithWebIdentityResponse", result[1].decode())

    def _check_body(self, request: Request) -> Reply | None:
        headers = {"sha256": "x-amz-checksum-sha256", "md5": "content-md5"}
        for algorithm, header in headers.items():
            if header in request.headers:
                if algorithm not in self.algorithms:
                    return error(501, "NotImplemented", f"Header '{header}' not implemented")
                is_right = request.headers[header] == checksum(algorithm, request.body)
                return None if is_right else error(400, "BadDigest")
        return error(400, "InvalidRequest", "Content-MD5 OR x-amz-checksum- header is required")

    def _bucket(self, request: Request) -> Reply:
        if "delete" in request.query:
            if refusal := self._check_body(request):
                return refusal
            for key in re.findall("<Key>(.*?)</Key>", request.body.decode()):
                self.objects.pop(key, None)
            return document("DeleteResult", "")
        if "uploads" in request.query:
            return document("ListMultipartUploadsResult", "")
        prefix, entries = request.query["prefix"], {}
        start = request.query.get("continuation-token") or request.query.get("start-after", "")
        for key, value in self.objects.items():
            head, slash, _ = key.removeprefix(prefix).partition("/")
            is_folder = slash and "delimiter" in request.query
            name = f"{prefix}{head}/" if is_folder else key
            if key.startswith(prefix) and name > start:
                entries[name] = (
                    f"<CommonPrefixes><Prefix>{name}</Prefix></CommonPrefixes>"
                    if is_folder
                    else f"<Contents><Key>{name}</Key><Size>{len(value)}</Size></Contents>"
                )
        page = sorted(entries)[: int(request.query["max-keys"])]
        text = "".join(entries[name] for name in page)
        if len(page) < len(entries):
            text += f"<NextContinuationToken>{page[-1]}</NextContinuationToken>"
        truncated = str(len(page) < len(entries)).lower()
        return document("ListBucketResult", f"<IsTruncated>{truncated}</IsTruncated>{text}")

    def _object(self, key: str, request: Request) -> Reply:
        if request.method in ("GET", "HEAD"):
            return self._read(key, request)
        if request.method == "DELETE":
            if "uploadId" not in request.query:
                self.objects.pop(key, None)
            return 204, b"", {}
        if self.size + len(request.body) > self.capacity:
            return error(507, "XMinioStorageFull")
        if "uploads" in request.query:
            upload = str(uuid.uuid4())
            self._uploads[upload] = (
                request.headers.get("x-amz-checksum-algorithm") == "SHA256",
                {},
            )
            return document("InitiateMultipartUploadResult", f"<UploadId>{upload}</UploadId>")
        if request.method == "PUT" and (refusal := self._check_body(request)):
            return refusal
        body = request.body
        if "uploadId" in request.query:
            uses_sha256, parts = self._uploads[request.query["uploadId"]]
            if request.method == "PUT":
                if uses_sha256 != ("x-amz-checksum-sha256" in request.headers):
                    return error(400, "InvalidRequest", "the part has another algorithm")
                parts[int(request.query["partNumber"])] = body
                return 200, b"", {"etag": '"part"'}
            listed = re.findall("<ChecksumSHA256>(.*?)<", body.decode())
            if listed != [checksum("sha256", part) for part in parts.values() if uses_sha256]:
                return error(400, "InvalidPart")
            body = b"".join(parts.values())
        if key in self.objects:
            return error(412, "PreconditionFailed")
        self.objects[key] = body
        return 200, b"<CompleteMultipartUploadResult/>", {"etag": '"object"'}

    def _read(self, key: str, request: Request) -> Reply:
        if key not in self.objects:
            return error(404, "NoSuchKey")
        value = self.objects[key]
        first, last = map(int, re.findall(r"\d+", request.headers.get("range", "0-0")))
        if not (part := value[first : last + 1]):
            return error(416, "InvalidRange")
        return 206, part, {"content-range": f"bytes {first}-{first + len(part) - 1}/{len(value)}"}


class Proxy:
    """A forward proxy with a login. It connects only to one server."""

    def __init__(self, server: Server) -> None:
        #: The method and the target of each connection's first request.
        self.connections: list[tuple[str, str]] = []
        connections, authority = self.connections, urlsplit(server.url).netloc
        login = "Basic " + base64.b64encode(b"user:p@ss+word").decode()

        class Handler(BaseHTTPRequestHandler):
            rbufsize = 0

            def relay(self) -> None:
                if self.headers["proxy-authorization"] != login or authority not in self.path:
                    self.send_error(407)
                    return
                connections.append((self.command, self.path))
                with suppress(OSError), socket.create_connection(server.server_address) as upstream:
                    if self.command == "CONNECT":
                        self.wfile.write(b"HTTP/1.1 200 Connection established\r\n\r\n")
                    else:
                        fields = "".join(f"{n}: {v}\r\n" for n, v in self.headers.items())
                        upstream.sendall(f"{self.requestline}\r\n{fields}\r\n".encode())
                    while True:
                        source = select.select([self.request, upstream], [], [])[0][0]
                        if not (data := source.recv(1 << 16)):
                            return
                        (self.request if source is upstream else upstream).sendall(data)

            def log_message(self, *_: object) -> None:
                pass

            do_CONNECT = do_GET = do_PUT = do_POST = do_DELETE = relay

        self.server = Server(Handler)
        self.url = self.server.url.replace("//", "//user:p%40ss+word@")
