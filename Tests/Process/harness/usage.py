# SPDX-License-Identifier: Apache-2.0
"""The CPU time, memory and I/O of running processes, as the kernel accounts for them."""

import os
import re
import time
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path


def cpu_seconds(pid: int) -> float:
    """The CPU time of a process, including that of its threads that have exited."""
    # This is the clock ID that clock_getcpuclockid(3) returns on Linux.
    return time.clock_gettime((~pid << 3) | 2)


def settled_cpu_seconds(pid: int) -> float:
    """The CPU time of a process, once none of its threads runs or waits for a core or the disk.

    This includes work that continues after a reply. It is also exact, whereas the kernel adds the
    time of a running thread only at each tick.
    """
    while True:
        before = cpu_seconds(pid)
        if not _has_busy_thread(pid) and cpu_seconds(pid) == before:
            return before
        time.sleep(0.0002)


def _has_busy_thread(pid: int) -> bool:
    for task in os.listdir(f"/proc/{pid}/task"):
        # A thread may exit while the directory is read.
        with (
            suppress(FileNotFoundError, ProcessLookupError),
            open(f"/proc/{pid}/task/{task}/stat", "rb", buffering=0) as stat,
        ):
            if stat.read(100).rpartition(b") ")[2][:1] in (b"R", b"D"):
                return True
    return False


def user_seconds(pid: int) -> float:
    """The CPU time that a process has spent outside the kernel."""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return int(fields[11]) / os.sysconf("SC_CLK_TCK")


class ThreadClock:
    """Measures the CPU time that each thread of a process uses from now on."""

    def __init__(self, pid: int) -> None:
        self._pid = pid
        self._start = self._read()

    def elapsed(self) -> list[tuple[str, float]]:
        """The name and the seconds of each thread, the busiest first."""
        threads = [
            (name, seconds - self._start.get(task, (name, 0))[1])
            for task, (name, seconds) in self._read().items()
        ]
        return sorted(threads, key=lambda thread: -thread[1])

    def _read(self) -> dict[str, tuple[str, float]]:
        threads = {}
        for task in Path(f"/proc/{self._pid}/task").iterdir():
            # A thread may exit while the directory is read.
            with suppress(FileNotFoundError, ProcessLookupError):
                nanoseconds = int((task / "schedstat").read_text().split()[0])
                threads[task.name] = ((task / "comm").read_text().strip(), nanoseconds / 1e9)
        return threads


def is_idle(pids: Iterable[int], seconds: float) -> bool:
    """Watches processes for some time. True if together they used less than a tenth of a core."""
    before = {pid: cpu_seconds(pid) for pid in pids}
    time.sleep(seconds)
    return sum(cpu_seconds(pid) - start for pid, start in before.items()) < seconds / 10


def resident_bytes(pid: int) -> int:
    return _status_bytes(pid, "VmRSS")


def peak_bytes(pid: int) -> int:
    """The highest resident memory since the process started, or since `reset_peak`."""
    return _status_bytes(pid, "VmHWM")


def reset_peak(pid: int) -> None:
    Path(f"/proc/{pid}/clear_refs").write_text("5")


def io_counters(pid: int) -> dict[str, int]:
    """The fields of /proc/PID/io, such as `rchar` and `syscr`."""
    lines = Path(f"/proc/{pid}/io").read_text().splitlines()
    return {name: int(value) for name, value in (line.split(": ") for line in lines)}


def _status_bytes(pid: int, field: str) -> int:
    status = Path(f"/proc/{pid}/status").read_text()
    return int(re.search(rf"{field}:\s*(\d+) kB", status)[1]) * 1024
