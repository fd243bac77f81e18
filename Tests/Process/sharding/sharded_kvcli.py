# SPDX-License-Identifier: Apache-2.0
"""Shards, grows and shrinks a cluster with kvcli, while KVClient and a bulk load use it."""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 15
# settings = ["io-threads", "cold"]

import json
import subprocess
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import _harness  # noqa: F401
from cluster import Cluster, binary, expect, free_ports, wait_until
from script import run, say
from swift_checks import checks, wait_for_progress
from terminal import Terminal

LISTS = 50
#: The time for one command of kvcli, in seconds. It allows for debug binaries on a busy machine.
TIMEOUT = 120


def command_line(cluster: Cluster, *words: object) -> list[str]:
    endpoints = ",".join(f"127.0.0.1:{member.client_port}" for member in cluster.members)
    return [binary("kvcli"), "--endpoints", endpoints, "--timeout", "30", *map(str, words)]


def kvcli(cluster: Cluster, line: str, code: int = 0, text: str = "") -> str:
    """Runs kvcli, and returns its standard output and standard error."""
    ended = subprocess.run(
        command_line(cluster, *line.split()),
        input=text,
        capture_output=True,
        text=True,
        timeout=TIMEOUT,
        check=False,
    )
    output = ended.stdout + ended.stderr
    expect(ended.returncode == code, f"kvcli {line} exited with {ended.returncode}: {output}")
    return output


def change(cluster: Cluster, line: str) -> None:
    output = kvcli(cluster, line)
    say(f"$ kvcli {line}\n{output}")
    expect(output.startswith("Plan:"), f"kvcli {line} shows no plan")
    expect(max(map(len, output.splitlines())) <= 80, f"kvcli {line} needs more than 80 columns")
    wait_for_progress(cluster)


def groups(cluster: Cluster) -> list[dict[str, Any]]:
    return json.loads(kvcli(cluster, "-w json group list"))


@contextmanager
def bulk_load(cluster: Cluster) -> Iterator[None]:
    """Appends 0, 1, 2, … to lists in many slots during the block, and then checks the lists."""
    process = subprocess.Popen(
        command_line(cluster, "--pipe"),
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )
    stop, rounds = threading.Event(), []

    def feed() -> None:
        while not stop.wait(0.02):
            lines = (f"RPUSH list:{key} {len(rounds)}\n" for key in range(LISTS))
            process.stdin.write("".join(lines))
            process.stdin.flush()
            rounds.append(str(len(rounds)))

    feeder = threading.Thread(target=feed, daemon=True)
    feeder.start()
    try:
        yield
        stop.set()
        feeder.join(TIMEOUT)
        output = process.communicate(timeout=TIMEOUT)[0]
    finally:
        stop.set()
        process.kill()
        process.wait()
    expect(process.returncode == 0, f"the bulk load failed: {output[-2000:]}")
    reads = "".join(f"LRANGE list:{key} 0 -1\n" for key in range(LISTS))
    found = kvcli(cluster, "", text=reads).split()
    expect(found == rounds * LISTS, "the bulk load lost, repeated or reordered a write")
    say(f"bulk load: {output.strip()}")


def grow_and_shrink(cluster: Cluster) -> None:
    wait_for_progress(cluster)
    expect("different slots" in kvcli(cluster, "group add 2", code=1), "no warning")
    change(cluster, "group add 2 --yes")
    expect([group["id"] for group in groups(cluster)] == [1, 2, 3], "expected three groups")
    change(cluster, "slots move 0-4000 --to 3")
    change(cluster, "database move 1 --to 3")
    expect("Databases in group 3: 1, 3," in kvcli(cluster, "group status"), "no databases")

    node = cluster.newcomer(*free_ports(2))
    node.start()
    node.wait_ready(TIMEOUT)
    wait_until("a plan for node 4", lambda: "node 4" in kvcli(cluster, "rebalance --dry-run"), 30)
    hint = "Node 4 has no replicas. To give it some: kvcli rebalance"
    wait_until("a hint for the idle node", lambda: hint in kvcli(cluster, "group status"), 30)
    change(cluster, "rebalance")
    expect(hint not in kvcli(cluster, "group status"), "the hint outlasts the rebalance")
    expect(any(4 in group["members"] for group in groups(cluster)), "node 4 has no replica")

    victim = cluster.members[groups(cluster)[0]["leader"] - 1]
    victim.kill()
    warning = f"node {victim.id} is unreachable"
    wait_until("a warning", lambda: warning in kvcli(cluster, "group status"), 30)
    cluster.start(TIMEOUT)
    change(cluster, "group remove 1")
    warning = f"node {victim.id} is "
    wait_until("the node is back", lambda: warning not in kvcli(cluster, "group status"), 30)
    change(cluster, "drain 4")
    expect(all(group["members"] == [1, 2, 3] for group in groups(cluster)), "node 4 has replicas")


