# SPDX-License-Identifier: Apache-2.0
"""Stock clients with default settings keep working while the leader is killed again and again.

Predis and redis-rb use Sentinel and read from replicas. redis-py and valkey-glide use their Cluster
clients. Each program in the folder `failover` takes ports as arguments. For every line on its
standard input it writes that value to a key, reads the key, and prints what it read.

The script also checks what other clients rely on: Sentinel's events (Jedis, Lettuce, go-redis),
agreement of ROLE and INFO with the Sentinel replies (ioredis), and TCP keepalive.
"""

# [test]
# topic = "compatibility"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 20
# cores = 0.5
# settings = ["io-threads", "cold"]
# arguments.nightly = "--kills 3"
# no_sharded_setting = "it needs Sentinel; sharded_clients.py covers Cluster clients"

import select
import socket
import subprocess
import time
import uuid
from contextlib import ExitStack
from pathlib import Path

import _harness  # noqa: F401
import environment
import wire
from cluster import Cluster, clean_environment, expect, free_ports, wait_until
from redis.cluster import ClusterNode, RedisCluster
from script import run, say, spread

PROGRAMS = environment.HERE.parent / "compatibility/failover"
GLIDE = ["valkey-glide-sync==2.5.3"]
PACKAGES = ["php-cli", "php-predis", "ruby", "ruby-redis"]


class Program:
    """A client program that runs until the `with` statement ends."""

    def __init__(self, name, command, ports):
        self.name = name
        self.process = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", *command, *map(str, ports)],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
            env=clean_environment(PYTHONDONTWRITEBYTECODE="1"),
        )

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def begin(self, value):
        self.process.stdin.write(value + "\n")
        self.process.stdin.flush()

    def finish(self, value):
        is_ready = select.select([self.process.stdout], [], [], 40)[0]
        line = self.process.stdout.readline().strip() if is_ready else "nothing within 40 s"
        expect(line == value, f"{self.name} wrote {value!r} and printed {line!r}")


def sentinel_port(member):
    return int(member.info("server")["kvd_sentinel_port"])


def replicas(member):
    """The flags of each replica by its port, as one Sentinel reports them."""
    with member.connect() as connection:
        rows = connection.call("SENTINEL", "REPLICAS", "kvd")
    fields = [dict(zip(row[::2], row[1::2], strict=True)) for row in rows]
    return {int(row[b"port"]): row[b"flags"].decode() for row in fields}


def wait_healthy(cluster):
    cluster.start()
    cluster.wait_caught_up()
    wait_until(
        "every member lists two healthy replicas",
        lambda: all(list(replicas(m).values()) == ["slave"] * 2 for m in cluster.members),
        10,
    )


def check_roles(cluster):
    """Each address that a Sentinel names reports the role that it is named for."""
    leader = cluster.leader()
    for member in cluster.members:
        named = {port: "slave" for port in replicas(member)} | {leader.client_port: "master"}
        # Programs that know only one client address must find a master there.
        for port, role in (named | {member.client_port: "master"}).items():
            with wire.Wire(port) as connection:
                said = connection.call("ROLE")[0].decode()
                expect(said == role, f"ROLE on port {port} says {said}, not {role}")
                info = connection.call("INFO", "replication").decode()
                expect(f"role:{role}\r\n" in info, f"INFO on port {port} says {info}")
                expect(connection.call("SET", "a", port) == "OK", f"port {port} takes no write")
    say("ROLE and INFO agree with the Sentinel replies, and every port accepts writes")


def check_keepalive(member):
    """The kernel runs its keepalive timer (2) on the member's side of an idle connection."""

    def has_timer(port, client):
        ends = [f"0100007F:{port:04X}", f"0100007F:{client.getsockname()[1]:04X}"]
        rows = (line.split() for line in Path("/proc/net/tcp").read_text().splitlines())
        return any(row[1:3] == ends and row[5].startswith("02:") for row in rows)

    for port in (member.client_port, sentinel_port(member), member.http_port, member.peer_port):
        with socket.create_connection(("127.0.0.1", port)) as client:
            wait_until(f"keepalive on port {port}", lambda p=port: has_timer(p, client), 2)
    say("TCP keepalive is on for clients, HTTP and peers")


