// SPDX-License-Identifier: Apache-2.0

import KVArchive
import KVShipping
import Raft
import SwiftRaftAdmin
import SwiftRaftJSON
import SwiftRaftObjectStore
import SwiftRaftPlatform

/// Runs `kvcli archive`.
struct ArchiveRunner {
    private let command: ArchiveCommand
    private let format: Arguments.Format
    private let store: any ObjectStore

    static func run(_ command: ArchiveCommand, _ format: Arguments.Format) throws(Complaint)
        -> ExitCode
    {
        do {
            let store: any ObjectStore = try openObjectStore(
                url: command.url, settings: command.storeSettings)
            let runner: ArchiveRunner = ArchiveRunner(
                command: command, format: format, store: store)
            switch command.action {
            case .list: try runner.list()
            case .search(let search, let limit): try runner.find(search, limit: limit)
            case .verify: try runner.verify()
            case .prune(let retention, let isDryRun):
                try runner.prune(retention: retention, isDryRun: isDryRun)
            case .restore(let point, let destination, let bytes):
                try runner.restore(point, to: destination, memoryBytes: bytes)
            }
            return .success
        } catch ObjectStoreError.temporary(let text) {
            throw Complaint(text, .cannotConnect)
        } catch {
            let code: ExitCode =
                error is ArchiveError
                ? .invalidInput : error is SystemError ? .inputOutput : .failure
            throw Complaint.known(error) ?? Complaint("\(error)", code)
        }
    }

    private func histories() throws -> [History] {
        let all: [History] = try ArchivedHistory.all(in: store)
        let chosen: [History] = all.filter {
            $0.cluster.hasPrefix(command.cluster) && $0.epoch == command.epoch ?? $0.epoch
        }
        guard chosen.isEmpty else { return chosen }
        throw Complaint(
            all.isEmpty
                ? "\(store.url) holds no archive: use the URL of kvd --archive, with its prefix"
                : "no such history. Choose one of: \(Self.choices(all))", .notFound)
    }

    private func onlyHistory() throws -> ArchivedHistory {
        let all: [History] = try histories()
        guard all.count == 1 else {
            throw Complaint(
                "the archive has several histories; see kvcli archive list. Choose one of: \(Self.choices(all))",
                .invalidInput)
        }
        return try open(all[0])
    }

    private func open(_ history: History) throws -> ArchivedHistory {
        var (url, settings): (String, ObjectStoreSettings) = (command.url, command.storeSettings)
        // The main thread repeats what a prefetch has failed to read.
        settings.retryPeriod = nil
        return try ArchivedHistory(
            history, in: store,
            prefetcher: SegmentPrefetcher { [url, settings] in
                try openObjectStore(url: url, settings: settings)
            })
    }

    private func list() throws {
        var (text, rows): (String, [JSON]) = ("", [])
        for history in try histories() {
            var archive: ArchivedHistory = try ArchivedHistory(history, in: store)
            try archive.dropMissingSnapshots()
            let coverage: ArchiveCoverage = ArchiveCoverage(archive)
            text +=
                "\(history)\(archive.hasEnded ? " (ended)" : "")\n  groups: \(archive.groupCount), snapshots: \(archive.snapshotCount)\n"
            text += coverage.text + archive.gaps.map { "  \($0)\n" }.joined()
            let counts: [(String, JSON)] = [
                ("groups", .integer(archive.groupCount)),
                ("snapshots", .integer(archive.snapshotCount)),
            ]
            rows.append(Self.json(history, counts + coverage.fields))
        }
        try show(text, .array(rows))
    }

