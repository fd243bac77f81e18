// SPDX-License-Identifier: Apache-2.0

internal import KVArchive
internal import KVShipping
internal import KVStateMachine
internal import Raft
internal import SwiftRaftAdmin

/// A snapshot of one group and the log after it, in the files `snapshot` and `log`.
struct GroupDownload {
    let group: GroupNumber
    let folder: Folder
    /// The index of the snapshot.
    let start: LogIndex
    /// The last entry to replay. For a group that has stopped, it is the one before the stop.
    let end: LogIndex
}

/// Downloads the groups of one cluster from a point in their past, with the log since then.
struct HistoryDownloader {
    let link: RegionLink
    let cluster: String
    let scratch: Folder

    private static var partBytes: Int { GroupRead.maximumBytes }

    /// Starts at or before an index if some node can, and otherwise as early as possible.
    func download(_ group: GroupNumber, from wanted: LogIndex) throws -> GroupDownload {
        // A busy node may compact its log during the download.
        for index in [wanted, wanted, LogIndex(.max)] {
            for offer in try offers(of: group, notAfter: index) {
                let folder: Folder = try Folder(in: scratch.path, prefix: "group-\(group)")
                do {
                    try saveSnapshot(offer, of: group, in: folder)
                    let end: LogIndex = try saveLog(after: offer.header, of: group, in: folder)
                    return GroupDownload(
                        group: group, folder: folder, start: offer.header.index, end: end)
                } catch is RegionLink.Gone {
                    folder.remove()
                }
            }
        }
        throw Complaint(
            "group \(group) of cluster \(cluster) compacts its log faster than kvcli downloads it: repeat the command at a quieter time",
            .failure)
    }

    private func offers(of group: GroupNumber, notAfter wanted: LogIndex) throws -> [GroupShipment]
    {
        let request: GroupRead = .oldSnapshot(notAfter: wanted)
        var offers: [GroupShipment] = [try link.read(request, of: group, in: cluster, on: nil)]
        guard offers[0].header.index > wanted else { return offers }
        for node in try link.nodes(of: group) where node != offers[0].header.node {
            guard let offer = try? link.read(request, of: group, in: cluster, on: node) else {
                continue
            }
            offers.append(offer)
            if offer.header.index <= wanted { break }
        }
        return offers.sorted { $0.header.index < $1.header.index }
    }

    private func saveSnapshot(_ offer: GroupShipment, of group: GroupNumber, in folder: Folder)
        throws
    {
        let file: OutputFile = try OutputFile(folder["snapshot"])
        try file.append(offer.bytes)
        if offer.header.index != .zero {
            try SnapshotDownload.copy(partBytes: Self.partBytes) { offsets in
                try offsets.map {
                    try link.read(
                        .snapshot(offer.header.index, offset: $0, count: Self.partBytes), of: group,
                        in: cluster, on: offer.header.node
                    ).bytes
                }
            } to: {
                try file.append($0)
            }
        }
        try file.commit()
    }

    private func saveLog(
        after snapshot: GroupShipment.Header, of group: GroupNumber, in folder: Folder
    ) throws -> LogIndex {
        let file: OutputFile = try OutputFile(folder["log"])
        let current: GroupShipment.Header = try link.header(of: group, in: cluster)
        var decoder: ShipmentDecoder = ShipmentDecoder(after: snapshot.index)
        var beforeStop: LogIndex = snapshot.index
        while decoder.index < current.index {
            let request: GroupRead = .entries(
                after: decoder.index, offset: decoder.offset, count: Self.partBytes, heartbeat: nil)
            let part: [UInt8] = try link.read(request, of: group, in: cluster, on: snapshot.node)
                .bytes
            guard !part.isEmpty else { throw RegionLink.Gone() }
            if let stop = try decoder.decode(part).last(where: \.endsHistory) {
                beforeStop = LogIndex(stop.entry.index.rawValue - 1)
            }
            try file.append(part)
        }
        try file.commit()
        return current.hash == nil ? beforeStop : decoder.index
    }
}
