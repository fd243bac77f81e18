# SPDX-License-Identifier: Apache-2.0
"""redis-py's Bloom filter tests pass through a follower, in RESP2 and RESP3.

With --module, random commands agree with RedisBloom, and filters go both ways by import, export,
DUMP and BF.SCANDUMP with equal bits. No package has that module, so build it from its source.
"""

# [test]
# topic = "compatibility"
# tier = "release"
# needs = ["binaries"]
# seconds = 15
# settings = ["io-threads", "cold", "sharded"]

import random
import signal
import subprocess
import tempfile
from pathlib import Path
from xml.etree import ElementTree

import _harness  # noqa: F401
import environment
from cluster import clean_environment, expect
from import_support import Import, Server
from proxied import any_cluster
from redis_py_suite import PACKAGES, fetch_suite
from round_trip_data import kvcli
from script import run, say
from sharded import expect_equal

#: The file also tests the module's other types, which kvd does not have.
SELECTION = "test_bf_"
LEAST_PASSED = 10
#: After its Bloom filters, test_bf_reserve goes on to create those types.
MAY_FAIL = "unknown command 'CF.RESERVE'"


def run_suite(port, protocol):
    python = environment.python(PACKAGES)
    url = f"redis://127.0.0.1:{port}/0"
    with tempfile.NamedTemporaryFile() as report:
        subprocess.run(
            [python, "-m", "pytest", "-p", "no:cacheprovider", f"--protocol={protocol}"]
            + [f"--redis-url={url}", f"--redis-mod-url={url}", f"--junit-xml={report.name}"]
            + ["--timeout=200"]
            + ["tests/test_bloom.py", "tests/test_asyncio/test_bloom.py", "-k", SELECTION],
            cwd=fetch_suite(python),
            env=clean_environment(),
            capture_output=True,
            check=False,
        )
        cases = list(ElementTree.parse(report.name).iter("testcase"))
    problems = {c.get("name"): p for c in cases for p in c if p.tag in ("failure", "error")}
    skipped = sum(case.find("skipped") is not None for case in cases)
    passed = len(cases) - len(problems) - skipped
    say(f"RESP{protocol}: {passed} of {len(cases)} pass, {len(problems)} fail, {skipped} skipped")
    messages = {name: problem.get("message")[:200] for name, problem in problems.items()}
    wrong = {name: message for name, message in messages.items() if MAY_FAIL not in message}
    expect(not wrong and passed >= LEAST_PASSED, f"RESP{protocol}: {wrong}")


def chunks(connection, key):
    iterator = 0
    while (reply := connection.call("BF.SCANDUMP", key, iterator))[0]:
        iterator = reply[0]
        yield reply


def content(connection, key):
    """The header and all bits. The two servers cut chunks differently."""
    return b"".join(data for _, data in chunks(connection, key))


def choose(chooser, keys):
    key = chooser.choice(keys)
    items = [chooser.randbytes(chooser.randrange(20)) for _ in range(chooser.randrange(1, 30))]
    rate = chooser.choice([0.5, 0.25, 0.01, 0.001, 1e-9, 0, 1, "x"])
    capacity = chooser.choice([1, 2, 7, 100, 5000, 0, -1])
    growth = chooser.choice([[], ["NONSCALING"], ["EXPANSION", chooser.choice([0, 1, 3, -1])]])
    return chooser.choice(
        [
            ["BF.RESERVE", key, rate, capacity, *growth],
            ["BF.INSERT", key, "ERROR", rate, "CAPACITY", capacity, *growth, "ITEMS", *items],
            ["BF.INSERT", key, "NOCREATE", "ITEMS", *items],
            ["BF.ADD", key, items[0]],
            ["BF.MADD", key, *items],
            ["BF.EXISTS", key, items[0]],
            ["BF.MEXISTS", key, *items],
            ["BF.CARD", key],
            ["BF.INFO", key],
            ["BF.INFO", key, chooser.choice(["CAPACITY", "SIZE", "FILTERS", "ITEMS", "EXPANSION"])],
            ["DEL", key] if chooser.random() < 0.3 else ["TYPE", key],
        ]
    )


def plain(reply):
    """All errors are equal."""
    if isinstance(reply, list):
        return list(map(plain, reply))
    return "error" if isinstance(reply, Exception) else reply


def ask(connection, command):
    connection.send(*command)
    return plain(connection.receive())


def expect_same(ours, theirs, keys, when):
    for key in keys:
        expect(content(ours, key) == content(theirs, key), f"{key} differs {when}")
    say(f"{len(keys)} filters have equal bits {when}")


def compare(cluster, module, folder):
    chooser, keys = random.Random(1), [f"filter{number}" for number in range(40)]
    member = cluster.leader()
    with member.connect(60) as ours, Server("redis", folder, "--loadmodule", module) as theirs:
        ours.call("FLUSHALL")
        for _ in range(5000):
            command = choose(chooser, keys)
            replies = [ask(side, command) for side in (ours, theirs.connection)]
            expect_equal(*replies, f"the reply to {command}")
        for side in (ours, theirs):
            side.call("BF.RESERVE", "large", 0.001, 3_000_000)
            side.call("BF.MADD", "large", *range(2000))
        keys = theirs.call("KEYS", "*")
        expect_same(ours, theirs, keys, "after 5,000 random commands")

        for source, target in ((ours, theirs), (theirs, ours)):
            for key in keys:
                target.call("RESTORE", key, 0, source.call("DUMP", key), "REPLACE")
            expect_same(ours, theirs, keys, "after DUMP and RESTORE")
            for key in keys:
                target.call("DEL", key)
                for chunk in chunks(source, key):
                    target.call("BF.LOADCHUNK", key, *chunk)
            expect_same(ours, theirs, keys, "after BF.SCANDUMP and BF.LOADCHUNK")

        ours.call("FLUSHALL")
        theirs.call("SAVE")
        Import(cluster, theirs.dump).ends(0, "Done")
        expect_same(ours, theirs, keys, "after an import")
        following = Import(cluster, theirs.url, "--replace").says("Following Redis")
        for _ in range(1000):
            ask(theirs.connection, choose(chooser, keys))
        following.process.send_signal(signal.SIGINT)
        following.ends(0, "Done")
        keys = theirs.call("KEYS", "*")
        expect_same(ours, theirs, keys, "after following a server")

        kvcli(member, "export", folder / "export.rdb")
        loading = ["--dir", folder, "--dbfilename", "export.rdb"]
        with Server("redis", folder, "--loadmodule", module, *loading) as back:
            expect_same(back, theirs, keys, "after an export")


def body(options):
    with any_cluster(3) as cluster:
        cluster.start().wait_caught_up()
        for protocol in (2, 3):
            run_suite(cluster.followers()[0].client_port, protocol)
        if options.module:
            with tempfile.TemporaryDirectory() as folder:
                compare(cluster, options.module.resolve(), Path(folder))
        cluster.wait_equal()


def add_options(parser):
    parser.add_argument("--module", type=Path, help="the path of redisbloom.so")


if __name__ == "__main__":
    run(__doc__, body, add_options)
