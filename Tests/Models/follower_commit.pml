/* SPDX-License-Identifier: Apache-2.0 */

/*
 * Followers that commit after a SyncNotice; see docs/internals/follower-commit-model.md. follower_commit.py runs this model.
 *
 * The network is the highest index that each kind of message has carried in a term. Any index up to it may arrive at any
 * later time, many times, or never. Member 0 starts as the leader of term 1, and has committed its first entry, at index 0.
 *
 * The bounds TERMS, WRITES, CHANGES (0 or 1) and READS (0 or 1) come from the command line.
 */

/* The properties. */
#define NO_LOST_WRITE 1 /* No committed entry is replaced, and every member that can win an election has them all. */
#define FRESH_READ 2    /* A read index covers all that any member had committed when the read began. */
#define UNREACHED 3     /* Fails when the path that a probe names is taken. */

/* Each flaw removes one rule of the protocol. Its comment names a property that must then fail. */
#define LEADER_READ_IGNORES_NOTICES 1   /* FRESH_READ */
#define FOLLOWER_READ_IGNORES_NOTICES 2 /* FRESH_READ */
#define LEASE_READ_IGNORES_NOTICES 3    /* FRESH_READ */
#define NOTICE_BEFORE_SYNC 4            /* NO_LOST_WRITE */
#define NOTICE_BEFORE_TERM_COMMIT 5     /* NO_LOST_WRITE */
#define COMMIT_BEFORE_SYNC 6            /* NO_LOST_WRITE */
#define COMMIT_IGNORES_MATCHED 7        /* NO_LOST_WRITE */
#define NOTICE_SURVIVES_TERM 8          /* NO_LOST_WRITE */
#define OLD_NOTICE_ACCEPTED 9           /* NO_LOST_WRITE */
#define FALLBACK_WITHOUT_STALL 10       /* FRESH_READ */
#define FALLBACK_BY_OLD_ROUND 11        /* FRESH_READ */
#define FALLBACK_IGNORES_MATCH 12       /* FRESH_READ */
#define SYNCED_INDEX_COMMITS 13         /* NO_LOST_WRITE */
#define SYNCED_INDEX_NOT_RECORDED 14    /* FRESH_READ */
#define ROUND_NOT_CONFIRMED 15          /* FRESH_READ */

/* The probes change no rule. The script must find them as it finds the flaws. */
#define FOLLOWER_COMMITS_FIRST 16       /* UNREACHED */
#define FOLLOWER_COMMITS_IN_CHANGE 17   /* UNREACHED */
#define FOLLOWER_COMMITS_IN_NEW_TERM 18 /* UNREACHED */
#define FALLBACK_ANSWERS 19             /* UNREACHED */
#define SYNCED_INDEX_ANSWERS 20         /* UNREACHED */

/* Both are read from the environment, so that one verifier serves for all flaws. 0 means no flaw, and all properties. */
byte flaw, property;

#define require(name, condition) assert((condition) || (property != 0 && property != name))
#define probe(name, condition) require(UNREACHED, flaw != name || !(condition))
#define lesser(a, b) ((a) < (b) -> (a) : (b))
#define greater(a, b) ((a) > (b) -> (a) : (b))
#define raise(variable, value) variable = greater(variable, value)
#define when(condition, steps) if :: condition -> steps :: else fi

#define ENTRIES (WRITES + CHANGES + TERMS - 1)

/* A log holds the term of each entry, and 0 after its end. Index and term identify an entry. */
typedef Member { byte term = 1; byte log[ENTRIES + 1]; byte last, durable, matched, leaderSynced };

typedef Term {
    /* The leader's volatile state, and the acceptances on their way to it. */
    bool isLed;
    byte leader, commit, match[3], announced[3], accepted[3];
    /* The leader's messages, which outlive the leadership. */
    byte sentLog[ENTRIES + 1], sentNotice[3], sentCommit
};

Member members[3];
Term terms[TERMS];
byte newestTerm = 1, writes;

