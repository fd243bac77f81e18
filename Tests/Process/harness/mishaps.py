# SPDX-License-Identifier: Apache-2.0
"""Mistakes that leave members running and wrong. Each lasts for a `with` statement."""

import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import wire
from cluster import Cluster, Member, free_ports, wait_until


def call(member: Member, *words: object) -> Any:
    with member.connect(15) as connection:
        return connection.call(*words)


def attempt(member: Member, *words: object, timeout: float = 0.5) -> Any:
    """The reply, or None after an error or a timeout."""
    try:
        with member.connect(timeout) as connection:
            return connection.call(*words)
    except (wire.ReplyError, wire.Disconnected):
        return None


def await_log(member: Member, text: str) -> None:
    what = f"member {member.id} logs '{text}'"
    wait_until(what, lambda: text in member.log.read_text(), 30, 0.1)


def write_hosts(member: Member, stale: Member | None = None) -> None:
    lines = [f"127.0.0.{9 if stale and stale.id == n else 1} m{n}.test\n" for n in (1, 2, 3)]
    (member.folder / f"hosts-{member.id}").write_text("".join(lines))


def use_names(cluster: Cluster) -> Cluster:
    """Has three members find each other by name, each in a hosts file of its own. Needs root."""
    initial = ",".join(f"{m.id}=m{m.id}.test:{m.peer_port}" for m in cluster.members)
    for member in cluster.members:
        write_hosts(member)
        member.initial_cluster = initial
        member.environment |= {"KVD_INSECURE": "true", "KVD_PEER_ADDRESS": member.peer_address}
        script = 'mount --bind "$0" /etc/hosts && exec "$@"'
        hosts = str(member.folder / f"hosts-{member.id}")
        member.command = ["unshare", "--mount", "sh", "-c", script, hosts, *member.command]
    return cluster


@contextmanager
def stale_name(cluster: Cluster) -> Iterator[tuple[Member, Member]]:
    """One follower resolves the other, which has restarted, to a wrong address."""
    sender, receiver = cluster.followers()
    write_hosts(sender, stale=receiver)
    receiver.kill()
    cluster.start(30)
    yield sender, receiver
    write_hosts(sender)


def join(cluster: Cluster) -> Member:
    member = cluster.newcomer(*free_ports(2))
    member.environment["KVD_INSECURE"] = "true"
    member.start()
    member.wait_ready(30)
    voters = ",".join(str(other.id) for other in cluster.members)
    wait_until("the member votes", lambda: member.status().get("raft_voters") == voters, 30, 0.1)
    return member


def wipe(members: list[Member]) -> None:
    for member in members:
        member.kill()
        shutil.rmtree(member.data)
    for member in members:
        member.start()


@contextmanager
def second_cluster(cluster: Cluster) -> Iterator[None]:
    """The initial members bootstrap again while a member that has joined is paused."""
    survivor = join(cluster)
    survivor.pause()
    wipe(cluster.members[:3])
    for member in cluster.members[:3]:
        member.wait_ready(30)
    survivor.resume()
    yield
    survivor.kill()
    cluster.members.remove(survivor)


@contextmanager
def lost_entries(cluster: Cluster) -> Iterator[Member]:
    """A member on an old copy and a lagging one elect a leader. Only the third has `latest`."""
    reverted, lagging, intact = cluster.members

    def revert(member: Member) -> None:
        shutil.rmtree(member.data)
        member.data.with_suffix(".old").rename(member.data)

    cluster.end()
    for member in (reverted, intact):
        shutil.copytree(member.data, member.data.with_suffix(".old"))
        member.start()
    for number in range(20):
        call(cluster.leader(30), "SET", "latest", number)
    cluster.wait_caught_up()
    cluster.end()
    revert(reverted)
    for member in (reverted, lagging):
        member.start()
    for _ in range(4):
        call(cluster.leader(30), "KV.MOVELEADER", cluster.followers()[0].id)
    intact.start()
    yield intact
    cluster.end()
    revert(intact)
    cluster.start(30)


@contextmanager
def index_without_memory(member):
    """Restarts a member with an index, and with far more data than its limit allows."""
    with member.connect(60) as connection:
        connection.call("FT.CREATE", "i", "SCHEMA", "body", "TEXT")
        connection.call("HSET", "document", "body", "word")
        for number in range(75):
            connection.call("SETRANGE", f"filler:{number}", 1_000_000, "x")
        connection.call("CONFIG", "SET", "maxmemory", 1 << 20)
        # A command that may expand data has the limit logged at once, although it then fails.
        connection.send("JSON.NUMINCRBY", "missing", "$", 1)
        connection.receive()
        connection.call("SAVE")
    member.terminate()
    member.environment["KVD_MAX_MEMORY"] = str(1 << 20)
    member.start()
    member.wait_ready(60)
    yield
    with member.connect(60) as connection:
        connection.call("CONFIG", "SET", "maxmemory", 0)
