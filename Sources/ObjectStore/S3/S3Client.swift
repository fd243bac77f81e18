// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftHTTPClient
internal import SwiftRaftPlatform

/// The I/O of an S3 client, which tests replace.
protocol S3Transport {
    func send(_ request: HTTPClientRequest, bodyLimit: Int) throws(HTTPClientError)
        -> HTTPClientResponse
    func pause(milliseconds: Int)
}

extension HTTPClient: S3Transport {
    func pause(milliseconds: Int) { Thread.pause(milliseconds: milliseconds) }
}

/// A request before it is signed.
struct S3Request {
    var method: String
    /// The key relative to the store, or nil for a request to the bucket.
    var key: String?
    var query: [String: String] = [:]
    var headers: [String: String] = [:]
    var body: [UInt8] = []
    /// The root element of a successful response, if that is XML.
    var result: String?
    var bodyLimit: Int = 8 << 20
}

/// The last response to a request.
struct S3Reply {
    let response: HTTPClientResponse
    /// The result or error document. It is empty if the response has none.
    let document: XMLNode
    /// True if the server may have executed an earlier attempt.
    let wasRetried: Bool
    var error: ObjectStoreError?

    var status: Int { response.status }
    var code: String { document["Code"] ?? "" }
}

/// Signs requests, sends them, and retries after temporary errors.
struct S3Client {
    let location: S3Location
    let credentials: CredentialSource
    let transport: any S3Transport
    var attempts: Int

    /// Sends a request, and throws unless it succeeds.
    @discardableResult
    func require(_ request: S3Request) throws(ObjectStoreError) -> S3Reply {
        let reply: S3Reply = try send(request)
        if let error = reply.error { throw error }
        return reply
    }

    /// Sends a request. An error response is returned, so that the caller can interpret it.
    func send(_ request: S3Request) throws(ObjectStoreError) -> S3Reply {
        for attempt in 0..<max(0, attempts - 1) {
            do {
                let reply: S3Reply = try sendOnce(request, isRetry: attempt > 0)
                // A lost upload needs a new upload, not the same request again.
                guard case .temporary? = reply.error, reply.code != "NoSuchUpload" else {
                    return reply
                }
            } catch {
                guard case .temporary = error else { throw error }
            }
            let longest: Int = 100 << min(attempt, 6)
            transport.pause(milliseconds: Int.random(in: longest / 2...longest))
        }
        return try sendOnce(request, isRetry: attempts > 1)
    }

    /// The error for a successful response that breaks the S3 protocol.
    func invalidResponse(_ problem: String) -> ObjectStoreError {
        .temporary("invalid response from \(location.endpoint) for \(location.url): \(problem)")
    }

    private func sendOnce(_ request: S3Request, isRetry: Bool) throws(ObjectStoreError) -> S3Reply {
        let keys: S3Credentials = try credentials.load()
        let signer: SignatureV4 = SignatureV4(
            credentials: keys, region: location.region, host: location.endpoint.authority,
            time: Timestamp(milliseconds: SystemClock.wallMilliseconds()))
        let diagnosis: S3Diagnosis = S3Diagnosis(
            request: request, location: location, source: credentials, credentials: keys)
        let response: HTTPClientResponse
        do {
            response = try transport.send(
                signer.sign(request, path: location.path(of: request.key)),
                bodyLimit: request.bodyLimit)
        } catch { throw diagnosis.explain(error) }
        let isSuccess: Bool = (200..<300).contains(response.status)
        let document: XMLNode? =
            isSuccess && request.result == nil ? nil : XMLNode.parse(response.body)
        var reply: S3Reply = S3Reply(
            response: response, document: document ?? XMLNode(), wasRetried: isRetry)
        // With status 200, the root can be an error, and a batch delete has one for each failed key.
        let nested: XMLNode? = document?.all("Error").first
        if !isSuccess || document?.name != request.result || nested != nil {
            reply.error = diagnosis.explain(response, nested ?? reply.document)
        }
        return reply
    }
}
