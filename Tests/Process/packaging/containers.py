# SPDX-License-Identifier: Apache-2.0
"""The Dockerfile's commands build an image that runs the Compose cluster and sees cgroup limits.

No container engine runs. Compose parses its file, the members run in namespaces as that file
describes, and a forwarder stands in for the published ports.
"""

# [test]
# topic = "packaging"
# tier = "release"
# needs = ["binaries", "root", "micromamba", "build-folder"]
# seconds = 200
# cores = 2

import json
import shutil
import signal
import socket
import tempfile
import threading
import urllib.request
from contextlib import ExitStack, suppress
from pathlib import Path

import _harness  # noqa: F401
import environment
import redis
from cluster import expect, wait_until
from conda_tools import tool
from debian_root import Process, call
from image import Image, binaries_option, cgroup_mounts
from namespaces import Network
from script import run, say


def publish(port, target):
    """Forwards connections from a loopback port until the script exits."""
    listener = socket.create_server(("127.0.0.1", port))

    def copy(source, sink):
        with suppress(OSError):
            while data := source.recv(65536):
                sink.sendall(data)
        with suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)

    def accept():
        while True:
            client, _ = listener.accept()
            try:
                server = socket.create_connection(target)
            except OSError:
                client.close()
                continue
            for ends in ((client, server), (server, client)):
                threading.Thread(target=copy, args=ends, daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()


class Compose:
    """The services that use the kvd image, and the services whose network they share."""

    def __init__(self, services, image, folder, network, stack):
        self.image, self.folder, self.stack = image, folder, stack
        self.services = {name: s for name, s in services.items() if "kvd" in s["image"]}
        self.processes = {}
        builders = [name for name, service in services.items() if "build" in service]
        expect(len(builders) == 1, f"{builders} all build the image")
        self.places = {}
        for name, service in self.services.items():
            owner = service.get("network_mode", name).removeprefix("service:")
            if owner not in self.places:
                self.places[owner] = network.places[len(self.places)]
                for port in services[owner]["ports"]:
                    expect(port["host_ip"] == "127.0.0.1", f"{port} is open to other machines")
                    publish(int(port["published"]), (f"10.0.0.{len(self.places)}", port["target"]))
            service["place"] = self.places[owner]

    def start(self, name):
        service = self.services[name]
        mounts = {volume["target"]: self.folder / volume["source"] for volume in service["volumes"]}
        for inside, outside in mounts.items():
            # Docker initializes a new volume from the image, owner included.
            if not outside.exists():
                call("cp", "-a", self.image.root / inside, outside)
        sandbox = self.image.sandbox(
            service["environment"], mounts=mounts, network=service["place"]
        )
        words = self.image.entrypoint + service["command"]
        process = Process(self.image.root, words, sandbox, self.folder / f"{name}.log")
        self.processes[name] = self.stack.enter_context(process)

    def wait_ready(self):
        for name, process in self.processes.items():
            wait_until(f"{name} ready", lambda p=process: p.has_logged("kvd ready"), 60)


def eventually(what, action):
    def attempt():
        with suppress(redis.RedisError, redis.exceptions.RedisClusterException):
            return action()

    return wait_until(what, attempt, 30, interval=0.1)


def check_compose(compose):
    for name in compose.services:
        compose.start(name)
    compose.wait_ready()
    seeds = [("127.0.0.1", port) for port in (6379, 6380, 6381)]
    sentinel = redis.sentinel.Sentinel(seeds, sentinel_kwargs={"retry": None}, socket_timeout=5)
    master, replica = sentinel.master_for("kvd"), sentinel.slave_for("kvd")
    eventually("a write through Sentinel", lambda: master.set("key", "one"))
    eventually("two replicas", lambda: len(sentinel.discover_slaves("kvd")) == 2)
    for host, port in sentinel.discover_slaves("kvd"):
        expect(redis.Redis(host, port).get("key") == b"one", f"no replica at {host}:{port}")
    expect(replica.get("key") == b"one", "a read through Sentinel misses the write")
    nodes = [redis.cluster.ClusterNode(*seed) for seed in seeds]
    cluster = redis.cluster.RedisCluster(startup_nodes=nodes, socket_timeout=5)
    expect(cluster.get("key") == b"one", "a read through Cluster discovery misses the write")
    with urllib.request.urlopen("http://127.0.0.1:8080/v1/cluster", timeout=5) as reply:
        for member in json.load(reply)["members"]:
            urllib.request.urlopen(f"http://{member['http']}/", timeout=5).close()

    leader = f"kvd-{seeds.index(sentinel.discover_master('kvd'))}"
    compose.processes[leader].kill()
    eventually("a write through Sentinel after failover", lambda: master.set("key", "two"))
    eventually("a write through Cluster after failover", lambda: cluster.set("key", "three"))
    say("Compose: Sentinel and Cluster clients on the host found the leader and its successor")

    shutil.rmtree(compose.folder / leader)
    compose.start(leader)
    compose.wait_ready()
    for seed in seeds:
        expect(redis.Redis(*seed).get("key") == b"three", f"{seed} lacks the last write")
    for process in compose.processes.values():
        process.stop()
    say("Compose: the member whose volume was deleted rejoined")


def check_limits(image, folder, place):
    """A single member, started without MEMBERS, warns at start and again on reload."""
    call("cp", "-a", image.root / "/data", folder / "single")
    (folder / "config").mkdir()
    config = folder / "config/kvd.conf"
    config.write_text("id = 1\ninitial-cluster = 1=127.0.0.1:7379\ninsecure = true\n")
    mounts = {"/data": folder / "single", "/config": folder / "config"}
    mounts |= cgroup_mounts(folder / "cgroup", memory=1 << 30, cpu=50_000)
    sandbox = image.sandbox({}, mounts=mounts, network=place)
    words = [*image.entrypoint, "--config", "/config/kvd.conf"]
    with Process(image.root, words, sandbox, folder / "single.log") as member:
        wait_until("the member is ready", lambda: member.has_logged("kvd ready"), 60)
        for text in ("limit=1024mi max_memory=unset suggested=320mi", "millicores=500"):
            expect(member.has_logged(text), f"no warning with {text}")
        config.write_text(config.read_text() + "max-memory = 900mi\n")
        member.process.send_signal(signal.SIGHUP)
        wait_until("a warning on reload", lambda: member.has_logged("max_memory=900mi"), 20)
        member.stop()
    say("kvd warned about its cgroup's memory and CPU limits")


def body(options):
    file = environment.REPOSITORY / "deploy/docker-compose.yml"
    model = json.loads(call(tool("docker-compose"), "-f", file, "config", "--format", "json"))
    with tempfile.TemporaryDirectory(prefix="kvd-containers-") as name, ExitStack() as stack:
        folder = Path(name)
        image = Image(folder / "image", options.binaries)
        network = stack.enter_context(Network(3))
        check_compose(Compose(model["services"], image, folder, network, stack))
        check_limits(image, folder, network.places[1])


if __name__ == "__main__":
    run(__doc__.split("\n")[0], body, binaries_option, limit=1800)
