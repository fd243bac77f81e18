# SPDX-License-Identifier: Apache-2.0
"""Reads stay linearizable while leases are turned on and off, one member at a time.

The setting changes by SIGHUP and by restarts, with clients on every member. After each change the
leader is paused or killed, so elections also happen while the members' settings differ. A lease also
holds when the followers restart with a shorter election timeout.
"""

# [test]
# topic = "faults"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 20
# settings = ["io-threads", "cold"]
# no_sharded_setting = "INFO shows the lease of only one group"

import argparse
import random
import re
import signal
import time
from collections.abc import Callable, Sequence
from pathlib import Path

import _harness  # noqa: F401
import wire
from cluster import Cluster, Member, expect, wait_until
from linearizability import check_checker
from registers import Histories
from script import run, say

TIMEOUT = 20


def settings_file(member: Member) -> Path:
    return member.folder / f"kvd-{member.id}.conf"


def write_setting(member: Member, is_on: bool) -> None:
    settings_file(member).write_text(f"leases = {str(is_on).lower()}\n")


def shows(member: Member, field: str, is_on: bool) -> bool:
    return member.status().get(field) == str(int(is_on))


def reload(member: Member) -> None:
    def records() -> list[str]:
        return re.findall(r"reloaded settings (.*)\n", member.log.read_text())

    before = len(records())
    member.signal(signal.SIGHUP)
    record = wait_until(f"member {member.id} reloads", lambda: records()[before:], TIMEOUT)[0]
    is_changed = "changed=leases" in record.split() and "needs_restart" not in record
    expect(is_changed, f"member {member.id} reloaded its settings with {record}")


def restart(member: Member) -> None:
    """Stops the member cleanly or kills it, and starts it at once, while a lease may still run."""
    random.choice([member.terminate, member.kill])()
    member.start()
    member.wait_ready(TIMEOUT)


def kill_leader(cluster: Cluster) -> None:
    cluster.leader(TIMEOUT).kill()
    cluster.start(TIMEOUT)


def pause_leader(cluster: Cluster, restarted: Sequence[Member] = ()) -> None:
    """The old leader wakes up to a read of a key that its successor has overwritten."""
    leader, value = cluster.leader(TIMEOUT), b"%d" % time.monotonic_ns()
    others = [member for member in cluster.members if member is not leader]

    def overwrite() -> bool:
        with cluster.leader(TIMEOUT, among=others).connect(TIMEOUT) as writer:
            writer.send("SET", "probe", value)
            return writer.receive() == "OK"

    with leader.connect(TIMEOUT) as reader:
        reader.call("PING")
        leader.pause()
        for member in restarted:
            member.kill()
            member.start()
        for member in restarted:
            member.wait_ready(TIMEOUT)
        wait_until("a new leader takes a write", overwrite, TIMEOUT)
        reader.send("GET", "probe")
        leader.resume()
        reply = reader.receive()
    is_refused = isinstance(reply, wire.ReplyError) and str(reply).startswith("CLUSTERDOWN")
    expect(reply == value or is_refused, f"member {leader.id} read {reply!r}, not {value!r}")


def check_lease(cluster: Cluster, histories: Histories, is_on: bool) -> None:
    """Checks the leader's lease, once all members have the same setting."""

    def has_switched() -> bool:
        return shows(cluster.leader(TIMEOUT), "raft_holds_lease", is_on)

    wait_until(f"the leader shows raft_holds_lease:{is_on:d}", has_switched, TIMEOUT)
    histories.wait_for_progress(TIMEOUT)
    if not is_on:
        holders = [m.id for m in cluster.members if shows(m, "raft_holds_lease", True)]
        expect(not holders, f"members {holders} hold a lease, although leases are off")


def switch(
    cluster: Cluster,
    histories: Histories,
    apply: Callable[[Member], None],
    is_on: bool,
    has_faults: bool,
) -> None:
    members = random.sample(cluster.members, 3)
    faults = random.sample([pause_leader, pause_leader, kill_leader], 3)
    for member, fault in zip(members, faults, strict=True):
        write_setting(member, is_on)
        apply(member)
        wait_until(
            f"member {member.id} shows raft_leases:{is_on:d}",
            lambda member=member: shows(member, "raft_leases", is_on),
            TIMEOUT,
        )
        if has_faults:
            fault(cluster)
        histories.wait_for_progress(TIMEOUT)
    check_lease(cluster, histories, is_on)
    if has_faults and is_on:
        pause_leader(cluster)
        check_lease(cluster, histories, is_on)
    order = ", ".join(str(member.id) for member in members)
    say(f"leases {'on' if is_on else 'off'} by a {apply.__name__} of members {order}")


def shorten_timeout() -> None:
    """The followers restart with a short timeout, while their long promises still run."""
    with Cluster() as cluster:
        for member in cluster.members:
            member.environment |= {"KVD_LEASES": "true", "KVD_ELECTION_TIMEOUT": "4000"}
        leader = cluster.start(TIMEOUT).leader()
        wait_until("a lease", lambda: shows(leader, "raft_holds_lease", True), TIMEOUT)
        followers = cluster.followers()
        for member in followers:
            member.environment["KVD_ELECTION_TIMEOUT"] = "300"
        pause_leader(cluster, restarted=followers)
    say("a lease holds through restarts with a shorter timeout")


def body(options: argparse.Namespace) -> None:
    check_checker()
    shorten_timeout()
    # The first switches have no faults, to show that a reload needs no election to take effect.
    plan = [(reload, False), *[(reload, True), (restart, True)] * options.rounds]
    with Cluster() as cluster:
        for member in cluster.members:
            write_setting(member, False)
            member.environment["KVD_CONFIG"] = str(settings_file(member))
        cluster.start(TIMEOUT)
        with Histories(cluster, clients=6, registers=3, stays=True) as histories:
            check_lease(cluster, histories, False)
            for apply, has_faults in plan:
                for is_on in (True, False):
                    switch(cluster, histories, apply, is_on, has_faults)
            histories.stop()
        say(histories.judge()[1])
        cluster.wait_equal()


def options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--rounds", type=int, default=1, help="of four switches each (default: 1)")


if __name__ == "__main__":
    run(__doc__, body, options)
