// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine

/// Owns the back end's state for one connection with tracking on.
final class Tracker {
    let client: Client
    var settings: TrackingSettings
    /// The target of `REDIRECT`. It may have disconnected.
    var target: Client?
    /// The requests that have to be found in a ``CommandTrace`` and have no outcome yet, by reply number.
    private(set) var traced: [UInt32: TrackedRequest] = [:]

    private var outgoing: [[UInt8]] = []
    private var outgoingSet: Set<[UInt8]> = []
    private var outgoingBytes = 0
    private var ownOutput = PushedBytes()
    private var targetOutput = PushedBytes()

    /// The bytes of keys above which one batch of invalidations is replaced by a flush.
    private static var maximumOutgoingBytes: Int { 1 << 20 }

    init(_ client: Client, _ settings: TrackingSettings) {
        self.client = client
        self.settings = settings
    }

    var hasOutgoing: Bool { outgoingBytes > 0 }

    /// Adds a key to the next invalidation.
    func invalidate(_ key: [UInt8]) {
        guard outgoingBytes <= Self.maximumOutgoingBytes, outgoingSet.insert(key).inserted else {
            return
        }
        outgoing.append(key)
        outgoingBytes += key.count + Invalidation.keyOverhead
    }

    func takeOutgoing() -> Invalidation {
        defer { (outgoing, outgoingSet, outgoingBytes) = ([], [], 0) }
        return outgoingBytes > Self.maximumOutgoingBytes ? .all : .keys(outgoing)
    }

    func send(_ invalidation: Invalidation, _ memory: ClientMemory, _ options: GatewayOptions) {
        ownOutput.send(
            .invalidate(invalidation), bytes: invalidation.byteCount, to: client, memory, options)
    }

    func redirect(_ invalidation: Invalidation, _ memory: ClientMemory, _ options: GatewayOptions) {
        guard let target else { return }
        let bytes = invalidation.byteCount
        guard target.isOpen, target.wantsEvents else {
            return ownOutput.send(.redirectBroken, bytes: bytes, to: client, memory, options)
        }
        let event = TrackingEvent.redirected(invalidation, isBroadcast: settings.mode == .broadcast)
        targetOutput.send(event, bytes: bytes, to: target, memory, options)
    }

    /// - Parameter pipeline: The most requests that a connection can have in flight.
    func addTraced(_ request: TrackedRequest, pipeline: Int) {
        // A request that the back end refuses never gets an outcome.
        if traced.count > 2 * pipeline {
            // unordered: the result is a dictionary
            traced = traced.filter { request.reply &- $0.key <= pipeline }
        }
        traced[request.reply] = request
        traced[request.reply]?.keys = []
    }

    func takeTraced(reply: UInt32) -> TrackedRequest? { traced.removeValue(forKey: reply) }

    /// Forgets the traced requests if none of them can get an outcome.
    func forgetRefusedRequests() { if client.isIdle { traced = [:] } }
}

/// Owns an upper bound of the invalidations that one client has not read, and disconnects a client that is too far behind.
private struct PushedBytes {
    private var count = 0

    mutating func send(
        _ event: TrackingEvent, bytes: Int, to client: Client, _ memory: ClientMemory,
        _ options: GatewayOptions
    ) {
        guard client.wantsEvents else { return }
        // A long reply that the client is still reading is no reason to disconnect it.
        count = min(count, client.replyBytes)
        let fits =
            count <= options.assuredBytes
            || count + bytes <= options.maximumPushedBytes && memory.hasRoom(for: bytes, client)
        guard fits else { return client.evict(.unreadMessages) }
        count += bytes
        client.send(.tracking(event), byteCount: bytes)
    }
}
