# SPDX-License-Identifier: Apache-2.0
"""LangGraph, langchain-redis, llama-index, mem0, redis-om and RedisVL work through a failover.

Each flow writes through a follower, the leader is killed, and the flow goes on at once with the same
objects. With the `sharded` setting, they run on a proxy port instead, while slots move.
"""

# [test]
# topic = "compatibility"
# tier = "release"
# needs = ["binaries"]
# seconds = 115
# settings = ["io-threads", "cold", "sharded"]

import subprocess
from pathlib import Path

import _harness  # noqa: F401
import environment
from cluster import Cluster, clean_environment, expect
from proxied import IS_SHARDED
from script import run, say
from sharded import Sharded

#: The flows and their packages. mem0 and llama-index need older versions of RedisVL.
ENVIRONMENTS = {
    ("checkpointer", "store", "om", "redisvl", "langchain"): [
        "langgraph==1.3.6",
        "langgraph-checkpoint-redis==0.5.2",
        "redis-om==1.2.0",
        "redisvl==0.30.0",
        "langchain-redis==0.2.6",
    ],
    ("mem0",): ["mem0ai==2.2.1", "redisvl==0.26.0"],
    ("llama_index",): ["llama-index-vector-stores-redis==0.9.0"],
}
FLOWS = Path(__file__).with_name("applications") / "search_flows.py"


def run_flows(port, names, interrupt):
    command = [environment.python(ENVIRONMENTS[names]), FLOWS, f"redis://127.0.0.1:{port}", *names]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    with subprocess.Popen(command, env=clean_environment(), **pipes) as flows:
        expect(flows.stdout.readline() == "paused\n", "the flows failed in their first half")
        interrupt()
        flows.communicate("\n", timeout=120)
        expect(flows.returncode == 0, "the flows failed in their second half")


def through_a_failover(names):
    with Cluster(3) as cluster:
        cluster.start().wait_caught_up()
        leader, follower = cluster.leader(), cluster.followers()[0]
        run_flows(follower.client_port, names, leader.kill)
        leader.start()
        leader.wait_ready()
        cluster.wait_equal()
        say(f"through the loss of the leader: {', '.join(names)}")


def through_a_move(names):
    with Sharded(groups=3, election_timeout=500) as cluster:
        cluster.start()
        run_flows(cluster.proxy_port(cluster.members[0]), names, lambda: cluster.move("any"))
        say(f"on the proxy port of a sharded cluster: {', '.join(names)}")


def body(_):
    for names in ENVIRONMENTS:
        (through_a_move if IS_SHARDED else through_a_failover)(names)


if __name__ == "__main__":
    run(__doc__, body, limit=900)
