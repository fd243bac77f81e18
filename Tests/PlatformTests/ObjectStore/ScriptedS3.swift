// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import SwiftRaftHTTPClient
@testable import SwiftRaftObjectStore

/// A transport that returns scripted responses and records the requests.
final class ScriptedS3: S3Transport {
    enum Step {
        case reply(Int, String = "", [String: String] = ["etag": "tag"])
        case failure(HTTPClientError)
        /// Returns the headers of the first request as the metadata of the object.
        case ownMetadata

        static func error(_ status: Int, _ code: String, _ more: String = "") -> Step {
            .reply(status, "<Error><Code>\(code)</Code>\(more)</Error>")
        }

        static func result(_ name: String, _ contents: String = "") -> Step {
            .reply(200, "<\(name)Result>\(contents)</\(name)Result>")
        }
    }

    private var steps: ArraySlice<Step>
    private(set) var requests: [HTTPClientRequest] = []
    private(set) var pauses: [Int] = []

    init(_ steps: Step...) { self.steps = steps[...] }

    func store() throws -> S3Store {
        S3Store(
            S3Client(
                location: try S3Location(
                    url: "s3://b/p", settings: .init(endpoint: "http://s3.invalid")),
                credentials: .environment(
                    S3Credentials(keyID: "KEYID", secret: "SECRET", sessionToken: "TOKEN")),
                transport: self, attempts: 3))
    }

    func send(_ request: HTTPClientRequest, bodyLimit: Int) throws(HTTPClientError)
        -> HTTPClientResponse
    {
        requests.append(request)
        switch steps.popFirst() {
        case .reply(let status, let body, let headers):
            return HTTPClientResponse(status: status, headers: headers, body: Array(body.utf8))
        case .failure(let error): throw error
        case .ownMetadata: return HTTPClientResponse(status: 200, headers: requests[0].headers)
        case nil:
            Issue.record("unexpected request \(request.method) \(request.target)")
            throw .timeout
        }
    }

    func pause(milliseconds: Int) { pauses.append(milliseconds) }
}

/// The message of the configuration error that a call throws, or an empty text.
func configurationError<Value>(_ body: () throws -> Value) -> String {
    guard case .failure(ObjectStoreError.configuration(let text)) = Result(catching: body) else {
        return ""
    }
    return text
}
