# SPDX-License-Identifier: Apache-2.0
"""docs/reference/openapi.yaml is valid, and describes what a running cluster does.

Every request here must be described by the file, and every response must match it: status, media
type, headers and JSON schema, with no undocumented field. Conversely, every operation, parameter
and status in the file must be exercised here.
"""

# [test]
# topic = "http"
# tier = "change"
# needs = ["binaries"]
# seconds = 10
# cores = 0.5
# settings = ["io-threads"]
# no_sharded_setting = "it starts sharded clusters itself"

import http.client
import json
import re
import zlib
from urllib.parse import parse_qsl, urlsplit

import _harness  # noqa: F401
import environment
import jsonschema
import yaml
from cluster import Cluster, expect, free_ports, wait_until
from openapi_spec_validator import validate
from script import run, say
from sharded import Sharded, with_http

FILE = environment.REPOSITORY / "docs/reference/openapi.yaml"
WEBSOCKET = {
    "Connection": "Upgrade",
    "Upgrade": "websocket",
    "Sec-WebSocket-Version": "13",
    "Sec-WebSocket-Key": "AAAAAAAAAAAAAAAAAAAAAA==",
}


def resolved(node, document):
    """A copy of the node with references inlined, and objects closed to undocumented fields."""
    if isinstance(node, list):
        return [resolved(item, document) for item in node]
    if not isinstance(node, dict):
        return node
    if "$ref" in node:
        target = document
        for part in node["$ref"].split("/")[1:]:
            target = target[part]
        return resolved(target, document)
    closed = {"additionalProperties": False} if "properties" in node else {}
    return {name: resolved(value, document) for name, value in node.items()} | closed


class Checker:
    """Sends requests, checks them against the file, and tracks what is still untested."""

    def __init__(self, document):
        self.operations = {}
        self.untested = set()
        for path, item in resolved(document["paths"], document).items():
            shared = item.pop("parameters", [])
            for method, operation in item.items():
                key = (method.upper(), path)
                parameters = shared + operation.get("parameters", [])
                names = {p["name"] for p in parameters if p["in"] != "path"}
                self.operations[key] = (names, operation["responses"])
                statuses = set(operation["responses"]) - {"default"}
                self.untested |= {(*key, name) for name in names | statuses}

    def find(self, method, path):
        for key in self.operations:
            if key[0] == method and re.fullmatch(re.sub(r"\{\w+\}", "[^/]+", key[1]), path):
                return key
        return expect(False, f"{method} {path} is not in {FILE.name}")

    def call(self, member, request, status, body=None, headers=None):
        """Returns the response's headers and its body, which is parsed if it is JSON."""
        method, target = request.split()
        url, headers = urlsplit(target), headers or {}
        key = self.find(method, url.path)
        names, responses = self.operations[key]
        used = {name for name, _ in parse_qsl(url.query, keep_blank_values=True)}
        used |= set(headers) - set(WEBSOCKET)
        expect(used <= names, f"{request}: undocumented parameters {used - names}")
        connection = http.client.HTTPConnection("127.0.0.1", member.http_port, timeout=20)
        try:
            connection.request(method, target, body, headers)
            response = connection.getresponse()
            media_type = response.getheader("Content-Type", "").split(";")[0]
            content = b"" if media_type == "text/event-stream" else response.read()
        finally:
            connection.close()
        expect(response.status == status, f"{request}: {response.status} {content[:300]}")
        described = responses.get(str(status)) or (status >= 400 and responses.get("default"))
        expect(described, f"{request}: status {status} is not documented")
        self.untested -= {(*key, name) for name in used | {str(status)}}
        for name, header in described.get("headers", {}).items():
            if name in response.headers or header.get("required"):
                jsonschema.validate(response.getheader(name), header["schema"])
        if method != "HEAD":
            types = described.get("content", {"": {}})
            expect(media_type in types, f"{request}: undocumented media type {media_type!r}")
            if media_type == "application/json":
                content = json.loads(content)
                jsonschema.validate(content, types[media_type]["schema"])
        return response.headers, content


