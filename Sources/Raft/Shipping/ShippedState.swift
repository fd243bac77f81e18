// SPDX-License-Identifier: Apache-2.0

/// Rebuilds a state outside a cluster, from a shipped snapshot and the entries after it.
///
/// Use it to restore to a point in time. All methods block. See <doc:LogShipping>.
public struct ShippedState<Machine: StateMachine & ~Copyable>: ~Copyable {
    private var applier: Applier<Machine>
    private var last: LogEnd
    private let members: ConfigurationHistory.Step
    private let identity: Identity

    /// The index of the last applied entry.
    public var index: LogIndex { last.index }
    /// The cluster time of the last applied entry.
    public var time: ClusterTime { applier.now }
    /// The commands that were applied to this state, although a later entry shows that the source cluster skipped them
    /// because they crashed its members.
    ///
    /// To get the source cluster's state, start again and add them to ``ShippedEntry/skipped``.
    public private(set) var lateSkips: [CommandPosition] = []

    /// Verifies and loads a snapshot.
    /// - Parameters:
    ///   - name: The name of the snapshot file in `directory`.
    ///   - directory: A scratch directory that no member uses.
    ///   - environment: The value passed to the state machine's initializer.
    ///   - memoryBudget: The memory for a ``TieredStateMachine``. Other values go to files in `directory`.
    /// - Throws: `.logDamaged`, `.inputOutput`, `.noSpace`, or the error of a start if a newer release wrote the file.
    public init(
        snapshot name: String, in directory: any FileSystem, environment: Machine.Environment,
        memoryBudget: MemoryBudget? = nil
    ) throws(RaftError) {
        let backup: Backup = try Backup(name, in: directory)
        var options: ValueOptions? = memoryBudget.map { ValueOptions($0) }
        options?.writesManifests = false
        let values: ValueDirectory = ValueDirectory(directory, options: options)
        try reporting { () throws(FileError) in try values.open() }
        guard let member = backup.members.first?.id else {
            throw RaftError(.logDamaged, "\(name) lists no members")
        }
        let identity: Identity = Identity(
            cluster: backup.cluster, group: backup.group, member: member)
        let saved: SavedState = try SnapshotStore.open(name, in: directory, identity: identity)
        guard
            let restored = try Applier<Machine>.restoration(environment, values: values)(saved)
                as? Restored<Machine>
        else { preconditionFailure("a state of another machine") }
        (last, members, self.identity) = (backup.origin.last, backup.origin.step, identity)
        applier = restored.take()
    }

    /// Calls `body` with the state machine.
    public func inspect<Value>(_ body: (borrowing Machine) -> Value) -> Value {
        body(applier.machine)
    }

    /// Applies the entry after ``index``.
    /// - Throws: `.logDamaged` if it is another entry, or the error with which a member would stop.
    public mutating func apply(_ shipped: ShippedEntry) throws(RaftError) {
        let entry: LogEntry = shipped.entry
        guard entry.index == index.next, !applier.isHalfway else {
            throw RaftError(
                .logDamaged, "expected entry \(index.next), but got entry \(entry.index)")
        }
        if let command = entry.skippedCommand, !applier.skipped.contains(command) {
            lateSkips.append(command)
        }
        try applier.applyAtOnce(entry, shipped.precautions)
        last = LogEnd(term: entry.term, index: entry.index)
    }

    /// Writes the state as a ``Backup`` to the file `backup` in a scratch directory.
    /// - Throws: `.noSpace` or `.inputOutput`.
    public mutating func writeBackup(in directory: any FileSystem) throws(RaftError) {
        let origin: Origin = Origin(
            last: last, time: applier.now, configuration: members.configuration,
            configuredAt: members.index,
            versions: applier.versions)
        try applier.writeBackup(at: origin, of: identity, in: directory)
    }
}
