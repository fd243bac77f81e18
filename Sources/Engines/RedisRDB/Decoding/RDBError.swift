// SPDX-License-Identifier: Apache-2.0

/// Why a file or payload cannot be decoded. A decoder that has thrown must not be used again.
package struct RDBError: Error, Equatable {
    package enum Kind: Sendable {
        case versionOrChecksum
        case damaged
        /// The data may be valid, but the decoder cannot find its end.
        case unsupported
    }

    package let kind: Kind
    /// A clause, such as "a length is malformed".
    package let reason: String

    package init(_ reason: String, kind: Kind = .damaged) {
        self.kind = kind
        self.reason = reason
    }
}

/// Bounds on what a decoder allocates. Larger data is skipped and reported as ``RDBElement/unsupported(_:)``.
package struct RDBLimits: Sendable {
    /// The length of a key or of one element.
    package let stringBytes: Int
    /// The length of a listpack, ziplist, zipmap or intset after decompression.
    package let packedBytes: Int
    /// The number of fields of one stream entry.
    package let entryFields: Int
    /// If false, a JSON document is reported like the value of any other module.
    package let allowsDocuments: Bool
    /// The size of a Bloom filter. If it is 0, a filter is reported like the value of any other module.
    package var filterBytes: Int

    package init(
        stringBytes: Int, packedBytes: Int, entryFields: Int, allowsDocuments: Bool = true,
        filterBytes: Int = 0
    ) {
        self.filterBytes = filterBytes
        self.allowsDocuments = allowsDocuments
        self.stringBytes = stringBytes
        self.packedBytes = packedBytes
        self.entryFields = entryFields
    }

    static func describe(bytes: Int) -> String {
        bytes > 0 && bytes.isMultiple(of: 1 << 20) ? "\(bytes >> 20) MiB" : "\(bytes) bytes"
    }
}

extension [UInt8] {
    /// The bytes for a message: short, in quotes, and without control characters.
    var quoted: String {
        let shown: [UInt8] = prefix(32).map { 32..<127 ~= $0 ? $0 : 63 }
        return "\"\(String(decoding: shown, as: UTF8.self))\(count > 32 ? "..." : "")\""
    }

    init(decimal number: Int64) {
        self.init(String(number).utf8)
    }
}