def check_keys(call, member):
    token = {"Idempotency-Key": "first"}
    call(member, "PUT /v1/kv/a?nx&ttl=600", 204, "1", token)
    call(member, "PUT /v1/kv/a", 422, "2", token)
    call(member, "DELETE /v1/kv/a", 422, headers=token)
    call(member, "PUT /v1/kv/a?if-revision=0&db=0", 409, "2")
    call(member, "DELETE /v1/kv/a?if-revision=0", 409)
    call(member, "PUT /v1/kv/a?ttl=0", 400, "2")
    with member.connect() as connection:
        connection.call("HSET", "hash", "field", "value")
    call(member, "GET /v1/kv/hash", 409)
    for method in ("GET", "HEAD"):
        headers, _ = call(member, f"{method} /v1/kv/a?consistency=stale", 200)
        expect("X-KV-TTL" in headers, f"{method} of a key with a TTL has no X-KV-TTL")
        call(member, f"{method} /v1/kv/missing?db=1", 404)
    _, page = call(member, "GET /v1/kv?prefix=a&limit=10&after=0&db=0", 200)
    expect(page["keys"], "the page of keys is empty, so its schema was not checked")
    call(member, f"DELETE /v1/kv/a?if-revision={headers['X-KV-Revision']}", 204)
    call(member, "DELETE /v1/kv/a?db=1", 404)
    call(member, "GET /v1/events?prefix=a&since=NOW&db=1", 200)
    call(member, "GET /v1/events", 200, headers={"Last-Event-ID": "NOW"})
    call(member, "GET /v1/events", 101, headers=WEBSOCKET)
    for path in ("/v1/snapshot", "/v1/groups", "/metrics", "/livez", "/readyz?verbose"):
        call(member, f"GET {path}", 200)


