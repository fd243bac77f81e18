# SPDX-License-Identifier: Apache-2.0
"""What the tests of kvcli import share: source servers, data of every type, and the comparison."""

import shlex
import subprocess
import tempfile
from pathlib import Path

import conda_tools
import environment
import wire
from cluster import binary, clean_environment, expect, free_ports, wait_until

environment.require_tools("redis-server", "setpriv")

WORDS = [b"", b"\xff\x00\r\n", "007", "ab" * 20] + [
    sign * (1 << bits) - 1 for bits in (0, 3, 7, 12, 15, 23, 31, 62) for sign in (1, -1)
]
READS = {
    "string": ["GET"],
    "list": ["LRANGE", 0, -1],
    "set": ["SMEMBERS"],
    "hash": ["HGETALL"],
    "zset": ["ZRANGE", 0, -1, "WITHSCORES"],
    "stream": ["XRANGE", "-", "+"],
}
STREAM_STATE = [b"length", b"last-generated-id", b"entries-added", b"max-deleted-entry-id"]
PRODUCER_STATE = [b"idmp-duration", b"idmp-maxsize", b"pids-tracked", b"iids-tracked"]


class Server:
    """A server to import from: "redis" is Redis 8.8, "valkey" is Valkey 9.1, and "system" is the
    redis-server in PATH, of version 7.0 or later. It is used in a `with` statement."""

    def __init__(self, kind, parent, *options):
        self.kind = kind
        self.port, self.bus_port = free_ports(2)
        self.folder = Path(tempfile.mkdtemp(prefix=kind, dir=parent))
        self.dump = self.folder / "dump.rdb"
        self.url = f"redis://127.0.0.1:{self.port}"
        self.options = options

    def __enter__(self):
        program = (
            "redis-server" if self.kind == "system" else conda_tools.tool(f"{self.kind}-server")
        )
        settings = f"--port {self.port} --cluster-port {self.bus_port} --bind 127.0.0.1"
        settings += " --repl-diskless-sync-delay 0 --repl-backlog-size 64mb"
        self.process = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", program, *settings.split()]
            + ["--dir", self.folder, "--save", "", *self.options],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            env=clean_environment(),
        )
        wait_until(f"{self.kind} answers", self._answers, 60)
        self.connection = self.connect()
        self.call = self.connection.call
        self.has_field_ttls = self.call("COMMAND", "INFO", "HEXPIRE") != [None]
        return self

    def _answers(self):
        expect(self.process.poll() is None, f"{self.kind} has ended")
        try:
            with self.connect() as connection:
                return connection.call("PING") == "PONG"
        except (wire.Disconnected, wire.ReplyError):
            return False

    def connect(self):
        return wire.Wire(self.port, 30)

    def __exit__(self, *_):
        self.connection.close()
        self.process.kill()
        self.process.wait()


class Import:
    """A kvcli import that runs."""

    def __init__(
        self, cluster, *arguments, log="import.log", stdin=subprocess.DEVNULL, **variables
    ):
        self.log = cluster.folder / log
        endpoint = f"127.0.0.1:{cluster.leader().client_port}"
        command = [
            "setpriv",
            "--pdeathsig",
            "KILL",
            "env",
            *(f"{k}={v}" for k, v in variables.items()),
        ]
        command += [binary("kvcli"), "--endpoints", endpoint, "import", *map(str, arguments)]
        with self.log.open("w") as output:
            self.process = subprocess.Popen(
                command, stdin=stdin, stdout=output, stderr=output, env=clean_environment()
            )

    @property
    def text(self):
        return " ".join(self.log.read_text().split())

    def says(self, phrase):
        wait_until(phrase, lambda: self.process.poll() is not None or phrase in self.text, 120)
        expect(phrase in self.text, f"kvcli did not say {phrase!r}: {self.text}")
        return self

    def ends(self, code, phrase):
        expect(self.process.wait(120) == code, f"exit code {self.process.returncode}: {self.text}")
        return self.says(phrase)


