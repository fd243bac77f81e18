# SPDX-License-Identifier: Apache-2.0
"""Drives the dashboard in a headless browser."""

from cluster import expect
from playwright.sync_api import expect as see

SAVED = "Saved to disk on a majority of the members."


class Dashboard:
    """The page, and a Redis connection to the same database."""

    def __init__(self, page, redis):
        self.page, self.call = page, redis.call
        self.editor = page.locator("#editor")
        self.rows = page.locator("#elements tbody tr")

    def settle(self):
        see(self.editor).not_to_have_attribute("aria-busy", "true")

    def select(self, database):
        self.call("SELECT", database)
        self.page.get_by_label("Database", exact=True).select_option(str(database))
        self.settle()

    def open(self, name):
        self.page.get_by_label("Prefix").press("Enter")
        label = self.page.locator("#key-list").get_by_text(name, exact=True)
        label.click()
        self.settle()

    def input(self, label):
        return self.editor.get_by_label(label, exact=True).last

    def press(self, name, outcome=None, row=None):
        scope = self.editor if row is None else self.rows.filter(has_text=row)
        scope.get_by_role("button", name=name, exact=True).click()
        self.settle()
        if outcome:
            see(self.page.locator("#outcome")).to_contain_text(outcome)

    def submit(self, button, inputs, outcome=SAVED):
        for label, text in inputs.items():
            self.input(label).fill(text)
        self.press(button, outcome)

    def create(self, kind, inputs, outcome=SAVED):
        self.page.get_by_role("button", name="New key").click()
        self.settle()
        self.input("Type").select_option(kind)
        self.submit("Save", {"Key": kind, "TTL in seconds": "900"} | inputs, outcome)

    def holds(self, command, wanted):
        reply = self.call(*(command.split() if isinstance(command, str) else command))
        matches = reply in wanted if isinstance(wanted, range) else reply == wanted
        expect(matches, f"{command} replied {str(reply)[:200]}, not {str(wanted)[:200]}")


def add_options(parser):
    parser.add_argument("--pictures", metavar="FOLDER", help="where to put pictures of the page")
