# SPDX-License-Identifier: Apache-2.0
"""Uses a cluster client with default settings until standard input ends, and prints its errors."""

import collections
import json
import select
import sys

kind, *ports = sys.argv[1:]
if kind == "glide":
    import glide_sync as glide

    glide.Logger.set_logger_config(glide.LogLevel.OFF)
    addresses = [glide.NodeAddress("127.0.0.1", int(port)) for port in ports]
    client = glide.GlideClusterClient.create(glide.GlideClusterClientConfiguration(addresses))
    Error = glide.GlideError
else:
    import redis

    nodes = [redis.cluster.ClusterNode("127.0.0.1", int(port)) for port in ports]
    client = redis.RedisCluster(startup_nodes=nodes)
    Error = redis.RedisError

print("ready", flush=True)
rounds, errors = 0, collections.Counter()
while not select.select([sys.stdin], [], [], 0.002)[0]:
    rounds += 1
    try:
        client.set(f"{kind}:{rounds % 500}", str(rounds))
        if int(client.get(f"{kind}:{rounds % 500}")) != rounds:
            errors["a wrong value"] += 1
    except Error as error:
        errors[repr(error)[:120]] += 1
print(json.dumps({"rounds": rounds, "errors": errors}))