def check_all_commands(client):
    """redis-py finds a slot for every command that has keys, which it does from COMMAND."""
    count = 0
    node = client.get_default_node().redis_connection
    with wire.Wire(node.connection_pool.connection_kwargs["port"]) as connection:
        commands = connection.call("COMMAND")
    for name, arity, _, _, _, _, _, _, specs, _ in (c for top in commands for c in [top, *top[9]]):
        # redis-py routes shard subscriptions in its PubSub class, not from COMMAND.
        if not specs or name in (b"ssubscribe", b"sunsubscribe"):
            continue
        words = name.decode().upper().split("|")
        # "1" serves as a key, a key count and a value.
        arguments = ["1"] * max(abs(arity) - len(words), 3 if arity < 0 else 0)
        if words[0].startswith("XREAD"):
            arguments = ["GROUP", "g", "c"] * (words[0] != "XREAD") + ["STREAMS", "1", "0"]
        if words[0] in ("KV.IDEM", "KV.ONCE"):
            arguments = ["7"] * (1 if words[0] == "KV.IDEM" else 2) + ["INCR", "1"]
        slot = client.determine_slot(" ".join(words), *arguments)
        expect(slot == client.keyslot("1"), f"redis-py sends {words} to slot {slot}")
        count += 1
    client.delete("{k}a", "{k}b", "{k}l", "{k}s")
    client.zadd("{k}a", {"x": 1, "y": 2})
    client.zadd("{k}b", {"y": 3})
    client.rpush("{k}l", "1", "2")
    client.sadd("{k}s", "1")
    both = ["{k}a", "{k}b"]
    results = [
        (client.zunion(both), [b"x", b"y"]),
        (client.zinter(both), [b"y"]),
        (client.zdiff(both), [b"x"]),
        (client.zintercard(2, both), 1),
        (client.sintercard(1, ["{k}s"]), 1),
        (client.zunionstore("{k}d", both), 2),
        (client.sort("{k}l", store="{k}d"), 2),
        (client.lmpop(1, "{k}l", direction="LEFT"), [b"{k}l", [b"1"]]),
        (client.blmpop(1, 1, "{k}l", direction="LEFT"), [b"{k}l", [b"2"]]),
        (client.zmpop(2, both, min=True)[0], b"{k}a"),
        (client.bzmpop(1, 2, both, min=True)[0], b"{k}a"),
        (client.execute_command("KV.IDEM", uuid.uuid4().hex, "SADD", "{k}s", "2"), 1),
        (client.eval("return KEYS[2]", 2, *both, "argument"), b"{k}b"),
    ]
    for position, (got, wanted) in enumerate(results):
        expect(got == wanted, f"redis-py call {position} returned {got}, not {wanted}")
    return count


def subscribe(member):
    """Does what a listener of Jedis' Sentinel pool does."""
    connection = member.connect(timeout=20)
    connection.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "kvd")
    for channel in ("+switch-master", "+sdown", "-sdown"):
        connection.call("SUBSCRIBE", channel)
    return connection


def await_event(connection, channel, start):
    while True:
        _, name, message = (part.decode() for part in connection.receive())
        if name == channel and message.startswith(start):
            return


def kill_leader(cluster, number, programs, by_python):
    """Kills the leader, checks clients and events, and restarts it. Returns the clients' wait."""
    victim = cluster.leader()
    victim_port = sentinel_port(victim)
    survivors = cluster.followers()
    with ExitStack() as stack:
        listeners = [stack.enter_context(subscribe(member)) for member in survivors]
        # A Predis object never returns to a Sentinel that it has lost, so each round gets a new one.
        ports = [member.client_port for member in [victim, *survivors]]
        predis = stack.enter_context(Program("Predis", ["php", PROGRAMS / "predis.php"], ports))
        programs = [predis, *programs]
        for program in programs:
            program.begin(f"before kill {number}")
            program.finish(f"before kill {number}")
        victim.kill()
        start = time.monotonic()
        value = f"after kill {number}"
        for program in programs:
            program.begin(value)
        by_python.set("redis-py", value)
        for program in programs:
            program.finish(value)
        seconds = time.monotonic() - start
        check_all_commands(by_python)
        switch = f"127.0.0.1 {cluster.leader().client_port}"
        for member, listener in zip(survivors, listeners, strict=True):
            await_event(listener, "+switch-master", f"kvd 127.0.0.1 {victim.client_port} {switch}")
            flags = replicas(member)[victim_port]
            expect("s_down" in flags, f"member {member.id} lists the dead member as {flags}")
        wait_healthy(cluster)
        for listener in listeners:
            await_event(listener, "-sdown", f"slave 127.0.0.1:{sentinel_port(victim)} ")
    return seconds


def check_hung_follower(cluster):
    """A paused process keeps its connections, so only the leader notices it."""
    leader, follower = cluster.leader(), cluster.followers()[0]
    replica = f"slave 127.0.0.1:{sentinel_port(follower)} "
    with subscribe(leader) as listener:
        follower.pause()
        await_event(listener, "+sdown", replica)
        follower.resume()
        await_event(listener, "-sdown", replica)
    say("the leader reports a paused follower as down, and as up again")


def main(options):
    environment.require_packages(PACKAGES)
    glide = [environment.python(GLIDE), PROGRAMS / "glide_client.py"]
    with Cluster(3) as cluster, ExitStack() as stack:
        for member, port in zip(cluster.members, free_ports(3), strict=True):
            member.http_port = port
        wait_healthy(cluster)
        check_roles(cluster)
        check_keepalive(cluster.members[0])
        ports = [member.client_port for member in cluster.members]
        for addresses in [
            map(sentinel_port, cluster.members),
            [cluster.followers()[0].client_port],
        ]:
            with Program("glide (standalone)", [*glide, "standalone"], addresses) as program:
                program.begin("connected")
                program.finish("connected")
        say("glide (standalone) connects to three Sentinel ports, and to a follower's client port")

        programs = [
            stack.enter_context(Program(name, command, ports))
            for name, command in [
                ("redis-rb", ["ruby", PROGRAMS / "redis_rb.rb"]),
                ("glide (Cluster)", [*glide, "cluster"]),
            ]
        ]
        nodes = [ClusterNode("127.0.0.1", port) for port in ports]
        by_python = stack.enter_context(RedisCluster(startup_nodes=nodes))
        say(f"redis-py (Cluster) routes all {check_all_commands(by_python)} commands with keys")
        waits = [kill_leader(cluster, n, programs, by_python) for n in range(options.kills)]
        check_hung_follower(cluster)
        say(
            f"Predis, redis-rb, redis-py and glide work through {len(waits)} leader kills;"
            f" the slowest waited {spread(waits)}"
        )


if __name__ == "__main__":
    run(__doc__, main, lambda parser: parser.add_argument("--kills", type=int, default=6), 600)
