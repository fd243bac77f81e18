# SPDX-License-Identifier: Apache-2.0
"""What an operator sees and can do while members start.

Secret and password files work however an editor saved them. A member logs its progress while it
loads. Without a majority it logs whom it waits for, answers INFO and gives a stale backup.
"""

# [test]
# topic = "operations"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 10
# cores = 0.5
# settings = ["io-threads", "sharded"]

import json
import subprocess

import _harness  # noqa: F401
import environment
import wire
from cluster import binary, expect, free_ports, wait_until
from proxied import any_cluster
from script import run, say

SECRET = "a secret of enough bytes"
PASSWORD = "pässword"


def records(member):
    """The complete lines of the member's JSON log."""
    return [json.loads(line) for line in member.log.read_text().split("\n")[:-1]]


def wait_logged(member, start, **fields):
    """The first record whose message starts that way and that has those fields."""

    def find():
        for record in records(member):
            if record["message"].startswith(start) and fields.items() <= record.items():
                return record
        return None

    return wait_until(f"member {member.id} logs '{start}' with {fields}", find, 30, 0.1)


def reply(member, *commands):
    """The reply to the last command, or the first error."""
    with member.connect() as connection:
        try:
            return [connection.call(*command) for command in commands][-1]
        except wire.ReplyError as error:
            return str(error)


def kvcli(*words):
    command = [binary("kvcli"), *map(str, words)]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    expect(done.returncode == 0, f"kvcli {words} exited with {done.returncode}: {done.stderr}")


def attempt(members, *words):
    """Runs kvcli, and returns its exit code and all of its output."""
    endpoints = ",".join(f"127.0.0.1:{member.client_port}" for member in members)
    command = [binary("kvcli"), "--endpoints", endpoints, *words]
    done = subprocess.run(command, check=False, capture_output=True, text=True, timeout=60)
    return done.returncode, done.stdout + done.stderr


def check_secret_files():
    """Each member has the same secret and password, saved in another way."""
    forms = [
        lambda text: f"\ufeff{text}\r\n".encode(),
        lambda text: f"{text} \n".encode(),
        lambda text: f"{text}\n".encode(),
        lambda text: f"{text}\r\n".encode("utf-16"),
    ]
    with any_cluster() as cluster:

        def start(member):
            member.environment = {"KVD_LOG_FORMAT": "json"}
            for name, text in (("CLUSTER_SECRET", SECRET), ("PASSWORD", PASSWORD)):
                path = cluster.folder / f"{name}-{member.id}"
                path.write_bytes(forms[member.id - 1](text))
                member.environment[f"KVD_{name}_FILE"] = str(path)
            member.start()

        for member in cluster.members:
            start(member)
        for member in cluster.members:
            member.wait_ready(30)
        start(cluster.newcomer(*free_ports(2)))
        for member in cluster.members:
            member.wait_ready(30)
            count = reply(member, ["AUTH", PASSWORD], ["INCR", "n"])
            expect(count == member.id, f"member {member.id} with the clean password: {count}")
        first, second, third, _ = cluster.members
        literal = ["AUTH", f"{PASSWORD} "]
        expect(reply(second, literal, ["GET", "n"]) == b"4", "the literal password is refused")
        expect(reply(third, literal).startswith("WRONGPASS"), "a clean file has two passwords")
        wait_logged(first, "secret file has extra", level="warning", found="a byte-order mark")
    say("secret files: a byte-order mark, a trailing space and UTF-16 agree with the clean form")


def check_progress(member):
    """Starts the member with every read of its log delayed."""
    delay = ["-e", "trace=pread64", "-e", "inject=pread64:delay_enter=1500ms:when=1"]
    paths = [word for path in (member.data / "wal").iterdir() for word in ("-P", str(path))]
    member.command = ["strace", "-DDfqq", "-o", "/dev/null", *delay, *paths, binary("kvd")]
    member.start()
    record = wait_logged(member, "loading data from disk", level="info")
    expect(records(member)[0]["message"] == "starting kvd", "the log does not start with the start")
    expect(records(member)[0].get("multiplexing_api") in ("epoll", "poll"), "no back end is named")
    expect(member.info("persistence", 5)["loading"] == "1", "INFO does not report the loading")
    wait_logged(member, "recovered the log")
    member.kill()
    member.command = [binary("kvd")]
    say(f"while it loads: {record}")


def check_without_majority():
    with any_cluster() as cluster:
        for member in cluster.members:
            member.environment = {"KVD_LOG_FORMAT": "json"}
        cluster.start(30)
        first, second, third = cluster.members
        with first.connect() as connection:
            connection.call("MSET", *(word for n in range(100) for word in (f"k{n}", n)))
            connection.call("ACL", "SETUSER", "backup", "on", ">pw", "+@all", "~*")
            # A member stores that an entry is committed together with a later entry.
            connection.call("PUBLISH", "channel", "later")
            for number in range(100):
                connection.call("SET", f"k{number}", "again")
        cluster.wait_caught_up()
        cluster.end()
        check_progress(first)

        first.start()
        missing = f"2={second.peer_address},3={third.peer_address}"
        record = wait_logged(first, "waiting for a majority", unreachable=missing, needed=2)
        say(f"alone: {record}")
        info = first.info("everything", 5)
        expect(
            (info["raft_leader_id"], info["raft_voters"], info["loading"]) == ("0", "1,2,3", "1"),
            f"INFO without a majority: {info}",
        )
        expect(reply(first, ["GET", "k1"]).startswith("LOADING"), "it serves without a majority")
        code, output = attempt([first], "endpoint", "status")
        expect(code == 10 and "majority" in output, f"endpoint status: {code}, {output}")
        backup, password = cluster.folder / "backup", cluster.folder / "password"
        password.write_text("pw\n")
        login = ["--user", "backup", "--password-file", password]
        endpoint = ["--endpoints", f"127.0.0.1:{first.client_port}"]
        kvcli(*endpoint, *login, "--consistency", "stale", "snapshot", "save", backup)

        second.start()
        first.wait_ready(30)
        wait_until("loading:0", lambda: first.info("persistence", 5)["loading"] == "0", 10)

        second.kill()
        code, output = attempt(cluster.members, "get", "k1")
        blamed = f"127.0.0.1:{first.client_port}" in output or "CLUSTERDOWN" in output
        expect(code != 0 and blamed and "cannot connect" not in output, f"no majority: {output}")
        with any_cluster(size=1) as restored:
            kvcli("snapshot", "restore", backup, "--data-dir", restored.members[0].data)
            keys = reply(restored.start(30).members[0], ["DBSIZE"])
            expect(keys == 100, f"the stale backup has {keys} of 100 keys")
    say("alone: INFO answers, and a stale backup restores 100 of 100 keys")


def body(_):
    environment.require_tools("strace")
    check_secret_files()
    check_without_majority()


if __name__ == "__main__":
    run(__doc__, body, limit=180)
