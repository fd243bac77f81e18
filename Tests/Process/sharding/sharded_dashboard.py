# SPDX-License-Identifier: Apache-2.0
"""The dashboard shows the groups, slots and moves of a sharded cluster, in Chromium."""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 20
# cores = 0.5
# settings = ["io-threads", "cold"]

import re
import shutil

import _harness  # noqa: F401
import environment
from cluster import expect
from dashboard_page import Dashboard, add_options
from playwright.sync_api import expect as see
from playwright.sync_api import sync_playwright
from script import run, say
from sharded import Sharded, pipeline, with_http


def check_sharding(page, cluster, pictures):
    """Shards a cluster while the page is open, moves slots, and takes a group's majority away."""
    rows, progress = page.locator("#group-rows .row"), page.locator("#progress")
    verdict = page.locator("#verdict h1")

    def look(name):
        for width in (360, 1280):
            page.set_viewport_size({"width": width, "height": 1000})
            overflow = page.evaluate("document.documentElement.scrollWidth - innerWidth")
            expect(overflow <= 0, f"at {width} pixels, the page is {overflow} pixels too wide")
            if pictures:
                page.screenshot(path=f"{pictures}/{name}-{width}.png", full_page=True)

    with cluster.proxy() as redis:
        pipeline(redis, [["SET", f"key{number}", number] for number in range(1200)])
    page.goto(f"http://127.0.0.1:{cluster.members[0].http_port}/")
    see(page.locator("#key-count")).to_have_text("1,200 in database 0")
    see(page.locator("#sharding")).to_be_hidden()
    cluster.admin("ADD", 3, "REPLICAS", 2, "CONFIRM")
    cluster.settle()
    see(verdict).to_have_text("4 groups serve all slots")
    see(page.locator("#key-count")).to_have_text("1,200 in database 0")
    see(rows.first).to_contain_text("Holds databases 1, 5, 9, 13.")
    cluster.admin("PAUSE", 60_000)
    cluster.admin("MOVEDB", 5, 2)
    see(progress).to_have_text("Moves are paused for database 5.")
    cluster.admin("PAUSE", 0)
    see(rows.nth(1)).to_contain_text("Holds databases 2, 5, 6, 10, 14.")
    see(page.locator("#members .row")).to_contain_text(["leads 1 of its 2 groups"] * 4)
    groups = cluster.groups()
    see(rows).to_contain_text([f"member {g.leader}4,096 slots, {g.keys} keys" for g in groups])
    with cluster.proxy() as redis:
        ui = Dashboard(page, redis)
        page.get_by_label("Prefix").fill("key777")
        ui.open("key777")
        ui.submit("Save", {"Value": "edited"})
        ui.holds("GET key777", b"edited")
        see(page.locator("#change-list")).to_contain_text("edited")

    # A move to a group without a majority starts, and cannot finish.
    target = groups[3]
    victim = cluster.node(next(node for node in target.members if node != target.leader))
    source = next(group for group in groups if victim.id not in group.members)
    first = source.slots[0][0]
    cluster.admin("PAUSE", 60_000)
    cluster.admin("MOVE", first, first + 1999, target.id)
    see(progress).to_have_text("Moves are paused: 0 of 2,000 moved.")
    see(rows.nth(3).locator(".planned")).to_have_count(1)
    see(page.locator("#steps")).to_contain_text(f"Move slots {first}-{first + 1999} from group")
    victim.kill()
    cluster.leader(30)
    cluster.admin("PAUSE", 0)
    see(rows.nth(3).locator(".arriving")).to_have_count(1)
    see(rows.nth(source.id - 1).locator(".leaving")).to_have_count(1)
    see(rows.nth(3)).to_contain_text("No majority")
    see(verdict).to_have_text(re.compile(rf"Group.*{target.id} ha\w+ no majority"))
    look("move")
    victim.start()
    see(progress).to_have_text("Every group has 2 replicas, and no slot is moving.")
    see(rows.nth(3)).to_contain_text("6,096 slots")
    look("groups")


def check_first_paint(page, cluster):
    """A page that does not know the groups yet shows nothing of an unsharded cluster."""
    held = []
    page.route("**/v1/groups", lambda route: held.append(route))
    page.reload()
    verdict = page.locator("#verdict h1")
    see(verdict).to_have_text("Loading the groups")
    see(page.locator("#score")).to_be_hidden()
    page.unroute("**/v1/groups")
    see(verdict).to_have_text(f"{len(cluster.groups())} groups serve all slots")


def body(options):
    environment.require_tools("chromium")
    see.set_options(timeout=30_000)
    with with_http(Sharded(4, groups=1)) as cluster, sync_playwright() as playwright:
        browser = playwright.chromium.launch(
            executable_path=shutil.which("chromium"), args=["--no-sandbox", "--disable-gpu"]
        )
        page, errors = browser.new_page(), []
        page.on("pageerror", lambda error: errors.append(str(error)))
        check_sharding(page, cluster.start(), options.pictures)
        check_first_paint(page, cluster)
        expect(not errors, f"the page has failed: {errors}")
        browser.close()
    say("groups, planned and running moves, and a lost majority are shown")


if __name__ == "__main__":
    run(__doc__, body, add_options, limit=300)
