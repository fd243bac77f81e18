# SPDX-License-Identifier: Apache-2.0
"""kvcli import --replace deletes nothing if the load would fail; kvcli export warns of lengths."""

# [test]
# topic = "migration"
# tier = "change"
# needs = ["binaries"]
# seconds = 10
# settings = ["io-threads"]
# no_sharded_setting = "it starts sharded clusters itself"

import subprocess
from contextlib import contextmanager

import _harness  # noqa: F401
import wire
from cluster import binary, clean_environment, expect
from import_support import Import, Server, library
from script import run
from sharded import Sharded, add_check_names, run_checks, select_checks


@contextmanager
def target(groups=1, **settings):
    with Sharded(1, groups, election_timeout=300, **settings) as cluster:
        yield cluster.start()


def aof(cluster, *commands):
    path = cluster.folder / "commands.aof"
    lists = (command.split() if isinstance(command, str) else command for command in commands)
    path.write_bytes(b"".join(wire.encode(*words) for words in lists))
    return path


def refuses(cluster, code, phrase, *arguments):
    with cluster.proxy() as connection:
        connection.call("SET", "canary", 1)
        running = Import(cluster, *arguments, "--replace").ends(code, phrase)
        expect(connection.call("DEL", "canary") == 1, f"kvcli has deleted the data: {running.text}")


def wide_entry():
    """A stream entry of 140,000 fields is refused from every source, or its key is skipped."""
    with target() as cluster, Server("system", cluster.folder) as source:
        source.call("SET", "other", 1)
        source.call("XADD", "wide", "1-1", "a", 1)
        source.call("XADD", "wide", "2-1", *["f"] * 280_000)
        source.call("SAVE")
        for arguments in ([source.dump], [source.url], [source.url, "--scan"]):
            refuses(cluster, 3, '"wide" in database 0', *arguments)
        Import(cluster, source.dump, "--skip-unsupported").ends(0, "Copied 1 key.")


def failing_commands():
    """Commands that fail only when they run are found."""
    with target() as cluster:
        twin = library("a").replace("name=a", "name=b")
        for phrase, *commands in (
            ("WRONGTYPE", "SET a 1", "RPUSH a 1"),
            ("SETRANGE", f"SETRANGE a {512 << 20} x"),
            ("XADD", "XADD s 2-1 a 1", "XADD s 1-1 a 1"),
            ("wrong number", "GET"),
            ("FUNCTION", ["FUNCTION", "LOAD", "#!lua name=a\nnot Lua"]),
            ("already exists", ["FUNCTION", "LOAD", library("a")], ["FUNCTION", "LOAD", twin]),
            ("unfinished import", "SET kvcli:import:unfinished 1"),
        ):
            refuses(cluster, 3, phrase, aof(cluster, *commands))
        file = aof(cluster, "SET a 1", "RPUSH a 1")
        Import(cluster, file, "--skip-unsupported").ends(0, "1 item skipped")


def memory_limits():
    """Data is refused if it exceeds a memory limit of the cluster or of one node."""

    def values(cluster, keys):
        return aof(cluster, *(["SET", key, "v" * 10_000] for key in keys))

    with target(max_memory="1mi") as cluster:
        refuses(cluster, 1, "--max-memory", values(cluster, range(105)))
        for keys in (range(103), ["same"] * 200):
            Import(cluster, values(cluster, keys), "--replace").ends(0, "Done.")
    with target(groups=2, max_memory="1mi") as cluster:
        refuses(cluster, 1, "but node", values(cluster, range(105)))
        file = aof(cluster, "SELECT 1", *(["SET", key, "v" * 10_000] for key in range(70)))
        Import(cluster, file).ends(0, "Done.")
    with target(resident_memory="64mi") as cluster:
        # The value exceeds the memory for queued commands.
        Import(cluster, aof(cluster, ["SET", "a", "v" * (4 << 20)])).ends(0, "Done.")
        names = (["SET", f"{n:060000}", 1] for n in range(600))
        refuses(cluster, 1, "--resident-memory", aof(cluster, *names))


