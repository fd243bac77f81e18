# SPDX-License-Identifier: Apache-2.0
"""Plain, Sentinel and cluster clients of redis-py and redis-rb write again after a switch, and stale readers stay.

The clients know only the first primary. The plain ones reach it through an address that is repointed when kvcli has
returned. The script prints each client's longest pause between two successful writes.
"""

# [test]
# topic = "regions"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 25
# cores = 0.5
# settings = ["io-threads", "sharded"]

import argparse
import itertools
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

import _harness  # noqa: F401
import environment
import redis
import wire
from balancer import Balancer
from cluster import Failure, expect, wait_until
from proxied import IS_SHARDED, group_count
from regions import Region, pair
from script import run, say
from sharded import TIMEOUT, add_check_names, expect_equal, expect_error, select_checks

# A client's arguments are its name, the repointed port and the nodes' client ports. It prints a line
# after each round in which it has written to all groups, and never creates a second client object.
PYTHON = """
import sys, time, redis
name, address, *ports = sys.argv[1], *map(int, sys.argv[2:])
nodes = [redis.cluster.ClusterNode("127.0.0.1", port) for port in ports]
kv = %s
while True:
    try:
        for number in range(6):
            kv.set(f"{name}:{number}", time.time())
        print(flush=True)
    except (redis.RedisError, redis.exceptions.RedisClusterException):
        pass
    time.sleep(0.1)
"""
RUBY = """
require "redis"
name, address, *ports = ARGV
kv = %s
$stdout.sync = true
loop do
  begin
    6.times { |number| kv.set("#{name}:#{number}", Time.now.to_f) }
    puts
  # redis-rb 4.8 lets this internal error escape if one node redirects before another has changed its slot map.
  rescue Redis::BaseError, Redis::Cluster::Node::ReloadNeeded
  end
  sleep 0.1
end
"""
PYTHON_CLIENTS = {
    "pooled": "redis.Redis('127.0.0.1', address)",
    "sentinel": "redis.Sentinel([('127.0.0.1', port) for port in ports]).master_for('kvd')",
    "cluster": "redis.RedisCluster(startup_nodes=nodes)",
    "cluster-with-fixed-seeds": "redis.RedisCluster(startup_nodes=nodes, dynamic_startup_nodes=False)",
    "cluster-with-replica-reads": "redis.RedisCluster(startup_nodes=nodes, dynamic_startup_nodes=False, "
    "load_balancing_strategy=redis.cluster.LoadBalancingStrategy.ROUND_ROBIN)",
}
RUBY_CLIENTS = {
    "plain": "Redis.new(host: '127.0.0.1', port: address)",
    "sentinel": "Redis.new(url: 'redis://kvd', sentinels: ports.map { { host: '127.0.0.1', port: _1 } })",
    "cluster": "Redis.new(cluster: ports.map { 'redis://127.0.0.1:' + _1 })",
}
PROGRAMS = {
    **{f"python-{k}": [sys.executable, "-c", PYTHON % v] for k, v in PYTHON_CLIENTS.items()},
    **{f"ruby-{k}": ["ruby", "-e", RUBY % v] for k, v in RUBY_CLIENTS.items()},
}


class Writer:
    """Notes when a client's process has completed a round of writes."""

    def __init__(self, name: str, process: subprocess.Popen[bytes]) -> None:
        self.name = name
        self.times: list[float] = []
        self._process = process
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self) -> None:
        for _ in self._process.stdout or []:
            self.times.append(time.monotonic())

    def wait_writing(self, region: Region) -> None:
        """Waits for three more rounds, which must have reached the cluster."""
        start, goal = time.time(), len(self.times) + 3

        def has_written() -> bool:
            expect(self._process.poll() is None, f"{self.name} has ended")
            return len(self.times) >= goal

        wait_until(f"{self.name} writes", has_written, TIMEOUT)
        written = region.call("MGET", *(f"{self.name}:{number}" for number in range(6)))
        expect(min(map(float, written)) > start, f"{self.name} writes to another cluster")

    def longest_pause(self, since: float) -> float:
        return max(b - a for a, b in itertools.pairwise(self.times) if b > since)


@contextmanager
def writers(primary: Region, address: Balancer) -> Iterator[list[Writer]]:
    ports = [str(address.port), *(str(member.client_port) for member in primary.members)]
    with ExitStack() as stack:
        started = []
        for name, program in PROGRAMS.items():
            command = ["setpriv", "--pdeathsig", "KILL", *program, name, *ports]
            process = stack.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE))
            stack.callback(process.kill)
            started.append(Writer(name, process))
        for writer in started:
            writer.wait_writing(primary)
        yield started


