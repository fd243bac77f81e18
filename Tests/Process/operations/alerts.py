# SPDX-License-Identifier: Apache-2.0
"""Every alert of deploy/alerts.yml goes off in a real Prometheus when its reason is caused on real members.

Expressions and thresholds are those of the file; only how long a reason has to last, and how far a rule looks back, is
shortened. Each alert is silent before its reason, and again when that is gone. Needs root, for a disk that shrinks.
"""

# [test]
# topic = "operations"
# tier = "release"
# needs = ["binaries", "root"]
# seconds = 305
# cores = 0.5
# settings = ["io-threads"]
# no_sharded_setting = "it starts sharded clusters itself"

import re
import select
import struct
import subprocess
import time
from contextlib import ExitStack, contextmanager

import _harness  # noqa: F401
import environment

import mishaps
import value_marks
import wire
from wall_clock import HOUR, WallClock
from cluster import Cluster, expect, free_ports, wait_until
from archives import Archive
from regions import standby_of
from halts import await_halt, kvcli
from prometheus import DEPLOY, ask, firing, watch
from script import Skipped, run, say
from sharded import Sharded, slot_of
from sharded import with_http
from strace import Tracer
from encryption import encrypt, make_certificates, shell

environment.require_tools("unshare", "nsenter")

CLIENTS = 20
MEMORY = 1 << 20


def call(member, *words):
    with member.connect() as connection:
        return connection.call(*words)


@contextmanager
def too_many_clients(cluster):
    with ExitStack() as stack:
        connections = [stack.enter_context(cluster.members[0].connect()) for _ in range(CLIENTS + 1)]
        # With I/O threads, the refused one need not be the last.
        ready, _, _ = select.select([connection.socket for connection in connections], [], [], 10)
        refused = [connection.receive() for connection in connections if connection.socket in ready]
        expect(refused and isinstance(refused[0], wire.ReplyError), "one client too many was not refused")
    yield


