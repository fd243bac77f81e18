# SPDX-License-Identifier: Apache-2.0
"""kombu: a queue, messages that are given back, and an exchange that brings each message to two queues."""
from kombu import Connection, Consumer, Exchange, Producer, Queue

from common import URL

with Connection(URL) as connection:
    with connection.SimpleQueue("simple") as queue:
        queue.put({"n": 1})
        queue.put({"n": 2})
        assert queue.qsize() == 2
        queue.get(timeout=5).requeue()
        messages = [queue.get(timeout=5) for _ in range(2)]
        assert sorted(message.payload["n"] for message in messages) == [1, 2]
        for message in messages:
            message.ack()
    news = Exchange("news", "topic")
    queues = [Queue(name, news, routing_key=key) for name, key in (("all", "#"), ("sport", "sport.*"))]
    received = []

    def take(body, message):
        received.append((message.delivery_info["routing_key"], body))
        message.ack()

    with Consumer(connection, queues, callbacks=[take]):
        producer = Producer(connection)
        for key in ("sport.chess", "weather"):
            producer.publish(key.upper(), exchange=news, routing_key=key)
        while len(received) < 3:
            connection.drain_events(timeout=5)
    assert sorted(received) == [("sport.chess", "SPORT.CHESS")] * 2 + [("weather", "WEATHER")]
