// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import RaftSimulation
import Testing

@Suite struct `Storage: identity and lock` {
    @Test func `an identity comes back as it was stored`() throws {
        let disk = StorageDisk()
        #expect(try Founding.load(from: disk) == nil)
        try StorageRig.founding.store(in: disk)
        #expect(try Founding.load(from: disk) == StorageRig.founding)
        var random = SplitMix64(seed: 1)
        disk.crash(CrashPolicy(.nothing), random: &random)
        #expect(try Founding.load(from: disk) == StorageRig.founding)
    }

    @Test(.slow) func `an interrupted change leaves the old identity or the new one`() throws {
        let peers = [3, 9].map { Peer(id: StorageRig.member($0), address: "[::1]:\($0)") }
        let changed = Founding(
            StorageRig.founding.identity, from: Origin(members: peers), isEstablished: true)
        var seen: Set<Founding> = []
        for step in 0..<12 {
            for (number, policy) in CrashPolicy.all.enumerated() {
                let disk = StorageDisk()
                try StorageRig.founding.store(in: disk)
                disk.stop(after: disk.operationCount + step)
                try? changed.store(in: disk)
                var random = SplitMix64(seed: UInt64(step * 100 + number))
                disk.crash(policy, random: &random)
                let found = try #require(try Founding.load(from: disk))
                #expect(found == changed || found == StorageRig.founding)
                seen.insert(found)
                try changed.store(in: disk)
                #expect(try Founding.load(from: disk) == changed)
            }
        }
        #expect(seen.count == 2)
    }

    @Test func `an identity seen after a kill is on disk before it is used`() throws {
        let disk = StorageDisk()
        disk.stop(after: 4)
        try? StorageRig.founding.store(in: disk)
        disk.kill()
        let seen = try Founding.load(from: disk)
        #expect(seen == StorageRig.founding)
        var random = SplitMix64(seed: 1)
        disk.crash(CrashPolicy(.nothing), random: &random)
        #expect(try Founding.load(from: disk) == seen)
    }

    @Test(.slow) func `a damaged copy is mended from the other`() throws {
        let disk = StorageDisk()
        try StorageRig.founding.store(in: disk)
        let whole = try #require(disk.visibleImage("identity"))
        let half = whole.count / 2
        for offset in Array(0..<whole.count) where offset % half < 200 {
            let copy = disk.clone()
            copy.flipBit("identity", at: offset, bit: offset % 8)
            #expect(try Founding.load(from: copy) == StorageRig.founding)
            #expect(copy.visibleImage("identity") == whole)
        }
        for range in [0..<half, half..<whole.count] {
            let copy = disk.clone()
            copy.makeUnreadable("identity", range)
            #expect(try Founding.load(from: copy) == StorageRig.founding)
            #expect(copy.visibleImage("identity") == whole)
        }
    }

    @Test func `damage to both copies is reported, wherever it is`() throws {
        let disk = StorageDisk()
        try StorageRig.founding.store(in: disk)
        let count = try #require(disk.visibleImage("identity")?.count)
        let length = 0..<60
        for offset in length {
            for isCut in [false, true] {
                let copy = disk.clone()
                if isCut {
                    copy.cut("identity", to: offset)
                } else {
                    copy.flipBit("identity", at: offset, bit: offset % 8)
                    copy.flipBit("identity", at: count / 2 + length.upperBound - 1 - offset)
                }
                let error = #expect(throws: RaftError.self) { try Founding.load(from: copy) }
                #expect(error?.code == .logDamaged)
                #expect(error?.message.hasPrefix("identity is damaged at byte ") == true)
            }
        }
    }

    @Test func `another format version is refused, and not called damaged`() throws {
        let disk = StorageDisk()
        try StorageRig.founding.store(in: disk)
        var bytes = try #require(disk.visibleImage("identity"))
        bytes[12] = 1
        // As version 1 had it: one copy, and its checksum is that of the whole file.
        let checksum = CRC32C.checksum(bytes, in: 12..<bytes.count)
        for byte in 0..<4 { bytes[8 + byte] = UInt8(truncatingIfNeeded: checksum >> (8 * byte)) }
        disk.overwrite("identity", at: 0, with: bytes)
        let error = #expect(throws: RaftError.self) { try Founding.load(from: disk) }
        #expect(error?.code == .invalidConfiguration)
        #expect(error?.message.contains("format version 1") == true)
    }

    @Test func `a log without an identity is not taken for a new directory`() throws {
        var rig = StorageRig()
        try rig.start()
        let error = #expect(throws: RaftError.self) { try Founding.load(from: rig.disk) }
        #expect(error?.code == .logDamaged)
        #expect(error?.message.contains("wal/0000000000000001.log") == true)
    }

    @Test func `a second process is kept out, until the first lets go or ends`() throws {
        let disk = StorageDisk()
        try Storage.lock(disk)
        let error = #expect(throws: RaftError.self) { try Storage.lock(disk) }
        #expect(error?.code == .directoryLocked)
        #expect(error?.message.hasPrefix("the data directory simulated disk is in use") == true)
        disk.kill()
        try Storage.lock(disk)
        Storage.unlock(disk)
        disk.fail(.lock, with: .inputOutput)
        #expect(throws: RaftError(.inputOutput, "lock LOCK: input/output error")) {
            try Storage.lock(disk)
        }
    }

    @Test(arguments: [FileError.Reason.permissionDenied, .readOnly, .notADirectory])
    func `a directory that may not be used is called so, with the reason`(
        _ reason: FileError.Reason
    ) throws {
        let operations: [(StorageDisk.Operation, (StorageDisk) throws -> Void)] = [
            (.lock, { try Storage.lock($0) }),
            (.open, { _ = try Founding.load(from: $0) }),
            (.list, { _ = try Founding.load(from: $0) }),
            (.create, { try StorageRig.founding.store(in: $0) }),
        ]
        for (operation, use) in operations {
            let disk = StorageDisk()
            disk.fail(operation, with: reason)
            let error = #expect(throws: RaftError.self) { try use(disk) }
            #expect(error?.code == .directoryUnusable)
            let why = FileError("", "", reason).description.drop { $0 != ":" }
            #expect(error?.message.contains(why) == true)
        }
    }

    @Test(.slow) func `an established member whose log is gone is refused, not begun anew`() throws
    {
        let disk = StorageDisk()
        var founding = StorageRig.founding
        founding.isEstablished = true
        try Storage.store(founding, salt: 1, options: WriteAheadLog.Options(), in: disk)
        _ = try WriteAheadLog.recover(in: disk, founding: founding, salt: 2)
        for name in try disk.list("wal") { try disk.remove("wal/" + name) }
        #expect {
            _ = try WriteAheadLog.recover(in: disk, founding: founding, salt: 3)
        } throws: {
            ($0 as? RaftError)?.code == .logDamaged
        }
    }
}
