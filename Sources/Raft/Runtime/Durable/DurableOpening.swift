// SPDX-License-Identifier: Apache-2.0

/// Decides whether the files of a ``DurableStateMachine`` are used, replaced or refused, and opens them.
struct DurableOpening<Machine: DurableStateMachine> {
    /// An open state machine, and the relation of its files to the log.
    struct Opened {
        let machine: Machine
        /// The machine version of the state at the snapshot. It is 0 in new files, before the first migrations.
        let version: MachineVersion
        /// The journal in the state machine's metadata; nil in a temporary directory.
        var journal: ReplyJournal?
        /// The last entry that the files reflect, if they contain changes that the snapshot lacks.
        var replayEnd: LogIndex?
        /// True if the metadata lacks cached replies that the replay needs for the session table.
        var lacksReplies: Bool = false
    }

    let directory: MachineDirectory
    /// The member's data directory and snapshot; nil for a temporary directory.
    let location: DurableLocation?
    let environment: Machine.Environment
    /// The commands that the snapshot reflects.
    let snapshot: ExecutionCount

    /// Opens the existing files, or rebuilds them from the snapshot if that loses nothing.
    /// - Parameters:
    ///   - verify: Throws if the snapshot cannot be restored. It is called before any file is changed.
    ///   - restore: Fills an empty directory from the snapshot.
    /// - Throws: ``OpeningFailure``, or an error of the disk, the state machine or a closure.
    func open(verify: () throws -> Void, restore: (String) throws -> Void) throws -> Opened {
        var mayBeOnlyCopy: Bool = false
        if let location, try !directory.isReplaceable {
            switch try examineFiles(at: location) {
            case .usable(let opened): return opened
            case .covered: break
            case .unverified: mayBeOnlyCopy = true
            }
        }
        try verify()
        if mayBeOnlyCopy, try !directory.setAside() {
            throw refusal(
                "have to be replaced, but \(DurableLocation.previousNames.count) earlier sets are still kept in "
                    + "\(DurableLocation.previousNames[0])*. Remove those sets, and start again")
        }
        try directory.empty()
        try restore(directory.path)
        var (journal, version): (ReplyJournal?, MachineVersion) = (nil, MachineVersion(0))
        if let location {
            if location.snapshot > .zero { version = location.version }
            // Restored files have no header, or that of another member. So the new header is synced before the
            // marker is written, or a power cut could leave complete files that the member does not recognize.
            journal = try beginJournal(at: location, in: version)
            try directory.markComplete()
        }
        return Opened(
            machine: try Machine(directory: directory.path, environment), version: version,
            journal: journal)
    }

    /// What the member can do with its existing files.
    private enum Finding {
        case usable(Opened)
        /// The snapshot contains all that the files do, and replaces them.
        case covered
        /// The files have to be replaced, but they may contain commands that exist nowhere else.
        case unverified
    }

    /// Compares the existing files with the snapshot. The state machine is closed again unless they are usable.
    @inline(never)
    private func examineFiles(at location: DurableLocation) throws -> Finding {
        guard directory.isComplete else {
            throw refusal(
                "may be incomplete, because \(DurableLocation.marker) is missing. If they are this member's "
                    + "whole state, create that empty file in \(location.dataDirectory)")
        }
        if location.standing == .damaged { return .unverified }
        let (machine, header): (Machine, DurableHeader) = try openFiles()
        guard header.cluster == location.cluster else {
            throw refusal(
                "belong to cluster \(header.cluster), but the log to cluster \(location.cluster)")
        }
        var opened: Opened = Opened(
            machine: machine, version: location.version, journal: ReplyJournal(header))
        // A migration changes the state without a command.
        let isSameVersion: Bool =
            !Machine.hasMigrations || header.version ?? .first == location.version
        if header.executed == snapshot, isSameVersion { return .usable(opened) }
        if header.index > location.snapshot {
            opened.replayEnd = header.index
            opened.lacksReplies = header.repliesAfter > snapshot.count
            return .usable(opened)
        }
        guard header.mayPrecede(LogEnd(term: location.snapshotTerm, index: location.snapshot))
        else {
            throw refusal(
                "end with entry \(header.index) of term \(header.term), which cannot be part of this member's log: "
                    + "its snapshot ends with entry \(location.snapshot) of term \(location.snapshotTerm)"
            )
        }
        // A copy of the data directory that has run separately has the same cluster id, and can have the same terms.
        // So only a comparison with the log, or with the snapshot's commands, proves that they have the same history.
        let isKnown: Bool = header.executed == snapshot || header.executed == ExecutionCount()
        return location.standing == .matchedLog || isKnown ? .covered : .unverified
    }

    private func openFiles() throws -> (Machine, DurableHeader) {
        do {
            let machine: Machine = try Machine(directory: directory.path, environment)
            if let header = DurableHeader(try machine.metadata(for: 0)) { return (machine, header) }
        } catch {
            guard let report = RaftError.damageReport(in: error) else { throw error }
            throw OpeningFailure(error: report, fault: .damage)
        }
        throw refusal("have no intact record of their position in the log")
    }

    private func refusal(_ finding: String) -> OpeningFailure {
        OpeningFailure(error: .keepingFiles(at: directory.path, because: finding), fault: .member)
    }

    /// Commits the first header, and closes the state machine again.
    @inline(never)
    private func beginJournal(at location: DurableLocation, in version: MachineVersion) throws
        -> ReplyJournal
    {
        let machine: Machine = try Machine(directory: directory.path, environment)
        var header: DurableHeader = DurableHeader(
            executed: snapshot, cluster: location.cluster, index: location.snapshot,
            repliesAfter: snapshot.count, version: version)
        // Files that were restored from a snapshot may contain the metadata of the member that took the snapshot. Mark
        // the replies which that member cached there for deletion.
        if let other = DurableHeader(try machine.metadata(for: 0)) {
            (header.oldestKey, header.firstKey, header.nextKey) = (
                other.oldestKey, other.nextKey, other.nextKey
            )
        }
        try machine.beginTransaction()
        try machine.commit(metadata: [(0, header.encoded)])
        return ReplyJournal(header)
    }
}

/// A failure to open a durable state machine whose cause is known. No file has been changed.
struct OpeningFailure: Error {
    let error: RaftError
    let fault: DurableFault
}

extension POSIXFileSystem {
    /// Whether this data directory holds the complete files of a durable state machine.
    var hasDurableMachine: Bool {
        (try? list("").contains(DurableLocation.marker)) == true
            && (try? list(DurableLocation.name).contains { $0 != "lost+found" }) == true
    }
}
