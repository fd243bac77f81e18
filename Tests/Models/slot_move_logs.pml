/* SPDX-License-Identifier: Apache-2.0 */

/* The state of the directory and of the groups, and the steps that their logs apply. slot_move.pml includes this. */

/* The values of the key, besides the numbers of the connection's writes. */
#define ABSENT 0
#define DAMAGED 14
/* A chunk that does not mention the key. */
#define UNCHANGED 15

mtype = { copying, frozen, released, aborted, thawed, receiving, ready, owned, discarded };

/* GroupSlots and the store. `thawed` is aborted(wasFrozen: true). Move ids count from 1, and the first epoch is 0. */
typedef Group {
    bool owns[SLOTS];
    byte epoch[SLOTS];
    byte outgoing;
    mtype outgoingStage;
    byte incoming;
    mtype incomingStage;
    byte chunkCount;
    byte value;
    byte stagedValue;
    bool hasToken;
    bool hasStagedToken
};

/* ClusterMap.Move, and the steps that have been proposed for it. */
typedef Move {
    byte slot;
    byte source;
    byte target;
    bool isOpen;

    /* SlotCopy. */
    bool hasCopy;
    byte chunk[PASSES + 1];
    byte sentChunks;
    byte answeredChunks;
    byte exportedValue;
    bool exportedToken;
    bool isFinal;
    bool isVerified;

    /* What a leader of the source may have seen. */
    bool wasReleased;
    bool wasOwned;
    bool wasAborted;
    bool wasThawed
};

typedef Route { byte group; byte epoch };

Group groups[GROUPS];

/* The directory. */
Move moves[MOVES + 1];
byte lastMove;
Route map[SLOTS];
/* Every route that slot 0 has had. A client may use any of them. */
Route routes[MOVES + 1];
byte lastRoute;

/* What has really happened. The protocol does not read these. */
byte lastValue, lastWrite;
bool wasTokenExecuted;

/* Scratch variables of one atomic step. */
hidden byte ok, i, j, count, each, attempt;

#define MOVE moves[id]
#define SOURCE groups[MOVE.source]
#define TARGET groups[MOVE.target]

#define isFrozen(g, s) (groups[g].outgoingStage == frozen && moves[groups[g].outgoing].slot == s)
#define servesSlot(g, s) (groups[g].owns[s] && (!isFrozen(g, s) || flaw == FROZEN_SLOT_SERVES))
#define serves(route, s) \
    (servesSlot(route.group, s) && (groups[route.group].epoch[s] == route.epoch || flaw == EPOCH_IGNORED))
#define isUndecided(group) (group.outgoingStage == copying || group.outgoingStage == frozen)
#define isStaging(group) (group.incomingStage == receiving || group.incomingStage == ready)

inline checkOwners() {
    for (i : 0 .. SLOTS - 1) {
        count = 0;
        for (j : 0 .. GROUPS - 1) { count = count + servesSlot(j, i) }
        require(ONE_OWNER, count <= 1)
    }
    for (j : 0 .. GROUPS - 1) { require(NO_LOST_WRITE, !servesSlot(j, 0) || groups[j].value == lastValue) }
    skip
}

/* MoveSource. As in the code, a step that does not apply changes nothing. */

#define isNew (id > SOURCE.outgoing && !isUndecided(SOURCE))

inline begin() {
    if
    :: (isNew || flaw == BEGIN_REPEATS) && SOURCE.owns[MOVE.slot] ->
        SOURCE.outgoing = id;
        SOURCE.outgoingStage = copying;
        MOVE.hasCopy = true
    :: else
    fi
}

inline freeze() {
    if
    :: SOURCE.outgoing == id && SOURCE.outgoingStage == copying -> SOURCE.outgoingStage = frozen
    :: else
    fi
}

inline release() {
    if
    :: SOURCE.outgoing == id &&
        (SOURCE.outgoingStage == frozen || (flaw == RELEASE_AFTER_ABORT && SOURCE.outgoingStage == thawed)) ->
        SOURCE.outgoingStage = released;
        SOURCE.owns[MOVE.slot] = false;
        SOURCE.epoch[MOVE.slot] = 0;
        if
        :: MOVE.slot == 0 && flaw != RELEASE_KEEPS_KEYS -> SOURCE.value = ABSENT; SOURCE.hasToken = false
        :: else
        fi;
        MOVE.wasReleased = true
    :: else
    fi
}

