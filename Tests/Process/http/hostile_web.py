# SPDX-License-Identifier: Apache-2.0
"""Clients that mean harm by HTTP get the right status, and nothing else happens.

They send heads drop by drop, ask without taking an answer, take all connections, break frames and say wrong passwords. The
member's memory stays bounded, /livez is answered all the while, and no key is written.
"""

# [test]
# topic = "http"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 20
# cores = 0.5
# settings = ["io-threads", "sharded"]

import base64
import json
import re
import resource
import select
import socket
import urllib.request
from contextlib import ExitStack, suppress
from pathlib import Path

import _harness  # noqa: F401
from cluster import expect, free_ports, wait_until
from proxied import IS_SHARDED, any_cluster
from script import run, say

#: More than a member takes by HTTP.
CROWD = 1100
UPGRADE = ("Connection: Upgrade", "Upgrade: websocket", "Sec-WebSocket-Version: 13",
           "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==")


def request(line, *fields, value=""):
    lines = [f"{line} HTTP/1.1", "Host: localhost", f"Content-Length: {len(value)}", *fields, "", value]
    return "\r\n".join(lines).encode()


def send(member, data):
    connection = socket.create_connection(("127.0.0.1", member.http_port), 30)
    connection.sendall(data)
    return connection


def answer(member, data):
    with send(member, data) as connection, connection.makefile("rb") as reader:
        return reader.read()


def expect_statuses(member, data, *statuses):
    """Of requests on one connection, behind which the member says that it lives."""
    text = answer(member, data + request("GET /livez", "Connection: close"))
    told = [int(status) for status in re.findall(rb"HTTP/1\.1 (\d+) ", text)]
    expect(told == [*statuses, 200], f"{data[:150]} was answered {told[:10]}")


def peak_mebibytes(member):
    return int(re.search(r"VmHWM:\s+(\d+)", Path(f"/proc/{member.process.pid}/status").read_text())[1]) >> 10


def check_deaf(member):
    """The page needs no password, and is a hundred times as long as the request for it."""
    before = peak_mebibytes(member)
    with send(member, b"") as connection, suppress(TimeoutError):
        connection.settimeout(3)
        while peak_mebibytes(member) - before < 32:
            connection.sendall(request("GET /keys.js") * 1000)
    grown = peak_mebibytes(member) - before
    expect(grown < 32, f"a client that takes no answers costs {grown} MiB")
    expect_statuses(member, request("GET /keys.js") * 500, *[200] * 500)
    say(f"a client that asks without end and takes nothing costs {grown} MiB")


def check_listings(member):
    """With their escapes, keys are nine times as long: a page of four has 2.3 MB."""
    path = "/v1/kv?prefix=long:"
    # In a sharded cluster, a page has the keys of one group. This tag is in slot 0.
    tag = b"{06S}" if IS_SHARDED else b""
    keys = [b"long:%d" % number + tag + b"\1" * 65_000 for number in range(4)]
    with member.connect() as connection, ExitStack() as stack:
        for key in keys:
            connection.call("SET", key, 1)
        with urllib.request.urlopen(f"http://127.0.0.1:{member.http_port}{path}", timeout=30) as page:
            listed = sorted(key["key"].encode() for key in json.load(page)["keys"])
        before = peak_mebibytes(member)
        for deaf in [stack.enter_context(send(member, request(f"GET {path}"))) for _ in range(40)]:
            expect(deaf.recv(12) == b"HTTP/1.1 200", "a long listing is refused")
        grown = peak_mebibytes(member) - before
        connection.call("DEL", *keys)
    expect(listed == keys, f"{len(listed)} keys were listed, or not as they are")
    expect(grown < 64, f"40 long listings that are never taken cost {grown} MiB")
    say(f"40 long listings that are never taken cost {grown} MiB")


