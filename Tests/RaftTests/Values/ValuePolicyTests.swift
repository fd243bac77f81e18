// SPDX-License-Identifier: Apache-2.0

import RaftSimulation
import Testing

@testable import Raft

@Suite struct ValueLedgerTests {
    private var ledger = ValueLedger()

    /// Adds files with so many live bytes each, numbered from 1.
    private mutating func add(live: [UInt32], size: Int = 100) {
        for (file, length) in zip(UInt32(1)..., live) {
            ledger.grow(file, by: size)
            guard length > 0 else { continue }
            ledger.count(ValueAddress(file: file, offset: 0, length: length, checksum: 0), 1)
        }
    }

    private mutating func chosen(
        required: [UInt32] = [], isShort: Bool = false, budget: Int = .max, unfinished: UInt32 = 0
    ) -> [UInt32] {
        defer { ledger.endCompaction() }
        _ = ledger.chooseFiles(
            required: required, smallestFile: 100, isShortOfSpace: isShort, budget: budget
        ) { $0 == unfinished }
        return (1...100).filter(ledger.isBeingCompacted)
    }

    @Test mutating func `only suspect files are chosen until dead bytes exceed 25 percent`() {
        add(live: [80, 80, 80, 80, 80, 80])
        #expect(chosen() == [])
        #expect(chosen(required: [3]) == [3])
    }

    @Test mutating func `the emptiest finished files are chosen, and no more than needed`() {
        add(live: [90, 10, 100, 20, 80, 5])
        #expect(chosen(unfinished: 6) == [2, 4])
        #expect(chosen() == [2, 4, 6])
    }

    @Test mutating func `a disk that is short of space compacts files that are an eighth dead`() {
        add(live: [90, 80, 60])
        #expect(chosen(isShort: true) == [2, 3])
        ledger.grow(4, by: 100)
        #expect(chosen(isShort: true) == [], "deleting the empty file takes no space")
        #expect(chosen(isShort: true, unfinished: 4) == [2, 3])
    }

    @Test mutating func `compaction copies no more than its budget, emptiest files first`() {
        add(live: [30, 10, 20, 40])
        #expect(chosen(budget: 35) == [2, 3])
        #expect(chosen(required: [4], budget: 0) == [4])
    }

    @Test(arguments: [64, 65]) mutating func `many small files are merged`(count: Int) {
        add(live: Array(repeating: 10, count: count), size: 10)
        #expect(chosen().count == (count > 64 ? count : 0))
    }

    @Test mutating func `only finished files without a live value are let go`() {
        add(live: [0, 1, 0])
        let removed = ledger.removeEmptyFiles { $0 == 3 }
        #expect(removed == [1])
        #expect((ledger.fileBytes, ledger.emptyFileBytes) == (200, 100))
    }

    @Test mutating func `a large value with very many references does not overflow`() {
        add(live: [1 << 27, 1 << 27], size: 1 << 27)
        for _ in 0..<1000 {
            ledger.count(ValueAddress(file: 1, offset: 0, length: 1 << 27, checksum: 0), 1)
        }
        #expect(chosen() == [])
    }
}

@Suite struct MemoryBudgetTests {
    private let owners = (0..<3).map { _ in ValueJob.Owner(ValueDirectory(StorageDisk())) }

    /// The allowances once all state machines have reported.
    private func shares(of budget: MemoryBudget, _ states: [(fixed: Int, cold: Int)]) -> [Int] {
        let round = {
            zip(owners, states).map { owner, state in
                var statistics = ValueStatistics()
                (statistics.usage.fixedBytes, statistics.usage.coldBytes) = state
                return budget.report(statistics, of: owner)
            }
        }
        _ = round()
        return round()
    }

    @Test func `large states share evenly what fixed memory and small states leave`() {
        let budget = MemoryBudget(bytes: 1000)
        #expect(shares(of: budget, [(100, 5000), (0, 9000)]) == [450, 450])
        #expect(shares(of: budget, [(100, 5000), (0, 9000), (0, 80)]) == [400, 400, 300])
        #expect(budget.statistics.usage.coldBytes == 14_080)
    }

    @Test func `a state that ends gives its share back`() {
        let budget = MemoryBudget(bytes: 1000)
        #expect(shares(of: budget, [(0, 5000), (200, 5000)]) == [400, 400])
        budget.close(owners[1])
        #expect(shares(of: budget, [(0, 5000)]) == [1000])
    }

    @Test func `values keep a reserve, never exceed the cache size, and follow a new limit`() {
        let budget = MemoryBudget(bytes: 3200, cacheBytes: 500)
        #expect(shares(of: budget, [(9000, 5000)]) == [100])
        #expect(shares(of: budget, [(0, 5000)]) == [500])
        budget.bytes = 320
        #expect(shares(of: budget, [(0, 5000)]) == [320])
    }
}

@Suite struct CompactionPaceTests {
    /// The bytes that a compaction copies in ten seconds, after an idle hour.
    private func copied(appendingPerSecond appended: Int) -> Int {
        var pace = CompactionPace(bytesPerSecond: 100_000)
        var total = 0
        for tick in UInt64(0)..<1000 {
            pace.advance(to: MonotonicTime(nanoseconds: 3_600_000_000_000 + 10_000_000 * tick))
            pace.earn(appended / 100)
            while pace.hasCredit {
                pace.spend(700)
                total += 700
            }
        }
        return total
    }

    @Test func `compaction copies at its rate, and saves up for a quarter of a second at most`() {
        #expect((1_000_000...1_025_700).contains(copied(appendingPerSecond: 0)))
        #expect((1_500_000...1_525_700).contains(copied(appendingPerSecond: 50_000)))
    }
}

@Suite struct ValueSpaceTests {
    private func space(free: Int?) -> ValueSpace {
        var space = ValueSpace()
        space.reserve = ValueSpace.Reserve(snapshotBytes: 10, logBytes: 20, fileBytes: 30)
        space.measured(freeBytes: free)
        return space
    }

    @Test func `writes are refused first, and compaction stops only for the snapshot`() {
        let spaces = [60, 59, 10, 9].map(space)
        #expect(spaces.map(\.isBelowReserve) == [false, true, true, true])
        #expect(spaces.map(\.isExhausted) == [false, false, false, true])
    }

    @Test func `members share half of the spare space, and one file fits into the reserve`() {
        let spaces = [1060, 60, 25].map(space)
        #expect(spaces.map { $0.spareBytes(sharedBy: 2, isShort: false) } == [250, 0, 0])
        #expect(spaces.map(\.reservedBytes) == [30, 30, 15])
    }

    @Test func `a file system that does not tell its free space refuses nothing`() {
        let space = space(free: nil)
        #expect(!space.isBelowReserve && !space.isExhausted && space.reservedBytes == 30)
        #expect([false, true].map { space.spareBytes(sharedBy: 1, isShort: $0) } == [.max, 0])
    }

    @Test func `one member at a time uses the reserve`() {
        let budget = MemoryBudget(bytes: 1000)
        let owners = (0..<2).map { _ in ValueJob.Owner(ValueDirectory(StorageDisk())) }
        #expect(owners.map(budget.claimReserve) == [true, false])
        budget.releaseReserve(of: owners[1])
        #expect(!budget.claimReserve(for: owners[1]))
        budget.close(owners[0])
        #expect(budget.claimReserve(for: owners[1]))
    }
}
