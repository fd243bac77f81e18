# SPDX-License-Identifier: Apache-2.0
"""A cluster at its memory limit evicts cache keys through a leader kill, and keeps its queue."""

# [test]
# topic = "overload"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 5
# settings = ["io-threads", "cold", "sharded"]

import _harness  # noqa: F401
import wire
from cluster import expect
from proxied import any_cluster
from script import run, say

LIMIT = 2 << 20
ROUNDS = 60
PIPELINE = 100
HOT_KEYS = 20
VALUE = b"x" * 1000


def pipeline(member, commands):
    with member.connect(timeout=30) as connection:
        connection.send_bytes(b"".join(wire.encode(*command) for command in commands))
        replies = [connection.receive() for _ in commands]
    errors = [reply for reply in replies if isinstance(reply, wire.ReplyError)]
    expect(not errors, f"member {member.id} refused {len(errors)} commands: {errors[:1]}")
    return replies


def main(_):
    with any_cluster(3) as cluster:
        for member in cluster.members:
            member.environment["KVD_MAX_MEMORY"] = str(LIMIT)
            member.environment["KVD_MAX_MEMORY_POLICY"] = "volatile-lru"
        cluster.start()
        hot = [f"hot:{number}" for number in range(HOT_KEYS)]
        pipeline(cluster.leader(), [("SET", key, VALUE, "EX", 1000) for key in hot])
        for turn in range(ROUNDS):
            if turn == ROUNDS // 2:
                cluster.leader().kill()
                cluster.leader()
            members = cluster.alive
            for member in members:
                pipeline(member, [("GET", key) for key in hot])
            writes = [("SET", f"cache:{turn}:{n}", VALUE, "EX", 1000) for n in range(PIPELINE)]
            pipeline(members[turn % len(members)], [*writes, ("RPUSH", "queue", turn)])

        cluster.start()
        cluster.wait_equal()
        leader = cluster.leader()
        queue, hot_count = pipeline(leader, [("LRANGE", "queue", 0, -1), ("EXISTS", *hot)])
        expect([int(item) for item in queue] == list(range(ROUNDS)), "the queue lost elements")
        expect(hot_count == HOT_KEYS, f"only {hot_count} of {HOT_KEYS} hot keys are left")
        size = int(leader.info("memory")["used_memory_dataset"])
        expect(0.8 * LIMIT < size < 1.02 * LIMIT, f"{size} bytes of data at a limit of {LIMIT}")
        say(f"wrote {ROUNDS * PIPELINE} kB; the members agree on {size} bytes of {LIMIT}")


if __name__ == "__main__":
    run(__doc__, main, limit=120)