def check_slow(member):
    with ExitStack() as stack:
        for _ in range(CROWD):
            last = stack.enter_context(send(member, b"PUT /v1/kv/a HTTP/1.1\r\nX: " + b"a" * 7000))
        expect_statuses(member, b"")
        # Those who come together do not push each other out.
        member.pause()
        together = [stack.enter_context(send(member, request("GET /livez"))) for _ in range(5)]
        member.resume()
        expect(all(b" 200 " in one.recv(100) for one in together), "a newcomer had to go for the next")
        poll = select.poll()
        poll.register(last, select.POLLIN)
        wait_until("an end to a head that comes drop by drop", lambda: last.send(b"a") and poll.poll(700), 30, 0)
        expect(b" 408 " in last.recv(100), "who is too slow is not told so")
    say(f"{CROWD} heads without an end keep nobody out, and end with 408")


def check_watchers(member):
    with ExitStack() as stack:
        for _ in range(CROWD):
            stack.enter_context(send(member, request("GET /v1/events?since=NOW"))).recv(4096)
        expect_statuses(member, b"")
    wait_until("watchers that left are forgotten", lambda: member.info("clients", 10)["connected_clients"] == "1", 10)
    say(f"{CROWD} watchers keep nobody out")


def check_frames(member):
    mask = bytes(4)
    for frame, code in [
            (b"\xc1\x80" + mask, 1002), (b"\x83\x80" + mask, 1002), (b"\x80\x80" + mask, 1002),
            (b"\x09\x80" + mask, 1002), (b"\x81\x81" + mask + b"\xff", 1007),
            (b"\x82\xff\x7f" + b"\xff" * 7 + mask, 1009), (b"\x82\x80" + mask, 1003)]:
        text = answer(member, request("GET /v1/events?since=NOW", *UPGRADE) + frame)
        expect(text.endswith(b"\x88\x02" + code.to_bytes(2)), f"{frame} was answered {text[-4:]}, not {code}")


def check_refusals(member):
    expect_statuses(member, request("PUT /v1/kv/a", 'If-Match: "7"') + request("PUT /v1/kv/a?nx=false"), 400, 400)
    expect(b"\r\nAllow: GET, HEAD\r\n" in answer(member, request("POST /", "Connection: close")), "405 lacks Allow")
    foreign = request("GET /livez") + request("PUT /v1/kv/a").replace(b"localhost", b"evil.example")
    expect(b"HTTP/1.1 421" in answer(member, foreign), "a foreign name passes behind a known one")
    picture = request("GET /v1/snapshot", "Sec-Fetch-Site: cross-site", "Connection: close")
    expect(answer(member, picture).startswith(b"HTTP/1.1 403"), "a picture on another site has a backup made")


def check_passwords(member):
    wrong = "Authorization: Basic " + base64.b64encode(b"nobody:wrong").decode()
    with member.connect() as connection:
        # Who says none may write here; yet what is told to be refused must not be done.
        expect_statuses(member, request("PUT /v1/kv/a", wrong, value="1") * 2, 401, 401)
        expect_statuses(member, request("GET /v1/events", wrong), 401)
        expect(connection.call("DBSIZE") == 0, "a refused request has set a key")
        connection.call("ACL", "SETUSER", "default", ">right")
    expect_statuses(member, request("GET /v1/events"), 401)
    expect_statuses(member, request("PUT /v1/kv/a", "Authorization: Bearer right", value="x" * (1 << 20)), 204)


def body(_):
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with any_cluster(1) as cluster:
        member, = cluster.members
        member.http_port, = free_ports(1)
        cluster.start()
        for check in (check_deaf, check_listings, check_slow, check_watchers, check_frames, check_refusals,
                      check_passwords):
            check(member)
        peak = peak_mebibytes(member)
        expect(peak < 256, f"the member has taken {peak} MiB")
    say(f"broken frames, unknown conditions and wrong passwords did nothing; {peak} MiB at most")


if __name__ == "__main__":
    run(__doc__, body, limit=200)
