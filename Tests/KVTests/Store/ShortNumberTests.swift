// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import KVStateMachine

@Suite struct `The short ways to read a few bytes` {
    private func view<Result>(_ bytes: [UInt8], _ body: (ByteView) -> Result) -> Result {
        bytes.withUnsafeBytes { body(ByteView($0)) }
    }

    @Test func `a score has the bits that the standard library reads`() {
        var random = SplitMix64(seed: 1)
        let characters = Array("00123456789012345678901234567899..-".utf8)
        let drawn = (0..<50_000).map { _ in
            (0...random.next(below: 18)).map { _ in characters[Int(random.next(below: 35))] }
        }
        let chosen = [
            "", "-", ".", "-.", "-0", "-0.0", "1.", ".5", "-.5", "1..", "999999999999999",
        ]
        for bytes in drawn + chosen.map({ Array($0.utf8) }) {
            let text = String(decoding: bytes, as: UTF8.self)
            #expect(view(bytes) { $0.double?.bitPattern } == Double(text)?.bitPattern, "\(text)")
        }
    }

    @Test(arguments: 0...12) func `a word is filled up with zeros`(count: Int) {
        let bytes = (0..<count).map { UInt8(0xF1 + $0) }
        for offset in 0...count + 8 {
            let word = bytes.dropFirst(offset).prefix(8).reversed().reduce(UInt64(0)) {
                $0 << 8 | UInt64($1)
            }
            #expect(view(bytes) { $0.paddedWord(at: offset) } == word)
        }
    }
}
