// SPDX-License-Identifier: Apache-2.0

import BlobStore
import RaftSimulation
import Testing

@testable import Raft

@Suite struct ValueFileTests {
    @Test func `after a power failure at any operation, every snapshot has all of its values`()
        throws
    {
        var random = SplitMix64(seed: 1)
        for operation in 0... {
            let rig = BlobRig()
            rig.disk.stop(after: operation)
            var finished: UInt64 = 0
            do {
                for index in UInt64(1)...3 {
                    try rig.put(0..<4, generation: Int(index))
                    try rig.takeSnapshot(at: index)
                    finished = index
                }
            } catch {
                try #require(rig.disk.isStopped, "\(error)")
            }
            let drawn = CrashPolicy.all.randomElement(using: &random)
            for policy in [CrashPolicy(.nothing), try #require(drawn)] {
                let disk = rig.disk.clone()
                disk.crash(policy, random: &random)
                let indexes = try SnapshotStore.indexes(in: disk)
                #expect((indexes.first ?? .zero).rawValue >= finished, "\(operation), \(policy)")
                for index in indexes {
                    let restarted = BlobRig(on: disk)
                    #expect(try restarted.load().damage.isEmpty, "\(operation), \(policy)")
                    #expect(try restarted.holds(0..<4, generation: Int(index.rawValue)))
                    try disk.remove(SnapshotStore.path(index))
                }
            }
            guard rig.disk.isStopped else {
                #expect(rig.disk.visibleImage(ValueDirectory.path(1)) == nil)
                return
            }
        }
    }

    @Test func `the files of a manifest that is being sent outlive its name`() throws {
        let rig = BlobRig()
        try rig.put(0..<4)
        let sent = try rig.takeSnapshot(at: 1)
        let expected = try rig.content(of: sent)
        for index in UInt64(2)...4 {
            _ = try rig.snapshots.read(sent, from: 0, count: 10)
            try rig.put(0..<4, generation: Int(index))
            try rig.takeSnapshot(at: index)
        }
        #expect(try !SnapshotStore.indexes(in: rig.disk).contains(LogIndex(1)))
        #expect(try rig.content(of: sent) == expected)
        try rig.takeSnapshot(at: 5)
        #expect(rig.disk.visibleImage(ValueDirectory.path(1)) == nil)
    }

    @Test func `a snapshot of a later format keeps all value files`() throws {
        let rig = BlobRig()
        try rig.put(0..<4)
        try rig.takeSnapshot(at: 1)
        let names = rig.fileNames
        rig.disk.overwrite(SnapshotStore.path(LogIndex(1)), at: 8, with: [4])
        _ = try? BlobRig(on: rig.disk).load()
        #expect(!names.isEmpty && rig.fileNames == names)
    }

    @Test func `a damaged value that a restore reads makes the manifest count as damaged`() throws {
        let rig = BlobRig()
        try rig.put(0..<4)
        try rig.takeSnapshot(at: 1)
        rig.disk.flipBit(ValueDirectory.path(1), at: 0)
        let directory = BlobRig(on: rig.disk).directory
        let restore = Applier<BlobStore>.restoration((), values: directory)
        let bytes = sampleBlob(0)
        let first = ValueAddress(
            file: 1, offset: 0, length: 100, checksum: CRC32C.checksum(bytes, in: bytes.indices))
        let reading = Restoration(values: directory) { saved throws(RaftError) in
            _ = try directory.read(first)
            return try restore(saved)
        }
        let loader = try SnapshotLoader(
            in: rig.disk, of: BlobRig.identity, lastTrusted: nil, reading)
        #expect(loader.newest == nil && loader.damage.count == 1)
        #expect(directory.suspects == [1])
    }

    @Test func `compaction frees dead space over time, and keeps every value`() throws {
        let rig = BlobRig()
        try rig.put(0..<60)
        for id in UInt64(0)..<60 where id % 3 != 0 { try rig.apply(.delete(id)) }
        let files = try #require(rig.applier.values?.files)
        try rig.wait(.seconds(1))
        #expect(files.isCompacting)
        #expect((1...300).contains(files.statistics.compactedBytes))
        for _ in 0..<20 { try rig.wait(.seconds(1)) }
        #expect(!files.isCompacting)
        try rig.takeSnapshot(at: 1)
        #expect(rig.fileNames.count <= 10)
        #expect(try rig.holds(stride(from: 0, to: 60, by: 3)))
    }
}
