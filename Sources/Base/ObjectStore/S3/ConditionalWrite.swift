// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftHTTPClient
internal import SwiftRaftPlatform

/// Creates one object with `If-None-Match`.
///
/// If a response is lost, the retry finds that the object exists. A random ID in the object's
/// metadata then shows whether this write created it, even if another writer had the same bytes.
struct ConditionalWrite {
    private static let header: String = "x-amz-meta-writeid"

    let client: S3Client
    let key: String
    private let id: String = SystemRandom.hexadecimal(byteCount: 16)

    /// The headers for the request that sets the object's metadata.
    var metadata: [String: String] {
        client.encryption.headers.merging([
            Self.header: id, "content-type": "application/octet-stream",
        ]) { $1 }
    }

    func put(_ bytes: [UInt8]) throws(ObjectStoreError) {
        try commit(
            S3Request(method: "PUT", key: key, headers: metadata, body: bytes, checksum: .body))
    }

    /// Sends the request that makes the object visible.
    func commit(_ request: S3Request) throws(ObjectStoreError) {
        var conditional: S3Request = request
        conditional.headers["if-none-match"] = "*"
        let reply: S3Reply = try client.send(conditional)
        guard let error = reply.error else {
            guard request.result != nil || reply.response.headers["etag"] != nil else {
                throw client.invalidResponse("a write was acknowledged without an ETag")
            }
            return
        }
        guard reply.wasRetried, error == .exists(key: key) || reply.code == "NoSuchUpload" else {
            throw error
        }
        let head: S3Reply = try client.send(S3Request(method: "HEAD", key: key))
        if let failure = head.error { throw head.status == 404 ? error : failure }
        guard head.response.headers[Self.header] == id else { throw .exists(key: key) }
    }
}
