# SPDX-License-Identifier: Apache-2.0
"""Certificates, and clusters that use TLS."""

import re
import subprocess

import environment

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from cluster import Cluster, expect, free_ports

environment.require_tools("redis-cli", "redis-benchmark", "curl", "openssl", "unshare")


def shell(command, folder):
    done = subprocess.run(
        ["sh", "-ec", command], cwd=folder, capture_output=True, text=True, timeout=60)
    expect(done.returncode == 0, f"{command} ended with {done.returncode}: {done.stderr}")


def make_certificates(folder):
    """What docs/operating/tls.md says, command by command, and what nobody should have."""
    text = (environment.REPOSITORY / "docs/operating/tls.md").read_text()
    blocks = [
        block for block in re.findall(r"```sh\n(.*?)```", text, re.DOTALL)
        if re.match("openssl|mkdir", block)]
    expect(len(blocks) == 4, f"docs/operating/tls.md has {len(blocks)} blocks of openssl, not 4")
    authority, member, client, revoke = blocks
    shell(authority + member + client, folder)
    # One that will be revoked, one whose time is up, and one of another authority.
    shell(client.replace("shop", "left"), folder)
    shell(re.sub(r"-CA \S+ -CAkey \S+|-days 365", "", member).replace("a.key -out a.crt", "old.key -out old.csr")
          + "openssl x509 -req -in old.csr -CA ca.crt -CAkey ca.key -days -1 -copy_extensions copyall -out old.crt",
          folder)
    (folder / "other").mkdir()
    shell(authority + member, folder / "other")
    return revoke


def encrypt(member, folder, **more):
    """Has a member use TLS from its next start on."""
    member.environment = {
        "KVD_TLS_CERT_FILE": str(folder / "a.crt"), "KVD_TLS_KEY_FILE": str(folder / "a.key"),
        "KVD_TLS_CA_CERT_FILE": str(folder / "ca.crt"),
        "KVD_CLUSTER_SECRET_FILE": str(folder / "secret")} | more


class Encrypted(Cluster):
    """Members that only speak TLS, so that they have to be asked with it."""

    def __init__(self, **more):
        super().__init__()
        (self.folder / "secret").write_text("of members who trust each other\n")
        self.revoke = make_certificates(self.folder)
        for member, port in zip(self.members, free_ports(len(self.members))):
            member.http_port = port
            encrypt(member, self.folder, **more)
            member.status = lambda member=member: self.ask(member)

    def ask(self, member):
        try:
            return self.redis(member, socket_timeout=0.5).info("raft") if member.is_alive else {}
        except redis.RedisError:
            return {}

    def redis(self, member, **options):
        files = {"ssl_certfile": str(self.folder / "shop.crt"), "ssl_keyfile": str(self.folder / "shop.key")}
        return redis.Redis(
            host="127.0.0.1", port=member.client_port, ssl=True, ssl_ca_certs=str(self.folder / "ca.crt"),
            **({"socket_timeout": 5, "retry": Retry(NoBackoff(), 0)} | files | options))

    def find_leader(self, among=None):
        statuses = {member: self.ask(member) for member in self.alive}
        return next((m for m, status in statuses.items() if status.get("raft_role") == "leader"), None)
