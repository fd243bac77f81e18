# SPDX-License-Identifier: Apache-2.0
"""A client that connects while a member stops is never told that there are too many clients.

The member is paused while the connections and SIGTERM arrive, so that it handles them together.
"""

# [test]
# topic = "operations"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 35
# cores = 0.25
# settings = ["sharded"]

import signal
import socket
from collections import Counter
from contextlib import ExitStack

import _harness  # noqa: F401
from cluster import IO_THREADS, Member, expect, free_ports
from proxied import any_cluster
from script import run, say

ROUNDS = 30
#: For each port and round.
CONNECTIONS = 100
HTTP_REQUEST = b"GET /v1/kv/absent HTTP/1.1\r\nHost: localhost\r\n\r\n"


def outcome(connection: socket.socket) -> str:
    try:
        reply = connection.recv(65_536)
    except ConnectionResetError:
        return "closed"
    if not reply:
        return "closed"
    if reply.startswith((b"+PONG", b"HTTP/1.1 404")):
        return "served"
    expect(b"CLUSTERDOWN" in reply, f"a stopping member replied {reply[-120:]!r}")
    return "told of the shutdown"


def stop_while_clients_connect(member: Member) -> list[str]:
    requests = [(member.client_port, b"PING\r\n"), (member.http_port, HTTP_REQUEST)]
    with ExitStack() as stack:
        member.signal(signal.SIGSTOP)
        connections = []
        for port, request in requests * CONNECTIONS:
            connection = stack.enter_context(socket.create_connection(("127.0.0.1", port), 30))
            connection.sendall(request)
            connections.append(connection)
        member.signal(signal.SIGTERM)
        member.signal(signal.SIGCONT)
        outcomes = [outcome(connection) for connection in connections]
    expect(member.wait(30) == 0, f"the member did not stop cleanly: {member.tail(3)}")
    return outcomes


def body(_: object) -> None:
    outcomes: Counter[str] = Counter()
    with any_cluster(1) as cluster:
        member = cluster.members[0]
        member.http_port = free_ports(1)[0]
        member.environment[IO_THREADS] = "3"
        for _ in range(ROUNDS):
            cluster.start()
            outcomes.update(stop_while_clients_connect(member))
    say(", ".join(f"{count:,} {name}" for name, count in outcomes.most_common()))


if __name__ == "__main__":
    run(__doc__, body, limit=240)
