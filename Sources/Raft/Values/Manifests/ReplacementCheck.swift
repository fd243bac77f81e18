// SPDX-License-Identifier: Apache-2.0

/// Verifies a manifest's values before the previous snapshot, which may hold their last intact copies, is deleted.
struct ReplacementCheck {
    let fileSystem: any FileSystem
    let values: ValueDirectory

    /// Whether the values of a snapshot are intact, apart from those in files that the previous snapshot names too.
    ///
    /// Deleting the previous snapshot cannot lose a shared file. So each file is read only once, and the cost is
    /// proportional to the recent writes. A damaged value is reported for repair.
    /// - Throws: `.logDamaged` or `.inputOutput` if the manifest cannot be read, or if damaged values cannot be repaired singly.
    func hasIntactValues(_ newest: LogIndex) throws(RaftError) -> Bool {
        guard values.exists, let manifest = try open(newest) else { return true }
        let indexes: [LogIndex] = try reporting { () throws(FileError) in
            try SnapshotStore.indexes(in: fileSystem)
        }
        guard let previous = indexes.first(where: { $0 < newest }) else { return true }
        let shared: Set<UInt32>
        do throws(RaftError) { shared = Set(try open(previous)?.files.map(\.number) ?? []) } catch {
            // The previous snapshot is damaged and could not restore any value, so deleting it loses nothing.
            if error.code == .logDamaged { return true }
            throw error
        }
        guard manifest.files.contains(where: { !shared.contains($0.number) }) else { return true }
        for block in 0..<manifest.blockCount {
            for address in try manifest.addresses(inBlock: block).addresses
            where !shared.contains(address.file) {
                do throws(RaftError) { _ = try values.read(address) } catch {
                    guard values.damage.isEnabled else { throw error }
                    values.damage.report(address, error)
                    return false
                }
            }
        }
        return true
    }

    private func open(_ index: LogIndex) throws(RaftError) -> Manifest? {
        try Manifest(SnapshotStore.path(index), in: fileSystem, values)
    }
}
