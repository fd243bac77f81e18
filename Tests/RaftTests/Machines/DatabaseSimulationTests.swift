// SPDX-License-Identifier: Apache-2.0

import RaftSimulation
import SwiftRaftPlatform
import Testing

struct DatabaseSimulationTests {
    /// The first seed and the number of seeds that `Tests/Simulation/database_seeds.py` asks for.
    private static let range: (first: UInt64, count: UInt64)? = {
        guard let first = Process.environment["KVD_DATABASE_SEED"].flatMap({ UInt64($0) }),
            let count = Process.environment["KVD_DATABASE_SEEDS"].flatMap({ UInt64($0) })
        else { return nil }
        return (first, count)
    }()

    /// Together, these seeds find the mutants in `durable_machines.toml`. In 726,102,837, a lone member replays a skipped
    /// command. In 497,027,510, a power cut brings back records that the database had discarded.
    @Test(arguments: [
        (UInt64(1), false), (2, false), (11, false), (1, true), (726_102_837, false),
        (497_027_510, true),
    ])
    func `durable machines survive the faults of chosen seeds`(seed: UInt64, isHosted: Bool) {
        let report = DatabaseRun.run(seed: seed, isHosted: isHosted)
        #expect(report.failure == nil, "\(report)")
        #expect(report.faults > 0 && report.acknowledged > 0)
    }

    @Test(.enabled(if: range != nil, "database_seeds.py runs it"), arguments: [false, true])
    func `durable machines survive the faults of a range of seeds`(isHosted: Bool) throws {
        let (first, count) = try #require(Self.range)
        let traces = Process.environment["KVD_DATABASE_TRACE"] == "1"
        var points: [String: Int] = [:]
        var (acknowledged, faults) = (0, 0)
        for seed in first..<first + count {
            let report = DatabaseRun.run(
                seed: seed, isHosted: isHosted, observer: traces ? { print($0) } : nil)
            #expect(report.failure == nil, "\(report)")
            points.merge(report.points, uniquingKeysWith: +)
            acknowledged += report.acknowledged
            faults += report.faults
        }
        let counts = DatabasePoint.allCases.map { "\($0)=\(points[$0.rawValue] ?? 0)" }
        print(
            "hosted=\(isHosted) first=\(first) seeds=\(count) acknowledged=\(acknowledged) faults=\(faults) "
                + counts.joined(separator: " "))
        guard count >= 300 else { return }
        #expect(DatabasePoint.allCases.filter { points[$0.rawValue] == nil } == [])
    }
}
