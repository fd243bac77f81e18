// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Replays the log on several state machine instances side by side, and finds the first command for
/// which they have different results.
struct Experiment<Machine: StateMachine & ~Copyable> {
    /// How a replay treats its last state machine instance differently from the first.
    enum Variation: Equatable {
        /// All instances are treated alike. This uses 16 instances, which is enough to see a pattern in their results.
        case identical
        /// The last instance is restored from its own snapshot after the entry with this index.
        case restored(after: LogIndex)
        /// The last instance's time is also advanced between entries, while no deadline is due.
        case advanced
        /// The last instance pauses within an entry after this many steps of work, as members do.
        case paused(steps: Int)
    }

    let log: CommittedLog<Machine>
    let variation: Variation

    /// The number of entries between two comparisons of the states in a first replay. Serializing a state is slow.
    private static var interval: Int { 16 }

    /// Returns the first entry at which the state machine instances differ, or nil if they agree on the whole log.
    func firstMismatch() throws -> Mismatch? {
        let entries = log.entries
        guard var mismatch = try run(entries, exact: 0..<Self.interval) else { return nil }
        // Replay again, and compare the states after every entry near the mismatch. A nondeterministic state machine
        // can then diverge at another entry, so try up to four times.
        for _ in 0..<4 {
            guard !mismatch.isExact, let entry = mismatch.entry else { break }
            let end = Int(entry.index.rawValue)
            mismatch =
                try run(entries, exact: end - Self.interval..<end + Self.interval) ?? mismatch
        }
        return try narrowed(mismatch, in: entries) ?? mismatch
    }

    /// Finds the command that makes the states differ, by bisecting the commands of the entry.
    private func narrowed(_ mismatch: Mismatch, in entries: [LogEntry]) throws -> Mismatch? {
        guard mismatch.isExact, let entry = mismatch.entry, entry.kind == .commands else {
            return nil
        }
        if case .output = mismatch.subject { return nil }
        let position = Int(entry.index.rawValue) - 1
        func attempt(commands count: Int) throws -> Mismatch? {
            let cut = LogEntry(
                kind: .commands, group: .first, term: entry.term, index: entry.index,
                time: entry.time, commandCount: UInt32(count),
                commands: [ArraySlice(entry.bytes.dropFirst(LogEntry.headerLength))])
            let found = try run(entries[..<position] + [cut], exact: position..<position + 1)
            return found?.entry?.index == entry.index ? found : nil
        }
        var (low, high) = (0, Int(entry.commandCount) + 1)
        var shortest: Mismatch?
        while low < high {
            let middle = (low + high) / 2
            if let found = try attempt(commands: middle) {
                (shortest, high) = (found, middle)
            } else {
                low = middle + 1
            }
        }
        shortest?.endsWithCause = true
        return shortest
    }

    /// Replays the entries on new instances, and returns the first mismatch.
    /// - Parameter exact: The positions of the entries before and after which the states are always compared.
    private func run(_ entries: [LogEntry], exact: Range<Int>) throws -> Mismatch? {
        var others: [ReplayInstance<Machine>] = []
        for _ in 0..<(variation == .identical ? 15 : 1) { others.append(try log.makeInstance()) }
        let last =
            if case .paused(let steps) = variation { try log.makeInstance(steps: steps) } else {
                try log.makeInstance()
            }
        let all = others + [last]
        if Self.statesDiffer(all) {
            return Mismatch(
                subject: .state, entry: nil, isExact: true, results: all.map { $0.state })
        }
        for (position, entry) in entries.enumerated() {
            let isExact = exact.contains(position)
            let before = isExact ? all.map { $0.applier.machine.capture() } : []
            let untouched = isExact && variation == .identical ? last.state : nil
            var padding: [[UInt8]] = []
            defer { withExtendedLifetime(padding) {} }
            for instance in others {
                try instance.apply(entry)
                if variation == .identical { padding += Self.occupyFreedMemory() }
            }
            if let untouched,
                Applier<Machine>.bytes(of: last.applier.machine.capture()) != untouched.bytes
            {
                return Mismatch(
                    subject: .sharedState, entry: entry, isExact: true,
                    results: [untouched, last.state])
            }
            try applyVaried(entry, to: last)
            let comparesStates =
                isExact || exact.contains(position + 1) || position == entries.count - 1
                || (position + 1) % Self.interval == 0 || variation == .restored(after: entry.index)
            let output = Self.firstDifferentOutput(all)
            guard output != nil || comparesStates && Self.statesDiffer(all) else { continue }
            let after = all.map { $0.state }
            return Mismatch(
                subject: output.map { .output($0) } ?? .state, entry: entry, isExact: isExact,
                results: output.map { position in all.map { $0.output(position) } } ?? after,
                states: [before.map { ValueTree(reflecting: $0) }, after.map(\.tree)]
                    .filter { !$0.isEmpty })
        }
        return nil
    }

    private func applyVaried(_ entry: LogEntry, to instance: ReplayInstance<Machine>) throws {
        if variation == .advanced, let moment = instance.applier.idleMoment(before: entry) {
            instance.applier.machine.advance(to: moment)
        }
        try instance.apply(entry)
        if case .paused = variation { _ = instance.applier.clearLeftovers() }
        if variation == .restored(after: entry.index) {
            let restored = try log.restore(&instance.applier)
            instance.applier = restored
        }
    }

    /// Allocates one memory block of each small size, so that the next state machine instance gets other addresses.
    ///
    /// The order of a set depends on its address. Without this, each instance's temporary set would
    /// reuse the memory of the previous one and have the same order.
    private static func occupyFreedMemory() -> [[UInt8]] {
        stride(from: 32, through: 512, by: 16).map { [UInt8](repeating: 0, count: $0) }
    }

    private static func statesDiffer(_ instances: [ReplayInstance<Machine>]) -> Bool {
        let first = instances[0].fingerprint
        return instances.dropFirst().contains { $0.fingerprint != first }
    }

    private static func firstDifferentOutput(_ instances: [ReplayInstance<Machine>]) -> Int? {
        let outputs = instances.map { $0.outputs }
        let count = outputs.map(\.count).min() ?? 0
        return (0..<count).first { position in
            outputs.contains { $0[position] != outputs[0][position] }
        }
    }
}
