# SPDX-License-Identifier: Apache-2.0
"""INFO and related replies have Redis 8.8's fields or the manual lists them, and values are true.

The names come from a standalone Redis, and from a master and a replica in cluster mode.
"""

# [test]
# topic = "compatibility"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 10
# cores = 0.5
# settings = ["io-threads", "cold", "sharded"]

import os
import re
from contextlib import ExitStack
from fnmatch import fnmatchcase
from pathlib import Path

import _harness  # noqa: F401
import environment
import wire
from cluster import expect, free_ports, wait_until
from import_support import Server, do
from proxied import IS_SHARDED, any_cluster
from script import run
from sharded import (
    Sharded,
    add_check_names,
    expect_equal,
    expect_error,
    fields,
    pipeline,
    run_checks,
    select_checks,
)

MANUAL = environment.REPOSITORY / "docs/reference/info-fields.md"
LIMIT = 16 << 20
TIMEOUT = 30
#: The fields whose names end in a number or in the name of a command or an error.
FAMILIES = re.compile(
    r"^(db\.?|slave|io_thread_|listener)\d+|^(cmdstat_|errorstat_|latency_percentiles_usec_).*"
)
ACTIVITY = """
    CONFIG SET slowlog-log-slower-than 0; SET {a}string v EX 1000; HSET {a}hash f v;
    XADD {a}stream 1-1 f v; XGROUP CREATE {a}stream group 0;
    XREADGROUP GROUP group consumer STREAMS {a}stream >; CONFIG SET slowlog-log-slower-than 10000
"""
XINFO = [
    "STREAM {a}stream",
    "STREAM {a}stream FULL",
    "GROUPS {a}stream",
    "CONSUMERS {a}stream group",
]


def generic(name):
    return FAMILIES.sub(lambda match: (match[1] or match[2]) + "*", name)


def text_names(reply):
    """The fields of INFO or CLUSTER INFO, each with its section."""
    names, section = set(), ""
    for line in filter(None, reply.decode().split("\r\n")):
        if line.startswith("#"):
            section = line
            continue
        name, value = line.split(":", 1)
        parts = re.findall(r"(?:^|,)([\w.-]+)=", value)
        names |= {(section, generic(name) + end) for end in ["", *(f".{p}" for p in parts)]}
    return names


def map_names(reply, path=""):
    """The keys of nested maps in RESP2, each with its path. A list of entries has no keys."""
    if not isinstance(reply, list):
        return set()
    if not all(isinstance(key, bytes) and key[:1].isalpha() for key in reply[::2]):
        return set().union(*(map_names(item, path) for item in reply))
    names = set()
    for key, value in fields(reply).items():
        names |= {(path, generic(key))} | map_names(value, f"{path}/{generic(key)}")
    return names


def data_names(connection):
    """The names in the replies of a server that has been used, by command."""
    do(connection, ACTIVITY)
    expect_error(connection, "LLEN {a}string", "WRONGTYPE")
    wait_until("the key counts", lambda: b"db.0" in connection.call("MEMORY", "STATS"), TIMEOUT)
    names = {
        "INFO": text_names(connection.call("INFO", "everything")),
        "MEMORY STATS": map_names(connection.call("MEMORY", "STATS")),
    }
    lines = [connection.call("CLIENT", word).decode().splitlines()[0] for word in ("LIST", "INFO")]
    words = [{("", word.split("=")[0]) for word in line.split()} for line in lines]
    expect_equal(words[0], words[1], "the fields of CLIENT LIST and CLIENT INFO")
    names["CLIENT LIST"] = words[0]
    for words in XINFO:
        names[f"XINFO {words}"] = map_names(connection.call("XINFO", *words.split()))
    return names


def cluster_names(connection):
    return {
        "CLUSTER INFO": text_names(connection.call("CLUSTER", "INFO")),
        "CLUSTER SHARDS": map_names(connection.call("CLUSTER", "SHARDS")),
    }


def role_names(master, replica):
    return {
        f"INFO of a {role}": text_names(connection.call("INFO", "replication"))
        for role, connection in (("master", master), ("replica", replica))
    }


