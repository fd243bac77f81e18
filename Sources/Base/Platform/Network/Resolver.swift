// SPDX-License-Identifier: Apache-2.0

/// Looks up the addresses of one `HOST:PORT` without blocking an event loop.
///
/// Nothing is cached, because a name may move. Each lookup runs on a short-lived thread, so a slow name does not delay
/// other names. Use a resolver only on its loop's thread.
public final class Resolver: @unchecked Sendable {
    /// Receives the addresses, of which there is at least one, in the order that the system prefers.
    public typealias Completion = (Result<[SocketAddress], AddressError>) -> Void

    /// The text to look up.
    public let name: String
    /// True while a lookup runs.
    public private(set) var isBusy: Bool = false
    private let loop: EventLoop
    private var waiting: [Completion] = []

    /// Creates a resolver that delivers its results on `loop`.
    public init(_ name: String, on loop: EventLoop) {
        self.name = name
        self.loop = loop
    }

    /// Starts a lookup, or joins the one that runs. If the host is an IP address, calls `completion` at once.
    public func resolve(_ completion: @escaping Completion) {
        guard !isNumeric else { return completion(lookUp()) }
        waiting.append(completion)
        guard !isBusy else { return }
        isBusy = true
        Thread.spawn(name: "resolver") { [self] in
            let result: Result<[SocketAddress], AddressError> = lookUp()
            loop.perform { self.finish(result) }
        }
    }

    /// Drops the completions that wait for a result.
    public func cancel() { waiting = [] }

    private func finish(_ result: Result<[SocketAddress], AddressError>) {
        let completions: [Completion] = waiting
        waiting = []
        isBusy = false
        for completion in completions { completion(result) }
    }

    private func lookUp() -> Result<[SocketAddress], AddressError> {
        Result { () throws(AddressError) in try SocketAddress.all(ofEndpoint: name) }
    }

    private var isNumeric: Bool { name.hasPrefix("[") || name.allSatisfy("0123456789.:".contains) }
}
