// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftHTTPClient
internal import SwiftRaftPlatform

extension S3Store {
    func list(prefix: String, startAfter: String?, limit: Int, delimited: Bool)
        throws(ObjectStoreError) -> [ObjectEntry]
    {
        try ObjectKey.check(prefix: prefix)
        let start: String = startAfter ?? ""
        var query: [String: String] = [
            "list-type": "2", "encoding-type": "url", "prefix": client.location.prefix + prefix,
        ]
        if delimited { query["delimiter"] = "/" }
        // MinIO refuses a start outside the prefix. Such a start is before or after all keys.
        if !start.isEmpty, start.utf8.starts(with: prefix.utf8) {
            query["start-after"] = client.location.prefix + start
        } else if ObjectKey.precedes(prefix, start) {
            return []
        }
        var entries: [ObjectEntry] = []
        var tokens: Set<String> = []
        while entries.count < limit {
            query["max-keys"] = String(min(limit - entries.count, Self.batchSize))
            let page: XMLNode = try client.require(
                S3Request(method: "GET", query: query, result: "ListBucketResult")
            ).document
            for entry in try parse(page)
            where ObjectKey.precedes(start, entry.key) && entry != entries.last {
                guard ObjectKey.precedes(entries.last?.key ?? "", entry.key) else {
                    throw client.invalidResponse("the listing is not sorted")
                }
                entries.append(entry)
            }
            // A page can be short or empty although more keys follow.
            if page["IsTruncated"] == "false" { break }
            guard let token = page["NextContinuationToken"], tokens.insert(token).inserted else {
                throw client.invalidResponse("a truncated listing has no new continuation token")
            }
            query["continuation-token"] = token
        }
        return Array(entries.prefix(max(0, limit)))
    }

    func removeAbandonedUploads(olderThanSeconds age: Int) throws(ObjectStoreError) -> Int {
        let seconds: Int64 = max(0, SystemClock.wallMilliseconds() / 1000 - Int64(max(0, age)))
        // Times in this format sort as text. The first 19 characters end with the seconds.
        let cutoff: Substring = Timestamp(milliseconds: seconds * 1000).description.prefix(19)
        var count: Int = 0
        for upload in try uploads(prefix: client.location.prefix) {
            guard let key = upload["Key"].flatMap(client.location.relativeKey),
                let id = upload["UploadId"], !id.isEmpty,
                let start = upload["Initiated"], start.prefix(19) <= cutoff
            else { continue }
            let reply: S3Reply = try client.send(
                S3Request(method: "DELETE", key: key, query: ["uploadId": id]))
            if let error = reply.error, reply.code != "NoSuchUpload" { throw error }
            count += 1
        }
        return count
    }

    /// Lists unfinished uploads. The result can include some outside the prefix.
    private func uploads(prefix: String) throws(ObjectStoreError) -> [XMLNode] {
        var query: [String: String] = ["uploads": "", "prefix": prefix]
        var queries: Set<[String: String]> = []
        var found: [XMLNode] = []
        while queries.insert(query).inserted {
            let reply: S3Reply = try client.require(
                S3Request(method: "GET", query: query, result: "ListMultipartUploadsResult"))
            // MinIO treats a prefix as a whole key.
            if !prefix.isEmpty, reply.response.headers["server"]?.hasPrefix("MinIO") == true {
                return try uploads(prefix: "")
            }
            found += reply.document.all("Upload")
            guard reply.document["IsTruncated"] == "true" else { return found }
            query["key-marker"] = reply.document["NextKeyMarker"]
            query["upload-id-marker"] = reply.document["NextUploadIdMarker"]
        }
        throw client.invalidResponse("a truncated listing of uploads has no new marker")
    }

    /// The sorted entries of a page, without reserved names and the folder markers of consoles.
    private func parse(_ page: XMLNode) throws(ObjectStoreError) -> [ObjectEntry] {
        let isEncoded: Bool = page["EncodingType"] == "url"
        var entries: [ObjectEntry] = []
        for node in page.all("Contents") + page.all("CommonPrefixes") {
            let isObject: Bool = node.name == "Contents"
            guard let text = node[isObject ? "Key" : "Prefix"],
                let decoded = isEncoded ? PercentEncoding.decodeFormValue(text) : text,
                let key = client.location.relativeKey(decoded),
                let size = isObject ? Int(node["Size"] ?? "") : 0, size >= 0
            else { throw client.invalidResponse("a listed object has no valid key or size") }
            if ObjectKey.isValid(isObject ? key : String(key.dropLast())) {
                entries.append(ObjectEntry(key: key, size: size))
            }
        }
        return entries.sorted { ObjectKey.precedes($0.key, $1.key) }
    }
}
