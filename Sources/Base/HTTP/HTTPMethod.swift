// SPDX-License-Identifier: Apache-2.0

/// What a request wants done with its target; others are answered with 501.
public enum HTTPMethod: String, CaseIterable, Sendable {
    case get = "GET"
    case head = "HEAD"
    case put = "PUT"
    case post = "POST"
    case delete = "DELETE"
    case options = "OPTIONS"
}
