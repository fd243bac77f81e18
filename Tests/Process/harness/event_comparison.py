# SPDX-License-Identifier: Apache-2.0
"""Collects the keyspace events of each command, so that those of two servers can be compared."""

from reply_comparison import Wire3

#: Send this after each command. Its event separates the command's events from the next ones.
MARKER = ["INCR", "marker"]
_MARKER_EVENT = [b"__keyevent@0__:incrby", b"marker"]
#: kvd runs GEORADIUS with STORE as GEOSEARCHSTORE.
SYNONYMS = {"georadiusstore": "geosearchstore"}


class EventListener:
    """A connection that receives every class of events that kvd has."""

    def __init__(self, port):
        self._connection = Wire3(port, timeout=30)
        self._connection.call("CONFIG", "SET", "notify-keyspace-events", "EAnoc")
        self._connection.call("PSUBSCRIBE", "*")

    def until_marker(self):
        """The (event, key) pairs before the next marker."""
        events = []
        while (message := self._connection.receive())[2:] != _MARKER_EVENT:
            name = message[2].decode().partition(":")[2]
            events.append((SYNONYMS.get(name, name), message[3].decode()))
            # Redis reports the new key before `rename_from`, and kvd after it.
            if name == "rename_from" and len(events) > 1 and events[-2][0] == "new":
                events[-2:] = events[-1], events[-2]
        return events
