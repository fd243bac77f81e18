# SPDX-License-Identifier: Apache-2.0
"""HTTP on every member: keys, backups, changes, health, metrics, and the dashboard in a real browser.

curl writes through one member and reads through another; what is malformed, too large or foreign does nothing.
Prometheus' own parser reads the metrics, each of which docs/reference/metrics.md describes. A member is added, made the leader and
removed with the page. Then that is looked at while the leader is killed, the one that served it: it goes on through the
others, and says within a second who leads.
"""

# [test]
# topic = "http"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 40
# timed = true
# settings = ["io-threads", "cold", "sharded"]

import json
import re
import shutil
import socket
import statistics
import subprocess
from concurrent.futures import ThreadPoolExecutor

import _harness  # noqa: F401
import environment

import wire
from cluster import binary, expect, free_ports, wait_until
from curl import curl
from dashboard_failover import take_over, wait_healthy
from proxied import IS_SHARDED, any_cluster
from script import run, say, spread

from playwright.sync_api import expect as playwright_expect, sync_playwright
from prometheus_client.parser import text_string_to_metric_families


def check_keys(cluster):
    one, two, three = cluster.members
    expect(curl(one, "/v1/kv/greeting", "-X", "PUT", "-d", "hello") == (204, b""), "PUT failed")
    expect(curl(two, "/v1/kv/greeting") == (200, b"hello"), "another member has another value")
    with wire.Wire(three.client_port) as connection:
        expect(connection.call("GET", "greeting") == b"hello", "Redis clients see another value")
    expect(curl(two, "/v1/kv/greeting?nx", "-X", "PUT", "-d", "x")[0] == 409, "nx replaced a value")
    large = bytes(range(256)) * (20 << 12)
    expect(curl(three, "/v1/kv/large", "-T", "-", "-H", f"Content-Length: {len(large)}",
                "-H", "Transfer-Encoding:", data=large)[0] == 204, "20 MiB were refused")
    expect(curl(one, "/v1/kv/large") == (200, large), "20 MiB came back changed")
    expect(curl(one, "/v1/kv/large", "-X", "DELETE")[0] == 204, "DELETE failed")
    expect(curl(two, "/v1/kv/large")[0] == 404, "a deleted key is there")
    for number in range(3):
        curl(one, f"/v1/kv/list%2F{number}", "-X", "PUT", "-d", "1")
    found, after = [], "0"
    while after is not None:
        status, body = curl(two, f"/v1/kv?prefix=list/&limit=2&after={after}")
        expect(status == 200, f"listing was answered {status} {body}")
        page = json.loads(body)
        found, after = found + [key["key"] for key in page["keys"]], page["next"]
    expect(sorted(found) == ["list/0", "list/1", "list/2"], f"the list of keys is {found}")
    say("keys: set, read and listed through any member; 20 MiB there and back")


def revision(member, path):
    """By which the state of a key is told from all others."""
    status, head = curl(member, path, "-I")
    expect(status == 200, f"HEAD {path} was answered {status}")
    return re.search(rb"(?i)^x-kv-revision: (\d+)", head, re.MULTILINE)[1].decode()


def check_conditions(cluster):
    """Who has not seen the latest state of a key can't change it; a repeat under one name changes nothing."""
    path = "/v1/kv/counter"
    curl(cluster.members[0], path, "-X", "PUT", "-d", "0")

    def count(member):
        done = 0
        while done < 20:
            # The revision first: a value that came later has another one, and the change is refused.
            seen = revision(member, path)
            value = int(curl(member, path)[1])
            status, body = curl(member, f"{path}?if-revision={seen}", "-X", "PUT", "-d", str(value + 1))
            expect(status in (204, 409), f"a conditional PUT was answered {status} {body}")
            done += status == 204

    with ThreadPoolExecutor() as pool:
        list(pool.map(count, cluster.members))
    expect(curl(cluster.members[0], path)[1] == b"60", "an increment was lost or made on an old value")

    name = ("-X", "PUT", "-H", "Idempotency-Key: web.py", "-d", "first")
    expect(curl(cluster.members[0], path, *name)[0] == 204, "a named PUT failed")
    curl(cluster.members[1], path, "-X", "PUT", "-d", "second")
    expect(curl(cluster.members[2], path, *name)[0] == 204, "the repeat of a PUT was refused")
    expect(curl(cluster.members[0], path)[1] == b"second", "the repeat of a PUT was carried out")
    say("conditions: 60 increments on three members by revision, none lost; a repeated PUT is done once")


