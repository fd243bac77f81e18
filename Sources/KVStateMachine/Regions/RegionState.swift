// SPDX-License-Identifier: Apache-2.0

public import Raft

/// The store's state for log shipping.
struct RegionState {
    /// The highest ``OrderStamp``.
    var stamp: Int64 = 0
    /// When a receiver last asked for a stamp. It is not part of the state.
    var lastHeartbeat: Int64 = 0
    /// The standby's own cluster map; nil unless the store is a standby.
    ///
    /// It is excluded from the store's snapshot and state hash, so that both equal those of the source.
    var standby: StandbyDirectory?
}

/// The parameters for promoting a standby's store to a primary. The names are part of the log format.
package struct Promotion: Codable, Equatable, Sendable {
    package let epoch: UInt64
    /// True if the old primary may have issued revisions that the standby has not seen.
    package let isForced: Bool
    /// The groups that hold a copy of their source. The others have no slots, and are dropped.
    package let groups: [GroupNumber]
    /// The time that the source's store would have now, if it differs from the standby's. Each group's leader sets it.
    package var storeTime: Int64?

    package init(epoch: UInt64, isForced: Bool, groups: [GroupNumber]) {
        (self.epoch, self.isForced, self.groups) = (epoch, isForced, groups)
    }

    /// The highest epoch, which keeps revisions below 2^62.
    package static var maximumEpoch: UInt64 { 1 << 17 }

    /// Returns how much a promotion adds to the revision, which is 0 unless it is forced.
    ///
    /// A key stores only the low 32 bits of its revision, so adding a multiple of 2^32 raises the revisions of all
    /// keys.
    func raise(from revision: UInt64) -> UInt64 {
        let current: UInt64 = revision >> 44
        return isForced ? (max(min(epoch, Self.maximumEpoch), current + 1) - current) << 44 : 0
    }
}

extension KVStore: StandbyStateMachine {
    package var isStandby: Bool { region.standby != nil }

    /// The high bits of the revision. A forced promotion raises them, so the old primary's history has a lower era.
    package var era: UInt64 { index.rawValue >> 44 }

    /// An upper bound on the order time of every entry that the store has begun to apply; see ``OrderStamp``.
    package var orderTime: Int64 { max(clusterTime.milliseconds, region.stamp) }
    package var orderStamp: Int64 { region.stamp }

    /// True if a standby or an archive has recently read this group's log.
    package var isShipped: Bool { region.lastHeartbeat > 0 && now - region.lastHeartbeat < 60_000 }

    /// The map that the applied commands have produced. On a standby, it describes the primary's nodes.
    package var sourceMap: ClusterMap? { sharding?.map }

    /// Makes the store a standby, which records its own cluster's nodes separately from those of its source.
    /// - Parameter argument: kvd's settings for the standby.
    public mutating func becomeStandby(_ argument: [UInt8]) {
        region.standby = StandbyDirectory(
            (try? argument.decoded()) ?? StandbySettings(), map: sharding?.map)
    }

    /// Applies a change of the standby's own nodes and replicas, and rejects all other commands.
    public mutating func applyOnStandby(_ command: consuming KVCommand, _ context: ApplyContext)
        -> KVReply?
    {
        guard command.id.spec.number == ShardCommands.directoryNumber,
            let directory = region.standby,
            let change = command.withCall(
                at: 0, { try? $0.next().bytes.decoded() as DirectoryChange })
        else { return nil }
        return directory.apply(
            change, at: clock.storeTime(at: context.now).milliseconds, in: context.version,
            to: &self)
    }

    /// The encoded record of the standby's own nodes and replicas.
    public var localState: [UInt8] { region.standby.map { .encoding($0) } ?? [] }

    /// Restores the standby's own nodes and replicas from their encoded record.
    public mutating func restore(localState: [UInt8]) {
        region.standby =
            (try? localState.decoded()) ?? StandbyDirectory(StandbySettings(), map: nil)
    }

    /// Promotes the standby to a primary.
    ///
    /// Revisions continue from those of the source. The state that describes the source's members is dropped.
    public mutating func becomePrimary(_ argument: [UInt8], _ context: ApplyContext) {
        let promotion: Promotion? = try? argument.decoded()
        clock.index = LogIndex(index.rawValue &+ 1 &+ (promotion?.raise(from: index.rawValue) ?? 0))
        revisionOffset = index.rawValue &- context.index.rawValue
        if let time = promotion?.storeTime, context.version >= StoreFeature.steadyTTLs.version {
            continueTime(from: time, at: context.now)
        }
        (limits.data, limits.members) = (0, MemberLimits())
        databases.first.sortLimit.update(from: limits.members)
        subscribers = SubscriberTable()
        guard let directory = region.standby.take(), let sharding else { return }
        sharding.map = sharding.map.map {
            directory.promotedMap(from: $0, keeping: promotion?.groups)
        }
        sharding.mapChanges += 1
        if context.version >= StoreFeature.groupVersions.version {
            sharding.awaitRetryRecordsAfterPromotion()
        }
        // Watchers compare these indexes with those of this group's own log, so the source's indexes must go.
        sharding.slots.lastRelease = context.index.rawValue
        if case .released(var handover) = sharding.slots.outgoing?.stage {
            handover.logIndex = context.index.rawValue
            sharding.slots.outgoing?.stage = .released(handover)
        }
    }

    /// Continues the store's clock from the source's time, so that every TTL keeps its remaining length.
    ///
    /// If the log's time is behind the source's, the leader moves it forward.
    private func continueTime(from time: Int64, at logTime: ClusterTime) {
        clock.time = max(
            clock.time, ClusterTime(milliseconds: min(time, ClockSetting.range.upperBound - 1)))
        clock.setting.skipped = max(clock.setting.skipped, logTime.milliseconds - now)
    }
}
