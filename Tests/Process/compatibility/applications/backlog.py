# SPDX-License-Identifier: Apache-2.0
"""What the Python programs of backlogs.py share. That script describes their phases."""

import fcntl
import multiprocessing
import multiprocessing.connection
import os
import sys

COUNT = int(os.environ["COUNT"])
WORKERS = int(os.environ["WORKERS"])
#: The time for the last jobs to be acknowledged, in seconds.
TIMEOUT = 120


def record(number):
    """The work of every job."""
    with open(os.environ["LEDGER"], "ab", buffering=0) as ledger:
        if ledger.tell() >= int(os.environ["GATE"]):
            fcntl.flock(ledger, fcntl.LOCK_SH)
        ledger.write(b"%07d\n" % number)
    return number


def batches(count=COUNT, size=500):
    return (range(count)[start : start + size] for start in range(0, count, size))


def in_processes(count, function):
    """Calls `function(index)` in `count` processes, and exits as soon as one fails."""
    context = multiprocessing.get_context("fork")
    running = {}
    for index in range(count):
        process = context.Process(target=function, args=[index])
        process.start()
        running[process.sentinel] = process
    while running:
        process = running.pop(multiprocessing.connection.wait(running)[0])
        process.join()
        if process.exitcode:
            # A normal exit would wait for the others. The test ends the whole process group.
            os._exit(1)


def run_phase(*phases):
    return {phase.__name__: phase for phase in phases}[sys.argv[1]]()
