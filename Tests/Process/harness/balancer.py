# SPDX-License-Identifier: Apache-2.0
"""A loopback address that stands for a host name or a load balancer."""

import select
import socket
import socketserver
import threading
from contextlib import suppress
from typing import Self


class Balancer:
    """Passes each new connection on to `target`, a local port. Open connections keep theirs."""

    def __init__(self, target: int) -> None:
        self.target = target
        self._open: set[socket.socket] = set()
        balancer = self

        class Handler(socketserver.BaseRequestHandler):
            def handle(self) -> None:
                balancer._relay(self.request)

        self._server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler)
        self._server.daemon_threads = True
        self.port: int = self._server.server_address[1]
        self.address = f"127.0.0.1:{self.port}"

    def __enter__(self) -> Self:
        threading.Thread(target=self._server.serve_forever, daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self._server.shutdown()
        self._server.server_close()
        self.drop_connections()

    def drop_connections(self) -> None:
        for connection in list(self._open):
            with suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)

    def _relay(self, client: socket.socket) -> None:
        self._open.add(client)
        with suppress(OSError), socket.create_connection(("127.0.0.1", self.target)) as server:
            while data := (source := select.select([client, server], [], [])[0][0]).recv(1 << 16):
                (client if source is server else server).sendall(data)
        self._open.discard(client)
