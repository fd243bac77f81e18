# SPDX-License-Identifier: Apache-2.0
"""Through one forwarded port, the dashboard shows all members, their slow logs and their clients."""

# [test]
# topic = "http"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 10
# cores = 0.5
# settings = ["io-threads", "sharded"]

import shutil

import _harness  # noqa: F401
import environment
import wire
from cluster import expect, free_ports
from dashboard_page import add_options
from playwright.sync_api import expect as see
from playwright.sync_api import sync_playwright
from proxied import any_cluster
from relay import Relay
from script import run
from sharded import expect_error, with_http


def check_members(page, pictures):
    rows = page.locator("#members-table tbody tr")
    see(rows).to_have_count(3)
    see(rows.locator("td[data-name=Clock]")).to_have_text(["OK"] * 3)
    see(page.locator("body")).not_to_contain_text("unreachable")
    # The names of pods are the longest addresses.
    page.add_style_tag(
        content="#members-table td[data-name$=address]::after"
        " { content: '.shop-kvd.production.svc.cluster.local' }"
    )
    for width in (1024, 1280, 1360, 1440, 1500, 1920):
        page.set_viewport_size({"width": width, "height": 1000})
        hidden = page.locator("#members-table").evaluate(
            "table => table.parentElement.scrollWidth - table.parentElement.clientWidth"
        )
        expect(hidden <= 0, f"at {width} pixels, {hidden} pixels of the buttons are hidden")
        if pictures:
            page.screenshot(path=f"{pictures}/forwarded-{width}.png", full_page=True)


def check_other_member(page, member):
    with member.connect(30) as connection:
        connection.call("CONFIG", "SET", "slowlog-log-slower-than", 0)
        connection.call("CLIENT", "SETNAME", "far-client")
        connection.call("ECHO", "far-command")
        for section, text in (("#slow", "far-command"), ("#clients", "far-client")):
            page.locator(f"{section} select").select_option(str(member.id))
            page.locator(f"{section} button").first.click()
            see(page.locator(section)).to_contain_text(text)
        page.on("dialog", lambda dialog: dialog.accept())
        page.locator("#clients tr", has_text="far-client").get_by_role("button").click()
        see(page.locator("#clients .data")).not_to_contain_text("far-client")
        try:
            connection.call("PING")
        except wire.Disconnected:
            return
        expect(False, "the client is still connected")


def check_permissions(member):
    with member.connect(30) as connection:
        connection.call("ACL", "SETUSER", "operator", "on", ">secret", "+kv.member")
        expect_error(connection, "KV.MEMBER RELAY 2 FLUSHALL", "can be relayed")
        connection.call("AUTH", "operator", "secret")
        for command in ("SLOWLOG GET 1", "CLIENT LIST", "CLIENT KILL ID 1"):
            expect_error(connection, f"KV.MEMBER RELAY 2 {command}", "NOPERM")


def body(options):
    environment.require_tools("chromium")
    see.set_options(timeout=30_000)
    with with_http(any_cluster()) as cluster, sync_playwright() as playwright:
        home, far, third = cluster.start(60).members
        (port,) = free_ports(1)
        Relay(port, home.http_port)
        browser = playwright.chromium.launch(
            executable_path=shutil.which("chromium"), args=["--no-sandbox", "--disable-gpu"]
        )
        page, errors, urls = browser.new_page(bypass_csp=True), [], []
        page.on("pageerror", lambda error: errors.append(str(error)))
        page.on("request", lambda request: urls.append(request.url))
        page.goto(f"http://localhost:{port}/")
        check_members(page, options.pictures)
        check_other_member(page, far)
        third.kill()
        row = page.locator("#members-table tbody tr").last
        see(row).to_contain_text("(down)")
        third.start()
        see(row.locator("td[data-name=Clock]")).to_have_text("OK")
        elsewhere = [url for url in urls if f"//localhost:{port}/" not in url]
        expect(not elsewhere, f"the page has asked other addresses: {elsewhere[:3]}")
        expect(not errors, f"the page has failed: {errors}")
        browser.close()
        check_permissions(home)


if __name__ == "__main__":
    run(__doc__, body, add_options, limit=300)
