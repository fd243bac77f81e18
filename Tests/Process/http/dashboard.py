# SPDX-License-Identifier: Apache-2.0
"""The dashboard shows and edits keys of every type, and its operator panels work, in Chromium.

The page talks to a follower. A Redis client on the leader prepares the data, makes competing
changes, and checks what the page has written.
"""

# [test]
# topic = "http"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 20
# settings = ["io-threads", "sharded"]

import re
import shutil
from pathlib import Path

import _harness  # noqa: F401
import environment
import tiering
import wire
from cluster import expect, free_ports, wait_until
from dashboard_page import SAVED, Dashboard, add_options
from playwright.sync_api import expect as see
from playwright.sync_api import sync_playwright
from proxied import any_cluster
from script import run, say

MARKUP = "<img src=x onerror=alert(1)>"
EVERY_BYTE = bytes(range(256))


def check_string(ui):
    ui.create("string", {"Value": "one"})
    expiry = ui.call("PEXPIRETIME", "string")
    ui.submit("Save", {"Value": "two"})
    ui.holds("GET string", b"two")
    ui.holds("PEXPIRETIME string", expiry)
    ui.press("Delete key", "Deleted string.")
    ui.holds("EXISTS string", 0)
    ui.press("Undo", "Restored string.")
    ui.holds("GET string", b"two")
    ui.create("string", {"Value": "three"}, "This key already exists.")
    ui.holds("GET string", b"two")


def check_hash(ui):
    ui.create("hash", {"Field": "a", "Value": "1"})
    see(ui.page.locator("#facts")).to_have_text(re.compile("Hash.*1 field.*expires in 15 min"))
    ui.submit("Add field", {"Field": "brief", "Value": "2", "Field TTL": "600"})
    see(ui.rows.filter(has_text="brief")).to_contain_text("10 min")
    expiry = ui.call("HPEXPIRETIME", "hash", "FIELDS", 1, "brief")
    ui.press("Edit", row="brief")
    ui.submit("Save", {"Value": "3"})
    ui.holds("HGET hash brief", b"3")
    ui.holds("HPEXPIRETIME hash FIELDS 1 brief", expiry)
    ui.press("Edit", row="brief")
    ui.submit("Save", {"Field TTL": ""})
    ui.holds("HTTL hash FIELDS 1 brief", [-1])
    ui.submit("Add field", {"Field": "a", "Value": "9"}, "The element already exists.")
    ui.press("Remove", "Removed the field.", row="brief")
    ui.holds("HGETALL hash", [b"a", b"1"])
    ui.submit("Set TTL", {"TTL in seconds": ""}, "Removed the TTL.")
    ui.holds("TTL hash", -1)
    ui.submit("Set TTL", {"TTL in seconds": "5000"}, "Set the TTL.")
    ui.holds("TTL hash", range(4900, 5001))


def check_other_types(ui):
    ui.create("list", {"Value": "middle"})
    ui.submit("Add element", {"Value": "last"})
    ui.input("Position").select_option("head")
    ui.submit("Add element", {"Value": "first"})
    ui.press("Edit", row="last")
    ui.submit("Save", {"Value": "end"})
    ui.press("Remove", "Removed the element.", row="middle")
    ui.holds("LRANGE list 0 -1", [b"first", b"end"])

    ui.create("set", {"Member": "red"})
    ui.press("Edit", row="red")
    ui.submit("Save", {"Member": "green"})
    ui.submit("Add member", {"Member": "blue"})
    ui.press("Remove", "Removed the member.", row="blue")
    ui.holds("SMEMBERS set", [b"green"])

    ui.create("zset", {"Member": "ann", "Score": "1.5"})
    ui.submit("Add member", {"Member": "bob", "Score": "x"}, "not a valid float")
    ui.submit("Add member", {"Score": "2"})
    ui.press("Edit", row="ann")
    ui.submit("Save", {"Score": "+inf"})
    ui.press("Remove", "Removed the member.", row="bob")
    ui.holds("ZRANGE zset 0 -1 WITHSCORES", [b"ann", b"inf"])

    ui.create("stream", {"Field": "old", "Value": "0"})
    ui.submit("Another field", {"Field": "a", "Value": "1"}, None)
    ui.submit("Another field", {"Field": "b", "Value": "2"}, None)
    ui.press("Add entry", SAVED)
    ui.input("Deliver").select_option("0")
    ui.submit("Create group", {"Group name": "workers"}, "Created the group.")
    ui.press("Remove", "Removed the entry.", row="old")
    entries = ui.call("XREADGROUP", "GROUP", "workers", "c", "STREAMS", "stream", ">")[0][1]
    expect([fields for _, fields in entries] == [[b"a", b"1", b"b", b"2"]], f"read {entries}")
    ui.press("Reload")
    see(ui.page.locator("#groups [data-name=Pending]")).to_have_text("1")
    ui.page.locator("#groups").get_by_role("button", name="Remove").click()
    see(ui.page.locator("#outcome")).to_have_text("Removed the group.")
    ui.holds("XINFO GROUPS stream", [])
    for key in ("list", "set", "zset", "stream"):
        ui.holds(f"TTL {key}", range(700, 901))
    ui.press("Delete key", "Deleted stream.")
    see(ui.page.locator("#key-count")).to_have_text("5 in database 3, 1 in others")
    see(ui.page.locator("#key-list button")).to_have_count(5)


