// SPDX-License-Identifier: Apache-2.0

internal import Raft

enum HyperLogLogCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .longWrite(
            215, "pfadd", -2, [.denyoom, .fast, .expands], .string, since: "2.8.9",
            "Add elements to a HyperLogLog", syntax: "key [element ...]",
            complexity: "O(N) where N is the number of elements.", from: .hyperLogLogs
        ) { keyspace, call throws(KVError) in
            let key = call.key()
            let position = keyspace.find(key)
            let log = try position.map { at throws(KVError) in try HyperLogLog(of: at.entry) }
            return SeenElements(key.bytes.bytes, log, KeptArguments(call))
        }.pausingBetweenArguments.inCategory(.hyperLogLog).keyFlags("RW insert"),
        .read(
            216, "pfcount", -2, [], .string, since: "2.8.9",
            "Estimate the number of distinct elements in HyperLogLogs", syntax: "key [key ...]",
            keys: .together, from: .hyperLogLogs
        ) { keyspace, call throws(KVError) in
            var merged = MergedLogs(call.keys(), keyspace.semantics(of: call))
            return .inParts(in: keyspace) { keyspace, steps in
                do throws(KVError) {
                    guard try merged.proceed(&steps, in: keyspace) else { return nil }
                    return .reply(.integer(merged.log.estimate))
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
            return StoredLogs(call.next().bytes, MergedLogs(all.keys(), keyspace.semantics))
        }
        .inCategory(.hyperLogLog)
        .using(.at(1, "RW access insert"), .from(2, .read))
        .notifying("pfadd")
        .loading(.strings),
    ]
}

extension Keyspace {
    fileprivate mutating func store(
        _ log: HyperLogLog, _ key: Key, at position: KeyTable.Position?
    ) {
        unsafe log.bytes.withUnsafeBytes { unsafe store(key, at: position, ByteView($0)) }
    }
}

/// The union of the HyperLogLogs of several keys, computed in slices.
private struct MergedLogs {
    private let keys: [[UInt8]]
    private let semantics: Semantics
    private var taken = 0
    /// The keys that have been merged. A repeated key adds nothing, so it is skipped.
    private var merged: Set<[UInt8]> = []
    private(set) var log = HyperLogLog()

    /// The steps that are charged for merging one HyperLogLog.
    private static let stepsEach = 1024

    init(_ keys: [Key], _ semantics: Semantics) {
        self.keys = keys.map(\.bytes.bytes)
        self.semantics = semantics
    }

    func isReady(for steps: Int, in keyspace: borrowing Keyspace) -> Bool {
        keyspace.prepareSlice(forStrings: keys[taken...], steps: steps) { key, _ in
            merged.contains(key) ? 1 : Self.stepsEach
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
            steps -= isNew || semantics.lacks(.boundedWork) ? Self.stepsEach : 1
            if let entry, isNew { log.merge(try HyperLogLog(of: entry)) }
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
            keyspace.store(merged.log, key, at: keyspace.find(key))
        }
        keyspace.news.hint.isUnconditional = true
        return .ok
    }
}

/// `PFADD`
private struct SeenElements: LongWork {
    private let key: [UInt8]
    private var log: HyperLogLog
    private var isChanged: Bool
    private var elements: KeptArguments

    init(_ key: [UInt8], _ log: HyperLogLog?, _ elements: KeptArguments) {
        self.key = key
        self.elements = elements
        self.log = log ?? HyperLogLog()
        isChanged = log == nil
    }

    mutating func proceed(_ steps: inout Int, on keyspace: inout Keyspace) -> KVReply? {
        elements.take { call in
            while steps > 0, !call.isEmpty {
                let element = call.next()
                steps -= 1 + element.count / CommandCall.bytesPerStep
                isChanged = log.add(element) || isChanged
            }
        }
        guard elements.isEmpty else { return nil }
        // Charge for decoding all registers, and for possibly encoding them again.
        steps -= 192
        guard isChanged else { return .integer(0) }
        unsafe key.withUnsafeBytes {
            let key = unsafe Key(ByteView($0))
            keyspace.store(log, key, at: keyspace.find(key))
        }
        return .integer(1)
    }
}