inline abort() {
    if
    :: (isNew && flaw != ABORT_NEEDS_BEGIN) || (SOURCE.outgoing == id && SOURCE.outgoingStage == copying) ->
        SOURCE.outgoing = id;
        SOURCE.outgoingStage = aborted;
        MOVE.wasAborted = true
    :: SOURCE.outgoing == id &&
        (SOURCE.outgoingStage == frozen || (flaw == ABORT_AFTER_RELEASE && SOURCE.outgoingStage == released)) ->
        SOURCE.owns[MOVE.slot] = true;
        if
        :: flaw == ABORT_KEEPS_EPOCH -> SOURCE.outgoingStage = aborted; MOVE.wasAborted = true
        :: else -> SOURCE.outgoingStage = thawed; SOURCE.epoch[MOVE.slot] = id; MOVE.wasThawed = true
        fi
    :: else
    fi
}

/* MoveTarget. */

inline clear(group) {
    group.chunkCount = 0;
    group.stagedValue = ABSENT;
    group.hasStagedToken = false
}

inline copy(number, contents) {
    if
    :: number == 0 && (id > TARGET.incoming || (flaw == OLD_MOVE_REOPENS && id != TARGET.incoming)) ->
        clear(TARGET);
        TARGET.incoming = id;
        TARGET.incomingStage = receiving
    :: else
    fi;
    if
    :: TARGET.incoming == id && TARGET.incomingStage == receiving && TARGET.chunkCount == number ->
        TARGET.chunkCount++;
        TARGET.stagedValue = (contents == UNCHANGED -> TARGET.stagedValue : contents);
        TARGET.hasStagedToken = MOVE.exportedToken && number == MOVE.sentChunks - 1;
        MOVE.answeredChunks = (MOVE.answeredChunks > number -> MOVE.answeredChunks : number + 1)
    :: flaw == CHUNK_REPEATS && TARGET.incoming == id && isStaging(TARGET) && TARGET.chunkCount > number ->
        TARGET.stagedValue = (MOVE.chunk[number] == UNCHANGED -> TARGET.stagedValue : MOVE.chunk[number])
    :: else
    fi
}

inline verify() {
    if
    :: TARGET.incoming == id && isStaging(TARGET) && TARGET.chunkCount == MOVE.sentChunks &&
        (TARGET.stagedValue == MOVE.exportedValue || flaw == CHECKSUM_IGNORED) ->
        TARGET.incomingStage = ready;
        MOVE.isVerified = true
    :: else
    fi
}

inline own() {
    ok = TARGET.incoming == id &&
        (TARGET.incomingStage == ready || (TARGET.incomingStage == owned && flaw != OWN_REFUSES_RETRY));
    if
    :: ok && (TARGET.incomingStage == ready || flaw == OWN_REPEATS) ->
        TARGET.incomingStage = owned;
        TARGET.owns[MOVE.slot] = true;
        TARGET.epoch[MOVE.slot] = id;
        TARGET.value = (TARGET.stagedValue == ABSENT -> TARGET.value : TARGET.stagedValue);
        TARGET.hasToken = TARGET.hasToken || TARGET.hasStagedToken;
        clear(TARGET);
        MOVE.wasOwned = true
    :: else
    fi
}

inline discard() {
    if
    :: TARGET.incoming == id && isStaging(TARGET) -> TARGET.incomingStage = discarded; clear(TARGET)
    :: else
    fi
}

/* DirectoryChange. */

inline startMove(s, g) {
    ok = map[s].group != g;
    for (i : 1 .. lastMove) {
        ok = ok && (flaw == MOVES_OVERLAP || !moves[i].isOpen ||
            (moves[i].source != g && moves[i].target != g &&
                moves[i].source != map[s].group && moves[i].target != map[s].group))
    }
    if
    :: ok ->
        lastMove++;
        moves[lastMove].slot = s;
        moves[lastMove].source = map[s].group;
        moves[lastMove].target = g;
        moves[lastMove].isOpen = true
    :: else
    fi
}

/* `changesRoute` is false for a move that was aborted before the freeze. */
inline finishMove(owner, changesRoute) {
    if
    :: (MOVE.isOpen || flaw == FINISH_REPEATS) && changesRoute ->
        map[MOVE.slot].group = owner;
        map[MOVE.slot].epoch = id;
        if
        :: MOVE.isOpen && MOVE.slot == 0 ->
            lastRoute++;
            routes[lastRoute].group = owner;
            routes[lastRoute].epoch = id
        :: else
        fi
    :: else
    fi;
    MOVE.isOpen = false
}
