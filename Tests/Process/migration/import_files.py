# SPDX-License-Identifier: Apache-2.0
"""kvcli import reads RDB and AOF files of Redis and Valkey in every form; every key is compared.

A damaged file writes nothing and says where it is damaged.
"""

# [test]
# topic = "migration"
# tier = "nightly"
# needs = ["binaries", "micromamba"]
# seconds = 10
# settings = ["io-threads", "cold", "sharded"]
# arguments.nightly = "--short"

import gzip
import random
import re
import shutil
import struct
import subprocess
import tarfile
import zlib

import _harness  # noqa: F401
import environment
import wire
from cluster import expect, wait_until
from import_support import Import, Server, compare, do, fill, write_everything
from proxied import any_cluster
from script import run, say

COMPRESSORS = ("zstd", "xz", "bzip2", "lz4")
environment.require_tools("redis-cli", *COMPRESSORS)


def imports(cluster, source, *arguments, says="Done.", **options):
    Import(cluster, *arguments, "--replace", **options).ends(0, says)
    return compare(cluster, source)


def refuses(cluster, path, phrase, **options):
    """The import fails before it writes. It has --replace, so a write would delete the data."""
    with cluster.leader().connect(30) as target:
        target.call("SET", "canary", 1)
        running = Import(cluster, path, "--replace", **options).ends(3, phrase)
        expect(target.call("DEL", "canary") == 1, f"kvcli has written: {running.text}")
    return running


def rdb_file(cluster, source, options):
    fill(source, "small", 3)
    source.call("SAVE")
    small = source.dump.read_bytes()
    source.call("SELECT", 15)
    fill(source, "large", 700 if options.short else 20000)
    do(source, "SELECT 0; SAVE")
    imports(cluster, source, source.dump)
    Import(cluster, source.dump).ends(8, "--replace")
    damaged, chance = cluster.folder / "damaged.rdb", random.Random(1)
    rounds = 4 if options.short else 200
    for number in range(rounds):
        data, place = bytearray(small), chance.randrange(9, len(small))
        data[place] ^= chance.randrange(1, 256)
        damaged.write_bytes(data if number % 4 else small[:place])
        text = refuses(cluster, damaged, "Nothing was written").text
        found = int(re.search(r"at byte (\d+)", text)[1])
        expect(found >= place if number % 4 else found == place, f"byte {place} is damaged: {text}")
    count = compare(cluster, source)
    say(f"{source.kind}: {count} keys are equal, and {rounds} damaged files changed none")


def twice(cluster, source):
    """Two imports at once, and one after a killed one: no element is added twice."""
    with cluster.leader().connect(30) as target:
        for extra in ([], ["--replace"]):
            do(target, "FLUSHALL; FUNCTION FLUSH")
            both = [Import(cluster, source.dump, *extra, log=f"{name}.log") for name in "ab"]
            codes = sorted(running.process.wait(120) for running in both)
            is_right = codes == [0, 8] or extra and codes == [0, 0]
            expect(is_right, f"exit codes {codes}: {[running.text for running in both]}")
            compare(cluster, source)
        # What a killed import leaves behind.
        do(target, "FLUSHALL; FUNCTION FLUSH; SET kvcli:import:unfinished 1")
    Import(cluster, source.dump).ends(8, "was interrupted")
    imports(cluster, source, source.dump)
    say("of two imports at once, one stops, and the data is that of one")


def compressed(cluster, source):
    source.call("SET", "noise", random.Random(2).randbytes(100_000) + b"kvd" * 100_000)
    do(source, "CONFIG SET rdbcompression no; SAVE")
    data, file = source.dump.read_bytes(), cluster.folder / "backup"
    fixed = zlib.compressobj(wbits=31, strategy=zlib.Z_FIXED)
    # Members with stored, fixed and dynamic blocks, the last one with a file name.
    file.write_bytes(
        gzip.compress(data[:70000], 0) + fixed.compress(data[70000:90000]) + fixed.flush()
    )
    with gzip.open(file, "ab") as member:
        member.write(data[90000:])
    forms = {"gzip": file.read_bytes()}
    for program in COMPRESSORS:
        forms[program] = subprocess.check_output([program, "-c"], input=data)
    for program, packed in forms.items():
        file.write_bytes(packed)
        imports(cluster, source, file)
        file.write_bytes(packed[:-20])
        refuses(cluster, file, "at byte" if program == "gzip" else f"{program} failed")
    refuses(cluster, file, "Install lz4", PATH=cluster.folder)
    file.write_bytes(forms["gzip"][:1000] + b"kvd" + forms["gzip"][1003:])
    refuses(cluster, file, "gzip checksum")
    with tarfile.open(file, "w:gz") as archive:
        archive.add(source.dump, "dump.rdb")
    refuses(cluster, file, "Extract it")
    say(f"files compressed with {', '.join(forms)} are read, and damaged ones are refused")


