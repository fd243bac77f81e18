// SPDX-License-Identifier: Apache-2.0

/// The part of a scrub that runs on the log thread: it makes sure that the files which a restart needs exist.
package struct FileCheck: Sendable {
    package struct Result: Sendable {
        /// Descriptions of the files that were missing or damaged.
        var findings: [String] = []
        /// Why the missing or damaged files could not be written again.
        var failure: RaftError?
        var isSnapshotMissing: Bool = false
        /// Set if the open log segment was damaged and replaced: the last entry before the new one. A snapshot has to
        /// cover that entry.
        var lostThrough: LogIndex?
        /// The end of the part of the log that is durable.
        var logEnd: LogPosition
    }

    let founding: Founding
    let members: ConfigurationHistory.Step
    /// The index of the newest snapshot, whose file must exist; zero if there is none.
    let snapshot: LogIndex
    /// A segment that the scrub could not read.
    let damagedSegment: UInt64?

    /// Rewrites the missing metadata files, and starts a new log segment if the open one is missing or damaged.
    /// - Throws: If the log cannot be written any more.
    func run(in fileSystem: any FileSystem, log: inout WriteAheadLog, start: StartID?)
        throws(FileError) -> Result
    {
        var result: Result = Result(logEnd: log.lastSync.position)
        do throws(RaftError) { try restoreFiles(in: fileSystem, start: start, &result) } catch {
            result.failure = error
            return result
        }
        let number: UInt64 = log.segment.life.number
        if (try? fileSystem.list(Storage.logDirectory))?.contains("spare") == false {
            log.hasSpare = false
        }
        if number != damagedSegment {
            let reader: SegmentReader? = try? SegmentReader(
                segment: number, in: fileSystem, identity: founding.identity)
            reader?.close()
            if let reader, reader.header.life == log.segment.life,
                reader.size >= log.segment.capacity
            {
                return result
            }
            result.findings.append("\(Storage.segmentPath(number)) is missing or damaged")
        }
        // Replace the lost segment. The header of the new one makes the term and the vote durable again.
        do throws(FileError) { try log.roll(toHold: 0) } catch {
            guard error.reason == .noSpace else { throw error }
            result.failure = RaftError(error)
            return result
        }
        (result.lostThrough, result.logEnd) = (log.state.lastIndex, log.lastSync.position)
        return result
    }

    private func restoreFiles(
        in fileSystem: any FileSystem, start: StartID?, _ result: inout Result
    ) throws(RaftError) {
        if (try? Founding.read(from: fileSystem))?.identity != founding.identity {
            result.findings.append("\(Founding.path) is missing or damaged")
            try founding.store(in: fileSystem)
        }
        KnownMembers(of: founding.identity, in: fileSystem).record(members)
        try reporting { () throws(FileError) in
            if let start, try StartRecord(in: fileSystem).restore(start) {
                result.findings.append("\(start) is missing")
            }
            let names: [String] = try fileSystem.list("")
            for name in [Storage.logDirectory] + (snapshot > .zero ? [SnapshotStore.directory] : [])
            where !names.contains(name) {
                try fileSystem.createDirectory(name)
                try fileSystem.syncDirectory("")
            }
            guard try SnapshotStore.indexes(in: fileSystem).first ?? .zero < snapshot else {
                return
            }
            result.findings.append("\(SnapshotStore.path(snapshot)) is missing")
            result.isSnapshotMissing = true
        }
    }
}
