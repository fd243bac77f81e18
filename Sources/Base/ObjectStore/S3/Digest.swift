// SPDX-License-Identifier: Apache-2.0

internal import CSwiftRaftChecksum
internal import SwiftRaftSupport

/// A SHA-256 hash or HMAC, computed by `CSwiftRaftChecksum`.
struct Digest {
    private static let isAccelerated: Bool = cchecksum_has_sha256()

    private(set) var bytes: [UInt8] = [UInt8](repeating: 0, count: 32)

    init(of message: [UInt8]) {
        var state: cchecksum_sha256 = cchecksum_sha256_begin(Self.isAccelerated)
        unsafe cchecksum_sha256_add(&state, message, message.count)
        unsafe cchecksum_sha256_end(&state, &bytes)
    }

    init(of message: String, key: [UInt8]) {
        var state: cchecksum_hmac = unsafe cchecksum_hmac_key(key, key.count, Self.isAccelerated)
        let text: [UInt8] = Array(message.utf8)
        let code: cchecksum_code = unsafe cchecksum_hmac_code(
            &state, text, text.count, text, 0, text, 0)
        bytes = unsafe withUnsafeBytes(of: code) { unsafe Array($0) }
    }

    var hexadecimal: String { bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined() }

    var base64: String { Base64.encode(bytes) }
}
