// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import SwiftRaftPlatform
import Testing

@testable import Raft

struct DurableStoreTests {
    @Test(arguments: [false, true])
    func `a rebuild keeps files that the log has not confirmed`(isRefused: Bool) async throws {
        let probe = Locked(FileRows.Probe())
        let group = try MachineGroup<Durable<FileRows>>(probe)
        try await group.start().insert(1)
        try await group.stop()
        let files = try FileRows(directory: group.path() + "/machine", probe)
        let header = try #require(DurableHeader(try files.metadata(for: 0)))
        let location = DurableLocation(
            dataDirectory: group.path(), cluster: header.cluster, snapshot: .zero
        ) { false }
        let store = DurableStore<FileRows>(at: location, probe)
        #expect(store.replayEnd == header.index)
        // The replay ends without the command that the files reflect.
        if isRefused {
            store.finishEntry(LogEnd(term: header.term, index: header.index), followsSkip: false)
        }
        store.invalidate()
        #expect(Files.exists(group.path() + "/machine.complete"))
    }
}
