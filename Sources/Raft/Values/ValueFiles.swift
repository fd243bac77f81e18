// SPDX-License-Identifier: Apache-2.0

/// The checksummed, immutable files in which a ``TieredStateMachine`` keeps the values that do not fit in memory.
///
/// You append a value, keep its address, and release the address when you no longer need the value.
/// The member writes and reads the files on other threads, and deletes a file when neither the
/// state nor a kept snapshot refers to it. See <doc:LargeStates>.
///
/// Use this class only on the thread that runs the state machine.
public final class ValueFiles {
    /// Writes references to values into a snapshot; nil unless a manifest is being written.
    public internal(set) var manifest: ManifestWriter?
    /// The memory that the state machine's cached values may take, as of the last ``report(_:)``.
    public private(set) var allowance: Int
    /// Whether the state is being restored. Appends then write to disk at once, and are never refused.
    public internal(set) var isRestoring: Bool = false
    /// The machine version of the snapshot that the state was restored from, or the first version.
    ///
    /// Use it to tell the layout of the data that you wrote with ``ManifestWriter/note(in:_:)``. Change that layout
    /// only once a machine version is active that older releases cannot run.
    public internal(set) var restoredVersion: MachineVersion = .first

    let owner: ValueJob.Owner
    let options: ValueOptions
    /// This state's share of ``ValueOptions/chunkBytes`` and ``ValueOptions/bufferBytes``, which size the write buffer.
    private(set) var share: (chunkBytes: Int, bufferBytes: Int)
    var damaged: DamagedValues = DamagedValues()
    var released: ReleasedValues = ReleasedValues()
    /// Whether no other member has a copy of the state, as of the last step of a value repair.
    var isAlone: Bool = false
    /// The damaged value whose blocking read has set ``failure``.
    private(set) var failedValue: DamagedValue?
    var buffer: ValueBuffer = ValueBuffer()
    var ledger: ValueLedger = ValueLedger()
    var loads: ValueLoads = ValueLoads()
    var pace: CompactionPace
    var statistics: ValueStatistics = ValueStatistics()
    /// The failed read or write of a value file after which the state machine's state cannot be trusted any more.
    var failure: RaftError? { didSet { isFailed = failure != nil } }
    /// Whether `failure` is set. Every read checks this flag, which avoids reference counting.
    @safe @exclusivity(unchecked) private var isFailed: Bool = false
    /// True from a write that found no space until one succeeds.
    var isDiskFull: Bool = false
    /// True while a paused command waits for the disk: from ``suspendApplying()`` until a read or write finishes.
    var isSuspended: Bool = false

    init(_ directory: ValueDirectory, _ options: ValueOptions) {
        owner = ValueJob.Owner(directory)
        self.options = options
        share = (options.chunkBytes, options.bufferBytes)
        pace = CompactionPace(bytesPerSecond: options.compactionBytesPerSecond)
        allowance = min(options.budget.cacheBytes, options.budget.bytes)
    }

    // MARK: Memory

    /// The memory budget that the node was configured with.
    public var budget: MemoryBudget { options.budget }

    /// Reports the state machine's memory use to the memory budget, and updates ``allowance``.
    public func report(_ usage: ValueUsage) {
        statistics.usage = usage
        statistics.usage.fixedBytes += buffer.unwrittenBytes
        (statistics.fileBytes, statistics.liveBytes) = (ledger.fileBytes, ledger.liveBytes)
        statistics.writtenBytes = UInt64(buffer.appendedBytes)
        allowance = options.budget.report(statistics, of: owner)
    }

    /// Recomputes this state machine's limits on its write buffer, its open files and the number of released addresses
    /// that it remembers. The state machines that share the memory budget get equal shares.
    func divideResources() {
        let count: Int = max(1, budget.stateCount)
        let chunk: Int = min(options.chunkBytes, max(32 << 10, budget.bytes / 32 / count))
        share = (chunk, min(options.bufferBytes, max(2 * chunk, 4 * options.bufferBytes / count)))
        owner.directory.limitIdleHandles(to: min(128, max(1, budget.openFileLimit / count)))
        guard owner.directory.damage.isEnabled else { return }
        released.capacity = min(1 << 16, max(256, budget.bytes / 4096 / count))
    }

    // MARK: Writing

    /// Stores a value in a value file. You can drop it from memory at once, and read it again at any time.
    /// - Parameter fill: Appends the value: at least one byte, and less than 2 GiB. It must not
    ///   call this object.
    /// - Returns: The value's address, which is retained once.
    public func append(_ fill: (inout ByteWriter) -> Void) -> ValueAddress {
        let address: ValueAddress = store(fill)
        pace.earn(2 * Int(address.length))
        return address
    }

