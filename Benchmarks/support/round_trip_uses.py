# SPDX-License-Identifier: Apache-2.0
"""The rows of round_trips.py: what each one sends, and which replies it expects."""

import itertools
import threading
import time
import uuid
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass, field
from functools import partial
from typing import Literal

import wire
from cluster import Member, expect, wait_until

#: A command and its expected reply.
Step = tuple[tuple[object, ...], object]
#: Performs a use once, and returns its seconds.
Measure = Callable[[], float]

DEPTH = 20
SHORT_SCRIPT = "return redis.call('INCR', KEYS[1])"
SLOW_SCRIPT = "for i = 1, 20000000 do end return redis.call('SET', KEYS[1], 'done')"
PUSH_SCRIPT = "return redis.call(ARGV[1], KEYS[1], unpack(ARGV, 2))"


@dataclass(frozen=True)
class Trial:
    """The connections and the unused key for one figure."""

    member: Member
    #: The connection to `member` whose replies are timed.
    client: wire.Wire
    #: The connection that pushes jobs, or writes in the background.
    writer: wire.Wire
    #: The seconds of one round trip.
    round_trip: float
    key: bytes = field(default_factory=lambda: uuid.uuid4().hex.encode())


@dataclass(frozen=True)
class Use:
    name: str
    title: str
    prepare: Callable[[Trial], AbstractContextManager[Measure]]
    goal: int = 1
    #: The member of `Trial.writer`. A "follower" is never the member of the timed client.
    writer: Literal["same", "leader", "follower"] = "same"
    #: True if it depends on the scripts that ran before. It is then measured only once.
    needs_new_cluster: bool = False


def send(connection: wire.Wire, steps: list[Step]) -> float:
    """Sends the commands as one pipeline. Returns the time at which it began to send."""
    data = b"".join(wire.encode(*command) for command, _ in steps)
    start = time.monotonic()
    connection.send_bytes(data)
    return start


def verify(connection: wire.Wire, steps: list[Step]) -> None:
    for command, expected in steps:
        reply = connection.receive()
        expect(reply == expected, f"{command[0]} returned {reply!r}, not {expected!r}")


def exchange(connection: wire.Wire, steps: list[Step]) -> float:
    start = send(connection, steps)
    verify(connection, steps)
    return time.monotonic() - start


def set_key(key: bytes, value: bytes = b"value") -> list[Step]:
    return [(("SET", key, value), "OK")]


def get_key(key: bytes, value: bytes = b"value") -> list[Step]:
    return [(("GET", key), value)]


def set_two(key: bytes) -> list[Step]:
    return [(("MSET", key, "value", key + b":other", "other"), "OK")]


def get_two(key: bytes) -> list[Step]:
    return [(("MGET", key, key + b":other"), [b"value", b"other"])]


def set_and_get(key: bytes) -> list[Step]:
    value = uuid.uuid4().bytes
    return set_key(key, value) + get_key(key, value)


def get_and_expire(key: bytes) -> list[Step]:
    return [*get_key(key), (("EXPIRE", key, 3600), 1)]


def in_multi(steps: list[Step]) -> list[Step]:
    queued = [(command, "QUEUED") for command, _ in steps]
    return [(("MULTI",), "OK"), *queued, (("EXEC",), [reply for _, reply in steps])]


def in_script(steps: list[Step]) -> list[Step]:
    return [
        (("EVAL", PUSH_SCRIPT, 1, key, name, *rest), reply) for (name, key, *rest), reply in steps
    ]


def transaction(key: bytes) -> list[Step]:
    return in_multi(set_and_get(key))


@contextmanager
def strings(steps: Callable[[bytes], list[Step]], depth: int, trial: Trial) -> Iterator[Measure]:
    keys = [b"%s:%d" % (trial.key, number) for number in range(depth)]
    exchange(trial.client, [step for key in keys for step in set_two(key)])
    yield lambda: exchange(trial.client, [step for key in keys for step in steps(key)])


@contextmanager
def pops(trial: Trial) -> Iterator[Measure]:
    def measure() -> float:
        trial.client.call("RPUSH", trial.key, *range(500))
        time.sleep(trial.round_trip)
        return exchange(trial.client, [(("LPOP", trial.key), b"%d" % n) for n in range(500)])

    yield measure


@contextmanager
def scripts(trial: Trial, *, is_warm: bool = True, after_slow: bool = False) -> Iterator[Measure]:
    digest, counts = trial.client.call("SCRIPT", "LOAD", SHORT_SCRIPT), itertools.count(1)

    def calls(count: int) -> list[Step]:
        return [(("EVALSHA", digest, 1, trial.key), next(counts)) for _ in range(count)]

    if is_warm:
        # Release 0.3.0 needs hundreds of runs. Without MULTI, they would go one by one.
        exchange(trial.client, in_multi(calls(600)))
    if after_slow:
        exchange(trial.writer, [(("EVAL", SLOW_SCRIPT, 1, "slow"), "OK")])
        # The other members finish the script meanwhile, so its CPU time is not counted.
        time.sleep(0.5)
    yield lambda: exchange(trial.client, calls(DEPTH))


@contextmanager
def check_and_set(trial: Trial) -> Iterator[Measure]:
    exchange(trial.client, set_key(trial.key))
    stages = [(("WATCH", trial.key), "OK")], get_key(trial.key), in_multi(set_key(trial.key))
    yield lambda: sum(exchange(trial.client, steps) for steps in stages)


