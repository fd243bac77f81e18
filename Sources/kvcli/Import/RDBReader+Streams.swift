// SPDX-License-Identifier: Apache-2.0

extension RDBReader {
    /// Pending entries are all that is kept in memory, at some tens of bytes each.
    private static let mostPending = 10_000_000

    mutating func readStream(hasCounters: Bool, hasActiveTimes: Bool) throws {
        let start = input.position
        // Nothing else creates a stream without using up an id.
        try emit("XGROUP CREATE", ["-".word, "0".word, "MKSTREAM".word])
        try emit("XGROUP DESTROY", ["-".word])
        // An entry that was deleted may still be pending, but can't be claimed: it gets a stand-in until it is.
        var wanted = (pending.removeValue(forKey: start) ?? [])[...]
        var standIns: [UInt128] = []
        var (length, first, last) = (0, UInt128.max, UInt128.zero)
        func addStandIns(before id: UInt128?, _ reader: Self) throws {
            while let next = wanted.first, next <= id ?? .max {
                wanted.removeFirst()
                if next == id { continue }
                standIns.append(next)
                try reader.emit("XADD", [next.entryID, [], []])
            }
        }
        for _ in 0..<(try input.count()) {
            var name = RDBInput(try string())
            guard var node = try packed(.listpack) else { continue }
            try Self.readEntries(&node, from: try name.fixedID()) { id, fields in
                guard id > last else { throw Damage("\(key.quoted) has entries out of order") }
                (length, first, last) = (length + 1, min(first, id), id)
                try addStandIns(before: id, self)
                try emit("XADD", [id.entryID] + fields)
            }
        }
        try addStandIns(before: nil, self)
        _ = try input.number()
        var state = [try input.id().entryID, "ENTRIESADDED".word, length.word]
        if hasCounters {
            _ = try input.id()
            state += ["MAXDELETEDID".word, try input.id().entryID]
            state[2] = try input.count().word
        }
        var ids: Set<UInt128> = []
        for _ in 0..<(try input.count()) {
            ids.formUnion(try readGroup(hasCounters, hasActiveTimes))
        }
        if !ids.isEmpty { pending[start] = ids.sorted() }
        // Trimming leaves no trace in the stream's counters, as deleting does.
        for id in standIns where id > first { try emit("XDEL", [id.entryID]) }
        if !standIns.isEmpty { try emit("XTRIM", ["MAXLEN".word, length.word]) }
        try emit("XSETID", state)
    }

    private static func readEntries(
        _ node: inout PackedElements, from base: UInt128,
        _ take: (UInt128, [[UInt8]]) throws -> Void
    ) throws {
        let (counts, fieldCounts) = (0...Int(UInt32.max), 1...500_000)
        let count = try node.integer(in: counts) + node.integer(in: counts)
        let usual = try (0..<node.integer(in: fieldCounts)).map { _ in try node.element() }
        _ = try node.element()
        for _ in 0..<count {
            let flags = try node.integer()
            let (isDeleted, hasUsualFields) = (flags & 1 != 0, flags & 2 != 0)
            let halves = try [base >> 64, base].map {
                ($0 &+ UInt128(truncatingIfNeeded: try node.integer())) & UInt128(UInt64.max)
            }
            let fields =
                hasUsualFields
                ? try usual.flatMap { [$0, try node.element()] }
                : try (0..<2 * node.integer(in: fieldCounts)).map { _ in try node.element() }
            _ = try node.element()
            if !isDeleted { try take(halves[0] << 64 | halves[1], fields) }
        }
        guard try node.next() == nil else { throw PackedElements.damage }
    }

    /// - Returns: The ids of its pending entries.
    private mutating func readGroup(_ hasCounters: Bool, _ hasActiveTimes: Bool) throws -> [UInt128]
    {
        let (group, last) = (try string(), try input.id())
        let read = hasCounters ? Int(truncatingIfNeeded: try input.number()) : -1
        try emit("XGROUP CREATE", [group, last.entryID, "ENTRIESREAD".word, read.word])
        var deliveries: [UInt128: (time: Int, count: Int)] = [:]
        for _ in 0..<(try input.count()) {
            let id = try input.fixedID()
            deliveries[id] = (try input.integer(8), try input.count())
            pendingCount += 1
            guard pendingCount <= Self.mostPending else {
                throw Damage("its streams have more than \(Self.mostPending) pending entries")
            }
        }
        var ids: [UInt128] = []
        for _ in 0..<(try input.count()) {
            let consumer = try string()
            try input.pass(hasActiveTimes ? 16 : 8)
            try emit("XGROUP CREATECONSUMER", [group, consumer])
            for _ in 0..<(try input.count()) {
                let id = try input.fixedID()
                guard let (time, count) = deliveries.removeValue(forKey: id) else {
                    throw Damage("a consumer of \(key.quoted) has an entry that is not pending")
                }
                let options = ["TIME", "\(time)", "RETRYCOUNT", "\(count)", "FORCE", "JUSTID"]
                try emit("XCLAIM", [group, consumer, "0".word, id.entryID] + options.map(\.word))
                ids.append(id)
            }
        }
        return ids
    }
}

extension RDBInput {
    fileprivate mutating func id() throws -> UInt128 {
        try UInt128(number()) << 64 | UInt128(number())
    }

    fileprivate mutating func fixedID() throws -> UInt128 {
        try UInt128(bigEndian(8)) << 64 | UInt128(bigEndian(8))
    }
}

extension UInt128 {
    fileprivate var entryID: [UInt8] {
        "\(UInt64(self >> 64))-\(UInt64(truncatingIfNeeded: self))".word
    }
}
