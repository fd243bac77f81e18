# SPDX-License-Identifier: Apache-2.0
"""A hundred clients ask for much more than a member could hold; half of them never take a reply.

Each sends a SET of 1 to 30 MB and thousands of GETs of it in one piece. The member's memory stays below its data, the
budget for clients and 64 MiB; every reply that is read is right; small commands of others are answered within 100 ms
at the median.
"""

# [test]
# topic = "overload"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 15
# timed = true
# settings = ["io-threads", "sharded"]
# arguments.nightly = "--seconds 12"

import multiprocessing
import os
import selectors
import socket
import statistics
import threading
import time

import _harness  # noqa: F401
import wire
from cluster import expect
from proxied import any_cluster
from script import run, say

BUDGET = 256 << 20
SLACK = 64 << 20
MEGABYTES = (1, 1, 1, 2, 2, 3, 4, 8, 16, 30)
READS = 5000
CHUNK = 1 << 20
# What everybody's values are parts of.
BLOCK = memoryview(os.urandom(1 << 20) * (MEGABYTES[-1] + 1))


class Greedy:
    """A client that sends all it has to say as fast as it may, and holds each byte it gets against what is right."""

    def __init__(self, port, number, reads):
        self.port = port
        self.reads = reads
        size = MEGABYTES[number % len(MEGABYTES)] * 1_000_000
        value = BLOCK[number:number + size]
        key = f"greedy:{number}"
        bulk = b"$%d\r\n" % size
        self.request = [
            b"*3\r\n$3\r\nSET\r\n$%d\r\n%s\r\n%s" % (len(key), key.encode(), bulk), value,
            b"\r\n" + wire.encode("GET", key) * READS]
        self.reply = [bulk, value, b"\r\n"]
        self.replies = 0
        self.doubts = 0
        self.wrong = None
        self.connect()

    def connect(self):
        self.socket = socket.create_connection(("127.0.0.1", self.port), 5)
        self.socket.setblocking(False)
        self.output = [memoryview(part) for part in self.request]
        self.expected = [memoryview(b"+OK\r\n")]
        self.is_set = False

    @property
    def interest(self):
        reads = selectors.EVENT_READ if self.reads else 0
        return reads | (selectors.EVENT_WRITE if self.output else 0)

    def work(self, events):
        """Sends and receives what is possible at once."""
        try:
            if events & selectors.EVENT_WRITE:
                rest = self.output[0][self.socket.send(self.output[0][:CHUNK]):]
                self.output[:1] = [rest] if rest else []
            if events & selectors.EVENT_READ:
                self.take(memoryview(self.socket.recv(CHUNK)))
        except OSError as error:
            self.wrong = f"after {self.replies} replies: {error}"

    def take(self, data):
        if not data:
            self.wrong = f"closed after {self.replies} replies"
        if not self.is_set and data[:1] == b"-":
            # A machine that is too slow for such a SET says so; the client begins anew.
            self.doubts += 1
            self.socket.close()
            return
        while data:
            part = self.expected[0]
            count = min(len(data), len(part))
            if data[:count] != part[:count]:
                self.wrong = f"after {self.replies} replies: {bytes(data[:100])}"
                return
            data = data[count:]
            self.expected[:1] = [part[count:]] if count < len(part) else []
            if not self.expected:
                self.replies += self.is_set
                self.is_set = True
                self.expected = [memoryview(part) for part in self.reply]


