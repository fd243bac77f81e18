# SPDX-License-Identifier: Apache-2.0
"""`kvcli check consistency` finds nothing wrong with a cluster whose leader is killed again and again.

That it finds a stale read is what KVCLICheckTests show, against a server that gives some.
"""

# [test]
# topic = "faults"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 20
# settings = ["io-threads", "cold", "sharded"]
# arguments.nightly = "--seconds 10"

import re
import subprocess
import time

import _harness  # noqa: F401
from cluster import binary, clean_environment, expect
from proxied import any_cluster
from script import plural, run, say


def check(cluster, options):
    """Has kvcli look for as long as leaders die; what it says, and how many died."""
    endpoints = ",".join(f"127.0.0.1:{member.client_port}" for member in cluster.members)
    process = subprocess.Popen(
        [binary("kvcli"), "--endpoints", endpoints, "check", "consistency", "--seconds",
         str(options.seconds)],
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
        env=clean_environment())
    try:
        kills = kill_leaders(cluster, options.seconds - 2)
        output, _ = process.communicate(timeout=60 + options.seconds)
    finally:
        process.kill()
    found = re.match(r"consistent: ([\d,]+) reads and writes", output)
    expect(process.returncode == 0 and found and int(found[1].replace(",", "")) > 100,
           f"kvcli check consistency ended with {process.returncode}: {output}")
    transactions = re.search(r"([\d,]+) committed transactions", output)
    expect(transactions and int(transactions[1].replace(",", "")) > 50 and "Skipped transactions" not in output,
           f"kvcli check consistency ran too few transactions: {output}")
    return output.strip(), kills


def check_restricted_user(cluster):
    """A user without scripts and transactions gets the single-key check, and learns what was skipped."""
    leader = cluster.leader()
    leader.connect().call("ACL", "SETUSER", "plain", "on", ">secret", "~*", "+@all", "-@scripting", "-@transaction")
    done = subprocess.run(
        [binary("kvcli"), "--endpoints", f"127.0.0.1:{leader.client_port}", "--user", "plain", "check",
         "consistency", "--seconds", "0.3"],
        capture_output=True, text=True, timeout=60, env=clean_environment(KVCLI_PASSWORD="secret"))
    skipped = re.findall(r"Skipped transactions with (\w+): NOPERM", done.stdout)
    expect(done.returncode == 0 and skipped == ["MULTI", "WATCH", "EVAL"],
           f"the check as a restricted user ended with {done.returncode}: {done.stdout}{done.stderr}")


def kill_leaders(cluster, seconds):
    kills = 0
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        leader = cluster.leader()
        leader.kill()
        kills += 1
        cluster.leader(among=cluster.alive)
        leader.start()
        leader.wait_ready(10)
    return kills


def body(options):
    with any_cluster() as cluster:
        cluster.start()
        output, kills = check(cluster, options)
        expect(kills > 1, f"{plural(kills, 'leader')} died")
        say(f"{plural(kills, 'leader kill')}: {output}")
        check_restricted_user(cluster)


def options(parser):
    parser.add_argument("--seconds", type=float, default=20, help="for how long it looks")


if __name__ == "__main__":
    run(__doc__, body, options, limit=200)
