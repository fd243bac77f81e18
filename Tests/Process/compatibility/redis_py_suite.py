# SPDX-License-Identifier: Apache-2.0
"""redis-py's own test suite passes on a follower as it does on Redis 8.8, in RESP2 and RESP3.

Of the tests that pass on Redis, 97 % must pass on kvd, not counting those for data types that kvd
leaves out. redis_py_suite.failures must give a reason for each test that fails. The suite connects
to fixed ports, so it runs in a network namespace. That needs root.
"""

# [test]
# topic = "compatibility"
# tier = "release"
# needs = ["binaries", "root", "micromamba"]
# seconds = 600
# release_seconds = 1200
# timeout = 3600
# cores = 0.5
# settings = ["io-threads", "cold"]
# no_sharded_setting = "its list of allowed failures is for an unsharded cluster"

import ctypes
import fnmatch
import hashlib
import json
import subprocess
import tarfile
import tempfile
from pathlib import Path
from xml.etree import ElementTree

import _harness  # noqa: F401
import environment
import wire
from cluster import Cluster, clean_environment, expect, wait_until
from conda_tools import tool
from script import Skipped, run, say

environment.require_tools("ip", "setpriv")

VERSION = "8.1.0"
PACKAGES = [
    "pytest",
    "pytest-asyncio",
    "pytest-timeout",
    "pytest-forked",
    "packaging",
    "numpy",
    "xxhash",
    "pybreaker",
    "redis-entraid",
    "opentelemetry-api",
    "opentelemetry-sdk",
]
#: The files whose tests talk to a standalone server, for the blocking and the asyncio client.
FILES = [
    "cache",
    "command_parser",
    "commands",
    "connection",
    "connection_pool",
    "credentials",
    "encoding",
    "function",
    "hash",
    "keyspace_notifications",
    "lock",
    "monitor",
    "multiprocessing",
    "pipeline",
    "pubsub",
    "retry",
    "scripting",
]
MARKERS = "not onlycluster and not redismod and not ssl and not replica and not cp_integration"
#: Starts the reason for tests of a feature that kvd leaves out.
LEFT_OUT = "left out: "
LEAST_SHARE = 0.97
PORT = 6379
NEW_NETWORK = 0x40000000


@environment.locked("redis-py-suite")
def fetch_suite(python):
    """The unpacked source distribution of redis-py, downloaded when it is missing."""
    folder = environment.CACHE / f"redis-{VERSION}"
    if not folder.exists():
        with tempfile.TemporaryDirectory(dir=environment.CACHE) as partial:
            download = ["download", "-q", "--no-deps", "--no-binary", "redis", "-d", partial]
            subprocess.run([python, "-m", "pip", *download, f"redis=={VERSION}"], check=True)
            with tarfile.open(Path(partial) / f"{folder.name}.tar.gz") as archive:
                archive.extractall(partial)
            (Path(partial) / folder.name).rename(folder)
    return folder


def enter_own_network():
    if ctypes.CDLL(None).unshare(NEW_NETWORK) != 0:
        raise Skipped("cannot create a network namespace; run as root")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)


class Suite:
    def __init__(self, keyword):
        self.python = environment.python(PACKAGES)
        self.folder = fetch_suite(self.python)
        self.keyword = keyword

    def run(self, protocol):
        """Each test that ran, with None if it passed, or else its message."""
        paths = [f"tests/{sub}test_{name}.py" for sub in ("", "test_asyncio/") for name in FILES]
        with tempfile.NamedTemporaryFile() as report:
            result = subprocess.run(
                ["setpriv", "--pdeathsig", "KILL", self.python, "-m", "pytest", "--tb=line"]
                + ["-p", "no:cacheprovider", "-m", MARKERS, "-k", self.keyword]
                + [f"--protocol={protocol}", f"--junit-xml={report.name}"]
                + [path for path in paths if (self.folder / path).exists()],
                cwd=self.folder,
                check=False,
                env=clean_environment(),
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
            )
            output = result.stdout.decode(errors="replace")[-4000:]
            expect(
                report.read(1), f"pytest ended with {result.returncode} and no report:\n{output}"
            )
            cases = ElementTree.parse(report.name).iter("testcase")
        results = {}
        for case in cases:
            problems = [child for child in case if child.tag in ("failure", "error", "skipped")]
            name = f"{case.get('classname').removeprefix('tests.')}.{case.get('name')}"
            results[name] = " ".join(problems[0].get("message").split()) if problems else None
        return results


