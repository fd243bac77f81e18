// SPDX-License-Identifier: Apache-2.0

internal import RESP
internal import Raft

/// A member's role in the terms of Redis replication: the one source of `ROLE` and `INFO replication`.
///
/// On the client port every member is a master, because every member accepts writes and some clients refuse to write
/// to a replica. On the Sentinel port only the leader is. Offsets are log indexes.
enum ReplicationRole {
    /// A follower as the leader lists it: its address and replication offset.
    struct Replica {
        let address: HostAndPort
        let offset: UInt64
    }

    /// Only the leader lists replicas, and only those that it can reach.
    case master(offset: UInt64, replicas: [Replica])
    /// `master` is the most recent leader, or nil if there was none yet.
    case replica(offset: UInt64, master: HostAndPort?, isConnected: Bool)

    /// Appends the reply to `ROLE`.
    func append(with writer: ReplyWriter, to out: inout [UInt8]) {
        switch self {
        case .master(let offset, let replicas):
            writer.beginArray(3, to: &out)
            writer.bulk("master", to: &out)
            writer.integer(Int64(clamping: offset), to: &out)
            writer.beginArray(replicas.count, to: &out)
            for replica in replicas {
                writer.beginArray(3, to: &out)
                writer.bulk(replica.address.host, to: &out)
                writer.bulk("\(replica.address.port)", to: &out)
                writer.bulk("\(replica.offset)", to: &out)
            }
        case .replica(let offset, let master, let isConnected):
            writer.beginArray(5, to: &out)
            writer.bulk("slave", to: &out)
            writer.bulk(master?.host ?? "?", to: &out)
            writer.integer(Int64(master?.port ?? 0), to: &out)
            writer.bulk(isConnected ? "connected" : "connect", to: &out)
            writer.integer(Int64(clamping: offset), to: &out)
        }
    }

    /// The fields of `INFO replication`.
    var infoLines: [(name: String, value: String)] {
        switch self {
        case .master(let offset, let replicas):
            var lines = [("role", "master"), ("connected_slaves", "\(replicas.count)")]
            for (number, replica) in replicas.enumerated() {
                let address = "ip=\(replica.address.host),port=\(replica.address.port)"
                lines.append(
                    ("slave\(number)", "\(address),state=online,offset=\(replica.offset),lag=0"))
            }
            return lines + [("master_repl_offset", "\(offset)")]
        case .replica(let offset, let master, let isConnected):
            return [
                ("role", "slave"), ("master_host", master?.host ?? "?"),
                ("master_port", "\(master?.port ?? 0)"),
                ("master_link_status", isConnected ? "up" : "down"),
                ("master_sync_in_progress", "0"), ("slave_repl_offset", "\(offset)"),
                ("slave_read_only", "0"), ("connected_slaves", "0"),
                ("master_repl_offset", "\(offset)"),
            ]
        }
    }
}
