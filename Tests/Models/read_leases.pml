/* SPDX-License-Identifier: Apache-2.0 */

/*
 * Read leases on any member, which the library does not implement yet; see docs/internals/read-lease-model.md.
 * read_leases.py runs this model.
 *
 * Member 0 starts as the leader of term 1, and has committed its first entry, at index 0. Every deadline is the number of
 * ticks that remain. All clocks tick together, which is the worst case that the margins for drift allow.
 *
 * Entries, grants, sync notices and TimeoutNow arrive at any later time, or never. Heartbeats, lease requests and
 * acknowledgments arrive at once or never. Their delay could only lengthen a promise, shorten a holder's lease, or postpone
 * a step that the leader may postpone anyway.
 *
 * The bounds TERMS, WRITES, LEASE (in ticks), NOTICES (0 or 1) and CHANGES (0 or 1) come from the command line.
 */

/* The properties. */
#define FRESH_READ 1 /* A read sees every write to its key that was committed, or shown to any reader, before it began. */
#define UNREACHED 2  /* Fails when the path that a probe names is taken. */

/* Each flaw removes one rule of the protocol. Its comment names a property that must then fail. */
#define WRITE_IGNORES_HOLDER 1        /* FRESH_READ */
#define CONFLICT_MISSED 2             /* FRESH_READ */
#define GRANT_USED_BEFORE_CATCH_UP 3  /* FRESH_READ */
#define READ_SHOWS_UNCOMMITTED 4      /* FRESH_READ */
#define LEASE_COUNTED_FROM_ARRIVAL 5  /* FRESH_READ */
#define LEASE_SURVIVES_RESTART 6      /* FRESH_READ */
#define SWITCH_FORGETS_GRANTS 7       /* FRESH_READ */
#define NOTICE_IGNORES_HOLDER 8       /* FRESH_READ */
#define FLOOR_IGNORES_NOTICES 9       /* FRESH_READ */
#define LEASE_SURVIVES_LEADER 10      /* FRESH_READ */
#define GRANTOR_MAKES_NO_PROMISE 11   /* FRESH_READ */
#define RESTART_FORGETS_PROMISE 12    /* FRESH_READ */
#define GRANT_BEFORE_TERM_COMMIT 13   /* FRESH_READ */
#define TRANSFER_IGNORES_GRANTS 14    /* FRESH_READ */
#define GRANT_AFTER_TRANSFER 15       /* FRESH_READ */
#define CHANGE_IGNORES_GRANTS 16      /* FRESH_READ */

/* The probes change no rule. The script must find them as it finds the flaws. */
#define FOLLOWER_READS_PAST_OTHER_KEY 17 /* UNREACHED */
#define WRITE_COMMITS_WITH_HOLDERS 18    /* UNREACHED */
#define WRITE_COMMITS_AFTER_DEATH 19     /* UNREACHED */
#define READ_AFTER_FOLLOWER_COMMIT 20    /* UNREACHED */
#define FOLLOWER_READS_IN_NEW_TERM 21    /* UNREACHED */
#define AWAITED_ENTRY_OVERWRITTEN 22     /* UNREACHED */

/* Both are read from the environment, so that one verifier serves for all flaws. 0 means no flaw, and all properties. */
byte flaw, property;

#define require(name, condition) assert((condition) || (property != 0 && property != name))
#define probe(name, condition) require(UNREACHED, flaw != name || !(condition))
#define greater(a, b) ((a) > (b) -> (a) : (b))
#define raise(variable, value) variable = greater(variable, value)
#define when(condition, steps) if :: condition -> steps :: else fi
#define countDown(ticks) ticks = ticks - (ticks > 0)

#define ENTRIES (WRITES + CHANGES + TERMS - 1)

