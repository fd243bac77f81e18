# SPDX-License-Identifier: Apache-2.0
"""Commands that crash members are contained. It needs a debug build, which can crash on request."""

# [test]
# topic = "failover"
# tier = "change"
# needs = ["debug-binaries", "build-folder"]
# seconds = 60
# cores = 0.5
# settings = ["io-threads"]
# no_sharded_setting = "it starts sharded clusters itself"

import argparse
import json
import shutil
import subprocess
import time
import urllib.request
from contextlib import suppress
from pathlib import Path

import _harness  # noqa: F401
import wire
from cluster import Cluster, binary, expect, free_ports, wait_until
from halts import FAILURES, TIMEOUT, await_halt, kvcli, supervise
from script import Skipped, run, say
from sharded import (
    Sharded,
    add_check_names,
    expect_equal,
    expect_error,
    expect_reply,
    run_checks,
    select_checks,
)

CRASHES = "poison=trap,abyss=overflow,glutton=kill"
SKIPPED = "ERR the command crashed the server and was skipped; not executed"


def arm(members, crashes=CRASHES):
    """Sets the commands at which the members crash from their next start on."""
    for member in members:
        member.environment |= {"SWIFT_RAFT_CRASH": crashes, "SWIFT_BACKTRACE": "enable=no"}
        member.environment.setdefault("KVD_ELECTION_TIMEOUT", "500")


def call(member, *words):
    with member.connect() as connection:
        return connection.call(*words)


def send_fatal(connection, *commands):
    """Sends commands in one write, and waits until the member has died."""
    with connection, suppress(OSError, wire.Disconnected):
        connection.send_bytes(b"".join(wire.encode(*command.split()) for command in commands))
        for _ in commands:
            connection.receive()


def await_service(members):
    supervise(members, "all members serve", lambda: all(call(m, "SET", "a", 1) for m in members))


def logs(member):
    return "".join(p.read_text() for p in sorted(member.folder.glob(f"kvd-{member.id}.*.err")))


def fetch(member, path):
    with urllib.request.urlopen(f"http://127.0.0.1:{member.http_port}{path}", timeout=10) as reply:
        return reply.read().decode()


def automatic():
    """A command that traps everywhere is skipped without an operator, and only that command."""
    with Cluster() as cluster:
        arm(cluster.members)
        cluster.start(TIMEOUT)
        for number, word in enumerate(["poison", "abyss"], 1):
            leader = cluster.leader()
            for _ in range(50):
                call(leader, "INCR", "acknowledged")
            fatal = f"KV.IDEM {word} SET {word} secret"
            began = time.monotonic()
            send_fatal(leader.connect(), "INCR neighbors", fatal, "INCR neighbors")
            await_service(cluster.members)
            say(f"  all members served again after {time.monotonic() - began:.1f} s")
            for member in cluster.members:
                with member.connect() as connection:
                    expect_reply(connection, "GET acknowledged", b"%d" % (50 * number))
                    expect_reply(connection, "GET neighbors", b"%d" % (2 * number))
                    expect_reply(connection, f"GET {word}", None)
                    expect_error(connection, fatal, SKIPPED)
                    expect_error(connection, f"SET {word} secret", SKIPPED)
                expect_equal(member.starts, 1 + 2 * number, "the number of starts")
        for member in cluster.members:
            expect("command=SET" in logs(member), "the log does not name the command")
            expect("secret" not in logs(member), "the log shows a value")
            saved = [path.read_bytes() for path in (member.data / "crashed-commands").iterdir()]
            expect(any(b"poison" in data for data in saved), "the command was not saved")
            member.kill()
        # Replay finds the decisions before it gets to their commands.
        cluster.start(TIMEOUT)
        cluster.wait_equal()
        cluster.end()
        recover(cluster.members[0])


def recover(member):
    command = [binary("kvd"), "recover", "--data-dir", member.data, "--yes"]
    environment = {"SWIFT_RAFT_CRASH": CRASHES}
    result = subprocess.run(command, capture_output=True, text=True, env=environment, check=False)
    expect_equal(result.returncode, 0, f"the exit code of kvd recover ({result.stderr[:500]})")
    return result.stdout


