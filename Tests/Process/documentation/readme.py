# SPDX-License-Identifier: Apache-2.0
"""The Swift examples work as they are written, and a local cluster's life ends as it should.

Its first example is a program, the other Swift code stands in one, line by line. So is the code of every article of the
library's documentation, which is compiled as it stands there.
SIGTERM or kill -9 of `kvd local-cluster` ends all members, and a member that cannot start is reported.
"""

# [test]
# topic = "documentation"
# tier = "nightly"
# needs = ["binaries", "fixed-ports"]
# seconds = 45
# no_sharded_setting = "it runs the examples as they are written"

import os
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import time
from pathlib import Path

import _harness  # noqa: F401
import environment
import manual
import wire
from cluster import (
    Failure, binary, clean_environment, compile_with_library, expect, free_ports, require_free,
    wait_until)
from script import run, say

environment.require_tools("openssl")

PORTS = (6379, 6380, 6381, 7379, 7380, 7381, 8080, 8081, 8082)


def check_examples(folder):
    """The Swift code of the README and the manual is that of two programs, which run: three members, and a simulation."""
    def lines(text):
        return [line.strip() for line in text.splitlines() if line.strip()]
    program = lines((environment.REPOSITORY / "Examples/Readme/Readme.swift").read_text())
    # swift_client.py runs these.
    program += lines((environment.REPOSITORY / "Tests/KVClientChecks/Manual.swift").read_text())
    pages = [environment.REPOSITORY / "README.md", *(environment.REPOSITORY / "docs").rglob("*.md")]
    blocks = re.findall(r"```swift\n(.*?)```", "".join(page.read_text() for page in pages), re.DOTALL)
    # dependent_package.py builds the manifest.
    blocks = [block for block in blocks if not block.startswith("// swift-tools-version")]
    expect(len(blocks) >= 3, f"the README and the manual have {len(blocks)} blocks of Swift, not 3 or more")
    start = (environment.REPOSITORY / "Examples/Start/main.swift").read_text()
    expect(start.endswith("\n\n" + blocks[0]), "Examples/Start is not the README's first example")
    for line in lines("".join(blocks[1:])):
        expect(line in program, f"Examples/Readme lacks a line of the manual: {line}")
    run_example("readme-examples", folder, r"seed=7 .*trace_hash")


def check_platforms():
    """Every example of a manifest has the deployment target of the package. Otherwise it does not build on macOS."""
    root = environment.REPOSITORY
    line = re.search(r"platforms: \[\.macOS.*", (root / "Package.swift").read_text())[0]
    for pattern in ("README.md", "docs/**/*.md", "Sources/**/*.md", "Examples/*/Package.swift"):
        for path in root.glob(pattern):
            text = path.read_text()
            expect(text.count("= Package(") == text.count(line), f"a manifest in {path} lacks {line}")


def setup_scripts(article):
    """The shell blocks that create an article's secrets and certificates. They build on those of Security.md."""
    blocks = re.findall(r"^```sh\n(.*?)^```", article.read_text(), re.DOTALL | re.MULTILINE)
    scripts = [block for block in blocks if "openssl " in block or ".secret" in block]
    security = article.with_name("Security.md")
    return setup_scripts(security) + scripts if scripts and article != security else scripts


