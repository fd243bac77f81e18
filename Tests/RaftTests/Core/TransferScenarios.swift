// SPDX-License-Identifier: Apache-2.0

import Testing

// Leadership transfer, which has to bypass PreVote and the voters' loyalty to the leader (dissertation §3.10).
@Suite struct `Transfer scenarios` {
    // Those who vote have heard the leader a moment ago, and so has its successor: no pre-vote, no waiting.
    @Test func `a successor that has all of the log leads after one round of votes`() {
        play(
            """
            > members 3
            > start
            > elect 1
              1 is leader t1
            > transfer 1->2
              1->2 timeout now t1
            > deliver 1->2
              2 persists #4: t2 vote 2
              2 is candidate t2
            > write 2
              2->1 vote? t2 log 1@1 by transfer
              2->3 vote? t2 log 1@1 by transfer
            > deliver 2->*
              1 loses its reads
              1 persists #3: t2
              1 persists #4: t2 vote 2
              1 is follower t2
              3 persists #4: t2
              3 persists #5: t2 vote 2
              3 is follower t2
            > write 3
              3->2 vote yes t2
            > deliver 3->2
              2 starts t2 with entry 2
              2 persists #5: t2 vote 2 appends [2]
              2->1 append t2 after 1@1 commit 0 [2]
              2->3 append t2 after 1@1 commit 0 [2]
              2->1 heartbeat t2 commit 0 round 0
              2->3 heartbeat t2 commit 0 round 0
              2 is leader t2
            > settle
              1 is follower t2 of 2
              3 is follower t2 of 2
              2 commits 2
            > show
              1 follower t2 of 2 commit 1 log 1 2
              2 leader t2 commit 2 log 1 2
              3 follower t2 of 2 commit 0 log 1 2
            """)
    }

    // Nobody would vote for it, and what clients were told of would be elsewhere.
    @Test
    func
        `a successor that lacks something is told when it has it, and nothing is appended meanwhile`()
    {
        play(
            """
            > members 3
            > start
            > elect 1
              1 is leader t1
            > append 1
              1 persists #3: t1 vote 1 appends [2]
              1->2 append t1 after 1@1 commit 1 [2]
              1->3 append t1 after 1@1 commit 1 [2]
            > transfer 1->2
            > append 1
            > write 1
            > deliver 1->2
              2 persists #4: t1 vote 1 appends [2]
              2 commits 1
            > write 2
              2->1 append yes t1 through 2
            > deliver 2->1
              1 commits 2
              1->2 timeout now t1
            > settle
              3 commits 1
              2 is candidate t2
              1 loses its reads
              1 is follower t2
              3 is follower t2
              2 is leader t2
              1 is follower t2 of 2
              3 is follower t2 of 2
              2 commits 3
            > show
              1 follower t2 of 2 commit 2 log 1 1 2
              2 leader t2 commit 3 log 1 1 2
              3 follower t2 of 2 commit 1 log 1 1 2
            """)
    }

    // Each read has the leader say that it leads, as heartbeats do.
    @Test func `reads don't keep a leader from going on when its successor does not take over`() {
        play(
            """
            > members 3
            > start
            > elect 1
              1 is leader t1
            > cut 1->2
            > transfer 1->2
              1->2 timeout now t1
            > read 1 1
              1->2 heartbeat t1 commit 1 round 1
            > run 50
              3 commits 1
              1 may answer read 1 at 1
            > read 1 2
              1->3 heartbeat t1 commit 1 round 2
            > run 50
              1 may answer read 2 at 1
            > read 1 3
              1->3 heartbeat t1 commit 1 round 3
            > run 50
              1 may answer read 3 at 1
            > read 1 4
              1->3 heartbeat t1 commit 1 round 4
            > run 50
              1 may answer read 4 at 1
            > read 1 5
              1->3 heartbeat t1 commit 1 round 5
            > run 50
              1 may answer read 5 at 1
            > read 1 6
              1->3 heartbeat t1 commit 1 round 6
            > run 50
              1 may answer read 6 at 1
            > read 1 7
              1->3 heartbeat t1 commit 1 round 7
            > run 50
              1 may answer read 7 at 1
            > append 1
              1 persists #3: t1 vote 1 appends [2]
              1->2 append t1 after 1@1 commit 1 [2]
              1->3 append t1 after 1@1 commit 1 [2]
            """)
    }

