#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A thousand seeds pass with commands that crash all members or some of them."""

import argparse

import _harness  # noqa: F401
from raftsim import Run
from script import run, say


def body(options: argparse.Namespace) -> None:
    say(Run("--profile", "crashing", "--seeds", f"1..{options.seeds}").must_pass().text.rstrip())


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--seeds", type=int, default=1000)


run(__doc__, body, add_options, limit=3600)
