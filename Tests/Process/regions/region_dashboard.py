# SPDX-License-Identifier: Apache-2.0
"""The dashboard shows a standby's lag, the archive's age and a replaced primary, in Chromium."""

# [test]
# topic = "regions"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 10
# settings = ["sharded"]

import argparse
import shutil

import _harness  # noqa: F401
import environment
from archives import Archive
from cluster import expect
from dashboard_page import add_options
from playwright.sync_api import expect as see
from playwright.sync_api import sync_playwright
from proxied import group_count
from regions import Region, standby_of
from script import run
from sharded import with_http


def body(options: argparse.Namespace) -> None:
    environment.require_tools("chromium")
    see.set_options(timeout=30_000)
    with (
        Archive() as archive,
        archive.cluster(1, group_count()) as primary,
        with_http(standby_of(primary.addresses, 1)) as standby,
        sync_playwright() as playwright,
    ):
        primary.start().call("SET", "greeting", "hello")
        standby.start().wait_for(primary)
        browser = playwright.chromium.launch(
            executable_path=shutil.which("chromium"), args=["--no-sandbox", "--disable-gpu"]
        )
        page, errors = browser.new_page(), []
        page.on("pageerror", lambda error: errors.append(str(error)))

        def look(name: str, region: Region, text: str) -> None:
            page.goto(f"http://127.0.0.1:{region.members[0].http_port}/")
            see(page.locator("#verdict")).to_contain_text(text)
            see(page.locator("#keys")).to_contain_text("greeting")
            if options.pictures:
                page.screenshot(path=f"{options.pictures}/{name}.png", full_page=True)

        look("primary", primary, "The archive is")
        look("standby", standby, "behind its primary")
        standby.promote()
        look("superseded", primary, "Another region has taken over")
        expect(not errors, f"the page has failed: {errors}")
        browser.close()


if __name__ == "__main__":
    run(__doc__, body, add_options)
