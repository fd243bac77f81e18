// SPDX-License-Identifier: Apache-2.0

/// A condition on the current value of a string: `IFEQ value`, `IFNE value`, `IFDEQ digest` or `IFDNE digest`.
struct ValueCondition {
    enum Kind { case equal, different, equalDigest, differentDigest }

    let kind: Kind
    let operand: ByteView

    /// Whether the condition holds if the key does not exist.
    var holdsForMissingKey: Bool { kind == .different || kind == .differentDigest }

    /// - Throws: If the operand should be a digest and has another length.
    func holds(for value: ByteView, in keyspace: borrowing Keyspace) throws(KVError) -> Bool {
        switch kind {
        case .equal, .different: return (value == operand) == (kind == .equal)
        case .equalDigest, .differentDigest:
            guard operand.count == 16 else {
                throw KVError("ERR must be exactly 16 hexadecimal characters")
            }
            return (keyspace.hexDigest(of: value) == Array(operand.text.lowercased().utf8))
                == (kind == .equalDigest)
        }
    }
}

extension CommandCall {
    /// Takes the next argument if it is the keyword of a condition.
    mutating func takeConditionKind() -> ValueCondition.Kind? {
        if take("IFEQ") { return .equal }
        if take("IFNE") { return .different }
        if take("IFDEQ") { return .equalDigest }
        if take("IFDNE") { return .differentDigest }
        return nil
    }
}

extension Keyspace {
    /// The reply of `DIGEST` for a value: 16 hexadecimal digits.
    func hexDigest(of value: ByteView) -> [UInt8] {
        lookups.pass(bytes: value.count)
        let hash: UInt64 = XXH3.hash(value)
        return (0..<16).map { (place: UInt64) -> UInt8 in
            let digit: UInt8 = UInt8(hash >> (60 - 4 * place) & 15)
            return digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "a") + digit - 10
        }
    }
}
