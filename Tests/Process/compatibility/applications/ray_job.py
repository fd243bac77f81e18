# SPDX-License-Identifier: Apache-2.0
"""Starts Ray, whose RAY_REDIS_ADDRESS is set, and has a task read a file of its working directory."""

import hashlib
import sys
from pathlib import Path

import ray
from ray._private.node import Node


def digest(path):
    return hashlib.sha256(Path(path).read_bytes()).hexdigest()


def main(directory, temporary):
    # The API server asks cloud metadata services where it runs, even without usage statistics.
    Node.start_api_server = lambda *_, **__: None
    ray.init(
        num_cpus=1,
        include_dashboard=False,
        object_store_memory=100 << 20,
        runtime_env={"working_dir": directory},
        _node_ip_address="127.0.0.1",
        _temp_dir=temporary,
    )
    try:
        found = ray.get(ray.remote(digest).remote("data.bin"))
        if found != digest(Path(directory) / "data.bin"):
            sys.exit("the task has read another file")
        print("stored", flush=True)
        sys.stdin.readline()
    finally:
        ray.shutdown()


if __name__ == "__main__":
    main(*sys.argv[1:])
