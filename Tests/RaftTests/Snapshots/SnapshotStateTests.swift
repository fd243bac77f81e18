// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Raft

private func snapshot(_ index: UInt64, bytes: Int = 100) -> Snapshot {
    Snapshot(last: LogEnd(term: Term(1), index: LogIndex(index)), byteCount: bytes, checksum: 1)
}

private let epoch = MonotonicTime.zero + .seconds(1)

@Suite struct LocalSnapshotsTests {
    private func taken(_ indexes: UInt64...) -> LocalSnapshots {
        var local = LocalSnapshots(newest: nil, logBytes: 0, minimumLogBytes: 800)
        for index in indexes {
            local.begin(through: snapshot(index).last, laterLogBytes: 0)
            _ = local.finish(snapshot(index))
        }
        return local
    }

    @Test
    func `a snapshot is due when the log is as large as the last one, later for a higher rank`() {
        var local = LocalSnapshots(
            newest: snapshot(1, bytes: 1600), logBytes: 1599, minimumLogBytes: 800)
        #expect(!local.isDue(isSending: false, rank: 0))
        local.noteAppended(byteCount: 1)
        #expect(local.isDue(isSending: false, rank: 0))
        #expect(!local.isDue(isSending: false, rank: 1))
    }

    @Test func `a full disk takes the next snapshot as soon as the log has grown again`() {
        var local = LocalSnapshots(newest: nil, logBytes: 5000, minimumLogBytes: 8000)
        local.requestToReclaimSpace(applied: LogIndex(1), at: epoch)
        local.begin(through: snapshot(1).last, laterLogBytes: 0)
        _ = local.finish(snapshot(1))
        local.noteAppended(byteCount: 25)
        local.requestToReclaimSpace(applied: LogIndex(2), at: epoch)
        #expect(!local.isRequested)
        local.noteAppended(byteCount: 1)
        local.requestToReclaimSpace(applied: LogIndex(3), at: epoch)
        #expect(local.isRequested)
    }

    @Test func `during a replay, only the applied part of the log counts`() {
        var local = LocalSnapshots(newest: nil, logBytes: 2000, minimumLogBytes: 800)
        local.noteApplied(byteCount: 799)
        #expect(!local.isDue(isSending: false, rank: 0, isReplaying: true))
        local.noteApplied(byteCount: 1)
        #expect(local.isDue(isSending: false, rank: 0, isReplaying: true))
        local.begin(through: snapshot(1).last, laterLogBytes: local.unappliedBytes)
        local.noteApplied(byteCount: 100)
        _ = local.finish(snapshot(1))
        #expect(local.logBytes == 1200 && local.unappliedBytes == 1100)
    }

    @Test func `a snapshot is due when a short log would take long to replay`() {
        var local = taken()
        local.noteApplied(for: .seconds(9))
        #expect(!local.isDue(isSending: false, rank: 0))
        local.noteApplied(for: .seconds(1))
        #expect(local.isDue(isSending: false, rank: 0))
    }

    @Test func `a transfer delays the next snapshot until the log is four times as long`() {
        var local = taken()
        local.noteAppended(byteCount: 3199)
        #expect(!local.isDue(isSending: true, rank: 0))
        local.noteAppended(byteCount: 1)
        #expect(local.isDue(isSending: true, rank: 0))
    }

    @Test func `after a failure the log must grow before the next attempt`() {
        var local = taken()
        local.noteAppended(byteCount: 800)
        local.begin(through: snapshot(5).last, laterLogBytes: 0)
        local.abandon()
        #expect(!local.isDue(isSending: false, rank: 0))
        local.noteAppended(byteCount: 200)
        #expect(local.isDue(isSending: false, rank: 0))
    }

    @Test func `at most four parts wait for the disk`() {
        var local = taken()
        local.begin(through: snapshot(5).last, laterLogBytes: 0)
        for _ in 0..<4 {
            #expect(local.nextStep == .part)
            local.partQueued(isLast: false)
        }
        #expect(local.nextStep == .room)
        local.partWritten()
        #expect(local.nextStep == .part)
    }

    @Test func `a finished snapshot leaves only the later entries counted`() {
        var local = taken()
        local.noteAppended(byteCount: 1000)
        local.begin(through: snapshot(5).last, laterLogBytes: 30)
        local.noteAppended(byteCount: 12)
        let accepted = [local.finish(snapshot(4)), local.finish(snapshot(5))]
        #expect(accepted == [false, true])
        #expect(local.logBytes == 42 && local.index == LogIndex(5))
    }

