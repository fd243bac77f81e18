# SPDX-License-Identifier: Apache-2.0
"""`supervisor.py SECONDS COMMAND...` runs a command, and then ends all that it has started.

The supervisor is a subreaper: orphans below it become its children, even those that have left their
session. It signals only its own children, whose ids cannot be reused until it has reaped them.
"""

import ctypes
import os
import signal
import sys
import time
from contextlib import suppress
from pathlib import Path

TIMED_OUT = 124
#: The time that a test gets after SIGTERM to print its logs and remove its files.
GRACE_SECONDS = 15

_PR_SET_PDEATHSIG = 1
_PR_SET_CHILD_SUBREAPER = 36
_SIGNALS = {signal.SIGCHLD, signal.SIGTERM}


def supervise(seconds: float, command: list[str]) -> int:
    signal.pthread_sigmask(signal.SIG_BLOCK, _SIGNALS)
    for option, value in ((_PR_SET_CHILD_SUBREAPER, 1), (_PR_SET_PDEATHSIG, signal.SIGTERM)):
        if ctypes.CDLL(None, use_errno=True).prctl(option, int(value), 0, 0, 0):
            raise OSError(ctypes.get_errno(), "prctl failed")
    # Linux may share the processors among sessions first, whatever the priorities within them.
    if priority := os.nice(0):
        with suppress(OSError):
            Path("/proc/self/autogroup").write_text(str(priority))
    # Background shells and nohup ignore signals that tests send to their servers.
    defaults = (signal.SIGINT, signal.SIGQUIT, signal.SIGHUP, signal.SIGPIPE)
    test = os.posix_spawnp(command[0], command, os.environ, setsigmask=(), setsigdef=defaults)
    code = _wait(test, seconds)
    if code is None:
        os.kill(test, signal.SIGTERM)
        _wait(test, GRACE_SECONDS)
    while children := _children():
        for child in children:
            os.kill(child, signal.SIGKILL)
        os.wait()
    return TIMED_OUT if code is None else code


def _wait(test: int, seconds: float) -> int | None:
    """Reaps children until the test exits. None if the time is over or SIGTERM arrives first."""
    deadline = time.monotonic() + seconds
    while True:
        child, status = os.waitpid(-1, os.WNOHANG)
        if child == test:
            code = os.waitstatus_to_exitcode(status)
            return code if code >= 0 else 128 - code
        if not child:
            received = signal.sigtimedwait(_SIGNALS, max(0, deadline - time.monotonic()))
            if received is None or received.si_signo == signal.SIGTERM:
                return None


def _children() -> list[int]:
    children = []
    for name in filter(str.isdigit, os.listdir("/proc")):
        with suppress(OSError):
            parent = Path("/proc", name, "stat").read_bytes().rpartition(b")")[2].split()[1]
            if int(parent) == os.getpid():
                children.append(int(name))
    return children


if __name__ == "__main__":
    sys.exit(supervise(float(sys.argv[1]), sys.argv[2:]))
