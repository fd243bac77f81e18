// SPDX-License-Identifier: Apache-2.0

enum HyperLogLogCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .longWrite(
            215, "pfadd", -2, [.denyoom, .fast, .expands], .string, since: "2.8.9",
            "Add elements to a HyperLogLog", syntax: "key [element ...]",
            complexity: "O(N) where N is the number of elements.", from: .hyperLogLogs
        ) { keyspace, call throws(KVError) in
            try SeenElements(&call, in: &keyspace)
        }.pausingBetweenArguments.inCategory(.hyperLogLog).keyFlags("RW insert"),
        .read(
            216, "pfcount", -2, [], .string, since: "2.8.9",
            "Estimate the number of distinct elements in HyperLogLogs", syntax: "key [key ...]",
            keys: .together, from: .hyperLogLogs
        ) { keyspace, call throws(KVError) in
            guard call.has(2) else { return .reply(.integer(try count(&call, in: keyspace))) }
            var merged = MergedLogs(
                call.keys(), stepsEach: countSteps, keyspace.semantics(of: call))
            return .inParts(in: keyspace) { keyspace, steps in
                do throws(KVError) {
                    guard try merged.proceed(&steps, in: keyspace) else { return nil }
                    return .reply(.integer(merged.registers.histogram.estimate))
                } catch {
                    return .reply(.error(error))
                }
            } isReady: {
                merged.isReady(for: $1, in: $0)
            }
        }.inCategory(.hyperLogLog).keyFlags("RW access").loading(.strings),
        .longWrite(
            217, "pfmerge", -2, [.denyoom, .expands], .string, since: "2.8.9",
            "Merge HyperLogLogs into one", syntax: "destination [source ...]", keys: .together,
            complexity: "O(N) where N is the number of keys.", from: .hyperLogLogs
        ) { keyspace, call in
            var all = call
            return StoredLogs(
                call.next().bytes, MergedLogs(all.keys(), stepsEach: 16, keyspace.semantics))
        }
        .inCategory(.hyperLogLog)
        .using(.at(1, "RW access insert"), .from(2, .read))
        .notifying("pfadd")
        .loading(.strings),
    ]

    /// The steps of `PFCOUNT` for each HyperLogLog.
    private static var countSteps: Int { 256 }

    /// `PFCOUNT` of one key, which needs no merging.
    private static func count(_ call: inout CommandCall, in keyspace: borrowing Keyspace)
        throws(KVError) -> Int64
    {
        let key: Key = call.key()
        guard let entry = keyspace.entry(of: key) else {
            keyspace.lookups.pass(keyspace.semantics.has(.boundedWork) ? 1 : MergedLogs.legacySteps)
            return 0
        }
        guard call.isLogged else { return try keyspace.lookups.estimates.estimate(of: entry, key) }
        keyspace.lookups.pass(
            keyspace.semantics.has(.revisedSteps) ? countSteps : MergedLogs.legacySteps)
        return try HyperLogLog(of: entry).estimate()
    }
}

/// The union of the HyperLogLogs of several keys, computed in slices.
private struct MergedLogs {
    private let keys: [[UInt8]]
    private let semantics: Semantics
    private var taken = 0
    /// The keys that have been merged. A repeated key adds nothing, so it is skipped.
    private var merged: Set<[UInt8]> = []
    private(set) var registers: HyperLogLogRegisters = HyperLogLogRegisters()
    /// The steps that are charged for merging one HyperLogLog.
    private let stepsEach: Int

    /// The same without ``StoreFeature/revisedSteps``.
    static var legacySteps: Int { 1024 }

    /// - Parameter stepsEach: Higher for a read, because scripts are charged less for the steps of reads.
    init(_ keys: [Key], stepsEach: Int, _ semantics: Semantics) {
        self.stepsEach = semantics.has(.revisedSteps) ? stepsEach : Self.legacySteps
        self.keys = keys.map(\.bytes.bytes)
        self.semantics = semantics
    }

    func isReady(for steps: Int, in keyspace: borrowing Keyspace) -> Bool {
        keyspace.prepareSlice(forStrings: keys[taken...], steps: steps) { key, _ in
            merged.contains(key) ? 1 : stepsEach
        }
    }

    /// - Returns: Whether all keys have been merged.
    mutating func proceed(_ steps: inout Int, in keyspace: borrowing Keyspace) throws(KVError)
        -> Bool
    {
        while taken < keys.count {
            guard steps > 0 else { return false }
            let entry = unsafe keys[taken].withUnsafeBytes {
                keyspace.entry(of: unsafe Key(ByteView($0)))
            }
            let isNew = entry != nil && merged.insert(keys[taken]).inserted
            steps -= isNew || semantics.lacks(.boundedWork) ? stepsEach : 1
            if let entry, isNew { try registers.merge(HyperLogLog(of: entry)) }
            taken += 1
        }
        return true
    }
}

/// `PFMERGE`
private struct StoredLogs: LongWork {
    private let target: [UInt8]
    private var merged: MergedLogs

