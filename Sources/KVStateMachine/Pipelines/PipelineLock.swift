// SPDX-License-Identifier: Apache-2.0

package import Raft

/// The step that reserves a pipeline's keys in one group. The pipeline's commands follow as ordinary commands.
///
/// The lock has no home group and no commit decision, so its group may `abort` it at any time. The group then rejects
/// the pipeline's commands.
package struct PipelineLock: Sendable {
    package let id: TransactionID
    /// See ``TransactionStep/Prepare/waits``.
    package let waits: Bool
    /// The id of the coordinator's node.
    package let node: UInt64
    package let footprint: KeyFootprint

    package init(id: TransactionID, waits: Bool, node: UInt64, footprint: KeyFootprint) {
        (self.id, self.waits, self.node, self.footprint) = (id, waits, node, footprint)
    }

    /// Returns the chain number for the commands that run under a lock. Other chain numbers are odd, or 0.
    /// - Parameter attempt: Must change whenever the group has rejected a command, to start a new chain.
    package static func chain(of id: TransactionID, attempt: UInt8) -> UInt64 {
        id.nonce << 10 | UInt64(attempt) << 2 | 2
    }

    /// True if the commands of a chain run only under a lock.
    @inline(__always)
    package static func isNeeded(byChain chain: UInt64) -> Bool { chain & 3 == 2 }

    /// Extracts the bits that identify the lock from a chain number. They are the same for all attempts.
    static func holder(of chain: UInt64) -> UInt64 { chain >> 10 }

    var holder: UInt64 { Self.holder(of: Self.chain(of: id, attempt: 0)) }

    func apply(to state: ShardState, at now: Int64) -> KVReply {
        let table: TransactionTable = state.transactions
        guard !table.ended.mayContain(id), table.locks[id] == nil,
            !table.locks.pipelines.contains(holder: holder)
        else {
            return StepOutcome.outdated(floor: table.ended.floor).reply
        }
        let (slots, draining): (GroupSlots, SlotRange?) = (state.slots, state.drainingSlots)
        guard footprint.slots.allSatisfy({ slots.serves($0) && draining?.contains($0) != true })
        else { return .redirect }
        guard table.locks.conflict(with: CommandKeys(footprint)) == nil else { return .locked }
        guard !table.isFull else { return .error(.tooManyOpenTransactions) }
        table.locks.add(TransactionLock(self, at: now))
        table.startCount &+= 1
        return .ok
    }
}

extension PipelineLock: WireCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try self.init(
            id: reader.field(), waits: reader.field(), node: reader.read(),
            footprint: reader.field())
    }

    package func write(to writer: inout ByteWriter) {
        writer.write(fields: id, waits, node, footprint)
    }
}

extension TransactionLock {
    init(_ lock: PipelineLock, at time: Int64) {
        self.init(
            id: lock.id, homeSlot: lock.footprint.slot, time: time,
            part: TransactionStep.Part(keys: []),
            byteCount: UInt32(clamping: 128 + 32 * lock.footprint.codes.count), pipeline: lock)
    }
}
