# SPDX-License-Identifier: Apache-2.0
"""What the tests of `kvcli region` share: two primaries at once, and the files of a rejoin."""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from regions import Region
from sharded import expect_equal, pipeline


def shipping_settings(primary: Region, standby: Region) -> None:
    """Lets each cluster follow the other as the user `standby`."""
    password = primary.folder / "standby-password"
    password.write_text("shipping\n")
    for member in primary.members + standby.members:
        member.environment |= {
            "KVD_STANDBY_USER": "standby",
            "KVD_STANDBY_PASSWORD_FILE": str(password),
        }
    for member in standby.members:
        member.environment["KVD_STANDBY_OF"] = ",".join(primary.addresses)


def add_shipping_user(region: Region) -> None:
    region.call("ACL", "SETUSER", "standby", "on", ">shipping", "+kv.ship")


@contextmanager
def small_pair(groups: int, **settings: Any) -> Iterator[tuple[Region, Region]]:
    """A primary and a standby with one node each, which `split` can separate."""
    settings = {"election_timeout": 300} | settings
    with Region(1, groups, **settings) as primary, Region(1, 1, **settings) as standby:
        shipping_settings(primary, standby)
        add_shipping_user(primary.start())
        standby.start().wait_for(primary)
        yield primary, standby


def split(old: Region, new: Region) -> None:
    """Promotes the standby so that the primary cannot learn of it."""
    new.wait_for(old)
    old.call("ACL", "SETUSER", "standby", "-kv.ship")
    new.wait_problem("+kv.ship")
    new.kvcli("region", "promote", "--yes")
    add_shipping_user(new)


def send(region: Region, commands: str) -> list[Any]:
    """Runs commands, separated by semicolons, on one connection."""
    with region.proxy() as connection:
        return pipeline(connection, [[*command.split()] for command in commands.split(";")])


class Report:
    """Runs `kvcli region rejoin`, and reads the folder that it has added."""

    def __init__(self, old: Region, new: Region, *options: object, code: int = 0) -> None:
        earlier = set(old.folder.glob("rejoin-*"))
        primary = ",".join(new.addresses)
        self.output = old.kvcli(
            "region", "rejoin", "--primary", primary, "--output", old.folder, *options, code=code
        )
        added = set(old.folder.glob("rejoin-*")) - earlier
        expect_equal(len(added), 1, f"new folders after '{self.output}'")
        self.folder = added.pop()
        self.text = (self.folder / "report.txt").read_text()
        matches = re.finditer(r'^\S+ db=0 key="([^"]*)".*', self.text, re.MULTILINE)
        #: The line of each key of database 0.
        self.lines = {match[1]: match[0] for match in matches}

    def expect(self, **wanted: str) -> None:
        """Checks exactly which keys have each decision. They are separated by spaces."""
        for decision, keys in wanted.items():
            found = sorted(key for key, line in self.lines.items() if line.split()[0] == decision)
            expect_equal(found, sorted(keys.split()), f"the keys with '{decision}'")
