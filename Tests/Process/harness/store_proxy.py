# SPDX-License-Identifier: Apache-2.0
"""A proxy in front of an archive's MinIO, with which a test delays chosen requests."""

import select
import socket
import socketserver
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress

from archives import MinioArchive


@contextmanager
def proxied(archive: MinioArchive, before_sending: Callable[[bytes], object]) -> Iterator[None]:
    """Calls `before_sending` with each part of a request, on the thread of its connection."""
    endpoint = archive.access["archive_endpoint"]
    address = ("127.0.0.1", int(str(endpoint).rpartition(":")[2]))

    class Relay(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            with suppress(OSError), socket.create_connection(address) as store:
                while True:
                    source = select.select([self.request, store], [], [])[0][0]
                    if not (data := source.recv(1 << 16)):
                        return
                    if source is not store:
                        before_sending(data)
                    (self.request if source is store else store).sendall(data)

    class Server(socketserver.ThreadingTCPServer):
        daemon_threads = True
        request_queue_size = 128

    with Server(("127.0.0.1", 0), Relay) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        archive.access["archive_endpoint"] = f"http://127.0.0.1:{server.server_address[1]}"
        try:
            yield
        finally:
            archive.access["archive_endpoint"] = endpoint
            server.shutdown()