    @Test func `compaction waits for a slow follower for four snapshots`() {
        var local = taken(5, 9)
        let indexes = (0..<5).map { _ in
            local.compactionIndex(slowestFollower: LogIndex(2)).rawValue
        }
        #expect(indexes == [2, 2, 2, 2, 5])
    }

    @Test(arguments: [true, false])
    func `the snapshot in progress replaces a damaged one, unless it fails`(succeeds: Bool) {
        var local = taken(5)
        local.begin(through: snapshot(9).last, laterLogBytes: 0)
        local.markDamaged(at: LogIndex(5))
        if succeeds { _ = local.finish(snapshot(9)) } else { local.abandon() }
        #expect(local.isRequested == !succeeds)
    }

    @Test func `only damage to the newest snapshot requests a new one`() {
        var local = taken(5, 9)
        local.markDamaged(at: LogIndex(5))
        #expect(!local.isRequested && local.candidateToKeepAlone == snapshot(9))
        local.markDamaged(at: LogIndex(9))
        #expect(local.isRequested && local.candidateToKeepAlone == nil)
    }
}

@Suite struct FullDiskSnapshotTests {
    @Test func `a snapshot with a damaged value is checked again later`() {
        var local = LocalSnapshots(newest: nil, logBytes: 0, minimumLogBytes: 100)
        for index: UInt64 in [5, 9] {
            local.begin(through: snapshot(index).last, laterLogBytes: 0)
            _ = local.finish(snapshot(index))
        }
        local.keepPrevious(beside: snapshot(9), at: epoch)
        local.reconsiderPrevious(at: epoch + .seconds(9))
        #expect(local.candidateToKeepAlone == nil)
        local.reconsiderPrevious(at: epoch + .seconds(10))
        #expect(local.candidateToKeepAlone == snapshot(9))
    }

    @Test func `a snapshot that was to free files is repeated after it has failed`() {
        var local = LocalSnapshots(newest: nil, logBytes: 0, minimumLogBytes: 100)
        local.requestToFreeFiles(hasNewFiles: false, at: epoch)
        #expect(!local.isRequested)
        local.requestToFreeFiles(hasNewFiles: true, at: epoch)
        #expect(local.isRequested)
        local.begin(through: snapshot(5).last, laterLogBytes: 0)
        local.abandon()
        local.requestToFreeFiles(hasNewFiles: true, at: epoch + .seconds(1))
        #expect(!local.isRequested)
        local.requestToFreeFiles(hasNewFiles: false, at: epoch + .seconds(10))
        #expect(local.isRequested)
    }
}

@Suite struct SnapshotSenderTests {
    private let follower = HearingReplica.ids[1]
    private let file = snapshot(5, bytes: 65)

    private func offsets(_ jobs: [LogReader.Job]) -> [Int] {
        jobs.compactMap {
            if case .snapshot(.read(_, let offset, _, _)) = $0 { offset } else { nil }
        }
    }

    /// The offsets that a receipt leads to; nil if it completes the transfer.
    private func acknowledge(
        _ byteCount: Int, _ sender: inout SnapshotSender, at now: MonotonicTime = epoch
    ) -> [Int]? {
        switch sender.acknowledge(byteCount, of: file, by: follower, at: now) {
        case .continues(let jobs): offsets(jobs)
        case .delivered: nil
        }
    }

    @Test func `four parts are in flight, and each receipt releases more`() {
        var sender = SnapshotSender(partBytes: 10)
        let first = offsets(sender.start(file, to: follower, at: epoch))
        let later = [10, 40, 65].map { acknowledge($0, &sender) }
        #expect(first == [0, 10, 20, 30])
        #expect(later == [[40], [50, 60], nil])
        #expect(!sender.isSending)
    }

    @Test func `a transfer follows a follower that is ahead or has started over`() {
        var sender = SnapshotSender(partBytes: 10)
        _ = sender.start(file, to: follower, at: epoch)
        let reads = [50, 0].map { acknowledge($0, &sender) }
        #expect(reads == [[50, 60], [0, 10, 20, 30]])
    }

