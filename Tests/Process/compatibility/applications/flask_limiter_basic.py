# SPDX-License-Identifier: Apache-2.0
"""Flask-Limiter: the third request within a minute is refused."""
from flask import Flask
from flask_limiter import Limiter
from flask_limiter.util import get_remote_address

from common import URL

site = Flask(__name__)
Limiter(get_remote_address, app=site, default_limits=["2/minute", "100/day"], storage_uri=URL)


@site.route("/")
def index():
    return "x"


browser = site.test_client()
assert [browser.get("/").status_code for _ in range(3)] == [200, 200, 429]
