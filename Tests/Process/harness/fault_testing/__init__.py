# SPDX-License-Identifier: Apache-2.0
"""The parts of fault_test.py. docs/internals/fault-testing.md describes them."""