/* An entry holds its term and what it changes: key 1, key 2, the membership, or nothing. The index is a write's value. */
#define NOTHING (0)
#define MEMBERSHIP (3)
#define entry(term, subject) ((term) * 4 + (subject))
#define termOf(value) ((value) / 4)
#define subjectOf(value) ((value) % 4)

/* A holder may use a lease once its log has `floorEntry` at the index `floor`. */
typedef Lease { byte left, floor, floorEntry };

/* A log holds 0 after its end. `grant` is on its way to the member, and `lease` has arrived. */
typedef Member { byte term = 1; byte log[ENTRIES + 1]; byte last, promise; Lease grant; Lease lease };

typedef Term {
    /* The leader's volatile state. `granted` says how long the leader must assume that each member holds a lease. */
    bool isLed, isRevoked;
    byte leader, commit, leaseLeft, match[3], granted[3];
    /* The leader's messages, which outlive the leadership. `successors` has a bit for each receiver of TimeoutNow. */
    byte sentLog[ENTRIES + 1], announced, successors
};

Member members[3];
Term terms[TERMS];
byte newestTerm = 1, writes;

/* The entry of term 1 that makes member 1 the only voter, so that the old and new majorities need not overlap. */
byte changeIndex;

/* All that any member has ever committed. Acknowledgments, stale reads and watchers may show it at once. */
byte visibleLog[ENTRIES + 1], visible;

/* For each key, the newest write that was committed or that a read has returned. */
byte newest[3];

/* Only probes set these. */
bool isMember2Dead;
byte awaited;

hidden byte i, j, key, applied, through, quorum, value, conflict, horizon;

#define ME members[id]
#define TERM terms[ME.term - 1]
#define isLeader (TERM.isLed && TERM.leader == id)
#define isAlive(m) (m != 2 || !isMember2Dead)
#define hasCommittedInTerm (termOf(ME.log[TERM.commit]) == ME.term)
#define hasChange (changeIndex > 0 && subjectOf(ME.log[changeIndex]) == MEMBERSHIP)
#define isQuorum(set) (hasChange -> ((set) & 2) != 0 : ((set) == 3 || (set) >= 5))
#define rank(m) (termOf(members[m].log[members[m].last]) * (ENTRIES + 1) + members[m].last)
#define readIndex greater(TERM.commit, TERM.announced)
#define hasGrants (TERM.granted[0] + TERM.granted[1] + TERM.granted[2] > 0)

#define clear(it) it.left = 0; it.floor = 0; it.floorEntry = 0
#define age(it) countDown(it.left); when(it.left == 0, clear(it))

inline append(subject) {
    ME.last++;
    ME.log[ME.last] = entry(ME.term, subject);
    TERM.sentLog[ME.last] = ME.log[ME.last]
}

inline commitThrough(end) {
    for (i : 1 .. end) {
        /* Raft's own guarantee, on which the check of reads relies. */
        assert(flaw != 0 || i > visible || visibleLog[i] == ME.log[i]);
        visibleLog[i] = ME.log[i];
        key = subjectOf(ME.log[i]);
        when(key == 1 || key == 2, raise(newest[key], i))
    }
    raise(visible, end)
}

inline stepDown(m) {
    j = members[m].term - 1;
    if
    :: terms[j].isLed && terms[j].leader == m ->
        for (i : 0 .. 2) { terms[j].match[i] = 0; terms[j].granted[i] = 0 }
        terms[j].isLed = false; terms[j].isRevoked = false; terms[j].commit = 0; terms[j].leaseLeft = 0
    :: else
    fi
}

/* A crash and a restart. On the new clock, a deadline of the old one may lie further ahead. */
inline restart() {
    stepDown(id);
    clear(ME.grant);
    if
    :: flaw == LEASE_SURVIVES_RESTART && ME.lease.left > 0 -> ME.lease.left = LEASE
    :: else -> clear(ME.lease)
    fi;
    when(flaw == RESTART_FORGETS_PROMISE, ME.promise = 0)
}

