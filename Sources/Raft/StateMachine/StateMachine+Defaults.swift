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

    /// Returns the bytes unchanged.
    public static func _migrateCommand(_ bytes: [UInt8]) throws(DecodingFailure) -> [UInt8] {
        bytes
    }

    /// Version 1 only.
    public static var machineVersions: ClosedRange<MachineVersion> { .first ... .first }

    /// Returns `true` for every command.
    public static func mayBeRepeated(_ command: borrowing Command) -> Bool { true }

    /// Does nothing, which suits a state machine that has one version or uses
    /// ``ApplyContext/version``.
    public mutating func adopt(_ version: MachineVersion) {}

    /// Returns `false`, so the state is captured at once by ``capture()``.
    @inlinable
    public mutating func beginCapture() -> Bool { false }

    /// Writes nothing, because no incremental capture is ever started.
    @inlinable
    public mutating func writeCapture(_ steps: Int, to writer: inout ByteWriter) -> CaptureProgress
    { .overrun }

    /// Always `false`, because no data is retained for a capture.
    @inlinable
    public var isCaptureUrgent: Bool { false }

    /// Does nothing, because no data is retained for a capture.
    @inlinable
    public mutating func endCapture() {}

    /// Ignores the secret.
    public mutating func take(secret: UInt64, in version: MachineVersion) {}

    /// Does nothing, which suits a state machine without timers.
    public mutating func advance(to now: ClusterTime) {}

    /// Always `nil`, which suits a state machine without timers.
    public var nextDeadline: ClusterTime? { nil }

    /// Always `nil`, so the member hashes a serialized capture when it needs a hash.
    public var stateHash: UInt64? { nil }

    /// Applies the whole command.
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

    /// Does nothing.
    @inlinable
    public func prefetch(for commands: UpcomingCommands) {}

    /// Always `false`, because commands leave no deferred work.
    @inlinable
    public var hasLeftovers: Bool { false }

    /// Whether there is no deferred work.
    @inlinable
    public var canBeginCapture: Bool { !hasLeftovers }

    /// Decodes and applies, in order, all commands of an entry or one slice of them.
    ///
    /// This method is inlinable so that it is specialized in the state machine's module. That costs
    /// 2 ns per command, compared with 24 ns for a generic call across modules.
    @inlinable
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
            var reader = batch.payload(of: next)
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
