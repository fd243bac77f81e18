# SPDX-License-Identifier: Apache-2.0
"""How the programs that run while leaders are killed find the one that leads: as clients of Redis Sentinel do."""
import os

from redis.backoff import ConstantBackoff
from redis.retry import Retry
from redis.sentinel import Sentinel

SECONDS = float(os.environ["SECONDS"])


def master(retries=30):
    """A client of redis-py that sends a command again that often when its connection breaks."""
    members = [("127.0.0.1", int(port)) for port in os.environ["MEMBERS"].split()]
    return Sentinel(members, sentinel_kwargs={"retry": None}).master_for(
        "kvd", socket_timeout=5, retry=Retry(ConstantBackoff(0.1), retries))
