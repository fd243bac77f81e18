# SPDX-License-Identifier: Apache-2.0
"""Sliding-window rate limiters admit exactly their limit from 50 connections to all members."""

# [test]
# topic = "compatibility"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 6
# settings = ["io-threads", "cold", "sharded"]
# mode = "both"

import _harness  # noqa: F401
import environment
from application_programs import Program
from cluster import expect
from proxied import any_cluster
from script import run, say

PACKAGES = ["botdetection==20240226.0", "limits==5.8.0", "ratelimit-io==1.1.0", "redis==8.1.0"]


def body(_):
    command = [environment.python(PACKAGES), "sliding_windows.py"]
    with any_cluster() as cluster:
        cluster.start()
        ports = " ".join(str(member.client_port) for member in cluster.members)
        with Program("limiters", cluster.folder / "limiters", command, PORTS=ports) as program:
            has_passed, output = program.wait(300)
        expect(has_passed, output)
        say(output)
        cluster.wait_equal()


if __name__ == "__main__":
    run(__doc__, body)
