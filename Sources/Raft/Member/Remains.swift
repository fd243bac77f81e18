// SPDX-License-Identifier: Apache-2.0

/// The state that one member's directory holds, read to start a new cluster after the majority is lost.
///
/// All readable entries of its log count, committed or not: any of them may have been acknowledged. Reading changes no
/// file. The directory stays locked until ``becomeBackup()`` returns or the value is destroyed.
package struct Remains<Machine: StateMachine & ~Copyable>: ~Copyable {
    /// Entries that the member had and that cannot be read.
    package enum Loss: Sendable, Equatable {
        case through(LogIndex)
        /// The end of the log is damaged, so there may have been more entries.
        case unknown
    }

    /// The member whose directory it is.
    package let identity: Identity
    /// The last entry that was applied, and the members of the lost cluster there.
    package let origin: Origin
    /// What is lost after ``origin``; nil if nothing is.
    package let loss: Loss?
    private let source: RecoverySource
    private var applier: Applier<Machine>

    /// Loads the newest intact snapshot and applies the log after it, up to the first entry that cannot be read.
    /// - Throws: `.directoryUnusable` if the directory holds no member's data, `.directoryLocked`, `.logDamaged` if no
    ///   state can be read at all, and the errors of a start for files of another cluster or a newer release.
    package init(
        in fileSystem: any FileSystem, _ environment: Machine.Environment
    ) throws(RaftError) {
        let source = try RecoverySource(fileSystem)
        let restoration = Applier<Machine>.restoration(environment)
        let (saved, base) = try source.newestState()
        var applier = try Self.applier(from: saved, at: base, restoration, environment)
        var members = base.step
        let log = try source.log(commands: restoration.migrateCommand)
        let last = try log.replay(after: base.last) { entry throws(RaftError) in
            // Nobody waits for the outputs.
            var applied = try applier.apply(entry, awaiting: StreamID(rawValue: 0))
            while applied == nil { applied = try applier.proceed() }
            while applier.clearLeftovers() {}
            if entry.kind == .configuration, let configuration = try? entry.configuration() {
                members = .init(index: entry.index, configuration: configuration)
            }
        }
        while applier.clearLeftovers() {}
        let loss: Loss? =
            if let end = try source.lastIndex(after: base) {
                end > last.index ? .through(end) : nil
            } else { .unknown }
        guard last != .zero || loss == nil else { throw source.nothingReadable }
        self.loss = loss
        origin = Origin(
            last: last, time: applier.now, configuration: members.configuration,
            configuredAt: members.index, versions: applier.versions)
        identity = source.identity
        self.source = source
        self.applier = applier
    }

    private static func applier(
        from saved: SavedState?, at base: Origin, _ restoration: Restoration,
        _ environment: Machine.Environment
    ) throws(RaftError) -> Applier<Machine> {
        guard let saved else {
            var applier = Applier<Machine>(environment)
            try applier.begin(at: base)
            return applier
        }
        guard let restored = try restoration(saved) as? Restored<Machine> else {
            preconditionFailure("a state of another machine")
        }
        return restored.take()
    }

    /// Writes the state as the directory's backup, and then moves the member's files into a subdirectory.
    /// - Returns: The name of the subdirectory.
    package mutating func becomeBackup() throws(RaftError) -> String {
        let (source, identity) = (source, identity)
        defer { source.unlock() }
        var need = Replica.SnapshotNeed.begin
        try Backup.write(origin, of: identity, in: source.fileSystem) {
            () throws(RaftError) -> [UInt8]? in
            guard need != .nothing else { return nil }
            guard let part = applier.capture(need, until: { $0 >= 1 << 20 }),
                part.progress != .overrun
            else {
                throw applier.stateFailure
                    ?? RaftError(.inputOutput, "the state machine could not write a snapshot")
            }
            need = part.progress == .done ? .nothing : .part
            return part.bytes()
        }
        let archive = RecoveryArchive(in: source.fileSystem)
        return try reporting { () throws(FileError) in try archive.move(of: identity.cluster) }
    }
}
