# SPDX-License-Identifier: Apache-2.0
"""dramatiq: a message, one that is tried again, and one for later."""
from common import start
from dramatiq_tasks import add, flaky

start("dramatiq", "dramatiq_tasks", "--processes", "1", "--threads", "2")
assert add.send(1, 2).get_result(block=True, timeout=20000) == 3
assert flaky.send().get_result(block=True, timeout=20000) == 2
assert add.send_with_options(args=(2, 3), delay=1500).get_result(block=True, timeout=20000) == 5
