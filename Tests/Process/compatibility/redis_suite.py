# SPDX-License-Identifier: Apache-2.0
"""Redis' own tests of its commands against a follower of three members: 95 of 100 pass.

They are those of Redis 7.0.15, and come from the source that Debian builds its package from. Tests that need
replication commands, DEBUG or a server of their own don't count. What kvd lacks or does otherwise on purpose counts as
failed; it is listed with its reasons in redis_suite.skip, and not run.
"""

# [test]
# topic = "compatibility"
# tier = "release"
# needs = ["binaries"]
# seconds = 300
# timeout = 3600
# settings = ["io-threads", "cold", "sharded"]

import hashlib
import os
import re
import shutil
import subprocess
import tarfile
import tempfile
import urllib.request
from collections import Counter
from pathlib import Path

import _harness  # noqa: F401
import environment
from cluster import clean_environment, expect, free_ports
from proxied import any_cluster
from script import run, say

environment.require_tools("tclsh", "setpriv")

VERSION = "7.0.15"
SOURCE = f"http://deb.debian.org/debian/pool/main/r/redis/redis_{VERSION}.orig.tar.gz"
SHA256 = "4b1dc4ee6d622a09fff9c6777191209750fb5e5a725ef78ea012d6eef4c22982"

UNITS = """
type/string type/incr type/list type/list-2 type/list-3 type/hash type/set type/zset
expire keyspace scan sort multi pubsub scripting other bitops acl acl-v2
""".split()

LEAST_SHARE = 0.95

# Tests with these tags are not counted; those with the others are, and fail.
NOT_COUNTED = ["needs:debug", "needs:pfdebug", "needs:repl"]
LEFT_OUT = ["needs:save", "needs:local-process"]

# Between its tests the suite says how Redis is to keep values, which means nothing here.
ADAPTED_CLIENT = """
proc ::redis::__method__config {id fd action args} {
    foreach pattern {*-max-listpack-* *-max-ziplist-* *-max-intset-* list-compress-depth save appendonly} {
        if {[string equal -nocase $action set] && [string match $pattern [lindex $args 0]]} {
            return OK
        }
    }
    ::redis::__dispatch__raw__ $id CONFIG [list $action {*}$args]
}
"""


def fetch_source():
    """The folder with the source of Redis, fetched when it is missing."""
    cache = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "kvd-tests"
    folder = cache / f"redis-{VERSION}"
    if folder.exists():
        return folder
    with urllib.request.urlopen(SOURCE, timeout=60) as answer:
        data = answer.read()
    expect(hashlib.sha256(data).hexdigest() == SHA256, f"{SOURCE} is not what it was")
    with tempfile.TemporaryDirectory(dir=cache) as partial:
        archive = Path(partial) / "archive"
        archive.write_bytes(data)
        with tarfile.open(archive) as tar:
            tar.extractall(partial)
        (Path(partial) / folder.name).rename(folder)
    return folder


def adapt(folder):
    """Puts the tests into a folder so that they run against kvd."""
    shutil.copytree(fetch_source() / "tests", folder / "tests")
    with open(folder / "tests/support/redis.tcl", "a") as client:
        client.write(ADAPTED_CLIENT)
    # What stands behind the first server is about files with users, which kvd does not have.
    for unit in ["acl", "acl-v2"]:
        path = folder / f"tests/unit/{unit}.tcl"
        text = path.read_text().split("\nset server_path ")[0].replace(" external:skip", "", 1)
        # Redis 7.2 has reworded these errors.
        text = re.sub(r"(NOPERM\*(?:key|channel))s", r"\1", text)
        # One test asks about many commands, of which kvd lacks MIGRATE.
        path.write_text(re.sub(r".* MIGRATE .*\n", "", text))
    # One test assumes that commands on different connections run in the order in which it sends them.
    path = folder / "tests/unit/type/list.tcl"
    text, count = re.subn(
        r"\$rd([12]) brpoplpush blist\{t\} target\1\{t\} 0\n",
        r"\g<0>wait_for_blocked_clients_count \1\n", path.read_text())
    expect(count == 2, f"expected to adapt 2 blocking commands in {path.name}, but found {count}")
    path.write_text(text)