    private func prune(retention: Int64?, isDryRun: Bool) throws {
        let chosen: [History] = try histories()
        guard retention == nil || Set(chosen.map(\.cluster)).count == 1 else {
            throw Complaint(
                "the archive has several clusters, and nothing was deleted. Choose one with --cluster: \(Self.choices(chosen))",
                .invalidInput)
        }
        let start: Int64? = retention.map { SystemClock.wallMilliseconds() - $0 }
        var (text, rows): (String, [JSON]) = ("", [])
        // The newest epoch goes first, because it can make the others expire.
        var remaining: [History] = chosen
        while let history = remaining.popLast() {
            var pruner: ArchivePruner = ArchivePruner(store, isDryRun: isDryRun)
            let archive: ArchivedHistory = try pruner.prune(history, before: start)
            if let start, command.epoch == nil,
                try pruner.deleteEpochs(before: archive, windowStart: start)
            {
                remaining = []
            }
            let coverage: ArchiveCoverage = ArchiveCoverage(archive)
            text +=
                "\(history): \(isDryRun ? "would delete" : "deleted") \(pruner.objectCount) objects (\(pruner.byteCount) bytes)\n"
                + coverage.text
            let counts: [(String, JSON)] = [
                ("dryRun", .bool(isDryRun)), ("objects", .integer(pruner.objectCount)),
                ("bytes", .integer(pruner.byteCount)),
            ]
            rows.append(Self.json(history, counts + coverage.fields))
        }
        try ArchivePruner(store, isDryRun: isDryRun).removeAbandonedUploads()
        try show(text, .array(rows))
        if retention == nil {
            Console.show(
                "To delete more than the cluster has let expire, give a shorter --retention.\n",
                to: .standardError)
        }
    }

    private func find(_ search: CommandSearch, limit: Int) throws {
        let matches: [CommandSearch.Match] = try search.run(in: onlyHistory(), limit: limit + 1)
        guard !matches.isEmpty else {
            throw Complaint(
                "no command in the archive matches. The last second may not be archived yet",
                .notFound)
        }
        let width: Int =
            (format == .table ? 46 : 52)
            - matches.reduce(8) { max($0, $1.position.description.count) }
        var (table, rows): (Table, [JSON]) = (
            Table(header: ["TIME", "POSITION", "COMMAND"], rows: []), []
        )
        for match in matches.prefix(limit) {
            let line: String = String(match.text.map { $0.isWhitespace ? " " : $0 })
                .escapingControls
            table.rows.append([
                match.time.timeText, "\(match.position)",
                line.count > width ? "\(line.prefix(width - 1))…" : line,
            ])
            rows.append(
                .object([
                    ("time", .string(match.time.timeText)),
                    ("position", .string("\(match.position)")), ("command", .string(match.text)),
                ]))
        }
        try show(table.text(isBoxed: format == .table), .array(rows))
        if matches.count > limit {
            Console.show("More commands match. Use --from, or raise --limit.\n", to: .standardError)
        }
    }

    private func verify() throws {
        var (text, rows, count): (String, [JSON], Int) = ("", [], 0)
        let newestEpoch: UInt64? = try ArchivedHistory.all(in: store).map(\.epoch).max()
        for history in try histories() {
            var (problems, coverage): ([String], ArchiveCoverage?) = ([], nil)
            do {
                var archive: ArchivedHistory = try open(history)
                problems = try archive.verify()
                coverage = ArchiveCoverage(archive)
            } catch let error as ArchiveError { problems = ["\(error)"] }
            text += "\(history): \(problems.isEmpty ? "ok" : "FAILED")\n" + (coverage?.text ?? "")
            text += problems.map { "  " + $0.wrapped(to: 76).joined(separator: "\n    ") + "\n" }
                .joined()
            rows.append(
                Self.json(
                    history,
                    [("problems", .array(problems.map { .string($0) }))] + (coverage?.fields ?? []))
            )
            count += problems.count
            if coverage?.hasEnded == true, history.epoch == newestEpoch {
                Console.complain(
                    "warning: epoch \(history.epoch) has ended, and \(store.url) has no later one: check that the new primary has --archive"
                )
            }
        }
        try show(text, .array(rows))
        if count > 0 {
            throw Complaint(
                "the archive has \(count) problem\(count == 1 ? "" : "s")", .invalidInput)
        }
    }

