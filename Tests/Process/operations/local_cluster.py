# SPDX-License-Identifier: Apache-2.0
"""`kvd local-cluster` follows the stored cluster, whatever `--groups` says."""

# [test]
# topic = "operations"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 5
# no_sharded_setting = "every run starts both a sharded and an unsharded cluster"

import socket
import subprocess
import tempfile
from contextlib import ExitStack, contextmanager
from pathlib import Path

import _harness  # noqa: F401
import wire
from cluster import binary, clean_environment, expect, free_ports, wait_until
from script import run, say
from sharded import TIMEOUT

#: The default proxy port is this far above the client port.
PROXY_OFFSET = 100


def free_client_port():
    """A port that is free, as are the proxy, peer and HTTP ports that follow from it."""
    while True:
        [port] = free_ports(1)
        try:
            with ExitStack() as stack:
                for offset in (0, 1, 2, PROXY_OFFSET):
                    stack.enter_context(socket.create_server(("127.0.0.1", port + offset)))
            return port
        except OSError:
            continue


@contextmanager
def local_cluster(data, port, *flags):
    """Runs a cluster of one node, and yields what the command has printed."""
    output = data.with_suffix(".out")
    command = [binary("kvd"), "local-cluster", "--nodes", 1, "--data-dir", data, *flags]
    command += ["--client-port", port, "--peer-port", port + 1, "--http-port", port + 2]
    with output.open("wb") as file:
        process = subprocess.Popen(
            list(map(str, command)), stdout=file, stderr=file, env=clean_environment()
        )

    def has_started():
        expect(process.poll() is None, f"local-cluster has ended: {output.read_text()}")
        return "Ctrl-C" in output.read_text()

    try:
        wait_until("the table of nodes", has_started, TIMEOUT)
        yield output.read_text()
    finally:
        process.terminate()
        process.wait(TIMEOUT)


def call_proxy(port, *words):
    """Waits until the groups serve."""
    replies = []

    def is_answered():
        try:
            with wire.Wire(port + PROXY_OFFSET) as connection:
                replies.append(connection.call(*words))
        except (wire.ReplyError, wire.Disconnected):
            return False
        return True

    wait_until(f"a reply to {words}", is_answered, TIMEOUT)
    return replies[0]


def keeps_the_proxy_port(folder, port):
    data = folder / "sharded"
    with local_cluster(data, port, "--groups", 2) as text:
        expect("ignoring" not in text, text)
        call_proxy(port, "SET", "kept", "yes")
        backup = [binary("kvcli"), "--endpoints", f"127.0.0.1:{port}", "snapshot"]
        subprocess.run([*backup, "save", folder / "backup.kvd"], check=True)
    restore = [binary("kvcli"), "snapshot", "restore", folder / "backup.kvd"]
    subprocess.run([*restore, "--data-dir", folder / "restored/node-1"], check=True)
    for stored in (data, folder / "restored"):
        with local_cluster(stored, port) as text:
            expect("redis-cli -c" in text and f"-p {port + PROXY_OFFSET}" in text, text)
            expect(call_proxy(port, "GET", "kept") == b"yes", "the key is gone")
    say("a restarted and a restored sharded cluster open the proxy port without --groups")


def warns_of_ignored_groups(folder, port):
    data = folder / "unsharded"
    with local_cluster(data, port) as text:
        expect("ignoring" not in text, text)
    with local_cluster(data, port, "--groups", 2) as text:
        expect("ignoring --groups" in text and "redis-cli -c" not in text, text)
    say("an unsharded cluster says that it ignores --groups")


def body(_):
    with tempfile.TemporaryDirectory(prefix="kvd-local-") as folder:
        keeps_the_proxy_port(Path(folder), free_client_port())
        warns_of_ignored_groups(Path(folder), free_client_port())


if __name__ == "__main__":
    run(__doc__, body)
