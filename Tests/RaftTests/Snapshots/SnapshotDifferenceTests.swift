// SPDX-License-Identifier: Apache-2.0

import RaftSimulation
import Testing

@testable import Raft

private func snapshot(_ index: UInt64, bytes: Int, isManifest: Bool = false) -> Snapshot {
    var snapshot = Snapshot(
        last: LogEnd(term: Term(1), index: LogIndex(index)), byteCount: bytes, checksum: 1)
    if isManifest { snapshot.manifestBytes = 100 }
    return snapshot
}

private func noise(_ count: Int, seed: UInt64) -> [UInt8] {
    var random = SplitMix64(seed: seed)
    return (0..<count).map { _ in UInt8(truncatingIfNeeded: random.next()) }
}

/// Two disks, between which a snapshot is sent with the jobs of the reader thread.
private struct DiskPair {
    static let partBytes = 2048
    let senderDisk = RaftSimulation.SimulatedDisk()
    let receiverDisk = RaftSimulation.SimulatedDisk()
    let incoming: Snapshot
    let basis: SnapshotBasis

    init(old: [UInt8], new: [UInt8]) throws {
        incoming = snapshot(2, bytes: new.count)
        basis = try #require(
            SnapshotBasis(
                snapshot(1, bytes: old.count, isManifest: true), for: incoming,
                partBytes: Self.partBytes, seed: 7))
        for (disk, index, bytes) in [(receiverDisk, 1, old), (senderDisk, 2, new)] {
            try disk.createDirectory(SnapshotStore.directory)
            try disk.write(disk.replace(SnapshotStore.path(LogIndex(UInt64(index)))), at: 0, bytes)
        }
    }

    func run(_ job: DifferenceJob, on disk: RaftSimulation.SimulatedDisk) -> LogReader.Done? {
        var store = SnapshotStore(fileSystem: disk, identity: HearingReplica.founding.identity)
        return job.run(on: &store)
    }

    func signature(losing lost: Int? = nil) throws -> BasisSignature {
        var page = SignaturePage(
            term: Term(1), snapshot: incoming, seed: basis.seed, blockBytes: basis.blockBytes,
            blockCount: basis.blockCount)
        var signature = BasisSignature(like: page)
        for first in stride(from: 0, to: basis.blockCount, by: 128) where first != lost {
            let done = run(.sign(basis, first: first), on: receiverDisk)
            guard case .difference(.signed(_, _, let blocks)) = done else { continue }
            (page.first, page.blocks) = (first, blocks)
            guard case .signature(let received) = try overWire(.signature(page)) else { continue }
            signature.add(received)
        }
        return signature
    }

    /// - Returns: The bytes that were sent as they are, and the received file; nil if a delta could not be applied.
    func send(with signature: BasisSignature) throws -> (literalBytes: Int, file: [UInt8]?) {
        var literalBytes = 0
        for start in stride(from: 0, to: incoming.byteCount, by: Self.partBytes) {
            let part = start..<min(incoming.byteCount, start + Self.partBytes)
            let job = DifferenceJob.encode(incoming, part, signature, for: HearingReplica.ids[0])
            guard case .difference(.encoded(var delta, _)) = run(job, on: senderDisk) else { break }
            delta.term = Term(1)
            #expect(try overWire(.delta(delta)) == .delta(delta))
            for case .literal(let bytes) in delta.pieces { literalBytes += bytes.count }
            guard case .snapshotReceived = run(.apply(delta, basis), on: receiverDisk) else {
                return (literalBytes, nil)
            }
        }
        return (literalBytes, receiverDisk.visibleImage("snapshots/incoming"))
    }

    private func overWire(_ message: DifferenceMessage) throws -> DifferenceMessage {
        var writer = ByteWriter()
        message.write(to: &writer)
        var reader = ByteReader(writer.bytes)
        return try DifferenceMessage(from: &reader)
    }
}

struct `A snapshot that is sent by difference` {
    private let old = noise(40_000, seed: 1)

    @Test(arguments: [(0, 0), (10, 10), (0, 333), (333, 0), (1, 2), (5000, 7)])
    func `costs the changed bytes and the blocks around them`(removed: Int, added: Int) throws {
        var new = old
        for start in [31_000, 17_001, 3] {
            new.replaceSubrange(start..<start + removed, with: noise(added, seed: 2))
        }
        let pair = try DiskPair(old: old, new: new)
        let (literalBytes, file) = try pair.send(with: pair.signature())
        #expect(file == new)
        #expect(literalBytes <= 3 * (added + added / 2 + 2 * pair.basis.blockBytes) + 64)
    }

    @Test func `arrives whole if nothing is the same`() throws {
        let new = noise(50_001, seed: 3)
        let pair = try DiskPair(old: old, new: new)
        let (literalBytes, file) = try pair.send(with: pair.signature())
        #expect(file == new && literalBytes == new.count)
    }

    @Test func `copies equal blocks, however many there are`() throws {
        let zeros = [UInt8](repeating: 0, count: 40_000)
        let pair = try DiskPair(old: zeros, new: zeros + zeros)
        let (literalBytes, file) = try pair.send(with: pair.signature())
        #expect(file == zeros + zeros && literalBytes == 0)
    }