def list_job(key: bytes, job: bytes) -> tuple[Step, Step]:
    return (("RPUSH", key, job), 1), (("BLPOP", key, 0), [key, job])


def sorted_set_job(key: bytes, job: bytes) -> tuple[Step, Step]:
    return (("ZADD", key, 1, job), 1), (("BZPOPMIN", key, 0), [key, job, b"1"])


def stream_job(key: bytes, job: bytes) -> tuple[Step, Step]:
    read = ("XREADGROUP", "GROUP", "workers", "one", "COUNT", 1, "BLOCK", 0, "STREAMS", key, ">")
    return (("XADD", key, job, "job", job), job), (read, [[key, [[job, [b"job", job]]]]])


@contextmanager
def worker(
    job: Callable[[bytes, bytes], tuple[Step, Step]],
    wrap: Callable[[list[Step]], list[Step]],
    trial: Trial,
) -> Iterator[Measure]:
    """Measures from sending a push until a worker that was already waiting has the job."""
    numbers = itertools.count(1)
    if job is stream_job:
        trial.client.call("XGROUP", "CREATE", trial.key, "workers", "$", "MKSTREAM")

    def is_blocked() -> bool:
        return trial.member.info("clients")["blocked_clients"] == "1"

    def measure() -> float:
        push, pop = job(trial.key, b"%d-0" % next(numbers))
        sent = send(trial.client, [pop])
        wait_until("the worker blocks", is_blocked, 10)
        # The worker's first attempt, which finds nothing, takes up to two round trips.
        time.sleep(max(0, sent + 2.5 * trial.round_trip - time.monotonic()))
        start = send(trial.writer, wrap([push]))
        verify(trial.client, [pop])
        seconds = time.monotonic() - start
        verify(trial.writer, wrap([push]))
        return seconds

    yield measure


@contextmanager
def read_under_writes(trial: Trial) -> Iterator[Measure]:
    """Reads a counter that the writer increments ten times per round trip, without waiting."""
    stopping, acknowledged = threading.Event(), 0

    def write() -> None:
        while not stopping.wait(trial.round_trip / 10):
            trial.writer.send("INCR", trial.key)
        trial.writer.send("PING")

    def collect() -> None:
        nonlocal acknowledged
        while (reply := trial.writer.receive()) != "PONG":
            expect(reply == acknowledged + 1, f"INCR returned {reply!r} after {acknowledged}")
            acknowledged = reply

    def measure() -> float:
        least, start = acknowledged, time.monotonic()
        value = int(trial.client.call("GET", trial.key) or 0)
        expect(value >= least, f"a stale read: {value}, after {least} was acknowledged")
        return time.monotonic() - start

    with ThreadPoolExecutor() as pool:
        tasks = [pool.submit(write), pool.submit(collect)]
        try:
            wait_until("the first writes are acknowledged", lambda: acknowledged >= 10, 10)
            yield measure
        finally:
            stopping.set()
            for task in tasks:
                task.result()


def worker_uses() -> Iterator[Use]:
    for kind, job in (("list", list_job), ("zset", sorted_set_job), ("stream", stream_job)):
        push, pop = (command[0] for command, _ in job(b"", b""))
        for name, where, wrap, goal, writer in (
            ("same", "on its member", list, 2, "same"),
            ("multi", "in `MULTI` on its member", in_multi, 2, "same"),
            ("script", "in a script on its member", in_script, 2, "same"),
            ("from-leader", "on the leader", list, 3, "leader"),
            ("from-follower", "on another member that follows", list, 3, "follower"),
        ):
            title = f"A waiting `{pop}`, from `{push}` {where}"
            yield Use(f"worker-{kind}-{name}", title, partial(worker, job, wrap), goal, writer)


def pipeline(name: str, content: str, steps: Callable[[bytes], list[Step]]) -> Use:
    title = f"A pipeline of {DEPTH} × {content}"
    return Use(f"pipeline-{name}", title, partial(strings, steps, DEPTH))


SCRIPTS = f"A pipeline of {DEPTH} short scripts"
USES = [
    Use("set", "`SET`", partial(strings, set_key, 1)),
    Use("mset", "`MSET`", partial(strings, set_two, 1)),
    Use("get", "`GET`", partial(strings, get_key, 1)),
    Use("mget", "`MGET`", partial(strings, get_two, 1)),
    Use(
        "read-under-writes",
        "`GET`, under writes through another member that follows",
        read_under_writes,
        writer="follower",
    ),
    pipeline("set", "`SET`", set_key),
    pipeline("get", "`GET`", get_key),
    pipeline("multi", "`MULTI`", transaction),
    pipeline("mixed", "(`SET`, `GET`)", set_and_get),
    pipeline("expire", "(`GET`, `EXPIRE`)", get_and_expire),
    Use("pipeline-lpop", "A pipeline of 500 × `LPOP`", pops),
    Use("scripts-steady", f"{SCRIPTS}, in steady use", scripts),
    Use(
        "scripts-start",
        f"{SCRIPTS}, soon after a start",
        partial(scripts, is_warm=False),
        goal=2,
        needs_new_cluster=True,
    ),
    Use(
        "scripts-after-slow",
        f"{SCRIPTS}, after another script of 20 million iterations",
        partial(scripts, after_slow=True),
        needs_new_cluster=True,
    ),
    Use("watch", "`WATCH`, `GET` and `MULTI`, one after the other", check_and_set, goal=3),
    *worker_uses(),
]
