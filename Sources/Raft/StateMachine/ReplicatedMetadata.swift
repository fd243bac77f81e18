// SPDX-License-Identifier: Apache-2.0

/// The state that a group replicates in addition to its state machine's. It comes first in a
/// snapshot.
package struct ReplicatedMetadata: Sendable {
    package var sessions: SessionTable
    /// The commands that were not executed because they crash members, and whose skip decisions have not been applied
    /// yet. A skip decision is a later log entry, which a member finds by looking ahead.
    ///
    /// If an applied command has such a pending decision but is missing from this list, the state has executed it.
    package var skipped: [CommandPosition] = []
    var standby: StandbyState = StandbyState()

    package func write(to writer: inout ByteWriter) {
        writeStart(to: &writer)
        if !sessions.unfinished.isEmpty { sessions.unfinished.write(to: &writer) }
    }

    /// Writes all of the metadata except its last section, the large commands whose parts have not all been applied. A
    /// snapshot writes that section in slices.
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
    /// The commands that were not executed because they crash members. Each is listed until the later log entry with
    /// the decision to skip it has been applied.
    var skipped: [CommandPosition]
    var standby: StandbyState
    /// The fully received snapshot of the source cluster, which must replace this standby's state. It is set when the
    /// standby's `install` step is applied.
    var completedCopy: CompletedCopy?
    /// Returns whether this event-loop iteration has time left to apply another command. The closure is nil if applying
    /// is limited only by a number of steps.
    var hasTime: (() -> Bool)?
    /// The reassembled payloads of the large commands whose end records are in the entry that is being applied.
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

    /// Returns a hash of the session table and of the number of standby steps that have been applied.
    ///
    /// It is not inlined, because the generic code that calls it would then copy the table.
    @inline(never)
    func hash(withReplies: Bool) -> UInt64 {
        var hash: SessionDigest = table.digest(withReplies: withReplies)
        if standby.stepCount > 0 { hash.add(standby.stepCount) }
        return hash.value
    }
}
