// SPDX-License-Identifier: Apache-2.0

/// The turn takers of an event loop in the order of their calls; may change while it is walked.
struct TurnTakerTable {
    private struct Entry {
        let phase: Int
        // Nil: removed; the entry stays until the walk is over.
        var taker: (any TurnTaker)?
    }

    private var entries: [Entry] = []
    private var isWalking = false
    private var needsSweep = false
    private var added: [Entry] = []

    mutating func add(_ taker: any TurnTaker, phase: EventLoop.Phase) {
        let known =
            entries.contains { $0.taker === taker } || added.contains { $0.taker === taker }
        precondition(!known, "\(type(of: taker)) is a turn taker of the loop already")
        let entry = Entry(phase: phase.rawValue, taker: taker)
        if isWalking {
            added.append(entry)
        } else {
            insert(entry)
        }
    }

    mutating func remove(_ taker: any TurnTaker) {
        added.removeAll { $0.taker === taker }
        guard let index = entries.firstIndex(where: { $0.taker === taker }) else { return }
        if isWalking {
            entries[index].taker = nil
            needsSweep = true
        } else {
            entries.remove(at: index)
        }
    }

    /// Starts a walk; turn takers added from now on come in with the next.
    mutating func beginWalk() -> Int {
        isWalking = true
        return entries.count
    }

    subscript(index: Int) -> (any TurnTaker)? { entries[index].taker }

    /// True if turn takers were added, who wait for their first turn.
    mutating func endWalk() -> Bool {
        isWalking = false
        if needsSweep {
            entries.removeAll { $0.taker == nil }
            needsSweep = false
        }
        guard !added.isEmpty else { return false }
        for entry in added { insert(entry) }
        added = []
        return true
    }

    mutating func removeAll() {
        entries = []
        added = []
    }

    private mutating func insert(_ entry: Entry) {
        let index = entries.firstIndex { $0.phase > entry.phase } ?? entries.count
        entries.insert(entry, at: index)
    }
}
