// SPDX-License-Identifier: Apache-2.0

internal import KVArchive
internal import KVStateMachine
internal import Raft
internal import SwiftRaftAdmin

/// Replays the download of one group, and records its changes in a journal.
final class ReplayedGroup {
    let download: GroupDownload
    /// Receives the changes of the entries that are applied from now on.
    var journal: Journal? {
        didSet {
            let news: News = inspect { $0.news }
            (news.isWatched, news.isTracing) = (journal != nil, journal != nil)
        }
    }

    private let folder: Folder
    private let state: StoreReplay
    private var decoder: ShipmentDecoder
    private var decoded: ArraySlice<ShippedEntry> = []
    private var logOffset: Int = 0

    init(_ download: GroupDownload, memoryBytes: Int) throws {
        self.download = download
        folder = try Folder(in: download.folder.path, prefix: "state")
        decoder = ShipmentDecoder(after: download.start)
        state = try StoreReplay(snapshot: "snapshot", beside: folder.path, memoryBytes: memoryBytes)
    }

    func inspect<Value>(_ body: (borrowing KVStore) -> Value) -> Value { state.inspect(body) }

    func advance(to index: LogIndex) throws {
        while state.index < min(index, download.end) {
            if let next = decoded.popFirst() {
                try apply(next)
                continue
            }
            let part: [UInt8] = try download.folder.read("log", logOffset..<logOffset + 1 << 20)
            guard !part.isEmpty else {
                throw Complaint("\(download.folder["log"]) is truncated", .inputOutput)
            }
            (decoded, logOffset) = (try decoder.decode(part)[...], logOffset + part.count)
        }
    }

    /// Applies a command that is not in the log. The replay cannot go on afterwards.
    func execute(_ command: KVCommand) throws { try apply(state.ownEntry(command)) }

    /// Lets the store drop the cold values that reads have loaded. The replay cannot go on afterwards.
    func releaseValues() throws { try apply(state.ownEntry(nil)) }

    /// - Returns: The folder with the file `backup`.
    func writeBackup() throws -> Folder {
        _ = try state.writeBackup()
        return folder
    }

    /// Those of the databases 1 to 15 that the group has; nil unless it is sharded.
    private var databases: Set<UInt8>? {
        inspect { $0.slots }.map { Set($0.owners.databases(of: $0.group)) }
    }

    private func apply(_ entry: ShippedEntry) throws {
        let before: Set<UInt8>? = journal == nil ? nil : databases
        try state.apply(entry)
        if let journal, before != nil {
            entry.forEachCommand { _, bytes in
                var reader: ByteReader = bytes
                if let command = try? KVCommand(from: &reader) { journal.noteRequests(of: command) }
            }
        }
        let (news, time): (News, Int64) = inspect { ($0.news, $0.clusterTime.milliseconds) }
        _ = news.takeMessages()
        journal?.record(
            news, of: download.group, at: time,
            moved: before?.symmetricDifference(databases ?? []) ?? [])
    }
}