def check_conflicts(ui):
    ui.open("hash")
    ui.press("Edit", row="a")
    ui.call("HSET", "hash", "other", "theirs")
    ui.submit("Save", {"Value": "mine"})
    ui.holds("HMGET hash a other", [b"mine", b"theirs"])
    ui.press("Edit", row="mine")
    ui.call("HSET", "hash", "a", "newer")
    ui.submit("Save", {"Value": "forced"}, "The key has changed since you opened it.")
    ui.holds("HGET hash a", b"newer")
    ui.press("Save", SAVED)
    ui.holds("HGET hash a", b"forced")
    ui.open("list")
    ui.call("LPUSH", "list", "pushed")
    ui.press("Remove", "nothing was removed", row="first")
    ui.press("Edit", row="first")
    ui.call("LPOP", "list")
    ui.submit("Save", {"Value": "misplaced"}, "nothing was saved")
    ui.holds("LRANGE list 0 -1", [b"first", b"end"])
    ui.open("string")
    ui.call("SET", "string", "newer")
    ui.submit("Set TTL", {"TTL in seconds": "77"}, "The key has changed since you opened it.")
    ui.press("Set TTL", "Set the TTL.")
    ui.submit("Save", {"Value": "unseen"}, "The key has changed since you opened it.")
    ui.holds("GET string", b"newer")


def check_bytes(ui):
    ui.select(4)
    ui.call("HSET", b"\xff\x00", EVERY_BYTE, EVERY_BYTE)
    ui.open(r"\xff\x00")
    ui.press("Edit", row="x01")
    ui.submit("Save", {"Value": ui.input("Value").input_value() + r"\xfe\\é"})
    ui.holds(["HGETALL", b"\xff\x00"], [EVERY_BYTE, EVERY_BYTE + b"\xfe\\" + "é".encode()])
    for key, value in [("..", b"a\r\nb"), ("", b"\\x41 + %41"), ("long", "é".encode() * 50_000)]:
        ui.call("SET", key, value)
        ui.open(key or "empty")
        ui.submit("Save", {"Value": ui.input("Value").input_value() + "!"})
        ui.holds(["GET", key], value + b"!")
    ui.call("RPUSH", "huge", EVERY_BYTE * 4096)
    ui.open("huge")
    ui.press("Edit", "too large to edit", row="1.0 MB")
    see(ui.page.locator("#save")).to_be_disabled()
    with ui.page.expect_download() as download:
        ui.press("Download")
    expect(Path(download.value.path()).read_bytes() == EVERY_BYTE * 4096, "the download differs")
    ui.call("RPUSH", "heavy", *["x" * 70_000] * 20)
    ui.open("heavy")
    see(ui.rows.filter(has_text="70 KB")).to_have_count(20)
    ui.call("XADD", "wide", "*", *["x" * 128] * 7000)
    ui.open("wide")
    see(ui.page.locator("#warnings")).to_contain_text("This page is too large to show")
    ui.call("XADD", MARKUP, "*", MARKUP, MARKUP)
    ui.call("XGROUP", "CREATE", MARKUP, MARKUP, 0)
    ui.open(MARKUP)
    see(ui.editor.get_by_text(MARKUP, exact=True)).to_have_count(3)


