// SPDX-License-Identifier: Apache-2.0

/// A state machine whose state can exceed memory, because it reads from its latest snapshot on
/// disk.
///
/// A snapshot covers the log up to an index, and later entries are replayed when the member starts.
/// The stored state and its index are therefore always consistent, even after a power failure, and
/// the state machine needs no files of its own.
///
/// The state machine writes captures incrementally (``StateMachine/beginCapture()``), copying most
/// of the data from the previous snapshot. `Examples/Archive` implements one in about a hundred
/// lines. Provide a ``StateMachine/stateHash`` if members should compare their states, because a
/// state on disk is never serialized just to be hashed. See <doc:LargeStates>.
public protocol DiskStateMachine: StateMachine, ~Copyable {
    /// Restores the state machine from a snapshot, reading only as much as it needs.
    /// - Parameters:
    ///   - state: The bytes that ``StateMachine/writeCapture(_:to:)`` wrote. You may keep this
    ///     value.
    ///   - environment: The external values that the state machine needs.
    /// - Throws: If the bytes are not a valid capture.
    init(restoring state: StoredState, _ environment: Environment) throws(DecodingFailure)

    /// Tells the state machine that its latest snapshot is on disk.
    ///
    /// The state machine can now read from it, and free any data in memory that has not changed
    /// since.
    /// - Parameter state: The bytes written since ``StateMachine/beginCapture()``. You may keep
    ///   this value in place of the previous one.
    mutating func rest(on state: StoredState)

    /// Whether the changes since the last ``StateMachine/beginCapture()`` use enough memory to need
    /// a snapshot.
    var wantsSnapshot: Bool { get }
}

extension DiskStateMachine where Self: ~Copyable {
    /// Restores the state machine from the bytes of a snapshot, which it reads into memory.
    public init(
        restoring reader: inout ByteReader, _ environment: Environment
    ) throws(DecodingFailure) {
        try self.init(
            restoring: StoredState(try reader.read(count: reader.remaining)), environment)
    }

    /// The hooks through which the library calls a disk state machine.
    public static var _disk: _DiskSupport<Self>? {
        _DiskSupport(
            restore: { state, environment throws(DecodingFailure) in
                try Self(restoring: state, environment)
            },
            rest: { machine, state in machine.rest(on: state) },
            wantsSnapshot: { machine in machine.wantsSnapshot })
    }
}

extension DiskStateMachine where Capture == Self {
    /// Serializes a copy of the state machine by writing all parts of an incremental snapshot.
    public static func write(_ capture: Self, to writer: inout ByteWriter) {
        var copy = capture
        guard copy.beginCapture() else {
            preconditionFailure("a machine on disk writes its captures in parts")
        }
        while copy.writeCapture(.max, to: &writer) == .more {}
        copy.endCapture()
    }
}

/// The hooks through which generic state machine code calls a ``DiskStateMachine``.
public struct _DiskSupport<Machine: StateMachine & ~Copyable>: Sendable {
    let restore: @Sendable (StoredState, Machine.Environment) throws(DecodingFailure) -> Machine
    let rest: @Sendable (inout Machine, StoredState) -> Void
    let wantsSnapshot: @Sendable (borrowing Machine) -> Bool
}
