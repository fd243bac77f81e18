// SPDX-License-Identifier: Apache-2.0

/// Owns the completions of the loads that have been requested and have not finished.
struct ValueLoads {
    struct Load {
        let address: ValueAddress
        /// See ``ValueSearch/owners``.
        var owner: AnyObject?
        /// False if the load fails at once when the value is damaged.
        var awaitsRepair: Bool = true
        let completion: ([UInt8]?) -> Void
        /// When its job was handed out.
        var start: MonotonicTime = .zero
        /// True if applying waits for it.
        var isUrgent: Bool = false
    }

    /// The loads by number, starting at ``firstNumber``. A finished load leaves nil until all earlier ones have
    /// finished.
    private var loads: [Load?] = []
    private var firstNumber: UInt64 = 0
    private var finishedPrefix: Int = 0
    /// The loads from this number on are in no job yet.
    private var firstUnsent: UInt64 = 0
    /// The size of the values that are being loaded.
    private(set) var byteCount: Int = 0

    var nextNumber: UInt64 { firstNumber + UInt64(loads.count) }

    var isEmpty: Bool { finishedPrefix == loads.count }

    var hasUnsent: Bool { firstUnsent < nextNumber }

    /// Whether the loads with these numbers have finished. Earlier loads are ignored, because they may be for
    /// clients.
    func hasFinished(_ numbers: Range<UInt64>) -> Bool {
        numbers.reversed().allSatisfy { $0 < firstNumber || loads[Int($0 - firstNumber)] == nil }
    }

    mutating func add(_ load: Load) {
        loads.append(load)
        byteCount += Int(load.address.length)
    }

    /// Records that applying waits for the loads from a number on.
    mutating func markUrgent(from start: UInt64) {
        for number in min(max(start, firstUnsent), nextNumber)..<nextNumber {
            loads[Int(number - firstNumber)]?.isUrgent = true
        }
    }

    /// Returns the loads that have been added since the last call.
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
