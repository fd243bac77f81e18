// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftHTTPClient

/// A multipart upload that buffers one part. An object smaller than a part takes a single PUT.
final class S3Upload: ObjectUpload {
    static let maximumParts: Int = 10_000

    private let target: ConditionalWrite
    private let firstPartSize: Int
    private var buffer: [UInt8] = []
    /// The server's ID of the upload, from the first part until the upload ends.
    private var uploadID: String?
    /// The XML elements that name each uploaded part: its ETag and its checksum.
    private var tags: [String] = []
    private var isOpen: Bool = true

    init(_ key: String, client: S3Client, firstPartSize: Int = 8 << 20) {
        target = ConditionalWrite(client: client, key: key)
        self.firstPartSize = firstPartSize
    }

    /// The size doubles every 1,000 parts, so that 10,000 parts hold more than 5 TiB.
    static func partSize(index: Int, first: Int) -> Int { first << (index / 1000) }

    func write(_ bytes: [UInt8]) throws(ObjectStoreError) {
        guard isOpen else { throw .uploadEnded(target.key) }
        var rest: ArraySlice<UInt8> = bytes[...]
        while !rest.isEmpty {
            let size: Int = Self.partSize(index: tags.count, first: firstPartSize)
            let piece: ArraySlice<UInt8> = rest.prefix(size - buffer.count)
            buffer += piece
            rest = rest.dropFirst(piece.count)
            guard buffer.count == size else { return }
            do { try sendPart() } catch {
                abort()
                throw error
            }
        }
    }

    func finish() throws(ObjectStoreError) {
        guard isOpen else { throw .uploadEnded(target.key) }
        defer { abort() }
        guard let id = uploadID else { return try target.put(buffer) }
        if !buffer.isEmpty { try sendPart() }
        let parts: String = zip(1..., tags).map {
            "<Part><PartNumber>\($0)</PartNumber>\($1)</Part>"
        }.joined()
        try target.commit(
            S3Request(
                method: "POST", key: target.key, query: ["uploadId": id],
                headers: ["content-type": "application/xml"],
                body: Array("<CompleteMultipartUpload>\(parts)</CompleteMultipartUpload>".utf8),
                result: "CompleteMultipartUploadResult"))
        uploadID = nil
    }

    func abort() {
        isOpen = false
        buffer = []
        guard let id = uploadID.take() else { return }
        // The retry covers a connection that the server closed after an error. If it fails too, the
        // cleanup of abandoned uploads removes the parts.
        var client: S3Client = target.client
        (client.attempts, client.retryPeriod) = (min(client.attempts, 2), nil)
        _ = try? client.send(S3Request(method: "DELETE", key: target.key, query: ["uploadId": id]))
    }

    private func sendPart() throws(ObjectStoreError) {
        guard tags.count < Self.maximumParts else {
            throw .configuration(
                "the object '\(target.key)' exceeds the S3 limit of \(Self.maximumParts) parts")
        }
        let client: S3Client = target.client
        if uploadID == nil {
            let start: S3Request = S3Request(
                method: "POST", key: target.key, query: ["uploads": ""], headers: target.metadata,
                checksum: .parts,
                result: "InitiateMultipartUploadResult")
            uploadID = try client.require(start).document["UploadId"].flatMap {
                $0.isEmpty ? nil : $0
            }
        }
        guard let uploadID else { throw client.invalidResponse("an upload has no ID") }
        let reply: S3Reply = try client.require(
            S3Request(
                method: "PUT", key: target.key,
                query: ["partNumber": String(tags.count + 1), "uploadId": uploadID], body: buffer,
                checksum: .body))
        guard let tag = reply.response.headers["etag"] else {
            throw client.invalidResponse("a part has no ETag")
        }
        let checksum: String =
            reply.sentChecksum.map { "<ChecksumSHA256>\($0)</ChecksumSHA256>" } ?? ""
        tags.append("<ETag>\(XMLNode.escape(tag))</ETag>\(checksum)")
        buffer.removeAll(keepingCapacity: true)
    }
}