/* The entry of term 1 that removes member 1. Both the joint and the final configuration need members 0 and 2. */
byte changeIndex;

/* All that any member has ever committed. Clients may have seen it, in an acknowledgment or a read. */
byte visibleLog[ENTRIES + 1], visible;

/* The observed read. Other reads only cause heartbeats, notices and commit indexes, which may be sent at any time. */
mtype = { idle, requested, waiting };
mtype readStage = idle;
byte readTerm, reader, readIndex, mustSee;
bool hasIndex;

/* A follower's heartbeat reply in flight, and what the leader has learned from its replies since the read arrived. */
typedef Round { bool isSent, saysStalled; byte saysDurable; bool isConfirmed, isStalled };
Round rounds[3];

hidden byte i, j, each, through, quorum, isClear;

#define ME members[id]
#define TERM terms[ME.term - 1]
#define isReadWaiting (readStage == waiting && readTerm == ME.term)
#define isLeader (TERM.isLed && TERM.leader == id)
#define hasCommittedInTerm (ME.term == 1 || ME.log[TERM.commit] == ME.term)
#define hasChange(m, end) (changeIndex > 0 && changeIndex <= end && members[m].log[changeIndex] == 1)
#define isQuorumAt(m, end, set) (((set) & 5) == 5 || (!hasChange(m, end) && ((set) == 3 || (set) == 6)))
#define isQuorum(set) isQuorumAt(id, ME.last, set)
#define rank(m, end) (members[m].log[end] * (ENTRIES + 1) + end)
#define maxAnnounced greater(TERM.announced[0], greater(TERM.announced[1], TERM.announced[2]))

/* The lease setting is no variable: each step may find it on or off. */
#define mayAnnounce ((hasCommittedInTerm || flaw == NOTICE_BEFORE_TERM_COMMIT) && !hasChange(id, ME.last))

inline commitThrough(end) {
    for (i : 1 .. end) {
        require(NO_LOST_WRITE, i > visible || visibleLog[i] == ME.log[i]);
        visibleLog[i] = ME.log[i]
    }
    raise(visible, end)
}

inline append() {
    ME.last++;
    ME.log[ME.last] = ME.term;
    TERM.sentLog[ME.last] = ME.term
}

inline truncateAfter(end) {
    ME.last = end;
    for (j : ME.last + 1 .. ENTRIES) { ME.log[j] = 0 }
    ME.durable = lesser(ME.durable, ME.last)
}

inline dropReply(m) {
    rounds[m].isSent = false; rounds[m].saysStalled = false; rounds[m].saysDurable = 0
}

inline endRead() {
    for (i : 0 .. 2) { dropReply(i); rounds[i].isConfirmed = false; rounds[i].isStalled = false }
    readStage = idle; readTerm = 0; reader = 0; readIndex = 0; mustSee = 0; hasIndex = false
}

/* What both a restart and a new term end. */
inline resetRole(m) {
    j = members[m].term - 1;
    if
    :: terms[j].isLed && terms[j].leader == m ->
        for (i : 0 .. 2) { terms[j].match[i] = 0; terms[j].announced[i] = 0; terms[j].accepted[i] = 0 }
        terms[j].isLed = false;
        terms[j].commit = 0;
        when(readTerm == members[m].term, endRead())
    :: else
    fi;
    members[m].matched = 0
}

inline enterTerm(m, newTerm) {
    resetRole(m);
    members[m].term = newTerm;
    when(flaw != NOTICE_SURVIVES_TERM, members[m].leaderSynced = 0)
}

/* Forgets the messages that no member accepts any more, so that equivalent states are equal. */
inline dropOldMessages() {
    for (each : 0 .. newestTerm - 2) {
        isClear = !terms[each].isLed;
        for (i : 0 .. 2) {
            if
            :: members[i].term > each + 1 -> when(flaw != OLD_NOTICE_ACCEPTED, terms[each].sentNotice[i] = 0)
            :: else -> isClear = false
            fi
        }
        if
        :: isClear ->
            for (i : 1 .. ENTRIES) { terms[each].sentLog[i] = 0 }
            terms[each].sentCommit = 0;
            terms[each].leader = 0
        :: else
        fi
    }
    skip
}

