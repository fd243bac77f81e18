# SPDX-License-Identifier: Apache-2.0
"""An operator's manual, typed as it stands: every command of docs/operating/walkthrough.md, in one shell.

The members found a cluster that is encrypted, lose their leader, take one in and let one go, are backed up, restored,
restarted, and recovered from one member. Then the values are there, the members have read their settings again, and all of them end when told to.
"""

# [test]
# topic = "documentation"
# tier = "change"
# needs = ["binaries", "fixed-ports"]
# seconds = 20
# cores = 0.5
# settings = ["io-threads"]
# no_sharded_setting = "it runs the manual's commands as they are written"

import os
import re
import shutil
import signal
import subprocess
import tempfile
from pathlib import Path

import _harness  # noqa: F401
import environment
from cluster import Failure, binary, clean_environment, expect, require_free, wait_until
from script import run, say

environment.require_tools("openssl")

PORTS = (*range(6379, 6383), *range(7379, 7383), *range(8080, 8084), 6390, 7390, 8090)


def commands():
    """The manual's sections, each with what is to be typed there."""
    text = (environment.REPOSITORY / "docs/operating/walkthrough.md").read_text()
    for section in re.split(r"^## ", text, flags=re.MULTILINE)[1:]:
        for block in re.findall(r"^```sh\n(.*?)^```", section, re.DOTALL | re.MULTILINE):
            yield section.splitlines()[0], block


def shell():
    """One as everybody has it; where the manual's ports are taken, one with a network of its own."""
    try:
        require_free(PORTS)
    except Failure as taken:
        say(f"{taken}: types in a network of its own")
        environment.require_tools("unshare", "ip")
        return ["unshare", "--net", "sh", "-c", "ip link set lo up && exec bash manual.sh"]
    return ["bash", "manual.sh"]


def type_all(folder):
    """Types everything into one shell, which ends at the first command that fails."""
    lines = ["set -eo pipefail"]
    for title, block in commands():
        lines += [f"echo '## {title}'", block]
    (folder / "manual.sh").write_text("\n".join(lines))
    path = f"{Path(binary('kvd')).parent}:{os.environ['PATH']}"
    typed = subprocess.run(
        shell(), cwd=folder, env={**clean_environment(), "PATH": path}, text=True,
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=400)
    logs = "".join(f"{log.name}:\n{log.read_text()[-1500:]}" for log in folder.glob("shop/*log*"))
    expect(typed.returncode == 0, f"the manual's shell ended with {typed.returncode}:\n"
           f"{typed.stdout[-4000:]}\n{logs}")
    return typed.stdout


def check(shop, output):
    expect("\nstill here\n" in output, f"the drill did not find the value:\n{output}")
    expect("\napples\n" in output, f"the recovered cluster lacks a value:\n{output}")
    for number in (1, 2, 3):
        log = shop / f"log-{number}"
        wait_until(f"member {number} reads its settings again",
                   lambda log=log: "reloaded settings changed=max-memory" in log.read_text(), 10)
    expect("removed from the cluster" in (shop / "log-4").read_text(), "member 4 was not let go")
    expect(len(list((shop / "backups").glob("*.kvd"))) == 1, "there is no backup")


def end(shop):
    """Ends the members, which are nobody's children any more."""
    pids = [int(file.read_text()) for file in shop.glob("pid-*")]
    for pid in pids:
        try:
            os.kill(pid, signal.SIGTERM)
        except ProcessLookupError:
            pass
    wait_until("all members end", lambda: not any(Path(f"/proc/{pid}").exists() for pid in pids), 20)


def body(_):
    folder = Path(tempfile.mkdtemp(prefix="kvd-manual-"))
    try:
        try:
            check(folder / "shop", type_all(folder))
        finally:
            end(folder / "shop")
    finally:
        shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    run(__doc__, body, limit=600)
