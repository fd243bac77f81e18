# SPDX-License-Identifier: Apache-2.0
"""Reads a server's command table, and derives calls from the syntax of a command.

A derived call has the required arguments, and the first of each set of alternatives. The key
specifications tell which arguments are keys. Every other argument gets its value by its name.
"""

import itertools
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import wire
from command_operands import LARGE, SMALL, Size, expand
from sharded import fields

#: The template for an argument of each name. Any other argument is 1.
ARGUMENTS = {
    **dict.fromkeys(["member", "field", "element", "pivot", "item"], "{element}"),
    **dict.fromkeys(["start", "min", "index", "offset"], "{first}"),
    **dict.fromkeys(["stop", "end", "max"], "{last}"),
    **dict.fromkeys(["count", "threshold"], "{count}"),
    **dict.fromkeys(["field-count", "numids"], "{width}"),
    **dict.fromkeys(["seconds", "milliseconds"], "{ttl}"),
    **dict.fromkeys(["cursor", "min-idle-milliseconds"], "0"),
    **dict.fromkeys(["channel", "shardchannel"], "channel:{item}"),
    **dict.fromkeys(["key-count", "number"], "2"),
    **dict.fromkeys(["id", "score"], "{item}"),
    "value": "{short}",
    "message": "{value}",
    "unix-seconds": "{unix_seconds}",
    "unix-milliseconds": "{unix_milliseconds}",
    "longitude": "{longitude}",
    "latitude": "{latitude}",
    "radius": "15000",
    "pattern": "*",
    "group": "group",
    "consumer": "consumer",
    "last-id": "{unix_seconds}",
    "command": "GET",
    "argument": "key",
    "json": "7",
    "error-rate": "0.01",
    "capacity": "{size}",
}
_NEW = dict.fromkeys(["member", "field", "element", "item"], "{new}")

#: The operands to try for a command of each ACL category or, failing that, of each group. They
#: are tried in order until the command does real work. Each replaces some of `ARGUMENTS`.
OPERANDS: dict[str, list[dict[str, str]]] = {
    "@hyperloglog": [{"key": "@hyperloglog"} | _NEW],
    "@geo": [{"key": "@geo"}],
    "string": [
        {"key": "@string", "value": "{value}", "end": "-1"},
        {"key": "@number"},
        {"key": "@string", "value": "{stored}"},
        {"key": "@none", "value": "{value}"},
    ],
    "list": [{"key": "@list"}, {"key": "@list"} | _NEW],
    "set": [{"key": "@set"}, {"key": "@set"} | _NEW],
    "hash": [
        {"key": "@hash"},
        {"key": "@counters"},
        {"key": "@expiring-fields"},
        {"key": "@hash"} | _NEW,
    ],
    "sorted-set": [
        {"key": "@zset"},
        {"key": "@zset"} | _NEW,
        {"key": "@equal-scores", "min": "[{element}", "max": "[{last_element}"},
    ],
    "stream": [
        {"key": "@stream"},
        {"key": "@stream", "consumer": "{new}"},
        {"key": "@stream", "group": "{new}"},
    ],
    "json": [
        *({"key": "@json", "path": f"$.{name}"} for name in ("array", "object", "number", "flag")),
        {"key": "@json", "path": "$.text", "json": '"{short}"'},
    ],
    "bf": [{"key": "@bloom"}, {"key": "@bloom"} | _NEW, {"key": "@none"}],
}
_ANY_TYPE = [{"key": "@hash"}, {"key": "@expiring"}, {"key": "@numbers"}]


@dataclass(frozen=True)
class Command:
    #: Such as "get" or "xinfo|stream".
    name: str
    group: str
    flags: list[str]
    categories: list[str]
    has_keys: bool
    #: As in the reply of COMMAND DOCS.
    arguments: list[Any]


def read_table(connection: wire.Wire) -> dict[str, Command]:
    """Every command and subcommand that can be called."""
    table = {}

    def add(entries: list[Any], documents: list[Any], parent_group: bytes) -> None:
        documented = fields(documents)
        for name, arity, flags, _, _, _, categories, _, key_specs, subcommands in entries:
            document = fields(documented.get(name.decode(), []))
            name = name.decode().lower()
            group = document.get("group", parent_group)
            add(subcommands, document.get("subcommands", []), group)
            if not subcommands or arity == -1:
                arguments = document.get("arguments", [])
                table[name] = Command(
                    name, group.decode(), flags, categories, bool(key_specs), arguments
                )

    add(connection.call("COMMAND"), connection.call("COMMAND", "DOCS"), b"")
    return dict(sorted(table.items()))


def derive(command: Command, size: Size, connection: wire.Wire) -> Iterator[str]:
    """Templates for calls of the command, the most likely first."""
    kinds = [kind for kind in (*command.categories, command.group) if kind in OPERANDS]
    syntax = list(_syntax(command.arguments, size, command.has_keys))
    name = command.name.upper().replace("|", " ")
    for operands in OPERANDS[kinds[0]] if kinds else _ANY_TYPE:
        values = ARGUMENTS | operands
        words = [
            values.get(word[1:], "1") if word[0] == "?" and word[1:] else word for word in syntax
        ]
        keys = _find_keys(name, syntax, words, connection) if command.has_keys else {}
        numbers = itertools.chain([""], itertools.count(2))
        for position, is_overwritten in keys.items():
            is_output = is_overwritten and len(keys) > 1 and syntax[position] != "?key"
            words[position] = "@none" if is_output else f"{operands['key']}{next(numbers)}"
        yield " ".join([name, *words])


def _syntax(arguments: list[Any], size: Size, has_keys: bool) -> Iterator[str]:
    """The words of a template, with "?name" for each argument that needs a value."""
    for argument in map(fields, arguments):
        flags, kind = argument.get("flags", []), argument["type"]
        token = [argument["token"].decode()] if "token" in argument else []
        if kind == b"pure-token":
            words = []
        elif kind in (b"oneof", b"block"):
            parts = argument["arguments"][: 1 if kind == b"oneof" else None]
            words = list(_syntax(parts, size, has_keys))
        else:
            words = ["?" + argument["name"].decode()]
        repeats = "multiple" in flags and words != ["?path"]
        if "optional" in flags:
            is_count = token + words in (["?count"], ["COUNT", "?count"]) and size is LARGE
            is_operand = not token and (repeats or words == ["?path"])
            if not (has_keys and (is_count or is_operand)):
                continue
        if repeats:
            words = words * 2 if {"?key", "?source"} & set(words) else ["[", *words, "]"]
        yield from token + words


def _find_keys(
    name: str, syntax: list[str], words: list[str], connection: wire.Wire
) -> dict[int, bool]:
    """The positions of the keys among the words, and whether the command overwrites each."""
    marked = [
        word if original[0] != "?" or original.endswith("count") else f"?{position}"
        for position, (original, word) in enumerate(zip(syntax, words, strict=True))
    ]
    call = expand(" ".join([name, *marked]), SMALL).commands[0]
    connection.send("COMMAND", "GETKEYSANDFLAGS", *call)
    reply = connection.receive()
    if isinstance(reply, wire.ReplyError):
        return {}
    return dict(sorted((int(key[1:]), "OW" in flags) for key, flags in reply if key[:1] == b"?"))
