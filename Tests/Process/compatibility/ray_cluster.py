# SPDX-License-Identifier: Apache-2.0
"""Ray, with a follower as its external Redis, stores a working directory of 100 MiB."""

# [test]
# topic = "compatibility"
# tier = "release"
# needs = ["binaries", "root"]
# seconds = 60
# settings = ["io-threads", "cold", "sharded"]

import random
import subprocess
import tempfile
from pathlib import Path

import _harness  # noqa: F401
import environment
from cluster import clean_environment, expect
from large_values_support import MIB, TIMEOUT, add_size_options, configure
from namespaces import Network
from proxied import any_cluster
from script import run, say

JOB = Path(__file__).with_name("applications") / "ray_job.py"


def longest_field(connection):
    return max(
        connection.call("HSTRLEN", key, field)
        for key in connection.call("KEYS", "*")
        if connection.call("TYPE", key) == "hash"
        for field in connection.call("HKEYS", key)
    )


def body(options):
    python = environment.python(["ray==2.60.0"])
    with (
        # Ray listens on all interfaces, so it gets a network without a route to the outside.
        Network(0),
        any_cluster() as cluster,
        # The paths of Ray's Unix sockets must be short.
        tempfile.TemporaryDirectory(prefix="ray", dir="/tmp") as folder,
    ):
        configure(cluster, options)
        member = cluster.start(TIMEOUT).followers()[0]
        directory = cluster.folder / "job"
        directory.mkdir()
        data = b"".join(random.randbytes(MIB) for _ in range(options.mebibytes))
        (directory / "data.bin").write_bytes(data)
        variables = clean_environment(
            RAY_REDIS_ADDRESS=f"{member.host}:{member.client_port}",
            RAY_USAGE_STATS_ENABLED="0",
            RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER="0",
        )
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
        with subprocess.Popen([python, JOB, directory, folder], env=variables, **pipes) as job:
            expect("stored\n" in job.stdout, "Ray's job failed")
            with member.connect(TIMEOUT) as connection:
                size = longest_field(connection)
            job.communicate("\n", timeout=TIMEOUT)
        expect(size >= len(data), f"the longest value has only {size} bytes")
        say(f"Ray has stored a package of {size:,} bytes")
        cluster.wait_equal(TIMEOUT)


if __name__ == "__main__":
    run(__doc__, body, lambda parser: add_size_options(parser, mebibytes=100), limit=1200)
