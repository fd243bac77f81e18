// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import SwiftRaftPlatform

/// The push messages that a subscription has received and its reader has not taken yet.
///
/// The connection is not read while the inbox is full, so a slow reader slows the server's output.
final class PushInbox: Sendable {
    enum Item: Sendable {
        case push(Value)
        /// A new connection has replaced a lost one.
        case reconnected
    }

    private struct State {
        /// The items for the reader, oldest first, each with its size.
        var items: ArraySlice<(item: Item, bytes: Int)> = []
        /// The size of `items`.
        var bytes = 0
        /// What a new connection has received before its subscription was confirmed; nil afterwards.
        var unconfirmed: [Value]?
        /// Where `KV.WATCH` continues after `items`; nil before its first event.
        var position: KV.ChangeStart?
        /// Why no more items will arrive; nil until then.
        var end: Result<Void, ClientError>?
        var readers: [CheckedContinuation<Void, Never>] = []
        /// Makes the connection's thread check ``hasSpace`` again.
        var resumeReading: (@Sendable () -> Void)?

        mutating func append(_ message: Value) {
            let parts = message.elements ?? []
            if parts.count > 2, parts[0].text == "change" {
                position = parts[2].text.map { .after(revision: $0) } ?? .initialSync
            }
            let size = parts.reduce(0) { sum, part in
                if case .bulk(let bytes) = part { sum + bytes.count + 64 } else { sum + 64 }
            }
            items.append((.push(message), size))
            bytes += size
        }
    }

    private static let capacityBytes = 1 << 20

    private let state = Locked(State())
    /// Called on the connection's thread when the connection is lost.
    let connectionLost: @Sendable () -> Void

    init(connectionLost: @escaping @Sendable () -> Void) { self.connectionLost = connectionLost }

    var hasSpace: Bool { state.withLock { $0.bytes < Self.capacityBytes } }

    /// Where a new connection must resume `KV.WATCH`; nil before its first event.
    var position: KV.ChangeStart? { state.withLock { $0.position } }

    /// Holds back the messages of a new connection until ``confirm(isReconnection:)``.
    func beginConnection(resumeReading: @escaping @Sendable () -> Void) {
        state.withLock {
            $0.unconfirmed = []
            $0.resumeReading = resumeReading
        }
    }

    /// Passes on what the new connection has received so far, and all that follows.
    func confirm(isReconnection: Bool) {
        update { state in
            if isReconnection {
                state.items.append((.reconnected, 64))
                state.bytes += 64
            }
            for message in state.unconfirmed ?? [] { state.append(message) }
            state.unconfirmed = nil
        }
    }

    func receive(_ message: Value) {
        update { state in
            if state.unconfirmed?.append(message) == nil { state.append(message) }
        }
    }

    /// Ends the sequence after the items that have arrived.
    func finish(_ end: Result<Void, ClientError>) { update { $0.end = end } }

    /// Ends the sequence at once.
    func cancel() {
        update { state in
            state.items = []
            state.end = .success(())
        }
    }

    /// Waits for the next item; nil at the end.
    func next() async throws(ClientError) -> Item? {
        while true {
            let (result, resume) = take()
            resume?()
            if let result { return try result.get() }
            await withCheckedContinuation { (reader: CheckedContinuation<Void, Never>) in
                let isWaiting = state.withLock { state in
                    guard state.items.isEmpty, state.end == nil else { return false }
                    state.readers.append(reader)
                    return true
                }
                if !isWaiting { reader.resume() }
            }
        }
    }

    /// Returns no result if the reader has to wait, and a function if the inbox has space again.
    private func take() -> (Result<Item?, ClientError>?, (@Sendable () -> Void)?) {
        state.withLock { state in
            guard let (item, bytes) = state.items.popFirst() else {
                return (state.end?.map { nil }, nil)
            }
            let wasFull = state.bytes >= Self.capacityBytes
            state.bytes -= bytes
            let resumes = wasFull && state.bytes < Self.capacityBytes
            return (.success(item), resumes ? state.resumeReading : nil)
        }
    }

    /// Changes the state unless the sequence has ended, and wakes the readers.
    private func update(_ change: @Sendable (inout State) -> Void) {
        let readers = state.withLock { state in
            if state.end == nil { change(&state) }
            return exchange(&state.readers, with: [])
        }
        for reader in readers { reader.resume() }
    }
}
