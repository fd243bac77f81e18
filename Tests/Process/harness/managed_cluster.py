# SPDX-License-Identifier: Apache-2.0
"""A KvdCluster resource on a `Bench`, and clients of its pods."""

import base64
import http.client
import itertools
import json
import random
import secrets
import ssl
import threading
from contextlib import closing, contextmanager, suppress

from cluster import expect
from control_plane import ApiError
from operator_bench import IMAGE
from wire import Disconnected, ReplyError, Wire, encode
from worker_pod import path_of

CLAIMS = "persistentvolumeclaims"


def as_map(reply):
    return {key.decode(): value for key, value in zip(reply[::2], reply[1::2], strict=True)}


class ManagedCluster:
    def __init__(self, bench, name="kvd", authority=None):
        self.bench, self.name, self.authority = bench, name, authority
        self._collection = f"/apis/kvd.swift-raft/v1/namespaces/{bench.namespace}/kvdclusters"
        self.path = f"{self._collection}/{name}"
        self.password = None
        #: The port for clients that know nothing of slots.
        self.port = 6380
        #: The keys whose writes were acknowledged. Each has itself as its value.
        self.acknowledged = []

    def create(self, **spec):
        resource = {"apiVersion": "kvd.swift-raft/v1", "kind": "KvdCluster"}
        resource |= {"metadata": {"name": self.name}, "spec": {"image": IMAGE} | spec}
        self.bench.plane.request("POST", self._collection + "?fieldValidation=Strict", resource)
        return self

    def change(self, **spec):
        self.bench.plane.request("PATCH", self.path, {"spec": spec})
        return self

    def delete(self):
        self.bench.kubectl("delete", "kvd", self.name)
        self.bench.wait("the pods are gone", lambda: not self.pods)

    @property
    def status(self):
        """Empty until the operator has seen the current spec."""
        resource = self.bench.plane.request("GET", self.path)
        status = resource.get("status", {})
        is_current = status.get("observedGeneration") == resource["metadata"]["generation"]
        return status if is_current else {}

    def wait(self, kind="Ready", value="True", text=""):
        """Waits for a condition whose `REASON: MESSAGE` contains the text."""

        def holds():
            return any(
                (c["type"], c["status"]) == (kind, value)
                and text in f"{c['reason']}: {c['message']}"
                for c in self.status.get("conditions", [])
            )

        self.bench.wait(f"{self.name} has {kind}={value} {text}", holds)
        return self

    def wait_for_pods(self, count=3):
        """Waits until that many pods are ready, which needs no resource."""
        self.bench.wait(
            f"{count} pods are ready",
            lambda: sum(p.is_ready and not p.stop_deadline for p in self.pods.values()) == count,
        )
        return self

    def get(self, pod, path):
        """The status and the JSON body of a pod's answer over HTTP."""
        connection = http.client.HTTPConnection(pod.address, 8080, timeout=15)
        with closing(connection):
            connection.request("GET", path, headers={"Authorization": b"Bearer " + self.password})
            response = connection.getresponse()
            return response.status, json.load(response)

    def evict(self, pod):
        """Asks for an eviction, as `kubectl drain` does. False if the budget forbids it."""
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod.name}}
        eviction["deleteOptions"] = {"preconditions": {"uid": pod.uid}}
        try:
            self.bench.plane.request("POST", path_of(pod.pod, "pods") + "/eviction", eviction)
        except ApiError as error:
            if '"code":429' not in str(error) and '"code":409' not in str(error):
                raise
            return False
        return True

    def wait_reconciled(self, times=3):
        """Gives the operator several chances to do something wrong."""

        def count():
            log = (self.bench.plane.folder / "audit.log").read_text()
            return log.count(f'"requestURI":"{self.path}","verb":"get"')

        goal = count() + times + 1
        self.bench.wait("the operator reconciles", lambda: count() >= goal)

    @property
    def pods(self):
        pods = self.bench.worker.pods_of(self.bench.namespace)
        return {name: pod for name, pod in pods.items() if name.rpartition("-")[0] == self.name}

    def connect(self, pod=None):
        ready = [p for p in self.pods.values() if p.is_ready]
        if not pod and not ready:
            raise Disconnected("no pod is ready")
        pod = pod or random.choice(ready)
        if not self.password:
            secret = self.bench.items("secrets")[self.name]
            self.password = base64.b64decode(secret["data"]["password"])
        wire = Wire(self.port, 5, pod.address)
        if self.authority:
            context = ssl.create_default_context(cafile=self.authority)
            host = f"{pod.name}.{self.name}.{pod.namespace}.svc"
            wire.socket = context.wrap_socket(wire.socket, server_hostname=host)
            wire.reader = wire.socket.makefile("rb")
        wire.call("AUTH", self.password)
        return wire

    def calls(self, commands, pod=None):
        """Repeats a pipeline of idempotent commands until it has no error."""

        def attempt():
            with suppress(Disconnected, ReplyError, OSError), self.connect(pod) as wire:
                wire.send_bytes(b"".join(encode(*words) for words in commands))
                replies = [wire.receive() for _ in commands]
                return not any(isinstance(r, ReplyError) for r in replies) and replies

        return self.bench.wait(f"{self.name} answers {commands[-1][:2]}", attempt, 60)

    def call(self, *words, pod=None):
        return self.calls([words], pod)[0]

    def members(self):
        """The id of the member in each pod."""
        rows = map(as_map, self.call("KV.MEMBER", "LIST"))
        return {row["peer"].decode().split(".")[0]: int(row["id"]) for row in rows}

    def nodes(self):
        return list(map(as_map, as_map(self.call("KV.GROUP", "STATUS"))["nodes"]))

    def fill(self, count=200):
        keys = [secrets.token_hex(8) for _ in range(count)]
        self.calls([("SET", key, key) for key in keys])
        self.acknowledged += keys
        return self

    def verify(self):
        keys = list(self.acknowledged)
        expect(keys, "no write was acknowledged")
        for part in (keys[start : start + 500] for start in range(0, len(keys), 500)):
            values = self.calls([("GET", key) for key in part])
            lost = [key for key, value in zip(part, values, strict=True) if value != key.encode()]
            expect(not lost, f"acknowledged writes are lost: {lost[:5]}")

    def wait_for_writes(self):
        goal = len(self.acknowledged) + 30
        self.bench.wait("writes are acknowledged", lambda: len(self.acknowledged) >= goal, 60)

    @contextmanager
    def load(self):
        """Writes through all pods meanwhile, and verifies the writes at the end."""
        stopped = threading.Event()

        def write():
            while not stopped.wait(0.05):
                with suppress(Disconnected, ReplyError, OSError), self.connect() as wire:
                    for _ in itertools.takewhile(lambda _: not stopped.wait(0.01), range(50)):
                        key = secrets.token_hex(8)
                        wire.call("SET", key, key)
                        self.acknowledged.append(key)

        threads = [threading.Thread(target=write, daemon=True) for _ in range(2)]
        for thread in threads:
            thread.start()
        try:
            yield
            self.wait_for_writes()
        finally:
            stopped.set()
            for thread in threads:
                thread.join()
        self.verify()

    @contextmanager
    def orderly_stops(self):
        """Checks that no member's pod is stopped while another's is down. Yields the stopped members."""
        stops, faults = [], []

        def on_stop(pod):
            pods = self.pods
            if pod not in pods.values() or not pod.is_running:
                return
            if pod.name in (members := self.members()):
                stops.append(pod.name)
                up = {name for name, p in pods.items() if p.is_ready and not p.stop_deadline}
                if down := members.keys() - up - {pod.name}:
                    faults.append(f"{pod.name} was stopped while {down} were down")

        self.bench.worker.on_stop = on_stop
        try:
            yield stops
        finally:
            self.bench.worker.on_stop = lambda pod: None
        expect(not faults, "; ".join(faults))

    def events(self):
        """The messages of the operator's events, oldest first."""
        events = self.bench.items("events").values()
        own = [e for e in events if e["involvedObject"]["kind"] == "KvdCluster"]
        own.sort(key=lambda event: int(event["metadata"]["resourceVersion"]))
        return [event["message"] for event in own]

    def expect_size(self, count):
        names = {f"{self.name}-{ordinal}" for ordinal in range(count)}
        claims = {name.removeprefix("data-") for name in self.bench.items(CLAIMS)}
        found = (set(self.members()), set(self.bench.items("pods")), claims)
        expect(found == (names,) * 3, f"members, pods and claims are {found}, not {names}")
