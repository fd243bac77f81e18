# SPDX-License-Identifier: Apache-2.0
"""Two clusters with TLS, 80 ms apart, account for every write through a switch, a partition, a promotion and a rejoin."""

# [test]
# topic = "regions"
# tier = "nightly"
# needs = ["binaries", "root"]
# seconds = 100
# cores = 0.5
# settings = ["sharded"]

import argparse
import json

import _harness  # noqa: F401
from cluster import expect
from distant_regions import LongLink, SecureRegion, distant_pair
from proxied import group_count
from regions import Transfers
from rejoins import Report, send
from script import run, say
from sharded import expect_equal


def switch(old: SecureRegion, new: SecureRegion) -> None:
    # Each transfer returns its number, so a lost or repeated one fails the load.
    with Transfers(old, new) as transfers:
        transfers.advance()
        result = new.kvcli("-w", "json", "region", "switch", *old.login("--primary-"))
        transfers.advance()
    expect(int(new.call("GET", "transfers")) >= transfers.count, "the switch has lost nothing")
    Transfers.expect_whole(new)
    old.expect_copy_of(new)
    say(f"the switch stopped writes for at most {json.loads(result)['stoppedMilliseconds']} ms")


def partition(primary: SecureRegion, standby: SecureRegion, link: LongLink) -> None:
    link.cut()
    send(primary, ";".join(f"SET doomed:{number} 1" for number in range(30)))
    standby.wait_region("the lag rises", lambda status: status["lag_ms"] > 3000)
    output = standby.kvcli("region", "switch", *primary.login("--primary-"), code=1)
    expect("not ready" in output, output)
    link.heal()
    standby.expect_copy_of(primary)


def promote_and_rejoin(old: SecureRegion, new: SecureRegion, link: LongLink) -> None:
    acknowledged: dict[str, str | None] = {}
    for n in range(30):
        if n == 10:
            link.cut()
        if n == 20:
            new.kvcli("region", "promote", "--yes", *old.login("--primary-"))
        send(old, f"MULTI; SET left:{n} {n}; SET right:{n} {n}; DEL doomed:{n}; EXEC")
        acknowledged |= {f"left:{n}": str(n), f"right:{n}": str(n), f"doomed:{n}": None}
    conflicts = (15, 25)
    for n in conflicts:
        new.call("SET", f"left:{n}", "new")
    link.heal()
    old.wait_state("superseded")

    report = Report(old, new, "--merge", *new.login("--primary-"))
    data = {key.decode(): value.decode() for key, value in new.strings().items()}
    missing = {key for key, value in acknowledged.items() if data.get(key) != value}
    whole = {f"{name}:{n}" for name in ("left", "right", "doomed") for n in conflicts}
    expect_equal(missing, whole, "the changes that are not in the cluster")
    for key in missing:
        wanted = f'value="{acknowledged[key]}"' if acknowledged[key] else "change=deleted"
        expect(wanted in report.lines.get(key, ""), f"the report has {key} with {wanted}")
    expect_equal([data[f"left:{n}"] for n in conflicts], ["new", "new"], "the new primary's writes")
    old.expect_copy_of(new)


def body(_: argparse.Namespace) -> None:
    groups = group_count()
    with distant_pair(groups) as (first, second, link):
        round_trip = min(link.measure_round_trip() for _ in range(3))
        expect(round_trip >= 0.08, "the link delays packets")
        switch(first, second)
        partition(second, first, link)
        promote_and_rejoin(second, first, link)
    say(f"ok: groups={groups}, round trip {round_trip * 1000:.0f} ms")


if __name__ == "__main__":
    run(__doc__, body)
