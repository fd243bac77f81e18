// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftHTTPClient
internal import SwiftRaftJSON
internal import SwiftRaftPlatform

/// A request to the API server or to kvd that has failed.
struct RequestFailure: Error, CustomStringConvertible {
    enum Cause {
        /// The object has changed since it was read.
        case conflict
        case notFound
        /// Nothing was changed, and the same request will fail again until the user acts.
        case refused
        /// The outcome may be unknown.
        case temporary
    }

    let cause: Cause
    let description: String
    /// The delay in milliseconds that the server has asked for.
    var retryAfter: Int = 0
}

/// A blocking client of the Kubernetes API, with a service account's credentials. It is not thread-safe.
final class APIClient {
    private let http: HTTPClient
    private let tokenFile: String

    /// - Parameter timeout: How long a request may take, or a watch may be silent, in milliseconds.
    init(_ options: OperatorOptions, timeout: Int) throws(RequestFailure) {
        var timeouts: HTTPClient.Timeouts = HTTPClient.Timeouts()
        (timeouts.connect, timeouts.stall, timeouts.call) = (min(timeout, 5000), timeout, timeout)
        let tls: TLSFiles = TLSFiles(authorities: options.accountDirectory + "/ca.crt")
        tokenFile = options.accountDirectory + "/token"
        http = try Self.attempt {
            try HTTPClient(endpoint: options.server, tls: tls, timeouts: timeouts)
        }
    }

    /// Returns null if the object does not exist.
    func get(_ path: String) throws(RequestFailure) -> JSON {
        do { return try send("GET", path) } catch {
            guard error.cause == .notFound else { throw error }
            return .null
        }
    }

    /// Reads a collection in pages, and returns its resource version.
    @discardableResult
    func list(_ path: String, selector: String, each: (JSON) -> Void) throws(RequestFailure)
        -> String?
    {
        var next: String = ""
        while true {
            let page: JSON = try send(
                "GET",
                "\(path)?limit=20&labelSelector=\(PercentEncoding.encode(selector))&continue=\(next)"
            )
            for var item in page["items"].elements {
                item["metadata"]["managedFields"] = .null
                each(item)
            }
            next = PercentEncoding.encode(page["metadata"]["continue"].asString ?? "")
            if next.isEmpty { return page.resourceVersion.asString }
        }
    }

    /// The body of a `PATCH` is a JSON merge patch.
    @discardableResult
    func send(_ method: String, _ target: String, _ body: JSON = .null) throws(RequestFailure)
        -> JSON
    {
        let response: HTTPClientResponse = try Self.attempt {
            try http.send(request(method, target, body))
        }
        let json: JSON? = JSON(parsing: response.body)
        guard 200..<300 ~= response.status, let json else { throw Self.failure(response, json) }
        return json
    }

    /// Passes a response's body on as it arrives, until it ends or `receive` returns false.
    func stream(_ target: String, receive: ([UInt8]) -> Bool) throws(RequestFailure) {
        defer { http.close() }
        let head: HTTPClientResponse = try Self.attempt { try http.start(request("GET", target)) }
        guard head.status == 200 else { throw Self.failure(head, nil) }
        while let bytes = try Self.attempt({ try http.readBody() }), receive(bytes) {}
    }

    private func request(_ method: String, _ target: String, _ body: JSON = .null) throws
        -> HTTPClientRequest
    {
        // The kubelet replaces the token before it expires.
        let token: String = String(decoding: try Files.readSecret(tokenFile), as: UTF8.self)
        let headers: [String: String] = [
            "authorization": "Bearer \(token)", "accept": "application/json",
            "content-type": method == "PATCH" ? "application/merge-patch+json" : "application/json",
            "user-agent": "kvd-operator",
        ]
        return HTTPClientRequest(
            method, target, headers: headers, body: body.isPresent ? Array(body.text().utf8) : [])
    }

    private static func failure(_ response: HTTPClientResponse, _ body: JSON?) -> RequestFailure {
        let cause: RequestFailure.Cause =
            switch response.status {
            case 404, 410: .notFound
            case 409: .conflict
            case 400, 403, 413, 422: .refused
            default: .temporary
            }
        let seconds: UInt8 = response.headers["retry-after"].flatMap { UInt8($0) } ?? 0
        return RequestFailure(
            cause: cause,
            description: body?["message"].asString ?? "the API server answered \(response.status)",
            retryAfter: 1000 * Int(seconds))
    }

    private static func attempt<Result>(_ body: () throws -> Result) throws(RequestFailure)
        -> Result
    {
        do { return try body() } catch {
            throw RequestFailure(
                cause: .temporary, description: "cannot reach the API server: \(error)")
        }
    }
}
