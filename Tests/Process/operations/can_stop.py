# SPDX-License-Identifier: Apache-2.0
"""`member can-stop` and /readyz refuse while stopping a node would cost a majority.

The causes are a node that is down or hangs, replicas that are still owed, and stale DNS.
"""

# [test]
# topic = "operations"
# tier = "nightly"
# needs = ["binaries", "root"]
# seconds = 55
# cores = 0.25
# timeout = 3600
# settings = ["io-threads"]
# no_sharded_setting = "it starts sharded clusters itself"
#
# [variant.release_3]
# tier = "release"
# arguments.release = "release_3"

import json
import os
import shutil
import socket
import subprocess
import threading
import time
import urllib.error
import urllib.request
from contextlib import suppress

import _harness  # noqa: F401
import mishaps
from cluster import Cluster, binary, clean_environment, expect, free_ports, wait_until
from relay import reroute
from releases import RELEASE_3, older_program
from script import run, say
from sharded import (
    TIMEOUT,
    Sharded,
    add_check_names,
    expect_equal,
    pipeline,
    run_checks,
    select_checks,
    why_not_ready,
    with_http,
)


def ask(member, subject):
    """The status and the body of the HTTP route."""
    url = f"http://127.0.0.1:{member.http_port}/v1/cluster/members/{subject}/can-stop"
    try:
        with urllib.request.urlopen(url, timeout=20) as response:
            return response.status, json.load(response)
    except urllib.error.HTTPError as error:
        return error.code, json.load(error)


def kvcli(member, *words):
    done = subprocess.run(
        [binary("kvcli"), "--endpoints", f"127.0.0.1:{member.client_port}", *map(str, words)],
        capture_output=True,
        text=True,
        env=clean_environment(),
        timeout=2 * TIMEOUT,
        check=False,
    )
    return done.returncode, done.stdout + done.stderr


def await_yes(member, *subjects):
    for subject in subjects:
        code, text = kvcli(member, "member", "can-stop", subject, "--wait", TIMEOUT)
        expect(code == 0 and f"member {subject} can stop now" in text, f"exit code {code}: {text}")


def expect_no(member, subject, reason):
    """The first answer must be no. A busy machine can add other reasons for a while."""

    def has_reason():
        status, body = ask(member, subject)
        expect(status == 409 and not body["canStop"], f"member {subject}: {status} {body}")
        return reason in body["reason"] and body

    body = wait_until(f"the reason '{reason}'", has_reason, TIMEOUT, 0.2)
    say(f"  {body['reason']}")
    return body


def await_ready(*members):
    wait_until("readiness", lambda: not any(map(why_not_ready, members)), TIMEOUT, 0.1)


def one_down():
    """A cluster spares one member of three and two of five, whether the first is dead or hangs."""
    with with_http(Cluster()) as cluster:
        leader, (first, second) = cluster.start(TIMEOUT).leader(), cluster.followers()
        await_yes(first, 1, 2, 3)
        expect_equal(ask(first, "self")[1]["id"], first.id, "the id of self")
        expect_equal([ask(first, n)[0] for n in (9, 0, "x")], [404, 400, 400], "bad ids")
        expect_equal(kvcli(first, "member", "can-stop", 9)[0], 7, "the code for an unknown id")
        second.pause()
        expect_no(first, leader.id, f"member {second.id} does not answer")
        expect_equal(kvcli(first, "member", "can-stop")[0], 8, "the code for no")
        second.kill()
        await_yes(first, second.id)
        await_ready(leader, first)
        leader.kill()
        expect_no(first, first.id, "cannot confirm the cluster's state")
    with with_http(Cluster(5)) as cluster:
        leader, followers = cluster.start(TIMEOUT).leader(), cluster.followers()
        followers[0].kill()
        await_yes(leader, followers[1].id)
        followers[1].kill()
        expect_no(leader, followers[2].id, "does not answer")


def too_small():
    """Waiting ends at once if a group has fewer than three voters."""
    for cluster in (Cluster(1), Cluster(2), Sharded(groups=2, replicas=2)):
        with with_http(cluster):
            member = cluster.start(TIMEOUT).members[0]
            subject = cluster.groups()[0].members[0] if isinstance(cluster, Sharded) else 1
            code, text = kvcli(member, "member", "can-stop", subject, "--wait", 10 * TIMEOUT)
            expect(code == 8 and "fewer than 3 voters" in text, f"exit code {code}: {text}")
            expect(expect_no(member, subject, "fewer than 3")["permanent"], "it is not permanent")
            cluster.end()
            code, text = kvcli(member, "member", "can-stop", subject, "--wait", 1)
            expect(code == 8 and "cannot connect" in text, f"exit code {code}: {text}")


def stale_name():
    """A missing link protects the third member, and keeps the restarted one unready."""
    with mishaps.use_names(with_http(Cluster())) as cluster:
        leader = cluster.start(TIMEOUT).leader()
        await_ready(*cluster.members)
        with mishaps.stale_name(cluster) as (sender, receiver):
            expect_no(leader, leader.id, "cannot exchange messages")

            def names_sender():
                reason = why_not_ready(receiver)
                expect(reason, "the restarted member is ready")
                return f"member {sender.id} is running, but cannot be reached" in reason

            wait_until("the reason", names_sender, TIMEOUT, 0.1)
            await_ready(leader, sender)
            await_yes(leader, sender.id, receiver.id)
        await_ready(receiver)
        await_yes(leader, leader.id)


