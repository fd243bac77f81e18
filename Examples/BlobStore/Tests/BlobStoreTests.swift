// SPDX-License-Identifier: Apache-2.0

import BlobStore
import Raft
import RaftSimulation
import Testing

/// The library's own tests, in `Tests/RaftTests/Values`, run this state machine on real nodes with memory budgets.
@Suite struct BlobStoreTests {
    @Test(arguments: UInt64(1)...3)
    func `all members have the same blobs despite faults`(seed: UInt64) {
        var simulation = Simulation<BlobStore>(seed: seed, members: 3, environment: ())
        simulation.clients(4) { random in
            let id = UInt64.random(in: 0..<20, using: &random)
            let bytes = (0..<Int.random(in: 0..<50, using: &random)).map { UInt8($0) }
            return switch Int.random(in: 0..<4, using: &random) {
            case 0: .propose(.delete(id))
            case 1: .propose(.get(id))
            case _: .propose(.put(id, bytes))
            }
        }
        let report = simulation.run(for: .seconds(10))
        #expect(report.failure == nil, "\(report)")
    }
}