def check_backup(cluster):
    """A backup by HTTP is the one that kvcli takes."""
    files = [cluster.folder / name for name in ("by-kvcli.kvd", "by-http.kvd")]
    member = cluster.members[1]

    def kvcli(*words):
        done = subprocess.run(
            [binary("kvcli"), "--endpoints", f"127.0.0.1:{member.client_port}", *words],
            capture_output=True, text=True, timeout=30)
        expect(done.returncode == 0, f"kvcli {words} ended with {done.returncode}: {done.stderr}")

    kvcli("snapshot", "save", str(files[0]))
    expect(curl(member, "/v1/snapshot", "-o", str(files[1]))[0] == 200, "there is no backup by HTTP")
    expect(files[0].read_bytes() == files[1].read_bytes(), "kvcli and HTTP give different backups of one state")
    curl(member, "/v1/kv/since", "-X", "PUT", "-d", "the backup")
    expect(curl(member, "/v1/snapshot", "-o", str(files[1]))[0] == 200, "there is no second backup by HTTP")
    expect(files[0].read_bytes() != files[1].read_bytes(), "a backup lacks what was written before it")
    kvcli("snapshot", "status", str(files[1]))
    say(f"backup: {files[1].stat().st_size:,} bytes, the same as kvcli's")


def check_socket(cluster):
    """Who sends what are no WebSocket frames is told so."""
    with socket.create_connection(("127.0.0.1", cluster.members[0].http_port), 5) as connection:
        connection.sendall(
            b"GET /v1/events HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
            b"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n")
        connection.sendall(b"\x81\x05Hello")
        answer = b""
        while part := connection.recv(65536):
            answer += part
    expect(b"s3pPLMBiTxaQ9kYGzzhZRbK+xOo=" in answer, f"the handshake was answered {answer[:200]}")
    expect(answer.endswith(b"\x88\x02\x03\xea"), f"an unmasked frame was answered {answer[-20:]}")


def exchange(member, text):
    """The first line that a member answers, and whether it hangs up."""
    with socket.create_connection(("127.0.0.1", member.http_port), 5) as connection:
        connection.sendall(text)
        connection.shutdown(socket.SHUT_WR)
        answer = b""
        while part := connection.recv(65536):
            answer += part
    return answer.split(b"\r\n")[0].decode()


def check_strangers(cluster):
    member = cluster.members[0]
    head = b"PUT /v1/kv/stranger HTTP/1.1\r\nHost: localhost\r\n"
    for request, status in [
            (b"GET / HTTP/1.1\r\n\r\n", 400), (b"\x16\x03\x01\x02\x00", 400), (b"BREW / HTTP/1.1\r\n", 501),
            (head + b"Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", 400),
            (head + b"Content-Length: 99999999999\r\n\r\n", 413), (b"GET /" + b"a" * 9000, 414),
            (head + b"X: " + b"a" * 20000, 431), (head + b"Transfer-Encoding: gzip\r\n\r\n", 501),
            (b"PUT /v1/kv/stranger HTTP/1.1\r\nHost: evil.example\r\nContent-Length: 1\r\n\r\n1", 421),
            (head + b"Origin: http://evil.example\r\nContent-Length: 1\r\n\r\n1", 403),
            (b"GET /../../etc/passwd HTTP/1.1\r\nHost: localhost\r\n\r\n", 404)]:
        line = exchange(member, request)
        expect(f" {status} " in line, f"{request[:60]} was answered {line}, not {status}")
    expect(curl(member, "/v1/kv/stranger")[0] == 404, "a refused request has set a key")
    say("strangers: refused with the right status, and nothing changed")