def check_articles(folder):
    """The code of an article, put together, is a program that prints what its comments say."""
    for article in sorted((environment.REPOSITORY / "Sources/Raft/Raft.docc").glob("*.md")):
        # What an article presumes stands in a comment that readers do not see.
        blocks = re.findall(
            r"^(?:```|<!-- )swift\n(.*?)^(?:```|-->)", article.read_text(), re.DOTALL | re.MULTILINE)
        # user_package.py builds the code that needs other packages.
        blocks = [block for block in blocks if not manual.needs_packages(block)]
        home = folder / article.stem
        home.mkdir()
        if blocks and blocks[0].startswith("// swift-tools-version"):
            check_manifest(home, blocks.pop(0))
        if not blocks:
            continue
        for script in setup_scripts(article):
            subprocess.run(["sh", "-ec", script], cwd=home, capture_output=True, check=True, timeout=60)
        source, program = home / "main.swift", home / article.stem
        source.write_text("\n".join(blocks))
        compile_with_library(program, source, environment.REPOSITORY / "Tests/Articles/Group.swift")
        ended = subprocess.run([program], cwd=home, env=clean_environment(), timeout=120,
                               stdin=subprocess.DEVNULL, capture_output=True, text=True)
        said = re.findall(r"\bprint\(.*\) *(?:\} *)?// (.*)", source.read_text())
        printed = ended.stdout.splitlines()
        expect(ended.returncode == 0 and printed == said,
               f"{article.name} says {said}, its code ended with {ended.returncode} and printed "
               f"{printed} {ended.stderr[:2000]}")
        say(f"{article.name}: its code runs, and prints {len(said)} lines as it says")


