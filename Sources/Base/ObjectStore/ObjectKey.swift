// SPDX-License-Identifier: Apache-2.0

/// The rules for keys. Names that start with a dot are reserved for the stores themselves.
enum ObjectKey {
    private static let slash: UInt8 = UInt8(ascii: "/")

    static func isValid(_ key: String) -> Bool {
        let bytes: [UInt8] = Array(key.utf8)
        return bytes.count <= 1024 && bytes.allSatisfy { $0 >= 0x20 && $0 != 0x7f }
            && bytes.split(separator: slash, omittingEmptySubsequences: false).allSatisfy {
                (1...255).contains($0.count) && $0.first != UInt8(ascii: ".")
            }
    }

    static func check(_ key: String) throws(ObjectStoreError) {
        guard isValid(key) else {
            throw .configuration(
                "invalid object key or prefix '\(key.sanitized)': expected names of 1 to 255 bytes, "
                    + "separated by '/', without control characters or a leading dot")
        }
    }

    static func check(prefix: String) throws(ObjectStoreError) {
        if !prefix.isEmpty { try check(prefix.hasSuffix("/") ? String(prefix.dropLast()) : prefix) }
    }

    static func precedes(_ first: String, _ second: String) -> Bool {
        first.utf8.lexicographicallyPrecedes(second.utf8)
    }

    /// The directories above a key, outermost first: `a/` and `a/b/` for `a/b/c`.
    static func parents(of key: String) -> [String] {
        let bytes: [UInt8] = Array(key.utf8)
        return bytes.indices.filter { bytes[$0] == slash }.map {
            String(decoding: bytes[...$0], as: UTF8.self)
        }
    }
}
