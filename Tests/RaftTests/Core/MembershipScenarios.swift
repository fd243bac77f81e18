// SPDX-License-Identifier: Apache-2.0

import Testing

// Leaders that change who votes (dissertation §4.1).
@Suite struct `Membership scenarios` {
    // Ongaro, raft-dev, 2015. Of four voters one leader adds a fifth and the next removes the first: 2 and 3 are a majority
    // of the one set, and 1, 4 and 5 of the other. What 2 had committed with 3 alone, 1 would overwrite.
    @Test func `a leader changes no members before it has committed in its own term`() {
        play(
            """
            > members 4 learners 1
            > start
            > elect 1
              1 is leader t1
            # The first change reaches the newcomer alone.
            > voters 1 are 1 2 3 4 5
              1 persists #3: t1 vote 1 appends [2]
              1->2 append t1 after 1@1 commit 1 [2]
              1->3 append t1 after 1@1 commit 1 [2]
              1->4 append t1 after 1@1 commit 1 [2]
              1->5 append t1 after 1@1 commit 1 [2]
            > deliver 1->5
              5 persists #3: t1 appends [2]
              5 commits 1
            > drop 1->*
            > write 1
            > write 5
              5->1 append yes t1 through 2
            > crash 1
            > cut 5
            > pass 1000
            > timeout 2
              2->1 pre-vote? t2 log 1@1
              2->3 pre-vote? t2 log 1@1
              2->4 pre-vote? t2 log 1@1
              2->5 pre-vote? t2 log 1@1
              2 is precandidate t1
            > deliver 2->*
              3->2 pre-vote yes t2
              4->2 pre-vote yes t2
            > deliver *->2
              2 persists #4: t2 vote 2
              2 is candidate t2
            > write 2
              2->1 vote? t2 log 1@1
              2->3 vote? t2 log 1@1
              2->4 vote? t2 log 1@1
            > deliver 2->*
              3 persists #4: t2
              3 persists #5: t2 vote 2
              3 is follower t2
              4 persists #4: t2
              4 persists #5: t2 vote 2
              4 is follower t2
            > write 3
              3->2 vote yes t2
            > write 4
              4->2 vote yes t2
            # The next leader reaches 3 alone: of four voters that is no majority.
            > cut 2->4
            > settle
              2 is leader t2
              3 is follower t2 of 2
            > voters 2 are 2 3 4
              2 may not change the members
            > settle
            > show
              1 down t1 log 1 1
              2 leader t2 commit 0 log 1 2
              3 follower t2 of 2 commit 0 log 1 2
              4 follower t2 commit 0 log 1
              5 follower t1 of 1 commit 1 log 1 1
            # The first comes back, is elected by its five, and replaces nothing that was committed.
            > crash 2
            > crash 3
            > heal
            > restart 1
            > pass 1000
            > elect 1
            # That has told it of term 2.
            > elect 1
              1 is leader t3
            > restart 2
            > restart 3
            > run 500
              2 is follower t3 of 1
              3 is follower t3 of 1
              4 commits 3
              5 commits 3
              2 commits 3
              3 commits 3
            > show
              1 leader t3 commit 3 log 1 1 3
              2 follower t3 of 1 commit 3 log 1 1 3
              3 follower t3 of 1 commit 3 log 1 1 3
              4 follower t3 of 1 commit 3 log 1 1 3
              5 follower t3 of 1 commit 3 log 1 1 3
            > voters 1 are 1 2 3 4
              1 persists #4: t3 vote 1 appends [4]
              1->2 append t3 after 3@3 commit 3 [4]
              1->3 append t3 after 3@3 commit 3 [4]
              1->4 append t3 after 3@3 commit 3 [4]
              1->5 append t3 after 3@3 commit 3 [4]
            > settle
              1 commits 4
            """)
    }
}
