#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Thousands of seeds pass with a memory limit for each member and every disk fault."""

import argparse

import _harness  # noqa: F401
from raftsim import Run
from script import run, say


def body(options: argparse.Namespace) -> None:
    say(Run("--profile", "tiered", "--seeds", f"1..{options.seeds}").must_pass().text.rstrip())


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--seeds", type=int, default=2000)


run(__doc__, body, add_options, limit=3600)