def answers():
    try:
        with wire.Wire(PORT, timeout=1) as connection:
            return connection.call("PING") == "PONG"
    except (wire.Disconnected, wire.ReplyError):
        return False


def passing_on_redis(suite, server, protocol):
    """The names of the tests that pass on Redis. They are cached, as neither program changes."""
    key = hashlib.sha256(repr((VERSION, server, FILES, MARKERS, suite.keyword)).encode())
    cached = environment.CACHE / f"redis-py-resp{protocol}-{key.hexdigest()[:12]}.json"
    if cached.exists():
        return json.loads(cached.read_text())
    with tempfile.TemporaryDirectory() as folder:
        command = ["setpriv", "--pdeathsig", "KILL", server, "--port", str(PORT), "--dir", folder]
        process = subprocess.Popen(command, stdout=subprocess.DEVNULL, env=clean_environment())
        try:
            wait_until("redis-server answers", answers, 30)
            results = suite.run(protocol)
        finally:
            process.kill()
            process.wait()
    names = [name for name, problem in results.items() if problem is None]
    expect(names, "no test passes on Redis")
    cached.write_text(json.dumps(names))
    return names


def run_on_follower(suite, protocol):
    with Cluster(3) as cluster:
        follower, leader = cluster.members[:2]
        follower.client_port = PORT
        cluster.start()
        cluster.wait_caught_up()
        if cluster.leader() is follower:
            with follower.connect() as connection:
                connection.call("KV.MOVELEADER", leader.id)
        results = suite.run(protocol)
        expect(len(cluster.alive) == 3, "a member exited during the suite")
        return results


def read_reasons():
    """Pairs of a pattern for test names and the reason why those tests fail."""
    reasons = []
    for paragraph in Path(__file__).with_suffix(".failures").read_text().split("\n\n"):
        lines = [line for line in paragraph.splitlines() if line and not line.startswith("#")]
        reasons += [(pattern, lines[0]) for pattern in lines[1:]]
    return reasons


def judge(protocol, expected, results):
    """Prints the share of passing tests, and returns what is wrong."""
    reasons = read_reasons()
    failed, left_out, problems = 0, 0, []
    for name in expected:
        problem = results.get(name, "did not run")
        if problem is None:
            continue
        short = name.partition("[")[0]
        reason = next((why for tests, why in reasons if fnmatch.fnmatchcase(short, tests)), None)
        if reason is None:
            problems.append(f"RESP{protocol} {name}: {problem[:200]}")
        if reason and reason.startswith(LEFT_OUT):
            left_out += 1
        else:
            failed += 1
    counted = len(expected) - left_out
    share = 1 - failed / counted
    say(
        f"RESP{protocol}: {len(expected)} tests pass on Redis, {left_out} of them for features "
        f"left out; kvd passes {counted - failed} of the other {counted} ({share:.1%})"
    )
    return problems + ([f"RESP{protocol}: only {share:.1%} pass"] if share < LEAST_SHARE else [])


def main(options):
    suite = Suite(options.k)
    server = tool("redis-server")
    enter_own_network()
    problems = []
    for protocol in options.protocol or [2, 3]:
        expected = passing_on_redis(suite, server, protocol)
        problems += judge(protocol, expected, run_on_follower(suite, protocol))
    expect(not problems, "\n".join(["failures without a reason, or too many:", *problems]))


def add_options(parser):
    parser.add_argument("--protocol", type=int, choices=[2, 3], action="append")
    parser.add_argument("-k", default="", help="run only the tests that match, as in pytest")


if __name__ == "__main__":
    run(__doc__, main, add_options, limit=3600)
