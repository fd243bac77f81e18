# SPDX-License-Identifier: Apache-2.0
"""Stock clients work over --unix-socket, and kvd replaces nothing at its path but a stale socket."""

# [test]
# topic = "compatibility"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 10
# settings = ["io-threads", "sharded"]

import socket
import stat
import subprocess

import _harness  # noqa: F401
import environment
import redis
from cluster import Cluster, binary, clean_environment, expect
from proxied import any_cluster
from script import run
from sharded import add_check_names, expect_equal, run_checks, select_checks

PHP = """$redis = new Redis(); $redis->connect($argv[1]);
$redis->mset(['a' => 1, 'b' => 2, 'c' => 3]); echo implode(',', $redis->mget(['a', 'b', 'c']));"""


def output(*command):
    done = subprocess.run(
        command, capture_output=True, text=True, env=clean_environment(), timeout=60, check=False
    )
    expect(done.returncode == 0, f"{command[0]} failed: {done.stdout}{done.stderr}")
    return done.stdout.strip()


def with_socket(member, path, **variables):
    member.environment |= {"KVD_UNIX_SOCKET": str(path), **variables}
    return path


def stock_clients():
    """redis-cli, redis-py, phpredis and kvcli work through a follower's socket."""
    with any_cluster(3) as cluster:
        paths = {m: with_socket(m, cluster.folder / f"{m.id}.sock") for m in cluster.members}
        cluster.start(60).wait_caught_up()
        path = str(paths[cluster.followers()[0]])
        expect_equal(output("redis-cli", "-s", path, "SET", "k", "v"), "OK", "redis-cli")
        expect_equal(output("php", "-r", PHP, path), "1,2,3", "phpredis")
        kvcli = [binary("kvcli"), "--endpoints", f"unix:{path}"]
        expect("v" in output(*kvcli, "GET", "k"), "kvcli did not read the key")
        output(*kvcli, "member", "list")
        for protocol in (2, 3):
            with redis.Redis(unix_socket_path=path, protocol=protocol) as client:
                client.delete("x", "y")
                replies = client.pipeline().incr("x").incr("y").mget("k", "x").execute()
                expect_equal(replies, [1, 1, [b"v", b"1"]], "a transaction")
                info = client.client_info()
                expect_equal((info["addr"], info["flags"]), (f"{path}:0", "U"), "CLIENT INFO")
                with client.pubsub() as subscriber:
                    subscriber.subscribe("news")
                    subscriber.get_message(timeout=30)
                    client.publish("news", "hello")
                    expect_equal(subscriber.get_message(timeout=30)["data"], b"hello", "Pub/Sub")


def passwords():
    """A client of the socket logs in like any other."""
    with Cluster(1) as cluster:
        path = str(with_socket(cluster.members[0], cluster.folder / "kvd.sock"))
        cluster.start(60)
        output("redis-cli", "-s", path, "ACL", "SETUSER", "default", "resetpass", ">secret")
        expect("NOAUTH" in output("redis-cli", "-s", path, "GET", "k"), "no password was needed")
        with redis.Redis(unix_socket_path=path, password="secret") as client:
            expect(client.set("k", 1), "the password did not work")


def life_of_the_file():
    """The file is the owner's alone unless a mode is set, outlives a crash, and goes at a stop."""
    with Cluster(1) as cluster:
        member = cluster.members[0]
        path = with_socket(member, cluster.folder / "kvd.sock")
        cluster.start(60)
        expect_equal(stat.S_IMODE(path.stat().st_mode), 0o600, "the default mode")
        member.kill()
        expect(path.is_socket(), "there is no stale socket to replace")
        with_socket(member, path, KVD_UNIX_SOCKET_MODE="660")
        cluster.start(60)
        expect_equal(stat.S_IMODE(path.stat().st_mode), 0o660, "the chosen mode")
        expect_equal(output("redis-cli", "-s", path, "PING"), "PONG", "the new socket")
        expect_equal(member.terminate(60), 0, "the exit code")
        expect(not path.exists(), "the socket stays after a stop")


def other_files():
    """A live socket, a file, a directory and a link are left alone, with an error."""
    with Cluster(1) as cluster, socket.socket(socket.AF_UNIX) as listener:
        member, folder = cluster.members[0], cluster.folder
        listener.bind(str(folder / "live"))
        listener.listen()
        (folder / "file").write_text("text")
        (folder / "directory").mkdir()
        (folder / "link").symlink_to("nowhere")
        for name in ("live", "file", "directory", "link"):
            before = with_socket(member, folder / name).lstat()
            member.start()
            expect_equal(member.wait(60), 1, f"the exit code for {name}")
            reason = "another process listens" if name == "live" else "is not a socket"
            expect(reason in member.log.read_text(), f"{name}: {member.tail(3)}")
            expect_equal((folder / name).lstat(), before, name)
        for path, mode in ((folder / ("x" * 108), "600"), (folder / "new", "999")):
            with_socket(member, path, KVD_UNIX_SOCKET_MODE=mode)
            member.start()
            expect_equal(member.wait(60), 2, "the exit code for a bad option")


def body(options):
    environment.require_packages(["php-cli", "php-redis", "redis-tools"])
    checks = [stock_clients, passwords, life_of_the_file, other_files]
    run_checks(select_checks(checks, options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names)
