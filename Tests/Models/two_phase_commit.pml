/* SPDX-License-Identifier: Apache-2.0 */

/*
 * Transactions across groups, together with slot moves; see docs/internals/transaction-model.md. two_phase_commit.py
 * runs this model.
 *
 * Each log is atomic state. A step that could have been sent stays available for ever: the log may apply it at any later
 * time, many times, or never. No process has to take its next step, so a coordinator may die anywhere.
 *
 * The bounds GROUPS, SLOTS, ATTEMPTS, MOVES and READERS (0 or 1) come from the command line. Each slot has one key, and
 * every transaction reads and writes all keys.
 */

/* The properties. */
#define ATOMIC 1           /* Only a decided attempt writes. Each of its keys has the write, or is still locked for it. */
#define ISOLATED 2         /* A transaction runs on the results of all earlier ones. */
#define EXACTLY_ONCE 3     /* No step and no retry executes a request again. */
#define FRESH_READ 4       /* A read of one key sees every decided transaction. */
#define CONSISTENT_READ 5  /* A stamped read sees the same transactions in all keys. */
#define NO_DEADLOCK 6      /* Attempts never wait in a cycle, directly or through a move. */
#define RECOVERABLE 7      /* The resolvers alone can end every lock and decision. */
#define LOCKED_KEYS_STAY 8 /* A group serves the slots of its locks and decisions. */

/* Each flaw removes one rule of the protocol. Its comment names a property that must then fail. */
#define PREPARE_IGNORES_ROUTE 1        /* LOCKED_KEYS_STAY */
#define PREPARE_IGNORES_LOCKS 2        /* ISOLATED */
#define PREPARE_IGNORES_TOMBSTONE 3    /* EXACTLY_ONCE */
#define DECIDE_BEFORE_PREPARES 4       /* ATOMIC */
#define DECIDE_BY_NEWER_MAP 5          /* ATOMIC */
#define DECIDE_IGNORES_EPOCH 6         /* ATOMIC */
#define DECIDE_IGNORES_LOCKS 7         /* ISOLATED */
#define DECIDE_IGNORES_TOMBSTONE 8     /* ATOMIC */
#define DECIDE_IGNORES_RECORD 9        /* EXACTLY_ONCE */
#define DECIDE_REFUSES_DUPLICATE 10    /* ATOMIC */
#define DECIDE_UNLOCKS_FIRST_KEY 11    /* EXACTLY_ONCE */
#define REFUSAL_LEAVES_NO_TOMBSTONE 12 /* ATOMIC */
#define REFUSED_DUPLICATE_RETRIES 13   /* EXACTLY_ONCE */
#define COMMIT_BEFORE_DECISION 14      /* ATOMIC */
#define COMMIT_IGNORES_SLOT 15         /* ATOMIC */
#define COMMIT_REFUSES_UNKNOWN_ID 16   /* RECOVERABLE */
#define COMMIT_LEAVES_NO_TOMBSTONE 17  /* EXACTLY_ONCE */
#define COMMIT_UNLOCKS_HOME 18         /* EXACTLY_ONCE */
#define FINISH_BEFORE_COMMITS 19       /* ATOMIC */
#define FINISH_LEAVES_NO_TOMBSTONE 20  /* EXACTLY_ONCE */
#define ABORT_IGNORES_SLOT 21          /* ATOMIC */
#define ABORT_IGNORES_DECISION 22      /* ATOMIC */
#define ABORT_REFUSES_UNKNOWN_ID 23    /* RECOVERABLE */
#define ABORT_LEAVES_NO_TOMBSTONE 24   /* ATOMIC */
#define COORDINATOR_ABORTS_IN_DOUBT 25 /* ATOMIC */
#define RESOLVER_SKIPS_HOME 26         /* ATOMIC */
#define RESOLVER_KEEPS_MAP 27          /* RECOVERABLE */
#define FLOOR_STAYS 28                 /* ATOMIC */
#define FLOOR_HIDES_LOCK 29            /* ATOMIC */
#define FLOOR_HIDES_DECISION 30        /* ATOMIC */
#define FREEZE_IGNORES_LOCKS 31        /* LOCKED_KEYS_STAY */
#define FREEZE_IGNORES_DECISIONS 32    /* ATOMIC */
#define THAW_KEEPS_EPOCH 33            /* ATOMIC */
#define RETRY_RECORDS_STAY 34          /* EXACTLY_ONCE */
#define DRAIN_BLOCKS_PREPARED_HOME 35  /* NO_DEADLOCK */
#define UNORDERED_ATTEMPT_WAITS 36     /* NO_DEADLOCK */
#define HOME_SKIPS_ITS_TURN 37         /* NO_DEADLOCK */
#define ONE_GROUP_IGNORES_LOCKS 38     /* EXACTLY_ONCE */
#define READ_IGNORES_LOCKS 39          /* FRESH_READ */
#define STAMP_IGNORES_LOCKS 40         /* CONSISTENT_READ */
#define VALUE_BEFORE_STAMP 41          /* CONSISTENT_READ */
#define ROUNDS_OVERLAP 42              /* CONSISTENT_READ */
#define CHANGED_STAMP_IGNORED 43       /* CONSISTENT_READ */
#define COMMIT_TAKES_OTHER_LOCK 44     /* EXACTLY_ONCE */

