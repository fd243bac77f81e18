# SPDX-License-Identifier: Apache-2.0
"""A lost primary is shown and stopped after later changes of role, and addresses of the wrong cluster are skipped."""

# [test]
# topic = "regions"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 35
# cores = 0.25
# settings = ["sharded"]
#
# [variant.release_3]
# tier = "release"
# timeout = 3600
# arguments.release = "records_of_release_3"

import argparse
import json
from collections.abc import Iterator
from contextlib import contextmanager

import _harness  # noqa: F401
from balancer import Balancer
from cluster import binary, expect, wait_until
from debian_root import call
from proxied import group_count
from regions import Region, pair, standby_of
from rejoins import Report
from releases import RELEASE_3, older_program
from script import run, say
from sharded import TIMEOUT, add_check_names, expect_equal, expect_error, select_checks

QUICK = {"election_timeout": 300}
UNCONFIRMED = "not known to have stopped"


def id_of(region: Region) -> str:
    return str(region.region()["cluster"])


@contextmanager
def after_a_loss() -> Iterator[tuple[Region, str, Region, Region]]:
    """A and its id, B and C. A is down, B is promoted, and C is its new standby."""
    with pair(group_count(), (1, 1), **QUICK) as (a, b), standby_of(b.addresses, 1, **QUICK) as c:
        lost = id_of(a)
        a.end()
        output = b.kvcli("region", "promote", "--yes")
        expect(UNCONFIRMED in output and lost in output, output)
        c.start().wait_for(b)
        yield a, lost, b, c


def expect_stopped(old: Region, new: Region) -> None:
    """Starts an old primary, which has to refuse writes once the new one no longer lists it."""
    cluster = id_of(old.start()).encode()
    new.wait_region("the stop", lambda s: cluster not in [row[0] for row in s["former_primaries"]])
    for number in range(8):
        with old.proxy() as connection:
            expect_error(connection, f"SET lock:{number} old NX", "READONLY")
    expect_equal(old.region()["peer_cluster"], id_of(new), "the cluster that has stopped it")


def through_a_switch() -> None:
    with after_a_loss() as (a, lost, b, c):
        output = c.kvcli("region", "switch")
        expect(UNCONFIRMED in output and lost in output, output)
        c.wait_former_primaries(lost)
        b.end()
        c.end()
        c.start().wait_problem(lost)
        expect(f"Former primary: {lost}" in c.kvcli("region", "status"), "the status names A")
        expect_equal(
            json.loads(c.kvcli("-w", "json", "region", "status"))["formerPrimaries"],
            [{"cluster": lost, "addresses": a.addresses}],
            "the status as JSON",
        )
        c.call("SET", "lock", "new")
        expect_stopped(a, c)
        c.wait_region("no problem", lambda status: status["problem"] is None)
        Report(a, c).expect(differs="lock")
        a.expect_copy_of(c)
        # The first address of B's `--standby-of` now leads to A, and so does kvcli's first try.
        b.start().expect_copy_of(c)
        b.kvcli("region", "switch")


def through_a_second_promotion() -> None:
    with after_a_loss() as (a, first, b, c):
        second = id_of(b)
        b.end()
        c.promote()
        c.wait_former_primaries(first, second)
        expect_stopped(a, c)
        c.wait_former_primaries(second)
        expect_stopped(b, c)


def stopped_by_an_earlier_primary() -> None:
    """B stops A, but C has missed that."""
    with after_a_loss() as (a, _, b, c):
        c.end()
        expect_stopped(a, b)
        second = id_of(b)
        b.end()
        c.start().promote()
        c.wait_former_primaries(second)
        expect_equal(a.region()["peer_cluster"], id_of(c), "the peer of A")


def forgetting() -> None:
    with after_a_loss() as (_, first, b, c):
        second = id_of(b)
        b.end()
        c.promote()
        with c.proxy() as connection:
            expect_error(connection, "KV.REGION FORGET", "several former primaries")
            expect_error(connection, f"KV.REGION FORGET {'0' * 32}", "not a former primary")
            expect_error(connection, "KV.REGION FORGET A", "expected a cluster id")
        for _ in range(2):
            c.call("KV.REGION", "FORGET", first)
            c.wait_former_primaries(second)
        c.call("KV.REGION", "FORGET")
        c.wait_former_primaries()