def operator():
    """An operator decides while a member is unreachable, and that member rebuilds its state."""
    with Cluster() as cluster:
        *halted, absent = cluster.members
        arm(halted)
        arm([absent], "")
        halted[0].http_port = free_ports(1)[0]
        cluster.start(TIMEOUT)
        kvcli(absent, "skip-command", code=7)
        call(absent, "KV.MOVELEADER", absent.id)
        call(absent, "SET", "kept", 1)
        call(absent, "SET", "poison", "secret")
        applied = int(absent.info()["raft_applied_index"])
        call(absent, "KV.SNAPSHOT")
        wait_until(
            "a snapshot", lambda: int(absent.info()["raft_snapshot_index"]) >= applied, TIMEOUT
        )
        absent.kill()
        await_halt(halted, "needs_operator", detail=f"member {absent.id} cannot be reached")
        check_halted_service(halted[0], cluster.folder)
        warning = kvcli(halted[0], "skip-command", code=1)
        expect("may have been acknowledged" in " ".join(warning.split()), warning)
        expect(max(map(len, warning.splitlines())) <= 80, f"lines over 80 columns:\n{warning}")
        follower = next(member for member in halted if member.info()["raft_role"] != "leader")
        expect("skipped SET" in kvcli(follower, "skip-command", "--yes"), "no confirmation")
        await_service(cluster.members)
        cluster.wait_equal()
        expect("rebuilding its state" in logs(absent), "the member did not report its rebuild")
        expect_equal(call(absent, "MGET", "kept", "poison"), [b"1", None], "the data")


def check_halted_service(member, folder):
    with member.connect() as connection:
        expect_error(connection, "SET b 1", "CLUSTERDOWN this member is halted")
        expect_error(connection, "GET kept", "CLUSTERDOWN this member is halted")
        expect_error(connection, "KV.GROUP SKIP 0 1.0", "ERR this member is not halted at that")
        expect_reply(connection, "READONLY", "OK")
        expect_reply(connection, "GET kept", b"1")
    kvcli(member, "--consistency", "stale", "snapshot", "save", str(folder / "stale.backup"))
    expect("halted before SET" in kvcli(member, "endpoint", "health", code=1), "it looks healthy")
    expect('command="SET"} 1' in fetch(member, "/metrics"), "no metric names the command")
    expect_equal(json.loads(fetch(member, "/v1/cluster"))["halts"][0]["command"], "SET", "status")


def survivor():
    """If one member can apply the command, even a learner, the others install its snapshot."""
    for is_learner in (False, True):
        with Cluster() as cluster:
            arm(cluster.members)
            healthy = cluster.members[2]
            arm([healthy], "")
            cluster.start(TIMEOUT)
            call(healthy, "KV.MOVELEADER", 1)
            if is_learner:
                call(healthy, "KV.MEMBER", "DEMOTE", healthy.id)
                wait_until("a learner", lambda m=healthy: m.info()["raft_learners"], TIMEOUT)
            send_fatal(cluster.members[0].connect(), "SET poison 1")
            await_service(cluster.members)
            cluster.wait_equal()
            expect_equal(call(cluster.members[0], "GET", "poison"), b"1", "the write")


def bad_upgrade():
    """A trap in an old entry is no proof. The members go on after a restart with a good binary."""
    with Cluster() as cluster:
        arm(cluster.members, "")
        cluster.start(TIMEOUT)
        call(cluster.leader(), "SET", "poison", 1)
        cluster.wait_equal()
        cluster.members[0].terminate()
        cluster.end()
        arm(cluster.members)
        await_halt(cluster.members, "needs_operator", detail="members 1, 2, 3 cannot rule out")
        arm(cluster.members, "")
        cluster.members[0].terminate()
        await_service(cluster.members)
        expect_equal(call(cluster.members[1], "GET", "poison"), b"1", "the old write")


def kills():
    """Kills during a command never cause a skip, and kvd recover gets past the command."""
    with Cluster() as cluster:
        arm(cluster.members)
        cluster.start(TIMEOUT)
        send_fatal(cluster.leader().connect(), "SET glutton 1")
        await_halt(cluster.members, "needs_operator", detail="members 1, 2, 3 died there")
        *others, lost = cluster.members
        lost.kill()
        expect("SKIPPED" in recover(lost), "kvd recover does not mention the command")
        # The kills were a coincidence after all, which the next try shows.
        cluster.end()
        arm(others, "")
        await_service(others)
        expect_equal(call(others[0], "GET", "glutton"), b"1", "the write")


def die_twice(member, crashes):
    """Has a stopped member die twice during its replay, and removes the cause."""
    arm([member], crashes)
    for _ in range(2):
        member.start()
        member.wait(TIMEOUT)
    arm([member], "")


