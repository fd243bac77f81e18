# SPDX-License-Identifier: Apache-2.0
"""Queues that clients of all members fill and take from by blocking pops, while leaders are killed.

Producers and consumers are redis-py's, with default options. Half of the consumers wait for ever, half ask again every second.
Every round kills the leader in the middle of it. Every element must come to one consumer, never to two; what is missing in
the end may be no more than what the killed member was handing out: one element for each of its consumers.
"""

# [test]
# topic = "failover"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 25
# cores = 0.5
# settings = ["io-threads", "cold", "sharded"]
# arguments.nightly = "--rounds 4"

import random
import threading
import time

import _harness  # noqa: F401
import redis

from cluster import expect, wait_until
from proxied import any_cluster, leader_of
from script import plural, run, say, spread

QUEUE = "jobs"
END = "end"


class Worker:
    """Does something through a member again and again, until it is done or has lost the member."""

    def __init__(self, member):
        self.member = member
        self.has_lost = False
        self.failure = None
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()

    def _run(self):
        try:
            with redis.Redis(port=self.member.client_port, decode_responses=True) as client:
                self.work(client)
        except redis.ConnectionError:
            self.has_lost = True
        except Exception as error:
            self.failure = f"{self}: {type(error).__name__}: {error}"

    def __str__(self):
        return f"{type(self).__name__.lower()} at member {self.member.id}"

    def join(self):
        self.thread.join(30)
        expect(not self.failure, self.failure)
        expect(not self.thread.is_alive(), f"{self} does not end")


class Producer(Worker):
    def __init__(self, member, name):
        self.name = name
        #: When each element was about to be pushed.
        self.begun = {}
        self.pushed = set()
        self.stopping = threading.Event()
        super().__init__(member)

    def work(self, client):
        while not self.stopping.is_set():
            element = f"{self.name}:{len(self.begun)}"
            self.begun[element] = time.monotonic()
            client.rpush(QUEUE, element)
            self.pushed.add(element)
            time.sleep(random.random() * 0.004)


class Consumer(Worker):
    def __init__(self, member, timeout):
        self.timeout = timeout
        #: Elements and when they came.
        self.taken = []
        super().__init__(member)

    def work(self, client):
        while True:
            found = client.blpop(["urgent", QUEUE], timeout=self.timeout)
            if found and found[1] == END:
                return
            if found:
                self.taken.append((found[1], time.monotonic()))


def kill_round(number, cluster, options):
    """One kill; how many elements were taken, how many lost, and how long each was on its way."""
    consumers = [
        Consumer(member, timeout) for member in cluster.members for timeout in [0, 1] * options.consumers]
    producers = [Producer(member, f"{number}.{member.id}") for member in cluster.members]
    time.sleep(0.5 + random.random() * 0.5)
    leader = leader_of(cluster, QUEUE)
    leader.kill()
    living = [worker for worker in producers + consumers if worker.member is not leader]
    counts = {worker: len(progress(worker)) for worker in living}
    wait_until(
        "producers and consumers at members that live go on",
        lambda: any(w.failure for w in living)
        or all(w.has_lost or len(progress(w)) > counts[w] + 5 for w in living), 20)
    for producer in producers:
        producer.stopping.set()
    for producer in producers:
        producer.join()
    for worker in living:
        expect(not worker.has_lost, f"{worker} has lost its connection, and the member lives")
    # Behind all else, one for each.
    survivors = [consumer for consumer in consumers if consumer.member is not leader]
    with redis.Redis(port=survivors[0].member.client_port) as client:
        client.rpush(QUEUE, *[END] * len(survivors))
        for consumer in consumers:
            consumer.join()
        expect(client.llen(QUEUE) == 0, "elements are left in the queue")
    lost, delays = check(producers, consumers, leader)
    leader.start()
    leader.wait_ready()
    cluster.wait_caught_up()
    return len(delays), lost, delays


def progress(worker):
    return worker.pushed if isinstance(worker, Producer) else worker.taken


def check(producers, consumers, killed):
    begun = {element: at for producer in producers for element, at in producer.begun.items()}
    taken = {}
    for consumer in consumers:
        for element, at in consumer.taken:
            expect(element not in taken, f"{element} was handed out twice")
            expect(element in begun, f"{element} was never pushed")
            taken[element] = at
    lost = [element for producer in producers for element in producer.pushed if element not in taken]
    most = sum(consumer.member is killed for consumer in consumers)
    expect(len(lost) <= most, f"{len(lost)} elements are lost, {most} could be under way: {lost[:5]}")
    return len(lost), [at - begun[element] for element, at in taken.items()]


def body(options):
    with any_cluster() as cluster:
        cluster.start()
        rounds = [kill_round(number, cluster, options) for number in range(options.rounds)]
        cluster.wait_equal()
    say(f"from push to pop: {spread([delay for _, _, delays in rounds for delay in delays])}")
    say(f"{plural(options.rounds, 'leader kill')}: {sum(count for count, _, _ in rounds):,} elements came to one consumer each, "
        f"{sum(lost for _, lost, _ in rounds)} were lost with the member that was handing them out")


def options(parser):
    parser.add_argument("--rounds", type=int, default=10, help="kills of the leader")
    parser.add_argument("--consumers", type=int, default=2, help="of each kind at each member")


if __name__ == "__main__":
    run(__doc__, body, options, limit=400)