def do(connection, commands):
    """Runs commands that are separated by semicolons. `<key` stands for the key's DUMP."""
    for command in commands.split(";"):
        words = shlex.split(command)
        connection.call(*(connection.call("DUMP", w[1:]) if w[:1] == "<" else w for w in words))


def library(name):
    return f"#!lua name={name}\nredis.register_function('{name}', function() end)"


def fill(server, name, size):
    """Writes keys of all types. The server packs those of a small size, and not those of a large one."""
    words = WORDS + [f"word {number}" for number in range(size)]
    for number, word in enumerate(WORDS):
        server.call("SET", f"{name}:{number}", word, *(["EX", 3600] if number % 2 else []))
    lengths = [100, 300, 5000, 16377, 16378, 70000] if size > 100 else []
    server.call("RPUSH", f"{name}:list", *words, *("x" * length for length in lengths))
    server.call("SADD", f"{name}:set", *words)
    server.call("PFADD", f"{name}:count", *words)
    for key in ("hash", "fields"):
        server.call("HSET", f"{name}:{key}", *(word for word in words for _ in range(2)))
    if server.has_field_ttls:
        for seconds, fields in ((3600, words[::3]), (7200, words[1::3])):
            server.call("HEXPIRE", f"{name}:fields", seconds, "FIELDS", len(fields), *fields)
    scored = (part for number, word in enumerate(words) for part in (number / 3 - 2, word))
    server.call("ZADD", f"{name}:zset", "inf", "a", "-inf", "b", "1e-300", "c", *scored)
    for bits in (10, 20, 40):
        server.call("SADD", f"{name}:numbers{bits}", 1, -(1 << bits))
    server.call("FUNCTION", "LOAD", "REPLACE", library(f"l{size}"))
    fill_streams(server, name, words[:300])


def fill_streams(server, name, words):
    key, drained = f"{name}:stream", f"{name}:drained"
    for number, word in enumerate(words, 1):
        more = [] if number % 3 else ["b", 1]
        server.call("XADD", key, f"{number}-{number % 2}", "a", word, *more)
    do(
        server,
        f"""XGROUP CREATE {key} g 0; XGROUP CREATE {key} idle $; XGROUP CREATECONSUMER {key} g cy;
        XREADGROUP GROUP g ann COUNT 5 STREAMS {key} >; XREADGROUP GROUP g bob COUNT 5 STREAMS {key} >;
        XACK {key} g 4-0; XCLAIM {key} g bob 0 5-1; XDEL {key} 7-1 12-0; XTRIM {key} MINID 3;
        XGROUP CREATE {name}:empty g $ MKSTREAM; EXPIRE {name}:list 7200;
        XADD {drained} 5-5 a b; XGROUP CREATE {drained} g 0;
        XREADGROUP GROUP g ann STREAMS {drained} >; XDEL {drained} 5-5""",
    )
    if server.kind == "redis":
        do(
            server,
            f"""XNACK {key} g FATAL IDS 1 9-1; XNACK {key} g FAIL IDS 2 8-0 7-1;
            XCFGSET {key} IDMP-DURATION 5000 IDMP-MAXSIZE 50; XADD {key} IDMP p kept * a 1""",
        )
        server.call("XDEL", key, server.call("XADD", key, "IDMP", "q", "deleted", "*", "a", 2))


