// SPDX-License-Identifier: Apache-2.0

import BlobStore
import RaftSimulation
import Testing

@testable import Raft

@Suite struct ManifestTests {
    private let path = SnapshotStore.path(LogIndex(1))

    private func filled(hasBudget: Bool = true) throws -> BlobRig {
        let rig = BlobRig(hasBudget: hasBudget)
        try rig.put(0..<5)
        try rig.apply(.put(5, []))
        return rig
    }

    @Test(arguments: [true, false])
    func `a manifest restores the state, with or without a budget`(hasBudget: Bool) throws {
        let rig = try filled()
        try rig.takeSnapshot(at: 1)
        let restarted = BlobRig(on: rig.disk, hasBudget: hasBudget)
        try restarted.load()
        #expect(restarted.applier.machine.stateHash == rig.applier.machine.stateHash)
        #expect(try restarted.holds(0..<5))
        #expect(try restarted.apply(.get(5)) == .found([]))
    }

    @Test func `a manifest has the length, checksum and bytes of the plain snapshot`() throws {
        let (tiered, plain) = (try filled(), try filled(hasBudget: false))
        let manifest = try tiered.takeSnapshot(at: 1)
        #expect(try plain.takeSnapshot(at: 1) == manifest)
        #expect(manifest.manifestBytes == tiered.disk.visibleImage(path)?.count)
        let expected = try #require(plain.disk.visibleImage(path))
        #expect(try tiered.content(of: manifest) == expected)
        for offset in (0...expected.count).reversed() {
            let part = try tiered.snapshots.read(manifest, from: offset, count: 130)
            #expect(part == Array(expected[offset...].prefix(130)), "at \(offset)")
        }
    }

    @Test func `a manifest holds the state at its start, whatever is replaced meanwhile`() throws {
        let rig = try filled()
        try rig.takeSnapshot(at: 1) { try rig.put(0..<5, generation: 1) }
        let restarted = BlobRig(on: rig.disk)
        try restarted.load()
        #expect(try restarted.holds(0..<5))
    }

    @Test func `a flipped bit in any byte of a manifest is detected, and deletes no value`() throws
    {
        let rig = try filled()
        let size = try #require(try rig.takeSnapshot(at: 1).manifestBytes)
        let names = rig.fileNames
        for offset in 0..<size {
            rig.disk.flipBit(path, at: offset)
            let loader = try BlobRig(on: rig.disk).load()
            #expect(loader.newest == nil && loader.damage.count == 1, "at \(offset)")
            rig.disk.flipBit(path, at: offset)
        }
        #expect(rig.fileNames == names)
    }

    @Test(arguments: [true, false])
    func `the older snapshot is deleted only if the values that replace it are intact`(
        isDamaged: Bool
    ) throws {
        let rig = try filled()
        rig.directory.damage.isEnabled = true
        try rig.takeSnapshot(at: 1)
        let older = rig.fileNames
        try rig.put(5..<12)
        let newest = try rig.takeSnapshot(at: 2)
        let name = try #require(rig.fileNames.first { !older.contains($0) })
        if isDamaged {
            let file = try rig.disk.open("\(ValueDirectory.name)/\(name)", .update)
            try rig.disk.write(file, at: 50, [1, 1, 1])
            rig.disk.close(file)
        }
        #expect(try rig.snapshots.keepOnly(newest) == !isDamaged)
        #expect(try SnapshotStore.indexes(in: rig.disk).count == (isDamaged ? 2 : 1))
        #expect((rig.directory.damage.takeNews() != nil) == isDamaged)
    }

    @Test func `a flipped bit in any byte of a value is never sent`() throws {
        let rig = BlobRig()
        try rig.put(0..<2)
        let snapshot = try rig.takeSnapshot(at: 1)
        for offset in 0..<200 {
            rig.disk.flipBit(ValueDirectory.path(1), at: offset)
            #expect(throws: RaftError.self) { try rig.content(of: snapshot) }
            rig.disk.flipBit(ValueDirectory.path(1), at: offset)
        }
        #expect(try rig.content(of: snapshot).count == snapshot.byteCount)
    }

    @Test func `a manifest is refused as a backup`() throws {
        let rig = try filled()
        try rig.takeSnapshot(at: 1)
        let error = #expect(throws: RaftError.self) { try Backup(path, in: rig.disk) }
        #expect(error?.message.contains("is a manifest") == true)
    }

    @Test func `a manifest is refused as an incoming snapshot, even beside its files`() throws {
        let rig = try filled()
        let snapshot = try rig.takeSnapshot(at: 1)
        try rig.snapshots.receive(try #require(rig.disk.visibleImage(path)), at: 0)
        try rig.disk.remove(path)
        let error = #expect(throws: RaftError.self) { try rig.snapshots.adopt(snapshot) }
        #expect(error?.message.contains("is a manifest") == true)
        #expect(try SnapshotStore.indexes(in: rig.disk).isEmpty)
    }

    /// Never change these bytes. They have a reference, a note and a kept value, and name file 7.
    private static let format3 = """
        52616674536e6170030000001402040168656164200700000002000000050000006303e0e16e6f7465070000
        000700000005000000b1f87544207461696c0f00000000000000b92468a8b92468a802000000040000002e00
        00000f000000000000004ba50658000000000c0000000c00000000000000b2bf373e01000000070000000c00
        00004a0000000000000054fdb44d920000000000000075e9ff24
        """

    @Test func `a manifest of format 3 opens`() throws {
        let digits = Self.format3.compactMap(\.hexDigitValue)
        let bytes = stride(from: 0, to: digits.count, by: 2).map { (index: Int) -> UInt8 in
            UInt8(digits[index] * 16 + digits[index + 1])
        }
        let rig = BlobRig()
        try rig.directory.write([ValueChunk(file: 7, offset: 0, bytes: Array("..valueindex".utf8))])
        let file = try rig.disk.open("manifest", .create)
        try rig.disk.write(file, at: 0, bytes)
        let opened = try Manifest("manifest", in: rig.disk, rig.directory)
        let manifest = try #require(opened)
        let content = try manifest.read(0..<manifest.byteCount(of: .content), of: .content)
        #expect(content.dropLast(Snapshot.trailerLength) == Array("head value tail".utf8)[...])
        #expect(manifest.checksum == CRC32C.checksum(content, in: 0..<content.count - 4))
        #expect(try manifest.checkFiles().map(\.number) == [7])

        var local = ByteReader(try manifest.read(5..<41, of: .local))
        #expect(try rig.directory.read(ValueAddress(from: &local)) == Array("value".utf8))
        #expect(try local.read(count: 4) == Array("note".utf8))
        #expect(try rig.directory.read(ValueAddress(from: &local)) == Array("index".utf8))
    }
}
