# SPDX-License-Identifier: Apache-2.0
"""Runs Examples/ExactlyOnceCounter."""

import subprocess

from cluster import binary, expect


class SwiftCounter:
    """Examples/ExactlyOnceCounter: eight tasks that share one KVClient."""

    def __init__(self, endpoints, key, seconds):
        self.name = f"KVClient at {endpoints}"
        self.process = subprocess.Popen(
            [binary("exactly-once-counter"), endpoints, key, str(seconds)],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    @property
    def is_running(self):
        return self.process.poll() is None

    def stop(self, allows_errors=False):
        """Waits for its end; what it counted, as a dictionary."""
        output, _ = self.process.communicate(timeout=60)
        expect(self.process.returncode == 0, f"{self.name} ended with {output}")
        lines = output.strip().splitlines()
        expect(allows_errors or len(lines) == 1, f"{self.name} saw errors: {output[:1000]}")
        return {name: int(value) for name, value in (f.split("=") for f in lines[-1].split())}
