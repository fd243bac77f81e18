// SPDX-License-Identifier: Apache-2.0

import Raft
import Testing

@testable import RaftSimulation

@Suite struct `A member that is started on a copy of its directory` {
    private let cluster = Cluster.running()
    private let id: MemberID

    init() {
        id = cluster.followers[0]
        cluster.toleratesRefusals = true
    }

    /// Stops the member, and returns a copy of its disk.
    @discardableResult private func stop() -> SimulatedDisk {
        cluster.inject(.crash(.member(id), .kill, downFor: nil))
        return cluster.disk(of: id).clone()
    }

    /// Starts the member, and returns why it refused, if it did.
    @discardableResult private func start(on disk: SimulatedDisk? = nil) -> String? {
        if let disk { cluster.member(id).disk = disk }
        cluster.start([id])
        cluster.run(for: .seconds(1))
        #expect(cluster.refusal(of: id).map { $0.code == .directoryUnusable } ?? true)
        return cluster.refusal(of: id)?.message
    }

    @Test func `refuses a copy from before its last start, and accepts the original`() {
        let copy = stop()
        start()
        let original = stop()
        let operations = copy.operationCount
        #expect(start(on: copy)?.contains("is an old copy") == true)
        // It has only taken the lock and synced the directory.
        #expect(copy.operationCount - operations <= 2)
        #expect(start(on: original) == nil)
    }

    @Test func `accepts a copy that was taken after it stopped`() {
        stop()
        start()
        #expect(start(on: stop()) == nil)
        cluster.finish()
    }

    @Test func `refuses a directory that a copy was written over`() throws {
        let old = try stop().list("")
        start()
        let mixed = stop()
        for name in old where name.hasPrefix("start-") {
            mixed.close(try mixed.open(name, .create))
        }
        #expect(start(on: mixed)?.contains("was copied over") == true)
    }

    @Test func `refuses while the original runs`() {
        cluster.inject(.startTwice(.member(id)))
        #expect(cluster.count(of: .startedTwice) == 1)
        cluster.finish()
    }
}
