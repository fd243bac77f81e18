// SPDX-License-Identifier: Apache-2.0

public import Raft

/// The part of a store that concerns log shipping.
struct RegionState {
    /// The highest ``OrderStamp``.
    var stamp: Int64 = 0
    /// When a receiver last asked for a stamp. It is not part of the state.
    var lastHeartbeat: Int64 = 0
    /// nil unless the store is a standby. It is in neither the store's snapshot nor its hash, so these equal the source's.
    var standby: StandbyDirectory?
}

/// How a standby's store becomes a primary. The names are part of the log format.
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

    /// Revisions stay below 2^62.
    package static var maximumEpoch: UInt64 { 1 << 17 }

    /// A key stores the low 32 bits of its revision, so a multiple of 2^32 raises those of all keys too.
    func raise(from revision: UInt64) -> UInt64 {
        let current: UInt64 = revision >> 44
        return isForced ? (max(min(epoch, Self.maximumEpoch), current + 1) - current) << 44 : 0
    }
}

extension KVStore: StandbyStateMachine {
    package var isStandby: Bool { region.standby != nil }

    /// The high bits of the revision. A forced promotion raises them, so the old primary's history has a lower era.
    package var era: UInt64 { index.rawValue >> 44 }

    /// At least the order time of every entry that has begun; see ``OrderStamp``.
    package var orderTime: Int64 { max(clusterTime.milliseconds, region.stamp) }
    package var orderStamp: Int64 { region.stamp }

    /// True if a standby or an archive has recently read this group's log.
    package var isShipped: Bool { region.lastHeartbeat > 0 && now - region.lastHeartbeat < 60_000 }

    /// The map that the applied commands have produced. On a standby, it describes the primary's nodes.
    package var sourceMap: ClusterMap? { sharding?.map }

    /// Starts to keep the cluster's own nodes apart from those of its source.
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

    /// The standby's own nodes and replicas.
    public var localState: [UInt8] { region.standby.map { .encoding($0) } ?? [] }

    /// Takes the standby's own nodes and replicas back.
    public mutating func restore(localState: [UInt8]) {
        region.standby =
            (try? localState.decoded()) ?? StandbyDirectory(StandbySettings(), map: nil)
    }

    /// Continues the revisions of the source, and drops what the state says about the source's members.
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
        // Watchers compare these with positions in the group's own log.
        sharding.slots.lastRelease = context.index.rawValue
        if case .released(var handover) = sharding.slots.outgoing?.stage {
            handover.logIndex = context.index.rawValue
            sharding.slots.outgoing?.stage = .released(handover)
        }
    }

    /// Goes on from the source's time, so that every TTL keeps its length. If the log is behind that, the leader moves it forward.
    private func continueTime(from time: Int64, at logTime: ClusterTime) {
        clock.time = max(
            clock.time, ClusterTime(milliseconds: min(time, ClockSetting.range.upperBound - 1)))
        clock.setting.skipped = max(clock.setting.skipped, logTime.milliseconds - now)
    }
}
