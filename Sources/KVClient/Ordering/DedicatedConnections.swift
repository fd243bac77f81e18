// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// A client's connections for calls that cannot share one: those that block, or change its state.
final class DedicatedConnections: Sendable {
    private struct State {
        var busy: [CommandSender] = []
        var idle: [CommandSender] = []
        var isClosed = false
    }

    private let options: KVClient.Options
    private let tls: TLSContext?
    private let state = Locked(State())

    private static let maximumIdle = 16
    /// Each connection has a thread.
    private static let maximumBusy = 1024

    init(_ options: KVClient.Options, _ tls: TLSContext?) {
        var options = options
        options.connections = 1
        options.isExclusive = true
        self.options = options
        self.tls = tls
    }

    /// Takes a connection in its initial state; hand it back with ``release(_:isReusable:)``.
    /// - Parameter shared: The client's shared connections, which know the members.
    func take(beside shared: ClientLoop) throws(ClientError) -> CommandSender {
        let status = shared.status
        let endpoints = Array(
            status.endpoints[status.preferred...] + status.endpoints[..<status.preferred])
        return try state.withLock { state in
            Result { () throws(ClientError) in
                if state.isClosed { throw ClientLoop.isClosed }
                guard state.busy.count < Self.maximumBusy else {
                    let message =
                        "all \(Self.maximumBusy) dedicated connections are in use; retry later"
                    throw ClientError.notExecuted(endpoint: "", message: message)
                }
                let sender: CommandSender
                if let idle = state.idle.popLast() {
                    sender = idle
                } else {
                    sender = CommandSender(try ClientLoop.start(endpoints, options, tls, nil))
                }
                state.busy.append(sender)
                return sender
            }
        }.get()
    }

    func release(_ sender: CommandSender, isReusable: Bool) {
        let isKept = state.withLock { state in
            state.busy.removeAll { $0 === sender }
            guard isReusable, !state.isClosed, state.idle.count < Self.maximumIdle else {
                return false
            }
            state.idle.append(sender)
            return true
        }
        if !isKept { sender.loop.close() }
    }

    /// Closes all connections, and refuses new ones.
    /// - Returns: Their loops, which end within half a second.
    @discardableResult
    func close() -> [ClientLoop] {
        let loops = state.withLock { state in
            state.isClosed = true
            return (state.busy + state.idle).map(\.loop)
        }
        for loop in loops { loop.close() }
        return loops
    }
}
