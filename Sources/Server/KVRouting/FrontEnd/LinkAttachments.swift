// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
import KVStateMachine

/// Owns the list of the links whose back ends know one connection, and what each was last told.
struct LinkAttachments {
    private struct Attachment {
        let link: GroupLink
        var backlog: (unsent: Int, excusedLoans: Int) = (0, 0)
        /// True if the next request has to begin a ``RequestChain``.
        var needsChain: Bool = true
        /// True if the connection's latest write to the group took this link.
        var hasLastWrite: Bool = false
    }

    /// The groups that the connection has written to.
    private(set) var writtenGroups: [GroupNumber] = []
    private let connection: ConnectionID
    private let clientID: UInt64
    private var attachments: [Attachment] = []

    init(_ connection: ConnectionID, clientID: UInt64) {
        (self.connection, self.clientID) = (connection, clientID)
    }

    func contains(_ link: GroupLink) -> Bool { index(of: link) != nil }

    func lastWrittenLink(to group: RoutingTable.Group) -> GroupLink? {
        attachments.first {
            $0.hasLastWrite && $0.link.group == group.id && group.replicas.contains($0.link.node)
        }?.link
    }

    /// - Returns: The link's index.
    @inline(__always)
    @discardableResult
    mutating func attach(_ link: GroupLink) -> Int {
        if let index = index(of: link) { return index }
        attachments.append(Attachment(link: link))
        link.connections.insert(connection.index)
        send(.connected(generation: connection.generation, clientID: clientID), on: link)
        return attachments.count - 1
    }

    mutating func remove(_ link: GroupLink) { attachments.removeAll { $0.link === link } }

    /// Call it before a routed request.
    @inline(__always)
    mutating func prepare(_ link: GroupLink, isWrite: Bool, usesChains: Bool) {
        let index: Int = attach(link)
        if attachments[index].needsChain, usesChains {
            attachments[index].needsChain = false
            send(.chain, on: link)
        }
        guard isWrite, !attachments[index].hasLastWrite else { return }
        for other in attachments.indices where attachments[other].link.group == link.group {
            attachments[other].hasLastWrite = other == index
        }
        if !writtenGroups.contains(link.group) { writtenGroups.append(link.group) }
    }

    /// Makes `WAIT` cover the writes that a batch has made for this connection.
    mutating func adoptWrites(of other: LinkAttachments) {
        for attachment in other.attachments where attachment.hasLastWrite {
            prepare(attachment.link, isWrite: true, usesChains: false)
        }
    }

    mutating func forgetWrites() {
        for index in attachments.indices { attachments[index].hasLastWrite = false }
    }

    /// Makes the following requests run under the lock of a pipeline.
    mutating func beginChain(_ number: UInt64, on link: GroupLink) {
        let index: Int = attach(link)
        attachments[index].needsChain = false
        send(.lockedChain(number), on: link)
    }

    mutating func breakChain(on link: GroupLink) {
        if let index = index(of: link) { attachments[index].needsChain = true }
    }

    mutating func breakAllChains() {
        for index in attachments.indices { attachments[index].needsChain = true }
    }

    mutating func notify(_ notice: Notice, on link: GroupLink) {
        attach(link)
        send(notice, on: link)
    }

    func notifyAll(_ notice: Notice) {
        for attachment in attachments {
            if case .disconnected = notice { attachment.link.connections.remove(connection.index) }
            send(notice, on: attachment.link)
        }
    }

    /// Tells each back end of a changed number of unsent bytes.
    @inline(__always)
    mutating func reportBacklog(excusedLoans: Int, _ byteCount: (GroupLink) -> Int) {
        for index in attachments.indices {
            let count: Int = byteCount(attachments[index].link)
            guard (count, excusedLoans) != attachments[index].backlog else { continue }
            attachments[index].backlog = (count, excusedLoans)
            send(
                .backlog(
                    Backlog(
                        unsentBytes: count, replyBytes: count,
                        excused: ExcusedBytes(lent: excusedLoans))),
                on: attachments[index].link)
        }
    }

    @inline(__always)
    private func index(of link: GroupLink) -> Int? { attachments.firstIndex { $0.link === link } }

    private func send(_ notice: Notice, on link: GroupLink) {
        link.outbox.send(.notice(slot: connection.index, notice))
    }
}
