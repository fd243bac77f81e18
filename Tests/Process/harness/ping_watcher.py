# SPDX-License-Identifier: Apache-2.0
"""Measures how long a member takes to answer PING."""

import contextlib
import multiprocessing
import time

import wire


class Watcher:
    """A process that sends a member one request after the other; how long the longest took.

    Not a thread: this process is busy with large requests and replies itself.
    """

    def __init__(self, member, *request, pause=0.001):
        context = multiprocessing.get_context("fork")
        self.pipe, end = context.Pipe()
        arguments = (member.client_port, wire.encode(*request), pause, end)
        context.Process(target=self._run, args=arguments, daemon=True).start()
        self.longest()

    @staticmethod
    def _run(port, request, pause, pipe):
        longest = 0.0
        with contextlib.suppress(wire.Disconnected), wire.Wire(port, timeout=30) as connection:
            while True:
                if pipe.poll():
                    pipe.recv()
                    pipe.send(longest)
                    longest = 0.0
                start = time.monotonic()
                connection.send_bytes(request)
                connection.receive()
                longest = max(longest, time.monotonic() - start)
                time.sleep(pause)

    def longest(self):
        """The longest time since this was last asked for."""
        self.pipe.send(None)
        return self.pipe.recv()