    @Test func `transfers that keep failing back off, and delay no snapshot`() {
        var sender = SnapshotSender(partBytes: 10)
        _ = sender.start(file, to: follower, at: epoch)
        _ = [20, 0].map { acknowledge($0, &sender) }
        #expect(sender.holdsLog)
        var (now, pauses) = (epoch, [Int]())
        for _ in 0..<6 {
            _ = [20, 0].map { acknowledge($0, &sender, at: now) }
            #expect(!sender.isSending && sender.isSuspended(follower))
            let pause = (1...20).first {
                sender.heard(from: follower, at: now + .seconds(UInt64($0)))
            }
            pauses.append(pause ?? 0)
            now = now + .seconds(20)
            _ = sender.start(file, to: follower, at: now)
            #expect(sender.isSending && !sender.holdsLog)
        }
        #expect(pauses == [1, 2, 4, 8, 16, 16])
        _ = acknowledge(65, &sender, at: now)
        _ = sender.start(file, to: follower, at: now)
        #expect(sender.holdsLog)
    }

    @Test func `a transfer ends if a running follower never stores its first part`() throws {
        var sender = SnapshotSender(partBytes: 10)
        _ = sender.start(file, to: follower, at: epoch)
        for _ in 0..<9 {
            let now = try #require(sender.deadline)
            _ = sender.heard(from: follower, at: now)
            _ = sender.cancelStalled(at: now)
            _ = sender.retransmit(at: now)
        }
        #expect(!sender.isSending && sender.isSuspended(follower))
    }

    @Test func `an overtaken receipt causes no retransmission`() {
        var sender = SnapshotSender(partBytes: 10)
        _ = sender.start(file, to: follower, at: epoch)
        let reads = [20, 10, 30].map { acknowledge($0, &sender) }
        #expect(reads == [[40, 50], [], [60]])
    }

    @Test func `a lower count is believed when it answers a retransmission`() throws {
        var sender = SnapshotSender(partBytes: 10)
        _ = sender.start(file, to: follower, at: epoch)
        _ = acknowledge(40, &sender)
        let now = try #require(sender.deadline)
        _ = sender.retransmit(at: now)
        let reads = acknowledge(10, &sender, at: now)
        #expect(reads == [10])
    }

    @Test func `retransmission sends one part, and backs off to two seconds`() throws {
        var sender = SnapshotSender(partBytes: 10)
        _ = sender.start(file, to: follower, at: epoch)
        var (now, waits) = (epoch, [UInt64]())
        for _ in 0..<7 {
            let deadline = try #require(sender.deadline)
            waits.append((deadline - now).nanoseconds / 1_000_000)
            now = deadline
            let reads = offsets(sender.retransmit(at: now))
            #expect(reads == [0])
        }
        #expect(waits == [100, 200, 400, 800, 1600, 2000, 2000])
    }

    /// The link carries frames in order, and a heartbeat is answered once the parts before it have passed.
    @Test(arguments: [(1, 50), (1, 250), (4, 50), (8, 50), (8, 12)])
    func `transfers that share a slow link send few parts twice`(groups: Int, ticksPerPart: Int) {
        let large = snapshot(5, bytes: 40)
        var senders = Array(repeating: SnapshotSender(partBytes: 1), count: groups)
        var received = Array(repeating: 0, count: groups)
        var link: [(arrival: Int, group: Int, offset: Int?)] = []
        var (tick, free) = (0, 0)
        func send(_ offsets: [Int?], _ group: Int) {
            for offset in offsets {
                free = max(free, tick) + (offset == nil ? 0 : ticksPerPart)
                link.append((free, group, offset))
            }
        }
        for group in senders.indices {
            send(offsets(senders[group].start(large, to: follower, at: epoch)), group)
        }
        while tick < 4 * 40 * groups * ticksPerPart, received.contains(where: { $0 < 40 }) {
            tick += 1
            let now = epoch + .milliseconds(10) * UInt64(tick)
            while let (arrival, group, offset) = link.first, arrival <= tick {
                link.removeFirst()
                if offset == received[group] { received[group] += 1 }
                if senders[group].heard(from: follower, at: now) {
                    send(offsets(senders[group].start(large, to: follower, at: now)), group)
                }
                guard offset != nil,
                    case .continues(let jobs) = senders[group].acknowledge(
                        received[group], of: large, by: follower, at: now)
                else { continue }
                send(offsets(jobs), group)
            }
            for group in senders.indices {
                if tick.isMultiple(of: 10) { send([nil], group) }
                _ = senders[group].cancelStalled(at: now)
                send(offsets(senders[group].retransmit(at: now)), group)
            }
        }
        #expect(received.allSatisfy { $0 == 40 })
    }

