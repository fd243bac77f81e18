# SPDX-License-Identifier: Apache-2.0
"""The kinds of network partitions."""

import itertools




def between(some, others):
    """Both ways."""
    pairs = list(itertools.product(some, others))
    return pairs + [(b, a) for a, b in pairs]


#: What happens, to what goes from whom to whom, given the leader and the others.
FAULTS = [
    ("the leader is cut off", "drop", lambda leader, others: between([leader], others)),
    ("the leader and a follower are cut off from each other", "drop",
     lambda leader, others: between([leader], others[:1])),
    ("the leader hears nobody", "drop", lambda leader, others: itertools.product(others, [leader])),
    ("nobody hears the leader", "drop", lambda leader, others: itertools.product([leader], others)),
    ("one follower alone reaches both halves", "drop",
     lambda leader, others: between([leader, others[0]], others[1:3])),
    ("all reach one follower alone", "drop",
     lambda leader, others: itertools.permutations([leader, *others[1:]], 2)),
    ("one of 200 packets resets its connection", "numgen random mod 200 < 1 reject with tcp reset",
     lambda leader, others: itertools.permutations([leader, *others], 2)),
    ("a tenth of all packets is lost", "numgen random mod 100 < 10 drop",
     lambda leader, others: itertools.permutations([leader, *others], 2)),
]
