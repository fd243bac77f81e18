// SPDX-License-Identifier: Apache-2.0

/// Why an operation failed. The text has no secrets, and is safe to log.
package enum ObjectStoreError: Error, Hashable, Sendable, CustomStringConvertible {
    case exists(key: String)
    /// The object is missing. A missing bucket or root directory is a `configuration` error.
    case notFound(key: String)
    /// The same call may succeed later. A write may have taken effect.
    case temporary(String)
    /// The call keeps failing until its arguments, the settings or the store change.
    case configuration(String)

    package var description: String {
        switch self {
        case .exists(let key): "the object '\(key.sanitized)' already exists"
        case .notFound(let key): "the object '\(key.sanitized)' does not exist"
        case .temporary(let message), .configuration(let message): message
        }
    }

    /// True if a write has failed for lack of space.
    package var isFull: Bool { description.contains(Self.fullAdvice) }

    static var fullAdvice: String { "the store is full; add space or shorten the retention" }

    static func uploadEnded(_ key: String) -> ObjectStoreError {
        .configuration("the upload of '\(key.sanitized)' has ended; start a new upload")
    }
}

extension String {
    /// The start of an untrusted text, with `?` for every byte that is not printable ASCII.
    var sanitized: String {
        let bytes: [UInt8] = utf8.prefix(300).map { (0x20..<0x7f).contains($0) ? $0 : 0x3f }
        return String(decoding: bytes, as: UTF8.self) + (utf8.count > bytes.count ? "..." : "")
    }
}
