# SPDX-License-Identifier: Apache-2.0
"""The small and large operands of command_costs.py, and the templates that refer to them.

A template is a list of words, separated by spaces:

    @set, @set2   a key that `FILLINGS` fills. The second shares half of the elements of the first.
    @none         a key that does not exist
    {element}     a placeholder of `_placeholders`
    [ words ]     repeated for each element that one call names
    [[ words ]]   repeated for each element of a collection
    ;             the end of a command
"""

import functools
import hashlib
import json
import random
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass

Words = list[str]


@dataclass(frozen=True)
class Size:
    name: str
    string_bytes: int
    #: The elements of a collection.
    elements: int
    #: The elements that a call names in its arguments.
    width: int
    #: The elements that a call selects with a range or a count.
    count: int
    #: How many calls can each work on other elements of one collection.
    shares: int


SMALL = Size("small", string_bytes=16, elements=10, width=1, count=5, shares=1)
LARGE = Size("large", string_bytes=65_536, elements=1000, width=100, count=100, shares=8)

#: Stands for the reply to the last command of the setup, which differs between servers.
REPLY = "<reply>"
#: Stands for the number of the turn, in as many digits.
TURN = "<turn>"
SCRIPT = "return {redis.call('GET', KEYS[1]), #ARGV}"
_KEY = re.compile(r"@([a-z-]+)(\d*)")


