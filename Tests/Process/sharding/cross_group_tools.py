# SPDX-License-Identifier: Apache-2.0
"""KVClient and kvcli work across groups, and the monitoring tools show an open transaction."""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 35

import json
import re
import shutil
import urllib.error
import urllib.parse
import urllib.request

import _harness  # noqa: F401
import environment
from cluster import expect, wait_until
from dashboard_page import add_options
from playwright.sync_api import expect as see
from playwright.sync_api import sync_playwright
from script import run
from sharded import TIMEOUT, Sharded, expect_equal, run_checks, with_http
from swift_checks import checks


def get(member, path):
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{member.http_port}{path}", None, 15) as it:
            return it.status, it.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def calls(cluster, _):
    """Commands, transactions, scripts, pops and pipelines use keys of three groups."""
    expect_equal(len({cluster.owner(key).id for key in "abc"}), 3, "the groups of a, b and c")
    expect("No transaction across groups" in cluster.kvcli("group", "status"), "not idle")
    with checks("groups", cluster):
        pass
    cluster.kvcli("mset", "a", 1, "b", 2, "c", 3)
    expect_equal(cluster.kvcli("mget", "a", "b", "c"), "1 2 3", "MGET")
    expect("TOOLARGE" in cluster.kvcli("rename", "{a}large", "b", code=1), "no TOOLARGE")
    cluster.kvcli("flushall")


def retries(cluster, _):
    """Every transaction takes effect once while each node in turn is killed."""

    def count():
        return int(cluster.kvcli("--timeout", "30s", "incrby", "{c}count", 0))

    def wait_progress():
        goal = count() + 5
        wait_until("more transactions", lambda: count() > goal, TIMEOUT, 0.1)

    with checks("transfers", cluster):
        for member in cluster.members:
            wait_progress()
            member.kill()
            wait_progress()
            cluster.restart(member)
            cluster.settle()
        cluster.kvcli("set", "stop", 1)


def check_dashboard(member, group, pictures):
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(
            executable_path=shutil.which("chromium"), args=["--no-sandbox", "--disable-gpu"]
        )
        page = browser.new_page()
        page.goto(f"http://127.0.0.1:{member.http_port}/")
        line = page.locator("#group-rows .row").nth(group.id - 1).locator(".transactions.trouble")
        see(line).to_be_visible(timeout=30_000)
        see(line).to_have_text(re.compile(r"1 open transaction, oldest \d+ \w+, 1 locked key\."))
        for width in (360, 1280):
            page.set_viewport_size({"width": width, "height": 1000})
            overflow = page.evaluate("document.documentElement.scrollWidth - innerWidth")
            expect(overflow <= 0, f"at {width} pixels, the page is {overflow} pixels too wide")
            if pictures:
                page.locator("#sharding").screenshot(path=f"{pictures}/transaction-{width}.png")
        browser.close()


def open_transaction(cluster, options):
    """While the deciding group hangs, a node without a replica shows the participant's lock."""
    cluster.admin("REBALANCE", "REPLICAS", 1, "CONFIRM")
    cluster.settle()
    asked = cluster.leader()
    home, participant = (group for group in cluster.groups() if asked.id not in group.members)
    first, locked = home.key("first"), participant.key("locked")

    def kvcli(*arguments, code=0):
        return cluster.kvcli("--endpoints", f"127.0.0.1:{asked.client_port}", *arguments, code=code)

    def figures(group):
        rows = json.loads(kvcli("group", "status", "-w", "json"))["transactions"]
        return next(row for row in rows if row["group"] == group.id)

    with cluster.proxy(asked) as proxy:
        cluster.node(home.leader).pause()
        proxy.send("MSET", first, 1, locked, 1)
        reply = str(proxy.receive())
        expect("INDOUBT" in reply, f"the transaction has an outcome: {reply}")
    status, text = get(asked, f"/v1/kv/{urllib.parse.quote(locked)}")
    expect(status == 503 and "TRYAGAIN" in text and "not executed" in text, f"{status} {text}")
    text = kvcli("get", locked, code=10)
    expect(f"group {home.id} has yet to finish" in text, text)
    row = figures(participant)
    expect(row["open"] == row["lockedKeys"] == 1 and row["oldestMs"] and row["timeouts"], str(row))
    expect_equal(figures(home)["open"], None, "the figure of a group that does not answer")
    expect("GROUP OPEN OLDEST" in kvcli("group", "status"), "the status has no table")
    metrics = get(cluster.node(participant.leader), "/metrics")[1]
    for name in ("open_transactions", "oldest_transaction_age_seconds", "lock_timeouts_total"):
        found = re.search(rf'kv_group_{name}{{group="{participant.id}"}} (.*)', metrics)
        expect(found and float(found[1]) > 0, f"{name}: {found}")
    check_dashboard(asked, participant, options.pictures)
    cluster.node(home.leader).resume()
    wait_until("the transaction ends", lambda: figures(participant)["open"] == 0, TIMEOUT, 0.1)
    cluster.settle()
    expect(kvcli("exists", first, locked) in ("0", "2"), "half of the transaction was applied")


def body(options):
    environment.require_tools("chromium")
    with with_http(Sharded()) as cluster:
        run_checks([calls, retries, open_transaction], cluster.start(), options)


if __name__ == "__main__":
    run(__doc__, body, add_options, limit=400)
