// SPDX-License-Identifier: Apache-2.0

/// Why a request has no complete response. It never contains headers or bodies.
package enum HTTPClientError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The connection failed or was lost. The server may have executed the request.
    case connection(String)
    /// A timeout expired. The server may have executed the request.
    case timeout
    /// The TLS files are invalid, or one side refused the handshake.
    case tls(String)
    case invalidRequest(String)
    case invalidResponse(String)
    case responseTooLarge(limit: Int)

    package var description: String {
        switch self {
        case .connection(let reason): reason
        case .timeout: "the request timed out"
        case .tls(let reason): "TLS failed: \(reason)"
        case .invalidRequest(let reason): "invalid HTTP request: \(reason)"
        case .invalidResponse(let reason): "invalid HTTP response: \(reason)"
        case .responseTooLarge(let limit): "the response is larger than \(limit) bytes"
        }
    }
}
