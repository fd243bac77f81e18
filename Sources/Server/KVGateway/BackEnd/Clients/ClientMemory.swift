// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import Raft

/// Owns the member's one budget for client memory, and the queue of clients that wait for some of it.
///
/// Half of ``GatewayOptions/clientMemory`` is granted in order of arrival. The rest is for the bytes that every connection is
/// assured of, and for one *favored* connection at a time that may exceed the limit. So some client always makes progress.
package final class ClientMemory {
    /// The bytes that any client may claim.
    let limit: Int
    package let loans: ValueLoans
    private(set) var largeTurns: LargeTurns = LargeTurns()
    /// The turns of other nodes' clients. Each has a turn of its own node, so one queue for both could deadlock two nodes.
    private(set) var uploadTurns: LargeTurns = LargeTurns()

    private let member: MemberState
    private let clients: ClientTable
    private let assuredBytes: Int
    /// The longest waiting first. Some may have disconnected.
    private var waiting = Queue<Claim>()
    private var favored: Client?
    /// The bytes of long replies that were created in this iteration.
    private var createdBytes = 0
    /// The bytes for long replies that were granted in this iteration.
    private var grantedBytes = 0

    /// A waiting client's request for memory.
    private struct Claim {
        let client: Client
        let bytes: Int
        /// True for the input buffer of a long command; false for a reply.
        let isForInput: Bool
    }

    /// The bytes of long replies that one iteration creates, unless a single reply is longer.
    private static var bytesPerIteration: Int { 16 << 20 }
    /// How many copies of a long command exist on its way: encoded, proposed, numbered, as an entry, and for two followers.
    package static var copiesInFlight: Int { 6 }

    init(_ member: MemberState, _ clients: ClientTable) {
        self.member = member
        self.clients = clients
        limit = member.options.clientMemory / 2
        assuredBytes = member.options.assuredBytes
        loans = ValueLoans(limit: limit, largeBytes: member.options.largeValues.valueBytes)
    }

    var heldBytes: Int { clients.heldBytes + loans.orphanedBytes + member.tracking.tableBytes }

    var collectedBytes: Int { clients.collectedBytes }

    /// True while clients wait for memory.
    var isShort: Bool { !waiting.isEmpty }

    /// When to look for free memory although no message has arrived, in milliseconds.
    var nextCheck: UInt64 { isShort ? member.now + 250 : .max }

    /// The bytes that wait for any client to read them.
    var unreadBytes: Int { clients.outboxes.reduce(0) { $0 + $1.outputBytes } }

    func beginIteration() {
        createdBytes = 0
        grantedBytes = 0
        loans.check(at: member.now)
    }

    /// True if the client may use `bytes` more bytes.
    func hasRoom(for bytes: Int, _ client: Client) -> Bool {
        client.replyBytes + bytes <= assuredBytes || heldBytes + bytes <= limit
            || mayExceedLimit(client)
    }

    /// The client with the large turn must not wait for memory, because those that wait for the turn may hold all of it.
    private func mayExceedLimit(_ client: Client) -> Bool {
        favored === client || largeTurns.holder === client
    }

    /// Queues the client for its turn to hold a ``LargeRequest``, or ends its turn.
    func setLargeTurn(isWanted: Bool, for client: Client) {
        if client.outbox.isLink {
            client.upload = nil
            isWanted ? uploadTurns.add(client) : uploadTurns.remove(client)
        } else {
            isWanted ? largeTurns.add(client) : largeTurns.remove(client)
        }
    }

    /// True if the client may have a reply that has been computed already. One that exceeds the limit is held alone.
    func mayHold(_ bytes: Int, _ client: Client) -> Bool {
        let others = heldBytes - client.replyBytes - member.tracking.tableBytes
        return hasRoom(for: bytes, client) || others <= assuredBytes
    }

    /// Lets the client use `bytes` more bytes, or schedules it when it may. The caller has to count them at once.
    func reserve(_ bytes: Int, for client: Client) -> Bool {
        guard !client.reserved.isWaiting else { return false }
        let granted = client.reserved.granted
        client.reserved.granted = 0
        client.outbox.charge(client)
        if bytes <= granted || hasRoom(for: bytes, client) { return true }
        wait(for: bytes, client)
        return false
    }

    /// Like ``reserve(_:for:)`` for the reply to a read, which also has to fit the client's output and this iteration.
    func reserveReply(_ bytes: Int, for client: Client) -> Bool {
        let output = client.limitedOutputBytes
        if output > 0,
            output + bytes > member.options.maximumOutputBytes || !hasRoom(for: bytes, client)
        {
            // The reply may fit once the client has read its pending output.
            client.reads.awaitsEmptyOutput = true
            client.reserved.granted = 0
            return false
        }
        let isLongIteration = createdBytes > 0 && createdBytes + bytes > Self.bytesPerIteration
        if isLongIteration, client.reserved.granted == 0 {
            if !client.reserved.isWaiting { wait(for: bytes, client) }
            return false
        }
        guard reserve(bytes, for: client) else { return false }
        createdBytes += bytes
        return true
    }

    /// Grants the front end memory for a long command, now or later.
    func reserveInput(_ bytes: Int, for client: Client) {
        let claim = Claim(client: client, bytes: bytes, isForInput: true)
        if hasRoom(for: claim) { grant(claim) } else { waiting.append(claim) }
    }

    /// In a sharded cluster, input gets only a quarter of the limit. The rest is left for the copies that the replicas make.
    private func hasRoom(for claim: Claim) -> Bool {
        guard claim.isForInput, member.view.isSharded else {
            return hasRoom(for: claim.bytes, claim.client)
        }
        return claim.client.replyBytes + claim.bytes <= assuredBytes || mayExceedLimit(claim.client)
            || heldBytes + claim.bytes <= limit / 4
    }

    /// Takes back a grant that a resumed client has not used, and updates its count.
    func settle(_ client: Client) {
        // Otherwise the grant is for the replies to those reads.
        if client.reads.count == 0 { client.reserved.granted = 0 }
        client.outbox.charge(client)
    }

    func forget(_ client: Client) {
        loans.endAll(of: client)
        setLargeTurn(isWanted: false, for: client)
        if favored === client { favored = nil }
    }

    /// Grants memory to waiting clients, in order.
    @inline(__always)
    func grantWaiting() { if isShort { grantInOrder() } }

    private func grantInOrder() {
        if let favored, usesLittle(favored) { self.favored = nil }
        if let holder = largeTurns.holder { grantAll(to: holder) }
        while let claim = waiting.first {
            if claim.client.isOpen {
                guard hasRoom(for: claim) else { break }
                if !claim.isForInput, claim.client.reads.count > 0 {
                    // These replies are created in the next iteration, which must not take long.
                    let total = grantedBytes + claim.bytes
                    guard total <= Self.bytesPerIteration || grantedBytes == 0 else { return }
                    grantedBytes = total
                }
                grant(claim)
            }
            waiting.removeFirst(1)
        }
        guard isShort else { return }
        if favored == nil { chooseFavored() }
        if let favored { grantAll(to: favored) }
        // Bytes in the queues are freed only when they are acknowledged.
        for outbox in clients.outboxes { outbox.requestAcknowledgement() }
    }

    /// Prefers a client that holds much already, and then one that has shown that it reads long replies.
    private func chooseFavored() {
        let open = waiting.elements.lazy.map(\.client).filter(\.isOpen)
        favored =
            open.first { !usesLittle($0) } ?? open.first { $0.backlog.hasTakenLongReply }
            ?? open.first
    }

    private func grantAll(to client: Client) {
        let claims = waiting.elements.filter { $0.client === client }
        guard !claims.isEmpty else { return }
        waiting.removeAll { $0.client === client }
        for claim in claims { grant(claim) }
    }

    /// True if the client uses no more than every connection may.
    private func usesLittle(_ client: Client) -> Bool {
        client.replyBytes <= assuredBytes && !client.backlog.hasLongRequest
            && client.deferred.byteCount <= assuredBytes + member.options.maximumUnreadBytes
    }

    private func wait(for bytes: Int, _ client: Client) {
        client.reserved.isWaiting = true
        waiting.append(Claim(client: client, bytes: max(1, bytes), isForInput: false))
    }

    private func grant(_ claim: Claim) {
        let client = claim.client
        if claim.isForInput { return client.grantInput(claim.bytes) }
        client.reserved.isWaiting = false
        client.reserved.granted = claim.bytes
        client.outbox.charge(client)
        client.schedule()
    }
}
