// SPDX-License-Identifier: Apache-2.0

import RaftSimulation
import Testing

@testable import Raft

/// What a machine reads of its state where that lies on disk.
@Suite struct `Storage: a state that stays on disk` {
    private let disk = StorageDisk()
    private let body = (0..<20_000).map { UInt8(truncatingIfNeeded: $0 / 7) }
    private let last = LogEnd(term: Term(1), index: LogIndex(5))

    /// Written in parts, behind 10 bytes that are not the machine's.
    private func stored() throws -> StoredState {
        var store = SnapshotStore(fileSystem: disk, identity: StorageRig.founding.identity)
        try store.begin(
            Origin(last: last, members: StorageRig.founding.origin.members), preamble: 10)
        try store.append([UInt8](repeating: 9, count: 10) + body[..<5000])
        try store.append(Array(body[5000...]))
        return try #require(try store.finish()?.1)
    }

    @Test func `any of its bytes can be read, also when the snapshot was thrown away`() throws {
        let state = try stored()
        try disk.remove(SnapshotStore.path(last.index))
        #expect(state.count == body.count)
        for range in [0..<0, 0..<1, 4000..<4200, 4086..<8192, 0..<20_000, 19_999..<20_000] {
            #expect(state.read(range) == Array(body[range]))
        }
    }

    @Test func `after a restart it is read in place as well, sessions apart`() throws {
        _ = try stored()
        let saved = try SnapshotStore.open(
            SnapshotStore.path(last.index), in: disk, identity: StorageRig.founding.identity)
        let state = saved.body
        #expect(state.dropFirst(10).read(100..<200) == Array(body[100..<200]))
        #expect(saved.snapshot.last == last)
    }

    @Test
    func
        `a byte that has changed is noticed by who reads its page, and from then on nothing is read`()
        throws
    {
        let state = try stored()
        let file = try disk.open(SnapshotStore.path(last.index), .update)
        try disk.write(file, at: 9000, [0xFF])
        disk.close(file)
        #expect(state.read(0..<4000) != nil && state.failure == nil)
        #expect(state.read(8000..<8500) == nil)
        #expect(state.failure?.code == .logDamaged)
        #expect(state.read(0..<4000) == nil)
    }
}