def check_pages(ui):
    ui.select(5)
    names = [f"e{number}" for number in range(600)]
    ui.call("HSET", "hash", *(word for name in names for word in (name, 1)))
    ui.call("SADD", "set", *names)
    ui.call("RPUSH", "list", *names[:100])
    ui.call("ZADD", "zset", *(word for name in names[:101] for word in (1, name)))
    for name in names[:100]:
        ui.call("XADD", "stream", "*", name, 1)
    for key, count in {"hash": 600, "set": 600, "list": 100, "zset": 101, "stream": 100}.items():
        ui.open(key)
        pages = [re.findall(r"\be\d+", ui.page.locator("#elements").inner_text())]
        while ui.page.locator("#next").is_enabled():
            ui.press("Next page")
            pages.append(re.findall(r"\be\d+", ui.page.locator("#elements").inner_text()))
        shown = [name for page in pages for name in page]
        expect(len(pages) > 1 and sorted(shown) == sorted(names[:count]), f"{key} shows {pages}")
        ui.press("Previous page")
        see(ui.rows).to_have_count(len(pages[-2]))


def check_largest(ui):
    for start in range(0, 1000, 500):
        ui.call("MSET", *(word for n in range(start, start + 500) for word in (f"small:{n}", n)))
    ui.call("SET", "largest", "x" * 500_000)
    panel, held = ui.page.locator("#largest"), []
    ui.page.route(re.compile(r"/v1/keys\?.*limit=200"), lambda route: held.append(route), times=1)
    panel.get_by_role("button", name="Scan").click()
    panel.get_by_role("button", name="Stop").click()
    held[0].continue_()
    see(panel).to_contain_text(re.compile(r"Stopped after 20\d keys of database 5"))
    panel.get_by_role("button", name="Continue").click()
    see(panel).to_contain_text("Scanned all 1,006 keys of database 5.")
    see(panel.locator("tbody tr")).to_have_count(20)
    panel.locator("tbody tr").first.get_by_role("button", name="largest").click()
    see(ui.page.locator("#facts")).to_contain_text("500,000 bytes")


def check_member_panels(ui, leader):
    slow, clients = ui.page.locator("#slow"), ui.page.locator("#clients")
    with leader.connect() as victim:
        victim.call("CLIENT", "SETNAME", "<b>victim</b>")
        victim.call("EVAL", f"for i = 1, 3000000 do end -- {MARKUP}", 0)
        slow.get_by_role("combobox").select_option(str(leader.id))
        slow.get_by_role("button").click()
        see(slow.locator("tr", has_text=MARKUP).first).to_contain_text("<b>victim</b>")
        clients.get_by_role("combobox").select_option(str(leader.id))
        clients.locator("tr", has_text="<b>victim</b>").get_by_role("button").click()
        see(clients).to_contain_text("Disconnected client")
        try:
            expect(False, f"the disconnected client got {victim.call('PING')}")
        except wire.Disconnected:
            ui.holds("PING", "PONG")


def check_search(ui, leader):
    panel = ui.page.locator("#indexes")
    panel.get_by_role("button", name="List indexes").click()
    see(panel).to_contain_text("There are no indexes")
    with leader.connect(timeout=30) as redis:
        redis.call("FT.CREATE", MARKUP, "ON", "JSON", "SCHEMA", "$.price", "AS", "price", "NUMERIC")
        for price in range(60):
            redis.call("JSON.SET", f"good:{price}", "$", f'{{"price":{price}}}')
    panel.get_by_role("button", name="List indexes").click()
    for query, outcome in {
        "": "Found 60 keys. The first 50 are shown.",
        "@price:[": "Cannot search.",
        "@price:[7 8]": "Found 2 keys.",
    }.items():
        panel.get_by_label("Query").fill(query)
        panel.get_by_role("button", name="Search").click()
        see(panel).to_contain_text(outcome)
    panel.get_by_role("button", name="good:7").click()
    see(ui.page.locator("#editor").get_by_label("Value")).to_have_value(re.compile('"price": ?7'))


