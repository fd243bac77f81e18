// SPDX-License-Identifier: Apache-2.0

internal import Raft

// Damage to value files, which hold the values that a member keeps on disk. A member notices it
// only when it reads the value.
extension SimulatedDisk {
    /// Corrupts durable bytes of a value file.
    /// - Returns: The affected files; none if there are no such bytes.
    func damageValues(_ kind: DiskDamage.Kind, _ random: inout SplitMix64) -> [String] {
        let writes: [LogAtlas.Place] = settledNames(in: ValueDirectory.name).flatMap { name in
            let path: String = "\(ValueDirectory.name)/\(name)"
            guard let file = durableFile(path) else { return [LogAtlas.Place]() }
            return (file.vouched + file.synced).filter { $0.upperBound <= file.durable.count }
                .map { LogAtlas.Place(path: path, range: $0) }
        }
        guard let write = random.pick(writes) else { return [] }
        guard kind == .misdirectedWrite, let target = random.pick(writes.filter { $0 != write })
        else {
            return hit(
                kind == .misdirectedWrite ? .lostWrite : kind, write, in: LogAtlas(self), &random)
        }
        misdirectWrite(write.path, write.range, to: (target.path, target.range.lowerBound))
        return [write.path, target.path]
    }

    /// Whether any snapshot manifest on this disk refers to a value that cannot be read from its value file.
    var hasDamagedValues: Bool { hasDamagedValues(in: SnapshotFiles(disk: self).indexes) }

    /// Whether a snapshot manifest at one of the given log indexes refers to a value that cannot be read from its file.
    func hasDamagedValues(in indexes: some Sequence<LogIndex>) -> Bool {
        let files: SnapshotFiles = SnapshotFiles(disk: self)
        return indexes.contains { index in
            files.manifest(at: index)?.addresses.contains { address in
                let file: SimulatedFile? = durableFile(address.path)
                return address.value(in: file?.durable) == nil
                    || file?.unreadable.contains(where: address.offsets.overlaps) == true
            } ?? false
        }
    }

    /// Creates the marker file that a failed read leaves beside a value file, so that the next start verifies its
    /// values.
    package func markAsSuspect(_ path: String) {
        guard visibleImage(path) != nil else { return }
        let name: String = SimulatedDiskState.split(path).name.prefix(16) + ".suspect"
        state.files.append(SimulatedFile())
        let marker: SimulatedDirectory.Target = .file(state.files.count - 1)
        state.directories[ValueDirectory.name]?.change([(name, marker)])
    }
}
