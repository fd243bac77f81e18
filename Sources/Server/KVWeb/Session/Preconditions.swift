// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftHTTP

/// Evaluates conditional headers (RFC 9110 §13). No resource has an entity tag or a modification date.
enum Preconditions {
    /// Refuses a write with a header that limits what it may change, because the write would ignore that header.
    static func check(write head: HTTPRequestHead) throws(WebError) {
        guard head["if-match"] == nil, head["if-none-match"] == nil else {
            throw .badRequest(
                "If-Match and If-None-Match are not supported; use ?if-revision=REVISION or ?nx")
        }
        guard head["content-range"] == nil else {
            throw .badRequest("Content-Range is not supported; send the whole value")
        }
    }

    /// Whether a read that has found its resource gets 304 instead of 200.
    static func isNotModified(_ head: HTTPRequestHead) throws(WebError) -> Bool {
        if let tags = head["if-match"], !tags.elementsEqual("*".utf8) {
            throw WebError(
                .preconditionFailed, "BADREQUEST",
                "If-Match failed, because kvd has no entity tags; remove the header")
        }
        return head["if-none-match"]?.elementsEqual("*".utf8) == true
    }
}