def check_looks(ui, pictures):
    for key in ("hash", "stream"):
        ui.page.get_by_label("Prefix").fill(key)
        ui.open(key)
        for width in (360, 1280):
            ui.page.set_viewport_size({"width": width, "height": 1000})
            overflow = ui.page.evaluate("document.documentElement.scrollWidth - innerWidth")
            expect(overflow <= 0, f"at {width} pixels, the page is {overflow} pixels too wide")
            if pictures:
                ui.page.screenshot(path=f"{pictures}/{key}-{width}.png", full_page=True)


def check_cold_values(ui, member):
    """Only the member with a memory limit has a row, and it shows reads that went to disk."""
    rows = ui.page.locator("#resident-table tbody tr")
    see(rows).to_have_count(1)
    with member.connect(timeout=30) as redis:
        redis.call("SET", "cold", "x" * 100)

        # The row covers only the last 10 seconds.
        def shows_read():
            redis.call("GET", "cold")
            return re.search(r"Member 1.*\d %.*\d ms", rows.text_content())

        wait_until("a hit rate and a load latency", shows_read, 30, 0.1)
        redis.call("DEL", "cold")


def check_refusals(ui):
    ui.call("ACL", "SETUSER", "default", "-hpttl", "-hsetex", "-slowlog", "-client|kill")
    ui.page.get_by_label("Prefix").fill("hash")
    ui.open("hash")
    see(ui.page.locator("#warnings")).to_contain_text(re.compile("Cannot read field TTLs.*permis"))
    ui.rows.first.get_by_role("button", name="Edit").click()
    ui.settle()
    # The field may have a TTL, so the page does not fall back to HSET, which would remove it.
    ui.submit("Save", {"Value": "refused"}, "permissions to")
    ui.page.locator("#slow").get_by_role("button").click()
    see(ui.page.locator("#slow")).to_contain_text(re.compile("Cannot read the slow log.*permis"))
    ui.page.locator("#clients").get_by_role("button", name="Disconnect").first.click()
    see(ui.page.locator("#clients")).to_contain_text(re.compile("Cannot disconnect.*permis"))
    ui.call("ACL", "SETUSER", "default", "-scan")
    ui.page.get_by_label("Prefix").press("Enter")
    see(ui.page.locator("#no-keys")).to_contain_text(re.compile("Cannot list the keys.*permis"))


def body(options):
    environment.require_tools("chromium")
    see.set_options(timeout=30_000)
    with any_cluster() as cluster, sync_playwright() as playwright:
        for member, port in zip(cluster.members, free_ports(3), strict=True):
            member.http_port = port
        tiering.configure(cluster.members[0], 256 * tiering.MIB, cache=0)
        cluster.start()
        browser = playwright.chromium.launch(
            executable_path=shutil.which("chromium"), args=["--no-sandbox", "--disable-gpu"]
        )
        page, errors = browser.new_page(), []
        page.on("pageerror", lambda error: errors.append(str(error)))
        page.on("dialog", lambda dialog: dialog.accept())
        leader = cluster.leader()
        with leader.connect(timeout=30) as redis:
            redis.call("SET", "in database 0", 1)
            page.goto(f"http://127.0.0.1:{cluster.followers()[0].http_port}/")
            page.locator("#key-list").get_by_text("in database 0").wait_for()
            ui = Dashboard(page, redis)
            ui.select(3)
            for check in (check_string, check_hash, check_other_types):
                check(ui)
            check_cold_values(ui, cluster.members[0])
            say("editing: keys of six types were created, changed and deleted in database 3")
            check_conflicts(ui)
            say("conflicts: no change of another client was overwritten without a warning")
            check_bytes(ui)
            say("bytes: binary, empty, long and markup-like strings stayed intact")
            check_pages(ui)
            check_largest(ui)
            say("large data: pages show each element once; the scan stops and continues")
            check_member_panels(ui, leader)
            check_search(ui, leader)
            check_looks(ui, options.pictures)
            check_refusals(ui)
            say("operators: slow commands and clients are shown; refusals are explained")
        expect(page.locator("img, b").count() == 0, "a user's text has become markup")
        expect(not errors, f"the page has failed: {errors}")
        browser.close()


if __name__ == "__main__":
    run(__doc__, body, add_options, limit=400)