def check_metrics(cluster):
    documented = set(re.findall(
        r"^\| `([a-z0-9_]+)", (environment.REPOSITORY / "docs/reference/metrics.md").read_text()
        .partition("\n## Regions" if IS_SHARDED else "\n## Sharding")[0], re.MULTILINE))
    told = set()
    for member in cluster.members:
        status, body = curl(member, "/metrics")
        expect(status == 200, f"/metrics was answered {status}")
        for family in text_string_to_metric_families(body.decode()):
            expect(family.documentation and family.samples, f"{family.name} says nothing")
            counter = family.type == "counter"
            told.add(family.name + "_total" if counter else family.name)
    expect(told == documented, f"docs/reference/metrics.md and /metrics differ in {sorted(told ^ documented)}")
    say(f"metrics: {len(told)} families, all documented")


def check_health(cluster):
    """A member is ready as long as a majority is there, and alive in any case."""
    last = cluster.members[2]
    expect(curl(last, "/readyz")[0] == 200, "a member of a whole cluster is not ready")
    for member in cluster.members[:2]:
        member.pause()
    status, text = curl(last, "/readyz?verbose")
    expect(status == 503 and b"[-]read failed" in text, f"alone it says {status} {text}")
    expect(curl(last, "/livez") == (200, b"ok\n"), "alone it says that it doesn't live")
    for member in cluster.members[:2]:
        member.resume()
    wait_until("ready again", lambda: all(curl(member, "/readyz")[0] == 200 for member in cluster.members), 10)
    # Those who wake may elect another leader: what follows is to find one that all agree on.
    cluster.wait_equal()
    say("health: not ready without a majority, alive all the while")


def check_changes(cluster, context):
    """A browser's own WebSocket hears at one member of what is written at another."""
    page = context.new_page()
    page.goto(f"http://127.0.0.1:{cluster.members[0].http_port}/livez")
    page.evaluate("""() => {
        window.heard = []
        window.socket = new WebSocket(`ws://${location.host}/v1/events?prefix=ws:&since=NOW`)
        socket.onmessage = message => heard.push(JSON.parse(message.data))
        socket.onclose = event => heard.push(event.code)
        return new Promise(resolve => { socket.onopen = () => resolve() })
    }""")
    with wire.Wire(cluster.members[1].client_port) as connection:
        connection.call("SET", "ws:1", "ä" * 1000)
        connection.call("DEL", "ws:1")
    page.wait_for_function("heard.length === 3")
    page.evaluate("socket.close(1000)")
    page.wait_for_function("heard.length === 4")
    ready, *heard = page.evaluate("heard")
    expect(ready["event"] == "ready" and ready["revision"], f"heard first {ready}")
    expect([heard[0]["event"], heard[0]["value"]] == ["set", "ä" * 1000], f"heard {heard[0]}")
    expect([heard[1]["event"], heard[1]["key"], heard[2]] == ["deleted", "ws:1", 1000], f"heard {heard[1:]}")
    page.close()
    say("changes: a browser hears of them over its WebSocket")


def check_members(cluster, page):
    """A member is added, leads and goes, all with the page."""
    page.get_by_role("button", name="Add a member").click()
    newcomer = cluster.newcomer(*free_ports(2))
    expect("--join" in page.locator("#confirm-command").inner_text(), "the page does not say how to add a member")
    newcomer.start()
    page.get_by_text(f"Member {newcomer.id} has joined").wait_for()
    page.get_by_role("button", name="Close").click()
    page.get_by_role("button", name=f"Transfer leadership: member {newcomer.id}").click(timeout=20_000)
    page.get_by_role("button", name=f"Transfer to member {newcomer.id}").click()
    page.get_by_role("heading", name=f"Member {newcomer.id} is the leader").wait_for()
    page.get_by_role("button", name=f"Remove: member {newcomer.id}").click()
    page.get_by_text("The cluster will have 3 voters and tolerate 1 failure.").wait_for()
    page.get_by_role("button", name=f"Remove member {newcomer.id}").click()
    expect(newcomer.wait(20) == 0, "the removed member did not end by itself")
    page.locator("#members-table tbody tr").nth(3).wait_for(state="detached")
    cluster.members.remove(newcomer)
    say("members: one added, made the leader and removed with the page")