def through_a_recovery() -> None:
    with pair(1, (1, 1), **QUICK) as (a, b):
        lost = id_of(a)
        a.end()
        b.promote()
        b.end()
        call(binary("kvd"), "recover", "--data-dir", b.members[0].data, "--yes")
        b.start().wait_problem(f"{lost} may still take writes")
        b.call("KV.REGION", "FORGET", lost)
        b.wait_region("no problem", lambda status: not status["problem"])


def old_primary_with_a_later_epoch() -> None:
    """A has switched twice while its promoted standby was down."""
    with pair(group_count(), (1, 1), **QUICK) as (a, b), standby_of(a.addresses, 1, **QUICK) as c:
        a.end()
        b.promote()
        b.end()
        a.start()
        c.start().wait_for(a)
        a.yield_to(c)
        a.wait_for(c)
        c.yield_to(a)
        b.start().wait_state("superseded")
        expect_equal(a.call("INCR", "key"), 1, "a write to the later primary")


def same_names_behind_balancers() -> None:
    """Both regions advertise one name, which in each region leads to its own cluster."""
    with (
        Region(1, group_count(), **QUICK) as east,
        Region(1, 1, **QUICK) as west,
        Balancer(east.node(1).client_port) as to_east,
        Balancer(west.node(1).client_port) as to_west,
        Balancer(east.node(1).client_port) as name,
    ):
        for region, other in ((east, to_west), (west, to_east)):
            region.node(1).environment |= {
                "KVD_ADVERTISE_CLIENT_ADDRESS": name.address,
                "KVD_STANDBY_OF": other.address,
            }
        # The option would make a new cluster a standby.
        option = east.node(1).environment.pop("KVD_STANDBY_OF")
        east.start().call("SET", "key", 0)
        east.end()
        east.node(1).environment["KVD_STANDBY_OF"] = option
        east.start()
        west.start().wait_for(east)
        west.kvcli("region", "switch", "--primary", to_east.address)
        east.expect_copy_of(west)
        for number in range(1, 4):
            to_west.drop_connections()
            west.call("SET", "key", number)
            east.expect_copy_of(west)
            east.wait_region("no problem", lambda status: status["problem"] is None)
        with east.node(1).connect() as connection:
            for _ in range(2):
                connection.send("SET", "key", 4)
                reply = str(connection.receive())
                expect(not reply.startswith("MOVED"), f"a client is sent in a circle: {reply}")
        east.kvcli("region", "switch")


def records_of_release_3() -> None:
    """That release has promoted B, and A still runs it."""
    with Region(1, group_count(), **QUICK) as a, standby_of(a.addresses, 1, **QUICK) as b:
        for region in (a, b):
            region.node(1).command = [str(older_program(RELEASE_3))]
            region.start()
        b.wait_for(a)
        for region, old in ((b, a), (a, b)):
            expect("were not checked" in region.kvcli("region", "switch"), "kvcli warns")
            old.wait_for(region)
        lost = id_of(a)
        a.end()
        b.promote()
        b.end()
        b.node(1).command = [binary("kvd")]
        b.start().wait_former_primaries(lost)
        with standby_of(b.addresses, 1, **QUICK) as c:
            wait_until(
                "version 16", lambda: b.node(1).info()["raft_machine_version"] != "15", TIMEOUT
            )
            c.start().wait_for(b)
            c.kvcli("region", "switch")
            c.wait_former_primaries(lost)
            a.start().wait_state("superseded")
            c.wait_former_primaries()


CHECKS = [
    through_a_switch,
    through_a_second_promotion,
    stopped_by_an_earlier_primary,
    forgetting,
    through_a_recovery,
    old_primary_with_a_later_epoch,
    same_names_behind_balancers,
]


def body(options: argparse.Namespace) -> None:
    # Release 0.3.0 has to be built first, so its check runs only by name.
    known = [*CHECKS, records_of_release_3] if options.names else CHECKS
    for check in select_checks(known, options.names):
        check()
        say(f"ok: {check.__name__}")


if __name__ == "__main__":
    run(__doc__, body, add_check_names)
