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
    var checksum: UploadChecksum.Use?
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
    /// The SHA-256 checksum that the request carried, if any.
    let sentChecksum: String?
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
    var retryPeriod: RetryPeriod?
    var encryption: ServerSideEncryption = ServerSideEncryption()
    let checksum: UploadChecksum = UploadChecksum()

    /// Sends a request, and throws unless it succeeds.
    @discardableResult
    func require(_ request: S3Request) throws(ObjectStoreError) -> S3Reply {
        let reply: S3Reply = try send(request)
        if let error = reply.error { throw error }
        return reply
    }

    /// Sends a request. An error response is returned, so that the caller can interpret it.
    func send(_ request: S3Request) throws(ObjectStoreError) -> S3Reply {
        var (attempt, firstFailure): (Int, UInt64?) = (0, nil)
        while true {
            let outcome: Result<S3Reply, ObjectStoreError> = Result { () throws(ObjectStoreError) in
                try sendAdapting(request, isRetry: attempt > 0)
            }
            let failure: ObjectStoreError? =
                switch outcome {
                // A lost upload needs a new upload, not the same request again.
                case .success(let reply): reply.code == "NoSuchUpload" ? nil : reply.error
                case .failure(let error): error
                }
            guard case .temporary(let text)? = failure else { return try outcome.get() }
            let now: UInt64 = SystemClock.monotonicNanoseconds() / 1_000_000
            let since: UInt64 = firstFailure ?? now
            (attempt, firstFailure) = (attempt + 1, since)
            if attempt >= attempts {
                guard let retryPeriod, now - since < retryPeriod.milliseconds else {
                    return try outcome.get()
                }
                if attempt == attempts { retryPeriod.announce(text) }
            }
            let longest: Int = 100 << min(attempt - 1, 5)
            transport.pause(milliseconds: Int.random(in: longest / 2...longest))
        }
    }

    /// The error for a successful response that breaks the S3 protocol.
    func invalidResponse(_ problem: String) -> ObjectStoreError {
        .temporary("invalid response from \(location.endpoint) for \(location.url): \(problem)")
    }

    /// Repeats a request that the server has refused for its checksum's algorithm or an expired token.
    private func sendAdapting(_ request: S3Request, isRetry: Bool) throws(ObjectStoreError)
        -> S3Reply
    {
        let reply: S3Reply = try sendOnce(request, isRetry: isRetry)
        if S3Diagnosis.tokenCodes.contains(reply.code), credentials.requestRenewal() {
            return try sendOnce(request, isRetry: isRetry)
        }
        guard request.checksum != nil, checksum.fallBack(after: reply) else { return reply }
        guard request.query["partNumber"] == nil else {
            throw .temporary(
                "\(location.endpoint) refuses SHA-256 checksums of parts; the next upload uses MD5")
        }
        return try sendOnce(request, isRetry: isRetry)
    }

    private func sendOnce(_ request: S3Request, isRetry: Bool) throws(ObjectStoreError) -> S3Reply {
        let keys: S3Credentials = try credentials.load()
        let signer: SignatureV4 = SignatureV4(
            credentials: keys, region: location.region, host: location.endpoint.authority,
            time: Timestamp(milliseconds: SystemClock.wallMilliseconds()))
        let diagnosis: S3Diagnosis = S3Diagnosis(
            request: request, location: location, source: credentials, credentials: keys)
        let digest: Digest = Digest(of: request.body)
        var complete: S3Request = request
        complete.headers.merge(checksum.headers(for: request, payload: digest)) { $1 }
        let response: HTTPClientResponse
        do {
            response = try transport.send(
                signer.sign(complete, path: location.path(of: request.key), digest: digest),
                bodyLimit: request.bodyLimit)
        } catch { throw diagnosis.explain(error) }
        let isSuccess: Bool = (200..<300).contains(response.status)
        let document: XMLNode? =
            isSuccess && request.result == nil ? nil : XMLNode.parse(response.body)
        var reply: S3Reply = S3Reply(
            response: response, document: document ?? XMLNode(), wasRetried: isRetry,
            sentChecksum: complete.headers[UploadChecksum.sha256Header])
        // With status 200, the root can be an error, and a batch delete has one for each failed key.
        let nested: XMLNode? = document?.all("Error").first
        // Some servers name the root `…Response`.
        let root: String? = document?.name.replacing("Response", with: "Result")
        if !isSuccess || root != request.result || nested != nil {
            reply.error = diagnosis.explain(response, nested ?? reply.document)
        }
        return reply
    }
}