/* A member keeps its lease here. Among five members, a holder may never hear of the election, so safety must not need that. */
inline enterNewestTerm(m) {
    stepDown(m);
    members[m].term = newestTerm;
    /* Forget the messages that no member accepts any more, so that equivalent states are equal. */
    if
    :: members[0].term != j + 1 && members[1].term != j + 1 && members[2].term != j + 1 && j + 1 < newestTerm ->
        for (i : 1 .. ENTRIES) { terms[j].sentLog[i] = 0 }
        terms[j].announced = 0; terms[j].successors = 0; terms[j].leader = 0
    :: else
    fi
}

/*
 * Reads each key, for each number of committed entries that the member may have applied. A read looks for conflicts up to
 * `horizon`. If it finds one, it waits until that index is applied, so it sees at least the committed writes up to there.
 */
inline read() {
    for (key : 1 .. 2) {
        for (applied : 0 .. visible) {
            when(applied > 0 && ME.log[applied] != visibleLog[applied], break);
            value = 0;
            conflict = 0;
            for (i : 1 .. applied) { when(subjectOf(ME.log[i]) == key, value = i) }
            through = horizon;
            when(flaw == CONFLICT_MISSED && through > applied, through = applied + 1);
            for (i : applied + 1 .. through) { when(subjectOf(ME.log[i]) == key, conflict = i) }
            require(FRESH_READ, greater(value, conflict) >= newest[key]);
            when(flaw == READ_SHOWS_UNCOMMITTED, raise(newest[key], conflict));
            when(flaw == AWAITED_ENTRY_OVERWRITTEN && id == 2 && !isLeader, raise(awaited, conflict));
            if
            :: conflict == 0 && !isLeader ->
                probe(FOLLOWER_READS_PAST_OTHER_KEY, value > 0 && newest[3 - key] > applied);
                probe(READ_AFTER_FOLLOWER_COMMIT, value > TERM.commit && TERM.isLed && newestTerm == 1);
                probe(FOLLOWER_READS_IN_NEW_TERM, value > 0 && termOf(ME.lease.floorEntry) > 1)
            :: else
            fi
        }
    }
    skip
}

proctype Clock() {
end:
    do
    :: d_step {
        for (i : 0 .. 2) {
            countDown(members[i].promise);
            age(members[i].grant);
            age(members[i].lease);
            for (j : 0 .. TERMS - 1) { countDown(terms[j].granted[i]) }
        }
        for (j : 0 .. TERMS - 1) { countDown(terms[j].leaseLeft) }
        skip
       }
    od
}

/* The setting is no variable: each step may find read leases on or off. The leader `id` exchanges these messages with `peer`. */
proctype Grantor(byte id, peer) {
end:
    do
    /* A heartbeat and its reply, which renew the leader's own lease. */
    :: d_step {
        isLeader && members[peer].term == ME.term && isAlive(peer) && isQuorum(1 << id | 1 << peer) ->
        members[peer].promise = LEASE;
        TERM.leaseLeft = LEASE
       }
    /* A grant, which ends with the leader's own lease. */
    :: d_step {
        isLeader && members[peer].term == ME.term && isAlive(peer) && TERM.leaseLeft > 0 &&
            (!TERM.isRevoked || flaw == GRANT_AFTER_TRANSFER) && (hasCommittedInTerm || flaw == GRANT_BEFORE_TERM_COMMIT) ->
        value = (flaw == LEASE_SURVIVES_LEADER -> LEASE : TERM.leaseLeft);
        raise(TERM.granted[peer], value);
        when(flaw != GRANTOR_MAKES_NO_PROMISE, raise(ME.promise, value));
        through = (flaw == FLOOR_IGNORES_NOTICES -> TERM.commit : readIndex);
        members[peer].grant.left = value;
        members[peer].grant.floor = through;
        members[peer].grant.floorEntry = ME.log[through]
       }
    od
}

