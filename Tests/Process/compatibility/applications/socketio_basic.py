# SPDX-License-Identifier: Apache-2.0
"""python-socketio: an event from one process reaches the clients of another."""
import threading
import time

import socketio

from common import URL, until

receiver = socketio.RedisManager(URL)
sender = socketio.RedisManager(URL, write_only=True)
received = []


def listen():
    for message in receiver._listen():
        received.append(message)


threading.Thread(target=listen, daemon=True).start()
time.sleep(1)
sender._publish({"method": "emit", "event": "x", "data": 1, "namespace": "/", "host_id": "1"})
until(lambda: received, 8)
