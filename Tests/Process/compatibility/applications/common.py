# SPDX-License-Identifier: Apache-2.0
"""What the flows share: where the server is, and background processes that end with the flow."""
import atexit
import os
import subprocess
import sys
import time

PORT = int(os.environ["REDIS_PORT"])
URL = os.environ["REDIS_URL"]
DB = int(URL.rpartition("/")[2])
#: Whether to make the change that docs/reference/applications.md gives for a sharded cluster.
IS_ADAPTED = os.environ.get("ADAPTED") == "1"
processes = []


def start(program, *arguments):
    """Starts a program that came with a package, a worker for instance."""
    process = subprocess.Popen([sys.executable, os.path.join(os.path.dirname(sys.executable), program), *arguments])
    processes.append(process)
    return process


@atexit.register
def stop():
    for process in processes:
        process.terminate()
    for process in processes:
        try:
            process.wait(8)
        except subprocess.TimeoutExpired:
            process.kill()


def until(condition, seconds):
    end = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < end, f"did not happen within {seconds} s"
        time.sleep(0.1)
