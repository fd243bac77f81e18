# SPDX-License-Identifier: Apache-2.0
"""The servers of round_trip.py, its data of every type, and the comparison of two servers' data."""

import contextlib
import shutil
import subprocess
import tempfile
from pathlib import Path

import conda_tools
import script
from cluster import binary, clean_environment, expect, free_ports, wait_until
from wire import Disconnected, ReplyError, Wire

DATABASES = (0, 1, 15)
LATER = 4_000_000_000_000
LIBRARY = "#!lua name=numbers\nredis.register_function('seven', function() return 7 end)"


def program(family, name):
    """A program of Redis or Valkey, such as `cli`."""
    return str(Path(conda_tools.tool(f"{family}-server")).with_name(f"{family}-{name}"))


def run(*command, succeeds=True):
    done = subprocess.run(
        [str(word) for word in command],
        stdin=subprocess.DEVNULL,
        capture_output=True,
        env=clean_environment(),
        timeout=120,
        check=False,
    )
    expect(
        (done.returncode == 0) == succeeds,
        f"{command} exited with {done.returncode}: {done.stdout[-500:]} {done.stderr[-500:]}",
    )
    return done


def kvcli(member, *words, succeeds=True):
    endpoint = f"127.0.0.1:{member.client_port}"
    return run(binary("kvcli"), "--endpoints", endpoint, *words, succeeds=succeeds)


class Server:
    """A Redis or Valkey that starts from an RDB file, and checks every payload in depth."""

    def __init__(self, family, file=None):
        self.folder = Path(tempfile.mkdtemp(prefix=f"{family}-"))
        self.client_port = free_ports(1)[0]
        self.log = self.folder / "log"
        if file:
            run(program(family, "check-rdb"), file)
            shutil.copy(file, self.folder / "dump.rdb")
        options = ["--port", str(self.client_port), "--bind", "127.0.0.1", "--save", ""]
        options += ["--dir", str(self.folder), "--logfile", str(self.log)]
        options += ["--sanitize-dump-payload", "yes"]
        self.process = subprocess.Popen(
            [program(family, "server"), *options], stdin=subprocess.DEVNULL
        )

    def __enter__(self):
        try:
            wait_until("the server has loaded its data", self._answers, 30)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.folder)

    def _answers(self):
        with contextlib.suppress(Disconnected, ReplyError), connect(self) as connection:
            return connection.call("DBSIZE") >= 0
        return False

    def save(self):
        with connect(self) as connection:
            connection.call("SAVE")
        return self.folder / "dump.rdb"


def connect(server, database=0):
    connection = Wire(server.client_port, timeout=60)
    if database:
        connection.call("SELECT", database)
    return connection


