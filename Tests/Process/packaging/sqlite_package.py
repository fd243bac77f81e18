# SPDX-License-Identifier: Apache-2.0
"""Examples/ReplicatedSQLite builds as a separate package, and the commands of its README work."""

# [test]
# topic = "packaging"
# tier = "release"
# needs = []
# seconds = 120
# cores = 2

import os
import re
import shlex
import subprocess
import tempfile

import _harness  # noqa: F401
import environment
from cluster import expect, free_ports
from debian_root import call
from script import run
from sqlite_cluster import EXAMPLE


def body(_):
    environment.require_packages(["libsqlite3-dev"])
    commands = re.findall(r"^\.build/.*", (EXAMPLE / "README.md").read_text(), re.MULTILINE)
    env = os.environ | {"RSQLITE_PORTS": ",".join(map(str, free_ports(6)))}
    with tempfile.TemporaryDirectory(prefix="raft-sqlite-") as name:
        call("swift", "build", "--scratch-path", f"{name}/.build", cwd=EXAMPLE)
        start = [".build/debug/rsqlite", "cluster", "data"]
        with subprocess.Popen(start, cwd=name, env=env) as members:
            try:
                output = [call(*shlex.split(line), cwd=name, env=env) for line in commands]
            finally:
                members.kill()
        expect(output[-1].strip() == "1|hello", f"the commands printed {output}")


if __name__ == "__main__":
    run(__doc__, body, limit=1200)
