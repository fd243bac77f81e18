// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform

/// The files in `Seeds`: one pattern per line, with the escapes `\n`, `\r` and `\x{hexadecimal bytes}`.
///
/// An indented line continues the previous one, and a line that starts with "# " is a comment.
enum FuzzSeeds {
    static func patterns(of target: any FuzzTarget) throws -> [[UInt8]] {
        let folder = #filePath.dropLast("Input/FuzzSeeds.swift".count)
        let text = try TextFile.bytes(at: "\(folder)Seeds/\(target.name).txt", limit: 1 << 20)
        return text.replacing("\n    ".bytes, with: []).split(separator: 10)
            .filter { !$0.starts(with: "# ".utf8) }.map(unescape) + target.derivedSeeds
    }

    private static func unescape(_ line: ArraySlice<UInt8>) -> [UInt8] {
        let parts = line.replacing(#"\n"#.bytes, with: [10]).replacing(#"\r"#.bytes, with: [13])
            .split(separator: #"\x{"#.bytes, omittingEmptySubsequences: false)
        var bytes = Array(parts[0])
        for part in parts.dropFirst() {
            let inside = part.prefix { $0 != UInt8(ascii: "}") }
            let digits = String(decoding: inside, as: UTF8.self).compactMap(\.hexDigitValue)
            for index in stride(from: 0, to: digits.count, by: 2) {
                bytes.append(UInt8(digits[index] * 16 + digits[index + 1]))
            }
            bytes += part.dropFirst(inside.count + 1)
        }
        return bytes
    }
}
