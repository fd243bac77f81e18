# SPDX-License-Identifier: Apache-2.0
"""Runs Tests/KVClientChecks."""

import re
import subprocess
import tempfile
from contextlib import contextmanager

from cluster import binary, expect, wait_until
from script import say

WORKLOADS = ("queue", "stream", "transfer", "lock", "messages", "changes")


@contextmanager
def checks(mode, cluster):
    """Runs the program during the block, and then requires it to end without failures."""
    endpoints = [f"127.0.0.1:{member.client_port}" for member in cluster.members]
    with tempfile.TemporaryFile("w+") as output:
        process = subprocess.Popen(
            [binary("KVClientChecks"), mode, *endpoints], stdout=output, stderr=subprocess.STDOUT
        )
        try:
            yield
            process.wait(90)
        finally:
            process.kill()
            process.wait()
            output.seek(0)
            text = output.read()
            say(f"{mode}: {text.strip()[-6000:]}")
    is_passed = re.search(r"^checks=[1-9]\d* failures=0$", text, re.MULTILINE)
    expect(process.returncode == 0 and is_passed, f"the {mode} checks failed")
    expect("reconnections=0" not in text, "the subscriber never lost its member")


def wait_for_progress(cluster):
    """Waits until every workload has advanced."""
    with cluster.leader().connect() as connection:
        connection.call("KV.FORWARD")

        def progress():
            values = [connection.call("GET", f"progress:{{{name}}}") for name in WORKLOADS]
            return [int(value or 0) for value in values]

        before = progress()
        wait_until(
            f"progress of {WORKLOADS} beyond {before}",
            lambda: all(now > then + 1 for now, then in zip(progress(), before, strict=True)),
            timeout=30,
            interval=0.05,
        )
