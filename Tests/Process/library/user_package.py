# SPDX-License-Identifier: Apache-2.0
"""The articles' service on GRDB, swift-log, swift-metrics and ServiceLifecycle builds and runs.

The test extracts the code into a package outside the checkout, and adds the files in user_package.
"""

# [test]
# topic = "library"
# tier = "release"
# needs = ["fixed-ports"]
# seconds = 300
# cores = 2

import contextlib
import re
import shutil
import subprocess
import tempfile
from pathlib import Path

import _harness  # noqa: F401
import environment
import manual
from cluster import expect, require_free, wait_until
from debian_root import call
from script import run, say
from sharded import expect_equal

ARTICLE = "Sources/Raft/Raft.docc/UsingGRDB.md"
ARTICLES = (ARTICLE, "Sources/Raft/Raft.docc/LogsAndMetrics.md")
PORTS = (7801, 7802, 7803, 7811, 7812, 7813)
MORE_TARGETS = """
package.dependencies += [
    .package(url: "https://github.com/apple/swift-nio", from: "2.101.2"),
    .package(url: "https://github.com/apple/swift-system", from: "1.8.1"),
]
package.targets += [
    .target(name: "Names", dependencies: [
        .product(name: "RaftTransport", package: "swift-raft"),
        .product(name: "GRDB", package: "GRDB.swift"),
        .product(name: "NIOCore", package: "swift-nio"),
        .product(name: "SystemPackage", package: "swift-system"),
    ]),
    .executableTarget(name: "checks", dependencies: [
        "StockAPI",
        .product(name: "RaftSimulation", package: "swift-raft"),
        .product(name: "GRDB", package: "GRDB.swift"),
    ]),
]
"""


def replace_once(text, old, new):
    expect_equal(text.count(old), 1, f"the occurrences of {old!r}")
    return text.replace(old, new)


def article_files():
    """The files of the articles' package by path. No other article may have any."""
    files = {}
    for path in (environment.REPOSITORY / ARTICLE).parent.glob("*.md"):
        for block in filter(manual.needs_packages, manual.blocks(path.read_text(), "swift")):
            name = str(path.relative_to(environment.REPOSITORY))
            expect(name in ARTICLES, f"no test builds some code of {name}")
            first = block.partition("\n")[0].removeprefix("// ")
            files[first if first.startswith("Sources/") else "Package.swift"] = block
    return files


def write_package(folder):
    files = article_files()
    lines = files["Sources/stockd/RaftService.swift"].count("\n")
    expect(lines < 30, f"logs, metrics and the life cycle take {lines} lines")
    library = f'name: "swift-raft", path: "{environment.REPOSITORY}"'
    manifest = replace_once(files["Package.swift"], 'path: "../swift-raft"', library)
    files["Package.swift"] = manifest + MORE_TARGETS
    files["Sources/stockd/main.swift"] = replace_once(
        files["Sources/stockd/main.swift"],
        "// Bootstrap your backends for logs and metrics here.",
        "PrintedMetrics.bootstrap()",
    )
    for name in ("GRDBStateMachine.swift", "Stock.swift"):
        files[f"Sources/checks/{name}"] = files[f"Sources/stockd/{name}"]
    added = {"Names": "Names", "stockd": "PrintedMetrics", "checks": "AdapterChecks"}
    for target, name in added.items():
        source = Path(__file__).with_suffix("") / f"{name}.swift"
        files[f"Sources/{target}/{source.name}"] = source.read_text()
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    say(f"logs, metrics and the life cycle take {lines} lines")


def build(folder):
    """Builds the package, and returns the folder of its programs."""
    done = subprocess.run(
        ["swift", "build"], check=False, cwd=folder, capture_output=True, text=True
    )
    output = done.stdout + done.stderr
    expect(done.returncode == 0, f"the package does not build:\n{output[-6000:]}")
    warnings = re.findall(rf"^{re.escape(str(folder))}/Sources/.*warning:.*", output, re.MULTILINE)
    expect(not warnings, "\n".join(warnings))
    return folder / ".build/debug"


def check_client_links_no_database(programs):
    for name, has_database in (("stockd", True), ("stock", False)):
        symbols = call("nm", programs / name)
        for symbol in ("sqlite3_", "$s4GRDB", "$s6stockd5Stock"):
            expect_equal(symbol in symbols, has_database, f"whether {name} has {symbol}")
    say("the client links neither the database nor the state machine")


