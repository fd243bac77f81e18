# SPDX-License-Identifier: Apache-2.0
"""Flask-Session: a session counts visits until it is cleared."""
import redis
from flask import Flask, session
from flask_session import Session

from common import DB, PORT

site = Flask(__name__)
site.config.update(SESSION_TYPE="redis", SESSION_REDIS=redis.Redis(port=PORT, db=DB))
Session(site)


@site.route("/")
def index():
    session["n"] = session.get("n", 0) + 1
    return str(session["n"])


@site.route("/out")
def leave():
    session.clear()
    return "bye"


browser = site.test_client()
assert [browser.get("/").data for _ in range(3)] == [b"1", b"2", b"3"]
browser.get("/out")
assert browser.get("/").data == b"1"