/* Up to the commit index, notices and acceptances say nothing new. This makes states equal that differ only there. */
inline forgetCommitted() {
    for (i : 0 .. 2) {
        if
        :: i != id ->
            raise(TERM.match[i], TERM.commit);
            raise(TERM.accepted[i], TERM.commit);
            raise(TERM.announced[i], TERM.commit);
            when(members[i].term <= ME.term, raise(TERM.sentNotice[i], TERM.commit));
            when(members[i].term == ME.term && members[i].leaderSynced <= TERM.commit, members[i].leaderSynced = 0)
        :: else
        fi
    }
    skip
}

inline answer(index) {
    require(FRESH_READ, index >= mustSee);
    endRead()
}

inline confirmRead() {
    quorum = 1 << id;
    isClear = true;
    for (i : 0 .. 2) {
        quorum = quorum | (rounds[i].isConfirmed || flaw == ROUND_NOT_CONFIRMED) << i;
        isClear = isClear && (TERM.announced[i] <= TERM.commit ||
            (rounds[i].isStalled && (TERM.match[i] <= TERM.commit || flaw == FALLBACK_IGNORES_MATCH)))
    }
    if
    :: isQuorum(quorum) && TERM.commit >= readIndex -> answer(readIndex)
    :: isQuorum(quorum) && TERM.commit < readIndex && isClear -> probe(FALLBACK_ANSWERS, true); answer(TERM.commit)
    /* Stop observing a read once both possible answers are fresh. */
    :: else -> when(lesser(TERM.commit, readIndex) >= mustSee, endRead())
    fi
}

inline advanceCommit() {
    for (through : TERM.commit + 1 .. ME.last) {
        quorum = (ME.durable >= through) << id;
        for (i : 0 .. 2) { quorum = quorum | ((TERM.match[i] >= through) << i) }
        when(isQuorum(quorum) && ME.log[through] == ME.term, TERM.commit = through)
    }
    raise(TERM.sentCommit, TERM.commit);
    commitThrough(TERM.commit);
    forgetCommitted();
#if READS
    /* releaseEarlyReads */
    when(isReadWaiting && !hasIndex && hasCommittedInTerm, hasIndex = true; readIndex = TERM.commit);
    when(isReadWaiting && hasIndex, confirmRead())
#endif
}

/* The new commit rule. A follower also sends its acceptance here. */
inline follow() {
    when(TERM.isLed, raise(TERM.accepted[id], lesser(ME.matched, ME.durable)));
    through = ME.leaderSynced;
    when(flaw != COMMIT_IGNORES_MATCHED, through = lesser(through, ME.matched));
    when(flaw != COMMIT_BEFORE_SYNC, through = lesser(through, ME.durable));
    probe(FOLLOWER_COMMITS_FIRST, through > visible);
    probe(FOLLOWER_COMMITS_IN_CHANGE, through > visible && changeIndex > 0);
    probe(FOLLOWER_COMMITS_IN_NEW_TERM, through > visible && ME.term > 1);
    /* The leader's commit index may have arrived too: in an append, a heartbeat or an ordinary read index reply. */
    raise(through, lesser(TERM.sentCommit, ME.matched));
    commitThrough(through)
}

/* No answer is below the commit index that the leader had when the read began, so only these reads can be stale. */
#define mayObserveRead (readStage == idle && (visible > TERM.commit || flaw == FALLBACK_ANSWERS))

inline sendSyncedIndex(m) {
    through = maxAnnounced;
    raise(TERM.sentNotice[m], through);
    when(flaw != SYNCED_INDEX_NOT_RECORDED, raise(TERM.announced[m], through));
    when(flaw == SYNCED_INDEX_COMMITS, raise(TERM.sentCommit, through))
}

