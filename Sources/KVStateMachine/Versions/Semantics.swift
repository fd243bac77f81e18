// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Which rules a command follows: the current ones, or those of an earlier machine version.
///
/// Machine version 9 corrects some replies and charges commands for the bytes that they handle. Charges are replicated
/// behaviour, because they decide where a script runs out of steps. So a command that is applied under an earlier version must
/// take exactly as many steps as it always did. Where a command pauses does not matter, only its total.
struct Semantics {
    /// True for a command that is applied under a machine version before 9.
    let isLegacy: Bool
    /// True from machine version 11 on, where commands have the options and replies of Redis 8.8.
    let isRedis8: Bool

    /// The rules of the newest machine version.
    static var current: Semantics { Semantics(isLegacy: false, isRedis8: true) }

    /// How many bytes are hashed, compared or copied in one step.
    static let bytesPerStep = 1024

    /// The steps that it takes to handle bytes, in addition to those for the element that holds them.
    func steps(forBytes count: Int) -> Int { isLegacy ? 0 : count / Self.bytesPerStep }

    /// Chooses the next elements to work on: fewer than `count` if they are long, but at least one.
    /// - Parameter steps: The budget for their bytes.
    /// - Returns: Their indexes, and what their bytes cost.
    func slice(
        _ count: Int, of places: Range<Int>, in elements: Elements, at end: ListEnd = .first,
        steps: Int
    ) -> (places: Range<Int>, byteSteps: Int) {
        var count = min(count, places.count)
        while true {
            let first = end == .first ? places.lowerBound : places.upperBound - count
            let slice = first..<first + count
            guard !isLegacy else { return (slice, 0) }
            let cost = self.steps(forBytes: elements.byteCount(of: slice))
            if cost <= steps || count <= 1 { return (slice, cost) }
            count /= 2
        }
    }
}

extension KVStore {
    /// The rules for commands in the log.
    @inline(__always)
    var semantics: Semantics {
        Semantics(
            isLegacy: version < Self.boundedWorkVersion, isRedis8: version >= Self.redis8Version)
    }

    /// The rules for a call. A read that bypasses the log is not replicated, so it always follows the current ones.
    func semantics(of call: CommandCall) -> Semantics {
        call.isLogged ? semantics : .current
    }

    /// Charges work that is done in one piece and that was free before machine version 9.
    func charge(elements: Int = 0, bytes: Int = 0) {
        guard !semantics.isLegacy else { return }
        lookups.pass(elements)
        lookups.pass(bytes: bytes)
    }
}

extension CommandCall {
    /// Makes the call follow the rules of a machine version instead of the newest ones.
    @inline(__always)
    mutating func follow(_ version: MachineVersion) {
        isRedis8 = version >= KVStore.redis8Version
        hasBoundaryFixes = version >= KVStore.boundedInputVersion
    }
}

extension Range<Int> {
    /// What is left without a slice at one end.
    func removing(_ slice: Range<Int>, at end: ListEnd) -> Range<Int> {
        end == .first ? slice.upperBound..<upperBound : lowerBound..<slice.lowerBound
    }
}