def fill(server):
    """Writes every type in its small and its large encodings."""
    with connect(server) as connection:
        call = connection.call
        call("FUNCTION", "LOAD", LIBRARY)
        for index, value in enumerate(["", "-7", "2147483648", "007", "ab" * 40_000]):
            call("SET", f"string:{index}", value)
        call("SET", bytes(range(256)), bytes(range(256)), "PXAT", LATER)
        call("PFADD", "visitors", *range(100))
        call("GEOADD", "places", 13.361389, 38.115556, "Palermo")
        call("ZADD", "scores", "-inf", "a", "inf", "b", 0.1, "c", 5e-324, "d", 1e300, "")
        for size in (3, 700):
            names = [f"{'x' * (index % 90)}{index}" for index in range(size)]
            pairs = [word for pair in enumerate(names) for word in pair]
            call("RPUSH", f"list:{size}", *names, "", -1, "y" * 9000 if size > 3 else 0)
            call("SADD", f"set:{size}", *names)
            call("SADD", f"integers:{size}", *range(-1, size), 1 << 40)
            call("ZADD", f"zset:{size}", *pairs)
            call("PEXPIREAT", f"zset:{size}", LATER + size)
            for key in (f"hash:{size}", f"expiring:{size}"):
                call("HSET", key, *pairs)
            for field in range(0, size, 2 + size // 20):
                call("HPEXPIREAT", f"expiring:{size}", LATER - field, "FIELDS", 1, field)
        call("PEXPIREAT", "expiring:3", LATER + 1)
        fill_streams(call)
    for database in DATABASES[1:]:
        with connect(server, database) as connection:
            connection.call("SET", "where", database)


def fill_streams(call):
    for index in range(1, 251):
        fields = ["a", index, "b", "text"] if index % 7 else ["other", "z" * index]
        call("XADD", "stream", f"{index**5}-{index % 3 * 5000}", *fields)
    # The lengths at which a listpack changes its encodings.
    for length in (63, 64, 125, 126, 4095, 4096, 16377, 16378, 16379):
        call("XADD", "stream:lengths", f"{length}-0", "field", "v" * length)
    call("XADD", "stream:lengths", f"{2**64 - 1}-{2**64 - 1}", "last", "")
    call("XGROUP", "CREATE", "stream:empty", "waiting", "$", "MKSTREAM")
    for group in ("second", "first"):
        call("XGROUP", "CREATE", "stream", group, 0)
        for consumer in ("zoe", "adam", "zoe"):
            call("XREADGROUP", "GROUP", group, consumer, "COUNT", 4, "STREAMS", "stream", ">")
    call("XGROUP", "CREATECONSUMER", "stream", "first", "idle")
    call("XACK", "stream", "first", "1-5000")
    call("XDEL", "stream", "32-10000")


def fields_of(reply):
    return dict(zip(reply[::2], reply[1::2], strict=True))


def read_stream(call, key, with_consumer_times):
    info = fields_of(call("XINFO", "STREAM", key, "FULL", "COUNT", 0))
    groups = []
    for group in map(fields_of, info[b"groups"]):
        names = [b"name", b"pending"] + [b"seen-time", b"active-time"] * with_consumer_times
        consumers = [[fields_of(one)[name] for name in names] for one in group[b"consumers"]]
        names = (b"name", b"last-delivered-id", b"entries-read", b"pending")
        groups.append([*(group[name] for name in names), consumers])
    names = (b"last-generated-id", b"max-deleted-entry-id", b"entries-added", b"entries")
    return [*(info[name] for name in names), groups]


def read_key(call, key, with_consumer_times=False):
    kind = call("TYPE", key)
    if kind == "string":
        value = call("GET", key)
    elif kind == "list":
        value = call("LRANGE", key, 0, -1)
    elif kind == "set":
        value = sorted(call("SMEMBERS", key))
    elif kind == "zset":
        scores = fields_of(call("ZRANGE", key, 0, -1, "WITHSCORES"))
        value = [(member, float(score)) for member, score in scores.items()]
    elif kind == "hash":
        fields = fields_of(call("HGETALL", key))
        times = call("HPEXPIRETIME", key, "FIELDS", len(fields), *fields)
        value = sorted(zip(fields.items(), times, strict=True))
    else:
        value = read_stream(call, key, with_consumer_times)
    return kind, value, call("PEXPIRETIME", key)


def contents(server):
    found = {}
    for database in DATABASES:
        with connect(server, database) as connection:
            for key in connection.call("KEYS", "*"):
                found[database, key] = read_key(connection.call, key)
    with connect(server) as connection:
        libraries = connection.call("FUNCTION", "LIST", "WITHCODE")
        found["functions"] = sorted(fields_of(one)[b"library_code"] for one in libraries)
    return found


def expect_contents(server, wanted, name):
    found = contents(server)
    for key in [*wanted, *found]:
        one, other = wanted.get(key), found.get(key)
        expect(one == other, f"{name} differs at {key}: {other!r:.600}, not {one!r:.600}")
    script.say(f"{name}: {len(found) - 1} keys and the functions are equal")


def clear(server):
    with connect(server) as connection:
        connection.call("FLUSHALL")
        connection.call("FUNCTION", "FLUSH")