@functools.cache
def _text(length: int, seed: int) -> str:
    return random.Random(seed).randbytes(length // 2).hex()


def _element(number: int) -> str:
    return f"element:{number:06}"


@functools.cache
def _position(size: Size, number: int) -> tuple[str, str]:
    """A longitude and a latitude. Collections of all sizes have the same density."""
    draw, degrees = random.Random(number), (size.elements / 1000) ** 0.5
    return tuple(f"{center + (draw.random() - 0.5) * degrees:.6f}" for center in (13, 52))


def _library(name: str, functions: int) -> str:
    lines = (
        f"redis.register_function{{function_name = '{name}_{number}', flags = {{'no-writes'}}, "
        f"callback = function(KEYS, ARGV) {SCRIPT} end}}"
        for number in range(functions)
    )
    return "\n".join([f"#!lua name={name}", *lines])


def _document(numbers: range) -> str:
    members = {_element(number): number for number in numbers}
    scalars = {"number": 2, "text": "text", "flag": True}
    return json.dumps(scalars | {"array": list(numbers), "object": members})


def _hash(key: str, numbers: range, value: Callable[[int], object]) -> list[object]:
    return ["HSET", key, *(word for n in numbers for word in (_element(n), value(n)))]


def _sorted_set(key: str, numbers: range, score: Callable[[int], int]) -> list[object]:
    return ["ZADD", key, *(word for n in numbers for word in (score(n), _element(n)))]


def _stream(key: str, _: Size, numbers: range) -> list[list[object]]:
    """All entries are pending in the group `group`, and new to the group `behind`."""
    return [
        *(["XADD", key, number + 1, "field", _text(16, number)] for number in numbers),
        *(["XGROUP", "CREATE", key, group, 0] for group in ("group", "behind")),
        ["XREADGROUP", "GROUP", "group", "consumer", "STREAMS", key, ">"],
    ]


#: For each kind of key, the commands that create one with the numbered elements.
FILLINGS: dict[str, Callable[[str, Size, range], list[list[object]]]] = {
    "none": lambda key, size, numbers: [],
    "string": lambda key, size, numbers: [["SET", key, _text(size.string_bytes, numbers[0])]],
    "short": lambda key, size, numbers: [["SET", key, _text(16, 0)]],
    "prose": lambda key, size, numbers: [["SET", key, _text(size.elements, numbers[0])]],
    "number": lambda key, size, numbers: [["SET", key, 1000]],
    "expiring": lambda key, size, numbers: [["SET", key, _text(size.string_bytes, 0), "EX", 9000]],
    "last-bit": lambda key, size, numbers: [["SETBIT", key, size.string_bytes * 8 - 1, 1]],
    # Ten times the elements make the large one dense. PFCOUNT caches its result.
    "hyperloglog": lambda key, size, numbers: [
        ["PFADD", key, *map(_element, range(numbers.start * 10, numbers.stop * 10))],
        ["PFCOUNT", key],
    ],
    "list": lambda key, size, numbers: [["RPUSH", key, *map(_element, numbers)]],
    "numbers": lambda key, size, numbers: [["RPUSH", key, *(n * 7919 % 10007 for n in numbers)]],
    "set": lambda key, size, numbers: [["SADD", key, *map(_element, numbers)]],
    "small-set": lambda key, size, numbers: [["SADD", key, *map(_element, numbers[:10])]],
    "integers": lambda key, size, numbers: [["SADD", key, *numbers]],
    "hash": lambda key, size, numbers: [_hash(key, numbers, lambda n: _text(16, n))],
    "counters": lambda key, size, numbers: [_hash(key, numbers, int)],
    "expiring-fields": lambda key, size, numbers: [
        _hash(key, numbers, lambda n: _text(16, n)),
        ["HEXPIRE", key, 9000, "FIELDS", len(numbers), *map(_element, numbers)],
    ],
    "zset": lambda key, size, numbers: [_sorted_set(key, numbers, int)],
    "equal-scores": lambda key, size, numbers: [_sorted_set(key, numbers, lambda n: 0)],
    "geo": lambda key, size, numbers: [
        ["GEOADD", key, *(word for n in numbers for word in (*_position(size, n), _element(n)))]
    ],
    "stream": _stream,
    "json": lambda key, size, numbers: [["JSON.SET", key, "$", _document(numbers)]],
    "bloom": lambda key, size, numbers: [
        ["BF.RESERVE", key, 0.001, size.elements * 10],
        ["BF.MADD", key, *map(_element, numbers)],
    ],
}


def filling(operand: str, key: str, size: Size) -> list[list[object]]:
    """The commands that give `key` the value of an operand such as "@set2"."""
    kind, number = _KEY.fullmatch(operand).groups()
    first = size.elements // 2 if number == "2" else 0
    return FILLINGS[kind](key, size, range(first, first + size.elements))


def _placeholders(size: Size, call: int, first: int, item: int) -> dict[str, Callable[[], object]]:
    return {
        "call": lambda: call,
        "ordinal": lambda: call + 1,
        "turn": lambda: TURN,
        "size": lambda: size.elements,
        "width": lambda: size.width,
        "count": lambda: size.count,
        # The numbers of the call's first and last elements, and of the current one in a repetition.
        "first": lambda: first,
        "last": lambda: first + size.count - 1,
        "item": lambda: item,
        "element": lambda: _element(item),
        "last_element": lambda: _element(first + size.count - 1),
        "new": lambda: f"another:{item:06}",
        "longitude": lambda: _position(size, item + 1)[0],
        "latitude": lambda: _position(size, item + 1)[1],
        "short": lambda: f"value:{call:010}",
        "value": lambda: _text(size.string_bytes, 1 + call % 2),
        # The value of @string.
        "stored": lambda: _text(size.string_bytes, 0),
        "document": lambda: _document(range(size.elements)),
        "ttl": lambda: 1_000_000 + call * 1000,
        "unix_seconds": lambda: 4_000_000_000 + call,
        "unix_milliseconds": lambda: 4_000_000_000_000 + call,
        "script": lambda: SCRIPT,
        "new_script": lambda: f"{SCRIPT} -- {call}",
        "sha1": lambda: hashlib.sha1(SCRIPT.encode()).hexdigest(),
        "library": lambda: _library(f"library{call}", size.width),
        "reply": lambda: REPLY,
    }


@dataclass(frozen=True)
class Expansion:
    commands: list[Words]
    #: The operand, such as "@set", of each key in the commands.
    keys: dict[str, str]


def expand(template: str, size: Size, call: int = 0, copy: int = 0) -> Expansion:
    """The commands of the call with this number, on the copy of the operands with this number."""
    commands, keys = [[]], {}
    first = size.elements // 5 + call % size.shares * size.width
    for word, item in _repeated(template.split(), size, first):
        if "{" in word:
            word = re.sub(r"{(\w+)}", functools.partial(_fill_in, size, call, first, item), word)
        if word == ";":
            commands.append([])
        elif (key := _KEY.fullmatch(word)) and key[1] in FILLINGS:
            commands[-1].append(f"{word[1:]}:{copy}")
            keys[commands[-1][-1]] = word
        else:
            commands[-1].append(word)
    return Expansion([command for command in commands if command], keys)


_cached_placeholders = functools.lru_cache(1)(_placeholders)


def _fill_in(size: Size, call: int, first: int, item: int, name: re.Match) -> str:
    return str(_cached_placeholders(size, call, first, item)[name[1]]())


def _repeated(words: Words, size: Size, first: int) -> Iterator[tuple[str, int]]:
    """Each word, with the number of the element that it refers to."""
    items = {"[": range(first, first + size.width), "[[": range(size.elements)}
    remaining = iter(words)
    for word in remaining:
        if word in items:
            body = list(iter(remaining.__next__, "]" * len(word)))
            yield from ((part, item) for item in items[word] for part in body)
        else:
            yield word, first
