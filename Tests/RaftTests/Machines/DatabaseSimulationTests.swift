// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import RaftSimulation
import SwiftRaftPlatform
import Testing

struct DatabaseSimulationTests {
    @Test(arguments: [false, true])
    func `durable machines survive the faults of any seed`(isHosted: Bool) {
        let environment = Process.environment
        let first = environment["KVD_DATABASE_SEED"].flatMap { UInt64($0) } ?? 1
        let count = environment["KVD_DATABASE_SEEDS"].flatMap { UInt64($0) } ?? 1
        let traces = environment["KVD_DATABASE_TRACE"] == "1"
        var points: [String: Int] = [:]
        var (events, acknowledged, faults) = (0, 0, 0)
        for seed in first..<first + count {
            let report = DatabaseRun.run(
                seed: seed, isHosted: isHosted, observer: traces ? { print($0) } : nil)
            if let failure = report.failure { Issue.record("seed \(seed): \(failure)") }
            points.merge(report.points, uniquingKeysWith: +)
            events += report.events
            acknowledged += report.acknowledged
            faults += report.faults
        }
        guard count > 1 else { return }
        let counts = DatabasePoint.allCases.map { "\($0)=\(points[$0.rawValue] ?? 0)" }
        print(
            "hosted=\(isHosted) first=\(first) seeds=\(count) events=\(events) acknowledged=\(acknowledged) "
                + "faults=\(faults) \(counts.joined(separator: " "))")
    }
}
