// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftHTTPClient
internal import SwiftRaftJSON
internal import SwiftRaftPlatform

/// Reports every object of a collection, and then every change.
///
/// A deletion between two lists is not reported. The periodic reconciliation notices it.
struct Watcher {
    let options: OperatorOptions
    let kind: Kind
    let selector: String
    let changed: @Sendable (JSON) -> Void

    /// The server ends a watch after this time, so a longer silence means a dead connection.
    private static let seconds: Int = 120

    func run() -> Never {
        var (version, backoff): (String?, Backoff) = (nil, Backoff())
        while true {
            do {
                try watch(from: &version)
                backoff = Backoff()
                Thread.pause(milliseconds: backoff.next())
            } catch {
                if error.cause == .notFound { version = nil }
                Log.warning("watch failed", ["kind": kind.rawValue, "error": error])
                Thread.pause(milliseconds: max(backoff.next(), error.retryAfter))
            }
        }
    }

    private func watch(from version: inout String?) throws(RequestFailure) {
        let api: APIClient = try APIClient(options, timeout: 1000 * (Self.seconds + 15))
        let path: String = kind.path(in: options.watchedNamespace)
        if version == nil { version = try api.list(path, selector: selector, each: changed) }
        var stream: WatchStream = WatchStream(after: version)
        defer { version = stream.resourceVersion }
        let target: String =
            "\(path)?watch=true&allowWatchBookmarks=true&timeoutSeconds=\(Self.seconds)"
            + "&labelSelector=\(PercentEncoding.encode(selector))"
            + "&resourceVersion=\(PercentEncoding.encode(version ?? ""))"
        try api.stream(target) { bytes in
            for object in stream.receive(bytes) { changed(object) }
            return stream.resourceVersion != nil
        }
    }
}
