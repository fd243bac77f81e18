# SPDX-License-Identifier: Apache-2.0
"""redis-py's JSON tests pass through a follower, and random JSON commands agree with Kvrocks.

The tests run in RESP2 and RESP3. The comparison allows for these differences of Kvrocks 2.14:
- It sorts the members of objects.
- Its writes return the results for several values in another order.
- JSON.ARRINSERT beyond the end returns nil instead of an error, so the index is always 0.
- JSON.MERGE with the patch null deletes the value, which RedisJSON 2.8 and kvd set to null.
- It keeps a key whose root JSON.DEL has emptied, which RedisJSON 8.8 and kvd delete.
- It crashes on JSON.ARRINDEX in an empty array.
The paths select no value twice, and none within another.
"""

# [test]
# topic = "compatibility"
# tier = "release"
# needs = ["binaries", "micromamba"]
# seconds = 30
# settings = ["io-threads", "cold", "sharded"]

import json
import random
import subprocess
import tempfile
from contextlib import contextmanager
from xml.etree import ElementTree

import _harness  # noqa: F401
import environment
import wire
from cluster import clean_environment, expect, free_ports, wait_until
from conda_tools import tool
from proxied import any_cluster
from redis_py_suite import PACKAGES, fetch_suite
from script import run, say

#: As many pass on RedisJSON 2.8.
LEAST_PASSED = 46
#: The option FPHA of Redis 8.8 stores arrays with fewer bits. kvd refuses it.
MAY_FAIL = "test_json_set_fpha"
NAMES = ["a", "b", "c"]
UNORDERED = {"NUMINCRBY", "NUMMULTBY", "TOGGLE", "STRAPPEND"} | {
    f"ARR{verb}" for verb in ("APPEND", "INSERT", "POP", "TRIM")
}
SCALARS = [0, 1, -7, 2.5, "", "x", 'é"\n', True, False, None]


def run_suite(port, protocol):
    python = environment.python([*PACKAGES, "ujson"])
    url = f"redis://127.0.0.1:{port}/0"
    with tempfile.NamedTemporaryFile() as report:
        subprocess.run(
            [python, "-m", "pytest", "-p", "no:cacheprovider", f"--protocol={protocol}"]
            + [f"--redis-url={url}", f"--redis-mod-url={url}", f"--junit-xml={report.name}"]
            + ["tests/test_json.py"],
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
    wrong = {n: p.get("message")[:200] for n, p in problems.items() if not n.startswith(MAY_FAIL)}
    expect(not wrong and passed >= LEAST_PASSED, f"RESP{protocol}: {wrong}")


@contextmanager
def kvrocks():
    port = free_ports(1)[0]

    def answers():
        try:
            with wire.Wire(port, timeout=1) as connection:
                return connection.call("PING") == "PONG"
        except (wire.Disconnected, wire.ReplyError):
            return False

    with tempfile.TemporaryDirectory() as folder:
        options = ["--bind", "127.0.0.1", "--port", str(port), "--dir", folder]
        with subprocess.Popen([tool("kvrocks"), *options], stdout=subprocess.DEVNULL) as process:
            try:
                wait_until("Kvrocks answers", answers, 30)
                with wire.Wire(port) as connection:
                    yield connection
            finally:
                process.kill()


def value(chooser, depth):
    kind = chooser.randrange(4) if depth else 0
    if kind == 0:
        return chooser.choice(SCALARS)
    if kind == 1:
        return [value(chooser, depth - 1) for _ in range(chooser.randrange(5))]
    names = sorted(chooser.sample(NAMES, chooser.randrange(4)))
    return {name: value(chooser, depth - 1) for name in names}


def path(chooser, document):
    """A path that mostly exists, and selects no value twice and none within another."""
    text = "$"
    while isinstance(document, list | dict) and document and chooser.random() < 0.8:
        step = chooser.choice(
            list(document if isinstance(document, dict) else range(len(document)))
        )
        choices = (
            [f".{step}", f"['{step}']"] if isinstance(step, str) else [f"[{step}]", f"[{step}:]"]
        )
        text += chooser.choice([*choices, *choices, "[*]"])
        document = document[step]
    return text


def choose(chooser, document):
    where, small = path(chooser, document), json.dumps(value(chooser, 1))
    index, number = chooser.randrange(-4, 5), chooser.choice([1, -3, 0.5])
    return chooser.choice(
        [
            *([name, where] for name in ["GET", "TYPE", "ARRLEN", "OBJLEN", "OBJKEYS", "STRLEN"]),
            *([name, where] for name in ["DEL", "CLEAR", "TOGGLE"]),
            ["GET", f"{where}[?(@.a=={chooser.choice([1, 2.5, 'true'])})]"],
            ["SET", where, json.dumps(value(chooser, 3))],
            ["MERGE", where, "{}" if small == "null" else small],
            ["NUMINCRBY", where, number],
            ["NUMMULTBY", where, number],
            ["STRAPPEND", where, '"yz"'],
            ["ARRAPPEND", where, small, 1],
            ["ARRINSERT", where, 0, small],
            ["ARRINDEX", where, json.dumps(chooser.choice(SCALARS))],
            ["ARRPOP", where, index],
            ["ARRTRIM", where, index, chooser.randrange(-4, 5)],
        ]
    )


def ask(connection, name, *arguments):
    """The reply, with JSON texts decoded. All errors are equal."""
    connection.send(f"JSON.{name}", "k", *arguments)
    reply = connection.receive()
    if isinstance(reply, Exception):
        return "error"
    if name in ("GET", "NUMINCRBY", "NUMMULTBY") and reply is not None:
        reply = json.loads(reply)
    if name == "ARRPOP":
        reply = [item and json.loads(item) for item in reply]
    if name in UNORDERED:
        # Numbers are compared by value.
        return sorted(repr(float(item) if type(item) is int else item) for item in reply)
    return reply


def compare(ours, theirs, options):
    chooser, differences = random.Random(options.seed), []
    for _ in range(options.commands):
        document = value(chooser, 4)
        command = choose(chooser, document)
        while command[0] == "ARRINDEX" and "[]" in json.dumps(document):
            command = choose(chooser, document)
        results = []
        for connection in (ours, theirs):
            connection.call("JSON.SET", "k", "$", json.dumps(document))
            results.append((ask(connection, *command), ask(connection, "GET", "$")))
        if command[0] == "DEL" and results[1][0] and results[1][1] in ([[]], [{}]):
            results[1] = (results[1][0], None)
        if results[0] != results[1]:
            differences.append(f"{command} on {json.dumps(document)}: {results[0]} != {results[1]}")
    differences.sort(key=len)
    expect(not differences, "\n".join([f"{len(differences)} differences:", *differences[:40]]))
    say(f"{options.commands:,} random commands agree with Kvrocks")


def body(options):
    with any_cluster(3) as cluster:
        cluster.start().wait_caught_up()
        follower = cluster.followers()[0]
        for protocol in (2, 3):
            run_suite(follower.client_port, protocol)
        with follower.connect() as ours, kvrocks() as theirs:
            compare(ours, theirs, options)
        cluster.wait_equal()


def add_options(parser):
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--commands", type=int, default=3000)


if __name__ == "__main__":
    run(__doc__, body, add_options)
