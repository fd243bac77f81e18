// SPDX-License-Identifier: Apache-2.0

internal import KVShipping
internal import KVStateMachine
internal import RESP
internal import Raft

/// Validates `KV.REGION` and `KV.SHIP`.
package enum RegionCommands {
    package static var maximumAddresses: Int { 32 }

    static func region(_ arguments: RequestArguments, on connection: Connection) -> Step {
        let word: String = arguments.string(at: 1).lowercased()
        switch (word, arguments.count) {
        case ("status", 2): return connection.ask(.region(.status))
        case ("forget", 2): return connection.ask(.region(.change(.forget)))
        case ("forget", 3):
            let cluster: String = arguments.string(at: 2)
            guard isClusterID(cluster) else {
                return connection.refuse("ERR expected a cluster id from KV.REGION STATUS")
            }
            return connection.ask(.region(.change(.forgetCluster(cluster))))
        case ("check", 3), ("check", 5...4 + maximumAddresses):
            let peer: RegionRecord.Peer? = arguments.count > 3 ? peer(in: arguments, at: 3) : nil
            guard peer != nil || arguments.count == 3 else { return connection.refuse(invalidPeer) }
            let token: [UInt8] = arguments.bytes(at: 2)
            guard 1...64 ~= token.count else {
                return connection.refuse("ERR expected a token of 1 to 64 bytes")
            }
            return connection.ask(.region(.check(NodeCheckRequest(token: token, peer: peer))))
        case ("promote", 2): return connection.ask(.region(.change(.promote)))
        case ("yield", 4...3 + maximumAddresses), ("follow", 4...3 + maximumAddresses):
            guard let peer = peer(in: arguments, at: 2) else {
                return connection.refuse(invalidPeer)
            }
            return connection.ask(
                .region(.change(word == "yield" ? .yield(to: peer) : .follow(peer))))
        case ("status", _), ("promote", _), ("forget", _), ("yield", _), ("follow", _),
            ("check", _):
            return connection.refuse(ErrorText.wrongArity("kv.region"))
        case _: return connection.refuse(ErrorText.unknownSubcommand(arguments, of: "KV.REGION"))
        }
    }

    static func ship(_ arguments: RequestArguments, on connection: Connection) -> Step {
        // A reply has megabytes, so a connection gets one at a time.
        guard connection.replies.isSettled else { return .wait }
        let bytes: [UInt8] = arguments.bytes(at: 1)
        guard bytes.count <= 16 << 10, let request = try? bytes.decoded() as ShipRequest,
            isValid(request)
        else {
            return connection.refuse(
                "ERR invalid request for KV.SHIP: it is for kvd and kvcli, which may need the same release"
            )
        }
        return connection.ask(.region(.ship(request)))
    }

    package static func isClusterID(_ text: String) -> Bool {
        text.utf8.count == 32 && text.utf8.allSatisfy("0123456789abcdef".utf8.contains)
    }

    private static var invalidPeer: String {
        "ERR expected a cluster id from KV.REGION STATUS, and client addresses as HOST:PORT"
    }

    /// Parses `cluster-id address [address ...]`.
    private static func peer(in arguments: RequestArguments, at start: Int) -> RegionRecord.Peer? {
        let cluster: String = arguments.string(at: start)
        let addresses: [String] = (start + 1..<arguments.count).map { arguments.string(at: $0) }
        guard isClusterID(cluster), addresses.allSatisfy(MemberCommands.isAddress) else {
            return nil
        }
        return RegionRecord.Peer(cluster: cluster, addresses: addresses)
    }

    private static func isValid(_ request: ShipRequest) -> Bool {
        if case .read(_, _, _, _, let hold?) = request { return isClusterID(hold.name) }
        guard case .promoted(let notice) = request else { return true }
        return isClusterID(notice.primary.cluster) && notice.primary.epoch < Promotion.maximumEpoch
            && notice.addresses.count <= maximumAddresses
            && notice.addresses.allSatisfy(MemberCommands.isAddress)
    }
}

extension ErrorText {
    /// It begins as the error of Redis does, which clients look for.
    static let standbyWrite: String =
        "READONLY You can't write against a read only replica. This cluster is a standby or a former primary: use the primary; not executed"
    static let standbyRead: String =
        "READONLY this cluster is not the primary, and serves only stale reads: send READONLY first, or use the primary"
    static let standbyIsEmpty: String =
        "LOADING the standby's first copy is not complete: see kvcli region status"
}
