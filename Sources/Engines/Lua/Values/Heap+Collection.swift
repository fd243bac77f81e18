// SPDX-License-Identifier: Apache-2.0

// The collector: mark what the roots reach, free the rest.
extension Heap {
    /// Notes that a value is in use.
    @inline(__always)
    mutating func reach(_ value: Value) {
        switch value.kind {
        case .number, .nil, .boolean, .null, .native: break
        case .string: _ = texts.reach(value.index)
        case .table: if tables.reach(value.index) { reached.append(value) }
        case .closure: if closures.reach(value.index) { reached.append(value) }
        case .coroutine: if coroutines.reach(value.index) { reached.append(value) }
        case .cell: if cells.reach(value.index) { reached.append(value) }
        }
    }

    /// Frees what cannot be reached from the values that were given to `reach`.
    /// - Throws: If more than the limit is still in use.
    mutating func collect() throws(Fault) {
        while reached.count > 0 { lookInto(reached.removeLast()) }
        reached.shrink(to: spareCapacity)
        // A sweep visits vacant slots too.
        budget.surchargeUnchecked(
            (texts.count + tables.count + closures.count + coroutines.count + cells.count) / 2)
        var freed = 0
        let arena: Arena = arena
        texts.sweep { text in
            freed += text.count + Self.textOverhead
            arena.free(text)
        }
        tables.sweep { table in
            freed += table.bytes + MemoryLayout<Table>.stride
            table.free()
        }
        closures.sweep { closure in
            freed += Self.bytes(ofCells: closure.count)
            unsafe arena.free(closure.cells)
        }
        coroutines.sweep { coroutine in
            freed += coroutine.bytes
            Self.free(coroutine)
        }
        cells.sweep { _ in freed += Self.cellBytes }
        release(freed)
        rebuildChains(chains.count)
        let garbage: Int = budget.revision >= .largeScripts ? limit / 4 : limit
        threshold = min(max(2 * bytes, Self.firstThreshold), limit + garbage)
        if bytes > limit { throw .outOfMemory }
    }

    static var cellBytes: Int { 16 }
    static func bytes(ofCells count: Int) -> Int { 48 + count * 8 }

    private mutating func lookInto(_ value: Value) {
        switch value.kind {
        case .table:
            let table = tables[value.index]
            budget.surchargeUnchecked(table.slots / 4)
            reach(table.metatable)
            table.visit { key, value in
                reach(key)
                reach(value)
            }
        case .closure:
            let closure = closures[value.index]
            budget.surchargeUnchecked(closure.count / 4)
            for index in 0..<closure.count { unsafe reach(closure.cells[index]) }
        case .coroutine:
            let coroutine = coroutines[value.index]
            budget.surchargeUnchecked(coroutine.valueCount / 4)
            for index in 0..<coroutine.valueCount { unsafe reach(coroutine.values[index]) }
        case .cell: reach(cells[value.index])
        case .number, .nil, .boolean, .null, .native, .string: break
        }
    }
}
