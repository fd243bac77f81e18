# SPDX-License-Identifier: Apache-2.0
"""A relay for the traffic between members."""

import os
import random
import socket
import threading

from cluster import Cluster, free_ports


class Relay:
    """Stands between the members: where they expect one, it listens, and passes on what it likes."""

    def __init__(self, port, target):
        self.target = target
        self.is_hostile = False
        self.altered = 0
        #: What members have sent, to be repeated by others.
        self.heard = []
        self.server = socket.create_server(("127.0.0.1", port))
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        while True:
            near, _ = self.server.accept()
            try:
                far = socket.create_connection(("127.0.0.1", self.target), 1)
            except OSError:
                near.close()
                continue
            for ends in ((near, far), (far, near)):
                threading.Thread(target=self._pass, args=ends, daemon=True).start()

    def _pass(self, source, sink):
        sent = b""
        try:
            while data := source.recv(1 << 16):
                if len(sent) < 4096:
                    sent += data
                sink.sendall(self._altered(data, sent) if self.is_hostile else data)
        except OSError:
            pass
        if len(self.heard) < 200:
            self.heard.append(sent)
        for end in (source, sink):
            try:
                end.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass

    def _altered(self, data, sent):
        choice = random.randrange(60)
        self.altered += choice < 3
        place = random.randrange(len(data))
        if choice == 0:
            return data[:place] + bytes([data[place] ^ 1 << random.randrange(8)]) + data[place + 1:]
        if choice == 1:
            return data[:place]
        return data + sent[-random.randrange(1, 512):] if choice == 2 else data


def reroute(cluster: Cluster) -> dict[int, int]:
    """Makes the members look for each other at new ports. Returns the peer port to relay each one to."""
    members = dict(zip(free_ports(len(cluster.members)), cluster.members))
    initial = ",".join(f"{member.id}=127.0.0.1:{port}" for port, member in members.items())
    for member in cluster.members:
        member.initial_cluster = initial
        member.environment = member.environment | {"KVD_PEER_ADDRESS": member.peer_address}
    return {port: member.peer_port for port, member in members.items()}


def guarded(size=3, relay=Relay):
    """A cluster with a secret, whose members reach each other through relays; and the relays."""
    cluster = Cluster(size)
    secret = cluster.folder / "secret"
    secret.write_text(os.urandom(16).hex() + "\n")
    for member in cluster.members:
        member.environment = {"KVD_CLUSTER_SECRET_FILE": str(secret)}
    relays = [relay(port, target) for port, target in reroute(cluster).items()]
    return cluster, relays, secret.read_text().strip().encode()
