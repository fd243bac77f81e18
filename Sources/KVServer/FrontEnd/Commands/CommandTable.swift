// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Finds commands by name: one multiplication and one comparison, no allocation, no `String`.
struct CommandTable: Sendable {
    /// Names with their commands; empty slots have none.
    private var slots: [Slot]
    private let bits: Int
    /// The few whose names are longer than a ``CommandName``.
    private var longer: [String: Command] = [:]

    private struct Slot {
        var name: CommandName
        var command: Command?
    }

    /// What the gateway asks of a command before it begins it.
    struct Command {
        let id: CommandID
        let kind: CommandSpec.Kind
        /// Whether there are machine versions without it, or without its options.
        let isNew: Bool
        /// Whether its client waits until there is something to take.
        let isBlocking: Bool
        /// Whether it is one for operators.
        let isAudited: Bool
        let wordCounts: ClosedRange<Int>
    }

    /// Creates the table of ``CommandID/all``.
    init() {
        // At most a quarter of the slots is taken.
        bits = Int.bitWidth - (4 * CommandID.all.count).leadingZeroBitCount
        slots = Array(repeating: Slot(name: CommandName("-"), command: nil), count: 1 << bits)
        for id in CommandID.all where !id.spec.isInternal {
            let spec = id.spec
            let command = Command(
                id: id, kind: spec.kind, isNew: id.version(ofWords: .max) > .first,
                isBlocking: spec.flags.contains(.blocking), isAudited: spec.isAudited,
                wordCounts: spec.wordCounts)
            guard spec.name.utf8CodeUnitCount <= CommandName.maximumLength else {
                longer[id.name] = command
                continue
            }
            let name = CommandName(spec.name)
            var slot = name.slot(bits: bits)
            while slots[slot].command != nil { slot = (slot + 1) & (slots.count - 1) }
            slots[slot] = Slot(name: name, command: command)
        }
    }

    /// The command of that name, in any case.
    @inline(__always)
    func find(_ bytes: UnsafeRawBufferPointer) -> Command? {
        guard let name = unsafe CommandName(bytes) else { return unsafe findLonger(bytes) }
        var slot = name.slot(bits: bits)
        while let command = slots[slot].command {
            if slots[slot].name == name { return command }
            slot = (slot + 1) & (slots.count - 1)
        }
        return nil
    }

    private func findLonger(_ bytes: UnsafeRawBufferPointer) -> Command? {
        guard bytes.count <= 2 * CommandName.maximumLength else { return nil }
        return unsafe longer[String(decoding: bytes, as: UTF8.self).lowercased()]
    }
}
