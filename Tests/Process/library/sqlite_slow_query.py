# SPDX-License-Identifier: Apache-2.0
"""During a query of 15 s, writes and other queries go on through the same member.

The members of Examples/ReplicatedSQLite log the start and the end of each query. Those lines give
the order of events, and show that the slow query runs once.
"""

# [test]
# topic = "library"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 20

import subprocess
import tempfile
from pathlib import Path

import _harness  # noqa: F401
from cluster import expect, wait_until
from script import run, say
from sharded import expect_equal
from sqlite_cluster import Cluster, build

#: Counts the table's rows again and again for 15 s, with some other work each time.
#: SQLite reads the clock again after each result row, if the argument is not a constant.
SLOW = """/* slow */ WITH d(n) AS (VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9))
    SELECT (SELECT count(*) FROM rows WHERE a.n >= 0),
        (SELECT count(*) FROM d, d, d, d, d, d WHERE a.n >= 0)
    FROM d a, d b, d c, d e, d f
    WHERE julianday(substr('now', 1 + 0 * (a.n + b.n + c.n + e.n + f.n)))
        < (SELECT julianday('now', '+15 seconds'))"""
STARTED, ENDED = (f'query {event} sql="/* slow */' for event in ("started", "ended"))
ROUNDS = 5


def leader(cluster):
    def leads(member):
        log = member.log.read_text()
        return log.rfind("became leader") > log.rfind("following the leader")

    return wait_until("a leader", lambda: next(filter(leads, cluster.members), None), 60)


def write_and_read(cluster, member):
    """Runs a write and a query in turns until the slow query ends. Returns the number of turns."""
    rounds = 0
    while not member.has_logged(ENDED):
        rounds += 1
        cluster.call("execute", "INSERT INTO rows VALUES (?, 0)", str(rounds))
        count = cluster.call("query", "/* fast */ SELECT count(*) FROM rows")
        expect_equal(int(count), rounds, "the rows that a later query sees")
    return rounds


def check_order(cluster, member):
    """A fast query starts only after its write is acknowledged, so its line stands for both."""
    logs = [other.log.read_text() for other in cluster.members]
    expect_equal(sum(log.count(STARTED) for log in logs), 1, "the runs of the slow query")
    during = member.log.read_text().partition(STARTED)[2].partition(ENDED)[0]
    fast = during.count('query ended sql="/* fast */')
    expect(fast >= ROUNDS, f"only {fast} writes and queries ended during the slow query")
    expect("following the leader" not in during, "the writes went through another member")
    return fast


def body(_):
    with tempfile.TemporaryDirectory(prefix="raft-sqlite-") as name:
        folder = Path(name)
        with Cluster(build(folder / "rsqlite"), [folder / n for n in "abc"]) as cluster:
            member = leader(cluster)
            cluster.connect_only_to(member)
            words = [cluster.program, "query", SLOW]
            with subprocess.Popen(words, env=cluster.env, stdout=subprocess.PIPE) as slow:
                try:
                    wait_until("the slow query starts", lambda: member.has_logged(STARTED), 60)
                    rounds = write_and_read(cluster, member)
                    answer = slow.communicate(timeout=60)[0].split()
                finally:
                    slow.kill()
            expect_equal(slow.returncode, 0, "the exit code of the slow query's client")
            expect_equal(set(answer), {b"0|1000000"}, "the answer, without the later writes")
            fast = check_order(cluster, member)
    say(f"{fast} of {rounds} writes and queries ended during the slow query, which ran once")


if __name__ == "__main__":
    run(__doc__, body)
