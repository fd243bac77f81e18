# SPDX-License-Identifier: Apache-2.0
"""Cuts the power of some members of a cluster."""

import os
import signal

from cluster import wait_until
from process_state import is_stopped


def stop_all(cluster):
    for member in cluster.members:
        os.kill(member.process.pid, signal.SIGSTOP)
    for member in cluster.members:
        wait_until(
            f"member {member.id} stopped", lambda: is_stopped(member.process.pid), 5, interval=0)


def cut(cluster, disks, chosen):
    """The cut itself. Nothing here syncs: what is in memory only is meant to be lost.

    Returns False if unsynced data survived, so that the cut proves nothing. Any process on the
    machine can cause that with sync(2).
    """
    stop_all(cluster)
    for index in chosen:
        disks[index].copy()
    for member in cluster.members:
        member.kill()
    for index in chosen:
        disks[index].use_copy()
    return all([disks[index].check_cut() for index in chosen])