/* Both are read from the environment, so that one verifier serves for all flaws. 0 means no flaw, and all properties. */
byte flaw, property;

#define require(name, condition) assert((condition) || (property != 0 && property != name))

#include "two_phase_commit_logs.pml"

/* Fixes the map of an attempt, and the groups that it prepares. Keys of one group take one log entry instead. */
inline start() {
    for (i : 0 .. SLOTS - 1) { ATTEMPT.unprepared = ATTEMPT.unprepared | only(ROUTES.owner[i]) }
    if
    :: ATTEMPT.unprepared == only(HOME) -> ATTEMPT.phase = inOneGroup
    :: else -> ATTEMPT.phase = preparing
    fi;
    if
    :: ATTEMPT.isOrdered && (ATTEMPT.unprepared >> HOME) > 1 && flaw != HOME_SKIPS_ITS_TURN
    :: else -> exclude(ATTEMPT.unprepared, HOME)
    fi;
    ATTEMPT.toPrepare = ATTEMPT.unprepared
}

#define wasPrepareSent(g) (has(ATTEMPT.toPrepare, g) && !(ATTEMPT.isOrdered && (ATTEMPT.unprepared & (only(g) - 1))))

/* Attempts start in any order of their ids. Those with a token are retries of one request, and the others are unrelated. */
proctype Coordinator(byte id) {
    byte age, first;
    atomic {
        select (age : 0 .. lastMap);
        select (first : 0 .. SLOTS - 1);
        if
        :: tokenSlot == NONE || tokenSlot == first -> ATTEMPT.hasToken = true; tokenSlot = first
        :: true
        fi;
        if
        :: ATTEMPT.isOrdered = true
        :: true
        fi;
        d_step { ATTEMPT.map = age; ATTEMPT.homeSlot = first; age = 0; first = 0; start() }
    }
end:
    do
    :: d_step { ATTEMPT.phase == inOneGroup -> runInOneGroup() }
    :: d_step {
        ATTEMPT.phase == preparing && (!ATTEMPT.unprepared || flaw == DECIDE_BEFORE_PREPARES) ->
        ATTEMPT.phase = deciding
       }
    /* After a conflict, a redirect or a timeout: so at any time. */
    :: d_step { ATTEMPT.phase == preparing -> ATTEMPT.phase = abandoned; ATTEMPT.mayAbort = true }
    :: d_step { ATTEMPT.phase == deciding && flaw == COORDINATOR_ABORTS_IN_DOUBT -> ATTEMPT.mayAbort = true }
    :: d_step { ATTEMPT.phase == deciding -> decide(HOME, ATTEMPT.map) }
    :: d_step { ATTEMPT.phase == deciding && flaw == DECIDE_BY_NEWER_MAP -> decide(NOW.owner[ATTEMPT.homeSlot], lastMap) }
    :: d_step { has(groups[HOME].decisions, id) && (!ATTEMPT.uncommitted || flaw == FINISH_BEFORE_COMMITS) -> finish() }
    od
}