def check_types(call, member):
    def write(request, value=None, status=204):
        """A stale revision is refused, and a repeat with the same token gets the same status."""
        call(member, f"{request}&db=2&if-revision=1", 409, value)
        for _ in range(2):
            token = {"Idempotency-Key": str(zlib.crc32(request.encode()))}
            call(member, f"{request}&db=2", status, value, token)

    for kind, create, value in [
        ("string", "PUT /v1/key/string?key=string", b"\xff"),
        ("hash", "PUT /v1/key/hash?key=hash&field=f&nx&field-ttl=600", "v"),
        ("list", "POST /v1/key/list?key=list&end=head", "v"),
        ("set", "PUT /v1/key/set?key=set&member=m&replace=n", None),
        ("zset", "PUT /v1/key/zset?key=zset&member=m&score=1&nx", None),
        ("stream", "POST /v1/key/stream?key=stream&id=1&field=a&value=1&field=b", "2"),
    ]:
        status = 200 if kind == "stream" else 204
        token = {"Idempotency-Key": kind}
        call(member, f"{create}&db=2&ttl=600&if-revision=0", status, value, token)
        call(member, f"{create}&db=2&if-revision=0", 409, value)
        if kind == "stream":
            write("PUT /v1/key/group?key=stream&group=g&id=0")
        _, key = call(member, f"GET /v1/key?key={kind}&db=2&limit=5&after=0", 200)
        expect(key["type"] == kind and key["size"] == 1 and key["ttl"], f"{kind}: {key}")
        expect(key.get("value") or key["elements"], f"{kind} has no contents: {key}")
    _, page = call(member, "GET /v1/keys?db=2&prefix=&limit=9&after=0&consistency=stale", 200)
    expect(len(page["keys"]) == 6, f"the list of keys is {page}")
    for read in ("?", "/string?", "/hash?field=f&", "/list?index=0&"):
        kind = read.split("?")[0].strip("/") or "set"
        call(member, f"GET /v1/key{read}key={kind}&db=2&consistency=stale", 200)
        call(member, f"GET /v1/key{read}key=missing", 404)
    for request, value in [
        ("PUT /v1/key/ttl?key=hash&field=f&ttl=9000", None),
        ("DELETE /v1/key/ttl?key=hash&field=f", None),
        ("PUT /v1/key/list?key=list&index=-1", "w"),
        ("DELETE /v1/key/hash?key=hash&field=f", None),
        ("DELETE /v1/key/list?key=list&index=0", None),
        ("DELETE /v1/key/set?key=set&member=m", None),
        ("DELETE /v1/key/zset?key=zset&member=m", None),
        ("DELETE /v1/key/stream?key=stream&id=1-0", None),
        ("DELETE /v1/key/group?key=stream&group=g", None),
        ("DELETE /v1/key?key=string", None),
    ]:
        write(request, value)
        # Only the stream has to exist for its group to be reported as missing.
        call(member, f"{request}&db={2 if 'group' in request else 3}", 404, value)
    document = "/v1/key/json?key=document"
    call(member, f"PUT {document}&db=2&ttl=600&if-revision=0", 204, '{"a":1}')
    write(f"PUT {document}&path=$.b", "2")
    call(member, f"PUT {document}&db=2&path=$.c.d", 404, "3")
    write(f"DELETE {document}&path=$.a")
    call(member, f"DELETE {document}&db=2&path=$.a", 404)
    call(member, f"GET {document}&db=2&path=$.b&consistency=stale", 200)
    call(member, f"GET {document}", 404)
    _, key = call(member, "GET /v1/key?key=document&db=2", 200)
    expect(key["type"] == "ReJSON-RL" and key["value"] == '{"b":2}', f"the document: {key}")
    call(member, "POST /v1/key/bloom?key=filter&db=2&ttl=600&if-revision=0", 204, "item")
    write("POST /v1/key/bloom?key=filter", "item")
    _, key = call(member, "GET /v1/key?key=filter&db=2", 200)
    expect(key["type"] == "MBbloom--" and key["size"] == 1, f"the filter: {key}")


def check_search(call, member):
    with member.connect() as connection:
        connection.call("FT.CREATE", "goods", "PREFIX", 1, "good:", "SCHEMA", "price", "NUMERIC")
        for price in range(5):
            connection.call("HSET", f"good:{price}", "price", price, "name", b"\xff")
    expect(call(member, "GET /v1/indexes", 200)[1]["indexes"] == ["goods"], "no index is listed")
    search = "GET /v1/search?index=goods"
    page = "query=@price:%5B1%203%5D&sort=price&descending&offset=1&limit=1&field=price"
    _, found = call(member, f"{search}&{page}", 200)
    second = {"key": "good:2", "fields": [{"field": "price", "value": "2"}]}
    expect(found == {"total": 3, "keys": [second]}, f"the second match is {found}")
    _, found = call(member, search, 200)
    expect([len(key["fields"]) for key in found["keys"]] == [2] * 5, f"all fields are {found}")
    _, found = call(member, f"{search}&keys-only&consistency=stale", 200)
    expect([key["fields"] for key in found["keys"]] == [[]] * 5, f"only the keys are {found}")
    call(member, f"{search}&query=@price:%5B", 400)
    call(member, "GET /v1/search?index=absent", 400)


def check_clients(call, member):
    with member.connect() as connection:
        connection.call("CONFIG", "SET", "slowlog-log-slower-than", 0)
        connection.call("SET", "slow", b"\xff")
        _, log = call(member, "GET /v1/slowlog?limit=50", 200)
        expect(log["entries"], "the slow log is empty, so its schema was not checked")
        client = connection.call("CLIENT", "ID")
        _, listed = call(member, "GET /v1/clients", 200)
        expect(client in [c["id"] for c in listed["clients"]], f"{client} is not in {listed}")
        call(member, f"DELETE /v1/clients/{client}", 204)
        call(member, "DELETE /v1/clients/999999999", 404)


