# SPDX-License-Identifier: Apache-2.0
"""A shop whose carts are sessions of Flask-Session. Eight shoppers fill theirs: what was confirmed is there in the end, once."""
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from flask import Flask, session
from flask_session import Session

from master import SECONDS, master

end = time.monotonic() + SECONDS
shop = Flask(__name__)
shop.config.update(SESSION_TYPE="redis", SESSION_REDIS=master())
Session(shop)
shop.logger.disabled = True                                     # what is refused is counted


@shop.route("/add/<int:item>")
def add(item):
    session["cart"] = [*session.get("cart", []), item]
    return "added"


@shop.route("/cart")
def cart():
    return session.get("cart", [])


def fill_carts(_):
    """A cart of a thousand items after the other; how many items were confirmed, refused, lost, and there twice."""
    sums = [0, 0, 0, 0]
    while time.monotonic() < end:
        browser = shop.test_client()
        confirmed, item = set(), 0
        while time.monotonic() < end and item < 1000:
            item += 1
            if browser.get(f"/add/{item}").status_code == 200:
                confirmed.add(item)
            time.sleep(0.002)
        found = look(browser)
        cart = len(confirmed), item - len(confirmed), len(confirmed - set(found)), len(found) - len(set(found))
        sums = list(map(sum, zip(sums, cart)))
    return sums


def look(browser):
    while (answer := browser.get("/cart")).status_code != 200:
        time.sleep(0.1)
    return answer.json


with ThreadPoolExecutor(8) as shoppers:
    confirmed, refused, lost, twice = map(sum, zip(*shoppers.map(fill_carts, range(8))))
print(f"carts: {confirmed:,} items confirmed, {refused} refused, {lost} lost, {twice} there twice")
sys.exit(lost > 0 or twice > 0 or confirmed < 100)
