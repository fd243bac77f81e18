# SPDX-License-Identifier: Apache-2.0
"""What must not be started is refused: within 2 s, with its exit code and one clear line on stderr.

Exit codes: 1 failure (a port that is taken), 2 bad configuration, 3 data directory unusable.
"""

# [test]
# topic = "operations"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 10
# timed = true
# settings = ["io-threads"]
# no_sharded_setting = "it checks starts that kvd refuses before it serves any group"

import contextlib
import select
import shutil
import socket
import subprocess
import tempfile
import time
from pathlib import Path

import _harness  # noqa: F401
from cluster import Cluster, binary, clean_environment, expect, free_ports, wait_until
from script import run, say

WITHIN = 2.0
# Log lines begin with the time; what is left is the refusal.
LOG_LEVEL = ["--log-level", "error"]


class Refusals:
    """Runs kvd, expects it to end, and prints what it said."""

    def __init__(self):
        self.problems = []
        self.count = 0

    def check(self, what, code, arguments, words=(), variables=None, program=None):
        """kvd with these arguments must end with the code and a line that has the words."""
        process = subprocess.Popen(
            [program or binary("kvd"), *map(str, arguments)], stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
            env=clean_environment(**(variables or {})))
        start = time.monotonic()
        try:
            out, err = process.communicate(timeout=WITHIN)
            ended = process.returncode
        except subprocess.TimeoutExpired:
            process.kill()
            out, err = process.communicate()
            ended = None
        self.judge(what, code, ended, out, err, time.monotonic() - start, words)

    def judge(self, what, code, ended, out, err, took, words):
        self.count += 1
        lines = [line for line in err.splitlines() if line.strip()]
        wrong = []
        if ended is None:
            wrong.append(f"still runs after {WITHIN:g} s")
        elif ended != code:
            wrong.append(f"exit code {ended}, not {code}")
        if len(lines) != 1:
            wrong.append(f"{len(lines)} lines on stderr, not one")
        wrong += [f"no word of {word!r}" for word in words if str(word) not in err]
        if out:
            wrong.append(f"prints {out.strip()!r} on stdout")
        verdict = "WRONG: " + "; ".join(wrong) if wrong else f"exit {ended}, {took * 1000:.0f} ms"
        say(f"{what}: {verdict}")
        for line in lines:
            say(f"    {line}")
        if wrong:
            self.problems.append(f"{what}: {'; '.join(wrong)}")


def check_options(refusals, folder):
    """What is wrong can be seen from the command line alone."""
    client, peer = free_ports(2)
    good = ["--id", 1, "--data-dir", folder / "unused",
            "--initial-cluster", f"1=127.0.0.1:{peer}", "--client-address", f"127.0.0.1:{client}"]

    def without(flag):
        index = good.index(flag)
        return good[:index] + good[index + 2:]

    def replaced(flag, value):
        index = good.index(flag)
        return good[:index + 1] + [value] + good[index + 2:]

    def config(name, text):
        path = folder / name
        path.write_text(text)
        return [*good, "--config", path]

    check = refusals.check
    check("no arguments at all", 2, [])
    check("an unknown flag", 2, [*good, "--frobnicate", "yes"], ["--frobnicate"])
    check("a flag without its value", 2, [*good, "--log-level"], ["--log-level"])
    check("a flag given twice", 2, [*good, "--id", "1"], ["--id"])
    check("an unknown command", 2, ["serve"], ["serve"])
    for flag in ("--id", "--data-dir", "--initial-cluster"):
        check(f"{flag} missing", 2, without(flag), [flag])
    check("an id that is no number", 2, replaced("--id", "one"), ["--id", "one"])
    check("the id 0", 2, replaced("--id", "0"), ["--id"])
    check("an id that is not in the list", 2, replaced("--id", "7"), ["--initial-cluster", "7"])
    for address in ("nonsense", "127.0.0.1", "127.0.0.1:port", "127.0.0.1:70000", ":", ""):
        check(f"the client address {address!r}", 2, replaced("--client-address", address),
              ["--client-address"])
    check("a client address nobody has", 1,
          [*replaced("--client-address", "192.0.2.1:6379"), "--insecure"], ["192.0.2.1:6379"])
    check("a peer address that others reach, without a secret", 2,
          [*good, "--peer-address", f"0.0.0.0:{peer}"], ["--cluster-secret-file", "--insecure"])
    short = folder / "short"
    short.write_text("secret\n")
    check("a secret that could be guessed", 2, [*good, "--cluster-secret-file", short],
          ["--cluster-secret-file", "16"])
    for members in ("1", "1=", "1=127.0.0.1", "x=127.0.0.1:7379", "",
                    f"1=127.0.0.1:{peer},1=127.0.0.1:{client}"):
        check(f"the initial cluster {members!r}", 2, replaced("--initial-cluster", members),
              ["--initial-cluster"])
    check("a bad log level", 2, [*good, "--log-level", "loud"], ["--log-level", "loud"])
    check("a config file that is not there", 2, [*good, "--config", folder / "none"], ["none"])
    check("an unknown key in the config file", 2, config("a", "# fine\n\nfrob = 1\n"),
          ["frob", "a:3"])
    check("a line without = in the config file", 2, config("b", "max-clients\n"), ["b:1"])
    check("a bad value in the config file", 2, config("c", "max-clients = many\n"),
          ["max-clients", "many", "c:1"])
    check("few descriptors", 1, ["-c", f"ulimit -n 16; exec {binary('kvd')} \"$@\"", "kvd", *good],
          ["16", "ulimit -n"], program="sh")
    check("an unknown variable in the environment", 2, good, ["KVD_FROB"], {"KVD_FROB": "1"})
    check("a bad value in the environment", 2, good, ["KVD_MAX_CLIENTS", "many"],
          {"KVD_MAX_CLIENTS": "many"})
    file = folder / "a-file"
    file.write_text("")
    check("a data directory that is a file", 3, [*replaced("--data-dir", file), *LOG_LEVEL],
          [file])
    expect(not (folder / "unused").exists() or not any((folder / "unused").iterdir()),
           "a refused start left something in the data directory")