def check_cluster(call, cluster):
    for member in cluster.members:
        call(member, "GET /v1/cluster", 200)
    leader, other = cluster.followers()
    call(leader, f"POST /v1/cluster/transfer-leadership?to={leader.id}", 200)

    def wait_for_voters(count):
        def settled():
            members = call(leader, "GET /v1/cluster", 200)[1]["members"]
            return sum(member["voter"] for member in members) == count

        wait_until(f"the cluster has {count} voters", settled, 20)

    call(leader, f"GET /v1/cluster/members/{other.id}/status", 200)
    call(leader, "GET /v1/cluster/members/self/can-stop", 200)
    call(leader, "GET /v1/cluster/members/99/can-stop", 404)
    for request, status in (
        ("GET /v1/slowlog", 200),
        ("GET /v1/clients", 200),
        ("DELETE /v1/clients/999999", 404),
    ):
        call(leader, f"{request}?member={other.id}", status)
    call(leader, f"POST /v1/cluster/members/{other.id}/demote", 200)
    wait_for_voters(2)
    call(leader, "GET /v1/cluster/members/self/can-stop", 409)
    call(leader, f"POST /v1/cluster/members/{other.id}/promote", 200)
    wait_for_voters(3)
    address = f"127.0.0.1:{free_ports(1)[0]}"
    _, added = call(leader, f"POST /v1/cluster/members?address={address}&learner", 200)
    call(leader, "GET /v1/cluster", 200)
    call(leader, f"DELETE /v1/cluster/members/{added['id']}", 200)
    for member in cluster.members:
        if member is not leader:
            member.kill()
    call(leader, "GET /readyz", 503)
    call(leader, "GET /v1/kv/a", 503)
    call(leader, "GET /v1/cluster", 200)


def check_groups(call):
    with with_http(Sharded(groups=2, zone="a")) as cluster:
        member = cluster.start().members[0]
        expect(call(member, "GET /v1/cluster", 200)[1]["replicas"], "no replica is reported")
        cluster.admin("PAUSE", 60_000)
        cluster.admin("MOVE", 0, 9, 2)
        _, groups = call(member, "GET /v1/groups", 200)
        planned = [{"slots": [0, 9], "source": 1, "target": 2}]
        expect(groups["paused"] and groups["plannedMoves"] == planned, f"the groups are {groups}")


def check_unique_keys(node):
    """PyYAML silently keeps the last of two equal keys."""
    if isinstance(node, yaml.MappingNode):
        keys = [key.value for key, _ in node.value]
        repeated = {key for key in keys if keys.count(key) > 1}
        expect(not repeated, f"line {node.start_mark.line + 1} of the file repeats {repeated}")
        for _, value in node.value:
            check_unique_keys(value)
    elif isinstance(node, yaml.SequenceNode):
        for item in node.value:
            check_unique_keys(item)


def body(_):
    check_unique_keys(yaml.compose(FILE.read_text()))
    document = yaml.safe_load(FILE.read_text())
    validate(document)
    checker = Checker(document)
    total = len(checker.untested)
    with Cluster() as cluster:
        for member, port in zip(cluster.members, free_ports(3), strict=True):
            member.http_port = port
        cluster.start()
        check_keys(checker.call, cluster.followers()[0])
        check_types(checker.call, cluster.followers()[0])
        check_search(checker.call, cluster.followers()[0])
        check_clients(checker.call, cluster.leader())
        check_cluster(checker.call, cluster)
    check_groups(checker.call)
    expect(not checker.untested, f"documented but not exercised: {sorted(checker.untested)}")
    say(f"{len(checker.operations)} operations match, with {total} parameters and statuses")


if __name__ == "__main__":
    run(__doc__, body, limit=180)