def piped(cluster, source):
    for path, producer in (
        ("-", ["redis-cli", "-p", str(source.port), "--rdb", "-"]),
        ("-", ["xz", "-0", "-c", source.dump]),
        ("/dev/stdin", ["cat", source.dump]),
    ):
        with subprocess.Popen(producer, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as pipe:
            imports(cluster, source, path, stdin=pipe.stdout)
    refuses(cluster, "-", "it is empty")
    say("standard input and pipes are read")


def other_types(cluster, source):
    do(source, "ARSET sparse 0 text 1 2.5 7; VADD vectors VALUES 2 1 1 e; SAVE; DEL sparse vectors")
    running = refuses(cluster, source.dump, '"sparse" in database 0: its type is array')
    running.says('"vectors" in database 0: its type is the module type vectorset')
    imports(cluster, source, source.dump, "--skip-unsupported", says="items skipped")
    say("an array and a module's value are named, and can be skipped")


def old_encodings(cluster):
    """Builds a file of RDB version 4, without a checksum. Redis 8.8 says what the file holds."""

    def string(data):
        return bytes([len(data)]) + data

    def ziplist(*items):
        entries, previous = b"", b""
        for item in items:
            previous = bytes([len(previous)]) + item
            entries += previous
        size = 11 + len(entries)
        header = struct.pack("<IIH", size, size - 1 - len(previous), len(items))
        return string(header + entries + b"\xff")

    numbers = [b"\xf4", b"\xfe\x80", b"\xc0\x00\x80", b"\xf0\x01\x00\x80", b"\xd0\x01\x00\x00\x80"]
    values = {
        1: b"\x02" + string(b"a") + b"\xc0\x07",
        3: b"\x02" + string(b"a") + string(b"1.5") + string(b"b") + b"\xfe",
        9: string(b"\x02\x01z\x01\x02v..\x01a\x01\x00w\xff"),
        10: ziplist(string(b"a"), *numbers, b"\xe0" + struct.pack("<q", -(1 << 60))),
        12: ziplist(string(b"a"), b"\xf2", string(b"b"), string(b"2.5")),
        13: ziplist(string(b"z"), b"\xf2", string(b"a"), string(b"b")),
        14: b"\x02" + ziplist(string(b"a")) + ziplist(*numbers),
    }
    keys = b"".join(bytes([code]) + string(b"k%d" % code) + value for code, value in values.items())
    expiry = b"\xfd" + struct.pack("<i", (1 << 31) - 1)
    source = Server("redis", cluster.folder)
    source.dump.write_bytes(b"REDIS0004\xfe\x01" + expiry + keys + b"\xff")
    with source:
        expect(imports(cluster, source, source.dump) == len(values), "Redis has lost keys")
    say("zipmaps, ziplists and the other old encodings are read as Redis reads them")


def is_rewritten(source):
    info = source.call("INFO", "persistence")
    return b"aof_rewrite_in_progress:0" in info and b"aof_rewrite_scheduled:0" in info


def aof(cluster, kind, preamble):
    settings = f"--appendonly yes --appendfsync no --aof-timestamp-enabled yes --aof-use-rdb-preamble {preamble}"
    with Server(kind, cluster.folder, *settings.split()) as source:
        folder = source.folder / "appendonlydir"
        do(source, "SET flushed 1; FLUSHALL")
        fill(source, "base", 3)
        if preamble == "no":
            # Redis itself loses deleted pending entries when it loads such a base.
            do(
                source,
                "DEL base:stream base:drained; XADD base:s 1-1 a 1; XGROUP CREATE base:s g 0",
            )
        do(source, "BGREWRITEAOF")
        wait_until("the rewrite ends", lambda: is_rewritten(source), 60)
        write_everything(source, "aof")
        # The import's marker key must survive these commands.
        do(source, "SWAPDB 0 9; FLUSHDB; SWAPDB 0 9")
        # These TTLs have passed when the AOF is replayed, and only two of them were extended.
        do(
            source,
            """MULTI; SET extended v PX 200; HSETEX session PX 200 FIELDS 2 a 1 b 2; EXEC;
            EXPIRE extended 3600; HPERSIST session FIELDS 1 a; SET gone v PX 200""",
        )
        wait_until("the key expires", lambda: not source.call("EXISTS", "gone"), 10)
        count = imports(cluster, source, source.folder)

        copy = shutil.copytree(folder, source.folder / "copy")
        (base,), (tail,) = copy.glob("*.base.*"), copy.glob("*.incr.aof")
        whole, single = tail.read_bytes(), source.folder / "appendonly.aof"
        single.write_bytes(gzip.compress(base.read_bytes() + whole))
        imports(cluster, source, single)
        tail.write_bytes(
            whole + wire.encode("MULTI") + wire.encode("SET", "lost", 1) + b"*1\r\n$4\r\nEX"
        )
        imports(cluster, source, copy, says=f"the write that starts at byte {len(whole)}")
        tail.write_bytes(whole + b"\0\0" + wire.encode("SET", "lost", 1))
        refuses(cluster, copy, f"{tail.name} at byte {len(whole)}")
        tail.write_bytes(whole)
        base.write_bytes(base.read_bytes()[:-3])
        refuses(cluster, next(copy.glob("*.manifest")), f"{base.name} at byte")
        base.unlink()
        refuses(cluster, copy, "which is missing")
    say(
        f"{kind}, AOF with RDB preamble {preamble}: {count} keys are equal, also with a truncated tail"
    )


def body(options):
    with any_cluster(1) as cluster:
        cluster.start(60)
        old_encodings(cluster)
        for kind in ("system", "valkey", "redis"):
            with Server(kind, cluster.folder) as source:
                rdb_file(cluster, source, options)
                if kind == "redis":
                    twice(cluster, source)
                    do(source, "SELECT 15; FLUSHDB; SELECT 0")
                    compressed(cluster, source)
                    piped(cluster, source)
                    other_types(cluster, source)
        for kind in ("redis", "valkey"):
            for preamble in ("yes", "no"):
                aof(cluster, kind, preamble)


def options(parser):
    parser.add_argument("--short", action="store_true", help="little data, and few damaged files")


run(__doc__.splitlines()[0], body, options)
