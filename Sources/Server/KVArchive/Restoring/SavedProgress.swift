// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform

/// The files with which an interrupted restore of one group resumes: a part of its snapshot, or a later state.
///
/// Their names hold the snapshot's random nonce, so they are never used for another group or history.
struct SavedProgress {
    /// A snapshot file of the state after some entries.
    struct Checkpoint {
        let name: String
        /// No later entry is in a segment before this one.
        let sequence: Int
        /// No replayed entry has a later order time.
        let time: Int64
    }

    static var prefix: String { "saved-" }

    private let scratch: ScratchDirectory
    private let folder: GroupFolder
    private let snapshot: ArchivedSnapshot

    private var groupPrefix: String { "\(Self.prefix)\(folder.group)-" }
    private var stem: String { "\(groupPrefix)\(String(snapshot.nonce, radix: 16))-" }

    /// Removes what the group has saved for other snapshots.
    init(of snapshot: ArchivedSnapshot, from folder: GroupFolder, in scratch: ScratchDirectory) {
        (self.scratch, self.folder, self.snapshot) = (scratch, folder, snapshot)
        discard { !$0.hasPrefix(stem) }
    }

    var checkpoint: Checkpoint? {
        scratch.savedFiles.filter { $0.hasPrefix(stem) }.compactMap { name -> Checkpoint? in
            let parts: [Substring] = name.dropFirst(stem.count).split(separator: "-")
            guard parts.count == 2, let sequence = Int(parts[0]), let time = Int64(parts[1]) else {
                return nil
            }
            return Checkpoint(name: name, sequence: sequence, time: time)
        }.max { $0.sequence < $1.sequence }
    }

    func path(_ name: String) -> String { "\(scratch.path)/\(name)" }

    /// Makes a file the group's only checkpoint.
    func save(_ file: String, sequence: Int, time: Int64) throws -> Checkpoint {
        let name: String = "\(stem)\(sequence)-\(time)"
        try Files.rename(file, to: path(name))
        discard { $0 != name }
        return Checkpoint(name: name, sequence: sequence, time: time)
    }

    func discard(where condition: (String) -> Bool = { _ in true }) {
        for name in scratch.savedFiles where name.hasPrefix(groupPrefix) && condition(name) {
            try? Files.unlink(path(name))
        }
    }

    /// Downloads the snapshot, or the rest of it.
    func download() throws -> Checkpoint {
        let partial: String = path(stem + "part")
        let isResumed: Bool = Files.exists(partial)
        do { try complete(partial) } catch ArchiveError.damaged where isResumed {
            // The damage may be in the part that was saved.
            discard()
            try complete(partial)
        }
        return try save(partial, sequence: snapshot.start.sequence, time: 0)
    }

    private func complete(_ partial: String) throws {
        let output: FileDescriptor = try Files.open(partial, [.write, .create])
        defer { output.close() }
        let input: FileDescriptor = try Files.open(partial)
        defer { input.close() }
        var (digest, size): (SnapshotDigest, Int) = (SnapshotDigest(), try Files.size(input))
        for offset in stride(from: 0, to: size, by: 4 << 20) {
            digest.add(try Files.pread(input, count: min(4 << 20, size - offset), at: offset))
        }
        try folder.read(snapshot, after: digest) { part in
            try Files.pwrite(output, part, at: size)
            size += part.count
        }
    }
}