def be_greedy(port, count, seconds, pipe):
    """The life of the process that the greedy clients have for themselves."""
    selector = selectors.DefaultSelector()
    clients = [Greedy(port, number, reads=number // len(MEGABYTES) % 2 == 0) for number in range(count)]
    for client in clients:
        selector.register(client.socket, client.interest, client)
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        for key, events in selector.select(0.1):
            client = key.data
            client.work(events)
            if client.socket.fileno() < 0:
                selector.unregister(key.fileobj)
                client.connect()
                selector.register(client.socket, client.interest, client)
            elif client.wrong or not client.interest:
                selector.unregister(client.socket)
            elif client.interest != key.events:
                selector.modify(client.socket, client.interest, client)
    pipe.send([(client.replies, client.doubts, client.wrong) for client in clients if client.reads])


class Modest(threading.Thread):
    """A client with small commands, one by one, until it is told to stop."""

    def __init__(self, member, number):
        super().__init__(daemon=True)
        self.member = member
        self.key = f"modest:{number}"
        self.times = []
        self.errors = []
        self.failure = None
        self.stopping = threading.Event()

    def run(self):
        try:
            with wire.Wire(self.member.client_port, timeout=10) as connection:
                while not self.stopping.wait(0.01):
                    text = str(len(self.times))
                    for command in (("SET", self.key, text), ("GET", self.key)):
                        start = time.monotonic()
                        connection.send(*command)
                        reply = connection.receive()
                        self.times.append(time.monotonic() - start)
                        if isinstance(reply, wire.ReplyError):
                            self.errors.append(str(reply))
                            break
                    else:
                        expect(reply == text.encode(), f"{self.key} is {reply}, not {text}")
        except Exception as error:
            self.failure = f"after {len(self.times)} commands: {error}"

    def stop(self):
        self.stopping.set()
        self.join(15)


def resident(member):
    for line in open(f"/proc/{member.process.pid}/status", encoding="ascii"):
        if line.startswith("VmRSS:"):
            return int(line.split()[1]) << 10
    return 0


def watch(member, seconds):
    """The most memory that the member has beyond its data, in bytes, and its data at the end."""
    most, data = 0, 0
    deadline = time.monotonic() + seconds
    with wire.Wire(member.client_port, timeout=10) as connection:
        while time.monotonic() < deadline:
            memory = resident(member)
            text = connection.call("INFO", "memory").decode()
            data = int(text.split("used_memory_dataset:")[1].split()[0])
            most = max(most, memory - data)
            time.sleep(0.05)
    return most, data


def body(options):
    with any_cluster() as cluster:
        cluster.start()
        leader = cluster.leader()
        receiver, sender = multiprocessing.Pipe(duplex=False)
        greedy = multiprocessing.get_context("fork").Process(
            target=be_greedy, args=(leader.client_port, options.clients, options.seconds, sender),
            daemon=True)
        greedy.start()
        modest = [Modest(leader, number) for number in range(4)]
        for client in modest:
            client.start()
        most, data = watch(leader, options.seconds)
        for client in modest:
            client.stop()
        served = receiver.recv()
        greedy.join()
        times = [seconds for client in modest for seconds in client.times]
        errors = [error for client in modest for error in client.errors]
        replies = sum(count for count, _, _ in served)
        say(f"{options.clients} greedy clients, {data >> 20} MiB of data: at most {most >> 20} MiB more memory; "
            f"{replies:,} long replies to {sum(count > 0 for count, _, _ in served)} of {len(served)} that read, "
            f"{sum(doubts for _, doubts, _ in served)} long writes in doubt; "
            f"{len(times):,} small ones, median {statistics.median(times) * 1000:.1f} ms, "
            f"longest {max(times) * 1000:.0f} ms, {len(errors)} errors")
        for problem in [client.failure for client in modest] + [wrong for _, _, wrong in served]:
            expect(not problem, problem)
        expect(most <= BUDGET + SLACK, f"{most >> 20} MiB are more than {(BUDGET + SLACK) >> 20}")
        expect(statistics.median(times) <= 0.1, "small commands wait")
        expect(len(errors) <= len(times) / 100, f"small commands were refused: {errors[-1:]}")
        expect(replies > len(served), "those who read get their replies")
        cluster.wait_caught_up()
        cluster.wait_equal()


def options(parser):
    parser.add_argument("--clients", type=int, default=100)
    parser.add_argument("--seconds", type=float, default=30)


if __name__ == "__main__":
    run(__doc__, body, options, limit=200)