def redis_names(folder):
    with ExitStack() as stack:
        options = ("--cluster-enabled", "yes", "--appendonly", "yes")
        alone, master, replica = (
            stack.enter_context(Server("redis", folder, *own)) for own in ((), options, options)
        )
        master.call("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        master.call("CLUSTER", "MEET", "127.0.0.1", replica.port, replica.bus_port)
        name = master.call("CLUSTER", "MYID")
        wait_until("the meeting", lambda: name in replica.call("CLUSTER", "NODES"), TIMEOUT)
        replica.call("CLUSTER", "REPLICATE", name)
        wait_until("the replica", lambda: replica.call("ROLE")[3] == b"connected", TIMEOUT)
        wait_until("the slots", lambda: b"state:ok" in master.call("CLUSTER", "INFO"), TIMEOUT)
        names = role_names(master, replica) | cluster_names(master)
        names["CLUSTER INFO"] |= cluster_names(replica)["CLUSTER INFO"]
        for server in (alone, master):
            for command, found in data_names(server.connection).items():
                names[command] = names.get(command, set()) | found
        # Only the leader lists replicas, so they are compared by role.
        names["INFO"] = {name for name in names["INFO"] if not name[1].startswith("slave*")}
        return names


def documented_absences():
    """Pairs of a command and a pattern."""
    table = MANUAL.read_text().split("## Absent fields")[1].split("\n## ")[0]
    rows = [line.split("|") for line in table.splitlines() if line.startswith("| `")]
    return {(row[1].strip(" `"), name) for row in rows for name in re.findall("`(.*?)`", row[2])}


def sentinel(member):
    return wire.Wire(int(member.info("server", TIMEOUT)["kvd_sentinel_port"]), TIMEOUT)


def names(cluster):
    """The fields that kvd lacks are exactly those that the manual lists."""
    theirs = redis_names(cluster.folder)
    leader, follower = cluster.leader(), cluster.followers()[0]
    with (
        follower.connect(TIMEOUT) as connection,
        wire.Wire(follower.direct_port or follower.client_port, TIMEOUT) as direct,
        sentinel(leader) as master,
        sentinel(follower) as replica,
    ):
        ours = data_names(connection) | cluster_names(direct) | role_names(master, replica)
    expect(all(len(found) > 3 for found in theirs.values()), f"too few names: {theirs}")
    absent = {(command, name) for command in theirs for _, name in theirs[command] - ours[command]}
    listed = documented_absences()
    pairs = [(a, b) for a in absent for b in listed if a[0] == b[0] and fnmatchcase(a[1], b[1])]
    expect_equal(sorted(absent - {a for a, _ in pairs}), [], "absent fields that are not listed")
    expect_equal(sorted(listed - {b for _, b in pairs}), [], "listed fields that are not absent")


def wait_for(member, **wanted):
    """Waits until fields of INFO have these values, or values in these ranges."""
    wanted = {name: v if isinstance(v, range) else [v] for name, v in wanted.items()}
    wrong = {}

    def is_right():
        info = member.info("everything", TIMEOUT)
        wrong.clear()
        wrong.update({name: info[name] for name in wanted if int(info[name]) not in wanted[name]})
        return not wrong

    try:
        wait_until(f"INFO has {wanted}", is_right, TIMEOUT, interval=0.1)
    finally:
        expect_equal(wrong, {}, "the wrong fields")


def used_memory(cluster):
    """used_memory is half of maxmemory when half full, reaches it with OOM, and falls to nothing."""
    member, value = cluster.followers()[0], "v" * 50_000
    with member.connect(TIMEOUT) as connection:
        connection.call("FLUSHALL")
        pipeline(connection, [["SET", f"half:{n}", value] for n in range(LIMIT // 2 // len(value))])
        wait_for(member, maxmemory=LIMIT, used_memory=range(LIMIT * 49 // 100, LIMIT * 55 // 100))
        used = int(member.info("memory", TIMEOUT)["used_memory"])
        stats = fields(connection.call("MEMORY", "STATS"))
        expect(abs(stats["total.allocated"] - used) < LIMIT // 100, f"{used} and {stats}")
        for number in range(LIMIT // len(value)):
            connection.send("SET", number, value)
            if str(connection.receive()).startswith("OOM"):
                break
        wait_for(member, used_memory=range(LIMIT * 98 // 100, LIMIT * 102 // 100))
        connection.call("FLUSHALL")
    wait_for(member, used_memory=range(1, LIMIT // 100), lazyfree_pending_objects=0)
    info = member.info("memory", TIMEOUT)
    expect(int(info["used_memory_peak"]) >= LIMIT * 98 // 100, f"the peak is lost: {info}")
    pages = int(Path(f"/proc/{member.process.pid}/statm").read_text().split()[1])
    share = int(info["used_memory_rss"]) / (pages * os.sysconf("SC_PAGE_SIZE"))
    expect(0.5 < share < 2, f"used_memory_rss is {share:.2f} of the process")
    physical = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    expect_equal(int(info["total_system_memory"]), physical, "total_system_memory")


def activity(cluster):
    """The fields about clients, expiry and the other members follow what happens."""
    member = cluster.followers()[0]
    with ExitStack() as stack:
        one, two, three = (stack.enter_context(member.connect(TIMEOUT)) for _ in range(3))
        one.call("FLUSHALL")
        pipeline(one, [["SET", f"key:{n}", n, "EX", 1000 + 20 * n] for n in range(100)])
        ttl = int(re.search(r"avg_ttl=(\d+)", member.info("keyspace", TIMEOUT)["db0"])[1])
        expect(1_800_000 < ttl < 2_200_000, f"avg_ttl is {ttl}")
        pipeline(one, [["HSET", "hash", "f", 1, "g", 2], ["HPEXPIRE", "hash", 1, "FIELDS", 1, "f"]])
        one.call("WATCH", "{a}1", "{a}2")
        two.call("SUBSCRIBE", "channel")
        three.send("BLPOP", "{a}3", "{a}4", 1000)
        wait_for(member, watching_clients=1, total_watched_keys=2, pubsub_clients=1)

        def total(name):
            return sum(int(m.info("everything", TIMEOUT)[name]) for m in cluster.members)

        # A sharded cluster counts these on the node that serves the key.
        wait_until("the waits", lambda: total("total_blocking_keys") == 2, TIMEOUT)
        expect_equal(total("clients_in_timeout_table"), 1, "clients_in_timeout_table")
        wait_until("the expiry", lambda: total("expired_subkeys") == (1 if IS_SHARDED else 3), 30)
    wait_for(member, watching_clients=0, total_watched_keys=0, pubsub_clients=0)
    # A member has two connections to each of the others, and two from each.
    wait_for(member, total_net_repl_input_bytes=range(1000, 1 << 40), cluster_connections=8)


def node_limits(_):
    """Where sharded nodes hold different groups, each reports its own limit and its own data."""
    with Sharded(3, 3, replicas=1) as cluster:
        for member in cluster.members:
            member.environment["KVD_MAX_MEMORY"] = str(member.id * LIMIT)
        with cluster.start().proxy() as proxy:
            proxy.call("SET", "key", "v" * 1_000_000)
        for member in cluster.members:
            least = 1_000_000 if cluster.owner("key").leader == member.id else 1
            wait_for(member, maxmemory=member.id * LIMIT, used_memory=range(least, least + 1000))


def main(arguments):
    with any_cluster(3) as cluster:
        for member in cluster.members:
            member.environment["KVD_MAX_MEMORY"] = str(LIMIT)
            member.environment["KVD_SENTINEL_ADDRESS"] = f"127.0.0.1:{free_ports(1)[0]}"
        cluster.start(TIMEOUT)
        checks = [names, used_memory, activity] + [node_limits] * IS_SHARDED
        run_checks(select_checks(checks, arguments.names), cluster)


if __name__ == "__main__":
    run(__doc__, main, add_check_names, limit=300)
