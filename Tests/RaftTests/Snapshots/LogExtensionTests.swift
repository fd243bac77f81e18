// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft

@Suite struct LogExtensionTests {
    /// The shortest log at which a snapshot is due after one of 800 bytes, or after a manifest.
    private func threshold(
        limit: Int = .max, free: Int? = 1 << 30, applyTime: Interval = .milliseconds(999),
        rank: Int = 0, manifest: (bytes: Int, contentBytes: Int)? = nil
    ) -> Int? {
        var newest = Snapshot(
            last: LogEnd(term: Term(1), index: LogIndex(1)),
            byteCount: manifest?.contentBytes ?? 800, checksum: 1)
        newest.manifestBytes = manifest?.bytes
        return (0...10_000).first { bytes in
            var local = LocalSnapshots(
                newest: newest, logBytes: bytes, minimumLogBytes: 100, extendedLogBytes: limit)
            if let free { local.noteFreeSpace(free) }
            local.noteApplied(for: applyTime)
            return local.isDue(isSending: false, rank: rank)
        }
    }

    @Test func `the log grows to three times the snapshot, and further for a higher rank`() {
        #expect(threshold() == 2400)
        #expect(threshold(rank: 1) == 2700)
    }

    @Test func `the log grows to twelve times a manifest, but only to a third of the data`() {
        #expect(threshold(manifest: (100, 9000)) == 1200)
        #expect(threshold(manifest: (100, 2400)) == 800)
        #expect(threshold(limit: 0, manifest: (100, 9000)) == 400)
    }

    @Test func `the option limits the log, and is off by default`() {
        #expect(threshold(limit: 1000) == 1000)
        #expect(threshold(limit: ReplicaOptions().extendedLogBytes) == 800)
    }

    @Test func `the log is extended only to a 64th of the known free space`() {
        #expect(threshold(free: 64 * 1500) == 1500)
        #expect(threshold(free: 1000) == 800)
        #expect(threshold(free: nil) == 800)
    }

    @Test func `a log that takes a second to replay is not extended`() {
        #expect(threshold(applyTime: .seconds(1)) == 800)
    }
}