    /// Stores a value in a value file. You can drop it from memory at once, and read it again at any time.
    /// - Parameter bytes: At least one byte, and less than 2 GiB. Keep empty values in memory.
    /// - Returns: The value's address, which is retained once.
    public func append(_ bytes: [UInt8]) -> ValueAddress {
        pace.earn(2 * bytes.count)
        return store(bytes)
    }

    private func store(_ bytes: [UInt8]) -> ValueAddress {
        guard bytes.count > Self.longestCopiedValue else {
            return store { $0.bytes.append(contentsOf: bytes) }
        }
        return record(buffer.append(whole: bytes, newFile: owner.directory.takeNumber))
    }

    /// The longest value that is copied into the write buffer. For a longer one the buffer keeps the caller's array,
    /// because copying it would block the event loop.
    private static var longestCopiedValue: Int { 8 << 20 }

    private func store(_ fill: (inout ByteWriter) -> Void) -> ValueAddress {
        record(
            buffer.append(chunkBytes: share.chunkBytes, newFile: owner.directory.takeNumber, fill))
    }

    /// Counts a newly appended value as live, and ends its value file if that is large enough. While a snapshot is
    /// being restored, it also writes a full buffer to disk.
    private func record(_ address: ValueAddress) -> ValueAddress {
        ledger.grow(address.file, by: Int(address.length))
        ledger.count(address, 1)
        let limit: Int = min(
            max(ledger.liveBytes / 32, options.fileBytes.lowerBound), options.fileBytes.upperBound)
        if buffer.activeBytes >= limit { buffer.seal() }
        if isRestoring, buffer.unwrittenBytes >= options.bufferBytes { writeNow() }
        return address
    }

    /// Makes all appended values durable, and blocks the calling thread meanwhile.
    func writeNow() {
        buffer.closeChunk()
        guard let chunks = buffer.beginWrite() else { return }
        do throws(FileError) { if failure == nil { try owner.directory.write(chunks) } } catch {
            failure = RaftError(error)
        }
        // Drop the buffered values even if the write has failed. The state will then be discarded, and the buffer must
        // not grow until then.
        buffer.endWrite(isDurable: true)
    }

    /// Whether the write buffer is full of unwritten values. Stop appending, except during a snapshot, until it is
    /// `false`.
    public var isBackedUp: Bool { buffer.unwrittenBytes >= share.bufferBytes }

    /// Adds a reference to a value, for example because a key was copied.
    public func retain(_ address: ValueAddress) { ledger.count(address, 1) }

    /// Drops a reference to a value. Release each address as often as it was retained.
    ///
    /// A snapshot that has already begun can still read the value and refer to it.
    public func release(_ address: ValueAddress) {
        ledger.count(address, -1)
        released.add(address)
        if !damaged.isEmpty { damaged.noteRelease(of: address) }
    }

    /// Reads an address that ``ManifestWriter`` has written, and retains it.
    /// - Throws: If the bytes are not the address of a value in this member's files.
    public func readAddress(from reader: inout ByteReader) throws(DecodingFailure) -> ValueAddress {
        let address: ValueAddress = try ValueAddress(from: &reader)
        guard address.length > 0, ledger.contains(address) else {
            throw DecodingFailure(
                "the address of a value", at: reader.position - ValueAddress.encodedBytes)
        }
        retain(address)
        return address
    }

    // MARK: Reading

    /// Reads a value in the background.
    /// - Parameters:
    ///   - address: The address of a value that is retained.
    ///   - completion: Called later on the state machine's thread, between calls of the state
    ///     machine, also while a command is paused. It gets `nil` if the value could not be read.
    public func load(_ address: ValueAddress, _ completion: @escaping ([UInt8]?) -> Void) {
        loads.add(ValueLoads.Load(address: address, completion: completion))
    }

    /// Reads a value in the background, as ``load(_:_:)`` does.
    /// - Parameters:
    ///   - address: The address of a value that is retained.
    ///   - owner: An object that leads you to the value if it is damaged: see ``ValueSearch/owners``.
    ///   - completion: Gets the value, or `nil` if it could neither be read nor repaired in time.
    public func load(
        _ address: ValueAddress, for owner: AnyObject, _ completion: @escaping ([UInt8]?) -> Void
    ) {
        loads.add(ValueLoads.Load(address: address, owner: owner, completion: completion))
    }

    /// The size of the values that are being loaded, in bytes.
    public var loadingBytes: Int { loads.byteCount }

    /// Reads a value at once. The event loop waits for the disk, so prefer ``load(_:_:)``.
    /// - Returns: The value, or `nil` if it could not be read: see ``hasFailed``.
    public func read(_ address: ValueAddress) -> [UInt8]? { read(address) { _ in false } }