#define wasLocked (ATTEMPT.unprepared != ATTEMPT.toPrepare)
#define wasCommitSent(s) \
    (ROUTES.owner[s] != HOME && (has(decided, id) || (flaw == COMMIT_BEFORE_DECISION && ATTEMPT.phase == deciding)))
#define wasAbortSent(s) (ATTEMPT.mayAbort || (wasLocked && (s == ATTEMPT.homeSlot || flaw == RESOLVER_SKIPS_HOME)))

/* A commit or abort may reach any group, which covers the coordinator and resolvers with maps of any age. */
#define STEPS_THAT_NAME(s) \
    :: d_step { (serves(g, s) || flaw == COMMIT_IGNORES_SLOT) && wasCommitSent(s) -> commit(g, s) } \
    :: d_step { (serves(g, s) || flaw == ABORT_IGNORES_SLOT) && wasAbortSent(s) -> abort(g, s) }

/* The steps of one attempt in one group, besides those of the home. */
proctype Steps(byte id, g) {
end:
    do
    :: d_step { wasPrepareSent(g) && acceptsPrepare(g) -> prepare(g) }
    :: d_step { has(groups[g].ended, id) -> forget(g) }
    STEPS_THAT_NAME(0)
    STEPS_THAT_NAME(1)
#if SLOTS == 3
    STEPS_THAT_NAME(2)
#elif SLOTS > 3
#error "add a line for each further slot"
#endif
    od
}

/* One move at a time. A move may be aborted at any stage. */
proctype Mover(byte s) {
    byte target;
end:
    do
    :: d_step { lastMap < MOVES && frozenSlot == NONE && (drainingSlot == NONE || drainingSlot == s) -> freeze(s) }
    :: d_step { drainingSlot == s -> drainingSlot = NONE }
    :: atomic {
        frozenSlot == s ->
        select (target : 0 .. GROUPS - 1);
        d_step { endMove(target); target = 0 }
       }
    od
}

/* The stamped read. A value never repeats, so it is its own stamp. A reader that sees a changed stamp stops. */

byte stamps[SLOTS], readValues[SLOTS];
/* The slots that have answered each request. */
byte stamped, fetched, confirmed;

#define ALL_SLOTS (only(SLOTS) - 1)
#define isReadable(s, lockFlaw) (frozenSlot != s && (!groups[NOW.owner[s]].locks[s] || flaw == lockFlaw))

proctype Reader(byte s) {
end:
    do
    :: d_step { !has(stamped, s) && isReadable(s, STAMP_IGNORES_LOCKS) -> stamps[s] = values[s]; include(stamped, s) }
    :: d_step {
        !has(fetched, s) && (has(stamped, s) || flaw == VALUE_BEFORE_STAMP) && isReadable(s, READ_IGNORES_LOCKS) ->
        readValues[s] = values[s];
        include(fetched, s)
       }
    :: d_step {
        ((stamped & fetched) == ALL_SLOTS || (flaw == ROUNDS_OVERLAP && has(fetched, s))) && !has(confirmed, s) &&
            isReadable(s, STAMP_IGNORES_LOCKS) && (stamps[s] == values[s] || flaw == CHANGED_STAMP_IGNORED) ->
        include(confirmed, s);
        for (i : 1 .. SLOTS - 1) { require(CONSISTENT_READ, confirmed != ALL_SLOTS || readValues[i] == readValues[0]) }
        skip
       }
    od
}

