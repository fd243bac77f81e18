/* SPDX-License-Identifier: Apache-2.0 */

/* The state of the groups, and the steps that their logs apply. two_phase_commit.pml includes this. */

#define NONE 255

/* A set of attempts, groups or slots is a bit mask. */
#define only(n) (1 << (n))
#define has(set, n) (((set) >> (n)) & 1)
#define include(set, n) set = set | only(n)
#define exclude(set, n) set = set & ~only(n)

mtype = { preparing, deciding, abandoned, inOneGroup, answered };

/* Each field is a set of attempts. None of them moves with a slot. */
typedef Group {
    byte locks[SLOTS];
    byte prepared;
    byte decisions;
    /* The decisions by the slot of their first key. */
    byte pins[SLOTS];
    /* The ids that have a tombstone, or are not above the floor. */
    byte ended
};

/* An attempt, and the replies that its coordinator or a resolver may have seen. */
typedef Attempt {
    mtype phase;
    byte map;
    byte homeSlot;
    /* Sets of groups in the attempt's map. */
    byte toPrepare;
    byte unprepared;
    byte uncommitted;
    bool hasToken;
    bool isOrdered;
    /* True once `abort` may have been sent to the participants. */
    bool mayAbort;
    /* True once the coordinator may run the request again, even without a token. */
    bool mayRetry
};

typedef Map { byte owner[SLOTS]; byte epoch[SLOTS] };

Group groups[GROUPS];
Attempt attempts[ATTEMPTS];

/* Every map so far. The last one is what the groups' own logs say. */
Map maps[MOVES + 1];
byte lastMap;
/* A slot drains after a failed `freeze`: it takes no new locks or decisions. */
byte drainingSlot = NONE, frozenSlot = NONE;

/* These move with their slots. The value of a key is the set of attempts that have written it. */
byte values[SLOTS];
bool hasRetryRecord;
/* The slot of the first key of the request with the token. */
byte tokenSlot = NONE;

/* What has really happened. The groups do not read these. */
byte decided;
bool wasTokenExecuted;

/* Scratch variables of one atomic step. */
hidden byte ok, i, slot, group, isServed, isSameEpoch, isDraining, holders, drainHolders;

#define ATTEMPT attempts[id]
#define ROUTES maps[ATTEMPT.map]
#define HOME ROUTES.owner[ATTEMPT.homeSlot]
#define NOW maps[lastMap]

#define serves(g, s) (NOW.owner[s] == g && frozenSlot != s)
#define waitsForLocks (ATTEMPT.isOrdered || flaw == UNORDERED_ATTEMPT_WAITS)

/* Checks the keys that a version of the map routes to group g. `drainHolders` are the attempts for which their move waits. */
inline inspect(g, version) {
    isServed = true;
    isSameEpoch = true;
    isDraining = false;
    holders = 0;
    for (i : 0 .. SLOTS - 1) {
        if
        :: maps[version].owner[i] == g ->
            isServed = isServed && serves(g, i);
            isSameEpoch = isSameEpoch && maps[version].epoch[i] == NOW.epoch[i];
            isDraining = isDraining || drainingSlot == i;
            holders = holders | (groups[g].locks[i] & ~only(id))
        :: else
        fi
    }
    isDraining = isDraining && (!has(groups[g].prepared, id) || flaw == DRAIN_BLOCKS_PREPARED_HOME);
    drainHolders = (isDraining -> groups[g].locks[drainingSlot] | groups[g].pins[drainingSlot] : 0)
}

inline unlock(g) {
    for (i : 0 .. SLOTS - 1) { exclude(groups[g].locks[i], id) }
    exclude(groups[g].prepared, id)
}

inline leaveTombstone(g, omission) {
    groups[g].ended = groups[g].ended | (flaw == omission -> 0 : only(id))
}

/* Replaces a tombstone by a floor. */
inline forget(g) {
    groups[g].ended = (flaw == FLOOR_STAYS -> groups[g].ended & ~only(id) : groups[g].ended | (only(id) - 1))
}

/* Writes the keys that the attempt has routed to group g. */
inline install(g) {
    for (i : 0 .. SLOTS - 1) {
        if
        :: ROUTES.owner[i] == g -> require(EXACTLY_ONCE, !has(values[i], id)); include(values[i], id)
        :: else
        fi
    }
    skip
}

inline execute() {
    for (i : 0 .. SLOTS - 1) { require(ISOLATED, values[i] == decided) }
    require(EXACTLY_ONCE, !ATTEMPT.mayRetry && !(ATTEMPT.hasToken && wasTokenExecuted));
    wasTokenExecuted = wasTokenExecuted || ATTEMPT.hasToken;
    include(decided, id);
    install(HOME)
}

/* An ordinary write, which its link delivers at most once. */
inline runInOneGroup() {
    inspect(HOME, ATTEMPT.map);
    if
    :: isServed && isSameEpoch && (!holders || flaw == ONE_GROUP_IGNORES_LOCKS) && !(ATTEMPT.hasToken && hasRetryRecord) ->
        execute();
        hasRetryRecord = hasRetryRecord || ATTEMPT.hasToken;
        ATTEMPT.phase = answered
    :: else
    fi
}

#define acceptsPrepare(g) \
    (!has(groups[g].prepared | groups[g].decisions, id) && (!has(groups[g].ended, id) || flaw == PREPARE_IGNORES_TOMBSTONE))

