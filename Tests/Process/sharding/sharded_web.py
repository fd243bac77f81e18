# SPDX-License-Identifier: Apache-2.0
"""The HTTP API, the metrics and the debug bundle work on a sharded cluster.

Four nodes hold four groups of three replicas, so every node has to forward some requests.
"""

# [test]
# topic = "sharding"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 15
# cores = 0.5
# settings = ["io-threads", "cold"]

import http.client
import json
import re
import subprocess
from collections import Counter
from contextlib import closing
from urllib.parse import quote

import _harness  # noqa: F401
import environment
from cluster import binary, expect, wait_until
from prometheus_client.parser import text_string_to_metric_families
from script import run
from sharded import (
    SLOTS,
    TIMEOUT,
    Sharded,
    add_check_names,
    expect_equal,
    run_checks,
    select_checks,
    with_http,
)

KEYS = [f"key{number}" for number in range(200)]


def send(member, request, body=None, headers=None):
    connection = http.client.HTTPConnection("127.0.0.1", member.http_port, timeout=20)
    connection.request(*request.split(), body, {"Connection": "close"} | (headers or {}))
    return connection.getresponse()


def call(member, request, status=200, body=None, headers=None):
    """Returns the response's body, which is parsed if it is JSON."""
    with closing(send(member, request, body, headers)) as response:
        content = response.read()
    expect(
        response.status == status, f"{request} at {member.id}: {response.status} {content[:300]}"
    )
    is_json = response.getheader("Content-Type") == "application/json"
    return json.loads(content) if is_json else content.decode()


def metrics(member):
    lines = [line.rsplit(" ", 1) for line in call(member, "GET /metrics").splitlines()]
    return Counter({name: float(value) for name, value in lines if not name.startswith("#")})


def events_until(stream, is_last):
    """Reads Server-Sent Events, each as a dictionary of its fields."""
    events, event = [], {}
    while not events or not is_last(events):
        line = stream.readline().decode()
        expect(line, f"the stream has ended after {events[-3:]}")
        name, _, value = line.rstrip("\n").partition(": ")
        if name:
            event[name] = json.loads(value) if name == "data" else value
        elif "event" in event:
            events, event = [*events, event], {}
    return events


def keys(cluster):
    """Every node reads and writes the keys of every group."""
    for number, key in enumerate(KEYS):
        call(cluster.members[number % 4], f"PUT /v1/kv/{key}?ttl=9000", 204, key)
    for group in cluster.groups():
        key = next(filter(group.owns, KEYS))
        for member in cluster.members:
            expect_equal(call(member, f"GET /v1/kv/{key}"), key, "the value")
            call(member, f"GET /v1/kv/{key}?consistency=stale")
            revision = call(member, f"GET /v1/key?key={key}")["revision"]
            call(member, f"PUT /v1/kv/{key}?ttl=9000&if-revision={revision}", 204, key)
            call(member, f"DELETE /v1/kv/{key}?if-revision={revision}", 409)
    first, last = cluster.members[0], cluster.members[-1]
    call(first, "PUT /v1/kv/apart?db=1", 204, "one")
    call(last, "GET /v1/kv/apart", 404)
    expect_equal(call(last, "GET /v1/kv/apart?db=1"), "one", "the value in database 1")
    for route in ("kv", "keys"):
        page = call(last, f"GET /v1/{route}?db=1")
        expect_equal([row["key"] for row in page["keys"]], ["apart"], "the keys of database 1")
    with closing(send(last, "GET /v1/events?db=1")) as stream:
        events_until(stream, lambda event: "apart" in str(event))
    revision = call(last, "GET /v1/key?key=apart&db=1")["revision"]
    call(last, f"DELETE /v1/kv/apart?db=1&if-revision={revision}", 204)


def edits(cluster):
    """Transactions, revisions and idempotency keys hold across a move."""
    first, second = cluster.members[:2]
    push, token = "POST /v1/key/list?key=list&if-revision=0&ttl=9000", {"Idempotency-Key": "one"}
    call(first, push, 204, "a", token)
    call(first, "POST /v1/key/list?key=list", 204, "b", {"Idempotency-Key": "two"})
    revision = call(first, "GET /v1/key?key=list")["revision"]
    cluster.move("list")
    call(second, push, 204, "a", token)
    call(second, push, 422, "other", token)
    call(second, "POST /v1/key/list?key=list", 204, "b", {"Idempotency-Key": "two"})
    call(second, f"DELETE /v1/key/list?key=list&index=0&if-revision={revision}", 204)
    key = call(second, "GET /v1/key?key=list")
    expect(key["elements"] == [{"index": 0, "value": "b"}] and key["ttl"], f"the list is {key}")
    call(first, "DELETE /v1/key?key=list", 204)


