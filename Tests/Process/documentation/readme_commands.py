# SPDX-License-Identifier: Apache-2.0
"""Every shell command on the README's first screen works without any of the project's variables."""

# [test]
# topic = "documentation"
# tier = "change"
# last_tier = "change"
# needs = ["binaries", "fixed-ports", "build-folder"]
# seconds = 20
# no_sharded_setting = "it runs the README's commands as they are written"

import re
import tempfile
from contextlib import ExitStack
from pathlib import Path

import _harness  # noqa: F401
import environment
import manual
from cluster import expect, require_free
from script import run

environment.require_tools("redis-cli", "curl")

PORTS = (*range(6379, 6382), *range(7379, 7382), *range(7501, 7504), *range(8080, 8083))
#: What the commands print last. The README must have each of them.
OUTPUTS = {
    "swift run start": r"\n14\n28\n42\n42\n$",
    "kvcli set greeting hello": r"\nOK\n$",
    "kvcli get greeting": r'\n"hello"\n$',
    "incr visits": r"^\(integer\) 1\n$",
    "/v1/kv/greeting": r"^hello$",
}


def body(_):
    commands = manual.commands(manual.page("README.md").split("\n## ")[0])
    for words in (*OUTPUTS, "kvd local-cluster"):
        expect(any(words in command for command in commands), f"the README lacks `{words}`")
    require_free(PORTS)
    with tempfile.TemporaryDirectory(prefix="kvd-readme-") as folder, ExitStack() as servers:
        reader = manual.Reader(Path(folder))
        reader.use_checkout()
        for command in commands:
            if "local-cluster" in command:
                table = servers.enter_context(reader.serving(command)).text
                roles = sorted(re.findall(r"^ *\d +(\w+) +127\.0\.0\.1:", table, re.MULTILINE))
                expect(roles == ["follower", "follower", "leader"], f"the table is:\n{table}")
            else:
                reader.run(command, next((o for w, o in OUTPUTS.items() if w in command), ""))
    require_free(PORTS)


if __name__ == "__main__":
    run(__doc__, body, limit=1800)
