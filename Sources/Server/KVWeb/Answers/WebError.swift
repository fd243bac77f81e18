// SPDX-License-Identifier: Apache-2.0

package import SwiftRaftHTTP
internal import SwiftRaftJSON

/// Why a request was not fulfilled, for people and programs.
package struct WebError: Error, Equatable {
    package let status: HTTPStatus
    /// One word, such as `CLUSTERDOWN`: where the store said it, the word that Redis clients get.
    package let code: String
    /// What happened, to what, and what to do.
    package let message: String
    /// Whether a change that was asked for may have taken effect all the same.
    package var isDoubtful = false
    /// What can be done instead, if it is the method that is wrong.
    var allowedMethods: String?

    package init(_ status: HTTPStatus, _ code: String, _ message: String) {
        self.status = status
        self.code = code
        self.message = message
    }

    init(_ error: HTTPError) {
        let code = error.status == .contentTooLarge ? "TOOLARGE" : "BADREQUEST"
        self.init(error.status, code, error.description)
    }

    /// Understands an error reply of the gateway, without the minus.
    init(reply: String) {
        let code = String(reply.prefix { $0 != " " })
        if reply.hasPrefix("ERR the value is damaged") {
            self.init(.internalError, "DAMAGED", String(reply.dropFirst(code.count + 1)))
            return
        }
        let status: HTTPStatus =
            switch code {
            case "NOAUTH", "WRONGPASS": .unauthorized
            case "NOPERM": .forbidden
            case "WRONGTYPE": .conflict
            case "IDEMMISMATCH": .unprocessable
            case "TOOLARGE": .contentTooLarge
            case "REPLYGONE": .internalError
            case "OOM", "NOSPACE": .insufficientStorage
            case "INDOUBT", "CLUSTERDOWN", "TRYAGAIN", "BUSY", "LOADING", "READONLY": .unavailable
            default: .badRequest
            }
        self.init(
            status, code == "ERR" ? "BADREQUEST" : code,
            String(reply.dropFirst(code.count).drop { $0 == " " })
                + (code == "NOAUTH"
                    ? " Use HTTP Basic authentication, such as curl -u USER:PASSWORD." : ""))
        isDoubtful = code == "INDOUBT" || code == "REPLYGONE"
    }

    static let keyNotFound: WebError = .notFound("key not found")
    static let elementNotFound: WebError = .notFound("element not found")
    static let revisionChanged = WebError(
        .conflict, "CHANGED", "the key's revision does not match if-revision; read the key again")
    static let unexpectedBody: WebError = .badRequest(
        "only a request that stores a value can have a body")

    static func badRequest(_ message: String) -> WebError {
        WebError(.badRequest, "BADREQUEST", message)
    }

    static func notFound(_ message: String) -> WebError { WebError(.notFound, "NOTFOUND", message) }

    static func noSuchPath(_ path: String) -> WebError { notFound("no such path: \(path)") }

    /// A parameter that is not understood may be a condition: it must not be passed over.
    static func unknownParameter(_ name: String) -> WebError {
        badRequest("unknown query parameter '\(name)'")
    }

    static func missingParameter(_ name: String) -> WebError {
        badRequest("missing query parameter '\(name)'")
    }

    static func invalid(_ name: String, _ text: String, expected: String) -> WebError {
        badRequest("invalid \(name) '\(text)': expected \(expected)")
    }

    static func invalidCursor(_ text: String) -> WebError {
        invalid("after", text, expected: "the 'next' field of the previous page")
    }

    /// The connection to the store ended before an outcome was known.
    static func lost(isWrite: Bool) -> WebError {
        var error = WebError(
            .unavailable, isWrite ? "INDOUBT" : "CLUSTERDOWN",
            isWrite
                ? "this member is shutting down or low on memory; the write may or may not take effect"
                : "this member is shutting down or low on memory; try another member")
        error.isDoubtful = isWrite
        return error
    }

    /// The body of the response.
    var json: String {
        let body: JSON = [
            "error": .string(code), "message": .string(message),
            "outcome": .string(isDoubtful ? "unknown" : "not executed"),
        ]
        return body.text() + "\n"
    }
}
