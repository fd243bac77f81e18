/* SPDX-License-Identifier: Apache-2.0 */

/*
 * The protocol that moves slots between groups; see docs/internals/sharding.md. slot_move.py runs this model.
 *
 * Raft makes each log a sequence of atomic steps, so the directory and every group are plain variables. A step that some
 * leader could have proposed stays available for ever: the log may apply it at any later time, many times, or never.
 * That covers crashes, deposed leaders, stale maps and stale state, and lost, late and duplicated messages.
 *
 * The bounds GROUPS, SLOTS, MOVES, PASSES and WRITES come from the command line. Only slot 0 has a key.
 */

/* The properties. */
#define ONE_OWNER 1     /* At most one group serves a slot. */
#define NO_LOST_WRITE 2 /* The group that serves a slot holds its last write. */
#define FRESH_READ 3    /* A read returns the last write. */
#define EXACTLY_ONCE 4  /* A write with a token is executed once. */
#define IN_ORDER 5      /* A connection's writes are executed in order. */
#define RECOVERABLE 6   /* A new leader can end every move, and the map then routes every slot to its owner. */

/* Each flaw removes one rule of the protocol. Its comment names a property that must then fail. */
#define MOVES_OVERLAP 1               /* RECOVERABLE */
#define FINISH_REPEATS 2              /* RECOVERABLE */
#define FINISH_BEFORE_OWN 3           /* RECOVERABLE */
#define BEGIN_REPEATS 4               /* NO_LOST_WRITE */
#define FROZEN_SLOT_SERVES 5          /* NO_LOST_WRITE */
#define RELEASE_BEFORE_VERIFY 6       /* RECOVERABLE */
#define RELEASE_AFTER_ABORT 7         /* NO_LOST_WRITE */
#define RELEASE_KEEPS_KEYS 8          /* NO_LOST_WRITE */
#define ABORT_AFTER_RELEASE 9         /* ONE_OWNER */
#define ABORT_NEEDS_BEGIN 10          /* RECOVERABLE */
#define ABORT_KEEPS_EPOCH 11          /* IN_ORDER */
#define OLD_MOVE_REOPENS 12           /* RECOVERABLE */
#define CHUNK_REPEATS 13              /* NO_LOST_WRITE */
#define CHECKSUM_IGNORED 14           /* NO_LOST_WRITE */
#define RETRY_RECORDS_STAY 15         /* EXACTLY_ONCE */
#define OWN_BEFORE_RELEASE 16         /* ONE_OWNER */
#define OWN_REPEATS 17                /* ONE_OWNER */
#define OWN_REFUSES_RETRY 18          /* RECOVERABLE */
#define DISCARD_BY_OLDER_MAP 19       /* RECOVERABLE */
#define READ_IGNORES_ROUTE 20         /* FRESH_READ */
#define EPOCH_IGNORED 21              /* IN_ORDER */
#define NEW_MAP_USED_AT_ONCE 22       /* IN_ORDER */
#define NEW_REPLICA_USED_AT_ONCE 23   /* IN_ORDER */
#define REDIRECTED_WRITE_OVERTAKEN 24 /* IN_ORDER */

/* Both are read from the environment, so that one verifier serves for all flaws. 0 means no flaw, and all properties. */
byte flaw, property;

#define require(name, condition) assert((condition) || (property != 0 && property != name))

#include "slot_move_logs.pml"

/* SlotExport: a pass sends what differs from the previous pass. Here it is one chunk. */
inline exportPass() {
    count = (MOVE.slot == 0 -> SOURCE.value : ABSENT);
    MOVE.chunk[MOVE.sentChunks] = (count == MOVE.exportedValue -> UNCHANGED : count);
    MOVE.exportedValue = count;
    MOVE.sentChunks++
}

#define isSeen(stage) (SOURCE.outgoing == id && SOURCE.outgoingStage == stage)
#define isCopyAnswered (MOVE.answeredChunks == MOVE.sentChunks)