def check_odd_keys(cluster, page):
    """Names and values are shown as text, and what is no string does not get the value of the key before."""
    key = "seen:<img src=x onerror=console.log(1)>"
    with cluster.leader().connect() as connection:
        connection.call("SET", key, key)
        connection.call("HSET", "seen:hash", "field", 1)
        connection.call("EXPIRE", "seen:hash", 999)
        keys = connection.call("DBSIZE")
        connection.call("SELECT", 1)
        connection.call("SET", "elsewhere", 1)
    for name, value in [(key, key), ("seen:hash", "")]:
        page.locator("#change-list").get_by_role("button", name=name).first.click()
        playwright_expect(page.get_by_label("Value", exact=True)).to_have_value(value)
    playwright_expect(page.get_by_label("TTL in seconds")).to_have_value(re.compile(r"^9\d\d$"))
    playwright_expect(page.locator("#key-count")).to_have_text(f"{keys} in database 0, 1 in others")
    expect(page.locator("img").count() == 0, "a key has become part of the page")


def check_one_port(cluster, context):
    """Behind a forwarded port the page reaches a follower alone: that is no outage."""
    home = f"http://127.0.0.1:{cluster.followers()[0].http_port}/"
    page = context.new_page()
    page.route(lambda url: not url.startswith(home), lambda route: route.abort())
    page.goto(home)
    page.get_by_role("heading", name=re.compile(r"Member \d is the leader")).wait_for()
    page.locator("#key-list").get_by_role("button", name="greeting").wait_for()
    page.close()


def check_stranger_at_address(cluster, context):
    """Who has lost its disk answers at its old address before it knows any member: the page goes on."""
    page = context.new_page()
    errors = []
    page.on("pageerror", lambda error: errors.append(str(error)))
    page.goto(f"http://127.0.0.1:{cluster.leader().http_port}/")
    page.get_by_text("All members are up to date.").wait_for()
    page.get_by_text("unreachable from here").first.wait_for(state="detached")
    page.route(f"http://127.0.0.1:{cluster.followers()[0].http_port}/v1/cluster", lambda route: route.fulfill(
        json={"id": 99, "members": []}, headers={"Access-Control-Allow-Origin": "*"}))
    page.get_by_text("unreachable from here").wait_for()
    expect(not errors, f"the page has failed: {errors}")
    page.close()


def check_looks(page, pictures, state):
    for width in (360, 1024, 1920):
        for scheme in ("dark", "light"):
            page.set_viewport_size({"width": width, "height": 1080})
            page.emulate_media(color_scheme=scheme)
            overflow = page.evaluate("document.documentElement.scrollWidth - innerWidth")
            expect(overflow <= 0, f"at {width}, {scheme}, the page is {overflow} pixels too wide")
            if pictures:
                page.screenshot(path=f"{pictures}/{state}-{width}-{scheme}.png", full_page=True)


