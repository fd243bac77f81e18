# SPDX-License-Identifier: Apache-2.0
"""Delays TCP connections with the relay of delay_relay.c, which needs neither root nor netem."""

import argparse
import socket
import statistics
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager

from c_programs import compiled
from cluster import expect, free_ports


def milliseconds(text: str) -> float:
    """Parses a delay. With a longer one, the default election timeout would be too short."""
    if not 0 < float(text) <= 50:
        raise argparse.ArgumentTypeError(f"{text} must be above 0 and at most 50")
    return float(text)


@contextmanager
def delayed(routes: dict[int, int], delay_ms: float) -> Iterator[None]:
    """Relays each port to its target port, and adds the delay to each direction."""
    program = compiled("delay_relay")
    command = ["setpriv", "--pdeathsig", "KILL", program, str(round(1000 * delay_ms))]
    command += [str(port) for route in routes.items() for port in route]
    with subprocess.Popen(command, stdout=subprocess.PIPE, start_new_session=True) as process:
        try:
            expect(process.stdout.readline(), "the relay did not start")
            yield
        finally:
            process.kill()


def idle_round_trip_ms(delay_ms: float) -> float:
    """The median round trip through an idle relay, which includes the time for its wake-ups."""
    port, target = free_ports(2)
    times = []
    with (
        socket.create_server(("127.0.0.1", target)) as server,
        delayed({port: target}, delay_ms),
        socket.create_connection(("127.0.0.1", port)) as near,
        server.accept()[0] as far,
    ):
        for _ in range(51):
            start = time.monotonic()
            for sender, receiver in ((near, far), (far, near)):
                sender.sendall(b"x")
                receiver.recv(1)
            times.append(time.monotonic() - start)
    return 1000 * statistics.median(times)
