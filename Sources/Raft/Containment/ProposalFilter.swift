// SPDX-License-Identifier: Apache-2.0

/// Rejects proposed commands that some member could not run.
struct ProposalFilter: Sendable {
    /// The last command that the group has skipped, which is rejected for a while. A client that lost its connection in
    /// the crash is likely to send it again.
    private var banned: (bytes: [UInt8], until: MonotonicTime)?

    /// The name of the last large (multi-entry) command that the group has skipped because it crashed members, and
    /// until when large commands of that name are rejected. Its bytes are not at hand when it is skipped, so only the
    /// name can identify a repeat.
    private var bannedLarge: (name: String, until: MonotonicTime)?

    var hasBan: Bool { banned != nil }

    mutating func ban(largeCommandsNamed name: String, at now: MonotonicTime) {
        bannedLarge = (name, now + .seconds(60))
    }

    /// Whether to reject a large command because it has the name of one that crashed members and that the group has
    /// recently skipped. A command with a session stamp or an idempotency token is never rejected, because it may be
    /// the retry of one that was executed.
    func bans(_ command: LargeCommand, _ label: CommandLabel, at now: MonotonicTime) -> Bool {
        guard let bannedLarge else { return false }
        return command.form == .plain && label.name == bannedLarge.name && now < bannedLarge.until
    }

    mutating func ban(_ command: ByteReader, at now: MonotonicTime) {
        banned = (command.copy(command.position..<command.end), now + .seconds(60))
    }

    /// Puts a ``RejectedRecord`` in the place of each proposed command that must not run: one that equals a command
    /// which crashed members and which the group has recently skipped, or one that needs a later machine version than
    /// `active`.
    /// - Returns: How many commands were replaced, and why the last one was.
    mutating func apply(
        to chunks: inout [OutboxChunk], active: MachineVersion, _ inspector: CommandInspector,
        at now: MonotonicTime
    ) -> (count: Int, reason: ContainmentEvent.Kind?) {
        if let until = banned?.until, now >= until { banned = nil }
        var (total, last): (Int, ContainmentEvent.Kind?) = (0, nil)
        for (index, chunk) in chunks.enumerated() {
            let (bytes, count): ([UInt8], Int) = RejectedRecord.replacing(in: chunk.bytes) {
                guard let reason = reason(against: $0, active: active, inspector) else {
                    return false
                }
                last = reason
                return true
            }
            total += count
            chunks[index] = OutboxChunk(first: chunk.first, count: chunk.count, bytes: bytes)
        }
        return (total, last)
    }

    private func reason(
        against record: CommandRecord, active: MachineVersion, _ inspector: CommandInspector
    ) -> ContainmentEvent.Kind? {
        guard let command = record.command else { return nil }
        // Reject a copy of the command that the group skipped for crashing members. But accept one with a session stamp
        // or an idempotency token, because it may be the retry of a command that was executed before the crash.
        if !record.head.keepsOutput, command.remaining == banned?.bytes.count,
            command.copy(command.position..<command.end) == banned?.bytes
        {
            return .repeatRejected
        }
        let required: MachineVersion = inspector.requiredVersion(command)
        return required > active ? .versionTooLow(required: required, active: active) : nil
    }
}