def check_manifest(home, text):
    """The manifest that readers copy is one, and names products that there are."""
    (home / "Sources/poll").mkdir(parents=True)
    (home / "Sources/poll/main.swift").touch()
    (home / "Package.swift").write_text(re.sub(
        r'url: "[^"]*", branch: "main"',
        f'name: "swift-raft", path: "{environment.REPOSITORY}"', text))
    resolved = subprocess.run(
        ["swift", "package", "--package-path", home, "show-dependencies"], text=True,
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    expect(resolved.returncode == 0, f"the manifest in the documentation: {resolved.stdout}")


def run_example(program, folder, output, *flags):
    ended = subprocess.run(
        [binary(program), *flags], cwd=folder, env=clean_environment(), timeout=60,
        stdin=subprocess.DEVNULL, capture_output=True, text=True)
    expect(ended.returncode == 0 and re.match(output, ended.stdout),
           f"the README's Swift code ended with {ended.returncode}: {ended.stdout}{ended.stderr}")
    say("the README's Swift code: " + ", ".join(ended.stdout.splitlines()))


def children(pid):
    """The processes below one, as pids."""
    found = []
    for task in Path(f"/proc/{pid}/task").glob("*/children"):
        for child in task.read_text().split():
            found += [int(child), *children(int(child))]
    return found


def running(pids):
    """Those that still run; a process that has ended and waits to be noticed does not."""
    alive = []
    for pid in pids:
        try:
            state = Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[0]
        except FileNotFoundError:
            continue
        if state != "Z":
            alive.append(pid)
    return alive


class LocalCluster:
    """`kvd local-cluster` on free ports, without a terminal."""

    def __init__(self, folder, name, client=None, peer=None):
        self.data = folder / name
        self.client = client or free_range()
        self.peer = peer or free_range()
        self.output = folder / f"{name}.out"
        self.errors = folder / f"{name}.err"
        with open(self.output, "wb") as out, open(self.errors, "wb") as err:
            self.process = subprocess.Popen(
                [binary("kvd"), "local-cluster", "--data-dir", self.data, "--client-port",
                 str(self.client), "--peer-port", str(self.peer)],
                stdin=subprocess.DEVNULL, stdout=out, stderr=err, env=clean_environment())

    def wait_table(self):
        def shown():
            expect(self.process.poll() is None, f"local-cluster: {self.errors.read_text()}")
            return "Ctrl-C" in self.output.read_text()
        wait_until("the table", shown, 20)

    def end(self):
        members = children(self.process.pid)
        self.process.kill()
        self.process.wait()
        wait_until("the members end with their parent", lambda: not running(members), 5)
        return members


def free_range(count=3):
    """The first of some free ports in a row."""
    while True:
        first = free_ports(1)[0]
        try:
            for port in range(first, first + count):
                with socket.socket() as probe:
                    probe.bind(("127.0.0.1", port))
            return first
        except OSError:
            continue


def check_client_example(folder):
    """The manual's KVClient example works against a local cluster on the default ports."""
    require_free(PORTS)
    cluster = LocalCluster(folder, "example", 6379, 7379)
    try:
        cluster.wait_table()
        with wire.Wire(6379) as connection:
            connection.call("SET", "greeting", "hello")
            connection.call("INCR", "visits")
        run_example("readme-examples", folder, r"visits=2 isMine=true hello=hello", "--client")
    finally:
        cluster.end()


def check_signals(folder):
    """SIGTERM and data kept; kill -9 of the parent; a member that dies is told of."""
    first = LocalCluster(folder, "signals")
    try:
        first.wait_table()
        with wire.Wire(first.client + 1) as connection:
            expect(connection.call("SET", "kept", "yes") == "OK", "SET")
        members = children(first.process.pid)
        first.process.send_signal(signal.SIGTERM)
        expect(first.process.wait(20) == 0, f"SIGTERM: exit code {first.process.returncode}")
        expect(not running(members), "members run on after SIGTERM")
    finally:
        first.end()
    second = LocalCluster(folder, "signals", first.client, first.peer)
    try:
        second.wait_table()
        with wire.Wire(second.client + 2) as connection:
            expect(connection.call("GET", "kept") == b"yes", "the data was not kept")
        one = children(second.process.pid)[0]
        os.kill(one, signal.SIGKILL)
        wait_until("a word about a dead member", lambda: second.errors.read_text(), 5)
        say(f"a member killed: {second.errors.read_text().splitlines()[0]}")
        expect(second.process.poll() is None, "local-cluster ended with one member")
    finally:
        members = second.end()
    expect(len(members) >= 2, f"{len(members)} members ran beside the parent when it was killed")
    say("SIGTERM ends all, exit 0, the data is kept; kill -9 of the parent ends its members")


def check_failing_child(folder):
    client = free_range()
    with socket.create_server(("127.0.0.1", client + 1)):
        cluster = LocalCluster(folder, "failing", client)
        try:
            members = children(cluster.process.pid)
            code = cluster.process.wait(20)
        except subprocess.TimeoutExpired:
            raise Failure("a member's port is taken and local-cluster runs on") from None
        finally:
            cluster.end()
    text = cluster.errors.read_text().strip()
    expect(code == 1, f"a member's port is taken: exit code {code}: {text}")
    expect("2" in text and str(client + 1) in text and len(text.splitlines()) == 1,
           f"a member's port is taken, and that is all it says: {text}")
    expect(not running(members), "the other members run on")
    say(f"a member that cannot start: exit 1, {text}")


def check_early_end(folder):
    """SIGTERM at any moment of a start ends a member: a stop that comes early is not forgotten."""
    for number in range(40):
        client, own, *others = free_ports(4)
        members = ",".join(f"{i}=127.0.0.1:{port}" for i, port in enumerate([own, *others], 1))
        process = subprocess.Popen(
            [binary("kvd"), "--id", "1", "--data-dir", folder / f"early-{number}",
             "--initial-cluster", members, "--client-address", f"127.0.0.1:{client}"],
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
            env=clean_environment())
        time.sleep(number * 0.0005)
        process.terminate()
        try:
            # Before the program handles the signal, the signal ends it.
            code = process.wait(5)
            expect(code in (0, -signal.SIGTERM), f"SIGTERM during the start: exit code {code}")
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
            raise Failure(f"SIGTERM {number * 0.5} ms after the start is forgotten") from None
    say("40 members end that are told to while they start")


def body(_):
    folder = Path(tempfile.mkdtemp(prefix="kvd-readme-"))
    try:
        check_platforms()
        check_examples(folder)
        check_articles(folder)
        check_signals(folder)
        check_early_end(folder)
        check_failing_child(folder)
        check_client_example(folder)
    finally:
        shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    run(__doc__, body, limit=1800)