/* All leaders that the source and the target of one move ever have: SlotMover, SlotCopy and GroupSteward. */
proctype Leaders(byte id) {
end:
    do
    :: d_step { begin(); checkOwners() }
    /* A leader aborts after a cancellation, a timeout, a failed call or an election: so at any time. */
    :: d_step { abort(); checkOwners() }

    /* Only the leader whose `begin` has succeeded copies. A read of older state equals an earlier read here. */
    :: d_step { MOVE.hasCopy && isSeen(copying) && isCopyAnswered && MOVE.sentChunks < PASSES -> exportPass() }
    :: d_step { MOVE.answeredChunks > 0 && (isCopyAnswered || MOVE.isFinal) -> freeze(); checkOwners() }
    :: d_step {
        MOVE.hasCopy && isSeen(frozen) && !MOVE.isFinal ->
        exportPass();
        MOVE.exportedToken = MOVE.slot == 0 && SOURCE.hasToken && flaw != RETRY_RECORDS_STAY;
        MOVE.isFinal = true
       }
    :: d_step { MOVE.sentChunks > 0 -> copy(0, MOVE.chunk[0]) }
    :: d_step { MOVE.sentChunks > 1 -> copy(1, MOVE.chunk[1]) }
#if PASSES == 2
    :: d_step { MOVE.sentChunks > 2 -> copy(2, MOVE.chunk[2]) }
#elif PASSES > 2
#error "add a line for each further chunk"
#endif
    /* A defect in the export, which only the checksum can reveal. */
    :: d_step { MOVE.sentChunks > 0 && MOVE.slot == 0 -> copy(0, DAMAGED) }
    :: d_step { MOVE.isFinal -> verify() }
    :: d_step {
        MOVE.isFinal && isCopyAnswered && (MOVE.isVerified || flaw == RELEASE_BEFORE_VERIFY) ->
        release();
        checkOwners()
       }

    :: d_step { MOVE.wasReleased || (flaw == OWN_BEFORE_RELEASE && MOVE.isVerified) -> own(); checkOwners() }
    :: d_step { MOVE.wasOwned || (flaw == FINISH_BEFORE_OWN && MOVE.wasReleased) -> finishMove(MOVE.target, true) }
    :: d_step { MOVE.wasThawed -> finishMove(MOVE.source, true) }
    :: d_step { MOVE.wasAborted -> finishMove(MOVE.source, false) }

    /* A map from before `startMove` does not list the move either. GroupSteward tells them apart by `lastMove`. */
    :: d_step { !MOVE.isOpen || flaw == DISCARD_BY_OLDER_MAP -> discard() }
    od
}

/* MapCoordinator, under any sequence of plans: one process for each slot and target. */
proctype Coordinator(byte planned, goal) {
end:
    do
    :: atomic {
        d_step { lastMove < MOVES -> startMove(planned, goal) }
        if
        :: ok -> run Leaders(lastMove)
        :: else
        fi
       }
    od
}

/* From every reachable state: the faults end, and new leaders act on the current map and state, as SlotMover.step does. */
proctype Recovery() {
    byte id;
end:
    do
    :: d_step {
        for (id : 1 .. lastMove) {
            for (attempt : 1 .. 2) {
                if
                :: !MOVE.isOpen || SOURCE.outgoing > id
                :: else ->
                    if
                    :: SOURCE.outgoing < id || isUndecided(SOURCE) -> abort()
                    :: isSeen(aborted) -> finishMove(MOVE.source, false)
                    :: isSeen(thawed) -> finishMove(MOVE.source, true)
                    :: isSeen(released) ->
                        own();
                        if
                        :: ok -> finishMove(MOVE.target, true)
                        :: else
                        fi
                    fi
                fi
            }
            require(RECOVERABLE, !MOVE.isOpen);
            discard()
        }
        id = 0;
        for (each : 0 .. SLOTS - 1) { require(RECOVERABLE, serves(map[each], each)) }
        checkOwners()
       }
    od
}

