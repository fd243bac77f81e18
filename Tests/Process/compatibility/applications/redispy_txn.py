# SPDX-License-Identifier: Apache-2.0
"""redis-py: a purchase as a transaction, one that is refused because another client was faster, and a pipeline."""
import redis

from common import DB, PORT

client = redis.Redis(port=PORT, db=DB)
client.set("stock", 5)


def buy(pipeline):
    stock = int(pipeline.get("stock"))
    pipeline.multi()
    pipeline.set("stock", stock - 1)
    pipeline.rpush("orders", "x")


client.transaction(buy, "stock")
assert client.get("stock") == b"4"
with client.pipeline() as pipeline:
    pipeline.watch("stock")
    client.set("stock", 9)
    pipeline.multi()
    pipeline.set("stock", 1)
    try:
        pipeline.execute()
        raise SystemExit("The transaction took effect though its key had changed")
    except redis.WatchError:
        pass
assert client.pipeline(transaction=False).incr("a").incr("b").execute() == [1, 1]