def second_chances():
    """A member tries a command again by itself after mere kills, and with another binary."""
    with Cluster(1) as cluster:
        member = cluster.start(TIMEOUT).members[0]
        call(member, "SET", "old", 1)
        member.terminate()
        die_twice(member, "old=kill")
        await_service([member])
        expect("halted before" in logs(member), "two kills did not halt the member")
        member.terminate()
        die_twice(member, "old=trap")
        member.command = [shutil.copy(binary("kvd"), cluster.folder)]
        await_service([member])
        expect_equal(call(member, "GET", "old"), b"1", "the old write")


def users():
    """A halted member enforces changes of users that follow the command in its log."""
    with Cluster(1) as cluster:
        member = cluster.start(TIMEOUT).members[0]
        call(member, "SET", "old", 1)
        call(member, "ACL", "SETUSER", "admin", "on", ">word", "~*", "&*", "+@all")
        call(member, "ACL", "SETUSER", "default", "off")
        member.terminate()
        die_twice(member, "old=trap")

        def admin_sees_halt():
            with member.connect() as connection:
                connection.call("AUTH", "admin", "word")
                return b"needs_operator" in connection.call("INFO", "raft")

        supervise([member], "the administrator logs in", admin_sees_halt)
        with member.connect() as connection:
            expect_error(connection, "READONLY", "NOAUTH")
            expect_error(connection, "KV.GROUP SKIP 0 2.0", "NOAUTH")


def groups():
    """A data group with cold values skips commands, while the other group serves."""
    with Sharded(groups=2, election_timeout=500, resident_memory="256mi", value_cache=0) as cluster:
        arm(cluster.members)
        cluster.members[0].http_port = free_ports(1)[0]
        cluster.start()
        first, second = cluster.groups()[-2:]
        key, fatal = first.key("k"), f"KV.IDEM token SET {first.key('poison')} 1"

        def serve(members):
            for member in members:
                with cluster.proxy(member) as proxy:
                    proxy.call("SET", key, "v" * 500)
                    proxy.call("SET", second.key("k"), 1)
            return True

        serve(cluster.members)
        send_fatal(cluster.proxy(), fatal)
        supervise(cluster.members, "both groups serve", lambda: serve(cluster.members))
        with cluster.proxy() as proxy:
            expect_error(proxy, fatal, SKIPPED)

        *halted, absent = cluster.members
        absent.terminate()
        supervise(halted, "two nodes serve", lambda: serve(halted))
        send_fatal(cluster.proxy(), f"SET {first.key('poison')} 2")
        await_halt(halted, "needs_operator", first.id, f"member {absent.id} cannot be reached")
        supervise(halted, "the node is ready", lambda: fetch(halted[0], "/readyz"))
        with cluster.proxy() as proxy:
            expect_reply(proxy, ["SET", second.key("k"), 2], "OK")
            expect_error(proxy, ["GET", key], "CLUSTERDOWN")
            expect_reply(proxy, "READONLY", "OK")
            expect_reply(proxy, ["STRLEN", key], 500)
        kvcli(halted[0], "--consistency", "stale", "snapshot", "save", f"{cluster.folder}/backup")
        expect(f"of group {first.id}" in kvcli(halted[0], "skip-command", "--yes"), "wrong group")
        supervise(cluster.members, "all nodes serve", lambda: serve(cluster.members))
        cluster.wait_replicas_equal()


def internal_step():
    """A step of a slot move is never skipped, and the move finishes with a good binary."""
    with Sharded(groups=1, election_timeout=500) as cluster:
        arm(cluster.members, "kv.move=trap")
        cluster.start()
        call(cluster.members[0], "SET", "kept", 1)
        with suppress(*FAILURES):
            cluster.admin("ADD", 1, "CONFIRM")
        # Each data group has a step of its own, so the nodes crash until both groups have halted.
        supervise(
            cluster.members,
            "two halts that cannot be skipped",
            lambda: all(str(m.info()).count("state=cannot_skip") == 2 for m in cluster.members),
        )
        refusal = kvcli(cluster.members[0], "skip-command", "--yes", code=1)
        expect("cannot skip KV.MOVE" in refusal, refusal)
        cluster.end()
        arm(cluster.members, "")
        cluster.start().settle()
        with cluster.proxy() as proxy:
            expect_reply(proxy, "GET kept", b"1")


def body(options: argparse.Namespace) -> None:
    if b"SWIFT_RAFT_CRASH" not in Path(binary("kvd")).read_bytes():
        raise Skipped("a release build cannot crash on request; set KVD_BIN to a debug build")
    checks = [automatic, operator, survivor, bad_upgrade, kills, second_chances, users]
    checks += [groups, internal_step]
    run_checks(select_checks(checks, options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=900)