def read_skip_list():
    """The tests that are not run, as the suite names them, and whether each is counted."""
    entries = {}
    for paragraph in Path(__file__).with_suffix(".skip").read_text().split("\n\n"):
        lines = [line for line in paragraph.splitlines() if line and not line.startswith("#")]
        if lines:
            kind = re.match(r"needs |differs: |lacks ", lines[0])
            expect(kind, f"redis_suite.skip: {lines[0]!r} is no reason")
            entries |= {test: kind[0] != "needs " for test in lines[1:]}
    return entries


def is_counted(name, entries):
    return any(
        counts for test, counts in entries.items()
        if (re.search(test[1:], name) if test.startswith("/") else test == name))


def run_unit(unit, port, folder, entries):
    """How many tests have passed, how many are counted, and what the others say."""
    (folder / "skipped").write_text("\n".join(entries))
    # The suite's own processes talk to each other at the first free one of 32 ports.
    base_port = free_ports(1)[0] + 32
    done = subprocess.run(
        ["setpriv", "--pdeathsig", "KILL", "tclsh", "tests/test_helper.tcl",
         "--host", "127.0.0.1", "--port", str(port), "--single", f"unit/{unit}", "--clients", "1",
         "--baseport", str(base_port), "--durable", "--no-latency",
         "--ignore-encoding", "--ignore-digest",
         "--skipfile", str(folder / "skipped"),
         "--tags", " ".join(f"-{tag}" for tag in NOT_COUNTED + LEFT_OUT)],
        cwd=folder, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
        env=clean_environment(TERM="dumb"))
    output = done.stdout.decode(errors="replace").split("The End")[0]
    hanging = re.search(r"\(IN PROGRESS\) (.*)", output)
    expect(not hanging, f"{unit} hangs in {hanging and hanging[1]!r}")
    count = Counter()
    failures = []
    outcomes = re.findall(
        r"^\[(ok|err|skip|ignore)\]: (.*)(?=\n(.*))", output, re.MULTILINE)
    for kind, text, more in outcomes:
        if kind == "skip":
            kind = "left out" if is_counted(text, entries) else "not counted"
        elif kind == "ignore":
            kind = "left out" if any(tag in text for tag in LEFT_OUT) else "not counted"
        elif kind == "err":
            # Else it is no test that has failed, and those behind it were not run.
            expect(" in tests/unit/" in text, f"{unit} ended early: {text}")
            failures.append(f"{text.split(' in tests/unit/')[0]}: {more}")
        count[kind] += 1
    expect(count["ok"], f"{unit}: no test has passed: {output[-1000:]}")
    return count["ok"], count["ok"] + count["err"] + count["left out"], failures


def body(options):
    # It is not about disks.
    memory = Path("/dev/shm")
    with tempfile.TemporaryDirectory(dir=memory if memory.is_dir() else None) as name:
        folder = Path(name)
        adapt(folder)
        entries = read_skip_list()
        with any_cluster(folder=folder) as cluster:
            cluster.start()
            port = cluster.followers()[0].client_port
            all_passed = all_counted = 0
            for unit in options.units or UNITS:
                passed, counted, failures = run_unit(unit, port, folder, entries)
                say(f"{unit:12} {passed:4} of {counted:4}  {passed / counted:6.1%}")
                for failure in failures:
                    say(f"    {failure}"[:300])
                all_passed += passed
                all_counted += counted
            cluster.wait_equal()
    share = all_passed / all_counted
    expect(share >= LEAST_SHARE, f"{all_passed:,} of {all_counted:,} tests pass, {share:.1%}")
    say(f"{all_passed:,} of {all_counted:,} tests of Redis pass, {share:.1%}")


def add_options(parser):
    parser.add_argument("units", nargs="*", help="type/list, for instance; all if none is named")


if __name__ == "__main__":
    run(__doc__, body, add_options, limit=3600)
