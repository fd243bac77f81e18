# SPDX-License-Identifier: Apache-2.0
"""curl and Python's http.client use the less common parts of HTTP/1.1 and HTTP/1.0."""

# [test]
# topic = "http"
# tier = "change"
# needs = ["binaries"]
# seconds = 5
# cores = 0.5
# settings = ["io-threads", "cold", "sharded"]

import json
import subprocess
import time
from contextlib import closing
from email.utils import parsedate_to_datetime
from http.client import HTTPConnection

import _harness  # noqa: F401
import environment
from cluster import expect, free_ports
from proxied import any_cluster
from script import run

environment.require_tools("curl")
LONG_KEY = "k" * 40_000


def curl(*arguments):
    command = ["curl", "-sSf", "--noproxy", "*", "--max-time", "30", *arguments]
    return subprocess.run(command, stdout=subprocess.PIPE, check=True).stdout


def check_curl(base):
    url = f"{base}/v1/kv/a"
    for options in (
        ["--http1.0", "-H", "Connection: keep-alive"],
        ["--http2"],
        ["--request-target", url],
    ):
        curl(*options, "-X", "PUT", "-d", options[0], url)
        expect(curl(*options, url, url).decode() == options[0] * 2, f"{options} lost a value")
    upload = ["-i", "-X", "PUT", "-d", "v", "-H", "Expect: 100-continue", url]
    chunked = curl(*upload, "-H", "Transfer-Encoding: chunked")
    expect(chunked.startswith(b"HTTP/1.1 100") and b" 204 " in chunked, "no 100 Continue")
    expect(curl("--http1.0", *upload).startswith(b"HTTP/1.1 204"), "HTTP/1.0 got 100 Continue")
    for options in (["--http1.0", "--raw"], []):
        listing = json.loads(curl(*options, f"{base}/v1/kv?prefix=k"))
        expect(listing["keys"][0]["key"] == LONG_KEY, f"{options} got a wrong listing")


def check_one_connection(connection):
    for method, path, headers, body, status in [
        ("PUT", "/v1/kv/a", {}, iter([b"a", b"b"]), 204),
        ("PUT", "/v1/kv/a", {"Content-Length": "1"}, b"a\r\n", 204),
        ("HEAD", "/v1/kv/a", {}, None, 200),
        ("HEAD", "/v1/kv", {}, None, 200),
        ("HEAD", "/missing", {}, None, 404),
        ("OPTIONS", "*", {}, None, 204),
        ("GET", "/v1/kv/a", {"If-None-Match": "*"}, None, 304),
        ("GET", "/metrics", {"If-Match": '"1"'}, None, 412),
        # The transaction fails because the TTL overflows.
        ("PUT", f"/v1/kv/b?if-revision=0&ttl={2**63 - 1}", {"Idempotency-Key": "1"}, b"", 400),
        ("GET", "/v1/kv/a", {"Range": "bytes=0-0"}, None, 200),
    ]:
        before = time.time()
        connection.request(method, path, body, headers)
        response = connection.getresponse()
        response.read()
        expect(response.status == status, f"{method} {path} returned {response.status}")
        expect(not response.will_close, f"{method} {path} closed the connection")
        date = parsedate_to_datetime(response.headers["Date"])
        expect(before - 60 < date.timestamp() <= time.time(), f"the date is {date}")


def body(_):
    with any_cluster(1) as cluster:
        member = cluster.members[0]
        member.http_port = free_ports(1)[0]
        cluster.start(60)
        with member.connect(30) as connection:
            connection.call("SET", LONG_KEY, 1)
        check_curl(f"http://127.0.0.1:{member.http_port}")
        with closing(HTTPConnection("127.0.0.1", member.http_port, timeout=30)) as connection:
            check_one_connection(connection)


if __name__ == "__main__":
    run(__doc__, body)
