# SPDX-License-Identifier: Apache-2.0
"""A switch names everything that the standby lacks and refuses, and a promotion warns of it."""

# [test]
# topic = "regions"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 25
# cores = 0.25
# settings = ["sharded"]

import argparse
from collections.abc import Iterator
from contextlib import contextmanager

import _harness  # noqa: F401
from archives import Archive
from cluster import Member, expect
from proxied import IS_SHARDED, group_count
from regions import Region
from rejoins import add_shipping_user, shipping_settings
from script import run, say
from sharded import add_check_names, expect_equal, expect_error, select_checks


@contextmanager
def archived_pair(archive: Archive) -> Iterator[tuple[Region, Region]]:
    """A primary with an archive, and a standby of two nodes without one."""
    with Region(1, group_count(), archive=archive.url) as primary, Region(2, 1) as standby:
        shipping_settings(primary, standby)
        add_shipping_user(primary.start())
        standby.start().wait_for(primary)
        yield primary, standby


def reconfigure(region: Region, member: Member, **settings: object) -> None:
    """Restarts a node with other options. None removes one."""
    for name, value in settings.items():
        member.environment.pop(f"KVD_{name.upper()}", None)
        if value is not None:
            member.environment[f"KVD_{name.upper()}"] = str(value)
    member.kill()
    region.restart(member)


def expect_texts(output: str, *texts: str) -> None:
    for text in texts:
        expect(text in output, f"expected '{text}' in: {output}")


def everything_is_named(archive: Archive) -> None:
    with archived_pair(archive) as (primary, standby):
        wrong = primary.folder / "wrong"
        wrong.write_text("wrong\n")
        reconfigure(primary, primary.node(1), standby_password_file=wrong)
        reconfigure(
            standby, standby.node(2), archive=f"{archive.url}/no/parent", proxy_address=None
        )
        standby.wait_for(primary)
        output = standby.kvcli("region", "switch", code=1)
        expect_texts(
            output,
            "--archive is not set on node 1 of the standby",
            "it does not work on node 2 of the standby (cannot create",
            "node 1 of the primary cannot follow this cluster",
            "rejected the password of user 'standby'",
            "nothing was changed",
        )
        expect_equal("proxy port" in output, IS_SHARDED, f"the proxy port in '{output}'")
        expect_equal(primary.call("INCR", "key"), 1, "a write after the refusal")

        wrong.write_text("shipping\n")
        for member in standby.members:
            standby.configure(member)
            reconfigure(standby, member, archive=archive.url)
        standby.wait_for(primary)
        expect_texts(
            standby.kvcli("region", "switch", "--check"), "is ready", "Nothing was changed"
        )
        expect_equal(primary.region()["state"], "primary", "the state after --check")
        expect(
            "Warning" not in standby.kvcli("region", "switch"), "a complete standby has warnings"
        )
        expect_texts(standby.kvcli("region", "switch", "--check", code=1), "must name a standby")


def forced_switch(archive: Archive) -> None:
    with archived_pair(archive) as (primary, standby):
        standby.kvcli("region", "switch", "--check", code=1)
        standby.kvcli("region", "switch", "--check", "--force", code=128)
        with standby.proxy() as connection:
            expect_error(connection, "KV.REGION CHECK", "wrong number")
            expect_error(connection, "KV.REGION CHECK token id host:1", "expected a cluster id")
            expect_error(connection, f"KV.REGION CHECK {'t' * 65}", "expected a token")
        output = standby.kvcli("region", "switch", "--force")
        expect_texts(output, "Warning", "not set on nodes 1, 2", "is now the primary")
        primary.expect_copy_of(standby)


def lost_primary(archive: Archive) -> None:
    """The standby has recorded that the primary had an archive."""
    with archived_pair(archive) as (primary, standby):
        primary.end()
        standby.end()
        output = standby.start().kvcli("region", "promote", "--yes")
        expect_texts(output, "The continuous backup would end", "is now the primary")


def logins(_: Archive) -> None:
    with Region(1, group_count()) as primary, Region(1, 1) as standby:
        shipping_settings(primary, standby)
        add_shipping_user(primary.start())
        standby.start().wait_for(primary)
        east, west = primary.folder / "east", primary.folder / "west"
        east.write_text("east\n")
        west.write_text("west\n")

        def check(ours: object, theirs: object, code: int) -> str:
            login = ["--password-file", ours] if ours else []
            command = ("region", "switch", "--check", "--primary-password-file", theirs)
            return standby.kvcli(*login, "--timeout", 20, *command, code=code)

        reconfigure(primary, primary.node(1), password_file=east)
        expect_texts(check(None, east, 1), "the password of the user default")
        reconfigure(standby, standby.node(1), password_file=west)
        expect_texts(check(west, east, 1), "not the primary's on node 1", "WRONGPASS")
        unreachable = ("--primary", standby.addresses[0])
        output = standby.kvcli("--password-file", west, "region", "promote", *unreachable, code=1)
        expect_texts(output, "could not be compared")
        reconfigure(standby, standby.node(1), password_file=east)
        check(east, east, 0)

        # A password that ACL SETUSER has set is shipped, so the files no longer count.
        reconfigure(standby, standby.node(1), password_file=west)
        primary.kvcli("--password-file", east, "acl", "setuser", "default", "resetpass", ">west")
        check(west, west, 0)


CHECKS = [everything_is_named, forced_switch, lost_primary, logins]


def body(options: argparse.Namespace) -> None:
    for check in select_checks(CHECKS, options.names):
        with Archive() as archive:
            check(archive)
        say(f"ok: {check.__name__}")


if __name__ == "__main__":
    run(__doc__, body, add_check_names)