    @Test func `copies from only a few places for each part`() throws {
        let old = noise(400_000, seed: 1)
        let new = (0..<3000).flatMap { old[($0 * 2731 % 3000 * 128)...].prefix(128) }
        let pair = try DiskPair(old: old, new: new)
        let (literalBytes, file) = try pair.send(with: pair.signature())
        #expect(file == new && literalBytes > new.count / 4)
    }

    @Test func `includes the blocks of a lost page of the signature`() throws {
        let pair = try DiskPair(old: old, new: old)
        let (literalBytes, file) = try pair.send(with: pair.signature(losing: 128))
        #expect(file == old && (128 * 64..<192 * 64).contains(literalBytes))
    }

    @Test func `is not written from a basis that has been damaged since its signature`() throws {
        let pair = try DiskPair(old: old, new: old)
        let signature = try pair.signature()
        pair.receiverDisk.flipBit(SnapshotStore.path(LogIndex(1)), at: 20_000)
        #expect(try pair.send(with: signature).file == nil)
    }

    // MARK: The exchange

    private static let incoming = snapshot(9, bytes: 10 << 20)

    /// A follower with a snapshot of its own, which has just been sent the first part of another.
    private func follower(takesSignatures: Bool, isManifest: Bool = true) throws -> HearingReplica {
        var member = try HearingReplica.started(isLeader: false)
        member.pretendSnapshot(snapshot(1, bytes: 9 << 20, isManifest: isManifest))
        let part = SnapshotPart(
            term: Term(1), snapshot: Self.incoming, offset: 0, bytes: [1],
            takesSignatures: takesSignatures)
        try member.hear(.snapshotPart(part))
        return member
    }

    @Test(arguments: [true, false], [true, false])
    func `is offered only to a sender that knows it, by a member with value files`(
        takesSignatures: Bool, isManifest: Bool
    ) throws {
        let member = try follower(takesSignatures: takesSignatures, isManifest: isManifest)
        let isOffered = member.replica.snapshots.receiver.basis != nil
        #expect(isOffered == (takesSignatures && isManifest))
    }

    @Test func `is refused if it refers to a basis that the member does not have`() throws {
        var member = try follower(takesSignatures: false)
        let delta = SnapshotDelta(
            term: Term(1), snapshot: Self.incoming, seed: 5, offset: 1, checksum: 0,
            pieces: [.copy(0..<10)])
        try member.hear(.difference(.delta(delta)))
        let withdrawal = SignaturePage(term: Term(1), snapshot: Self.incoming, seed: 5)
        let sent = try member.frames.map { try WireMessage.decode($0.bytes).1 }
        #expect(sent.contains(.difference(.signature(withdrawal))))
    }

    @Test(arguments: [true, false])
    func `continues with whole parts if the receiver withdraws its basis or stays silent`(
        withdraws: Bool
    ) {
        func isDelta(_ job: LogReader.Job) -> Bool {
            if case .snapshot(.difference) = job { true } else { false }
        }
        let (peer, file) = (HearingReplica.ids[1], snapshot(2, bytes: 10_000))
        var (sender, now) = (SnapshotSender(partBytes: 100), MonotonicTime.zero)
        _ = sender.start(file, to: peer, at: now)
        var page = SignaturePage(
            term: Term(1), snapshot: file, seed: 1, blockBytes: 16, blockCount: 10)
        sender.add(page, from: peer, at: now)
        guard case .continues(var jobs) = sender.acknowledge(400, of: file, by: peer, at: now)
        else { return }
        #expect(jobs.map(isDelta) == [true, true, true, true])
        page.blockCount = 0
        if withdraws { sender.add(page, from: peer, at: now) }
        for _ in 0..<(withdraws ? 1 : 8) {
            now = now + .seconds(2)
            jobs = sender.retransmit(at: now)
        }
        #expect(jobs.map(isDelta) == [false])
    }
}

struct `A leader that has lost a value` {
    /// The follower that the leader asks for a snapshot in each of four rounds, in which some followers answer heartbeats.
    private func sources(hearing peers: [MemberID]) throws -> [MemberID?] {
        var leader = try HearingReplica.started(isLeader: true)
        var sources: [MemberID?] = []
        let index = LogIndex(1)
        let reply = HeartbeatReply(term: Term(1), round: 0, received: index, durable: index)
        for _ in 0..<4 {
            for _ in 0..<20 {
                leader.pass(.milliseconds(50))
                for peer in peers { try leader.hear(.message(.heartbeatReply(reply)), from: peer) }
            }
            leader.replica.requestSnapshot(
                covering: index, from: HearingReplica.ids[1...].reversed(), at: leader.now)
            sources.append(
                leader.replica.snapshots.stall(after: leader.replica.applyQueue.applied)?.source)
            _ = leader.replica.transfers.takeCalls()
        }
        return sources
    }

    @Test func `does not wait for a follower that answers no heartbeats`() throws {
        let healthy = HearingReplica.ids[1]
        #expect(try sources(hearing: [healthy]) == [healthy, healthy, healthy, healthy])
    }

    @Test func `asks another follower if one sends no snapshot`() throws {
        let (second, third) = (HearingReplica.ids[1], HearingReplica.ids[2])
        #expect(try sources(hearing: [second, third]) == [third, second, third, second])
    }
}
