// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftNumerics
import Testing

@testable import KVStateMachine

/// The replicas of one group. Every command goes to both, and their replies and state hashes must be equal.
///
/// The leader applies a command in one piece, and the follower in small slices.
final class GroupBench {
    /// What else happens to the follower after each command.
    enum Disturbance: CaseIterable {
        case none
        /// It is replaced by a store restored from its snapshot.
        case restore
        /// It writes a part of an incremental snapshot, which must equal the leader's state at its start.
        case capture
    }

    let leader: StoreBench
    private(set) var follower: StoreBench
    var disturbance: Disturbance = .none
    private(set) var log: [KVCommand] = []
    private(set) var completedCaptures: Int = 0
    private var capture: (expected: [UInt8], writer: ByteWriter)?

    /// The milliseconds between two entries.
    static let interval: Int64 = 7

    /// An unsharded store.
    init(follower: StoreBench = StoreBench()) { (leader, self.follower) = (StoreBench(), follower) }

    init(restoring snapshot: [UInt8], at index: LogIndex) throws {
        leader = try StoreBench(restoring: snapshot)
        follower = try StoreBench(restoring: snapshot)
        leader.index = index.rawValue
    }

    /// The directory of a cluster that has just become sharded. It serves all slots.
    static func directory() throws -> GroupBench {
        let group: GroupBench = GroupBench()
        try group.require(KVCommand(DirectoryChange.enable(groups: 2, replicas: 1)))
        return group
    }

    /// A data group that places its keys as ``directory()`` does.
    static func dataGroup(_ number: GroupNumber, secret: UInt64 = 0) throws -> GroupBench {
        let group: GroupBench = GroupBench()
        try group.require(KVCommand(MoveStep.initialize(group: number, secret: secret)))
        return group
    }

    /// A data group that has received all slots in the move with id 2.
    static func owningAll(_ number: GroupNumber = 1, secret: UInt64 = 0) throws -> GroupBench {
        let group: GroupBench = try dataGroup(number, secret: secret)
        let handover: Handover = Handover(
            source: .directory, slots: KeySlot.all, time: 0, revision: 0, logIndex: 1)
        let steps: [MoveStep] = [
            .copy(id: 2, chunk: 0), .verify(id: 2, chunks: 1, digest: 0), .own(id: 2, handover),
        ]
        for step in steps { try group.require(KVCommand(step)) }
        return group
    }

    var slots: GroupSlots? { leader.store.slots }
    var map: ClusterMap? { leader.store.clusterMap }
    var stagedCount: Int {
        leader.store.stagedKeyCount
    }

    @discardableResult
    func apply(_ command: KVCommand) throws -> KVReply {
        log.append(command)
        leader.now += Self.interval
        (follower.now, follower.index) = (leader.now, leader.index)
        let reply: KVReply = leader.apply(command)
        let isSame: Bool = follower.apply(command, steps: 3) == reply
        try disturb()
        try #require(isSame && follower.stateHash == leader.stateHash, "\(command)")
        return reply
    }

    func require(_ command: KVCommand) throws {
        let reply: KVReply = try apply(command)
        try #require(reply == .ok, "\(command)")
    }

    func step(_ step: MoveStep, _ chunk: [UInt8] = []) throws -> KVReply {
        try apply(KVCommand(step, chunk))
    }

    /// The route that a front end with a current map would use.
    func route(_ slot: UInt16) -> SlotRoute {
        SlotRoute(slot: slot, epoch: slots?.owners[slot].epoch ?? 0)
    }

    /// Routes a command by its keys, and applies it.
    @discardableResult
    func run(_ line: String, _ arguments: [UInt8]..., as identity: RetryIdentity = .none) throws
        -> KVReply
    {
        try run(KVCommand(line.words + arguments), as: identity)
    }

    @discardableResult
    func run(_ command: KVCommand, as identity: RetryIdentity = .none) throws -> KVReply {
        guard let slots else { return try apply(command) }
        switch command.slotUse {
        case .slot(let slot): return try apply(command.routed(route(slot), as: identity))
        case .readsAll, .flushes:
            let epoch: UInt32 = slots.owners.digest(of: slots.group)
            return try apply(command.routed(SlotRoute(slot: SlotRoute.wholeGroup, epoch: epoch)))
        case .none, .refused, .severalDatabases: return try apply(command)
        }
    }

    func revision(of key: String) -> UInt64 {
        key.bytes.withUnsafeBytes { leader.store.revision(of: $0) }
    }

