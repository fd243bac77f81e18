# SPDX-License-Identifier: Apache-2.0
"""An HTTP watcher sees every change once and in order while leaders are killed.

Writers count in keys of their own through members that live, while a consumer of `/v1/events` loses its member again and again
and goes on at the next one from the last revision that it was told. In the end it has seen every number of every key once, in
order, and the last ones are what the store says.
"""

# [test]
# topic = "http"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 5
# settings = ["io-threads", "cold", "sharded"]
# arguments.nightly = "--rounds 4 --changes 20000"

import http.client
import json
import threading
import time

import _harness  # noqa: F401
import redis

from cluster import Failure, expect, free_ports, wait_until
from proxied import any_cluster
from script import plural, run, say


class Consumer:
    """Follows the keys that begin with `c:`; goes to the next member when it loses one."""

    def __init__(self, members):
        self.members = members
        self.place = 0
        self.revision = None
        self.seen = {}
        self.changes = 0
        self.moves = 0
        self.failure = None
        self.stopping = False
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()

    @property
    def member(self):
        return self.members[self.place % len(self.members)]

    def _run(self):
        try:
            while not self.stopping:
                try:
                    self._follow()
                except (OSError, http.client.HTTPException):
                    self.place += 1
                    self.moves += 1
                    time.sleep(0.02)
        except Exception as error:
            self.failure = f"consumer at member {self.member.id}: {type(error).__name__}: {error}"

    def _follow(self):
        connection = http.client.HTTPConnection("127.0.0.1", self.member.http_port, timeout=20)
        fields = {"Last-Event-ID": self.revision} if self.revision else {}
        connection.request("GET", "/v1/events?prefix=c:", headers=fields)
        response = connection.getresponse()
        if response.status != 200:
            raise OSError(response.status)
        event = {}
        while not self.stopping:
            line = response.readline()
            if not line:
                raise OSError("the connection has ended")
            name, _, value = line.decode().rstrip("\n").partition(": ")
            if name:
                event[name] = value
            elif event:
                self._take(event)
                event = {}

    def _take(self, event):
        kind = event.get("event")
        if kind == "set":
            data = json.loads(event["data"])
            number, last = int(data["value"]), self.seen.get(data["key"], 0)
            expect(number == last + 1, f"{data['key']} is {number} after {last}")
            self.seen[data["key"]] = number
            self.changes += 1
        elif kind == "begin":
            expect(not self.revision, f"revision {self.revision} was not known at member {self.member.id}")
        self.revision = event.get("id", self.revision)


class Writer:
    """Counts in a key of its own, in pipelines; each number once, whatever dies."""

    def __init__(self, member, name, total):
        self.key = f"c:{name}"
        self.total = total
        self.count = 0
        self.failure = None
        self.member = member
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()

    def _run(self):
        try:
            with redis.Redis(port=self.member.client_port) as client:
                while self.count < self.total:
                    with client.pipeline(transaction=False) as pipeline:
                        for _ in range(50):
                            pipeline.incr(self.key)
                        self.count = pipeline.execute()[-1]
        except Exception as error:
            self.failure = f"{self.key} at member {self.member.id}: {type(error).__name__}: {error}"


def body(options):
    with any_cluster() as cluster:
        for member, port in zip(cluster.members, free_ports(3)):
            member.http_port = port
        cluster.start()
        consumer = Consumer(cluster.members)
        wait_until("the consumer is told where it stands", lambda: consumer.revision or consumer.failure, 10)
        kills = 0
        total = options.changes // (options.rounds * 2)
        for number in range(options.rounds):
            leader = cluster.leader()
            survivors = [member for member in cluster.members if member is not leader]
            writers = [Writer(member, f"{number}.{member.id}", total) for member in survivors]
            wait_until(
                "writers count", lambda: all(w.failure or w.count > total // 4 for w in writers), 60)
            # The consumer's member dies too, if it is not the leader.
            leader.kill()
            kills += 1
            wait_until(
                "writers have counted", lambda: all(w.failure or w.count >= total for w in writers), 90)
            for writer in writers:
                expect(not writer.failure, writer.failure)
            leader.start()
            leader.wait_ready()
            cluster.wait_caught_up()
            # Next time, the leader is the consumer's member.
            expect(not consumer.failure, consumer.failure)
            if cluster.leader() is not consumer.member:
                with redis.Redis(port=consumer.member.client_port) as client:
                    client.execute_command("KV.MOVELEADER", consumer.member.id)
        with redis.Redis(port=cluster.members[0].client_port) as client:
            final = {key.decode(): int(client.get(key)) for key in client.scan_iter("c:*")}
        try:
            wait_until("the consumer has seen all", lambda: consumer.failure or consumer.seen == final, 30)
        except Failure as failure:
            raise Failure(f"{failure}: {consumer.seen} of {final}") from None
        expect(not consumer.failure, consumer.failure)
        consumer.stopping = True
    say(f"{plural(kills, 'leader kill')}, {consumer.moves} connections lost: {consumer.changes:,} changes of "
        f"{len(final)} keys seen, each once and in order")


def options(parser):
    parser.add_argument("--rounds", type=int, default=10, help="kills of the leader")
    parser.add_argument("--changes", type=int, default=100_000, help="of all keys together")


if __name__ == "__main__":
    run(__doc__, body, options, limit=500)
