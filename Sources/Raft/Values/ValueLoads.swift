// SPDX-License-Identifier: Apache-2.0

/// Owns the completion handlers of the loads (background reads of values) that have not finished.
struct ValueLoads {
    struct Load {
        let address: ValueAddress
        /// An object of the state machine, with which it can find the value in its state if the value turns out to be
        /// damaged. See ``ValueSearch/owners``.
        var owner: AnyObject?
        /// False if the read fails at once when the value is damaged, instead of waiting for a repair.
        var awaitsRepair: Bool = true
        let completion: ([UInt8]?) -> Void
        /// When the read was handed out in a disk job, to measure its latency.
        var start: MonotonicTime = .zero
        /// True if applying a log entry waits for this read.
        var isUrgent: Bool = false
    }

    /// The background reads by number, starting at ``firstNumber``. A finished read leaves nil until all earlier ones
    /// have finished.
    private var loads: [Load?] = []
    private var firstNumber: UInt64 = 0
    private var finishedPrefix: Int = 0
    /// The sequence number of the first background read that has not been put into a disk job yet.
    private var firstUnsent: UInt64 = 0
    /// The size of the values that are being loaded.
    private(set) var byteCount: Int = 0

    var nextNumber: UInt64 { firstNumber + UInt64(loads.count) }

    var isEmpty: Bool { finishedPrefix == loads.count }

    var hasUnsent: Bool { firstUnsent < nextNumber }

    /// Whether the background reads with these sequence numbers, which one log entry waits for, have finished. Earlier
    /// reads are ignored, because they may only serve clients' reads.
    func hasFinished(_ numbers: Range<UInt64>) -> Bool {
        numbers.reversed().allSatisfy { $0 < firstNumber || loads[Int($0 - firstNumber)] == nil }
    }

    mutating func add(_ load: Load) {
        loads.append(load)
        byteCount += Int(load.address.length)
    }

    /// Marks the reads from number `start` on as urgent, because applying an entry waits for them. Reads that are
    /// already in a disk job are not changed.
    mutating func markUrgent(from start: UInt64) {
        for number in min(max(start, firstUnsent), nextNumber)..<nextNumber {
            loads[Int(number - firstNumber)]?.isUrgent = true
        }
    }

    /// Returns the background reads that have been requested since the last call, for a disk job.
    mutating func takeUnsent(at now: MonotonicTime) -> [ValueJob.Load] {
        defer { firstUnsent = nextNumber }
        return (firstUnsent..<nextNumber).compactMap { number in
            let index: Int = Int(number - firstNumber)
            loads[index]?.start = now
            return loads[index].map { (number, $0.address, $0.isUrgent) }
        }
    }

    mutating func finish(_ number: UInt64) -> Load? {
        guard number >= firstNumber, number < nextNumber,
            let load = loads[Int(number - firstNumber)].take()
        else { return nil }
        byteCount -= Int(load.address.length)
        while finishedPrefix < loads.count, loads[finishedPrefix] == nil { finishedPrefix += 1 }
        if finishedPrefix > loads.count / 2 {
            loads.removeFirst(finishedPrefix)
            firstNumber += UInt64(finishedPrefix)
            finishedPrefix = 0
        }
        return load
    }

    mutating func finishAll() -> [Load] {
        defer { firstUnsent = nextNumber }
        return (firstNumber..<nextNumber).compactMap { finish($0) }
    }
}
