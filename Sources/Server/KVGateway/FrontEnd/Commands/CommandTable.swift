// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Owns the hash table that maps command names to commands.
///
/// A lookup typically takes one multiplicative hash and one comparison. For a name that fits a ``CommandName``, it does
/// not allocate or create a `String`.
struct CommandTable: Sendable {
    /// The slots of the table, which uses linear probing.
    private var slots: [Slot]
    private let bits: Int
    /// The few commands whose names are too long for a ``CommandName``, by lowercase name.
    private var longer: [String: Command] = [:]

    /// One slot of the hash table: a name and its command, which is nil if the slot is empty.
    private struct Slot {
        var name: CommandName
        var command: Command?
    }

    /// The properties of a command that the ``Dispatcher`` checks before it starts the command.
    struct Command {
        let id: CommandID
        let kind: CommandSpec.Kind
        /// True if the command, or one of its options, needs a machine version later than the first.
        let isNew: Bool
        /// True if the command can block its client until data is available.
        let isBlocking: Bool
        /// True if the command has subcommands.
        let isContainer: Bool
        /// True if the command is recorded in the audit log.
        let isAudited: Bool
        /// True if an option decides whether it reads or writes: see ``RadiusStore`` and ``SortRouting``.
        let mayStore: Bool
        let wordCounts: ClosedRange<Int>
    }

    /// Creates the table of ``CommandID/all``.
    init() {
        // The load factor is at most 25%.
        bits = Int.bitWidth - (4 * CommandID.all.count).leadingZeroBitCount
        slots = Array(repeating: Slot(name: CommandName("-"), command: nil), count: 1 << bits)
        for id in CommandID.all where !id.spec.isInternal {
            let spec = id.spec
            let command = Command(
                id: id, kind: spec.kind, isNew: id.version(ofWords: .max) > .first,
                isBlocking: spec.flags.contains(.blocking),
                isContainer: ContainerCommands.isContainer(id), isAudited: spec.isAudited,
                mayStore: RadiusStore.applies(to: id) || SortRouting.applies(to: id),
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

    /// Returns the command with this name, ignoring case; nil if there is none.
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
