// SPDX-License-Identifier: Apache-2.0

internal import Raft

extension SimulatedCluster where Machine: ~Copyable {
    /// Fails the run unless idle members free the cached values and the value files that they no longer need.
    ///
    /// Only a snapshot frees value files, and an abandoned snapshot transfer keeps its files for two more snapshots. So
    /// this requests up to 20 snapshots from each member.
    func demandFreedValues(of members: [SimulatedMember]) {
        guard failure == nil, group.profile.valueFiles.isEnabled else { return }
        var waiting: [SimulatedMember] = members
        var found: String = ""
        for _ in 0..<20 where failure == nil && !waiting.isEmpty {
            for member in waiting { group.snapshots.startSnapshot(on: member) }
            _ = run(within: .seconds(30)) {
                waiting.allSatisfy { $0.replica?.isTakingSnapshot != true }
            }
            waiting.removeAll { member in
                guard let excess = excess(of: member) else { return true }
                found = "\(member.id), after 20 snapshots: \(excess)"
                return false
            }
            if !waiting.isEmpty { run(for: .seconds(1)) }
        }
        guard !waiting.isEmpty else { return }
        group.fail(
            "an idle member frees the values and files that it does not need", found: found,
            expected: "a cache within its limit, and files of at most twice the live values")
    }

    /// Describes the memory or disk space that a member still wastes after a snapshot, or returns nil if there is none.
    private func excess(of member: SimulatedMember) -> String? {
        guard member.replica?.isTakingSnapshot == false else {
            return "its snapshot does not finish"
        }
        let files: SnapshotFiles = SnapshotFiles(disk: member.disk)
        let named: Set<String> = files.namedPaths
        if let path = files.valuePaths.first(where: { !named.contains($0) }) {
            return "no manifest names \(path)"
        }
        guard member.values.isActive, let options = member.values.directory?.options,
            let manifest = files.indexes.last.flatMap(files.manifest)
        else { return nil }
        let figures: ValueStatistics = options.budget.statistics
        let referenced: Int = manifest.addresses.reduce(0) { $0 + Int($1.length) }
        if figures.usage.cachedBytes > min(options.budget.cacheBytes, options.budget.bytes) {
            return "\(figures.usage.cachedBytes) bytes are cached"
        }
        if figures.liveBytes > referenced {
            return
                "\(figures.liveBytes) bytes are retained, but its manifest refers to \(referenced)"
        }
        guard figures.fileBytes > 2 * (figures.liveBytes + options.fileBytes.upperBound) else {
            return nil
        }
        return "its files have \(figures.fileBytes) bytes, of which \(figures.liveBytes) are live"
    }
}