class SlowRelay:
    """Passes on the traffic to one member, at `rate` bytes a second on each connection."""

    def __init__(self, port, target):
        self.rate, self._target = None, target
        self._server = socket.create_server(("127.0.0.1", port))
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        while True:
            near, _ = self._server.accept()
            try:
                far = socket.create_connection(("127.0.0.1", self._target))
            except OSError:
                near.close()
                continue
            for ends in ((near, far), (far, near)):
                threading.Thread(target=self._pass, args=ends, daemon=True).start()

    def _pass(self, source, sink):
        with suppress(OSError):
            while data := source.recv(1 << 14):
                time.sleep(len(data) / (self.rate or float("inf")))
                sink.sendall(data)
        for end in (source, sink):
            with suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)


def empty_volume():
    """A node that returns empty over a slow link is unready until it votes in all its groups."""
    with with_http(Sharded(groups=4)) as cluster:
        routes = reroute(cluster)
        relays = [SlowRelay(port, target) for port, target in routes.items()]
        first, second, lost = cluster.start().members
        with cluster.proxy(timeout=TIMEOUT) as proxy:
            for number in range(4):
                writes = [["SET", f"key{number}-{n}", os.urandom(40_000)] for n in range(100)]
                pipeline(proxy, writes)
        await_ready(*cluster.members)
        keys = [group.key("k") for group in cluster.groups()]
        lost.kill()
        shutil.rmtree(lost.data)
        relays[2].rate = 400_000
        addresses = [f"127.0.0.1:{port}" for port in routes]
        lost.contacts = ",".join(addresses[:2])
        lost.environment["KVD_ADVERTISE_PEER_ADDRESS"] = addresses[2]
        lost.start()

        def is_restoring():
            reason = why_not_ready(lost)
            expect(reason, "the node is ready without its replicas")
            return "replicas are being restored" in reason and first.info()["raft_voters"]

        wait_until("the node votes in the directory", is_restoring, TIMEOUT, 0.05)
        expect_no(first, second.id, "has no healthy majority without node 2")
        code, text = kvcli(lost, "--timeout", 20, "endpoint", "health")
        expect(code != 0, f"endpoint health passes: {text}")
        relays[2].rate = 20_000
        second.kill()
        second.start()
        await_ready(first, second)
        expect(why_not_ready(lost), "a healthy node was ready only after the other's repair")
        relays[2].rate = 2_000_000
        await_ready(lost)
        relays[2].rate = None
        # Readiness alone must make the next stop safe, because a disruption budget sees nothing else.
        second.kill()
        port = cluster.proxy_port(first)
        for key in keys:
            wait_until(f"a write of {key}", lambda key=key: writes_key(port, key), TIMEOUT)


def writes_key(port, key):
    with socket.create_connection(("127.0.0.1", port), 15) as connection:
        connection.sendall(f"SET {key} 1\r\n".encode())
        return connection.recv(100) == b"+OK\r\n"


def other_groups():
    """Only the groups that have a replica on the node count."""
    with with_http(Sharded(6, groups=2)) as cluster:
        one, other = cluster.start().groups()
        expect(not set(one.members) & set(other.members), f"the groups overlap: {one} {other}")
        asked = cluster.node(other.members[1])
        cluster.node(one.members[0]).kill()
        expect_no(asked, one.members[1], f"group {one.id} has no healthy majority")
        await_yes(asked, other.members[0])


def joining_member():
    """A member that has been added counts only once it votes."""
    with with_http(Cluster(2)) as cluster:
        leader = cluster.start(TIMEOUT).leader()
        newcomer = cluster.newcomer(*free_ports(2))
        mishaps.call(leader, "KV.MEMBER", "ADD", newcomer.peer_address)
        body = expect_no(leader, leader.id, "has yet to catch up")
        expect(not body["permanent"], "the refusal is permanent")
        newcomer.start()
        await_yes(leader, leader.id)


def release_3():
    """An upgraded member answers for members of release 0.3.0."""
    for cluster in (Cluster(), Sharded()):
        with with_http(cluster):
            new, *old = cluster.members
            for member in old:
                member.command = [str(older_program(RELEASE_3))]
            cluster.start(TIMEOUT)
            await_ready(new)
            await_yes(new, 1, 2, 3)
            code, text = kvcli(old[0], "member", "can-stop")
            expect(code == 1 and "Ask an upgraded member" in text, f"exit code {code}: {text}")
            old[0].kill()
            expect_no(new, old[1].id, f"{old[0].id} does not answer")


CHECKS = [one_down, too_small, stale_name, empty_volume, other_groups, joining_member]


def body(options):
    # Release 0.3.0 has to be built first, so its check runs only by name.
    run_checks(select_checks([*CHECKS, release_3] if options.names else CHECKS, options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=3000)
