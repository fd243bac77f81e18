// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftSupport

/// Chooses the checksum of a store's uploads. S3 requires one for batch deletes, and under Object Lock.
///
/// It is SHA-256, which the signature needs anyway, until the server refuses that. Then it is `Content-MD5`.
final class UploadChecksum {
    enum Use {
        /// The request's body has a checksum.
        case body
        /// The request begins a multipart upload, and names the algorithm of its parts.
        case parts
    }

    static let sha256Header: String = "x-amz-checksum-sha256"

    private(set) var usesMD5: Bool = false

    func headers(for request: S3Request, payload: Digest) -> [String: String] {
        switch request.checksum {
        case nil: [:]
        case .parts: usesMD5 ? [:] : ["x-amz-checksum-algorithm": "SHA256"]
        case .body where usesMD5: ["content-md5": Base64.encode(MD5.hash(request.body))]
        case .body: ["x-amz-sdk-checksum-algorithm": "SHA256", Self.sha256Header: payload.base64]
        }
    }

    /// - Returns: True if the reply refuses SHA-256, so that the request is worth repeating with MD5.
    func fallBack(after reply: S3Reply) -> Bool {
        guard !usesMD5, [400, 501].contains(reply.status),
            case .configuration? = reply.error
        else { return false }
        let text: String = [
            reply.code, reply.document["Message"] ?? "", reply.document["Details"] ?? "",
        ].joined(separator: " ").lowercased()
        usesMD5 = ["notimplemented", "checksum", "md5"].contains { text.contains($0) }
        return usesMD5
    }
}