/* Clients with maps of any age. One reads the key. Another deletes it, and retries with the same token for ever. */
proctype StaleClients() {
    byte age;
end:
    do
    :: atomic {
        select (age : 0 .. lastRoute);
        if
        :: serves(routes[age], 0) || flaw == READ_IGNORES_ROUTE ->
            require(FRESH_READ, groups[routes[age].group].value == lastValue)
        :: serves(routes[age], 0) && !groups[routes[age].group].hasToken ->
            require(EXACTLY_ONCE, !wasTokenExecuted);
            wasTokenExecuted = true;
            groups[routes[age].group].hasToken = true;
            groups[routes[age].group].value = ABSENT;
            lastValue = ABSENT
        :: else
        fi;
        age = 0
       }
    od
}

/* ConnectionRouter: one connection pipelines its writes. Write n sets the key to n. */

mtype = { sent, executed, refused, redirected, answered };

/* RoutedRequest. */
typedef Write { mtype state; Route route; bit replica };

Write writes[WRITES + 1];
byte startedWrites, knownRoute;
bit knownReplica;
bool isOutdated;

#define isInFlight(n) (writes[n].state == sent || writes[n].state == executed || writes[n].state == refused)

/* Sets `count` to the number of requests in flight, and `j` to the number of redirected ones. */
inline countRequests() {
    count = 0;
    j = 0;
    for (i : 1 .. WRITES) { count = count + isInFlight(i); j = j + (writes[i].state == redirected) }
    skip
}

inline place(n) {
    writes[n].state = sent;
    writes[n].route.group = routes[knownRoute].group;
    writes[n].route.epoch = routes[knownRoute].epoch;
    writes[n].replica = knownReplica
}

proctype Router() {
end:
    do
    :: d_step { knownRoute < lastRoute -> knownRoute++; isOutdated = isOutdated || flaw != NEW_MAP_USED_AT_ONCE }
    /* The group's requests go to another replica, because the table has changed or a link was refused. */
    :: d_step { knownReplica = !knownReplica; isOutdated = isOutdated || flaw != NEW_REPLICA_USED_AT_ONCE }
    :: d_step {
        startedWrites < WRITES ->
        countRequests();
        if
        :: (j == 0 || flaw == REDIRECTED_WRITE_OVERTAKEN) && (count == 0 || !isOutdated) ->
            isOutdated = false;
            startedWrites++;
            place(startedWrites)
        :: else
        fi
       }
    :: d_step {
        countRequests();
        for (each : 1 .. WRITES) {
            if
            :: count == 0 && writes[each].state == redirected -> isOutdated = false; place(each)
            :: else
            fi
        }
        skip
       }
    od
}

#define WRITE writes[n]

/* The way of one write through a link and a log, and of its reply. Only the requests of one link stay in order. */
proctype Link(byte n) {
end:
    do
    :: d_step {
        WRITE.state == sent ->
        ok = true;
        for (i : 1 .. n - 1) {
            ok = ok && !(writes[i].state == sent && writes[i].route.group == WRITE.route.group &&
                writes[i].replica == WRITE.replica)
        }
        if
        :: ok && serves(WRITE.route, 0) ->
            require(IN_ORDER, lastWrite < n);
            lastWrite = n;
            groups[WRITE.route.group].value = n;
            lastValue = n;
            WRITE.state = executed
        :: ok && !serves(WRITE.route, 0) -> WRITE.state = refused
        :: else
        fi;
        if
        :: ok -> WRITE.route.group = 0; WRITE.route.epoch = 0; WRITE.replica = 0
        :: else
        fi
       }
    :: d_step { WRITE.state == executed -> WRITE.state = answered }
    :: d_step { WRITE.state == refused -> WRITE.state = redirected }
    od
}

init {
    byte n;
    atomic {
        c_code { now.flaw = atoi(getenv("FLAW")); now.property = atoi(getenv("PROPERTY")); };
        for (n : 0 .. SLOTS - 1) { groups[0].owns[n] = true }
        for (n : 1 .. WRITES) { run Link(n) }
        run Router();
        run StaleClients();
        run Recovery();
        for (n : 0 .. SLOTS * GROUPS - 1) { run Coordinator(n / GROUPS, n % GROUPS) }
        skip
    }
}