    @Test
    func `a successor that does not take over in time loses its chance, and the leader goes on`() {
        play(
            """
            > members 3
            > start
            > elect 1
              1 is leader t1
            > cut 1->2
            > transfer 1->2
              1->2 timeout now t1
            > append 1
            > run 250
              3 commits 1
            > append 1
            > run 150
            > append 1
              1 persists #3: t1 vote 1 appends [2]
              1->2 append t1 after 1@1 commit 1 [2]
              1->3 append t1 after 1@1 commit 1 [2]
            > settle
              1 commits 2
            > show
              1 leader t1 commit 2 log 1 1
              2 follower t1 of 1 commit 0 log 1
              3 follower t1 of 1 commit 1 log 1 1
            """)
    }

    @Test func `whoever has all of the log first leads if it does not matter who`() {
        play(
            """
            > members 3
            > start
            > elect 1
              1 is leader t1
            > append 1
              1 persists #3: t1 vote 1 appends [2]
              1->2 append t1 after 1@1 commit 1 [2]
              1->3 append t1 after 1@1 commit 1 [2]
            > transfer 1
            > deliver 1->3
              3 persists #4: t1 vote 1 appends [2]
              3 commits 1
            > write 3
              3->1 append yes t1 through 2
            > deliver 3->1
              1->3 timeout now t1
            > settle
              1 commits 2
              2 commits 1
              3 is candidate t2
              1 loses its reads
              1 is follower t2
              2 is follower t2
              3 is leader t2
              1 is follower t2 of 3
              2 is follower t2 of 3
              3 commits 3
            > show
              1 follower t2 of 3 commit 2 log 1 1 2
              2 follower t2 of 3 commit 1 log 1 1 2
              3 leader t2 commit 3 log 1 1 2
            """)
    }

    @Test func `nobody is told to lead that is not heard or has no vote, nor the leader itself`() {
        play(
            """
            > members 2 learners 1
            > start
            > elect 1
              1 is leader t1
            > transfer 1->1
            > transfer 1->3
            > transfer 1->9
            > disconnect 1->2
            > transfer 1->2
            > transfer 1
            > append 1
              1 persists #3: t1 vote 1 appends [2]
              1->2 append t1 after 1@1 commit 1 [2]
              1->3 append t1 after 1@1 commit 1 [2]
            """)
    }

    @Test func `when the successor's connection breaks another one is told`() {
        play(
            """
            > members 3
            > start
            > elect 1
              1 is leader t1
            > transfer 1
              1->2 timeout now t1
            > pass 1
            > timeout 1
              1->2 timeout now t1
              1->2 heartbeat t1 commit 1 round 0
              1->3 heartbeat t1 commit 1 round 0
            > deliver 1->3
              3 commits 1
              3->1 heard t1 round 0 received 1 durable 1
            > deliver 3->1
            > disconnect 1->2
              1->3 timeout now t1
            > pass 1
            > disconnect 1->3
            > append 1
              1 persists #3: t1 vote 1 appends [2]
              1->2 append t1 after 1@1 commit 1 [2]
              1->3 append t1 after 1@1 commit 1 [2]
            """)
    }

    // The leader has gone on meanwhile: whoever has more than the candidate goes on hearing it.
    @Test func `a successor that comes too late is elected by nobody who has more`() {
        play(
            """
            > members 3
            > start
            > elect 1
              1 is leader t1
            > transfer 1->2
              1->2 timeout now t1
            > pass 400
            > timeout 1
              1->2 heartbeat t1 commit 1 round 0
              1->3 heartbeat t1 commit 1 round 0
            > append 1
              1 persists #3: t1 vote 1 appends [2]
              1->2 append t1 after 1@1 commit 1 [2]
              1->3 append t1 after 1@1 commit 1 [2]
            > deliver 1->3
              3 commits 1
              3->1 heard t1 round 0 received 1 durable 1
              3 persists #4: t1 vote 1 appends [2]
            > write 3
              3->1 append yes t1 through 2
            > deliver 3->1
            > deliver 1->2 1
              2 persists #4: t2 vote 2
              2 is candidate t2
            > write 2
              2->1 vote? t2 log 1@1 by transfer
              2->3 vote? t2 log 1@1 by transfer
            > deliver 2->*
            > show
              1 leader t1 commit 1 log 1 | 1
              2 candidate t2 commit 0 log 1
              3 follower t1 of 1 commit 1 log 1 1
            """)
    }
}
