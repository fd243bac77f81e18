// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import SwiftRaftJSON

/// Turns what `SCAN` answers, as it comes, into what `GET /v1/kv` does: some keys, and where to go on.
struct KeyListing {
    /// What has not been sent yet.
    var text = Array("{\"keys\":[".utf8)
    private var word: [UInt8] = []
    private var cursor: String?
    /// How many keys are to come, once that is known.
    private var keysLeft: Int?

    /// Takes a part of the reply, but for the bytes of values.
    /// - Returns: Whether it was the last.
    mutating func take(_ part: ReplyReader.Part) -> Bool {
        switch part {
        case .list(let count): if cursor != nil { keysLeft = count }
        case .value: word = []
        case .valueEnd:
            guard let left = keysLeft else {
                cursor = String(decoding: word, as: UTF8.self)
                break
            }
            JSON.object(Self.members(of: word)).append(to: &text)
            if left > 1 { text.append(UInt8(ascii: ",")) }
            keysLeft = left - 1
        case .status, .error, .integer, .null, .bytes: break
        }
        guard keysLeft == 0 else { return false }
        text += "],\"next\":\(JSON.string(cursor == "0" ? nil : cursor).text())}\n".utf8
        return true
    }

    /// Takes bytes of the value that has begun last.
    mutating func take(_ bytes: UnsafeRawBufferPointer) { unsafe word.append(contentsOf: bytes) }

    /// What is told of a key.
    static func members(of key: [UInt8]) -> [(name: String, value: JSON)] {
        [
            ("key", .string(String(decoding: key, as: UTF8.self))),
            ("path", .string(WebRoute.keyPrefix + encoded(key))),
        ]
    }

    /// Percent-encoded, as keys are bytes and not always text.
    private static func encoded(_ key: [UInt8]) -> String {
        var text: [UInt8] = []
        text.reserveCapacity(key.count)
        for byte in key {
            switch byte {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "."),
                UInt8(ascii: "_"), UInt8(ascii: "~"):
                text.append(byte)
            default:
                text.append(UInt8(ascii: "%"))
                text.append(digit(byte >> 4))
                text.append(digit(byte & 15))
            }
        }
        return String(decoding: text, as: UTF8.self)
    }

    private static func digit(_ value: UInt8) -> UInt8 {
        value < 10 ? UInt8(ascii: "0") + value : UInt8(ascii: "A") + value - 10
    }
}
