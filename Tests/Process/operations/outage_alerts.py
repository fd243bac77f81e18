# SPDX-License-Identifier: Apache-2.0
"""A real Prometheus raises a critical alert when all members are down, loading or out of space."""

# [test]
# topic = "operations"
# tier = "nightly"
# needs = ["binaries", "root"]
# seconds = 30
# cores = 0.25
# no_sharded_setting = "the alerts are about whole processes"

import itertools
import shutil
import subprocess
from contextlib import contextmanager

import _harness  # noqa: F401
import mishaps
import wire
from alerts import check_all, give_disk
from cluster import Cluster, wait_until
from prometheus import DEPLOY
from script import run
from sharded import with_http


@contextmanager
def killed(cluster, restarting=0):
    for member in cluster.members:
        member.kill()
    for member in cluster.members[:restarting]:
        member.start()
    yield
    cluster.start(60)


def resize(member, size):
    enter = ["nsenter", "--mount", "--target", str(member.process.pid)]
    subprocess.run([*enter, "mount", member.data, "-o", f"remount,size={size}"], check=True)


@contextmanager
def full_disks(members):
    for member in members:
        used = shutil.disk_usage(f"/proc/{member.process.pid}/root{member.data}").used
        resize(member, used + (1 << 20))

    def is_refused():
        try:
            mishaps.call(members[0], "SET", next(keys), "x" * 500_000)
        except wire.ReplyError as error:
            return str(error).startswith("NOSPACE")
        return False

    keys = itertools.count()
    wait_until("a write is refused", is_refused, 60)
    yield
    for member in members:
        resize(member, "4g")


def body(_):
    # Without the rule for the usual job name, the members have to be recognized by their metrics.
    text = (DEPLOY / "alerts.yml").read_text().replace('job="kvd"', 'job="other"')
    with with_http(Cluster()) as cluster:
        reasons = [
            ({"KvdClusterIsDown", "KvdMemberIsDown"}, killed(cluster)),
            ({"KvdServesNothing"}, killed(cluster, restarting=1)),
        ]
        check_all(cluster.start(), reasons, text)
    with with_http(Cluster()) as cluster:
        for member in cluster.members:
            give_disk(member)
        check_all(cluster.start(), [({"KvdIsOutOfDiskSpace"}, full_disks(cluster.members))], text)


if __name__ == "__main__":
    run(__doc__, body)
