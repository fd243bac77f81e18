// SPDX-License-Identifier: Apache-2.0

import KVSimulation
import Synchronization

/// Sums the coverage points of the caching workloads over the seeds of `raftsim coverage`.
final class CachingCoverageTable: Sendable {
    private let runs: Mutex<[[CachingCoveragePoint: Int]]> = Mutex([])

    func add(_ counts: [CachingCoveragePoint: Int]) { runs.withLock { $0.append(counts) } }

    /// The points that no run has reached. It is empty if no seed has run the caching workloads.
    var missing: [CachingCoveragePoint] {
        let runs: [[CachingCoveragePoint: Int]] = runs.withLock { $0 }
        return CachingCoveragePoint.allCases.filter { point in
            !runs.isEmpty && runs.allSatisfy { $0[point] == nil }
        }
    }

    var text: String {
        let runs: [[CachingCoveragePoint: Int]] = runs.withLock { $0 }
        guard !runs.isEmpty else { return "" }
        var text: String = ""
        for point in CachingCoveragePoint.allCases {
            let counts: [Int] = runs.compactMap { $0[point] }
            let (name, sum): (String, String) = ("\(point)", "\(counts.reduce(0, +))")
            let space: String = String(repeating: " ", count: max(1, 40 - name.count - sum.count))
            text +=
                "\(name)\(space)\(sum) times in \(counts.count) of \(runs.count) caching runs\n"
        }
        guard !missing.isEmpty else { return text }
        let names: String = missing.map { "\($0)" }.joined(separator: ", ")
        return text + "coverage points not reached in \(runs.count) caching runs: \(names)\n"
    }
}
