# SPDX-License-Identifier: Apache-2.0
"""Restarts members that crash, until they halt."""

import subprocess
from contextlib import suppress

import wire
from cluster import binary, wait_until
from sharded import (
    expect_equal,
)

TIMEOUT = 90
FAILURES = (OSError, wire.Disconnected, wire.ReplyError)


def supervise(members, what, condition):
    """Restarts members that have died, and does nothing else, until the condition holds."""

    def holds():
        for member in members:
            if not member.is_alive:
                member.start()
        with suppress(*FAILURES):
            return condition()

    return wait_until(what, holds, TIMEOUT, interval=0.05)


def await_halt(members, state, group=0, detail=""):
    """Returns the explanation once all members are halted in a state."""

    def explanation():
        infos = [member.info() for member in members]
        texts = [info.get(f"raft_halt_detail_group{group}", "") for info in infos]
        states = [info.get(f"raft_halt_group{group}", "") for info in infos]
        holds = all(f"state={state}" in s for s in states) and all(detail in t for t in texts)
        return holds and texts[0]

    return supervise(members, f"a halt in state {state} {detail}", explanation)


def kvcli(member, *words, code=0):
    command = [binary("kvcli"), "--endpoints", f"{member.host}:{member.client_port}", *words]
    result = subprocess.run(
        command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60, check=False
    )
    expect_equal(result.returncode, code, f"the exit code of kvcli {words} ({result.stderr})")
    return result.stderr + result.stdout
