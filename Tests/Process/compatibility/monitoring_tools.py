# SPDX-License-Identifier: Apache-2.0
"""django-redisboard's pages load, and collectd's Redis plugin finds all of its metrics."""

# [test]
# topic = "compatibility"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 6
# cores = 0.5
# settings = ["sharded"]

import subprocess
from pathlib import Path

import _harness  # noqa: F401
import environment
from cluster import clean_environment, expect, wait_until
from import_support import Server, do
from proxied import any_cluster
from script import run
from sharded import add_check_names, expect_equal, run_checks, select_checks

PAGES = Path(__file__).with_name("applications") / "redisboard_pages.py"
DATA = """
    SET key v; SELECT 1; SET string v EX 1000; RPUSH list v; SADD set v; HSET hash f v; ZADD zset 1 v
"""
COLLECTD = """
BaseDir "{folder}"
Hostname "host"
Interval 0.2
TypesDB "/usr/share/collectd/types.db"
LoadPlugin csv
LoadPlugin redis
<Plugin csv>
  DataDir "{folder}"
</Plugin>
<Plugin redis>
  <Node "node">
    Host "127.0.0.1"
    Port "{port}"
  </Node>
</Plugin>
"""


def redisboard(_, member):
    """django-redisboard shows the list of servers, the details, the keys and every type of value."""
    python = environment.python(["django-redisboard==9.0.0", "django==5.2.7", "redis==8.1.0"])
    command = [python, PAGES, f"redis://127.0.0.1:{member.client_port}"]
    done = subprocess.run(
        command, env=clean_environment(), check=False, capture_output=True, text=True
    )
    expect(done.returncode == 0, f"a page has failed: {done.stderr[-3000:]}")


def collected_metrics(folder, port):
    """The names of the files that collectd writes, without their date."""
    folder.mkdir()
    (folder / "collectd.conf").write_text(COLLECTD.format(folder=folder, port=port))
    command = ["setpriv", "--pdeathsig", "KILL", "/usr/sbin/collectd", "-f", "-C", "collectd.conf"]
    quiet = {"stdin": subprocess.DEVNULL, "stdout": subprocess.DEVNULL, "stderr": subprocess.STDOUT}

    def has_read_twice():
        return any(path.read_text().count("\n") > 2 for path in folder.glob("host/*/uptime-*"))

    with subprocess.Popen(command, cwd=folder, **quiet) as process:
        try:
            wait_until("collectd reads", has_read_twice, 30, interval=0.1)
        finally:
            process.terminate()
    return {path.name[: -len("-2000-01-01")] for path in folder.glob("host/*/*")}


def collectd(cluster, member):
    """collectd gets the same metrics as from Redis 8.8."""
    environment.require_packages(["collectd-core", "libhiredis-dev"])
    with Server("redis", cluster.folder) as redis:
        do(redis.connection, DATA)
        theirs = collected_metrics(cluster.folder / "theirs", redis.port)
    expect(len(theirs) >= 21, f"collectd has only {sorted(theirs)} from Redis")
    ours = collected_metrics(cluster.folder / "ours", member.client_port)
    expect_equal(sorted(ours), sorted(theirs), "the metrics")


def main(arguments):
    with any_cluster(3) as cluster:
        member = cluster.start(30).followers()[0]
        with member.connect(30) as connection:
            do(connection, DATA)
        run_checks(select_checks([redisboard, collectd], arguments.names), cluster, member)


if __name__ == "__main__":
    run(__doc__, main, add_check_names, limit=600)
