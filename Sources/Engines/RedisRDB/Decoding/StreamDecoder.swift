// SPDX-License-Identifier: Apache-2.0

/// Decodes a stream: its entries, its counters, its consumer groups and its idempotent producers.
struct StreamDecoder {
    /// The part of the stream that comes next. A count says how many items of a list are still in the input.
    private enum Part {
        case start
        case nodes(Int)
        case groups
        case pending(Int)
        case consumers
        case owned(Int)
        case released(Int)
        case producers
        case producerEntries(Int)
        case end
    }

    private let type: RDBType
    private var part: Part = .start
    private var node: StreamNode?
    private var groupsLeft: Int = 0
    private var consumersLeft: Int = 0
    private var producersLeft: Int = 0
    private var lastEntry: RDBStreamID = .zero
    private var entryCount: Int = 0
    /// True if entries over a limit were skipped, so that `entryCount` is too low.
    private var hasSkippedEntries: Bool = false

    init(_ type: RDBType) {
        self.type = type
    }

    /// Returns nil after the last element.
    mutating func next(from input: inout RDBInput) throws(RDBError) -> RDBElement? {
        if let element = try node?.next() { return try counted(element) }
        node = nil
        switch part {
        case .start: part = .nodes(try input.count())
        case .nodes(0): return .stream(try readState(from: &input))
        case .nodes(let left):
            part = .nodes(left - 1)
            try readNode(from: &input)
        case .groups:
            if groupsLeft > 0 { return .stream(try readGroup(from: &input)) }
            guard isAtLeast(.streamListpacks4) else { return nil }
            let (seconds, maxSize): (UInt64, UInt64) = (try input.number(), try input.number())
            (part, producersLeft) = (.producers, try input.count())
            return .stream(.idempotency(seconds: seconds, maxSize: maxSize))
        case .pending(0): (part, consumersLeft) = (.consumers, try input.count())
        case .pending(let left):
            part = .pending(left - 1)
            let (id, time): (RDBStreamID, Int64) = (try input.fixedID(), try input.integer(8))
            return .stream(.pending(id, deliveryTime: time, deliveryCount: try input.number()))
        case .consumers:
            if consumersLeft > 0 { return .stream(try readConsumer(from: &input)) }
            part = .released(isAtLeast(.streamListpacks5) ? try input.count() : 0)
        case .owned(0): part = .consumers
        case .owned(let left):
            part = .owned(left - 1)
            return .stream(.owned(try input.fixedID()))
        case .released(0): part = .groups
        case .released(let left):
            part = .released(left - 1)
            return .stream(.released(try input.fixedID()))
        case .producers: return .stream(try readProducer(from: &input))
        case .producerEntries(0): part = .producers
        case .producerEntries(let left):
            part = .producerEntries(left - 1)
            return .stream(.producerEntry(try input.string(), try input.id()))
        case .end: return nil
        }
        return .progress
    }

    private func isAtLeast(_ version: RDBType) -> Bool {
        type.rawValue >= version.rawValue
    }

    private mutating func counted(_ element: RDBElement) throws(RDBError) -> RDBElement {
        if case .unsupported = element { hasSkippedEntries = true }
        guard case .stream(.entry(let id, _)) = element else { return element }
        guard id > lastEntry else { throw RDBError("the entries of a stream are out of order") }
        lastEntry = id
        entryCount += 1
        return element
    }

    private mutating func readNode(from input: inout RDBInput) throws(RDBError) {
        guard let name = try input.string(atMost: 64), name.count == 16 else {
            throw RDBError("the ID of a stream node is malformed")
        }
        guard let elements = try input.packed(.listpack) else { return hasSkippedEntries = true }
        var base: RDBInput = RDBInput(name, limits: input.limits)
        node = try StreamNode(
            elements, base: try base.fixedID(), maximumFields: input.limits.entryFields)
    }

    private mutating func readState(from input: inout RDBInput) throws(RDBError) -> RDBStreamElement
    {
        let (length, lastID): (Int, RDBStreamID) = (try input.count(), try input.id())
        guard length == entryCount || hasSkippedEntries, lastID >= lastEntry else {
            throw RDBError("the length or last ID of a stream does not match its entries")
        }
        var (maxDeletedID, entriesAdded): (RDBStreamID, UInt64) = (.zero, UInt64(length))
        if isAtLeast(.streamListpacks2) {
            _ = try input.id()  // The first ID, which follows from the entries.
            (maxDeletedID, entriesAdded) = (try input.id(), try input.number())
        }
        (part, groupsLeft) = (.groups, try input.count())
        return .state(
            length: length, lastID: lastID, maxDeletedID: maxDeletedID, entriesAdded: entriesAdded)
    }

    private mutating func readGroup(from input: inout RDBInput) throws(RDBError) -> RDBStreamElement
    {
        groupsLeft -= 1
        let (name, lastID): ([UInt8], RDBStreamID) = (try input.string(), try input.id())
        let read: Int64 = isAtLeast(.streamListpacks2) ? Int64(bitPattern: try input.number()) : -1
        part = .pending(try input.count())
        return .group(name, lastID: lastID, entriesRead: read < 0 ? nil : read)
    }

    private mutating func readConsumer(from input: inout RDBInput) throws(RDBError)
        -> RDBStreamElement
    {
        consumersLeft -= 1
        let (name, seen): ([UInt8], Int64) = (try input.string(), try input.integer(8))
        let active: Int64 = isAtLeast(.streamListpacks3) ? try input.integer(8) : seen
        part = .owned(try input.count())
        return .consumer(name, seenTime: seen, activeTime: active)
    }

    private mutating func readProducer(from input: inout RDBInput) throws(RDBError)
        -> RDBStreamElement
    {
        guard producersLeft > 0 else {
            part = .end
            return .idempotencyCounters(added: try input.number(), duplicates: try input.number())
        }
        producersLeft -= 1
        let name: [UInt8] = try input.string()
        part = .producerEntries(try input.count())
        return .producer(name)
    }
}

extension RDBInput {
    fileprivate mutating func id() throws(RDBError) -> RDBStreamID {
        RDBStreamID(milliseconds: try number(), sequence: try number())
    }

    fileprivate mutating func fixedID() throws(RDBError) -> RDBStreamID {
        RDBStreamID(milliseconds: try bigEndian(8), sequence: try bigEndian(8))
    }
}
