# SPDX-License-Identifier: Apache-2.0
"""Carts, rooms and orders while leaders are killed: nothing that was confirmed is lost, and nothing happens twice.

Sessions of Flask, locks of redis-py and orders that go through dramatiq; what each checks stands in `applications`. Their clients
follow the leader as those of Redis Sentinel do. Every four seconds a follower hears nothing for a second, and then the leader
is killed: whoever confirms before others have it loses it so. The dead one comes back after a second.
"""

# [test]
# topic = "failover"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 90
# settings = ["io-threads", "cold"]
# arguments.nightly = "--seconds 45"
# no_sharded_setting = "its clients use Sentinel, which a sharded cluster lacks"

import random
import threading
import time
from contextlib import ExitStack

import _harness  # noqa: F401
from application_programs import Program
from cluster import expect
from relay import Relay, guarded
from script import plural, run, say

PROGRAMS = ["carts", "rooms", "orders"]
EVERY = 4.0
SILENCE = 1.0


class Link(Relay):
    """Where a member is reached. While it is silent nothing arrives; then what was under way is lost, and the connection ends."""

    def __init__(self, port, target):
        super().__init__(port, target)
        self.speaks = threading.Event()

    def silence(self):
        self.speaks.clear()
        self.is_hostile = True

    def speak(self):
        self.is_hostile = False
        self.speaks.set()

    def _altered(self, data, sent):
        self.speaks.wait()
        raise ConnectionResetError


def kill_leader(cluster, links):
    """Kills the leader behind a second in which a follower has heard nothing; the leader is back when this returns."""
    leader = cluster.leader()
    link = random.choice([link for link, member in zip(links, cluster.members) if member is not leader])
    link.silence()
    time.sleep(SILENCE)
    leader.kill()
    link.speak()
    time.sleep(1)
    leader.start()


def body(options):
    cluster, links, _ = guarded(relay=Link)
    with cluster, ExitStack() as stack:
        cluster.start()
        members = " ".join(str(member.client_port) for member in cluster.members)
        programs = [
            stack.enter_context(Program(
                name, cluster.folder / name, MEMBERS=members, SECONDS=str(options.seconds)))
            for name in options.programs or PROGRAMS]
        kills, end = 0, time.monotonic() + options.seconds
        while time.monotonic() + EVERY < end:
            time.sleep(EVERY - SILENCE - 1)
            kill_leader(cluster, links)
            kills += 1
        outcomes = [program.wait(120) for program in programs]
        for _, text in outcomes:
            say(text)
        expect(all(is_well for is_well, _ in outcomes), "something was lost, or happened twice")
        cluster.wait_equal()
    say(f"{plural(kills, 'leader kill')} in {options.seconds} s: nothing lost, nothing twice")


def add_options(parser):
    parser.add_argument("programs", nargs="*", help=f"some of {' '.join(PROGRAMS)}; all at once if none is named")
    parser.add_argument("--seconds", type=int, default=300, help="how long they go on")


if __name__ == "__main__":
    run(__doc__, body, add_options, limit=900)
