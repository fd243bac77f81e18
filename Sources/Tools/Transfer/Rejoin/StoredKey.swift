// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftAdmin

struct StoredKey: Hashable, Comparable, CustomStringConvertible {
    let database: UInt8
    let name: [UInt8]

    static func < (a: StoredKey, b: StoredKey) -> Bool {
        a.database == b.database
            ? a.name.lexicographicallyPrecedes(b.name) : a.database < b.database
    }

    var description: String { "db=\(database) key=\(name.escaped)" }
}

struct StoredValue {
    /// The reply of `DUMP`; nil if the value is too large for that.
    let payload: [UInt8]?
    let deadline: Int64?
    /// How many milliseconds the deadline may be off, because it was converted from another clock.
    var uncertainty: Int64 = 0

    /// Values that are too large to compare count as different.
    static func areEqual(_ a: StoredValue?, _ b: StoredValue?) -> Bool {
        guard let a, let b else { return a == nil && b == nil }
        guard a.payload != nil, a.payload == b.payload else { return false }
        guard let one = a.deadline, let other = b.deadline else { return a.deadline == b.deadline }
        return abs(one - other) <= a.uncertainty + b.uncertainty
    }
}

extension [UInt8] {
    /// In quotes and in printable ASCII, as kvcli's prompt and redis-cli read it.
    var escaped: String {
        var result: [UInt8] = []
        for byte in self {
            if 32..<127 ~= byte, byte != UInt8(ascii: "\""), byte != UInt8(ascii: "\\") {
                result.append(byte)
            } else {
                result += ((byte < 16 ? "\\x0" : "\\x") + String(byte, radix: 16)).utf8
            }
        }
        return "\"\(result.text)\""
    }
}
