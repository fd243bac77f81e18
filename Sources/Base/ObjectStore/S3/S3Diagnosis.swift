// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftHTTPClient

/// Classifies a failed request, and says what caused it and what to do.
struct S3Diagnosis {
    let request: S3Request
    let location: S3Location
    let source: CredentialSource
    let credentials: S3Credentials

    private static let temporaryCodes: Set<String> = [
        "InternalError", "ServiceUnavailable", "SlowDown", "RequestTimeout", "OperationAborted",
        "ConditionalRequestConflict", "IncompleteBody", "BadDigest", "XAmzContentSHA256Mismatch",
        "NoSuchUpload",
    ]
    static let tokenCodes: Set<String> = [
        "ExpiredToken", "InvalidToken", "InvalidTokenId", "TokenRefreshRequired",
    ]
    private static let endpointAdvice: String =
        "check that the endpoint has the scheme and port of the S3 API"

    private var context: String {
        "\(request.method) \(location.url)/\(request.key?.sanitized ?? "") at \(location.endpoint) failed"
    }

    func explain(_ error: HTTPClientError) -> ObjectStoreError {
        switch error {
        case .connection, .timeout:
            .temporary("\(context): \(error); check that the server is running and reachable")
        case .invalidResponse, .responseTooLarge:
            .temporary("\(context): \(error); \(Self.endpointAdvice)")
        case .tls:
            .configuration(
                "\(context): \(error); check the endpoint's scheme and host name, and the CA file (AWS_CA_BUNDLE)"
            )
        case .invalidRequest: .configuration("\(context): \(error); check \(source)")
        }
    }

    func explain(_ response: HTTPClientResponse, _ document: XMLNode) -> ObjectStoreError {
        let status: Int = response.status
        let code: String = document["Code"] ?? ""
        if let key = request.key {
            if status == 412 || code == "PreconditionFailed" { return .exists(key: key) }
            if request.method == "GET", code == "NoSuchKey" { return .notFound(key: key) }
        }
        let details: String = credentials.redact(
            ["HTTP \(status)", code, document["Message"] ?? ""].filter { !$0.isEmpty }.joined(
                separator: ": "))
        if status == 507 || code.hasSuffix("QuotaExceeded") || code.hasSuffix("StorageFull") {
            return .configuration(
                "\(context): \(ObjectStoreError.fullAdvice) (\(details))")
        }
        if Self.temporaryCodes.contains(code) || [408, 429].contains(status)
            || (status >= 500 && status != 501)
        {
            return .temporary("\(context): the server reported a temporary error (\(details))")
        }
        let message: String = "\(context): \(cause(response, document)) (\(details))"
        // A successful status without a valid document can be a truncated response.
        return status < 300 && code.isEmpty ? .temporary(message) : .configuration(message)
    }

    private func cause(_ response: HTTPClientResponse, _ document: XMLNode) -> String {
        switch document["Code"] {
        case "InvalidAccessKeyId": return "the access key ID is unknown; check \(source)"
        case "SignatureDoesNotMatch": return "the secret access key is wrong; check \(source)"
        case let code? where Self.tokenCodes.contains(code):
            return "the session token is invalid or has expired; renew it in \(source)"
        case "NoSuchBucket":
            return "the bucket '\(location.bucket)' does not exist; create it or correct the URL"
        case "RequestTimeTooSkewed":
            return "the clocks of this machine and the server differ too much; synchronize them"
        case "AccessDenied":
            return
                "access is denied; allow the key in \(source) to list, read, write and delete under this prefix, and check whether the bucket requires server-side encryption"
        default: break
        }
        let isRedirect: Bool = (300..<400).contains(response.status)
        if isRedirect || response.status == 400,
            let region = document["Region"] ?? response.headers["x-amz-bucket-region"],
            !region.isEmpty, region != location.region
        {
            return
                "the region '\(location.region)' is wrong; set the region to '\(credentials.redact(region))'"
        }
        if response.status == 407 {
            return "the proxy requires a valid user and password in its URL"
        }
        if isRedirect { return "redirects are not followed; check the region and the endpoint" }
        if response.status == 501, request.headers["if-none-match"] != nil {
            return "the server does not support If-None-Match; use one with conditional writes"
        }
        return document["Code"] == nil
            ? "the response is not a valid S3 response; \(Self.endpointAdvice)"
            : "the server refused the request"
    }
}