def check_plan_is_discarded(folder):
    """The manual's command undoes the plan that SwiftPM caches when a product is named."""

    def plans_kvd():
        plan = (folder / ".build/debug.yaml").read_text()
        return "<kvd-" in re.search(r'^  "main": .*', plan, re.MULTILINE)[0]

    call("touch", "Package.swift", cwd=folder)
    call("swift", "build", "--product", "stock", cwd=folder)
    # Unlike a plain build, this uses the cached plan without building all of it.
    call("swift", "build", "--target", "StockAPI", cwd=folder)
    say(f"after --product, the cached plan {'has' if plans_kvd() else 'does not have'} kvd")
    advice = re.search(r"discard the plan, run\s`(.*?)`", manual.page("docs/start/library.md"))
    expect(advice, "the manual does not say how to discard the plan")
    call(*advice[1].split(), cwd=folder)
    call("swift", "build", "--target", "StockAPI", cwd=folder)
    expect(not plans_kvd(), "the plan still has kvd")


class Member:
    def __init__(self, programs, folder, number):
        self.words, self.folder = [programs / "stockd", str(number)], folder
        self.data, self.log = folder / f"stock-{number}", folder / f"{number}.log"
        self.start()

    def start(self):
        with open(self.log, "w") as log:
            self.process = subprocess.Popen(self.words, cwd=self.folder, stdout=log, stderr=log)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def logged(self, pattern):
        text = self.log.read_text()
        expect(self.process.poll() is None, f"{self.log.name} ends with: {text[-3000:]}")
        return re.findall(pattern, text, re.MULTILINE)

    def await_log(self, pattern):
        wait_until(f"{pattern} in {self.log.name}", lambda: self.logged(pattern), 60, 0.1)

    def leads(self):
        return self.logged(r"^metric gauge raft_is_leader (.*)")[-1:] == ["1.0"]

    def has_rows(self, rows):
        """Reads the member's own database. The loan of bolts may end at any time."""
        sql = "SELECT * FROM stock WHERE item != 'bolts' ORDER BY item"
        return call("sqlite3", "-readonly", self.data / "machine/main.db", sql).split() == rows


def check_service(programs, members):
    def stock(*words):
        return call(programs / "stock", *words, timeout=60).splitlines()

    for member in members:
        member.await_log(r" info stockd.*ready to serve")
    commands = [line.partition("#")[0].split() for line in manual.commands(manual.page(ARTICLE))]
    printed = [stock(*words[1:]) for words in commands]
    expect_equal(printed, [["done", "10"], ["done", "6"], ["6"]], "the article's commands")
    expect_equal(stock("nuts", "5"), ["done", "5"], "a write")
    refusal, level = stock("nuts", "6", "1")
    expect("CHECK" in refusal and level == "5", f"a loan of too many gave {refusal}, {level}")

    leader = wait_until("a leader", lambda: next(filter(Member.leads, members), None), 60, 0.1)
    leader.await_log(r" info stockd.* term=\d+.*became leader")
    leader.await_log(r"^metric timer raft_log_write_duration_seconds [1-9]")
    leader.await_log(r"^metric counter raft_damage_found_total 0")
    say("commands and queries work, and log lines, gauges, counters and timers arrive")

    expect_equal(stock("nuts", "2", "3")[0], "done", "a loan")
    leader.kill()
    expect_equal(stock("screws", "7"), ["done", "7"], "a write after the leader's kill")
    wait_until("the timer ends the loan", lambda: stock("nuts") == ["5"], 60, 0.5)
    leader.start()
    leader.await_log("ready to serve")
    rows = ["nuts|5", "screws|7"]
    wait_until("the rows", lambda: all(member.has_rows(rows) for member in members), 60, 0.5)
    say("after the kill of the leader and its restart, each member has every write once")


def check_shutdown(members):
    for member in members:
        member.process.terminate()
    for member in members:
        expect_equal(member.process.wait(60), 0, "the exit code after SIGTERM")
    say("SIGTERM stops the members cleanly")


def check_node_error_ends_service(member):
    """The group throws the node's error, which says what to do."""
    old = member.data.rename(member.data.with_name("old"))
    shutil.copytree(old / "machine", member.data / "machine")
    member.start()
    expect_equal(member.process.wait(60), 1, "the exit code of a member without its log")
    text = member.log.read_text()
    expect(re.search(" critical stockd.*machine", text), f"the node's error is missing: {text}")
    say("a member without its log ends with the node's error")


def body(options):
    environment.require_packages(["libsqlite3-dev", "sqlite3", "binutils"])
    with tempfile.TemporaryDirectory(prefix="raft-user-") as name, contextlib.ExitStack() as end:
        package = options.package.resolve() if options.package else Path(name, "stock")
        write_package(package)
        programs = build(package)
        check_client_links_no_database(programs)
        expect_equal(call(programs / "checks", timeout=300), "passed\n", "the adapter's checks")
        require_free(PORTS)
        members = []
        for number in (1, 2, 3):
            members.append(Member(programs, Path(name), number))
            end.callback(members[-1].kill)
        check_service(programs, members)
        check_shutdown(members)
        check_node_error_ends_service(members[0])
        check_plan_is_discarded(package)


def options(parser):
    parser.add_argument("--package", type=Path, help="build in this folder, and keep it")


if __name__ == "__main__":
    run(__doc__, body, options, limit=1800)