proctype Holder(byte id) {
end:
    do
    :: d_step {
        ME.lease.left > 0 && isAlive(id) &&
            (ME.log[ME.lease.floor] == ME.lease.floorEntry || flaw == GRANT_USED_BEFORE_CATCH_UP) ->
        horizon = ME.last;
        read()
       }
    /* The leader is a holder too. It knows that no member has committed anything beyond its read index. */
    :: d_step { isLeader && TERM.leaseLeft > 0 && !TERM.isRevoked && hasCommittedInTerm -> horizon = readIndex; read() }
    :: d_step {
        ME.grant.left > 0 ->
        ME.lease.left = (flaw == LEASE_COUNTED_FROM_ARRIVAL -> LEASE : ME.grant.left);
        ME.lease.floor = ME.grant.floor;
        ME.lease.floorEntry = ME.grant.floorEntry;
        clear(ME.grant)
       }
    :: d_step { restart() }
    :: d_step { isLeader -> stepDown(id) }
    :: d_step { flaw == WRITE_COMMITS_AFTER_DEATH && id == 2 && ME.lease.left > 0 && writes == 0 -> isMember2Dead = true }
    :: d_step { flaw == SWITCH_FORGETS_GRANTS && isLeader -> for (i : 0 .. 2) { TERM.granted[i] = 0 } skip }
    od
}

/* The index that the leader commits next. Entries of earlier terms are committed only with the first one of this term. */
inline findNextCommit() {
    through = TERM.commit + 1;
    do
    :: termOf(ME.log[through]) != ME.term -> through++
    :: else -> break
    od
}

#define isAwaited(m) (TERM.granted[m] > 0 && TERM.match[m] < through)

/* The steps that move the log forward. */
proctype Node(byte id) {
end:
    do
    /* The keys are interchangeable, so the first write is to key 1. */
    :: d_step { isLeader && writes < WRITES -> writes++; append(1) }
    :: d_step { isLeader && writes < WRITES && writes > 0 -> writes++; append(2) }
    /* The commit rule: a majority has the entry, and so has every member whose grant still runs. */
    :: d_step {
        isLeader && TERM.commit < ME.last ->
        findNextCommit();
        quorum = 1 << id;
        for (i : 0 .. 2) { quorum = quorum | (TERM.match[i] >= through) << i }
        if
        :: isQuorum(quorum) && (!(isAwaited(0) || isAwaited(1) || isAwaited(2)) || flaw == WRITE_IGNORES_HOLDER) ->
            probe(WRITE_COMMITS_WITH_HOLDERS, newestTerm == 1 && members[1].lease.left > 0 && members[2].lease.left > 0);
            probe(WRITE_COMMITS_AFTER_DEATH, isMember2Dead && newestTerm == 1);
            TERM.commit = through;
            when(TERM.announced <= through, TERM.announced = 0);
            commitThrough(through)
        :: else
        fi
       }
    /* A leader sends entries before it has synced them, so a crash may cost it one that a holder has. */
    :: d_step {
        isLeader && ME.last > readIndex ->
        ME.log[ME.last] = 0;
        ME.last--;
        restart()
       }
    /* A follower stores the next entry that it lacks, and acknowledges it. */
    :: d_step {
        TERM.leader != id && isAlive(id) ->
        through = 1;
        do
        :: through <= ME.last && ME.log[through] == TERM.sentLog[through] -> through++
        :: else -> break
        od;
        if
        :: through <= ENTRIES && TERM.sentLog[through] != 0 ->
            probe(AWAITED_ENTRY_OVERWRITTEN, id == 2 && through <= awaited);
            for (i : through .. ENTRIES) { ME.log[i] = 0 }
            ME.log[through] = TERM.sentLog[through];
            ME.last = through;
            when(TERM.isLed, TERM.match[id] = through)
        :: else
        fi
       }
    :: d_step { ME.term < newestTerm -> enterNewestTerm(id) }
#if NOTICES
    /* A sync notice, which either follower may use. */
    :: d_step {
        isLeader && hasCommittedInTerm && !hasChange && readIndex < ME.last && (!hasGrants || flaw == NOTICE_IGNORES_HOLDER) ->
        TERM.announced = readIndex + 1
       }
    :: d_step {
        TERM.leader != id && visible < TERM.announced && termOf(ME.log[visible + 1]) == ME.term ->
        through = visible + 1;
        commitThrough(through)
       }
#endif
#if CHANGES
    /* The final entry of a change. The committed entries, which member 1 has too, stand for the joint configuration. */
    :: d_step {
        isLeader && ME.term == 1 && changeIndex == 0 && TERM.commit == ME.last && TERM.match[1] == ME.last &&
            (!hasGrants || flaw == CHANGE_IGNORES_GRANTS) ->
        append(MEMBERSHIP);
        changeIndex = ME.last;
        TERM.leaseLeft = 0
       }
#endif
    od
}

