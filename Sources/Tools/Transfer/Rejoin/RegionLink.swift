// SPDX-License-Identifier: Apache-2.0

package import KVShipping
package import KVStateMachine
package import RESP
internal import Raft
package import SwiftRaftAdmin

/// The commands with which kvcli inspects a cluster, changes its role and reads its log.
package final class RegionLink {
    /// The node no longer has the log or the snapshot that is needed.
    struct Gone: Error, CustomStringConvertible {
        var description: String { "a group was removed meanwhile: repeat the command" }
    }

    private let name: String
    private let timeout: Duration
    private let servers: [ServerLink.Server]
    private let link: ClusterLink

    /// - Parameter name: What messages call the cluster, such as "the primary".
    package init(_ name: String, _ servers: [ServerLink.Server], timeout: Duration) {
        (self.name, self.servers, self.timeout) = (name, servers, timeout)
        link = ClusterLink(servers, timeout: timeout)
    }

    /// Sends a command that is safe to repeat.
    @discardableResult
    package func call(_ command: [[UInt8]]) throws -> Value {
        func refusal(_ text: String, at address: String, _ code: ExitCode) -> Complaint {
            Complaint("\(name) at \(address) has refused \(command[0].text): \(text)", code)
        }
        guard !servers.isEmpty else {
            throw Complaint(
                "the address of \(name) is unknown: add --primary HOST:PORT,...", .failure)
        }
        do {
            let reply: Value = try link.call(command, retryingFor: timeout)
            guard let text = reply.errorText else { return reply }
            if text.hasPrefix("GONE ") { throw Gone() }
            throw refusal(text, at: link.addresses[0], .failure)
        } catch let failure as ClusterLink.Failure {
            throw failure.isRefusal
                ? refusal(failure.reason, at: failure.address, .noLeader)
                : Complaint(
                    "cannot reach \(name) at \(failure.address): \(failure.reason)", .cannotConnect)
        }
    }

    @discardableResult
    package func region(_ words: [String]) throws -> Value {
        try call((["KV.REGION"] + words).map(\.word))
    }

    package func status() throws -> ReplyFields { ReplyFields(try region(["STATUS"])) }

    package func describe() throws -> ClusterDescription { try ship(.describe).decoded() }

    /// Drops the addresses that lead to other clusters than the expected one, except the last.
    package func describe(expecting cluster: String?) throws -> ClusterDescription {
        while true {
            let found: ClusterDescription = try describe()
            guard let cluster, found.cluster != cluster, link.addresses.count > 1 else {
                return found
            }
            link.use(Array(link.addresses.dropFirst()))
        }
    }

    /// The current position of a group. It has no hash if the group has stopped taking writes.
    package func header(of group: GroupNumber, in cluster: String) throws -> GroupShipment.Header {
        try read(
            .entries(after: LogIndex(1 << 62), offset: 0, count: 0, heartbeat: nil), of: group,
            in: cluster, on: nil
        ).header
    }

    func read(_ read: GroupRead, of group: GroupNumber, in cluster: String, on node: MemberID?)
        throws -> GroupShipment
    {
        try GroupShipment(ship(.read(cluster: cluster, group: group, node: node, read)))
    }

    @discardableResult
    package func ship(_ request: ShipRequest) throws -> [UInt8] {
        guard case .bulk(let bytes) = try call(["KV.SHIP".word, .encoding(request)]) else {
            throw Complaint("unexpected reply to KV.SHIP. Is \(name) kvd?", .failure)
        }
        return bytes
    }

    /// The nodes that have a replica of a group.
    func nodes(of group: GroupNumber) throws -> [MemberID] {
        let ids: [Int] =
            if group == .directory {
                try (call(["KV.MEMBER".word, "LIST".word]).elements ?? []).map(ReplyFields.init)
                    .compactMap { $0.number("id") ?? Int($0.text("id")) }
            } else {
                try GroupList(call(["KV.GROUP".word, "LIST".word]))?.groups.first {
                    $0.id == group
                }?.members ?? []
            }
        return ids.compactMap { MemberID(UInt64(clamping: $0)) }
    }

    /// Opens another connection, for commands that must not be repeated.
    func connect() throws -> ServerLink {
        try call(["PING".word])
        let server: ServerLink.Server =
            servers.first { $0.place == link.addresses[0] } ?? servers[0]
        return try ServerLink(server, timeout: max(timeout, .seconds(60)))
    }
}
