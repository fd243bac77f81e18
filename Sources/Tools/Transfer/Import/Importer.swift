// SPDX-License-Identifier: Apache-2.0

import SwiftRaftRDB

/// The steps of one import: fetch the data, check all of it, copy it, and follow the servers that it came from.
package final class Importer {
    /// A file that has passed the check, and the reader that checked it.
    private typealias Part = (file: ImportFile, reader: DataReader)

    private let target: ImportTarget
    private let replaces: Bool
    private let skipsUnsupported: Bool
    private let report: any ImportReport
    private let deadlines: HeldDeadlines = HeldDeadlines()
    /// It is nil for an import from files.
    private var origin: RedisOrigin?
    private var unsupportedCount: Int = 0

    private static let flushes: [[String]] = [["FLUSHALL"], ["FUNCTION", "FLUSH"]]

    /// Connects to the cluster.
    /// - Parameters:
    ///   - replaces: Whether to delete the cluster's data. Otherwise the cluster must be empty.
    ///   - skipsUnsupported: Whether unsupported items pass the checks.
    package init(
        into endpoints: [ServerLink.Server], timeout: Duration, replaces: Bool,
        skipsUnsupported: Bool, _ report: any ImportReport
    ) throws {
        target = try ImportTarget(endpoints, timeout: timeout, report)
        (self.replaces, self.skipsUnsupported, self.report) = (replaces, skipsUnsupported, report)
        guard try replaces || target.isEmpty() else {
            throw ImportError.targetNotEmpty(isLocked: try ImportLock.isHeld(in: target))
        }
    }

    /// Imports a file, a pipe, standard input (`-`), or a multi-part AOF's directory or manifest.
    package func run(path: String) throws {
        try write(try check(try InputFiles(report: report).open(path))) { false }
    }

    /// Copies a running Redis, and follows it until a switch is requested and the cluster has caught up.
    /// - Parameter scans: Whether to copy by `SCAN` without trying replication.
    /// - Returns: False if the copy was by `SCAN`, which can miss concurrent writes.
    package func run(server: ServerLink.Server, scans: Bool, until isSwitchRequested: () -> Bool)
        throws -> Bool
    {
        let origin: RedisOrigin = RedisOrigin(server, report)
        self.origin = origin
        target.whileWaiting = origin.acknowledge
        try write(try check(try origin.download(scans: scans)), until: isSwitchRequested)
        return follows
    }

    /// Releases the lock of an interrupted import, and restores the TTLs that it has held.
    package static func finish(
        in endpoints: [ServerLink.Server], timeout: Duration, _ report: any ImportReport
    ) throws {
        let target: ImportTarget = try ImportTarget(endpoints, timeout: timeout, report)
        try ImportLock.release(in: target)
        try HeldDeadlines(ofEarlierImport: true).release(in: target, report)
    }

    private var follows: Bool { origin?.sources.isEmpty == false }

    private func check(_ files: [ImportFile]) throws -> [Part] {
        let filter: DatabaseFilter = DatabaseFilter(target.databases)
        let parts: [Part] = try files.map { file in
            // As in Redis, only the last file of an AOF may end in the middle of a write.
            let reader: DataReader = DataReader(
                mayBeTruncated: origin == nil && file === files.last,
                name: origin == nil ? file.name : nil)
            do {
                try reader.read(bytes(of: file, "Checking")) { [self] item in
                    try filter.pass(item) { item in
                        if case .unsupported(let what) = item { noteUnsupported(what) }
                    }
                }
            } catch let damage as DataReader.Damage {
                let advice: String =
                    damage.cause.kind == .unsupported
                    ? "Import data that Redis up to 8.8 or Valkey up to 9.1 has saved, within kvd's limits"
                    : "Use another copy of the data, or save it again"
                throw file.unreadable(at: damage.position, damage.cause.reason, advice: advice)
            }
            if let tail = reader.ignoredTail {
                report.say(
                    "\(file.name) ends inside the write that starts at byte \(tail.lowerBound). Like Redis, kvcli ignores"
                        + " the last \(tail.count.counting("byte")).")
            }
            return (file, reader)
        }
        if unsupportedCount == 0 { try runTrial(of: parts) }
        guard unsupportedCount == 0 else {
            throw ImportError.unsupportedItems(
                source: files.count == 1 ? files[0].name : "the data", count: unsupportedCount)
        }
        return parts
    }

    private func noteUnsupported(_ what: String) {
        if skipsUnsupported { return }
        unsupportedCount += 1
        if unsupportedCount <= 20 { report.say("Not supported by kvd: \(what)") }
    }

    /// This is a pass of its own, because the commands of a stream are complete only from the second pass on.
    private func runTrial(of parts: [Part]) throws {
        let trial: TrialRun = try TrialRun(for: target, replaysAOF: replaysAOF(parts))
        try trial.require(ImportLock.commands + [["DBSIZE"], ["FUNCTION", "LIST"]])
        if replaces { try trial.require(Self.flushes) }
        try read(parts, "Trial run") { [self] item in
            guard case .command(let command, let database) = item,
                let failure = try trial.failure(of: command, database: database)
            else { return }
            noteUnsupported(failure)
        }
        try trial.require(deadlines.releaseCommands)
        try trial.finish(report)
    }

    private func replaysAOF(_ parts: [Part]) -> Bool {
        origin == nil && parts.contains { $0.reader.hasCommands }
    }

    /// Produces the commands as they are sent to the cluster.
    private func read(_ parts: [Part], _ activity: String, into sink: @escaping ImportItem.Sink)
        throws
    {
        let holds: Bool = follows || replaysAOF(parts)
        let filter: DatabaseFilter = DatabaseFilter(target.databases)
        let holdingSink: ImportItem.Sink = { [deadlines] item in
            guard holds, case .command(let command, let database) = item else {
                return try sink(item)
            }
            try sink(.command(deadlines.hold(command), database: database))
        }
        do {
            for (file, reader) in parts {
                try reader.read(bytes(of: file, activity)) {
                    try filter.pass($0, into: holdingSink)
                }
            }
        } catch let damage as DataReader.Damage {
            throw Complaint(
                "the file has changed at byte \(damage.position) since it was checked", .inputOutput
            )
        }
    }

    private func bytes(of file: ImportFile, _ activity: String) -> (Int) throws -> [UInt8] {
        { [self] offset in
            origin?.acknowledge()
            report.progress(
                "\(activity): \(offset * 100 / max(1, file.size)) % of \(file.size.megabytes)")
            return try file.read(at: offset)
        }
    }

    private func write(_ parts: [Part], until isSwitchRequested: () -> Bool) throws {
        report.willWrite(follows: follows)
        try begin()
        var failure: (any Error)?
        do {
            try copy(parts)
            let databases: [Int] = parts.map(\.reader.selectedDatabase)
            for part in parts { try part.file.discardIfTemporary() }
            if follows { try follow(from: databases, until: isSwitchRequested) }
        } catch ImportError.lockLost {
            // The keys belong to the other import now.
            throw ImportError.lockLost
        } catch {
            failure = ImportError.incomplete(cause: error)
        }
        do { try deadlines.release(in: target, report) } catch {
            failure = ImportError.expiriesHeld(cause: failure ?? error)
        }
        if let failure { throw failure }
    }

    /// Empties the cluster if that is allowed, and takes the lock.
    private func begin() throws {
        if replaces {
            // By itself, as a kvd that is full refuses a transaction that adds data.
            for flush in Self.flushes { try target.add(flush.map(\.word), database: 0) }
            try target.commit()
        }
        try ImportLock.acquire(in: target)
        // Another import may have run from start to end while this one checked its input.
        guard try target.isEmpty(but: 1) else {
            try ImportLock.release(in: target)
            throw ImportError.targetNotEmpty(isLocked: false)
        }
    }

    private func copy(_ parts: [Part]) throws {
        try read(parts, "Copying") { [self] item in
            switch item {
            case .command(let command, let database):
                try ImportLock.add(command, database: database, to: target)
                try target.commitIfFull()
            case .unsupported(let what): try report.leaveOut(what)
            }
        }
        try target.commit()
        if replaysAOF(parts) { try deadlines.release(in: target, report) }
        try ImportLock.release(in: target)
        report.say("Copied \(try target.keyCount().counting("key")).")
    }

    /// - Parameter databases: For each primary, the database in which its replication stream starts.
    private func follow(from databases: [Int], until isSwitchRequested: () -> Bool) throws {
        guard let origin else { return }
        report.say("Following Redis. To switch, stop writing to it, then press Ctrl-C.")
        let followers: [RedisFollower] = origin.sources.indices.map { index in
            RedisFollower(
                origin.sources[index], shard: origin.cluster?.shards[index],
                database: databases[index], target: target, deadlines: deadlines, report)
        }
        try RedisFollower.run(followers, until: isSwitchRequested, report)
        try origin.cluster?.requireStable()
    }
}
