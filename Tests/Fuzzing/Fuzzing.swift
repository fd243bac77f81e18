// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform

/// The seeds of a test that tries random input: a moment's worth, and always the same.
///
/// `KVD_FUZZ_SECONDS` asks for as many as fit into that time, `KVD_FUZZ_SEED` says where they begin.
package struct FuzzingRounds: Sequence, IteratorProtocol {
    private let first = Process.environment["KVD_FUZZ_SEED"].flatMap { UInt64($0) } ?? 0
    private let end = Process.environment["KVD_FUZZ_SECONDS"].flatMap { Int($0) }.map {
        ContinuousClock.now + .seconds($0)
    }
    private let usual: UInt64
    private var done: UInt64 = 0

    package init(_ usual: UInt64) { self.usual = usual }

    package mutating func next() -> UInt64? {
        guard end.map({ .now < $0 }) ?? (done < usual) else {
            if end != nil { print("\(done) rounds from seed \(first)") }
            return nil
        }
        defer { done += 1 }
        return first + done
    }
}

extension [UInt8] {
    /// Changes, removes or doubles some bytes, or puts a token between them; at least one is left.
    package mutating func alter(
        with tokens: [[UInt8]], using random: inout some RandomNumberGenerator
    ) {
        let place = Int.random(in: 0..<count, using: &random)
        let end = Swift.min(count, place + Int.random(in: 1...20, using: &random))
        switch Int.random(in: 0..<5, using: &random) {
        case 0: self[place] = .random(in: 0...255, using: &random)
        case 1: self[place] ^= 1 << UInt8.random(in: 0..<8, using: &random)
        case 2: if end - place < count { removeSubrange(place..<end) }
        case 3: insert(contentsOf: self[place..<end], at: place)
        default: insert(contentsOf: tokens.randomElement(using: &random) ?? [], at: place)
        }
    }
}
