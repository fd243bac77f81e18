# SPDX-License-Identifier: Apache-2.0
"""kvcli import follows Redis 8.8, Valkey 9.1 and an older Redis while leaders are killed; every key is compared.

Every write command runs on the source during the import. Failures are reported, and a killed import can be finished.
"""

# [test]
# topic = "migration"
# tier = "nightly"
# needs = ["binaries", "micromamba"]
# seconds = 10
# settings = ["io-threads", "cold", "sharded"]
# arguments.nightly = "--short"

import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import _harness  # noqa: F401
from cluster import expect, wait_until
from import_support import Import, Server, compare, do, fill, write_everything
from proxied import any_cluster
from script import plural, run, say


def write(server, stop):
    with server.connect() as source:
        count = 0
        while not stop.wait(0.002):
            count += 1
            do(source, f"INCR n; RPUSH order {count}; MULTI; INCR a; SELECT 3; INCR c; SELECT 0; INCR b; EXEC")
            if count % 50 == 0:
                # Or on a slow machine kvd would fall ever further behind.
                source.call("WAIT", 1, 500)
        return count


def follow(source, cluster, url, diskless, kills):
    source.call("CONFIG", "SET", "repl-diskless-sync", diskless)
    stop = threading.Event()
    with ThreadPoolExecutor() as pool:
        writer = pool.submit(write, source, stop)
        try:
            running = Import(cluster, url, "--replace").says("Following Redis")
            if source.kind != "system":
                write_everything(source, diskless)
            fill(source, diskless, 200)
            for kind in ("list", "hash", "fields", "stream"):
                do(source, f"RESTORE {kind} 3600000 <{diskless}:{kind} REPLACE")
            do(source, """RENAME hash renamed; SWAPDB 14 15; SPOP small:set; INCRBYFLOAT f 0.5; SETEX s 3600 v;
                XADD stream MAXLEN ~ 10 LIMIT 100 * LIMIT 1; XTRIM stream MAXLEN ~ 5 LIMIT 100; SET gone v PX 1""")
            source.call("EVAL", "redis.call('INCR', 'x'); redis.call('INCR', 'y')", 0)
            for _ in range(kills):
                cluster.leader().kill()
                source.call("CLIENT", "KILL", "TYPE", "replica")
                cluster.start(60)
                with cluster.leader().connect(30) as target:
                    goal = int(source.call("GET", "a") or 0)

                    def has_caught_up():
                        a, b = target.call("MGET", "a", "b")
                        expect(a == b, f"half of a transaction was seen: {a}, {b}")
                        expect(running.process.poll() is None, f"kvcli has ended: {running.text}")
                        return int(a or 0) > goal
                    wait_until("kvd catches up", has_caught_up, 60)
            # The first deadline has passed by the time that kvd hears of the second.
            running.process.send_signal(signal.SIGSTOP)
            do(source, "SET extended v PX 300; EXPIRE extended 3600")
            if source.has_field_ttls:
                do(source, """HSETEX session PX 300 FIELDS 2 extended v gone v; HSET session kept v;
                    HPEXPIRE session 300 FIELDS 1 kept; HEXPIRE session 3600 FIELDS 1 extended;
                    HPERSIST session FIELDS 1 kept""")
            time.sleep(0.4)
        finally:
            stop.set()
    running.process.send_signal(signal.SIGINT if diskless == "yes" else signal.SIGTERM)
    running.process.send_signal(signal.SIGCONT)
    running.ends(0, "Caught up")
    say(f"{source.kind}, diskless {diskless}: {compare(cluster, source)} keys are equal after "
        f"{writer.result()} transactions and {plural(kills, 'killed leader')}")


def mishaps(source, cluster, url):
    Import(cluster, url.replace("%40", ""), "--replace").ends(1, "WRONGPASS")
    Import(cluster, url, "--replace").says("Following Redis").process.kill()
    Import(cluster, "--finish").ends(0, "Restored the TTLs")
    Import(cluster, "--finish").ends(0, "Restored the TTLs")
    compare(cluster, source)

    running = Import(cluster, url, "--replace").says("Following Redis")
    running.process.send_signal(signal.SIGSTOP)
    do(source, "CONFIG SET repl-backlog-size 16384; CLIENT KILL TYPE replica")
    for _ in range(100):
        source.call("PUBLISH", "nobody", "x" * 50000)
    running.process.send_signal(signal.SIGCONT)
    running.ends(1, "repl-backlog-size")
    compare(cluster, source)

    running = Import(cluster, url, "--replace").says("Following Redis")
    source.call("SETBIT", "bitmap", 300_000_000, 1)
    source.call("SET", "k" * 70000, 1)
    running.ends(1, "kvd does not support SET")
    do(source, f"SAVE; DEL {'k' * 70000}")
    Import(cluster, source.dump, "--replace").ends(3, "64 KiB")
    Import(cluster, source.dump, "--replace", "--skip-unsupported").ends(0, "1 item skipped")
    compare(cluster, source)
    source.call("DEL", "bitmap")
    source.call("REPLICAOF", "127.0.0.1", source.bus_port)
    Import(cluster, url, "--replace").ends(1, "is a replica")
    say("a wrong password, a replica, a lost backlog and oversized keys are reported; a killed import can be finished")


def body(options):
    with any_cluster() as cluster:
        cluster.start(60)
        for kind in options.source or ("redis", "valkey", "system"):
            with Server(kind, cluster.folder) as source:
                source.call("ACL", "SETUSER", "mover", "on", ">p@ss", "+info", "+replconf", "+psync")
                url = f"redis://mover:p%40ss@127.0.0.1:{source.port}"
                fill(source, "small", 3)
                source.call("SELECT", 15)
                fill(source, "large", 700 if options.short else 5000)
                source.call("SELECT", 0)
                follow(source, cluster, url, "yes", 1 if options.short else 4)
                if not options.short:
                    follow(source, cluster, url, "no", 4)
                if kind == "redis":
                    mishaps(source, cluster, url)


def options(parser):
    parser.add_argument("--short", action="store_true", help="little data, and one killed leader per source")
    parser.add_argument("--source", action="append", choices=("redis", "valkey", "system"), help="only this source")


run(__doc__.splitlines()[0], body, options)