def check_page(cluster, pictures):
    environment.require_tools("chromium", "redis-cli")
    playwright_expect.set_options(timeout=30_000)
    complaints = []
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(
            executable_path=shutil.which("chromium"), args=["--no-sandbox", "--disable-gpu"])
        page = browser.new_context().new_page()
        page.on("console", lambda message: complaints.append(message.text))
        page.on("pageerror", lambda error: complaints.append(str(error)))
        leader = cluster.leader()
        with page.expect_response("**/v1/events?*"):
            page.goto(f"http://127.0.0.1:{leader.http_port}/")
        wait_healthy(page, leader)
        subprocess.run(["redis-cli", "-p", str(leader.client_port), "set", "seen:in:a:browser", "by Redis"],
                       capture_output=True, check=True)
        page.locator("#change-list").get_by_role("button", name="seen:in:a:browser").wait_for()
        with page.expect_response("**/v1/events?*"):
            page.get_by_label("Prefix").fill("seen:")
        page.locator("#key-list").get_by_role("button", name="seen:in:a:browser").click()
        # Not by a function that is polled: the page lets nobody evaluate text.
        playwright_expect(page.get_by_label("Value", exact=True)).to_have_value("by Redis")
        page.get_by_label("Value", exact=True).fill("by the page")
        page.get_by_role("button", name="Save").click()
        page.get_by_text("Saved to disk on a majority of the members.").wait_for()
        expect(curl(leader, "/v1/kv/seen%3Ain%3Aa%3Abrowser")[1] == b"by the page", "nothing was saved")
        # Later there are requests that are refused, and members that are gone.
        expect(not complaints, f"the browser complains: {complaints}")
        with wire.Wire(leader.client_port) as connection:
            connection.call("SET", "seen:in:a:browser", "by Redis again")
        page.get_by_label("Value", exact=True).fill("by who has not seen that")
        page.get_by_role("button", name="Save").click()
        page.get_by_text("The key has changed since you opened it.").wait_for()
        page.get_by_role("button", name="Save").click()
        page.get_by_text("Saved to disk on a majority of the members.").wait_for()
        check_changes(cluster, page.context)
        check_members(cluster, page)
        check_one_port(cluster, page.context)
        check_stranger_at_address(cluster, page.context)
        check_looks(page, pictures, "healthy")
        # The one that has served the page dies.
        earlier = len(complaints)
        times = [take_over(cluster, page, leader) for _ in range(5)]
        # A restarted member refuses the page's status requests until it has learned the other members' addresses.
        too_early = r"Access to fetch at '[^']*/v1/cluster' .* CORS policy|Failed to load resource: net::ERR_FAILED"
        complaints[earlier:] = [text for text in complaints[earlier:] if not re.match(too_early, text)]
        expect(statistics.median(times) <= 1, f"the page tells of another leader after {spread(times)}")
        page.get_by_label("Value", exact=True).fill("by the page alone")
        page.get_by_role("button", name="Save").click()
        page.get_by_text("Saved to disk on a majority of the members.").wait_for()
        check_odd_keys(cluster, page)
        check_looks(page, pictures, "away")
        # No page can keep the browser from noting a conflict, or a member that stops, starts or is dead.
        unavoidable = r"Failed to load resource: (net::ERR_(CONNECTION_|EMPTY_RESPONSE|SOCKET_)|.* status of (409|503))"
        complaints = [text for text in complaints if not re.match(unavoidable, text)]
        expect(not complaints, f"the browser complains: {complaints}")
        browser.close()
    say(f"dashboard: a key from Redis edited; its member killed, another leads, told after {spread(times)}")


def body(options):
    environment.require_tools("curl")
    with any_cluster() as cluster:
        for member, port in zip(cluster.members, free_ports(len(cluster.members))):
            member.http_port = port
        cluster.start()
        check_keys(cluster)
        check_conditions(cluster)
        # A sharded cluster has no backup by HTTP.
        if not IS_SHARDED:
            check_backup(cluster)
        check_socket(cluster)
        check_strangers(cluster)
        check_metrics(cluster)
        check_health(cluster)
        # The page of a sharded cluster shows groups instead of one leader: see sharded_dashboard.py.
        if not options.no_page and not IS_SHARDED:
            check_page(cluster, options.pictures)


def options(parser):
    parser.add_argument("--no-page", action="store_true", help="leave the browser out")
    parser.add_argument("--pictures", metavar="FOLDER", help="where to put pictures of the page")


if __name__ == "__main__":
    run(__doc__, body, options, limit=300)