/* A prepare that waits or is refused changes nothing. */
inline prepare(g) {
    inspect(g, ATTEMPT.map);
    if
    :: ((isServed && isSameEpoch) || flaw == PREPARE_IGNORES_ROUTE) && !isDraining &&
        (!holders || flaw == PREPARE_IGNORES_LOCKS) ->
        for (i : 0 .. SLOTS - 1) { groups[g].locks[i] = groups[g].locks[i] | (ROUTES.owner[i] == g -> only(id) : 0) }
        include(groups[g].prepared, id);
        exclude(ATTEMPT.unprepared, g)
    :: else
    fi
}

/*
 * The coordinator learns that `decide` was refused. The home also refuses a duplicate after `finish`, so only the reply
 * to the first copy proves that the attempt did not run.
 */
inline refuse() {
    ATTEMPT.mayAbort = true;
    ATTEMPT.mayRetry = !has(decided, id) || flaw == REFUSED_DUPLICATE_RETRIES;
    require(EXACTLY_ONCE, !(ATTEMPT.mayRetry && has(decided, id)))
}

/* Within a d_step, Spin takes the first option that applies. So the order of these checks is part of the protocol. */
inline decide(g, version) {
    inspect(g, version);
    ok = !isDraining && (!holders || flaw == DECIDE_IGNORES_LOCKS);
    if
    :: has(groups[g].decisions, id) && flaw == DECIDE_REFUSES_DUPLICATE -> refuse()
    :: has(groups[g].decisions, id)
    :: !isServed || (!isSameEpoch && flaw != DECIDE_IGNORES_EPOCH) -> refuse()
    :: has(groups[g].ended, id) && flaw != DECIDE_IGNORES_TOMBSTONE -> refuse()
    :: ATTEMPT.hasToken && hasRetryRecord && flaw != DECIDE_IGNORES_RECORD -> refuse()
    :: !ok && waitsForLocks
    :: !ok -> leaveTombstone(g, REFUSAL_LEAVES_NO_TOMBSTONE); refuse()
    :: else ->
        execute();
        unlock(g);
        include(groups[g].decisions, id);
        include(groups[g].pins[ATTEMPT.homeSlot], id);
        ATTEMPT.uncommitted = ATTEMPT.toPrepare & ~only(HOME);
        if
        :: ATTEMPT.hasToken && flaw != DECIDE_UNLOCKS_FIRST_KEY -> include(groups[g].locks[ATTEMPT.homeSlot], id)
        :: else
        fi
    fi
}

/* Sets `ok` if the group acknowledges. Any group gets this step if a committed slot has moved there. */
inline commit(g, s) {
    ok = true;
    if
    :: has(groups[g].ended, id) && flaw == FLOOR_HIDES_LOCK
    :: has(groups[g].prepared, id) && (ROUTES.owner[s] == g || flaw == COMMIT_TAKES_OTHER_LOCK) ->
        install(ROUTES.owner[s]); unlock(g); leaveTombstone(g, COMMIT_LEAVES_NO_TOMBSTONE)
    :: has(groups[g].decisions, id) && flaw == COMMIT_UNLOCKS_HOME -> unlock(g)
    :: else -> ok = has(groups[g].ended, id) || flaw != COMMIT_REFUSES_UNKNOWN_ID
    fi;
    ATTEMPT.uncommitted = ATTEMPT.uncommitted & ~(ok << ROUTES.owner[s])
}

inline finish() {
    unlock(HOME);
    exclude(groups[HOME].decisions, id);
    exclude(groups[HOME].pins[ATTEMPT.homeSlot], id);
    leaveTombstone(HOME, FINISH_LEAVES_NO_TOMBSTONE);
    hasRetryRecord = hasRetryRecord || ATTEMPT.hasToken
}

/* Sets `ok` if the step succeeds. */
inline abort(g, s) {
    ok = true;
    if
    :: has(groups[g].ended, id) && flaw == FLOOR_HIDES_DECISION && has(groups[g].decisions, id)
    :: has(groups[g].decisions, id) && flaw != ABORT_IGNORES_DECISION -> ok = false
    :: !has(groups[g].prepared | groups[g].ended, id) && flaw == ABORT_REFUSES_UNKNOWN_ID -> ok = false
    :: else -> unlock(g); leaveTombstone(g, ABORT_LEAVES_NO_TOMBSTONE)
    fi;
    ATTEMPT.mayAbort = ATTEMPT.mayAbort || (ok && s == ATTEMPT.homeSlot)
}

inline freeze(s) {
    if
    :: (groups[NOW.owner[s]].locks[s] && flaw != FREEZE_IGNORES_LOCKS) ||
        (groups[NOW.owner[s]].pins[s] && flaw != FREEZE_IGNORES_DECISIONS) -> drainingSlot = s
    :: else -> drainingSlot = NONE; frozenSlot = s
    fi
}

/* Gives the frozen slot to group g in a new epoch. If g is the source, the move was aborted. */
inline endMove(g) {
    ok = g != NOW.owner[frozenSlot];
    lastMap++;
    for (i : 0 .. SLOTS - 1) { NOW.owner[i] = maps[lastMap - 1].owner[i]; NOW.epoch[i] = maps[lastMap - 1].epoch[i] }
    NOW.owner[frozenSlot] = g;
    NOW.epoch[frozenSlot] = (ok || flaw != THAW_KEEPS_EPOCH -> lastMap : NOW.epoch[frozenSlot]);
    hasRetryRecord = hasRetryRecord && !(ok && frozenSlot == tokenSlot && flaw == RETRY_RECORDS_STAY);
    frozenSlot = NONE
}
