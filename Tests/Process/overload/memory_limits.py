# SPDX-License-Identifier: Apache-2.0
"""Members with different --max-memory agree on the smallest, until its member raises it or leaves."""

# [test]
# topic = "overload"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 5
# cores = 0.5
# settings = ["io-threads", "cold", "sharded"]

import _harness  # noqa: F401
import wire
from cluster import expect, wait_until
from proxied import IS_SHARDED, any_cluster
from script import run, say

MIB = 1 << 20


def wait_for_limit(members, limit):
    def limits():
        return {int(member.info("memory")["maxmemory"]) for member in members}

    wait_until(f"every member reports a limit of {limit} bytes", lambda: limits() == {limit}, 10)


def is_refused(member, size):
    with member.connect() as connection:
        connection.send("SET", "big", b"x" * size)
        reply = connection.receive()
        connection.call("DEL", "big")
    return isinstance(reply, wire.ReplyError) and str(reply).startswith("OOM ")


def main(_):
    with any_cluster(3) as cluster:
        small, large, unlimited = cluster.members
        small.environment["KVD_MAX_MEMORY"] = str(MIB)
        large.environment["KVD_MAX_MEMORY"] = str(8 * MIB)
        cluster.start()
        wait_for_limit(cluster.members, MIB)
        for member in cluster.members:
            expect(is_refused(member, 2 * MIB), f"member {member.id} exceeds the smallest limit")

        large.kill()
        cluster.start()
        cluster.wait_caught_up()
        wait_for_limit(cluster.members, MIB)

        with small.connect() as connection:
            connection.call("CONFIG", "SET", "maxmemory", 4 * MIB)
        wait_for_limit(cluster.members, 4 * MIB)
        if IS_SHARDED:
            # A group learns its share of the limit from the nodes' next reports.
            wait_until("the group has the limit", lambda: not is_refused(unlimited, 2 * MIB), 10)
        expect(not is_refused(unlimited, 2 * MIB), "the raised limit does not apply")

        small.kill()
        cluster.leader()
        with unlimited.connect() as connection:
            connection.call("KV.MEMBER", "REMOVE", small.id)
        wait_for_limit([large, unlimited], 8 * MIB)
        cluster.wait_equal()
        say(
            "the smallest limit applied on all members; it rose with CONFIG SET and after a removal"
        )


if __name__ == "__main__":
    run(__doc__, main, limit=120)