def plain_port(region: Region) -> int:
    member = region.members[0]
    return region.proxy_port(member) if IS_SHARDED else member.client_port


def clients_follow(first: Region, second: Region) -> None:
    with Balancer(plain_port(first)) as address, writers(first, address) as clients:
        for command, old, new in (
            ("switch", first, second),
            ("switch", second, first),
            ("promote --yes", first, second),
        ):
            new.wait_for(old)
            start = time.monotonic()
            new.kvcli("region", *command.split())
            address.target = plain_port(new)
            # Until the old primary has learned of a promotion, it takes the writes.
            new.wait_former_primaries()
            for client in clients:
                client.wait_writing(new)
            pauses = ", ".join(f"{it.name} {it.longest_pause(start):.1f}" for it in clients)
            say(f"{command}: the longest pauses in seconds: {pauses}")


def expect_closed(connection: wire.Wire, what: str) -> None:
    try:
        raise Failure(f"{what} has got {connection.receive()}")
    except wire.Disconnected as error:
        expect("timed out" not in str(error), f"{what} stays connected")


def ports_of(region: Region) -> list[int]:
    sentinel_ports = [int(it.info("server")["kvd_sentinel_port"]) for it in region.members]
    return sentinel_ports if IS_SHARDED else [it.client_port for it in region.members]


def replies_of_a_former_primary(old: Region, new: Region) -> None:
    node = old.members[0]
    with node.connect(TIMEOUT) as listener, old.proxy(timeout=TIMEOUT) as idle:
        listener.call("SUBSCRIBE", "+switch-master")
        idle.call("SET", "key", 1)
        old.yield_to(new)
        port = int(listener.receive()[2].split()[-1])
        expect(port in ports_of(new), f"+switch-master names port {port}")
        expect_closed(idle, "an idle connection")
    old.wait_for(new)

    def names_the_new_primary() -> bool:
        with node.connect() as here, new.members[0].connect() as there:
            questions = [("CLUSTER", "SLOTS"), ("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "kvd")]
            ours, theirs = ([it.call(*words) for words in questions] for it in (here, there))
        return ours[1] == theirs[1] and [r[:3] for r in ours[0]] == [r[:3] for r in theirs[0]]

    wait_until("both clusters name the same masters", names_the_new_primary, TIMEOUT, 0.1)
    with old.proxy() as plain:
        expect_error(plain, "SET key 2", "READONLY")
        expect_error(plain, "GET key", "READONLY")
        expect_closed(plain, "a client that has tried again")
    with node.connect() as connection:
        expect_error(connection, "SET key 2", "MOVED" if IS_SHARDED else "READONLY")
        expect_error(connection, "SET key 2", "MOVED 12539 ")
        if not IS_SHARDED:
            expect_error(connection, "SET key 2", "MOVED 12539 ")
        expect_closed(connection, "a client that ignores MOVED")
    old.kvcli("set", "key", 2, code=1)
    expect_equal(new.call("GET", "key"), b"1", "the key after the refused writes")


def stale_readers_stay(old: Region, new: Region) -> None:
    def read_with_every_client(region: Region) -> None:
        sentinel = redis.Sentinel([(it.host, it.client_port) for it in region.members])
        replica = sentinel.slave_for("kvd")
        # The pool has only this connection.
        replica.readonly()
        strategy = redis.cluster.LoadBalancingStrategy.ROUND_ROBIN
        for client in (replica, region.cluster_client(load_balancing_strategy=strategy)):
            expect_equal([client.get("key") for _ in range(4)], [b"1"] * 4, "stale reads")

    old.call("SET", "key", 1)
    new.wait_for(old)
    read_with_every_client(new)
    with old.proxy() as reader:
        reader.call("READONLY")
        old.yield_to(new)
        old.expect_copy_of(new)
        # Without the new primary, only the old one can answer.
        new.end()
        expect_equal(reader.call("GET", "key"), b"1", "a read on the same connection")
    read_with_every_client(old)


CHECKS = [clients_follow, replies_of_a_former_primary, stale_readers_stay]


def body(options: argparse.Namespace) -> None:
    environment.require_packages(["ruby", "ruby-redis"])
    for check in select_checks(CHECKS, options.names):
        with pair(group_count(), (3, 3) if check is clients_follow else (2, 2)) as regions:
            check(*regions)
        say(f"ok: {check.__name__}")


if __name__ == "__main__":
    run(__doc__, body, add_check_names)
