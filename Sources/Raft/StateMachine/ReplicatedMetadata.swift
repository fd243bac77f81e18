// SPDX-License-Identifier: Apache-2.0

/// The state that a group replicates in addition to its state machine's. It comes first in a
/// snapshot.
package struct ReplicatedMetadata: Sendable {
    package var sessions: SessionTable
    /// The crashing commands that were skipped, but whose logged decisions to skip them have not been applied yet.
    ///
    /// If such a command is missing from this list, the state has executed it.
    package var skipped: [CommandPosition] = []
    var standby: StandbyState = StandbyState()

    package func write(to writer: inout ByteWriter) {
        writeStart(to: &writer)
        if !sessions.unfinished.isEmpty { sessions.unfinished.write(to: &writer) }
    }

    /// Writes everything before the unfinished large commands, which a snapshot writes in slices.
    func writeStart(to writer: inout ByteWriter) {
        let header: SessionHeader = SessionHeader(
            skipped: skipped, nextSession: sessions.nextSession, graceEnd: sessions.graceEnd,
            lastSweep: sessions.lastSweep,
            time: sessions.time, streams: sessions.streams, hasStandbyState: standby.stepCount > 0,
            hasUnfinishedCommands: !sessions.unfinished.isEmpty)
        header.write(to: &writer)
        if header.hasStandbyState { writer.write(counted: standby.encoded) }
        sessions.writeBody(to: &writer)
    }
}

extension ReplicatedMetadata {
    init(from reader: inout ByteReader, _ limits: SessionLimits) throws(DecodingFailure) {
        let header: SessionHeader = try SessionHeader(from: &reader)
        skipped = header.skipped
        if header.hasStandbyState { standby = try StandbyState(reader.readCounted()) }
        sessions = try SessionTable(header, body: &reader, limits)
    }
}

/// The part of an ``Applier`` that is not generic. It is a class, so that an ``ApplyBatch`` can change it in place.
final class ApplierState {
    var table: SessionTable
    /// The crashing commands that were skipped, but whose logged decisions to skip them have not been applied yet.
    var skipped: [CommandPosition]
    var standby: StandbyState
    /// The complete copy of the source cluster's snapshot that must replace a standby's state. The
    /// `install` step sets it.
    var completedCopy: CompletedCopy?
    /// Returns whether the current slice of applying has time for another command; nil if only a
    /// step budget limits a slice.
    var hasTime: (() -> Bool)?
    /// The payloads of the large commands that the entry in progress has completed.
    var largeCommands: [[UInt8]] = []

    init(_ metadata: ReplicatedMetadata) {
        (table, skipped, standby) = (metadata.sessions, metadata.skipped, metadata.standby)
    }

    /// The earlier of the state machine's next timer and the time at which an unfinished large command is dropped.
    @inline(__always)
    func deadline(after timer: ClusterTime?) -> ClusterTime? {
        guard !table.unfinished.isEmpty, let own = table.unfinished.deadline else { return timer }
        return min(timer ?? own, own)
    }

    /// Returns a hash of the session table and the standby's step count.
    ///
    /// It is not inlined, because generic code would copy the table.
    @inline(never)
    func hash(withReplies: Bool) -> UInt64 {
        var hash: SessionDigest = table.digest(withReplies: withReplies)
        if standby.stepCount > 0 { hash.add(standby.stepCount) }
        return hash.value
    }
}
