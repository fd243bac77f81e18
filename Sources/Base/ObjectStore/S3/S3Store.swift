// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftHTTPClient

/// Stores objects under a prefix of an S3 bucket.
final class S3Store: ObjectStore {
    /// The most keys that S3 lists or deletes in one request.
    static let batchSize: Int = 1000

    let client: S3Client
    /// False after the server has rejected the form of a batch delete.
    private var deletesInBatches: Bool = true

    init(_ client: S3Client) { self.client = client }

    var url: String { client.location.url }

    func prepareForWriting() throws(ObjectStoreError) {
        // The probe stays in the bucket. Deleting it would disturb the check of another writer.
        let key: String = ".write-probe"
        for isMultipart in [false, true] {
            if try accepts(key, isMultipart: isMultipart),
                try accepts(key, isMultipart: isMultipart)
            {
                throw .configuration(
                    "\(client.location.endpoint) ignores If-None-Match on \(isMultipart ? "multipart uploads" : "PUT"), "
                        + "so two writers could overwrite each other; use a server with conditional writes"
                )
            }
        }
    }

    func beginUpload(_ key: String) throws(ObjectStoreError) -> any ObjectUpload {
        try ObjectKey.check(key)
        return S3Upload(key, client: client)
    }

    func get(_ key: String, range: Range<Int>) throws(ObjectStoreError) -> [UInt8] {
        precondition(range.lowerBound >= 0, "negative offset \(range.lowerBound)")
        try ObjectKey.check(key)
        let first: Int = range.lowerBound
        var request: S3Request = S3Request(
            method: "GET", key: key,
            headers: ["range": "bytes=\(first)-\(max(first, range.upperBound - 1))"])
        request.bodyLimit = max(request.bodyLimit, range.count)
        let reply: S3Reply = try client.send(request)
        if reply.status == 416 { return [] }
        if let error = reply.error { throw error }
        let body: [UInt8] = reply.response.body
        // A server may ignore the range and send the whole object.
        if reply.status == 200 { return Array(body.dropFirst(first).prefix(range.count)) }
        let expected: String = "bytes \(first)-\(first &+ body.count &- 1)/"
        guard reply.response.headers["content-range"]?.hasPrefix(expected) == true else {
            throw client.invalidResponse("the range of '\(key)' is not the requested one")
        }
        return Array(body.prefix(range.count))
    }

    func delete(_ keys: [String]) throws(ObjectStoreError) {
        for key in keys { try ObjectKey.check(key) }
        for start in stride(from: 0, to: keys.count, by: Self.batchSize) {
            let batch: ArraySlice<String> = keys[start...].prefix(Self.batchSize)
            if deletesInBatches, batch.count > 1 {
                deletesInBatches = try deleteBatch(batch)
                if deletesInBatches { continue }
            }
            for key in batch {
                let reply: S3Reply = try client.send(S3Request(method: "DELETE", key: key))
                if let error = reply.error, reply.code != "NoSuchKey" { throw error }
            }
        }
    }

    /// Writes one byte, and returns false if the server refuses because the object exists.
    private func accepts(_ key: String, isMultipart: Bool) throws(ObjectStoreError) -> Bool {
        let upload: S3Upload = S3Upload(key, client: client, firstPartSize: isMultipart ? 1 : 2)
        let usedMD5: Bool = client.checksum.usesMD5
        do {
            try upload.write([0])
            try upload.finish()
            return true
        } catch {
            if client.checksum.usesMD5 != usedMD5 {
                return try accepts(key, isMultipart: isMultipart)
            }
            guard case .exists = error else { throw error }
            return false
        }
    }

    /// Returns false if the server has no batch delete.
    private func deleteBatch(_ keys: ArraySlice<String>) throws(ObjectStoreError) -> Bool {
        let objects: String = keys.map {
            "<Object><Key>\(XMLNode.escape(client.location.prefix + $0))</Key></Object>"
        }.joined()
        let body: [UInt8] = Array("<Delete><Quiet>true</Quiet>\(objects)</Delete>".utf8)
        let reply: S3Reply = try client.send(
            S3Request(
                method: "POST", query: ["delete": ""], headers: ["content-type": "application/xml"],
                body: body, checksum: .body,
                result: "DeleteResult"))
        guard let error = reply.error else { return true }
        let unsupported: [String] = [
            "MissingContentMD5", "InvalidRequest", "InvalidArgument", "InvalidDigest",
        ]
        guard unsupported.contains(reply.code) || [405, 501].contains(reply.status) else {
            throw error
        }
        return false
    }
}
