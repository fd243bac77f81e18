# SPDX-License-Identifier: Apache-2.0
"""Clients of every kind, for tests that need many of the server's code paths to run at once."""

import http.client
import random
import socket
import ssl
import struct
import threading
import uuid
from collections.abc import Callable
from contextlib import closing, suppress
from pathlib import Path
from typing import Self

import wire
from cluster import Failure, Member, expect, wait_until

TIMEOUT = 30
#: The errors that a client may see while a member stops or leadership moves.
TRANSIENT = ("CLUSTERDOWN", "INDOUBT", "LOADING", "BUSY", "UNBLOCKED")


class Endpoint:
    """Opens connections to one member, with TLS if it has a context."""

    def __init__(self, member: Member, tls: ssl.SSLContext | None) -> None:
        self._member = member
        self._tls = tls

    def resp(self) -> wire.Wire:
        connection = self._member.connect(TIMEOUT)
        if self._tls:
            connection.reader.close()
            connection.socket = self._tls.wrap_socket(
                connection.socket, server_hostname="127.0.0.1"
            )
            connection.reader = connection.socket.makefile("rb")
        return connection

    def http(self) -> closing[http.client.HTTPConnection]:
        address = ("127.0.0.1", self._member.http_port)
        if self._tls:
            return closing(
                http.client.HTTPSConnection(*address, timeout=TIMEOUT, context=self._tls)
            )
        return closing(http.client.HTTPConnection(*address, timeout=TIMEOUT))


def receive(connection: wire.Wire) -> object:
    reply = connection.receive()
    if isinstance(reply, wire.ReplyError):
        raise reply
    return reply


def request(
    connection: http.client.HTTPConnection, method: str, path: str, body: str | None = None
) -> http.client.HTTPResponse:
    connection.request(method, path, body)
    response = connection.getresponse()
    if response.status == http.HTTPStatus.SERVICE_UNAVAILABLE:
        raise ConnectionError(response.read())
    expect(response.status in (200, 204), f"{method} {path} returned {response.status}")
    return response


def pipelines(endpoint: Endpoint, name: str) -> None:
    with endpoint.resp() as connection:
        values = [b"%d" % n * random.choice((1, 1, 100, 10_000)) for n in range(20)]
        commands = (wire.encode("SET", name, value) + wire.encode("GET", name) for value in values)
        connection.send_bytes(b"".join(commands) + wire.encode("DEL", name))
        for value in values:
            replies = [receive(connection), receive(connection)]
            expect(replies == ["OK", value], "a pipelined GET did not return the preceding SET")


def transactions(endpoint: Endpoint, name: str) -> None:
    with endpoint.resp() as connection:
        for command in (f"WATCH {name}", "MULTI", f"INCR {name}", f"DEL {name}"):
            connection.call(*command.split())
        expect(connection.call("EXEC") == [1, 1], "EXEC returned other replies")
        script = "return redis.call('INCR', KEYS[1])"
        expect(connection.call("EVAL", script, 1, "scripted") > 0, "EVAL returned no count")


def pub_sub(endpoint: Endpoint, name: str) -> None:
    with endpoint.resp() as subscriber, endpoint.resp() as publisher:
        # The pattern also matches the messages of the clients of other members.
        subscriber.call("PSUBSCRIBE", "channel:*")
        publisher.call("PUBLISH", f"channel:{name}", name)
        while receive(subscriber)[-1] != name.encode():
            pass


def blocking_pops(endpoint: Endpoint, name: str) -> None:
    with endpoint.resp() as consumer, endpoint.resp() as producer:
        consumer.send("BLPOP", name, 0)
        expect(producer.call("BLPOP", f"{name}:empty", 0.01) is None, "BLPOP did not time out")
        producer.call("RPUSH", name, "job")
        expect(receive(consumer) == [name.encode(), b"job"], "BLPOP returned another element")


def change_stream(endpoint: Endpoint, name: str) -> None:
    with endpoint.resp() as watcher, endpoint.resp() as writer:
        watcher.call("KV.WATCH", "PREFIX", name)
        writer.call("SET", name, "changed", "PX", 10_000)
        while "changed" not in str(receive(watcher)):
            pass


def introspection(endpoint: Endpoint, name: str) -> None:
    with endpoint.resp() as connection:
        connection.call("CLIENT", "SETNAME", name)
        expect(name.encode() in connection.call("CLIENT", "LIST"), "CLIENT LIST lacks the caller")
        expect(b"connected_clients" in connection.call("INFO"), "INFO lacks connected_clients")