    /// The stored keys of some slots, each with its value, TTL and revision. It does not use the slot index.
    func contents(of slots: SlotRange = KeySlot.all) -> [[UInt8]: [UInt8]] {
        var found: [[UInt8]: [UInt8]] = [:]
        for shard in 0..<Shards.count {
            leader.store.databases.first.shards[shard].table.forEach { _, entry in
                guard slots.contains(entry.key.slot) else { return }
                var writer: ByteWriter = ByteWriter()
                entry.write(0..<entry.contentBytes, to: &writer)
                found[entry.key.bytes] = writer.bytes
            }
        }
        return found
    }

    /// Checks the invariants of both stores, their snapshots, and the slot index.
    func check() {
        leader.store._checkInvariants()
        follower.store._checkInvariants()
        let isSame: Bool = leader.captured == follower.captured
        #expect(isSame, "the snapshots differ")
        let counts: [UInt16: Int] = contents().keys.reduce(into: [:]) {
            $0[KeySlot.of($1), default: 0] += 1
        }
        for index in [
            leader.store.databases.first.shards.slotIndex,
            follower.store.databases.first.shards.slotIndex,
        ] {
            let wrong: [UInt16] = counts.keys.filter { index?.count(in: $0) != counts[$0] }
            #expect(wrong == [])
        }
    }

    private func disturb() throws {
        switch disturbance {
        case .none: break
        case .restore: follower = try StoreBench(restoring: follower.captured)
        case .capture:
            var current: (expected: [UInt8], writer: ByteWriter)
            if let capture {
                current = capture
            } else {
                current = (leader.captured, ByteWriter())
                _ = follower.store.beginCapture()
            }
            let progress: CaptureProgress = follower.store.writeCapture(5, to: &current.writer)
            capture = progress == .more ? current : nil
            guard progress != .more else { return }
            follower.store.endCapture()
            completedCaptures += 1
            let isSame: Bool = current.writer.bytes == current.expected
            try #require(isSame, "the incremental snapshot differs")
        }
    }
}

/// Takes the steps of one move between two groups, as the source's leader does.
final class MoveBench {
    let source: GroupBench
    let target: GroupBench
    let id: UInt32
    let slots: SlotRange
    let export: SlotExport
    var chunkBytes: Int = 1000
    private(set) var chunks: [[UInt8]] = []

    /// Begins the move.
    init(
        _ slots: SlotRange = KeySlot.all, from source: GroupBench, to target: GroupBench,
        id: UInt32 = 3
    ) throws {
        (self.source, self.target, self.id, self.slots) = (source, target, id, slots)
        try source.require(KVCommand(MoveStep.begin(id: id, slots)))
        export = SlotExport(slots, from: source.leader.store)
    }

    /// Sends the rest of the current pass.
    /// - Parameter afterChunk: Runs after each chunk.
    func finishPass(afterChunk: () throws -> Void = {}) throws {
        while !export.isPassComplete {
            let chunk: [UInt8] = export.nextChunk(
                from: source.leader.store, byteCount: chunkBytes, keyCount: 50)
            try #require(chunk.count <= chunkBytes)
            try target.require(KVCommand(MoveStep.copy(id: id, chunk: chunks.count), chunk))
            chunks.append(chunk)
            try afterChunk()
        }
    }

    /// Freezes the slots, sends the last pass, and has the target verify it.
    func freeze() throws {
        try finishPass()
        try source.require(KVCommand(MoveStep.freeze(id: id)))
        export.beginPass(isFinal: true)
        try finishPass()
        try target.require(
            KVCommand(MoveStep.verify(id: id, chunks: chunks.count, digest: export.digest)))
    }

    func release() throws -> Handover {
        try source.require(KVCommand(MoveStep.release(id: id)))
        guard case .released(let handover)? = source.slots?.outgoing?.stage else {
            throw KVError("the slots are not released")
        }
        return handover
    }

    /// Takes all remaining steps.
    func finish() throws {
        try freeze()
        try target.require(KVCommand(MoveStep.own(id: id, try release())))
    }
}

extension KVCommand {
    var slotUse: SlotUse { withCall(at: 0) { SlotUse(of: $0) } }

    var bytes: [UInt8] {
        var writer: ByteWriter = ByteWriter()
        write(to: &writer)
        return writer.bytes
    }
}

extension String {
    var slot: UInt16 { KeySlot.of(bytes) }
    /// Only the slot of this key.
    var slots: SlotRange { slot...slot }
}

extension KVReply {
    static let outdated: KVReply = .error(.outdatedStep)
}

extension RetryIdentity {
    static func stamp(_ sequence: UInt64, ack: UInt64 = 0, session: UInt64 = 1) -> RetryIdentity {
        .session(
            SessionStamp(session: SessionID(session), sequence: sequence, acknowledgedThrough: ack))
    }

    static func named(_ name: String, window: UInt32 = 60_000) -> RetryIdentity {
        .token(CommandToken(name.bytes, windowMilliseconds: window))
    }
}