def listing(cluster):
    """A listing covers all groups, and its cursor survives a move and a change of node."""
    for route in ("kv", "keys"):
        found, after, pages = [], "0", 0
        while after is not None:
            request = f"GET /v1/{route}?prefix=key&limit=20&after={after}"
            page = call(cluster.members[pages % 4], request)
            expect(len(page["keys"]) <= 25, f"a page has {len(page['keys'])} keys")
            found, after, pages = found + page["keys"], page["next"], pages + 1
            if pages == 1:
                cluster.move(found[-1]["key"])
        expect_equal(sorted(key["key"] for key in found), sorted(KEYS), f"/v1/{route}")
    expect(all(key["type"] == "string" and key["ttl"] for key in found), f"summaries: {found}")
    call(cluster.members[0], f"GET /v1/kv?after={2**64 - 1}", 400)


def events(cluster):
    """An event stream covers all groups, and resumes on another node after a move."""
    first, second = cluster.members[:2]
    with closing(send(first, "GET /v1/events?prefix=key")) as stream:
        *synced, ready = events_until(stream, lambda events: events[-1]["event"] == "ready")
    expect_equal(sorted(event["data"]["key"] for event in synced[1:]), sorted(KEYS), "the sync")
    changed = [next(filter(group.owns, KEYS)) for group in cluster.groups()]
    for key in changed:
        call(first, f"PUT /v1/kv/{key}", 204, "before")
    cluster.move(changed[0])
    call(first, f"PUT /v1/kv/{changed[0]}", 204, "after")
    wanted = {(key, "before") for key in changed} | {(changed[0], "after")}

    def changes(events):
        return [(event["data"].get("key"), event["data"].get("value")) for event in events]

    since = (f"&since={quote(ready['id'])}", {}), ("", {"Last-Event-ID": ready["id"]})
    for query, headers in since:
        with closing(send(second, f"GET /v1/events?prefix=key{query}", None, headers)) as stream:
            missed = events_until(stream, lambda events: wanted <= set(changes(events)))
        moved = [(e["event"], e["data"]["value"]) for e in missed if e["data"]["key"] == changed[0]]
        expect_equal(
            moved, [("set", "before"), ("key", "before"), ("set", "after")], "the moved key"
        )


def status(cluster):
    """/v1/groups, /v1/cluster and the metrics agree with KV.GROUP LIST."""
    groups, names = cluster.groups(), set()
    for member in cluster.members:
        own = [group for group in groups if member.id in group.members]
        wanted = {0: 0} | {group.id: group.keys for group in own}

        def is_current(member=member, wanted=wanted):
            replicas = call(member, "GET /v1/cluster")["replicas"]
            return {replica["group"]: replica["keys"] for replica in replicas} == wanted

        wait_until(f"the replicas report the keys {wanted}", is_current, TIMEOUT, 0.1)
        values, total = metrics(member), sum(wanted.values())
        expect_equal(values["kv_keys"], total, "kv_keys")
        expect_equal(call(member, "GET /v1/cluster")["keys"], total, "keys")
        listed = call(member, "GET /v1/groups")["groups"]
        rows = [
            (g["id"], g["slots"], g["leader"], [r["node"] for r in g["replicas"]]) for g in listed
        ]
        expect_equal(rows, [(g.id, g.slots, g.leader, g.members) for g in groups], "/v1/groups")
        slots = [values[f'kv_group_slots{{group="{group.id}"}}'] for group in groups]
        expect_equal(sum(slots), SLOTS, "kv_group_slots")
        for group in own:
            label = f'{{group="{group.id}"}}'
            expect_equal(values["kv_group_keys" + label], group.keys, "kv_group_keys")
            expect_equal(
                values["raft_group_is_leader" + label], group.leader == member.id, "leader"
            )
        for family in text_string_to_metric_families(call(member, "GET /metrics")):
            names.add(family.name + ("_total" if family.type == "counter" else ""))
    page = (environment.REPOSITORY / "docs/reference/metrics.md").read_text()
    page = page.partition("\n## Regions")[0]
    expect_equal(names ^ set(re.findall(r"^\| `(\w+)", page, re.MULTILINE)), set(), "metrics.md")