    init(_ target: [UInt8], _ merged: MergedLogs) {
        self.target = target
        self.merged = merged
    }

    func isReady(for steps: Int, in keyspace: borrowing Keyspace) -> Bool {
        merged.isReady(for: steps, in: keyspace)
    }

    mutating func proceed(_ steps: inout Int, on keyspace: inout Keyspace) -> KVReply? {
        do throws(KVError) {
            guard try merged.proceed(&steps, in: keyspace) else { return nil }
        } catch {
            return .error(error)
        }
        unsafe target.withUnsafeBytes {
            let key = unsafe Key(ByteView($0))
            merged.registers.encoded.withView { keyspace.store(key, at: keyspace.find(key), $0) }
        }
        keyspace.news.hint.isUnconditional = true
        return .ok
    }
}

/// `PFADD`. It adds the elements in batches, and changes the key after the last one.
private struct SeenElements: LongWork {
    private let key: [UInt8]
    private var change: HyperLogLog.Change?
    /// The elements after the first batch.
    private var rest: KeptArguments
    /// The steps of the first batch, until a slice is charged for them.
    private var owedSteps: Int
    /// The steps for reading and writing the value.
    private let valueSteps: Int

    /// Each batch rewrites the value, so even a short slice takes a few elements.
    private static var batchSteps: ClosedRange<Int> { 64...256 }

    /// Adds the first batch, which also checks the value.
    init(_ call: inout CommandCall, in keyspace: inout Keyspace) throws(KVError) {
        let key: Key = call.key()
        let log: HyperLogLog? = try keyspace.find(key).map { at throws(KVError) in
            try HyperLogLog(of: at.entry)
        }
        var steps: Int = Self.batchSteps.upperBound
        let batch: [HyperLogLog.Observation] = Self.takeBatch(from: &call, &steps)
        (self.key, rest) = (key.bytes.bytes, KeptArguments(call))
        let scannedBytes: Int = log.map { $0.isDense ? 0 : $0.code.count } ?? 0
        owedSteps = Self.batchSteps.upperBound - steps
        valueSteps = keyspace.semantics.has(.revisedSteps) ? 4 + scannedBytes / 256 : 192
        if let log {
            change = try log.change(adding: batch, allowsGroup: rest.isEmpty)
        } else {
            change = .value(HyperLogLog.empty)
            try add(batch, in: keyspace)
        }
    }

    private static func takeBatch(from call: inout CommandCall, _ steps: inout Int)
        -> [HyperLogLog.Observation]
    {
        var batch: [HyperLogLog.Observation] = []
        var used: Int = 0
        let limit: Int = min(max(steps, batchSteps.lowerBound), batchSteps.upperBound)
        while used < limit, !call.isEmpty {
            let element: ByteView = call.next()
            used += 1 + element.count / CommandCall.bytesPerStep
            batch.append(HyperLogLog.Observation(element))
        }
        steps -= used
        return batch
    }

    private mutating func add(_ batch: [HyperLogLog.Observation], in keyspace: borrowing Keyspace)
        throws(KVError)
    {
        let result: Result<HyperLogLog.Change?, KVError>
        func change(in bytes: ByteView) -> Result<HyperLogLog.Change?, KVError> {
            Result { () throws(KVError) in
                try HyperLogLog(encoded: bytes).change(adding: batch, allowsGroup: false)
            }
        }
        if case .value(let value) = self.change {
            result = value.withView(change)
        } else {
            guard let entry = key.withView({ keyspace.peek(Key($0)) }) else {
                preconditionFailure("a HyperLogLog has disappeared during PFADD")
            }
            result = change(in: entry.value)
        }
        self.change = try result.get() ?? self.change
    }

    mutating func proceed(_ steps: inout Int, on keyspace: inout Keyspace) -> KVReply? {
        // A script begins with a slice of 0 steps, for which it is not charged.
        guard steps > 0 || owedSteps == 0 else { return nil }
        steps -= exchange(&owedSteps, with: 0)
        while !rest.isEmpty {
            guard steps > 0 else { return nil }
            let batch: [HyperLogLog.Observation] = rest.take { Self.takeBatch(from: &$0, &steps) }
            do throws(KVError) { try add(batch, in: keyspace) } catch { return .error(error) }
        }
        steps -= valueSteps
        guard let change else { return .integer(0) }
        key.withView { Self.store(change, Key($0), in: &keyspace) }
        return .integer(1)
    }

    private static func store(_ change: HyperLogLog.Change, _ key: Key, in keyspace: inout Keyspace)
    {
        let position: KeyTable.Position? = keyspace.find(key)
        switch change {
        case .value(let value): value.withView { keyspace.store(key, at: position, $0) }
        case .group(let group, let offset):
            guard let position else {
                preconditionFailure("a HyperLogLog has disappeared during PFADD")
            }
            unsafe withUnsafeBytes(of: group.littleEndian) {
                keyspace.overwriteValue(
                    of: key, at: position, from: offset, with: unsafe ByteView($0)[0..<3])
            }
        }
    }
}
