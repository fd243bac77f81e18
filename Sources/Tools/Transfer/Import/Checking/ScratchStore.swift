// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import Raft
import SwiftRaftPlatform

/// Runs an import's commands in kvcli's own memory, to learn what the cluster would reply and store.
final class ScratchStore {
    /// What a command has added, as `--max-memory` and `--resident-memory` count it.
    struct Growth {
        var datasetBytes: Int = 0
        var keyBytes: Int = 0
    }

    /// True once the data that had to be kept has exceeded the capacity. Later data commands are only parsed.
    private(set) var hasOverflowed: Bool = false
    private var store: KVStore = KVStore()
    private var size: Growth = Growth()
    private var index: UInt64 = 0
    private var lastStream: [UInt8]?
    private let now: ClusterTime = ClusterTime(milliseconds: SystemClock.wallMilliseconds())
    private let version: MachineVersion
    private let keepsAllKeys: Bool
    private let capacity: Int

    /// - Parameter keepsAllKeys: False if the commands build one key after another, so that earlier keys can be dropped.
    init(version: MachineVersion, keepsAllKeys: Bool, capacity: Int = 1 << 30) {
        (self.version, self.keepsAllKeys, self.capacity) = (version, keepsAllKeys, capacity)
    }

    /// Makes the store a group that owns all slots, so that it enforces the rules of a sharded cluster.
    func enableSharding() throws(KVError) {
        try apply(KVCommand(DirectoryChange.enable(groups: 1, replicas: 1)))
    }

    /// - Throws: The command's error reply.
    func run(_ words: [[UInt8]], database: Int) throws(KVError) -> Growth {
        guard let id = CommandID(named: words[0]), id.kind != .gateway else { return Growth() }
        let needed: MachineVersion = id.version(ofWords: words.count)
        guard needed <= version else {
            throw KVError("it needs machine version \(needed), and the cluster runs \(version)")
        }
        let command: KVCommand = try KVCommand(
            RadiusStore.rewritten(id, words) ?? words, database: UInt8(clamping: database))
        guard KVStore.requiredVersion(of: command) <= version else {
            throw KVError("it is too large for machine version \(version), which the cluster runs")
        }
        try makeSpace(before: words, id)
        if hasOverflowed, !id.isScripting || id.isScript { return Growth() }
        let before: Growth = size
        if id.name == "flushall" { try flushOtherDatabases() }
        try apply(routed(command, SlotUse(words, database: database)))
        return Growth(
            datasetBytes: size.datasetBytes - before.datasetBytes,
            keyBytes: size.keyBytes - before.keyBytes)
    }

    private func makeSpace(before words: [[UInt8]], _ id: CommandID) throws(KVError) {
        // Only the commands of a stream can fail for lack of the earlier parts of their key.
        var isIndependent: Bool = id.spec.group != .stream && id.makesDataGrow
        if id.spec.group == .stream, id.name == "xadd" {
            isIndependent = exchange(&lastStream, with: words[1]) != words[1]
        }
        let mayDrop: Bool = isIndependent && !keepsAllKeys
        guard size.datasetBytes > (mayDrop ? capacity / 32 : capacity) else { return }
        if !mayDrop { hasOverflowed = true }
        try flushOtherDatabases()
        try apply(routed(KVCommand("FLUSHALL"), .flushes))
    }

    /// `FLUSHALL` empties only database 0 of a sharded store.
    private func flushOtherDatabases() throws(KVError) {
        for figures in store.keyspace where figures.database != 0 && store.isSharded {
            let number: UInt8 = UInt8(figures.database)
            try apply(
                routed(
                    KVCommand(["FLUSHDB".word], database: number), .slot(DatabaseSlot.of(number))))
        }
    }

    private func routed(_ command: KVCommand, _ use: @autoclosure () -> SlotUse) throws(KVError)
        -> KVCommand
    {
        guard let slots = store.slots else { return command }
        switch use() {
        case .none: return command
        case .slot(let slot):
            return command.routed(SlotRoute(slot: slot, epoch: slots.owners[slot].epoch))
        case .readsAll, .flushes:
            return command.routed(
                SlotRoute(slot: SlotRoute.wholeGroup, epoch: slots.owners.digest(of: slots.group)))
        case .severalDatabases where version < StoreFeature.shardedDatabases.version:
            throw .onlyDatabase0
        case .severalDatabases, .refused(.crossSlot):
            return command.routed(SlotRoute(slot: 0, epoch: slots.owners[0].epoch).spanning)
        case .refused(let error): throw error
        }
    }

    private func apply(_ command: KVCommand) throws(KVError) {
        index += 1
        if store.hasLeftovers { _ = store.proceed(1 << 16) }
        let reply: KVReply = store.apply(
            command, ApplyContext(index: LogIndex(index), term: Term(1), now: now, version: version)
        )
        size = Growth(datasetBytes: store.datasetBytes, keyBytes: store.keyBytes)
        if case .error(let error) = reply { throw error }
    }
}

extension SlotUse {
    init(_ command: [[UInt8]], database: Int) {
        guard var id = CommandID(named: command[0]) else {
            self = .none
            return
        }
        id.database = UInt8(clamping: database)
        var ends: [Int] = []
        for word in command { ends.append((ends.last ?? 0) + word.count) }
        self = Array(command.joined()).withUnsafeBytes { bytes in
            SlotUse(of: id, count: command.count) {
                UnsafeRawBufferPointer(rebasing: bytes[ends[$0 - 1]..<ends[$0]])
            }
        }
    }
}
