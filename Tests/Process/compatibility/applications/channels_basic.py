# SPDX-License-Identifier: Apache-2.0
"""Django Channels: a message to a group and one to a channel, through each of its two layers."""
import asyncio
import sys

from common import IS_ADAPTED, URL

if sys.argv[1] == "pubsub" or IS_ADAPTED:
    from channels_redis.pubsub import RedisPubSubChannelLayer as Layer
else:
    from channels_redis.core import RedisChannelLayer as Layer


async def main():
    a, b = Layer(hosts=[URL]), Layer(hosts=[URL])
    one, other = await a.new_channel(), await b.new_channel()
    await a.group_add("g", one)
    await b.group_add("g", other)
    waiting = asyncio.create_task(a.receive(one))
    await asyncio.sleep(0.3)
    await b.group_send("g", {"type": "x"})
    assert (await asyncio.wait_for(waiting, 5))["type"] == "x"
    assert (await asyncio.wait_for(b.receive(other), 5))["type"] == "x"
    await b.send(one, {"type": "y"})
    assert (await asyncio.wait_for(a.receive(one), 5))["type"] == "y"
    await a.group_discard("g", one)
    await a.flush()


asyncio.run(main())