def write_everything(server, prefix):
    """Runs every write command that the server has for kvd's data types."""
    used = set()
    lines = (environment.HERE / "import_writes.txt").read_text().splitlines()
    for number, line in enumerate(lines):
        only, _, rest = line.partition(": ")
        if line.startswith("#") or rest and only != server.kind:
            continue
        do(server, (rest or line).replace("@", f"{prefix}:{number}:"))
        used |= {command.split()[0].lower() for command in (rest or line).split(";")}
    do(server, "FUNCTION FLUSH")
    for name in ("kept", "deleted"):
        server.call("FUNCTION", "LOAD", library(name))
    server.call("FUNCTION", "RESTORE", server.call("FUNCTION", "DUMP"), "FLUSH")
    do(server, "FUNCTION DELETE deleted")
    writes = {entry[0].decode().lower() for entry in server.call("COMMAND") if "write" in entry[2]}
    # Arrays and vector sets are not supported. MIGRATE reaches replicas as DEL and RESTORE.
    missing = writes - used - {"flushall", "migrate", "trimslots", "vadd", "vrem", "vsetattr"}
    missing = {name for name in missing if not name.startswith("ar")}
    expect(not missing, f"import_writes.txt lacks {sorted(missing)}")


def pairs(items):
    return dict(zip(items[::2], items[1::2], strict=True))


class DeliveryTime(int):
    """kvd, like Redis, replaces a time that is ahead of its own clock with the present."""

    def __eq__(self, other):
        return abs(self - other) <= 20

    __hash__ = None


def stream_state(connection, key, server):
    info = pairs(connection.call("XINFO", "STREAM", key, "FULL", "COUNT", 0))
    names = STREAM_STATE + (PRODUCER_STATE if server.kind == "redis" else [])
    groups = [
        [group[b"name"], group[b"last-delivered-id"]]
        + [[[*entry[:2], DeliveryTime(entry[2]), *entry[3:]] for entry in group[b"pending"]]]
        + [group[b"entries-read"] if server.kind != "system" else None]
        + [consumer[1] for consumer in group[b"consumers"]]
        for group in map(pairs, info[b"groups"])
    ]
    return [info[name] for name in names], groups


def content(connection, key, server, is_ordered):
    kind = connection.call("TYPE", key)
    value = connection.call(READS[kind][0], key, *READS[kind][1:])
    if kind == "string" and value.startswith(b"HYLL"):
        value = connection.call("PFCOUNT", key)
    elif kind == "set":
        value = sorted(value)
    elif kind == "hash":
        fields = list(pairs(value).items()) if is_ordered else sorted(pairs(value).items())
        expiries = ["HPEXPIRETIME", key, "FIELDS", len(fields), *(name for name, _ in fields)]
        value = server.has_field_ttls and connection.call(*expiries), fields
    elif kind == "zset":
        value = [(member, float(score)) for member, score in pairs(value).items()]
    elif kind == "stream":
        value = stream_state(connection, key, server), value
    return kind, connection.call("PEXPIRETIME", key), value


def libraries(connection):
    return {entry[-1] for entry in connection.call("FUNCTION", "LIST", "WITHCODE")}


def compare(cluster, *servers, databases=16):
    """Fails unless kvd has exactly the data of the servers. Returns the number of keys."""
    count = 0
    with cluster.leader().connect(30) as target:
        theirs, ours = set().union(*map(libraries, servers)), libraries(target)
        expect(theirs == ours, f"only one side has the libraries {theirs ^ ours}")
        for database in reversed(range(databases)):
            for side in (*servers, target):
                side.call("SELECT", database)
            owners = {key: server for server in servers for key in server.call("KEYS", "*")}
            odd = owners.keys() ^ set(target.call("KEYS", "*"))
            expect(not odd, f"database {database}: only one side has {sorted(odd)[:5]}")
            for key, server in owners.items():
                is_ordered = (
                    server.call("TYPE", key) == "hash"
                    and server.call("OBJECT", "ENCODING", key) == b"listpack"
                    and server.call("HLEN", key) <= 128
                )
                theirs, ours = (content(side, key, server, is_ordered) for side in (server, target))
                expect(
                    theirs == ours,
                    f"{key} is\n{theirs!s:.1500} in {server.kind},\n{ours!s:.1500} in kvd",
                )
            count += len(owners)
    return count