def acl_changes(endpoint: Endpoint, name: str) -> None:
    with endpoint.resp() as admin, endpoint.resp() as user:
        admin.call("ACL", "SETUSER", name, "on", ">password", "~*", "&*", "+@all")
        user.call("AUTH", name, "password")
        user.call("GET", name)
        admin.call("ACL", "SETUSER", name, "-get")
        user.call("SUBSCRIBE", name)
        expect(admin.call("ACL", "DELUSER", name) == 1, "ACL DELUSER found no user")


def http_requests(endpoint: Endpoint, name: str) -> None:
    with endpoint.http() as connection:
        request(connection, "PUT", f"/v1/kv/{name}", name).read()
        value = request(connection, "GET", f"/v1/kv/{name}").read()
        expect(value == name.encode(), f"GET returned {value!r} after PUT")
        request(connection, "DELETE", f"/v1/kv/{name}").read()
        for path in ("/metrics", "/v1/cluster", "/v1/kv?limit=10", "/readyz", "/"):
            request(connection, "GET", path).read()


def event_stream(endpoint: Endpoint, name: str) -> None:
    with (
        endpoint.http() as watcher,
        endpoint.http() as writer,
        request(watcher, "GET", f"/v1/events?prefix={name}") as events,
    ):
        request(writer, "PUT", f"/v1/kv/{name}?ttl=10", "changed").read()
        if not any(b"changed" in line for line in events):
            raise ConnectionError("the event stream ended")


def churn(endpoint: Endpoint, name: str) -> None:
    """Resets connections that have a request in flight, blocked or half sent."""
    for data in (
        b"",
        b"*2\r\n$3\r\nGET",
        b"INCR churn\r\n" * 50,
        b"BLPOP %s 0\r\n" % name.encode(),
    ):
        with endpoint.resp() as connection:
            connection.socket.setsockopt(
                socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0)
            )
            connection.send_bytes(data)


Client = Callable[[Endpoint, str], None]
CLIENTS: list[Client] = [
    pipelines,
    transactions,
    pub_sub,
    blocking_pops,
    change_stream,
    introspection,
    acl_changes,
    http_requests,
    event_stream,
    churn,
]


class MixedLoad:
    """Repeats each kind of client against each member, alternately with and without TLS.

    A client starts over when it loses its connection. A wrong reply fails the test.
    """

    def __init__(self, members: list[Member], ca_file: Path) -> None:
        self._tls = ssl.create_default_context(cafile=ca_file)
        self._stopping = threading.Event()
        self._failures: list[str] = []
        self._rounds = {(client, member): 0 for client in CLIENTS for member in members}
        self._threads = [
            threading.Thread(target=self._repeat, args=pair, daemon=True) for pair in self._rounds
        ]

    def __enter__(self) -> Self:
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        self._stopping.set()
        if kind is None:
            for thread in self._threads:
                thread.join()
            self._check()

    @property
    def rounds(self) -> int:
        return sum(self._rounds.values())

    def wait_for_progress(self, timeout: float) -> None:
        """Waits until every client has completed a round with TLS and one without."""
        goals = {pair: count + 2 for pair, count in self._rounds.items()}

        def stalled() -> list[str]:
            self._check()
            pairs = (pair for pair, goal in goals.items() if self._rounds[pair] < goal)
            return [f"{client.__name__} at member {member.id}" for client, member in pairs]

        with suppress(Failure):
            wait_until("progress", lambda: not stalled(), timeout, interval=0.1)
        expect(not (names := stalled()), f"no progress within {timeout} s: {', '.join(names)}")

    def _check(self) -> None:
        expect(not self._failures, "; ".join(self._failures))

    def _repeat(self, client: Client, member: Member) -> None:
        while not self._stopping.wait(0.02):
            tls = self._tls if self._rounds[client, member] % 2 else None
            try:
                client(Endpoint(member, tls), uuid.uuid4().hex)
                self._rounds[client, member] += 1
            except (wire.Disconnected, OSError, http.client.HTTPException):
                continue
            except (Failure, wire.ReplyError) as error:
                if not str(error).startswith(TRANSIENT):
                    self._failures.append(f"{client.__name__} at member {member.id}: {error!r}")
                    return
