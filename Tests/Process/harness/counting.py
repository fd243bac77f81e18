# SPDX-License-Identifier: Apache-2.0
"""Stock clients that count, and notice what is lost, repeated or overtaken."""

import threading
import time

import environment  # noqa: F401
import redis

from cluster import expect, wait_until

PIPELINE = 50


class Counting:
    """One redis-py client that counts in a key of its own, until it is told to stop."""

    def __init__(self, name, pipelined, connect=None):
        """`connect`: makes its client, for one that looks for the leader instead of talking to one member."""
        self.connect = connect
        self.key = f"counted:{name}"
        self.pipelined = pipelined
        self.count = 0
        self.failure = None
        self.longest = 0.0

    def start(self, member=None):
        self.member = member
        self.longest = 0.0
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()

    def stop(self):
        self.stopping.set()
        self.thread.join(15)
        expect(not self.thread.is_alive(), f"{self.key}: a client does not end")
        expect(not self.failure, self.failure)

    def _run(self):
        try:
            with self.connect() if self.connect else redis.Redis(port=self.member.client_port) as client:
                while not self.stopping.is_set():
                    start = time.monotonic()
                    self._take(self._ask(client))
                    self.longest = max(self.longest, time.monotonic() - start)
        except Exception as error:
            self.failure = (
                f"{self.key} at {f'member {self.member.id}' if self.member else 'the leader'}, after {self.count:,}: "
                f"{type(error).__name__}: {error}")

    def _ask(self, client):
        if not self.pipelined:
            return [client.incr(self.key)]
        with client.pipeline(transaction=False) as pipeline:
            for _ in range(PIPELINE):
                pipeline.incr(self.key)
            return pipeline.execute()

    def _take(self, values):
        for value in values:
            expect(value == self.count + 1, f"INCR returned {value} after {self.count}")
            self.count = value


def wait_counting(clients, what, timeout=10):
    """Waits until each client has counted on; one that has failed is asked when it is stopped."""
    at_least = [client.count + PIPELINE for client in clients]
    wait_until(
        what,
        lambda: all(c.failure or c.count > before for c, before in zip(clients, at_least)), timeout)