def long_errors_are_wrapped_on_a_terminal(cluster: Cluster) -> None:
    words = ["group", "repair", str(groups(cluster)[0]["id"])]
    logged = kvcli(cluster, " ".join(words), code=1)
    expect(len(logged) > 81 and logged.count("\n") == 1, f"expected one long line: {logged}")
    terminal = Terminal(command_line(cluster, *words))
    expect(terminal.end(TIMEOUT) == 1, terminal.text)
    expect(terminal.text.split() == logged.split(), f"another text: {terminal.text}")
    expect(max(map(len, terminal.text.splitlines())) <= 80, f"not wrapped: {terminal.text}")


def commands_cover_all_groups(cluster: Cluster) -> None:
    total = sum(group["keys"] for group in groups(cluster))
    expect(int(kvcli(cluster, "dbsize")) == total, "DBSIZE misses a group")
    expect(len(kvcli(cluster, "keys list:*").split()) == LISTS, "KEYS misses a group")
    keys, cursor = set(), None
    while cursor != "0":
        cursor, *page = kvcli(cluster, f"scan {cursor or 0} count 1000").split()
        keys.update(page)
    expect(len(keys) == total, "SCAN misses a group")
    names = list("abcdefgh")
    kvcli(cluster, "", text="MULTI\n" + "".join(f"SET {n} {n}\n" for n in names) + "EXEC\n")
    values = kvcli(cluster, f"mget {' '.join(names)}").split()
    expect(values == names, f"the values after a transaction across groups: {values}")
    expect(int(kvcli(cluster, f"del {' '.join(names)}")) == len(names), "DEL misses a group")
    kvcli(cluster, "flushall")
    expect(all(group["keys"] == 0 for group in groups(cluster)), "FLUSHALL misses a group")


def loads_go_to_the_leaders(cluster: Cluster) -> None:
    def sets() -> list[str | None]:
        return [member.info("commandstats").get("cmdstat_set") for member in cluster.members]

    before = sets()
    report = json.loads(kvcli(cluster, "-w json bench -t set -c 8 -n 400 -r 100 -P 4"))[0]
    expect((report["requests"], report["errors"]) == (400, 0), f"bench: {report}")
    used = {m.id for m, old, new in zip(cluster.members, before, sets(), strict=True) if old != new}
    expect(used == {group["leader"] for group in groups(cluster)}, f"bench used nodes {used}")
    verdict = json.loads(kvcli(cluster, "-w json check consistency --seconds 1 -c 1"))
    expect(verdict["consistent"] and not verdict["skipped"], f"check consistency: {verdict}")
    expect(int(kvcli(cluster, "dbsize")) == 0, "bench or check has left keys")


def body(_: object) -> None:
    with Cluster() as cluster:
        cluster.start(TIMEOUT)
        with checks("sharding", cluster), bulk_load(cluster):
            grow_and_shrink(cluster)
            kvcli(cluster, "set stop 1")
        long_errors_are_wrapped_on_a_terminal(cluster)
        commands_cover_all_groups(cluster)
        loads_go_to_the_leaders(cluster)


if __name__ == "__main__":
    run(__doc__, body, limit=400)
