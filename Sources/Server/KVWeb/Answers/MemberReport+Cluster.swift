// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import Raft
internal import SwiftRaftJSON

extension MemberReport {
    package var clusterBody: [UInt8] { Array((cluster.text() + "\n").utf8) }

    /// What `GET /v1/cluster` answers: this member, and the others as far as it knows.
    var cluster: JSON {
        let store: KVStore.Statistics = data
        var databases: [(database: Int, keys: Int)] = databases
        if let sharding {
            databases = sharding.replicas.flatMap(\.report.databases).totals.map {
                ($0.database, $0.keys)
            }
        }
        var fields: [(name: String, value: JSON)] = [
            ("id", .integer(status.member.rawValue)), ("role", .string(role)),
            ("term", .integer(status.term.rawValue)),
            ("leader", .integer(status.leader?.rawValue)),
            ("healthy", .bool(isHealthy)), ("version", .string(version)),
            ("clusterId", .string(status.cluster?.description)),
            ("commitIndex", .integer(status.commitIndex.rawValue)),
            ("appliedIndex", .integer(status.appliedIndex.rawValue)),
            ("lastIndex", .integer(status.lastIndex.rawValue)),
            ("snapshotIndex", .integer(status.snapshotIndex.rawValue)),
            ("logBytes", .integer(logBytes)),
            ("diskSilentMs", .integer(diskStallNanoseconds / 1_000_000)),
            ("diskBytes", .integer(disk?.capacity)),
            ("diskFreeBytes", .integer(disk?.freeBytes)),
            ("clockAlarm", .string(health.clockAlarm?.name)),
            ("startedAt", .integer(process.startedAt)),
            ("keys", .integer(store.keys)),
            ("db0Keys", .integer(databases.first { $0.database == 0 }?.keys ?? 0)),
            ("databases", .array(databases.map { ["db": .integer($0), "keys": .integer($1)] })),
            ("datasetBytes", .integer(store.datasetBytes)),
            ("datasetLimit", .integer(datasetLimit)),
            ("memoryBytes", .integer(process.residentBytes)), ("clients", .integer(clients)),
            ("activity", activity), ("members", .array(members.map(member))),
        ]
        if let region { fields.append(("region", RegionReport(status: region).json)) }
        if let archive { fields.append(("archive", archive.json)) }
        if let figures = residentMemory.json(keyBytes: store.keyBytes) {
            fields.append(("residentMemory", figures))
        }
        if !halts.isEmpty { fields.append(("halts", .array(halts.map(Self.json)))) }
        if let sharding { fields.append(("replicas", sharding.replicasJSON)) }
        return .object(fields)
    }

    /// The body of `GET /v1/groups`.
    var groups: JSON {
        sharding?.json(at: status.clusterTime.milliseconds) ?? .object([("sharded", .bool(false))])
    }

    private static func json(_ replica: GroupHalt) -> JSON {
        let halt: Halt = replica.halt
        return .object([
            ("group", .integer(replica.group)), ("position", .string(halt.position.description)),
            ("command", .string(halt.command)), ("state", .string(halt.resolution.name)),
            ("detail", .string(halt.resolution.description)),
        ])
    }

    private var role: String { status.isLearner ? "learner" : status.role.description }

    /// What happened since the process began: two of them tell what happens.
    private var activity: JSON {
        [
            "commands": .integer(gateway.commandsProcessed),
            "errors": .integer(gateway.errorReplies),
            "leaderChanges": .integer(leaderChanges),
            "boundsNs": .array(DurationHistogram.boundNanoseconds.map { .integer($0) }),
            "writes": .array(allWriteTimes.counts.map { .integer($0) }),
            "reads": .array(allReadTimes.counts.map { .integer($0) }),
        ]
    }

    private func member(_ addresses: MemberAddresses) -> JSON {
        let id = addresses.member
        var fields: [(name: String, value: JSON)] = [
            ("id", .integer(id.rawValue)), ("voter", .bool(status.voters.contains(id))),
            ("peer", .string(addresses.peer)), ("client", .string(addresses.client)),
            ("http", .string(addresses.http)),
        ]
        if let follower = status.followers.first(where: { $0.member == id }) {
            fields += [
                ("matchIndex", .integer(follower.matchIndex.rawValue)),
                ("lag", .integer(status.lag(of: follower))),
                ("silentMs", .integer(follower.silence.nanoseconds / 1_000_000)),
                ("snapshot", .bool(follower.isSentSnapshot)),
            ]
        } else if id == status.member, status.role == .leader {
            fields += [
                ("matchIndex", .integer(status.lastIndex.rawValue)), ("lag", .integer(0)),
                ("silentMs", .integer(0)),
            ]
        }
        return .object(fields)
    }
}
