# SPDX-License-Identifier: Apache-2.0
"""Members on machines of their own, as far as the network is concerned, and what goes wrong between them.

Each has a network namespace, and a bridge joins them; the script takes part, too, and is never cut off. All of it
ends with the processes that are in it, so nothing can be left behind.
"""

import ctypes
import subprocess

import environment
from cluster import expect, wait_until
from script import Skipped

environment.require_tools("ip", "nft", "nsenter", "setpriv", "unshare")

_NEW_NETWORK = 0x40000000  # CLONE_NEWNET


def _call(*words, text=None):
    done = subprocess.run(words, input=text, capture_output=True, text=True)
    expect(done.returncode == 0, f"{' '.join(words)}: {done.stderr.strip()}")


class Network:
    """Places for members; used in a `with` statement. Made before any thread is: those inherit the script's."""

    def __init__(self, size):
        if ctypes.CDLL(None).unshare(_NEW_NETWORK) != 0:
            raise Skipped("network namespaces can be made by root only")
        self.places = [
            subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", "unshare", "--net", "sleep", "infinity"],
                stdin=subprocess.DEVNULL)
            for _ in range(size)]

    def __enter__(self):
        _call("ip", "link", "set", "lo", "up")
        _call("ip", "link", "add", "hub", "type", "bridge")
        _call("ip", "address", "add", "10.0.0.254/24", "dev", "hub")
        _call("ip", "link", "set", "hub", "up")
        for number, place in enumerate(self.places):
            wait_until("a place for a member", lambda: _command(place) == b"sleep", 5)
            name = f"place{number}"
            _call("ip", "link", "add", name, "type", "veth", "peer", "name", "eth0", "netns", str(place.pid))
            _call("ip", "link", "set", name, "master", "hub", "up")
            for words in (f"address add {_address(number)}/24 dev eth0", "link set eth0 up", "link set lo up"):
                _call(*_inside(place), "ip", *words.split())
        return self

    def __exit__(self, *_):
        for place in self.places:
            place.kill()
            place.wait()

    def take_in(self, cluster, first=0):
        """Gives each member that is yet to start a place."""
        for number, member in enumerate(cluster.members, first):
            member.host = _address(number)
            if member.direct_port:
                # `Proxied` asks for /readyz from outside the namespace.
                member.http_host = member.host
            member.command = [*_inside(self.places[number]), *member.command]
            member.environment |= {"KVD_INSECURE": "true"}
        cluster.introduce()

    def disturb(self, pairs, verdict):
        """What becomes of packets from one member to another, for pairs of them: what `nft` calls a statement."""
        for number, place in enumerate(self.places):
            senders = [sender.host for sender, receiver in pairs if receiver.host == _address(number)]
            if senders:
                _call(*_inside(place), "nft", "-f", "-", text=(
                    "add table inet faults\n"
                    "add chain inet faults input { type filter hook input priority 0; }\n"
                    f"add rule inet faults input ip saddr {{ {', '.join(senders)} }} {verdict}\n"))

    def heal(self):
        for place in self.places:
            _call(*_inside(place), "nft", "flush", "ruleset")


def _address(number):
    return f"10.0.0.{number + 1}"


def _inside(place):
    return ["nsenter", f"--net=/proc/{place.pid}/ns/net"]


def _command(place):
    with open(f"/proc/{place.pid}/comm", "rb") as name:
        return name.read().strip()
