# SPDX-License-Identifier: Apache-2.0
"""The shell commands of docs/start work as written, without any of the project's variables.

They run in network and mount namespaces of their own, which have the addresses and host names of
the pages. A command that this test does not know must succeed too.
"""

# [test]
# topic = "documentation"
# tier = "nightly"
# needs = ["binaries", "root"]
# seconds = 20
# cores = 0.5
# no_sharded_setting = "it runs the manual's commands as they are written"
#
# [variant.builds]
# summary = "The build commands of docs/start work in a fresh clone."
# tier = "release"
# needs = ["root"]
# seconds = 700
# timeout = 3600
# cores = 2
# arguments.release = "--builds"

import os
import subprocess
import sys
import tempfile
import urllib.request
from contextlib import ExitStack
from pathlib import Path

import _harness  # noqa: F401
import environment
import manual
from cluster import binary, expect
from script import run

environment.require_tools("redis-cli", "redis-server", "curl", "openssl", "ip", "unshare")

#: packaging/packages.py builds the packages, and installs them in a Debian system of its own.
INSTALLING = ("packaging/release", "sudo ", "kvd --version")
OUTPUTS = {"get greeting": "hello", "/v1/kv/greeting": "hello", "endpoint status": "leader"}
OWN_STATE_FOLDER = ["unshare", "--mount", "sh", "-c", 'mount -t tmpfs none /var/lib && exec "$@"']
OLD_SERVER = (
    "redis-server --bind 10.0.0.9 --protected-mode no --save '' --dbfilename old.rdb"
    " --user ann on '>secret' '~*' '&*' +@all"
)


def isolate(folder):
    hosts = folder / "hosts"
    hosts.write_text("127.0.0.1 localhost\n10.0.0.9 old-host\n")
    setup = [f"mount --bind {hosts} /etc/hosts", "ip link set lo up"]
    for command in setup + [f"ip address add 10.0.0.{host}/32 dev lo" for host in (1, 2, 3, 9)]:
        subprocess.run(command.split(), check=True)


def start_machines(reader, command, servers):
    """Starts the command for 10.0.0.1 three times, changed as the page says."""
    terminals = []
    for number in (1, 2, 3):
        own = command.replace("--id 1", f"--id {number}")
        own = own.replace("-address 10.0.0.1:", f"-address 10.0.0.{number}:")
        terminals.append(reader.start(own, prefix=[*OWN_STATE_FOLDER, "sh"]))
        servers.callback(terminals[-1].kill)
    for terminal in terminals:
        terminal.wait("kvd ready", 30)


def first_cluster(reader):
    with ExitStack() as servers:
        for command in manual.commands(manual.page("docs/start/first-cluster.md")):
            # Here the page tells the reader to stop the cluster.
            if command.startswith("kvd ") or "snapshot restore" in command:
                servers.close()
            if command.startswith("kvd local-cluster"):
                servers.enter_context(reader.serving(command))
                if "restored" in command:
                    reader.run("kvcli get greeting", "hello")
            elif command.startswith("kvd "):
                start_machines(reader, command, servers)
            else:
                reader.run(command, next((o for w, o in OUTPUTS.items() if w in command), ""))


def moving(reader):
    """Imports from a file and from a server, each into an empty cluster, and exports again."""
    with reader.serving(OLD_SERVER, "Ready to accept"):
        reader.run("redis-cli -h old-host set moved yes && redis-cli -h old-host save")
        reader.run("cp old.rdb dump.rdb")
        second = "--client-port 7000 --peer-port 7100 --http-port 7200"
        with (
            reader.serving("kvd local-cluster --data-dir from-file"),
            reader.serving(f"kvd local-cluster --data-dir from-server {second}"),
        ):
            for command in manual.commands(manual.page("docs/start/moving-from-redis.md")):
                if "redis://" in command:
                    with reader.serving(command, "Following Redis"):
                        reader.run("redis-cli -h old-host set followed yes")
                else:
                    reader.run(command)
            reader.run("redis-cli -p 7000 get followed", "yes")
            for port in (6379, 7000):
                reader.run(f"redis-cli -p {port} get moved", "yes")
            reader.run("rm dump.rdb")
            for command in manual.commands(manual.page("docs/start/moving-to-redis.md")):
                reader.run(command)
            reader.run("redis-check-rdb dump.rdb", "1 keys read")


def builds(folder):
    reader = manual.Reader(manual.publish(folder / "swift-raft"))
    commands = manual.commands(manual.page("docs/start/install.md"))
    building = [command for command in commands if not command.startswith(INSTALLING)]
    reader.run(" && ".join([*building, "kvd --version", "kvcli --version"]))
    reader.run("swift build --target RaftSimulation")
    for command in manual.commands(manual.page("docs/start/library.md")):
        with reader.serving(command, "Serving HTTP"):
            text = urllib.request.urlopen("http://localhost:8000/documentation/raft").read()
            expect(b"<html" in text, f"the API reference is not served: {text[:200]}")


def body(options):
    known = {"install", "library", "first-cluster", "moving-from-redis", "moving-to-redis"}
    for path in (environment.REPOSITORY / "docs/start").glob("*.md"):
        expect(path.stem in known or not manual.commands(path.read_text()), f"nothing runs {path}")
    with tempfile.TemporaryDirectory(prefix="kvd-start-") as name:
        isolate(Path(name))
        if options.builds:
            return builds(Path(name))
        reader = manual.Reader(Path(name), Path(binary("kvd")).parent)
        first_cluster(reader)
        moving(reader)


def options(parser):
    parser.add_argument("--builds", action="store_true", help="run the commands that build")


if __name__ == "__main__":
    if os.environ.get("KVD_TESTS_ISOLATED") != str(os.getpid()):
        os.environ["KVD_TESTS_ISOLATED"] = str(os.getpid())
        os.execvp("unshare", ["unshare", "--net", "--mount", sys.executable, *sys.argv])
    run(__doc__, body, options, limit=3600)
