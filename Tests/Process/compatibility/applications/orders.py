# SPDX-License-Identifier: Apache-2.0
"""A shop sends its orders to dramatiq. Every order that was accepted is shipped, and none is shipped twice."""
import os
import subprocess
import sys
import time
import uuid
from pathlib import Path

import dramatiq
import redis
from dramatiq.brokers.redis import RedisBroker

from master import SECONDS, master

# The shop sends no order again by itself: it may be queued already. Workers ask again as often as they like.
broker = RedisBroker(
    client=master(retries=0 if __name__ == "__main__" else 30), heartbeat_timeout=10_000, maintenance_chance=100_000)
dramatiq.set_broker(broker)
book = Path("shipped")


@dramatiq.actor(max_retries=50, max_backoff=1000)
def ship(order):
    time.sleep(0.01)
    with open(book, "a") as file:
        file.write(order + "\n")


def start_worker():
    return subprocess.Popen(
        [sys.executable, "-m", "dramatiq", "orders", "--processes", "1", "--threads", "2"],
        env=os.environ | {"PYTHONPATH": str(Path(__file__).parent)}, stderr=subprocess.DEVNULL)


def waiting():
    """How many orders are in the queue or on their way."""
    try:
        return broker.do_qsize("default")
    except redis.RedisError as error:
        return error


def main():
    """Sends orders, then waits until none is left in the queue."""
    end = time.monotonic() + SECONDS
    accepted, refused = set(), 0
    book.touch()
    worker = start_worker()
    while time.monotonic() < end:
        order = uuid.uuid4().hex
        try:
            ship.send(order)
            accepted.add(order)
        except Exception:                                       # the broker's or the client's
            refused += 1
        time.sleep(0.02)

    # Who takes over orders whose delivery was lost on the way: a worker that comes after the death of the last.
    left = None
    for patience in 20, 60:
        end = time.monotonic() + patience
        while time.monotonic() < end and (left := waiting()):
            time.sleep(1)
        worker.terminate()
        worker.wait()
        if not left:
            break
        time.sleep(10)
        worker = start_worker()
    shipped = book.read_text().split()
    lost, twice = len(accepted - set(shipped)), len(shipped) - len(set(shipped))
    print(f"orders: {len(accepted):,} accepted, {refused} refused or unknown, {lost} lost, {twice} shipped twice, {left} left")
    sys.exit(lost > 0 or twice > 0 or len(accepted) < 100)


if __name__ == "__main__":
    main()
