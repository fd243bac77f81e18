# SPDX-License-Identifier: Apache-2.0
"""What the tests share that send the same commands to Redis and to kvd."""

import contextlib
import json
import re
import subprocess
import tempfile

import conda_tools
import wire
from cluster import clean_environment, free_ports, wait_until
from command_templates import VALKEY_ONLY, Combination
from reply_comparison import is_same, normal

KEY = re.compile(r"([dklshztpwy]\d|ordered)(:\d+)?")
#: A sharded cluster runs the commands for all keys only on their own. The others have errors that
#: only one of kvd and Redis finds while it queues them.
UNBATCHED = {"KEYS *", "DBSIZE", "OBJECT FOO x", "GEORADIUS w 1 1 300 KM STORE w WITHDIST"}
SCRIPT = """local replies = {}
for i, command in ipairs(cjson.decode(ARGV[1])) do replies[i] = redis.pcall(unpack(command)) end
return replies"""


class Batch(list):
    """The words of an EXEC or EVAL whose reply has one element for each of `commands`."""

    def __init__(self, words, commands):
        super().__init__(words)
        self.commands = commands


def differences(command, expected, found):
    """Yields each command whose replies differ, with both replies."""
    if isinstance(command, Batch) and isinstance(expected, list) and isinstance(found, list):
        for part in zip(command.commands, expected, found, strict=True):
            yield from differences(*part)
    elif isinstance(command, Combination) and str(expected)[:5] == str(found)[:5] == "-ERR ":
        # Both refuse it, but each may name another mistake.
        return
    elif not is_same(expected := normal(command, expected), found := normal(command, found)):
        yield command, expected, found


def with_batches(cases, draw):
    """Puts about half of the commands into MULTI blocks and scripts."""
    while cases:
        size = draw.randint(1, 6)
        part, cases = cases[:size], cases[size:]
        commands = [command for _, command in part]
        keys = [word for command in commands for word in command if KEY.fullmatch(word)]
        draw.shuffle(keys)
        is_possible = keys and not any(it in UNBATCHED or it in VALKEY_ONLY for it, _ in part)
        if not is_possible or draw.random() < 0.4:
            yield from part
        elif draw.random() < 0.5:
            words = ["EVAL", SCRIPT, str(len(keys)), *keys, json.dumps(commands)]
            yield "EVAL", Batch(words, commands)
        else:
            if draw.random() < 0.3:
                yield "WATCH", ["WATCH", keys[0], "k0"]
            yield from [("MULTI", ["MULTI"]), *part, ("EXEC", Batch(["EXEC"], commands))]


@contextlib.contextmanager
def reference(program):
    """Runs Redis or Valkey, and yields its port."""
    port = free_ports(1)[0]

    def answers():
        with contextlib.suppress(wire.Disconnected), wire.Wire(port) as connection:
            return connection.call("PING")
        return None

    with tempfile.TemporaryDirectory() as folder:
        arguments = ["--port", str(port), "--bind", "127.0.0.1", "--save", "", "--dir", folder]
        server = subprocess.Popen(
            [conda_tools.tool(program), *arguments],
            stdout=subprocess.DEVNULL,
            env=clean_environment(),
        )
        try:
            wait_until(f"{program} answers", answers, 10)
            yield port
        finally:
            server.kill()
            server.wait()
