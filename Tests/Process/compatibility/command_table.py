# SPDX-License-Identifier: Apache-2.0
"""COMMAND reports what Redis 8.8 reports, and ACL rules may name all that Redis has.

For every command and subcommand that both servers have, the script compares arity, flags, key
positions, ACL categories, tips and key specifications. Then it compares GETKEYS and
GETKEYSANDFLAGS on random argument lists.
"""

# [test]
# topic = "compatibility"
# tier = "nightly"
# needs = ["binaries", "micromamba"]
# seconds = 5
# settings = ["io-threads", "sharded"]

import random

import _harness  # noqa: F401
import conda_tools
import wire
from cluster import expect
from proxied import any_cluster
from redis_server import Redis
from script import run, say

#: Intended differences by command and field.
DIFFERENCES = {
    ("readonly", "arity"): "kvd adds the option MAXAGE",
    ("georadius", "categories"): "without STORE it only reads",
    ("georadiusbymember", "categories"): "without STORE it only reads",
}
#: The flags of RedisJSON 8.8, which conda-forge's Redis lacks. All have the flag "module" too.
JSON_FLAGS = {
    "readonly": "arrindex arrlen debug|help debug|memory get mget objkeys objlen resp strlen type",
    "write": "arrpop arrtrim clear del forget numincrby nummultby numpowby toggle",
    "write denyoom": "arrappend arrinsert merge mset set strappend",
}
#: Only Valkey or a Sentinel has these commands and their subcommands.
NOT_IN_REDIS = {"sentinel", "commandlog", "delifeq", "client|capa"}
#: kvd's own commands, and those of the modules that conda-forge's Redis lacks.
PREFIXES = ("kv.", "json.", "ft.", "bf.")
#: Words that decide where keys are, and what is done with them.
WORDS = ["0", "1", "2", "3", "-1", "a", "b", "c", "d"]
OPTIONS = {
    "set": ["GET", "NX"],
    "sort": ["STORE", "GET", "BY", "LIMIT"],
    "xread": ["STREAMS"],
    "xreadgroup": ["STREAMS"],
    "georadius": ["STORE", "STOREDIST"],
    "georadiusbymember": ["STORE", "STOREDIST"],
}
#: Calls that random words would seldom form.
CALLS = [
    "BITFIELD a GET u8 0",
    "BITFIELD a OVERFLOW SAT GET u8 0",
    "BITFIELD a GET u8 0 SET u8 0 1",
    "BITFIELD a INCRBY u8 0 1",
    "XREADGROUP GROUP STREAMS STREAMS STREAMS a b > >",
    "XREAD COUNT 1 BLOCK 0 STREAMS a b 0 0",
    "SORT a BY STORE LIMIT 0 1 STORE b STORE c",
    "GEORADIUS a 0 0 1 km STORE b",
    "PING x",
    "OBJECT NOSUCH a",
    "NOSUCH a",
]


def text(reply):
    if isinstance(reply, list):
        return [text(part) for part in reply]
    return reply.decode() if isinstance(reply, bytes) else reply


def table(connection):
    """The fields of every command and subcommand by name."""
    found = {}
    for command in text(connection.call("COMMAND")):
        for entry in [command, *command[9]]:
            specs = [dict(zip(spec[::2], spec[1::2], strict=True)) for spec in entry[8]]
            found[entry[0]] = {
                "arity": entry[1],
                "flags": sorted(entry[2]),
                "positions": entry[3:6],
                "categories": sorted(entry[6]),
                "tips": entry[7],
                "specs": [(s["flags"], s["begin_search"], s["find_keys"]) for s in specs],
            }
    return found


def is_intended(name, field):
    # Clients that may only connect must be able to find the members.
    return (name, field) in DIFFERENCES or (name.startswith("cluster|") and field == "categories")


def compare_tables(ours, theirs):
    names = [
        n for n in ours if not n.startswith(PREFIXES) and not {n, n.split("|")[0]} & NOT_IN_REDIS
    ]
    wrong = [
        f"{name} {field}: {value}, but Redis has {theirs[name][field]}"
        for name in names
        for field, value in ours[name].items()
        if value != theirs[name][field] and not is_intended(name, field)
    ]
    expect(not wrong, f"{len(wrong)} differences:\n" + "\n".join(wrong[:40]))
    expect(len(names) > 250, f"only {len(names)} commands and subcommands were compared")
    say(f"COMMAND: {len(names)} commands and subcommands are described as in Redis")
    return names


def check_json(ours):
    for flags, names in JSON_FLAGS.items():
        # RedisJSON does not declare @slow, but stored users may rely on it.
        categories = ["@json", "@read" if flags == "readonly" else "@write", "@slow"]
        for name in names.split():
            found = (ours[f"json.{name}"]["flags"], ours[f"json.{name}"]["categories"])
            wanted = (sorted([*flags.split(), "module"]), sorted(categories))
            expect(found == wanted, f"json.{name} has {found} instead of {wanted}")
    say("COMMAND: the JSON commands have the flags and categories of RedisJSON")


def random_calls(names, theirs):
    chooser = random.Random(1)
    for name in names:
        entry = theirs[name]
        if not entry["specs"]:
            continue
        head = name.split("|")
        words = WORDS + OPTIONS.get(name, [])
        least = abs(entry["arity"]) - len(head)
        for _ in range(100 if "movablekeys" in entry["flags"] or name in OPTIONS else 5):
            # Redis guesses the flags of a malformed BITFIELD.
            extra = 0 if entry["arity"] > 0 or name == "bitfield" else chooser.randrange(5)
            call = head + chooser.choices(words, k=least + extra)
            # Redis takes a destination named STORE for another option.
            if name != "sort" or "STORE STORE" not in " ".join(call):
                yield call
        yield head + ["a"] * (least + 1 if entry["arity"] > 0 else max(1, least - 1))


def compare_keys(kvd, redis, calls):
    wrong = []
    for call in calls:
        for question in ("GETKEYS", "GETKEYSANDFLAGS"):
            replies = []
            for connection in (kvd, redis):
                connection.send("COMMAND", question, *call)
                replies.append(str(text(connection.receive())))
            if replies[0] != replies[1]:
                wrong.append(f"{question} {' '.join(call)}: {replies[0]}, not {replies[1]}")
    expect(not wrong, f"{len(wrong)} differences:\n" + "\n".join(wrong[:40]))
    say(f"COMMAND GETKEYS and GETKEYSANDFLAGS: the same replies for {len(calls)} calls")


def check_rules(kvd, theirs):
    for sign in "+-":
        rules = [sign + name for name in theirs]
        try:
            kvd.call("ACL", "SETUSER", "app", "reset", *rules)
        except wire.ReplyError as error:
            expect(False, f"a rule that Redis accepts is refused: {error}")
    say(f"ACL SETUSER accepts rules for all {len(theirs)} commands and subcommands of Redis")


def main(_):
    program = conda_tools.tool("redis-server")
    with any_cluster(1) as cluster, Redis(cluster.folder, program=program) as server:
        cluster.start()
        with cluster.members[0].connect() as kvd, wire.Wire(server.client_port) as redis:
            theirs = table(redis)
            names = compare_tables(table(kvd), theirs)
            check_json(table(kvd))
            calls = [line.split() for line in CALLS] + list(random_calls(names, theirs))
            compare_keys(kvd, redis, calls)
            check_rules(kvd, theirs)


if __name__ == "__main__":
    run(__doc__, main, limit=120)