def check_ports(refusals, folder):
    client, peer, taken = free_ports(3)
    with socket.create_server(("127.0.0.1", taken)):
        for what, c, p in (("client", taken, peer), ("peer", client, taken)):
            refusals.check(
                f"a taken {what} port", 1,
                ["--id", 1, "--data-dir", folder / f"taken-{what}", "--initial-cluster",
                 f"1=127.0.0.1:{p}", "--client-address", f"127.0.0.1:{c}", *LOG_LEVEL],
                [f"127.0.0.1:{taken}"])


def check_directories(refusals):
    """Members of a running cluster with a directory that is not theirs."""
    with Cluster() as cluster, Cluster() as elsewhere, Cluster() as before:
        for member, earlier in zip(cluster.members, before.members):
            # The same addresses, founded earlier: what is left of a test, say.
            earlier.peer_port, earlier.client_port = member.peer_port, member.client_port
            earlier.initial_cluster = member.initial_cluster
        for other in (before, elsewhere):
            other.start()
            other.end()
        cluster.start()
        first, second = cluster.members[0], cluster.members[1]

        def arguments(data):
            return ["--id", first.id, "--data-dir", data, "--initial-cluster",
                    first.initial_cluster, "--client-address",
                    f"127.0.0.1:{first.client_port}", *LOG_LEVEL]

        client, peer = free_ports(2)
        refusals.check(
            "a second kvd on the same directory", 3,
            ["--id", first.id, "--data-dir", first.data, "--initial-cluster",
             first.initial_cluster, "--client-address", f"127.0.0.1:{client}",
             "--peer-address", f"127.0.0.1:{peer}", *LOG_LEVEL], ["in use"])
        expect(first.is_alive and first.status(), "the first kvd on that directory did not survive")
        first.terminate()
        refusals.check(
            "the data directory of a cluster that had these addresses before", 3,
            arguments(before.members[0].data), ["cluster"])
        refusals.check(
            "the data directory of a cluster with other addresses", 3,
            arguments(elsewhere.members[0].data), ["cluster"])
        refusals.check(
            "another member's data directory of the same cluster", 3,
            arguments(copy(second, cluster.folder / "copied")), ["member 1", "member 2"])
        refusals.check(
            "a member of an existing cluster with an emptied directory", 3,
            arguments(cluster.folder / "empty"), ["empty"])
        # None of this may have harmed the cluster.
        first.start()
        cluster.wait_caught_up()
        cluster.wait_equal()


def copy(member, target):
    """A copy of a stopped member's directory; the member runs again afterwards."""
    member.terminate()
    shutil.copytree(member.data, target)
    member.start()
    member.wait_ready()
    return target


