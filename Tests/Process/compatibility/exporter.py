# SPDX-License-Identifier: Apache-2.0
"""Debian's Prometheus Redis exporter reads a follower, and operators' commands tell the truth.

The script also checks the slow log, SAVE, and WAIT on every member while one member is down.
"""

# [test]
# topic = "compatibility"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 5
# cores = 0.5
# settings = ["cold", "sharded"]

import subprocess
import urllib.request

import _harness  # noqa: F401
import environment
from cluster import expect, free_ports, wait_until
from proxied import any_cluster
from script import run, say

WRITES = 200
SLOW_SCRIPT = "for i = 1, 200000 do end"


def scrape(port):
    """The samples by name and labels; empty until the exporter listens."""
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=10) as page:
            lines = page.read().decode().splitlines()
    except OSError:
        return {}
    pairs = (line.rsplit(" ", 1) for line in lines if line.startswith("redis_"))
    return {name: float(value) for name, value in pairs}


def make_traffic(member):
    # Successive connections go to different I/O threads.
    with member.connect() as first, member.connect() as second:
        first.call("CONFIG", "SET", "slowlog-log-slower-than", 0, "latency-monitor-threshold", 1)
        for number in range(WRITES):
            (first, second)[number % 2].call("SET", f"key:{number}", "value")
        for connection in (first, second):
            connection.send("LLEN", "key:0")
            connection.receive()
        second.call("EVAL", SLOW_SCRIPT, 0)
        entries = second.call("SLOWLOG", "GET", 1)
        expect(entries[0][3] == [b"EVAL", SLOW_SCRIPT.encode(), b"0"], f"slow log: {entries}")


def check_exporter(member, keys):
    port = free_ports(1)[0]
    command = ["setpriv", "--pdeathsig", "KILL", "prometheus-redis-exporter"]
    command += ["-redis.addr", f"127.0.0.1:{member.client_port}"]
    command += ["-web.listen-address", f"127.0.0.1:{port}"]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as exporter:
        try:
            wait_until("the exporter answers", lambda: scrape(port), 20, interval=0.1)
            samples = scrape(port)
        finally:
            exporter.terminate()
    exact = {
        "redis_up": 1,
        'redis_commands_total{cmd="set"}': WRITES,
        'redis_commands_failed_calls_total{cmd="llen"}': 2,
        'redis_errors_total{err="WRONGTYPE"}': 2,
        'redis_db_keys{db="db0"}': keys,
        "redis_slowlog_length": 128,
    }
    positive = [
        'redis_commands_duration_seconds_total{cmd="set"}',
        'redis_latency_percentiles_usec{cmd="set",quantile="99"}',
        'redis_latency_spike_duration_seconds{event_name="command"}',
        "redis_memory_used_bytes",
        "redis_memory_used_peak_bytes",
        "redis_memory_used_dataset_bytes",
        "redis_rdb_last_save_timestamp_seconds",
    ]
    for name, value in exact.items():
        expect(samples.get(name) == value, f"{name} is {samples.get(name)}, not {value}")
    for name in positive:
        expect(samples.get(name, 0) > 0, f"{name} is {samples.get(name)}")
        say(f"{name} {samples[name]}")
    # The kernel divides the time by sampling, so one of the two can be zero in a young process.
    cpu = sum(samples[f"redis_cpu_{mode}_seconds_total"] for mode in ("user", "sys"))
    expect(cpu > 0, f"the CPU time is {cpu}")
    say(f"the exporter has {len(samples)} samples, and counts all {WRITES} writes")


def check_save(member):
    with member.connect(timeout=30) as connection:
        connection.call("SET", "saved", 1)
        written = int(member.info()["raft_applied_index"])
        expect(connection.call("SAVE") == "OK", "SAVE failed")
    saved = int(member.info()["raft_snapshot_index"])
    expect(saved >= written, f"after SAVE, the snapshot ends at {saved}, before {written}")
    say(f"SAVE replied after the snapshot of entry {saved}")


def check_wait(cluster):
    for member in cluster.members:
        with member.connect(timeout=30) as connection:
            connection.call("SET", "waited", member.id)
            counts = [connection.call("WAIT", 2, 0), connection.call("WAITAOF", 1, 2, 0)]
            expect(counts == [2, [1, 2]], f"member {member.id} reports {counts}")
    cluster.followers()[0].kill()
    for member in cluster.alive:
        with member.connect(timeout=30) as connection:
            connection.call("SET", "waited", member.id)
            count = connection.call("WAIT", 2, 300)
            expect(count == 1, f"member {member.id} counts {count} others while one is down")
    say("WAIT counts two other members on every member, and one while a member is down")


def main(_):
    environment.require_packages(["prometheus-redis-exporter"])
    with any_cluster(3) as cluster:
        for member in cluster.members:
            member.environment["KVD_IO_THREADS"] = "2"
        cluster.start()
        follower = cluster.followers()[0]
        make_traffic(follower)
        # A sharded node sums the memory of its groups from their periodic reports.
        wait_until("a report", lambda: int(follower.info("memory")["used_memory_dataset"]), 20)
        check_exporter(follower, WRITES)
        check_save(follower)
        check_wait(cluster)


if __name__ == "__main__":
    run(__doc__, main, limit=120)
