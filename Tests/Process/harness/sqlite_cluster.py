# SPDX-License-Identifier: Apache-2.0
"""Runs Examples/ReplicatedSQLite as three processes, with a client that inserts rows."""

import contextlib
import os
import shutil
import sqlite3
import subprocess
import threading
from pathlib import Path

import environment
from cluster import compile_with_library, expect, free_ports, wait_until
from sharded import expect_equal

EXAMPLE = environment.REPOSITORY / "Examples/ReplicatedSQLite"
ADAPTER = EXAMPLE / "Sources/rsqlite/Database.swift"


def build(program, *sources):
    """Compiles the example, or other sources that use SQLite as it does."""
    environment.require_packages(["libsqlite3-dev"])
    flags = ["-O", "-wmo", "-warnings-as-errors", "-I", EXAMPLE / "Sources/CSQLite"]
    compile_with_library(program, *(sources or ADAPTER.parent.glob("*.swift")), flags=flags)
    return program


class Member:
    def __init__(self, cluster, number, data):
        self.cluster, self.id, self.data, self.mode = cluster, number, data, "member"
        self.log = cluster.program.with_name(f"{number}.log")
        self.start()

    def start(self):
        words = [self.cluster.program, self.mode, self.data, str(self.id)]
        with open(self.log, "w") as log:
            self.process = subprocess.Popen(words, stderr=log, env=self.cluster.env)

    def has_logged(self, text):
        expect(self.process.poll() is None, f"member {self.id} ended: {self.log.read_text()}")
        return text in self.log.read_text()

    def await_ready(self):
        wait_until(f"member {self.id} is ready", lambda: self.has_logged("ready to serve"), 120)

    def kill(self):
        self.has_logged("")
        self.process.kill()
        self.process.wait()

    def replace(self):
        self.kill()
        shutil.rmtree(self.data)
        self.mode = "join"
        self.start()
        self.await_ready()
        expect(self.has_logged("installed a snapshot"), "the new member got no snapshot")

    def snapshots(self):
        return list(self.data.glob("snapshots/*.state"))

    def statistic(self, file, name):
        words = Path(f"/proc/{self.process.pid}/{file}").read_text().split()
        return int(words[words.index(f"{name}:") + 1])


class Cluster(contextlib.AbstractContextManager):
    def __init__(self, program, directories, ports=None, query_seconds=30):
        self.program, self.acknowledged, self.sent = program, [], 0
        self.env = os.environ | {
            "RSQLITE_PORTS": ",".join(map(str, ports or free_ports(6))),
            "RSQLITE_QUERY_SECONDS": str(query_seconds),
        }
        self.members = [Member(self, n, data) for n, data in enumerate(directories, 1)]

    def __enter__(self):
        self.call("execute", "CREATE TABLE IF NOT EXISTS rows (name, padding)")
        return self

    def __exit__(self, *_):
        for member in self.members:
            member.process.kill()
            member.process.wait()

    def connect_only_to(self, member):
        """Gives later clients no other address. Members must not be started afterwards."""
        ports = self.env["RSQLITE_PORTS"].split(",")
        self.env["RSQLITE_PORTS"] = ",".join(ports[:3] + 3 * [ports[2 + member.id]])

    def call(self, *words):
        return subprocess.check_output([self.program, *words], env=self.env, text=True, timeout=60)

    @contextlib.contextmanager
    def inserting(self, value, padding_bytes):
        """Inserts rows meanwhile. `value` is an SQL expression of the padding, ?2."""
        sql = f"INSERT INTO rows VALUES (?1, {value}) RETURNING rowid, name"
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
        client = subprocess.Popen([self.program, "load", sql], env=self.env, **pipes)
        done = threading.Event()

        def feed():
            with contextlib.suppress(BrokenPipeError), client.stdin:
                while not done.is_set():
                    self.sent += 1
                    client.stdin.write(f"{self.sent}\t{'x' * padding_bytes}\n")

        def collect():
            for line in client.stdout:
                self.acknowledged.append(line.strip())

        threads = [threading.Thread(target=work) for work in (feed, collect)]
        for thread in threads:
            thread.start()
        try:
            yield
            done.set()
            expect_equal(client.wait(90), 0, "the client's exit code")
        finally:
            client.kill()
            for thread in threads:
                thread.join()

    def await_rows(self, count, timeout=60):
        goal = len(self.acknowledged) + count
        wait_until("rows are acknowledged", lambda: len(self.acknowledged) >= goal, timeout)

    def check_rows(self):
        """Every member's file has each row once, with the rowid of its reply."""
        expect_equal(len(self.acknowledged), self.sent, "the number of replies")
        for member in self.members:
            # A member that becomes ready has applied all that was committed before its start.
            member.kill()
            member.start()
            member.await_ready()
        for member in self.members:
            member.kill()
            with contextlib.closing(sqlite3.connect(member.data / "machine/main.db")) as database:
                found = [r for (r,) in database.execute("SELECT rowid || '|' || name FROM rows")]
                expect_equal(database.execute("PRAGMA quick_check").fetchone(), ("ok",), "check")
            wrong = sorted(set(found) ^ set(self.acknowledged))
            expect(not wrong and len(found) == self.sent, f"member {member.id}: {wrong[:10]}")