inline checkKeys() {
    for (slot : 0 .. SLOTS - 1) {
        require(ATOMIC, !(values[slot] & ~decided) && !(decided & ~values[slot] & ~groups[NOW.owner[slot]].locks[slot]));
        require(FRESH_READ, !isReadable(slot, READ_IGNORES_LOCKS) || values[slot] == decided);
        for (group : 0 .. GROUPS - 1) {
            require(LOCKED_KEYS_STAY, serves(group, slot) || !(groups[group].locks[slot] | groups[group].pins[slot]))
        }
    }
    skip
}

#define awaits(g) \
    ((ATTEMPT.phase == preparing && wasPrepareSent(g) && has(ATTEMPT.unprepared, g)) || \
        (ATTEMPT.phase == deciding && g == HOME && !has(decided, id)))

hidden byte waitsFor[ATTEMPTS];

/* Looks for a cycle in the wait-for graph. A resolver or an aborted move would break it, but only after a timeout. */
inline checkWaits() {
    for (id : 0 .. ATTEMPTS - 1) {
        waitsFor[id] = 0;
        for (group : 0 .. GROUPS - 1) {
            if
            :: waitsForLocks && awaits(group) && !has(groups[group].ended, id) ->
                inspect(group, ATTEMPT.map);
                waitsFor[id] = waitsFor[id] | (isServed && isSameEpoch -> holders | drainHolders : 0)
            :: else
            fi
        }
    }
    for (i : 0 .. ATTEMPTS - 1) {
        for (id : 0 .. ATTEMPTS - 1) {
            waitsFor[id] = waitsFor[id] | (has(waitsFor[id], i) -> waitsFor[i] : 0);
            require(NO_DEADLOCK, !has(waitsFor[id], id))
        }
    }
    skip
}

/* One pass of the resolvers over an attempt, without faults. They act only on what the groups have stored. */
inline resolve() {
    for (slot : 0 .. SLOTS - 1) {
        if
        :: has(groups[HOME].decisions, id) && ROUTES.owner[slot] != HOME -> commit(NOW.owner[slot], slot)
        :: !has(groups[HOME].decisions, id) && has(groups[NOW.owner[slot]].locks[slot], id) ->
            group = (flaw == RESOLVER_KEEPS_MAP -> HOME : NOW.owner[ATTEMPT.homeSlot]);
            if
            :: serves(group, ATTEMPT.homeSlot) -> abort(group, ATTEMPT.homeSlot)
            :: else -> ok = false
            fi;
            if
            :: ok -> abort(NOW.owner[slot], slot)
            :: else
            fi
        :: else -> ok = true
        fi;
        require(RECOVERABLE, ok)
    }
    if
    :: has(groups[HOME].decisions, id) -> finish()
    :: else
    fi
}

/* Runs from every reachable state. Recovery waits for a frozen slot; slot_move.pml shows that every move can end. */
proctype Checker() {
    byte id;
end:
    do
    :: d_step { checkKeys(); checkWaits(); id = 0 }
    :: d_step {
        frozenSlot == NONE ->
        for (id : 0 .. ATTEMPTS - 1) { resolve() }
        for (group : 0 .. GROUPS - 1) {
            for (slot : 0 .. SLOTS - 1) { require(RECOVERABLE, !groups[group].locks[slot] && !groups[group].decisions) }
        }
        id = 0
       }
    od
}

init {
    byte n;
    atomic {
        c_code { now.flaw = atoi(getenv("FLAW")); now.property = atoi(getenv("PROPERTY")); };
        for (n : 0 .. SLOTS - 1) { maps[0].owner[n] = n % GROUPS; run Mover(n) }
        for (n : 0 .. ATTEMPTS * GROUPS - 1) { run Steps(n / GROUPS, n % GROUPS) }
        for (n : 0 .. ATTEMPTS - 1) { run Coordinator(n) }
#if READERS
        for (n : 0 .. SLOTS - 1) { run Reader(n) }
#endif
        run Checker()
    }
}