    private func restore(
        _ point: RestorePoint, to destination: ArchiveCommand.Destination, memoryBytes: Int
    ) throws {
        let archive: ArchivedHistory = try onlyHistory()
        var restoration: ArchiveRestore = try ArchiveRestore(
            to: point, in: archive, memoryBytes: memoryBytes)
        Interruption.setFarewell(
            "interrupted; run the same command again to resume")
        let (backup, advice): (BackupFile, String)
        switch destination {
        case .file(let path):
            backup = try Self.withScratch(path + ".archive-restore.tmp") { scratch in
                try restoration.write(to: path, using: scratch)
                return try BackupFile(path)
            }
            advice =
                "Saved as \(path).\nUse it with kvcli snapshot restore on every member of the new cluster.\n"
        case .directory(let path):
            backup = try Self.write(&restoration, into: path)
            advice =
                "Restored to \(path).\nRestore the same point on every member of the new cluster, check that the\nhashes are equal, and then start the members.\n"
        }
        let exact: String =
            switch restoration.point {
            case .latest: ""
            case .time(let time): "--to-time \(time.timeText)"
            case .before(let position): "--before \(position)"
            }
        let checksum: UInt32 =
            switch backup {
            case .unsharded(let file): file.checksum
            case .sharded(let file): file.checksum
            }
        try show(
            "\(backup.render(format))\nhistory  \(Self.choices([archive.history]))\npoint    \(exact)\n",
            Self.json(
                archive.history,
                [
                    ("point", .string(exact)), ("hash", .string(Backup.hexadecimal(checksum))),
                    ("warnings", .array(restoration.warnings.map { .string($0) })),
                ]))
        for warning in restoration.warnings { Console.complain("warning: " + warning) }
        Console.show(advice, to: .standardError)
    }

    private static func write(_ restoration: inout ArchiveRestore, into directory: String) throws
        -> BackupFile
    {
        for name in ["identity", "wal", "snapshots", "groups", "values"]
        where Files.exists("\(directory)/\(name)") {
            throw Complaint(
                "\(directory) already holds a member's data (\(name)). Nothing was changed. Restore into a new or empty directory",
                .failure)
        }
        let isNew: Bool = !Files.exists(directory)
        try Files.makeDurableDirectory(directory)
        // This succeeds only after a failure, when the directory is empty.
        defer { if isNew { try? Files.removeDirectory(directory) } }
        return try withScratch(directory + "/archive-restore.tmp") { scratch in
            try restoration.write(to: scratch.path + "/backup", using: scratch)
            return try BackupFile.restore(scratch.path + "/backup", into: directory)
        }
    }

    /// Removes the directory afterwards, unless the store has failed and the next attempt can resume from it.
    private static func withScratch(_ path: String, _ body: (ScratchDirectory) throws -> BackupFile)
        throws -> BackupFile
    {
        let scratch: ScratchDirectory = try ScratchDirectory(path)
        if scratch.hasProgress { Console.show("Resuming from \(path).\n", to: .standardError) }
        var keepsProgress: Bool = false
        defer { if keepsProgress { scratch.keepProgress() } else { scratch.remove() } }
        do { return try body(scratch) } catch let error as ObjectStoreError
            where scratch.hasProgress
        {
            keepsProgress = true
            Console.show(
                "The progress is saved in \(path). Run the same command again to resume.\n",
                to: .standardError)
            throw error
        }
    }

    private func show(_ text: String, _ json: JSON) throws {
        try Console.showResult(format == .json ? json.outputLine : text)
    }

    private static func json(_ history: History, _ fields: [(String, JSON)]) -> JSON {
        let names: [(String, JSON)] = [
            ("clusterId", .string(history.cluster)), ("epoch", .integer(history.epoch)),
        ]
        return .object(names + fields)
    }

    private static func choices(_ histories: [History]) -> String {
        histories.map { "--cluster \($0.cluster) --epoch \($0.epoch)" }.joined(separator: ", ")
    }

}
