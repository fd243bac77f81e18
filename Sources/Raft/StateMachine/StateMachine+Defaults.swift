// SPDX-License-Identifier: Apache-2.0

extension StateMachine where Self: ~Copyable {
    /// Returns `nil`, because the state is in memory.
    public static var _disk: _DiskSupport<Self>? { nil }

    /// Returns `nil`, because the state has no value files.
    public static var _tiering: _TieringSupport<Self>? { nil }

    /// Returns `nil`, because the library stores the state.
    public static var _durable: _DurableSupport<Self>? { nil }

    /// Commands run on the event loop, in slices of a few milliseconds.
    public static var applyScheduling: ApplyScheduling { .timed }

    /// Returns a command's bytes unchanged when a log in an old format is migrated.
    public static func _migrateCommand(_ bytes: [UInt8]) throws(DecodingFailure) -> [UInt8] {
        bytes
    }

    /// By default, the state machine supports only machine version 1.
    public static var machineVersions: ClosedRange<MachineVersion> { .first ... .first }

    /// Returns `true`, so every command may carry a session stamp or an idempotency token for retries.
    public static func mayBeRepeated(_ command: borrowing Command) -> Bool { true }

    /// Does nothing, which suits a state machine that has one version or uses
    /// ``ApplyContext/version``.
    public mutating func adopt(_ version: MachineVersion) {}

    /// Returns `false`, so snapshots are not incremental: ``capture()`` takes the whole state at once.
    @inlinable
    public mutating func beginCapture() -> Bool { false }

    /// Writes nothing, because by default no incremental snapshot is ever started.
    @inlinable
    public mutating func writeCapture(_ steps: Int, to writer: inout ByteWriter) -> CaptureProgress
    { .overrun }

    /// Always `false`, because by default no old data is retained for an incremental snapshot.
    @inlinable
    public var isCaptureUrgent: Bool { false }

    /// Does nothing, because by default no old data is retained for an incremental snapshot.
    @inlinable
    public mutating func endCapture() {}

    /// Ignores the group's secret seed for hash tables.
    public mutating func take(secret: UInt64, in version: MachineVersion) {}

    /// Does nothing, which suits a state machine without timers.
    public mutating func advance(to now: ClusterTime) {}

    /// Always `nil`, which suits a state machine without timers.
    public var nextDeadline: ClusterTime? { nil }

    /// Always `nil`, so the member serializes and hashes the whole state when it needs a hash.
    public var stateHash: UInt64? { nil }

    /// Applies the whole command without pausing.
    @inlinable
    public mutating func begin(
        _ command: consuming Command, _ context: ApplyContext
    ) -> Output? {
        apply(command, context)
    }

    /// Traps. It is never called unless a command pauses or leaves deferred work.
    public mutating func proceed(_ steps: Int) -> Output? {
        preconditionFailure("a machine that leaves something to do has to implement proceed(_:)")
    }

    /// Does nothing, so no data is prefetched for upcoming commands.
    @inlinable
    public func prefetch(for commands: UpcomingCommands) {}

    /// Always `false`, because commands leave no deferred work.
    @inlinable
    public var hasLeftovers: Bool { false }

    /// By default, a snapshot may begin only when the state machine has no deferred work.
    @inlinable
    public var canBeginCapture: Bool { !hasLeftovers }

    /// Decodes and applies, in order, all commands of an entry or one slice of them.
    ///
    /// This method is inlinable so that it is specialized in the state machine's module. That costs
    /// 2 ns per command, compared with 24 ns for a generic call across modules.
    @inlinable
    @_documentation(visibility: internal)
    public mutating func applyBatch(_ batch: inout ApplyBatch<Self>) {
        if !batch.isContinued {
            advance(to: batch.context.now)
        } else if let begun = batch.begun {
            guard let output = proceed(batch.context.steps) else { return }
            batch.begun = nil
            if begun.isAwaited { batch.finish(begun, with: output) }
        }
        while true {
            if let upcoming = batch.lookAhead() { prefetch(for: upcoming) }
            guard let next = batch.next() else { return }
            var reader = batch.payloadInPlace(of: next)
            do throws(DecodingFailure) {
                let command = try Self.readCommand(from: &reader)
                try reader.finish()
                guard let output = begin(command, batch.context) else {
                    batch.begun = next
                    return
                }
                if next.isAwaited { batch.finish(next, with: output) }
            } catch {
                batch.stop(at: next, error)
                return
            }
        }
    }
}

extension StateMachine where Capture == Self {
    /// Returns a copy of the state machine, which must have value semantics.
    public mutating func capture() -> Self { self }
}
