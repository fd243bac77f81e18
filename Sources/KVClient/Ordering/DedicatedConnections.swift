// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// A client's connections for calls that cannot share one: those that block, subscribe, or change
/// its state.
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
        let endpoints = shared.status.endpointsByPreference
        return try add { idle throws(ClientError) in
            if let sender = idle.popLast() { return sender }
            return CommandSender(try ClientLoop.start(endpoints, options, tls, nil))
        }
    }

    /// Opens a connection for a subscription. Release it as not reusable.
    func open(_ endpoints: [String], for inbox: PushInbox) throws(ClientError) -> CommandSender {
        try add { _ throws(ClientError) in
            CommandSender(try ClientLoop.start(endpoints, options, tls, nil, pushes: inbox))
        }
    }

    var isClosed: Bool { state.withLock { $0.isClosed } }

    /// Adds a busy connection, if the limit allows one.
    private func add(
        _ make: @Sendable (_ idle: inout [CommandSender]) throws(ClientError) -> CommandSender
    ) throws(ClientError) -> CommandSender {
        try state.withLock { state in
            Result { () throws(ClientError) in
                if state.isClosed { throw ClientLoop.isClosed }
                guard state.busy.count < Self.maximumBusy else {
                    let message =
                        "all \(Self.maximumBusy) dedicated connections are in use; retry later"
                    throw ClientError.notSent(message)
                }
                let sender = try make(&state.idle)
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