/* The steps of one member that concern no particular peer or index. */
proctype Node(byte id) {
end:
    do
    :: d_step { isLeader && writes < WRITES -> writes++; append() }
    :: d_step { CHANGES && isLeader && ME.term == 1 && changeIndex == 0 -> append(); changeIndex = ME.last }
    :: d_step {
        ME.durable < ME.last ->
        ME.durable++;
        if
        :: isLeader -> advanceCommit()
        :: else -> follow()
        fi
       }
    /* A crash and a restart. */
    :: d_step {
        isLeader || ME.last > ME.durable || ME.matched > 0 || ME.leaderSynced > 0 ->
        resetRole(id);
        ME.leaderSynced = 0;
        truncateAfter(ME.durable)
       }
    :: d_step { ME.term < newestTerm -> each = ME.term + 1; enterTerm(id, each); dropOldMessages() }

#if READS
    /* A lease may hold until the next leader is elected. */
    :: d_step {
        mayObserveRead && isLeader && hasCommittedInTerm && ME.term == newestTerm &&
            (maxAnnounced <= TERM.commit || flaw == LEASE_READ_IGNORES_NOTICES) ->
        require(FRESH_READ, TERM.commit >= visible)
       }

    /* A follower's request that attests the leader. */
    :: d_step {
        mayObserveRead && TERM.isLed && !isLeader ->
        readStage = requested; readTerm = ME.term; reader = id; mustSee = visible
       }
    :: d_step {
        readStage == requested && readTerm == ME.term && isLeader && hasCommittedInTerm && isQuorum(1 << id | 1 << reader) ->
        through = (flaw == FOLLOWER_READ_IGNORES_NOTICES -> TERM.announced[reader] : maxAnnounced);
        if
        :: through <= TERM.commit -> answer(TERM.commit)
        :: through > TERM.commit && mayAnnounce ->
            probe(SYNCED_INDEX_ANSWERS, mustSee > TERM.commit);
            sendSyncedIndex(reader);
            answer(through)
        :: else
        fi
       }

    /* Any member's read may wait for a round. It begins when it arrives, because an earlier read has to see no more. */
    :: d_step {
        mayObserveRead && isLeader ->
        readStage = waiting; readTerm = ME.term; mustSee = visible;
        hasIndex = hasCommittedInTerm;
        readIndex = (flaw == LEADER_READ_IGNORES_NOTICES -> TERM.commit : greater(TERM.commit, maxAnnounced))
       }
    :: d_step {
        (isReadWaiting || flaw == FALLBACK_BY_OLD_ROUND) && !isLeader && !rounds[id].isStalled ->
        rounds[id].isSent = true;
        rounds[id].saysDurable = lesser(ME.matched, ME.durable);
        rounds[id].saysStalled = ME.matched > rounds[id].saysDurable || flaw == FALLBACK_WITHOUT_STALL
       }
#endif
    od
}

/* Without a membership change, members 1 and 2 are interchangeable until the first election. */
#define isMirrored (!CHANGES && newestTerm == 1 && (id == 2 || (id == 0 && peer == 2)))

/* This flaw needs Figure 8 of the Raft paper. Leaving out the other elections shortens its search. */
#define isDetour (flaw == NOTICE_BEFORE_TERM_COMMIT && \
    !(members[0].log[1] == 1 && members[1].log[1] != 1 && members[2].last == 0 && id == newestTerm % 2 && peer == 2))

