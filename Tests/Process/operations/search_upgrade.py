# SPDX-License-Identifier: Apache-2.0
"""An index of release 0.3.0 answers on every member throughout a rolling upgrade, sharded or not.

Afterwards it follows the Unicode rules, without being created again.
"""

# [test]
# topic = "operations"
# tier = "release"
# needs = ["binaries"]
# seconds = 30
# timeout = 3600
# no_sharded_setting = "It starts a sharded cluster itself."

import _harness  # noqa: F401
from cluster import Cluster, binary, wait_until
from releases import RELEASE_3, older_program
from script import run, say
from sharded import TIMEOUT, Sharded, expect_equal, pipeline

COUNT = 3000
QUERIES = [
    "FT.SEARCH i tea SORTBY n DESC LIMIT 0 3 RETURN 2 n t",
    "FT.SEARCH i VIỆT LIMIT 0 0",
    "FT.AGGREGATE i * GROUPBY 1 @g REDUCE SUM 1 @n AS sum SORTBY 1 @sum",
    "FT.AGGREGATE i * SORTBY 2 @n DESC MAX 2 GROUPBY 0 REDUCE TOLIST 1 @n",
]
#: It stores a result, so members that disagree get different states.
SCRIPT = "redis.call('RPUSH', 'counts', redis.call('FT.SEARCH', 'i', 'việt')[1])"


def call(member, *words):
    with member.connect(TIMEOUT) as connection:
        return connection.call(*words)


def upgrade(cluster, connect):
    is_sharded = isinstance(cluster, Sharded)
    for member in cluster.members:
        member.command = [str(older_program(RELEASE_3))]
    Cluster.start(cluster, TIMEOUT)
    with connect(cluster.members[0]) as connection:
        connection.call("FT.CREATE", "i", "SCHEMA", "t", "TEXT", "n", "NUMERIC", "g", "TAG")
        fields = ["t", "VIỆT tea, late—refund", "n"]
        pipeline(connection, [["HSET", f"d:{n}", *fields, n, "g", n % 7] for n in range(COUNT)])
        expected = [connection.call(*query.split()) for query in QUERIES]

    def count_new_matches():
        for member in cluster.members:
            for query, reply in zip(QUERIES, expected, strict=True):
                expect_equal(call(member, *query.split()), reply, f"{query} on {member.id}")
        return {call(member, "FT.SEARCH", "i", "việt refund")[0] for member in cluster.members}

    for member in cluster.members:
        expect_equal(count_new_matches(), {0}, "the matches by the old rules")
        if not is_sharded:
            call(member, "EVAL", SCRIPT, 0)
            cluster.wait_equal()
        expect_equal(member.terminate(30), 0, "the exit code")
        member.command = [binary("kvd")]
        member.start()
        member.wait_ready(TIMEOUT)
    wait_until("the new rules apply", lambda: count_new_matches() == {COUNT}, TIMEOUT)


def body(_):
    with Cluster(3) as cluster:
        upgrade(cluster, lambda member: member.connect(TIMEOUT))
        call(cluster.members[0], "EVAL", SCRIPT, 0)
        cluster.wait_equal()
    say("upgraded without sharding")
    with Sharded(groups=3, election_timeout=500) as cluster:
        upgrade(cluster, cluster.proxy)
        cluster.wait_replicas_equal()
    say("upgraded with sharding")


if __name__ == "__main__":
    run(__doc__, body, limit=3600)
