// SPDX-License-Identifier: Apache-2.0

import RESP
import SwiftRaftRDB

/// Passes on to kvd the writes of one Redis primary.
final class RedisFollower {
    private let source: RedisSource
    /// The primary's slots, if it is part of a cluster.
    private let shard: RedisCluster.Shard?
    private let target: ImportTarget
    private let deadlines: HeldDeadlines
    private let report: any ImportReport
    private let translator: CommandTranslator
    private let filter: DatabaseFilter
    /// The offset at which the open transaction started.
    private var transactionStart: Int = 0
    private var isAskedForOffset: Bool = false
    /// The offset at which to stop. It is nil until the user has asked to switch.
    private var end: Int?
    private var disconnected: ContinuousClock.Instant?

    /// - Parameter database: The database that is selected at the start of the replication stream.
    init(
        _ source: RedisSource, shard: RedisCluster.Shard?, database: Int, target: ImportTarget,
        deadlines: HeldDeadlines, _ report: any ImportReport
    ) {
        (self.source, self.shard, self.target) = (source, shard, target)
        (self.deadlines, self.report) = (deadlines, report)
        translator = CommandTranslator(database: database)
        filter = DatabaseFilter(target.databases)
        source.applied = source.offset
    }

    /// Follows all primaries in turn, until the user has asked to switch and kvd has caught up.
    static func run(
        _ followers: [RedisFollower], until isSwitchRequested: () -> Bool,
        _ report: any ImportReport
    ) throws {
        var isIdle: Bool = false
        var count: String { followers.reduce(0) { $0 + $1.translator.count }.counting("command") }
        while followers.contains(where: { $0.backlog != 0 }) {
            let wait: Int = followers.count == 1 ? 100 : isIdle ? max(1, 20 / followers.count) : 0
            isIdle = true
            for follower in followers {
                if try follower.step(waitingMilliseconds: wait, isSwitchRequested) {
                    isIdle = false
                }
            }
            let backlogs: [Int] = followers.compactMap(\.backlog)
            report.progress(
                backlogs.isEmpty
                    ? "Following: \(count) so far"
                    : "Catching up: \(backlogs.reduce(0, +).megabytes) to go")
        }
        let whom: String =
            followers.count == 1
            ? "Redis at offset \(followers[0].source.applied)" : "all \(followers.count) shards"
        report.say("Caught up with \(whom), after \(count).")
    }

    /// The bytes that kvd still lacks. It is nil until the user has asked to switch.
    private var backlog: Int? { end.map { max(0, $0 - source.applied) } }

    /// Passes on the commands that have arrived. Returns whether there were any.
    private func step(waitingMilliseconds wait: Int, _ isSwitchRequested: () -> Bool) throws -> Bool
    {
        let start: Int = source.offset
        do {
            try source.read(waitingMilliseconds: wait) { try take($0) }
            try target.commit()
            if !translator.isInTransaction { source.applied = source.offset }
            source.acknowledge(atOnce: isAskedForOffset)
            isAskedForOffset = false
            if end == nil, isSwitchRequested() { end = try source.end() }
            if disconnected.take() != nil {
                report.say("Reconnected to Redis at \(source.server.place); no writes were missed.")
            }
        } catch let error as ServerLink.Broken {
            if disconnected == nil {
                report.say(
                    "Lost the connection to Redis at \(source.server.place): \(error.reason). Retrying."
                )
            }
            let since: ContinuousClock.Instant = disconnected ?? .now
            disconnected = since
            if isSwitchRequested(), .now - since > .seconds(5) { throw error }
            ServerLink.pause()
        }
        return source.offset > start
    }

    private func take(_ command: [[UInt8]]) throws {
        let name: String = command[0].keyword
        if name == "REPLCONF" { isAskedForOffset = true }
        if shard != nil, ["RESTORE-ASKING", "TRIMSLOTS", "CLUSTER"].contains(name) {
            throw RedisCluster.resharding
        }
        if !translator.isInTransaction { transactionStart = source.offset }
        guard source.offset - transactionStart <= ImportItem.maximumTransactionBytes else {
            throw Complaint("Redis ran a transaction larger than kvd's limit of 513 MiB", .failure)
        }
        do {
            try translator.take(command) { [self] in try filter.pass($0, into: apply) }
        } catch let error as RDBError {
            throw Complaint("cannot read a command from Redis: \(error.reason)", .failure)
        }
        if !translator.isInTransaction { try target.commitIfFull() }
    }

    private func apply(_ item: ImportItem) throws {
        switch item {
        case .unsupported(let what): try report.leaveOut(what)
        case .command(let command, let database):
            let name: String = command[0].keyword
            if let shard, name == "FLUSHALL" || name == "FLUSHDB" {
                let databases: [Int] = name == "FLUSHDB" ? [database] : Array(target.databases)
                for database in databases { try deleteKeys(of: shard, in: database) }
            } else {
                try target.add(deadlines.hold(command), database: database)
            }
            if !translator.isInTransaction { try target.commitIfFull() }
        }
    }

    /// A flush on one primary of a cluster must leave the keys of the other primaries in kvd.
    private func deleteKeys(of shard: RedisCluster.Shard, in database: Int) throws {
        try target.commit()
        var cursor: String = "0"
        repeat {
            let page: [Value] =
                try target.call(["SCAN", cursor, "COUNT", "1000"], database: database).elements
                ?? []
            cursor = page.first?.text ?? "0"
            for case .bulk(let key) in page.last?.elements ?? [] where shard.owns(key) {
                try target.add(["UNLINK".word, key], database: database)
                try target.commitIfFull()
            }
            source.acknowledge()
        } while cursor != "0"
    }
}
