# SPDX-License-Identifier: Apache-2.0
"""Messages published through every member, while leaders are killed, reach all subscribers in one order.

Subscribers and publishers are redis-py's, with default options. A publisher writes a value and tells of it in one transaction,
as Celery does. Every round kills the leader in the middle of it. Subscribers of the members that live must have got
the same messages in the same order, every one that was answered to its publisher among them, and none twice; those of the
killed member, the beginning of the same. Now and then a subscriber reads on its own member what it was told of.
"""

# [test]
# topic = "failover"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 25
# settings = ["io-threads", "cold", "sharded"]
# arguments.nightly = "--rounds 4"

import random
import threading
import time

import _harness  # noqa: F401
import redis

from cluster import expect, wait_until
from proxied import IS_SHARDED, any_cluster
from script import plural, run, say, spread

CHANNEL = "news"


class Subscriber:
    """Listens on a member until it is told of the end, or the member has died."""

    def __init__(self, member, protocol):
        self.member = member
        self.messages = []
        self.checked = 0
        self.failure = None
        self.died = False
        self.client = redis.Redis(port=member.client_port, protocol=protocol, decode_responses=True)
        self.reader = redis.Redis(port=member.client_port, decode_responses=True)
        self.listener = self.client.pubsub(ignore_subscribe_messages=True)
        self.listener.subscribe(CHANNEL)
        self.listener.get_message(timeout=5)
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()

    def _run(self):
        try:
            # In a sharded cluster, only a linearizable read must see the writes before a message.
            if not IS_SHARDED:
                self.reader.execute_command("READONLY")
            while True:
                message = self.listener.get_message(timeout=10)
                expect(message, f"member {self.member.id}: no message for 10 s")
                if message["data"] == "end":
                    return
                self.messages.append(message["data"])
                if len(self.messages) % 20 == 0:
                    self._check(message["data"])
        except redis.ConnectionError:
            self.died = True
        except Exception as error:
            self.failure = f"subscriber of member {self.member.id}: {type(error).__name__}: {error}"

    def _check(self, name):
        # A stale read: what this member shows at the moment.
        value = self.reader.get(name)
        expect(value == "done", f"{name} is {value} on member {self.member.id}, which has told of it")
        self.checked += 1

    def join(self):
        self.thread.join(30)
        expect(not self.thread.is_alive(), f"a subscriber of member {self.member.id} does not end")
        expect(not self.failure, self.failure)
        self.listener.close()
        self.client.close()
        self.reader.close()


class Publisher:
    """Publishes one message after the other through a member, as long as it lives."""

    def __init__(self, member, name):
        self.member = member
        self.name = name
        self.answered = []
        self.longest = 0.0
        self.failure = None
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()

    def _run(self):
        try:
            with redis.Redis(port=self.member.client_port) as client:
                while not self.stopping.is_set():
                    message = f"{self.name}:{len(self.answered)}"
                    start = time.monotonic()
                    # In a sharded cluster, a failover can lose the message of a transaction.
                    with client.pipeline(transaction=not IS_SHARDED) as transaction:
                        transaction.set(message, "done", ex=600)
                        transaction.publish(CHANNEL, message)
                        _, receivers = transaction.execute()
                    self.longest = max(self.longest, time.monotonic() - start)
                    expect(receivers >= 1, f"{message} reached {receivers} subscribers")
                    self.answered.append(message)
        except redis.ConnectionError:
            # Whether the last one was published is not known; the member should be dead.
            if self.member.is_alive:
                self.failure = f"publisher at member {self.member.id} has lost its connection"
        except Exception as error:
            self.failure = f"publisher at member {self.member.id}: {type(error).__name__}: {error}"

    def stop(self):
        self.stopping.set()
        self.thread.join(15)
        expect(not self.thread.is_alive(), f"a publisher at member {self.member.id} does not end")
        expect(not self.failure, self.failure)


def kill_round(number, cluster):
    """One kill; how many messages there were, how many were looked up, and the longest wait for an answer."""
    subscribers = [
        Subscriber(member, protocol) for member in cluster.members for protocol in (2, 3)]
    publishers = [
        Publisher(member, f"{number}.{member.id}.{place}") for member in cluster.members for place in range(2)]
    time.sleep(0.2 + random.random() * 0.3)
    leader = cluster.leader()
    survivors = [member for member in cluster.members if member is not leader]
    leader.kill()
    counts = [len(publisher.answered) for publisher in publishers]
    wait_until(
        "publishers at members that live go on",
        lambda: all(
            p.failure or p.member is leader or len(p.answered) > count + 20
            for p, count in zip(publishers, counts)), 10)
    for publisher in publishers:
        publisher.stop()
    with redis.Redis(port=survivors[0].client_port) as client:
        client.publish(CHANNEL, "end")
    for subscriber in subscribers:
        subscriber.join()
    check(subscribers, publishers, leader)
    leader.start()
    leader.wait_ready()
    cluster.wait_caught_up()
    return (
        len(subscribers[0].messages if subscribers[0].member is not leader else subscribers[-1].messages),
        sum(subscriber.checked for subscriber in subscribers),
        max(publisher.longest for publisher in publishers if publisher.member is not leader))


def check(subscribers, publishers, killed):
    whole = [s for s in subscribers if s.member is not killed]
    expect(all(not s.died for s in whole), "a subscriber of a member that lives has lost its connection")
    order = whole[0].messages
    expect(len(set(order)) == len(order), "a message came twice")
    for other in whole[1:]:
        expect(
            other.messages == order,
            f"subscribers of members {whole[0].member.id} and {other.member.id} differ: "
            f"{difference(order, other.messages)}")
    for subscriber in subscribers:
        count = len(subscriber.messages)
        expect(
            subscriber.messages == order[:count],
            f"the killed member's subscriber has heard {difference(order, subscriber.messages)}")
    heard = set(order)
    lost = [m for p in publishers for m in p.answered if m not in heard]
    expect(not lost, f"{len(lost)} messages were answered and never came: {lost[:5]}")


def difference(one, other):
    place = next((i for i, (a, b) in enumerate(zip(one, other)) if a != b), min(len(one), len(other)))
    return f"{one[place:place + 3]} and {other[place:place + 3]} at place {place}"


def body(options):
    with any_cluster() as cluster:
        cluster.start()
        rounds = [kill_round(number, cluster) for number in range(options.rounds)]
        cluster.wait_equal()
    say(f"longest answer of a round, its kill included: {spread([longest for _, _, longest in rounds])}")
    say(f"{plural(options.rounds, 'leader kill')}: {sum(count for count, _, _ in rounds):,} messages came to all subscribers in one "
        f"order, none that was answered is missing; {sum(checked for _, checked, _ in rounds):,} values read where they were told of")


def options(parser):
    parser.add_argument("--rounds", type=int, default=10, help="kills of the leader")


if __name__ == "__main__":
    run(__doc__, body, options, limit=400)
