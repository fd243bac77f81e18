// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform
import Testing

@Suite struct `A secret in a file` {
    private static func utf16(_ text: String, isBigEndian: Bool = false) -> [UInt8] {
        text.utf16.flatMap { unit in
            let bytes = [UInt8(unit & 0xFF), UInt8(unit >> 8)]
            return isBigEndian ? [bytes[1], bytes[0]] : bytes
        }
    }

    @Test(arguments: ["pässword", "pässword\n", "pässword\r\n\r\n"])
    func `has one spelling if only line breaks follow it`(contents: String) {
        let file = SecretFile(contents: Array(contents.utf8))
        #expect(file.spellings == [Array("pässword".utf8)])
        #expect(file.irregularities.isEmpty)
    }

    @Test(arguments: [
        (Array("\u{FEFF}pässword".utf8), "a byte-order mark"),
        (Array("pässword ".utf8), "leading or trailing white space"),
        (Array("\n\tpässword\u{200B}".utf8), "leading or trailing white space"),
        (Array("\"pässword\"".utf8), "surrounding quotes"),
        (utf16("\u{FEFF}pässword\r\n"), "UTF-16 encoding"),
        (utf16("\u{FEFF}pässword", isBigEndian: true), "UTF-16 encoding"),
        (utf16("pässword"), "UTF-16 encoding"),
    ]) func `keeps its literal spelling beside the cleaned one`(contents: [UInt8], cause: String) {
        let file = SecretFile(contents: contents)
        #expect(file.spellings == [contents, Array("pässword".utf8)])
        #expect(file.irregularities == [cause])
    }

    @Test(arguments: [[0x20, 0xC3, 0x28, 0x20], [0x01, 0x41, 0x20], [0x20]] as [[UInt8]])
    func `is left alone if it is not text, or only white space`(contents: [UInt8]) {
        #expect(SecretFile(contents: contents).spellings == [contents])
    }
}