def counters(cluster):
    """A node's counters cover its groups, and do not fall when its replicas are removed."""
    node = cluster.members[3]
    key = next(filter(next(g for g in cluster.groups() if node.id in g.members).owns, KEYS))
    names = (
        "kv_keyspace_hits_total",
        "kv_write_duration_seconds_count",
        "kv_read_duration_seconds_count",
    )
    start = metrics(node)
    for _ in range(50):
        call(node, f"PUT /v1/kv/{key}", 204, key)
        call(node, f"GET /v1/kv/{key}")

    def has_counted():
        values = metrics(node)
        return all(values[name] >= start[name] + 50 for name in names)

    wait_until("the requests are counted", has_counted, TIMEOUT, 0.1)
    cluster.admin("DRAIN", node.id)
    cluster.settle()
    wait_until("no replicas", lambda: len(call(node, "GET /v1/cluster")["replicas"]) == 1, TIMEOUT)
    expect(
        has_counted() and metrics(node)["kv_sharding_draining"], f"after the drain: {metrics(node)}"
    )
    expect(int(node.info("stats")["keyspace_hits"]) >= 50, "INFO does not count the groups' hits")
    with node.connect() as connection:
        connection.call("CONFIG", "RESETSTAT")
    expect_equal(node.info("stats")["keyspace_hits"], "0", "keyspace_hits after RESETSTAT")
    call(node, "GET /readyz")


def bundle(cluster):
    """The debug bundle has the groups and their metrics."""
    member, path = cluster.members[0], cluster.folder / "bundle.txt"
    command = [binary("kvcli"), "--endpoints", f"127.0.0.1:{member.client_port}", "debug", "bundle"]
    http = ["--http", f"127.0.0.1:{member.http_port}"]
    subprocess.run([*command, path, *http], check=True, capture_output=True, timeout=TIMEOUT)
    for text in ("slots_remaining", '"plannedMoves"', 'raft_group_term{group="1"}', "[+]groups ok"):
        expect(text in path.read_text(), f"the bundle lacks {text}")


def outage(cluster):
    """A group without a majority answers 503, and does not keep a restarted node unready."""
    cluster.admin("UNDRAIN", 4)
    cluster.admin("REBALANCE", "REPLICAS", 2)
    cluster.settle()
    groups = cluster.groups()
    survivor, victim = map(cluster.node, groups[0].members)
    healthy = next(group for group in groups if victim.id not in group.members)
    victim.kill()
    cluster.leader(TIMEOUT)
    key = next(filter(groups[0].owns, KEYS))
    for member in cluster.alive:
        call(member, f"PUT /v1/kv/{next(filter(healthy.owns, KEYS))}", 204, "served")
    error = call(survivor, f"GET /v1/kv/{key}", 503)
    expect(error["error"] == "CLUSTERDOWN" and error["outcome"] == "not executed", f"{error}")
    call(survivor, f"PUT /v1/kv/{key}?if-revision=1", 503, "refused")
    call(survivor, f"GET /v1/kv/{key}?consistency=stale")
    call(survivor, "GET /readyz")

    def readiness():
        with closing(send(survivor, "GET /readyz?verbose")) as response:
            return response.read().decode()

    survivor.kill()
    survivor.start()
    survivor.wait_ready(TIMEOUT)
    wait_until("the node is ready", lambda: "[-]" not in readiness(), TIMEOUT, 0.1)
    call(survivor, f"GET /v1/kv/{next(filter(healthy.owns, KEYS))}")
    call(survivor, f"GET /v1/kv/{key}", 503)


def body(options):
    checks = select_checks(
        [edits, listing, events, status, counters, bundle, outage], options.names
    )
    with with_http(Sharded(4, groups=4)) as cluster:
        cluster.start()
        for member in cluster.members:
            call(member, "GET /readyz")
        run_checks([keys, *checks], cluster)


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=400)
