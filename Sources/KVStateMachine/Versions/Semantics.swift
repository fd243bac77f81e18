// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The rules that a command follows: those of the machine version under which it is applied.
///
/// Charges are replicated behavior, because they decide where a script runs out of steps. So a command that is applied under an
/// earlier version must take exactly as many steps as it always did. Where a command pauses does not matter, only its total.
struct Semantics {
    fileprivate let version: UInt32

    /// The rules of the newest machine version.
    @inline(__always)
    static var current: Semantics { Semantics(version: .max) }

    @inline(__always)
    func has(_ feature: StoreFeature) -> Bool { version >= feature.versionNumber }

    @inline(__always)
    func lacks(_ feature: StoreFeature) -> Bool { !has(feature) }

    /// How many bytes are hashed, compared or copied in one step.
    static let bytesPerStep = 1024

    /// The steps that it takes to handle bytes, in addition to those for the element that holds them.
    func steps(forBytes count: Int) -> Int { has(.boundedWork) ? count / Self.bytesPerStep : 0 }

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
            guard has(.boundedWork) else { return (slice, 0) }
            let cost = self.steps(forBytes: elements.byteCount(of: slice))
            if cost <= steps || count <= 1 { return (slice, cost) }
            count /= 2
        }
    }
}

extension Semantics {
    @inline(__always)
    init(_ version: MachineVersion) { self.init(version: version.rawValue) }
}

extension CommandCall {
    /// Makes the call follow the rules of a machine version instead of the newest ones.
    @inline(__always)
    mutating func follow(_ version: MachineVersion) { semantics = Semantics(version) }
}

extension Range<Int> {
    /// The range that remains after removing `slice` from one end.
    func removing(_ slice: Range<Int>, at end: ListEnd) -> Range<Int> {
        end == .first ? slice.upperBound..<upperBound : lowerBound..<slice.lowerBound
    }
}
