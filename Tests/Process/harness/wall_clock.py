# SPDX-License-Identifier: Apache-2.0
"""A member's wall clock, which a test can set."""

from pathlib import Path

import environment

from cluster import expect

environment.require_tools("faketime")

HOUR = 3600


def library():
    """The variant of libfaketime for programs with threads."""
    found = sorted(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))
    expect(found, "libfaketimeMT.so.1 is not where the package faketime puts it")
    return str(found[0])


class WallClock:
    """A member's wall clock, as far as its process can see."""

    def __init__(self, member):
        self.file = member.folder / f"clock-{member.id}"
        self.set(0)
        member.environment = {
            "LD_PRELOAD": library(), "FAKETIME_TIMESTAMP_FILE": str(self.file),
            "FAKETIME_NO_CACHE": "1", "DONT_FAKE_MONOTONIC": "1",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            # This workaround makes timed waits on the monotonic clock return at once, so threads spin.
            "FAKETIME_FORCE_MONOTONIC_FIX": "0",
        }

    def set(self, seconds):
        """Steps the clock to so many seconds ahead of the right time."""
        partial = self.file.with_suffix(".new")
        partial.write_text(f"{seconds:+d}\n")
        partial.rename(self.file)


def clocks_of(cluster):
    """Gives each member a wall clock, and keeps its other settings."""
    clocks = []
    for member in cluster.members:
        settings = member.environment
        clocks.append(WallClock(member))
        member.environment |= settings
    return clocks


def set_hours(clocks, *hours):
    for clock, offset in zip(clocks, hours, strict=True):
        clock.set(offset * HOUR)
