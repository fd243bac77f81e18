// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import RESP

/// Has a sharded cluster start the snapshots of all groups at one point in time, and owns the connections to their nodes.
struct PointInTime {
    /// A snapshot that has begun.
    struct Source {
        let group: GroupNumber
        let link: ServerLink
        let index: Int64
    }

    private let directory: BackupDirectory
    private let arguments: Arguments
    /// By node id.
    private var links: [String: ServerLink] = [:]

    /// Connects to every node that answers.
    init(_ directory: BackupDirectory, _ arguments: Arguments) throws {
        (self.directory, self.arguments) = (directory, arguments)
        let addresses: [String: String] = try directory.addresses()
        // The advertised addresses may not be reachable from here.
        for endpoint in directory.endpoints where !addresses.values.contains(endpoint) {
            guard let link = try? directory.connectForSnapshots(to: endpoint),
                let reply = try? link.call(["INFO".word, "raft".word]),
                let node = reply.infoFields["raft_id"]
            else { continue }
            links[node] = link
        }
        for (node, address) in addresses where links[node] == nil {
            links[node] = try? directory.connectForSnapshots(to: address)
        }
    }

    /// - Returns: The snapshots, the directory's first; nil if some nodes run a release that cannot do this.
    func begin() throws -> [Source]? {
        let start: ContinuousClock.Instant = .now
        // The limit on the pause of clients. It matters only if an attempt fails.
        var (milliseconds, failures): (Int, Int) = (250, 0)
        while true {
            let reply: Value = try directory.send(
                ["KV.GROUP", "SNAPSHOT", "\(milliseconds)"]
                    + (links.isEmpty ? ["1"] : links.keys.sorted()))
            guard let text = reply.errorText else { return try (reply.elements ?? []).map(source) }
            guard !text.hasPrefix("ERR unknown subcommand"),
                !text.contains("requires machine version")
            else { return nil }
            if text.hasPrefix("TRYAGAIN") {
                (milliseconds, failures) = (min(2 * milliseconds, 2000), failures + 1)
            }
            let limit: Duration = text.hasPrefix("CLUSTERDOWN") ? arguments.timeout : .seconds(600)
            guard reply.isPassingError, failures < 8, .now - start < limit else {
                throw Complaint(
                    "cannot get a snapshot of all groups (\(text)). See: kvcli group status. To copy one replica's data, which may be out of date, add --consistency stale",
                    .noLeader)
            }
            for _ in 0...failures { ServerLink.pause() }
            directory.renewPause()
        }
    }

    private func source(_ row: Value) throws -> Source {
        let numbers: [Int64] = row.elements?.compactMap(\.integer) ?? []
        guard numbers.count == 3, let group = GroupNumber(exactly: numbers[0]),
            let link = links["\(numbers[1])"]
        else {
            throw ServerLink.Broken(reason: "no connection to the node of a snapshot")
        }
        return Source(group: group, link: link, index: numbers[2])
    }
}
