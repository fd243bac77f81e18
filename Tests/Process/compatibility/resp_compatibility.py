# SPDX-License-Identifier: Apache-2.0
"""The resp-compatibility suite for Redis 7.2 passes to 99 % through a follower.

The suite is not in a package registry. Clone https://github.com/tair-opensource/resp-compatibility
and name the folder with --suite or KVD_RESP_COMPATIBILITY.
"""

# [test]
# topic = "compatibility"
# tier = "release"
# needs = ["binaries"]
# seconds = 5
# cores = 0.5
# settings = ["io-threads", "cold", "sharded"]

import os
import re
import subprocess
from pathlib import Path

import _harness  # noqa: F401
import environment
from cluster import expect
from proxied import any_cluster
from script import Skipped, run, say

LEAST_SHARE = 0.99
#: The suite expects RESP2, which later versions of redis-py no longer use by default.
PACKAGES = ["redis==5.2.1", "PyYAML==6.0.5"]


def main(options):
    if not options.suite:
        raise Skipped("name a clone of resp-compatibility with --suite")
    python = environment.python(PACKAGES)
    with any_cluster(3) as cluster:
        cluster.start()
        port = cluster.followers()[0].client_port
        output = subprocess.run(
            [python, "resp_compatibility.py", "--port", str(port), "--testfile", "cts.json"]
            + ["--specific-version", "7.2.0", "--show-failed"],
            cwd=options.suite,
            capture_output=True,
            text=True,
            check=True,
        ).stdout
    for line in output.splitlines():
        if line.startswith("FailedTest"):
            say(line[:200])
    total, passed = map(int, re.search(r"total tests: (\d+), passed: (\d+)", output).groups())
    say(f"{passed} of {total} tests pass ({passed / total:.1%})")
    expect(passed >= LEAST_SHARE * total, f"fewer than {LEAST_SHARE:.0%} pass")


def add_options(parser):
    parser.add_argument("--suite", type=Path, default=os.environ.get("KVD_RESP_COMPATIBILITY"))


if __name__ == "__main__":
    run(__doc__, main, add_options)