    @Test func `a transfer is cancelled when its follower is silent, and only then`() {
        var sender = SnapshotSender(partBytes: 10)
        _ = sender.start(file, to: follower, at: epoch)
        let wasSilent = sender.heard(from: follower, at: epoch + .seconds(1))
        let early = sender.cancelStalled(at: epoch + .seconds(2))
        #expect(!wasSilent && early.isEmpty && sender.isSending)
        var closed: [LogIndex] = []
        for case .snapshot(.close(let index)) in sender.cancelStalled(at: epoch + .seconds(3)) {
            closed.append(index)
        }
        #expect(closed == [file.last.index] && !sender.isSending && sender.deadline == nil)
        let returns = (0..<2).map { _ in sender.heard(from: follower, at: epoch + .seconds(9)) }
        #expect(returns == [true, false])
    }

    @Test func `a follower that has much of a snapshot may be silent while it verifies it`() {
        var sender = SnapshotSender(partBytes: 1 << 20)
        let large = snapshot(5, bytes: 1 << 30)
        _ = sender.start(large, to: follower, at: epoch)
        _ = sender.acknowledge(1023 << 20, of: large, by: follower, at: epoch)
        _ = sender.cancelStalled(at: epoch + .seconds(50))
        #expect(sender.isSending)
    }

    @Test func `a leader that steps down forgets its transfers and who waits`() {
        var sender = SnapshotSender(partBytes: 10)
        _ = sender.start(file, to: follower, at: epoch)
        sender.postpone(HearingReplica.ids[2])
        sender.stepDown()
        let postponed = sender.takePostponed()
        #expect(!sender.isSending && postponed.isEmpty)
    }
}

@Suite struct SnapshotReceiverTests {
    private func part(at offset: Int, of index: UInt64 = 1, total: Int = 300) -> SnapshotPart {
        SnapshotPart(
            term: Term(1), snapshot: snapshot(index, bytes: total), offset: offset,
            bytes: [UInt8](repeating: 0, count: 100))
    }

    /// The offsets that a new receiver writes when each of the parts arrives.
    private func writes(_ parts: [SnapshotPart]) -> [[Int]] {
        var receiver = SnapshotReceiver()
        return parts.map { part in
            receiver.accept(part).compactMap {
                if case .receive(_, let offset) = $0 { offset } else { nil }
            }
        }
    }

    @Test func `reordered and duplicated parts are written once and in order`() {
        let parts = [300, 300, 100, 200, 0, 100, 400].map { part(at: $0, total: 900) }
        #expect(writes(parts) == [[], [], [], [], [0, 100, 200, 300], [], [400]])
    }

    @Test func `a part beyond the window is dropped`() {
        let parts = [400, 0, 100, 200, 300].map { part(at: $0, total: 900) }
        #expect(writes(parts) == [[], [0], [100], [200], [300]])
    }

    @Test func `at most three parts wait`() {
        #expect(writes([1, 2, 3, 100, 0].map { part(at: $0) }).last == [0])
    }

    @Test func `a waiting part is not written to another snapshot`() {
        #expect(writes([part(at: 100), part(at: 0, of: 2)]) == [[], [0]])
    }

    @Test func `a late write of an earlier snapshot does not complete the current one`() {
        var receiver = SnapshotReceiver()
        for offset in [0, 100, 200] { _ = receiver.accept(part(at: offset)) }
        _ = receiver.accept(part(at: 0, of: 2))
        let current = receiver.wrote(through: 300)
        #expect(current == nil && !receiver.isVerifying)
    }

    @Test func `after a failed write the transfer starts over a second later`() {
        var receiver = SnapshotReceiver()
        _ = receiver.accept(part(at: 0))
        receiver.pause(at: epoch)
        #expect(receiver.isPaused(at: epoch) && !receiver.isPaused(at: epoch + .seconds(1)))
        let taken = [100, 0].map { !receiver.accept(part(at: $0)).isEmpty }
        #expect(taken == [false, true])
    }
}
