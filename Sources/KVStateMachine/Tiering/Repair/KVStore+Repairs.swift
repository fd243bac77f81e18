// SPDX-License-Identifier: Apache-2.0

public import Raft

extension KVStore {
    /// The machine version from which members send each other single values.
    public static var valueRepairVersion: MachineVersion? { StoreFeature.valueRepair.version }

    /// Finds the keys of damaged values, without reading a value.
    public func locate(_ search: ValueSearch, steps: Int) -> Bool {
        guard let cache = allocator.cache else { return true }
        if search.cursor == nil {
            if !cache.files.hasLostValues { cache.damagedCollections = [] }
            OwnerSearch.visitOwners(of: search, in: self)
        }
        var cursor: OwnerSearch = search.cursor as? OwnerSearch ?? OwnerSearch()
        defer { search.cursor = cursor }
        return cursor.proceed(search, in: self, steps: steps)
    }

    /// Returns the value of a key in each database, or the parts of it near a run.
    public func copies(of locator: [UInt8]) -> [ValueCopy] {
        guard let locator = ValueLocator(locator) else { return [] }
        var copies: [ValueCopy] = []
        for database in databases.positions {
            let entry: Entry? = locator.key.withView { key in
                databases.read(database) { $0.storedEntry(Key(key)) }
            }
            guard let entry else { continue }
            switch locator.part {
            case .whole where entry.isCold:
                if let address = entry.cell.address { copies.append(ValueCopy([.stored(address)])) }
            case .whole: if !entry.isTree { copies.append(ValueCopy([.bytes(entry.value.bytes)])) }
            case .root, .secondary:
                let tree: PackedTree? = locator.part == .root ? entry.tree : entry.tree?.secondary
                if let tree { copies += RunCopies.all(below: tree.root, for: locator) }
            }
        }
        return copies
    }

    /// Fails the paused command, if it has been waiting for its values since its start.
    public mutating func abandonCommand() -> Bool {
        guard begun?.isWaitingToStart == true else { return false }
        begun = BegunCommand(FinishedWork(reply: .error(.skipped)), isScripting: false)
        allocator.cache?.gate.reset()
        allocator.longValues.endCommand()
        return true
    }

    /// True if this is the only member, and it has a permanently damaged value.
    package var hasLostValues: Bool {
        allocator.isTiered && allocator.cache?.files.hasLostValues == true
    }

    /// Whether a command uses the contents of a key with a lost value.
    /// - Parameter arguments: In their log format.
    package func needsLostValue(_ command: CommandID, _ arguments: UnsafeRawBufferPointer) -> Bool {
        guard let cache = allocator.cache, cache.files.hasLostValues else { return false }
        let call: CommandCall = CommandCall(command, unsafe ByteView(arguments), now: now)
        var isLost: Bool = false
        LoadPlan.visitUsedKeys(of: call, in: self) { entry in
            if entry.isCold, entry.cell.address.map(cache.files.isLost) == true { isLost = true }
            guard let tree = entry.tree, cache.damagedCollections.contains(entry.key.bytes) else {
                return
            }
            for root in [tree.root, tree.secondary?.root] {
                root.map { Elements($0, secondary: nil) }?.visitRuns(0..<Int.max) { node, _ in
                    if node.run?.address.map(cache.files.isLost) == true { isLost = true }
                    return !isLost
                }
            }
        }
        return isLost
    }

    /// The error for a read whose value could not be loaded.
    package var unreadableError: KVError { hasLostValues ? .valueLost : .valueUnreadable }
}

extension KVError {
    package static let valueLost: KVError = KVError(
        "ERR the value is damaged on disk and there is no other copy: delete or overwrite the key, or restore a backup; not executed"
    )
}
