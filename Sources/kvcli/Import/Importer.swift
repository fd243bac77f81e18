// SPDX-License-Identifier: Apache-2.0

import RESP
import SwiftRaftRDB

/// The steps of one import: fetch the data, check all of it, copy it, and follow the servers that it came from.
final class Importer {
    struct Options {
        var replaces: Bool
        var skipsUnsupported: Bool
        var scans: Bool
    }

    /// A file that has passed the check, and the reader that checked it.
    private typealias Part = (file: ImportFile, reader: DataReader)

    private let target: ImportTarget
    private let options: Options
    private let report: ImportReport
    private let deadlines: HeldDeadlines = HeldDeadlines()
    /// It is nil for an import from files.
    private var origin: RedisOrigin?
    private var unsupportedCount: Int = 0

    private static let flushes: [[String]] = [["FLUSHALL"], ["FUNCTION", "FLUSH"]]

    init(target: ImportTarget, options: Options, _ report: ImportReport) throws {
        (self.target, self.options, self.report) = (target, options, report)
        guard try options.replaces || target.isEmpty() else {
            throw Self.notEmpty(isLocked: try ImportLock.isHeld(in: target))
        }
    }

    func run(path: String) throws {
        try write(try check(try InputFiles(report: report).open(path)))
    }

    func run(server: ServerLink.Server) throws {
        let origin: RedisOrigin = RedisOrigin(server, report)
        self.origin = origin
        target.whileWaiting = origin.acknowledge
        try write(try check(try origin.download(scans: options.scans)))
    }

    private var follows: Bool { origin?.sources.isEmpty == false }

    private func check(_ files: [ImportFile]) throws -> [Part] {
        let splitter: SlotSplitter = SlotSplitter(isSharded: target.isSharded)
        let parts: [Part] = try files.map { file in
            // As in Redis, only the last file of an AOF may end in the middle of a write.
            let reader: DataReader = DataReader(
                mayBeTruncated: origin == nil && file === files.last,
                name: origin == nil ? file.name : nil)
            do {
                try reader.read(bytes(of: file, "Checking")) { [self] item in
                    try splitter.split(item) { item in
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
            throw Complaint(
                "\(files.count == 1 ? files[0].name : "the data") has \(unsupportedCount.counting("item")) that kvd does not"
                    + " support. Nothing was written. To import the rest, add --skip-unsupported",
                .invalidInput)
        }
        return parts
    }

    private func noteUnsupported(_ what: String) {
        if options.skipsUnsupported { return }
        unsupportedCount += 1
        if unsupportedCount <= 20 { report.say("Not supported by kvd: \(what)") }
    }

    /// This is a pass of its own, because the commands of a stream are complete only from the second pass on.
    private func runTrial(of parts: [Part]) throws {
        let trial: TrialRun = try TrialRun(for: target, replaysAOF: replaysAOF(parts))
        try trial.require(ImportLock.commands + [["DBSIZE"], ["FUNCTION", "LIST"]])
        if options.replaces { try trial.require(Self.flushes) }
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
        let splitter: SlotSplitter = SlotSplitter(isSharded: target.isSharded)
        for (file, reader) in parts {
            try reader.read(bytes(of: file, activity)) { [self] item in
                try splitter.split(item) { item in
                    guard holds, case .command(let command, let database) = item else {
                        return try sink(item)
                    }
                    try sink(.command(deadlines.hold(command), database: database))
                }
            }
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

    private func write(_ parts: [Part]) throws {
        if follows { ImportCommand.expectSwitch() }
        Interruption.setFarewell("kvd may have only part of the data. Import again with --replace.")
        try begin()
        var failure: Complaint?
        do {
            try copy(parts)
            let databases: [Int] = parts.map(\.reader.selectedDatabase)
            for part in parts { try part.file.discardIfTemporary() }
            if follows { try follow(from: databases) }
        } catch let error as ImportLock.Lost {
            // The keys belong to the other import now.
            throw error
        } catch {
            failure = ImportCommand.complaint(error)
            failure?.message += ". kvd may have only part of the data: import again with --replace"
        }
        do { try deadlines.release(in: target, report) } catch {
            failure = failure ?? ImportCommand.complaint(error)
            failure?.message += ". Imported keys won't expire until you run: kvcli import --finish"
        }
        if let failure { throw failure }
        let skipped: String =
            report.omissions == 0 ? "" : ", with \(report.omissions.counting("item")) skipped"
        let next: String =
            origin != nil && !follows
            ? "If applications wrote to Redis during the copy, stop them and import again with --replace."
            : "Applications can use kvd now."
        report.say("Done\(skipped). \(next)")
    }

    /// Empties the cluster if that is allowed, and takes the lock.
    private func begin() throws {
        if options.replaces {
            // By itself, as a kvd that is full refuses a transaction that adds data.
            for flush in Self.flushes { try target.add(flush.map(\.word), database: 0) }
            try target.commit()
        }
        try ImportLock.acquire(in: target)
        // Another import may have run from start to end while this one checked its input.
        guard try target.isEmpty(but: 1) else {
            try ImportLock.release(in: target)
            throw Self.notEmpty(isLocked: false)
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
    private func follow(from databases: [Int]) throws {
        guard let origin else { return }
        report.say("Following Redis. To switch, stop writing to it, then press Ctrl-C.")
        let followers: [RedisFollower] = origin.sources.indices.map { index in
            RedisFollower(
                origin.sources[index], shard: origin.cluster?.shards[index],
                database: databases[index], target: target, deadlines: deadlines, report)
        }
        try RedisFollower.run(followers, report)
        try origin.cluster?.requireStable()
    }

    private static func notEmpty(isLocked: Bool) -> Complaint {
        let reason: String =
            isLocked
            ? "another import is running, or was interrupted" : "kvd already has keys or functions"
        return Complaint(
            "\(reason). To delete all data in kvd and import, add --replace", .conditionFailed)
    }
}
