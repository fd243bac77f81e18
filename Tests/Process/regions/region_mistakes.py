# SPDX-License-Identifier: Apache-2.0
"""Restores, recoveries and second promotions neither destroy a standby's data nor stop the wrong cluster."""

# [test]
# topic = "regions"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 15
# cores = 0.5
# settings = ["io-threads", "sharded"]

import argparse
import shutil
import subprocess

import _harness  # noqa: F401
import wire
from cluster import Failure, binary, clean_environment, expect, wait_until
from proxied import IS_SHARDED, group_count
from regions import Region, pair, standby_of
from rejoins import Report, send
from script import run, say
from sharded import TIMEOUT, add_check_names, expect_equal, expect_error, select_checks


def two_promotions(first: Region, second: Region) -> None:
    with first.proxy() as subscriber:
        subscriber.call("SUBSCRIBE", "news")
        second.promote()
        first.wait_state("superseded")
        try:
            raise Failure(f"a subscriber has got {subscriber.receive()}")
        except wire.Disconnected as error:
            expect("timed out" not in str(error), "a subscriber stays connected")
    expect_equal(first.call("ROLE")[0], b"slave", "the role of a stopped primary")
    with first.proxy() as watcher:
        expect_error(watcher, "KV.WATCH", "READONLY")
    session = second.call("KV.SESSION", "NEW")
    second.end()
    first.promote()
    expect(first.call("KV.SESSION", "NEW") != session, "both primaries have issued one session id")
    first.wait_problem("has not learned")
    first.call("KV.REGION", "FORGET")
    first.wait_region("no problem", lambda status: status["problem"] is None)


def restored_standby(primary: Region, standby: Region) -> None:
    backup = standby.folder / "backup.kvd"
    standby.kvcli("--consistency", "stale", "snapshot", "save", backup)
    primary.call("FLUSHALL")
    with standby_of(primary.addresses, 1) as restored:
        standby.kvcli("snapshot", "restore", backup, "--data-dir", restored.members[0].data)
        restored.start().wait_problem("restored from")
        restored.promote()
        expect_equal(restored.call("GET", "key"), b"shipped", "the restored key")
        expect_equal(restored.region()["peer_cluster"], None, "the cluster that it would stop")


def recovered_old_primary(old: Region, new: Region) -> None:
    new.end()
    old.call("SET", "late", 1)
    old.end()
    new.start().promote()
    recover = [binary("kvd"), "recover", "--data-dir", old.members[0].data, "--yes"]
    subprocess.run(recover, env=clean_environment(), capture_output=True, check=True)
    refusal = old.start().kvcli("region", "rejoin", "--primary", new.addresses[0], code=1)
    expect("--old-cluster" in refusal, refusal)
    Report(old, new, "--old-cluster", old.region()["cluster"]).expect(differs="late")
    old.expect_copy_of(new)


def empty_primary(primary: Region, standby: Region) -> None:
    primary.call("DEL", "key")
    primary.end()
    primary.members[0].environment["KVD_STANDBY_OF"] = standby.addresses[0]
    primary.start().call("SET", "key", "again")
    standby.expect_copy_of(primary)


def rolled_back_primary(primary: Region, standby: Region) -> None:
    data, older = primary.members[0].data, primary.folder / "older"
    primary.end()
    shutil.copytree(data, older)
    primary.start()
    for _ in range(20):
        primary.call("INCR", "counter")
    standby.wait_for(primary)
    primary.end()
    shutil.rmtree(data)
    older.rename(data)
    primary.start()
    standby.wait_problem("log ends at")
    standby.end()
    for _ in range(40):
        primary.call("INCR", "counter")
    standby.start().wait_problem("log ends at")
    expect_equal(standby.call("GET", "counter", is_stale=True), b"20", "the standby's data")
    standby.call("KV.REGION", "FOLLOW", primary.region()["cluster"], *primary.addresses)
    standby.expect_copy_of(primary)


def two_standbys(primary: Region, standby: Region) -> None:
    with standby_of(primary.addresses, 1) as other:
        other.start().wait_for(primary)
        primary.yield_to(standby)
        other.promote()
        other.wait_problem("has also taken over")
        other.call("SET", "late", 1)
        Report(other, standby, "--old-cluster", other.region()["cluster"], "--no-wait").expect(
            differs="late"
        )


def expired_hash(old: Region, new: Region) -> None:
    old.call("HSET", "hash", "a", 1)
    new.wait_for(old)
    new.end()
    old.call("PEXPIRE", "hash", 20)
    wait_until("the hash expires", lambda: not old.call("EXISTS", "hash"), TIMEOUT)
    send(old, "HSET hash b 2")
    old.end()
    del new.members[0].environment["KVD_STANDBY_OF"]
    new.start().promote()
    old.start().wait_state("superseded")
    Report(old, new, "--merge").expect(removal="hash")


CHECKS = [
    restored_standby,
    # A sharded node cannot start on its directory after kvd recover.
    *([] if IS_SHARDED else [recovered_old_primary]),
    empty_primary,
    rolled_back_primary,
    two_standbys,
    expired_hash,
    two_promotions,
]


def body(options: argparse.Namespace) -> None:
    for check in select_checks(CHECKS, options.names):
        with pair(group_count(), (1, 1), election_timeout=300) as (primary, standby):
            primary.call("SET", "key", "shipped")
            standby.wait_for(primary)
            check(primary, standby)
        say(f"ok: {check.__name__}")


if __name__ == "__main__":
    run(__doc__, body, add_check_names)
