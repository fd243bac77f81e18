// SPDX-License-Identifier: Apache-2.0

import Raft

/// A parser and the code behind it, as a function of bytes. See docs/internals/fuzzing.md.
protocol FuzzTarget: Sendable {
    /// The name on the command line, and of the file in `Seeds`.
    var name: String { get }

    /// Seeds that follow from the sources, such as one for each kind of message.
    var derivedSeeds: [[UInt8]] { get }

    /// Returns a line of input from the target's grammar, if it has one.
    func line(seed: UInt64) -> [UInt8]?

    /// - Returns: Whether the parser accepted the input.
    /// - Throws: If the code violated a property. Refusing the input is no violation.
    func run(_ input: [UInt8]) throws -> Bool
}

extension FuzzTarget {
    var derivedSeeds: [[UInt8]] { [] }

    func line(seed: UInt64) -> [UInt8]? { nil }
}

let fuzzTargets: [any FuzzTarget] = [
    LuaTarget(), CommandTarget(), CBORTarget(), RDBTarget(), HTTPTarget(), PeerTarget(),
    ClientTarget(), DocumentTarget(), SearchTarget(),
]

/// A violated property.
struct FuzzFinding: Error, CustomStringConvertible {
    let description: String

    static func unless(_ holds: Bool, _ violation: @autoclosure () -> String) throws {
        if !holds { throw FuzzFinding(description: violation()) }
    }
}

extension [UInt8] {
    /// The first word, which selects one of a target's entry points, and the bytes after its space.
    var entryPoint: (name: String, input: [UInt8]) {
        let word = prefix(16).prefix { $0 != 32 }
        return (String(decoding: word, as: UTF8.self), Array(dropFirst(word.count + 1)))
    }

    /// The bytes in up to four pieces, as a socket could deliver them. Equal bytes are cut alike.
    var inPieces: [[UInt8]] {
        var random = SplitMix64(seed: UInt64(CRC32C.checksum(self, in: 0..<count)))
        let cuts = (0..<3).map { _ in Int.random(in: 0...count, using: &random) }.sorted()
        return zip([0] + cuts, cuts + [count]).filter { $0 < $1 }.map { Array(self[$0..<$1]) }
    }
}
