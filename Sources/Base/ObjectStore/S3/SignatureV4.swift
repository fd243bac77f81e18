// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftHTTPClient
internal import SwiftRaftPlatform

/// AWS Signature Version 4 for S3. It signs the payload and every header.
struct SignatureV4 {
    let credentials: S3Credentials
    let region: String
    let host: String
    let time: Timestamp

    /// Builds the signed HTTP request. The path is not yet percent-encoded.
    /// - Parameter digest: That of the body, if you have it.
    func sign(_ request: S3Request, path: String, digest: Digest? = nil) -> HTTPClientRequest {
        let stamp: String = time.description.prefix(19).filter { $0 != "-" && $0 != ":" } + "Z"
        let scopeParts: [String] = [String(stamp.prefix(8)), region, "s3", "aws4_request"]
        let scope: String = scopeParts.joined(separator: "/")
        let payload: String = (digest ?? Digest(of: request.body)).hexadecimal
        var headers: [String: String] = request.headers
        headers["host"] = host
        headers["x-amz-date"] = stamp
        headers["x-amz-content-sha256"] = payload
        headers["x-amz-security-token"] = credentials.sessionToken

        let uri: String = PercentEncoding.encode(path, keepingSlashes: true)
        let query: String = request.query.sorted { $0.key < $1.key }
            .map { "\($0.key)=\(PercentEncoding.encode($0.value))" }.joined(separator: "&")
        let fields: String = headers.sorted { $0.key < $1.key }.map { "\($0.key):\($0.value)\n" }
            .joined()
        let names: String = headers.keys.sorted().joined(separator: ";")
        let canonical: String = [request.method, uri, query, fields, names, payload].joined(
            separator: "\n")
        let hash: String = Digest(of: Array(canonical.utf8)).hexadecimal
        let key: [UInt8] = scopeParts.reduce(Array("AWS4\(credentials.secret)".utf8)) {
            Digest(of: $1, key: $0).bytes
        }
        let signature: Digest = Digest(
            of: "AWS4-HMAC-SHA256\n\(stamp)\n\(scope)\n\(hash)", key: key)
        headers["authorization"] =
            "AWS4-HMAC-SHA256 Credential=\(credentials.keyID)/\(scope), "
            + "SignedHeaders=\(names), Signature=\(signature.hexadecimal)"
        return HTTPClientRequest(
            request.method, query.isEmpty ? uri : "\(uri)?\(query)", headers: headers,
            body: request.body)
    }
}