def check_copies(refusals):
    """A copy of a member's directory takes no part beside the member, nor in its place once it has gone on."""
    with Cluster() as cluster:
        cluster.start()
        first, second = cluster.members[:2]
        client, peer, moved = (f"127.0.0.1:{port}" for port in free_ports(3))
        founder = ["--id", first.id, "--initial-cluster", first.initial_cluster, "--peer-address", first.peer_address]
        joiner = ["--join", second.peer_address, "--peer-address", first.peer_address]

        def check(what, data, role, *words):
            refusals.check(what, 3, ["--data-dir", data, *role, "--client-address", client, *LOG_LEVEL], words)

        old = copy(first, cluster.folder / "old")
        for how, role in (("as a founder", founder), ("with --join", joiner)):
            check(f"a copy beside the member, {how}", old, [*role[:-1], peer], "already running", first.peer_address)
        first.kill()
        check("an emptied directory, which makes nobody forget the member", cluster.folder / "empty", founder, "empty")
        for how, role in (("as a founder", founder), ("with --join", joiner)):
            check(f"an old copy in the member's place, {how}", old, role, "old copy", "--join")
        mixed = shutil.copytree(old, shutil.copytree(first.data, cluster.folder / "mixed"), dirs_exist_ok=True)
        check("a directory with a copy laid over it", mixed, founder, "copied over")
        next(old.glob("start-*")).rename(old / "start-2-unheard")
        check("a copy that was started as often as the member", old, founder, "old copy")

        # What was copied after its last stop is the member, at any address; what it was copied from no longer.
        left, first.data = first.data, shutil.copytree(first.data, cluster.folder / "moved")
        with second.connect() as connection:
            connection.call("KV.MEMBER", "MOVE", first.id, moved)
        first.start(arguments=["--data-dir", str(first.data), *joiner[:-1], moved,
                               "--client-address", f"127.0.0.1:{first.client_port}"])
        first.wait_ready()
        cluster.wait_equal()
        check("a copy beside a member that has moved", left, [*joiner[:-1], peer], "already running", moved)
        first.kill()
        check("the directory that a member has moved out of", left, founder, "old copy")


def check_slow_talker():
    """Whoever has taken over the address of another member holds up no start."""
    with Cluster() as cluster:
        cluster.start()
        first, second = cluster.members[:2]
        first.kill()
        second.kill()
        with socket.create_server(("127.0.0.1", second.peer_port)) as listener:
            first.start()
            connections = []

            def talk():
                while select.select([listener], [], [], 0)[0]:
                    connections.append(listener.accept()[0])
                for connection in connections:
                    with contextlib.suppress(OSError):
                        connection.send(b"x")
                return first.is_ready
            wait_until("a start beside one that says a byte at a time", talk, 10, 0.1)
            for connection in connections:
                connection.close()


def check_unequal_lists(refusals):
    """Members of a new cluster that were given different lists must not found it."""
    with Cluster() as cluster:
        odd = cluster.members[2]
        elsewhere = free_ports(1)[0]
        odd.initial_cluster = odd.initial_cluster.replace(
            f"1=127.0.0.1:{cluster.members[0].peer_port}", f"1=127.0.0.1:{elsewhere}")
        for member in cluster.members[:2]:
            member.start(arguments=[*member.arguments(), *LOG_LEVEL])
        refusals.check(
            "a list of members that differs from the others'", 2,
            [*odd.arguments(), *LOG_LEVEL], ["initial members"])


def check_wiped_founder(refusals):
    """A founder that has lost its disk, and founded another cluster by itself, keeps nobody out who has the data."""
    with Cluster(size=1) as cluster:
        founder = cluster.start().leader()
        joiners = [cluster.newcomer(*free_ports(2)) for _ in range(2)]
        for member in joiners:
            member.contacts = ",".join(other.peer_address for other in [founder, *joiners])
            member.start()
            member.wait_ready(20)
        wait_until("all vote", lambda: founder.status().get("raft_voters") == "1,2,3", 20)
        with founder.connect() as connection:
            connection.call("SET", "kept", "1")
        cluster.wait_caught_up()
        for member in [founder, *joiners]:
            member.kill()
        shutil.rmtree(founder.data)
        founder.start()
        founder.wait_ready()
        joiners[0].contacts, contacts = founder.peer_address, joiners[0].contacts
        refusals.check(
            "a member's directory, and only another cluster to join", 3,
            [*joiners[0].arguments(), *LOG_LEVEL], ["lost its disk"])
        joiners[0].contacts = contacts
        for member in joiners:
            member.start()
        joiners[0].wait_ready(20)
        with joiners[0].connect() as connection:
            expect(connection.call("GET", "kept") == b"1", "those who have the data do not serve it")


def body(_):
    refusals = Refusals()
    folder = Path(tempfile.mkdtemp(prefix="kvd-refusals-"))
    try:
        check_options(refusals, folder)
        check_ports(refusals, folder)
        check_directories(refusals)
        check_copies(refusals)
        check_slow_talker()
        check_unequal_lists(refusals)
        check_wiped_founder(refusals)
    finally:
        shutil.rmtree(folder, ignore_errors=True)
    expect(
        not refusals.problems,
        f"{len(refusals.problems)} of {refusals.count} refusals are not as they should be: "
        + " · ".join(refusals.problems))
    say(f"{refusals.count} refusals, each within {WITHIN:g} s, with its exit code and one line")


if __name__ == "__main__":
    run(__doc__, body, limit=180)