@contextmanager
def much_data(cluster):
    call(cluster.leader(), "SET", "much", "x" * (MEMORY * 95 // 100))
    yield
    call(cluster.leader(), "DEL", "much")


@contextmanager
def wrong_clock(clock):
    clock.set(HOUR)
    yield
    clock.set(0)


def give_disk(member):
    """A file system that only this member sees, and that ends with it."""
    member.data.mkdir()
    member.command = [
        "unshare", "--mount", "sh", "-c", 'mount -t tmpfs -o size=4g,mode=700 disk "$0" && exec "$@"',
        member.data, *member.command]


@contextmanager
def small_disk(member):
    mount = ["nsenter", "--mount", "--target", str(member.process.pid), "mount", member.data, "-o"]
    subprocess.run([*mount, "remount,size=900m"], check=True)
    yield
    subprocess.run([*mount, "remount,size=4g"], check=True)


@contextmanager
def slow_disk(cluster, seconds):
    tracer = Tracer(cluster.followers()[0].process.pid, cluster.folder, "slow", delay_sync=int(seconds * 1e6))
    try:
        call(cluster.leader(), "INCR", "count")
        yield
    finally:
        tracer.stop()


@contextmanager
def restless_leaders(cluster):
    wait_until("no member is degraded", lambda: not any(m.info()["raft_degraded"] for m in cluster.members), 60, 0.2)
    for _ in range(6):
        call(cluster.leader(), "KV.MOVELEADER", cluster.followers()[0].id)
    yield


@contextmanager
def stopped(cluster, count, entries=0):
    """Followers stand still, while the log gets more entries."""
    members = cluster.followers()[:count]
    leader = cluster.leader()
    for member in members:
        member.pause()
    with leader.connect() as connection:
        # One by one: writes that come together share an entry.
        for _ in range(entries):
            connection.call("INCR", "count")
    yield
    for member in members:
        member.resume()


@contextmanager
def full_group(cluster):
    # A group may use all that the other groups of its node leave free.
    with cluster.proxy() as connection:
        connection.call("SET", "much", "x" * (MEMORY * 95 // 100))
        yield
        connection.call("DEL", "much")


@contextmanager
def paused_move(cluster):
    cluster.admin("PAUSE", 120_000)
    cluster.admin("MOVE", slot_of("key"), slot_of("key"), cluster.owner("key").id % 3 + 1)
    yield
    cluster.admin("PAUSE", 0)


@contextmanager
def stopped_replicas(cluster, count, entries=0):
    group = cluster.owner("count")
    members = [member for member in cluster.members if member.id != group.leader][:count]
    for member in members:
        member.pause()
    with cluster.node(group.leader).connect(15) as connection:
        for _ in range(entries):
            connection.call("INCR", "count")
    yield
    for member in members:
        member.resume()


@contextmanager
def undecided_transaction(cluster):
    cluster.admin("REBALANCE", "REPLICAS", 1, "CONFIRM")
    cluster.settle()
    asked = cluster.leader()
    home, participant = (group for group in cluster.groups() if asked.id not in group.members)
    with cluster.proxy(asked) as proxy:
        cluster.node(home.leader).pause()
        proxy.send("MSET", home.key("first"), 1, participant.key("locked"), 1)
        yield
    cluster.node(home.leader).resume()


def check_all(cluster, reasons, text):
    rules = cluster.folder / "rules.yml"
    rules.write_text(re.sub(r"\[\d+m\]", "[15s]", re.sub(r"for: \d+[sm]", "for: 2s", text)))
    prometheus, api = watch([member.http_port for member in cluster.members], cluster.folder, rules)
    with ExitStack() as stack:
        stack.callback(prometheus.wait)
        stack.callback(prometheus.kill)
        wait_until("three members are watched", lambda: len(
            ask(f"{api}/query?query=raft_has_leader==1").get("result", [])) == 3, 60, 0.2)
        for names, reason in reasons:
            check(api, names, reason)
        wait_until("all alerts silent again", lambda: ask(f"{api}/alerts").get("alerts") == [], 60, 0.2)
    return set().union(*(names for names, _ in reasons))


def check_sharded(text):
    with with_http(Sharded(groups=3, max_memory=MEMORY)) as cluster:
        return check_all(cluster.start(), [
            ({"KvdGroupIsNearlyFull", "KvdIsNearlyFull"}, full_group(cluster)),
            ({"KvdMovesAreStuck"}, paused_move(cluster)),
            ({"KvdGroupBearsNoMoreFailure", "KvdReplicaIsBehind"}, stopped_replicas(cluster, 1, entries=10_100)),
            ({"KvdGroupHasNoLeader"}, stopped_replicas(cluster, 2)),
        ], text)


def check_transactions(text):
    with with_http(Sharded(groups=3)) as cluster:
        return check_all(cluster.start(), [({"KvdTransactionIsStuck"}, undecided_transaction(cluster))], text)


@contextmanager
def renewed_certificate(cluster, days):
    renew = ("openssl req -new -key a.key -subj /CN=a -addext subjectAltName=IP:127.0.0.1 | openssl x509 -req "
             "-CA ca.crt -CAkey ca.key -copy_extensions copyall -days {} -out new.crt && mv new.crt a.crt")
    shell(renew.format(days), cluster.folder)
    yield
    shell(renew.format(365), cluster.folder)


def check_certificates(text):
    with with_http(Cluster()) as cluster:
        make_certificates(cluster.folder)
        (cluster.folder / "secret").write_text("the secret of this test cluster\n")
        for member in cluster.members:
            encrypt(member, cluster.folder, KVD_TLS_OPTIONAL="true")
        cluster.start()
        return check_all(cluster, [
            ({"KvdRefusesCertificate"}, renewed_certificate(cluster, days=-1)),
            ({"KvdCertificateExpiresSoon"}, renewed_certificate(cluster, days=13)),
        ], text)


@contextmanager
def halted_members(cluster):
    """A release build cannot crash on request, so this writes the record that a trap would leave."""
    call(cluster.leader(), "SET", "suspect", "1")
    index = int(cluster.leader().info()["raft_last_index"])
    words = [2, index, 0, index, index - 1]
    for is_last in (False, True):
        cluster.wait_caught_up()
        cluster.end()
        for member in cluster.members:
            with open(member.data / "crashes", "r+b") as file:
                file.write(struct.pack("<6q", *words, ~sum(words)))
        if not is_last:
            cluster.start()
    await_halt(cluster.members, "needs_operator", detail="members 1, 2, 3")
    yield


@contextmanager
def skipped_command(cluster):
    kvcli(cluster.members[0], "skip-command", "--yes")
    yield


def check_containment(text):
    with with_http(Cluster()) as cluster:
        cluster.start()
        return check_all(cluster, [
            ({"KvdMemberIsHalted"}, halted_members(cluster)),
            ({"KvdSkippedACommand"}, skipped_command(cluster)),
        ], text)


@contextmanager
def lost_value(cluster):
    call(cluster.leader(), "SET", "lost", value_marks.text("lost"))
    value_marks.forget_log(cluster)
    for member in cluster.members:
        value_marks.damage(member, ["lost"])
    call(cluster.leader(), "KV.SCRUB")
    yield
    call(cluster.leader(), "DEL", "lost")


@contextmanager
def old_scrub(member):
    """Writes the record of a scrub that finished a month ago."""
    member.kill()
    record = struct.pack("<I?q", 1, True, int(time.time() - 30 * 24 * 3600) * 1000)
    checksum = 0xFFFFFFFF
    for byte in record:
        checksum ^= byte
        for _ in range(8):
            checksum = checksum >> 1 ^ 0x82F63B78 * (checksum & 1)
    (member.data / "snapshots/scrubbed").write_bytes(record + struct.pack("<I", checksum ^ 0xFFFFFFFF))
    member.start()
    yield
    call(member, "KV.SCRUB")


def check_damage(text):
    with with_http(Cluster()) as cluster:
        for member in cluster.members:
            member.environment |= {"KVD_RESIDENT_MEMORY": "64mi", "KVD_VALUE_CACHE": "0", "KVD_SNAPSHOT_LOG": "1mi"}
        return check_all(cluster.start(), [
            ({"KvdFoundDamage", "KvdHasUnrepairedDamage"}, lost_value(cluster)),
            ({"KvdScrubIsOverdue"}, old_scrub(cluster.members[0])),
        ], text)


@contextmanager
def unreachable_archive(cluster, archive):
    moved = archive.root.rename(archive.folder / "moved")
    archive.root.touch()
    cluster.call("SET", "unarchived", 1)
    yield
    archive.root.unlink()
    moved.rename(archive.root)


@contextmanager
def damaged_archive(archive):
    path = max((p for p in archive.root.rglob("*") if p.is_file()), key=lambda p: p.stat().st_size)
    contents = path.read_bytes()
    path.write_bytes(contents[:-9] + bytes([contents[-9] ^ 1]) + contents[-8:])
    yield
    path.write_bytes(contents)


@contextmanager
def promoted_standby(old, new):
    new.promote()
    yield
    old.call("KV.REGION", "FOLLOW", new.region()["cluster"], *new.addresses)
    old.wait_for(new)


@contextmanager
def paused(member):
    member.pause()
    yield
    member.resume()


def check_shipping(text):
    with Archive() as archive, archive.cluster(3, archive_verify_interval="1s") as cluster, \
            standby_of(cluster.addresses, 1) as standby:
        cluster.start().call("SET", "key", "v" * 10_000)
        standby.start().wait_for(cluster)
        archive.catch_up(cluster)
        return check_all(cluster, [
            ({"KvdArchiveIsBehind"}, unreachable_archive(cluster, archive)),
            ({"KvdArchiveIsDamaged"}, damaged_archive(archive)),
            ({"KvdRegionHasStopped"}, promoted_standby(cluster, standby)),
            ({"KvdStandbyIsBehind", "KvdRegionHasProblem"}, paused(standby.members[0])),
        ], re.sub(r"(_lag_seconds\)) > \d+", r"\1 > 5", text))


def check_mishaps(text):
    with mishaps.use_names(with_http(Cluster())) as cluster:
        caused = check_all(cluster.start(), [({"KvdLinkIsMissing"}, mishaps.stale_name(cluster))], text)
    with with_http(Cluster()) as cluster:
        reason = mishaps.index_without_memory(cluster.members[0])
        caused |= check_all(cluster.start(), [({"KvdCannotBuildIndex"}, reason)], text)
    with with_http(Cluster()) as cluster:
        return caused | check_all(cluster.start(), [
            ({"KvdLostCommittedEntries"}, mishaps.lost_entries(cluster)),
            ({"KvdHasSecondCluster"}, mishaps.second_cluster(cluster)),
        ], text)


def check(api, names, reason):
    wait_until(f"{names} silent before", lambda: not names & firing(api), 60, 0.2)
    start = time.monotonic()
    with reason:
        wait_until(f"{names} going off", lambda: names <= firing(api), 60, 0.2)
        for name in sorted(names):
            alert = next(a for a in ask(f"{api}/alerts")["alerts"] if a["labels"]["alertname"] == name)
            say(f"{name} after {time.monotonic() - start:.0f} s: {alert['annotations']['summary']}")


def body(_):
    if subprocess.run(["unshare", "--mount", "true"], capture_output=True).returncode:
        raise Skipped("file systems can't be mounted here")
    text = (DEPLOY / "alerts.yml").read_text()
    with Cluster() as cluster:
        give_disk(cluster.members[1])
        clock = WallClock(cluster.members[2])
        ports = free_ports(3)
        for member, port in zip(cluster.members, ports):
            member.http_port = port
            member.environment |= {"KVD_MAX_CLIENTS": str(CLIENTS), "KVD_MAX_MEMORY": str(MEMORY)}
        cluster.start()
        reasons = [
            ({"KvdRefusesClients"}, too_many_clients(cluster)),
            ({"KvdIsNearlyFull"}, much_data(cluster)),
            ({"KvdClockIsWrong"}, wrong_clock(clock)),
            ({"KvdDiskFillsUp"}, small_disk(cluster.members[1])),
            ({"KvdDiskIsSlow"}, slow_disk(cluster, 0.3)),
            ({"KvdDiskIsSilent", "KvdMemberIsDegraded"}, slow_disk(cluster, 15)),
            ({"KvdChangesLeaderOften"}, restless_leaders(cluster)),
            ({"KvdMemberIsDown", "KvdBearsNoMoreFailure"}, stopped(cluster, 1)),
            ({"KvdMemberIsBehind"}, stopped(cluster, 1, entries=10_100)),
            ({"KvdHasNoLeader"}, stopped(cluster, 2)),
        ]
        caused = check_all(cluster, reasons, text)
    # outage_alerts.py causes the rules that come first, and alerts_test.yml those that fire without any member.
    alerts = set(re.findall(r"alert: (\w+)", text[text.index("alert: KvdHasNoLeader"):]))
    uncaused = alerts - caused - check_sharded(text) - check_transactions(text) - check_certificates(text) - check_containment(text) - check_damage(text) - check_shipping(text) - check_mishaps(text)
    expect(not uncaused, f"nothing here causes {uncaused}")
    say(f"all {len(alerts)} alerts went off for their reasons, and ended with them")


if __name__ == "__main__":
    run(__doc__, body, limit=900)