/* Without a membership change, members 1 and 2 are interchangeable, so member 2 need not win the first election. */
#define isMirrored(m) (!CHANGES && newestTerm == 1 && m == 2)
#define mayVote(m) (members[m].promise == 0 && !(terms[members[m].term - 1].isLed && terms[members[m].term - 1].leader == m))
#define isSuccessor (ME.term == newestTerm && (TERM.successors & 1 << id) != 0)
#define isSoleVoter (hasChange && id == 1)

proctype Candidate(byte id, peer) {
end:
    do
    /* An election. Promises do not bind in a transfer. */
    :: d_step {
        newestTerm < TERMS && !isMirrored(id) && isAlive(id) && isAlive(peer) && isQuorum(1 << id | 1 << peer) &&
            (isSoleVoter || rank(id) >= rank(peer)) && (isSuccessor || (mayVote(id) && (isSoleVoter || mayVote(peer)))) ->
        newestTerm++;
        enterNewestTerm(id);
        when(!isSoleVoter, enterNewestTerm(peer));
        for (i : 1 .. ME.last) { TERM.sentLog[i] = ME.log[i] }
        TERM.isLed = true;
        TERM.leader = id;
        append(NOTHING)
       }
    /* TimeoutNow. The leader may go on appending afterwards, as it does when it abandons the transfer. */
    :: d_step {
        isLeader && newestTerm < TERMS && !isMirrored(peer) && TERM.match[peer] == ME.last &&
            (!hasGrants || flaw == TRANSFER_IGNORES_GRANTS) ->
        TERM.isRevoked = true;
        TERM.successors = TERM.successors | 1 << peer
       }
    od
}

/* The script tries each flaw within one set of bounds after another. This skips those that cannot show it. */
#define isFlawSkipped ( \
    (TERMS < 2 && ((flaw >= LEASE_SURVIVES_LEADER && flaw <= CHANGE_IGNORES_GRANTS) || flaw >= FOLLOWER_READS_IN_NEW_TERM)) || \
    (LEASE < 2 && flaw == LEASE_SURVIVES_LEADER) || (!CHANGES && flaw == CHANGE_IGNORES_GRANTS))

/* Spin tries the newest process first. Steps that can repeat for ever come last, which keeps the search shallow. */
init {
    byte n;
    atomic {
        c_code { now.flaw = atoi(getenv("FLAW")); now.property = atoi(getenv("PROPERTY")); };
end:    !isFlawSkipped;
        terms[0].isLed = true;
        for (n : 0 .. 2) { members[n].log[0] = entry(1, NOTHING) }
        run Clock();
        for (n : 0 .. 2) { run Holder(n); run Grantor(n, (n + 1) % 3); run Grantor(n, (n + 2) % 3) }
        for (n : 0 .. 2) { run Candidate(n, (n + 1) % 3); run Candidate(n, (n + 2) % 3); run Node(n) }
    }
}