def permissions():
    """A user that may delete the data, but not write all of it, is refused."""
    with target() as cluster, cluster.proxy() as connection:
        file = aof(cluster, "RPUSH a 1", "RPUSH b 1", "EXPIRE b 1000")
        password = cluster.folder / "password"
        password.write_text("secret")
        login = ("--user", "importer", "--password-file", password)
        user = ("ACL", "SETUSER", "importer")
        for rules in ("~* -rpush", "~* -eval", "~* -kv.revision", "~kvcli:* ~a"):
            connection.call(*user, "reset", "on", ">secret", "+@all", *rules.split())
            refuses(cluster, 1, "NOPERM", file, *login)
        connection.call(*user, "~b")
        Import(cluster, file, *login).ends(0, "Copied 2 keys")


def hidden_limits():
    """A limit is read in either of two ways. A user with neither is warned, and can import."""
    with target(max_memory="1mi") as cluster, cluster.proxy() as connection:
        password = cluster.folder / "password"
        password.write_text("secret")
        login = ("--user", "importer", "--password-file", password)
        user = ("ACL", "SETUSER", "importer", "on", ">secret", "~*", "+@all")
        file = aof(cluster, *(["SET", key, "v" * 10_000] for key in range(200)))
        for rule in ("-info", "-config"):
            connection.call(*user, rule)
            refuses(cluster, 1, "--max-memory", file, *login)
        file = aof(cluster, "SET a 1")
        expect("Warning" not in Import(cluster, file).ends(0, "Done.").text, "a needless warning")
        connection.call(*user, "-info", "-config")
        Import(cluster, file, *login, "--replace").ends(0, "--max-memory (needs INFO)")


def script_slots():
    """In a sharded cluster, a script must stay in the slot of its keys."""
    with target(groups=2) as cluster:
        write = "redis.call('set', '{a}b', 1)"
        for phrase, *words in (
            ("outside the slot", write, 1, "b"),
            ("outside the slot", write, 0),
            ("cannot flush", "redis.call('flushall')", 1, "a"),
        ):
            refuses(cluster, 3, phrase, aof(cluster, ["EVAL", *words]))
        load = ["FUNCTION", "LOAD", library("a")]
        file = aof(cluster, "SET a 1", "FLUSHALL", "RPUSH a 1", load, ["EVAL", write, 1, "a"])
        running = Import(cluster, file).ends(0, "Copied 2 keys")
        expect("Warning" not in running.text, "a needless warning")


def beyond_one_transaction():
    """Commands that do not fit into one transaction across groups are imported in several."""
    with target(groups=2) as cluster:
        commands = [f"SETRANGE {{a}}{n} 3000000 x" for n in range(2)]
        commands += [f"RENAME {{a}}{n} {{b}}{n}" for n in range(2)]
        commands += ["RPUSH {b}list 1", "SET {b}w1 1", "SORT {b}list BY {b}w* STORE {b}sorted"]
        Import(cluster, aof(cluster, *commands)).ends(0, "Copied 5 keys")


def export_warning():
    """An export names the stream entries whose lengths Redis 7.0 cannot read."""
    for groups in (1, 2):
        with target(groups) as cluster, cluster.proxy() as connection:
            connection.call("RPUSH", "list", "v" * 16_378)
            connection.call("XADD", "s", "1-1", "f" * 16_377, "v" * 16_379, "f", "v" * 125)
            expect("Warning" not in export(cluster), "a warning without a reason")
            connection.call("XADD", "s", "2-1", "f", "v" * 16_378)
            connection.call("XADD", "s", "3-1", "f" * 16_378, "v")
            connection.call("XADD", "s", "4-1", "f", "v" * 2_097_146)
            text = export(cluster)
            expect('2-1 of the stream "s"' in text and "entries: 3" in text, f"kvcli says {text}")


def export(cluster):
    endpoint = f"127.0.0.1:{cluster.members[0].client_port}"
    command = [binary("kvcli"), "--endpoints", endpoint, "export", cluster.folder / "dump.rdb"]
    done = subprocess.run(
        command, capture_output=True, text=True, timeout=120, check=False, env=clean_environment()
    )
    expect(done.returncode == 0, f"the export failed: {done.stderr}")
    return " ".join(done.stderr.split())


def body(options):
    checks = [wide_entry, failing_commands, memory_limits, permissions]
    checks += [hidden_limits, script_slots, beyond_one_transaction, export_warning]
    run_checks(select_checks(checks, options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=600)