    /// Reads a value at once, and corrects it if one of its bits has flipped.
    /// - Parameters:
    ///   - address: The address of a value that is retained.
    ///   - isValue: Verifies the correction: see ``ValueDescription/isValue``.
    /// - Returns: The value, or `nil` if it could not be read: see ``hasFailed``.
    public func read(_ address: ValueAddress, isValue: ([UInt8]) -> Bool) -> [UInt8]? {
        if !isRestoring { statistics.blockingLoads += 1 }
        guard failure == nil else { return nil }
        if let bytes = buffer.bytes(at: address) { return bytes }
        do throws(RaftError) { return try owner.directory.read(address) } catch {
            guard owner.directory.damage.isEnabled, !isRestoring else {
                failure = error
                return nil
            }
            let value: DamagedValue = damaged.add(address, error)
            if let guess = owner.directory.guess(address), isValue(guess) {
                owner.directory.damage.setPatch(guess, for: address)
                return guess
            }
            (failure, failedValue) = (error, value)
            return nil
        }
    }

    /// Reads a value at once if it is in the write buffer or the page cache.
    /// - Returns: The value, or `nil` if it is in neither or is damaged. Use ``load(_:_:)`` then.
    public func readIfCached(_ address: ValueAddress) -> [UInt8]? {
        guard failure == nil, damaged[address] == nil,
            let bytes = buffer.bytes(at: address) ?? owner.directory.readIfCached(address)
        else { return nil }
        statistics.loadTimes.add(.seconds(0))
        return bytes
    }

    /// Whether this is the only member of its group, and has a damaged value that it cannot repair.
    public var hasLostValues: Bool { isAlone && damaged.lostCount > 0 }

    /// Whether a value is damaged beyond repair on the only member of its group. Do not propose commands that need it.
    public func isLost(_ address: ValueAddress) -> Bool {
        isAlone && damaged[address]?.isLost == true
    }

    /// Reads a value at once, only to verify it. Damage does not set ``hasFailed``.
    public func isReadable(_ address: ValueAddress) -> Bool {
        buffer.bytes(at: address) != nil || (try? owner.directory.read(address)) != nil
    }

    /// Whether a value could not be read.
    ///
    /// The member then discards the outputs of the current entry, and rebuilds its state from an
    /// intact snapshot or from the leader. Finish the current command in any way, and do not answer
    /// reads.
    public var hasFailed: Bool { isFailed }

    /// Asks the member not to continue the paused command until a load or a write has finished.
    ///
    /// Call this method before ``StateMachine/begin(_:_:)`` or ``StateMachine/proceed(_:)`` returns
    /// `nil` because it waits for the disk.
    /// - Returns: `false` if there is nothing to wait for. The disk may be full, so do not pause.
    @discardableResult
    public func suspendApplying() -> Bool {
        loads.markUrgent(from: 0)
        isSuspended = !loads.isEmpty || damaged.waiterCount > 0 || isBackedUp && !isDiskFull
        if isBackedUp { buffer.closeChunk() }
        return isSuspended
    }

    // MARK: Compaction

    /// Whether the member is compacting value files, and wants you to move their live values.
    ///
    /// Visit all of your addresses, over any number of calls of
    /// ``TieredStateMachine/maintain(_:)``. Replace each one for which ``needsMove(_:)`` is `true`,
    /// and then call ``endCompaction()``.
    public var isCompacting: Bool { pace.isActive }

    /// Whether a value is in a file that is being compacted.
    public func needsMove(_ address: ValueAddress) -> Bool {
        pace.isActive && ledger.isBeingCompacted(address.file) && damaged[address]?.isLost != true
    }

    /// Whether compaction may start to move another value now. This bounds its rate and memory.
    public var mayMove: Bool {
        // Compaction may buffer twice as much as the state machine's own appends may, so that a flood of writes cannot
        // starve it.
        pace.hasCredit && buffer.unwrittenBytes + loads.byteCount < 2 * share.bufferBytes
    }

    /// Stores another copy of a value for compaction, and releases the old one.
    /// - Parameters:
    ///   - address: The old address. After a load, check that you still hold it.
    ///   - bytes: The value.
    /// - Returns: The new address, which is retained once.
    public func move(_ address: ValueAddress, _ bytes: [UInt8]) -> ValueAddress {
        pace.spend(bytes.count)
        statistics.compactedBytes += UInt64(bytes.count)
        ledger.count(address, -1)
        return store(bytes)
    }

    /// Tells the member that the compaction pass is over: all addresses have been visited and all moves have finished.
    public func endCompaction() {
        ledger.endCompaction()
        pace.end()
    }
}
