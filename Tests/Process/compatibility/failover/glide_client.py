# SPDX-License-Identifier: Apache-2.0
"""valkey-glide with default settings. See stock_clients.py for the protocol."""

import sys
import time

import glide_sync as glide

mode, *ports = sys.argv[1:]
glide.Logger.set_logger_config(glide.LogLevel.OFF)
addresses = [glide.NodeAddress("127.0.0.1", int(port)) for port in ports]
if mode == "cluster":
    client = glide.GlideClusterClient.create(glide.GlideClusterClientConfiguration(addresses))
else:
    client = glide.GlideClient.create(glide.GlideClientConfiguration(addresses))

for line in sys.stdin:
    # glide gives a request 250 ms and leaves retries to the application, also with Redis Cluster.
    deadline = time.monotonic() + 20
    while True:
        try:
            client.set(f"glide-{mode}", line.strip())
            print(client.get(f"glide-{mode}").decode(), flush=True)
            break
        except glide.RequestError:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.05)