/* What a candidate or leader does with one peer. */
proctype Peer(byte id, peer) {
end:
    do
    /* An election. A member syncs its log together with its vote. */
    :: d_step {
        newestTerm < TERMS && !isMirrored && !isDetour &&
            isQuorum(1 << id | 1 << peer) && rank(id, ME.last) >= rank(peer, members[peer].last) ->
        newestTerm++;
        enterTerm(id, newestTerm);
        enterTerm(peer, newestTerm);
        ME.durable = ME.last;
        members[peer].durable = members[peer].last;
        for (i : 1 .. ME.last) { TERM.sentLog[i] = ME.log[i] }
        TERM.isLed = true;
        TERM.leader = id;
        append();
        dropOldMessages()
       }
    :: d_step {
        isLeader && mayAnnounce && TERM.announced[peer] < (flaw == NOTICE_BEFORE_SYNC -> ME.last : ME.durable) ->
        TERM.announced[peer]++;
        raise(TERM.sentNotice[peer], TERM.announced[peer])
       }
    /* An acceptance, or a heartbeat reply of an earlier round. */
    :: d_step { isLeader && TERM.match[peer] < TERM.accepted[peer] -> TERM.match[peer]++; advanceCommit() }
#if READS
    /* The answer to a read that is not observed. */
    :: d_step { isLeader && mayAnnounce && maxAnnounced > TERM.announced[peer] -> sendSyncedIndex(peer) }
    :: d_step {
        isReadWaiting && isLeader && rounds[peer].isSent ->
        raise(TERM.match[peer], rounds[peer].saysDurable);
        rounds[peer].isConfirmed = true;
        rounds[peer].isStalled = rounds[peer].saysStalled;
        dropReply(peer);
        advanceCommit()
       }
#endif
    od
}

#define nextNotice (greater(ME.leaderSynced, TERM.sentCommit) + 1)

/* A follower receives entries and notices. Consecutive steps equal one message with a higher index. */
proctype Follower(byte id) {
end:
    do
    :: d_step {
        TERM.leader != id && ME.matched < ENTRIES && TERM.sentLog[ME.matched + 1] != 0 ->
        ME.matched++;
        if
        :: ME.log[ME.matched] != TERM.sentLog[ME.matched] ->
            truncateAfter(ME.matched - 1);
            ME.last++;
            ME.log[ME.last] = TERM.sentLog[ME.last]
        :: else
        fi;
        follow()
       }
    :: d_step {
        nextNotice <= TERM.sentNotice[id] || (flaw == OLD_NOTICE_ACCEPTED && !isLeader && nextNotice <= terms[0].sentNotice[id]) ->
        ME.leaderSynced = nextNotice;
        follow()
       }
    od
}

/* From every reachable state: any members crash, and one more election follows. Its winner must have all visible entries. */
proctype NextElection() {
end:
    do
    :: d_step {
        visible > 0 && readStage == idle ->
        for (each : 0 .. 2) {
            for (j : members[each].durable .. members[each].last) {
                quorum = 0;
                for (i : 0 .. 2) { quorum = quorum | (rank(each, j) >= rank(i, members[i].durable)) << i }
                require(NO_LOST_WRITE,
                    !isQuorumAt(each, j, quorum) || (j >= visible && members[each].log[visible] == visibleLog[visible]))
            }
        }
        skip
       }
    od
}

/* The script tries each flaw within one set of bounds after another. This skips those where it would search long. */
#define isFlawSkipped ( \
    (TERMS < 3 && (flaw == NOTICE_BEFORE_TERM_COMMIT || flaw == COMMIT_IGNORES_MATCHED || flaw == NOTICE_SURVIVES_TERM)) || \
    (TERMS < 2 && (flaw == OLD_NOTICE_ACCEPTED || flaw == ROUND_NOT_CONFIRMED || flaw == FOLLOWER_COMMITS_IN_NEW_TERM)))

init {
    byte n;
    atomic {
        c_code { now.flaw = atoi(getenv("FLAW")); now.property = atoi(getenv("PROPERTY")); };
end:    !isFlawSkipped;
        terms[0].isLed = true;
        for (n : 0 .. 2) { run Node(n); run Follower(n); run Peer(n, (n + 1) % 3); run Peer(n, (n + 2) % 3) }
        run NextElection()
    }
}
