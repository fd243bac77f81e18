// SPDX-License-Identifier: Apache-2.0

import RaftSimulation

@testable import Raft

/// Member 1 of 3, whose disk is instant and to whom a test can say anything.
struct HearingReplica: ~Copyable {
    static let ids = (1...UInt64(3)).compactMap { MemberID($0) }
    static let founding = Founding(
        Identity(cluster: ClusterID(high: 1, low: 1), member: ids[0]),
        from: Origin(members: ids.map { Peer(id: $0, address: "\($0)") }))

    private let disk: RaftSimulation.SimulatedDisk
    private var log: WriteAheadLog
    var replica: Replica
    /// Whether the disk does nothing that it is asked for, but by ``write(_:)``.
    var isDiskStuck = false
    private var owed: [LogJob] = []
    /// What was to be read back.
    private(set) var reads: [ReplicaLogRead] = []
    /// What was sent.
    var frames: [Frame] = []
    /// Commands whose callers were told that their outcome is unknown.
    private(set) var unknown: [Range<UInt64>] = []
    private(set) var now = Moment(
        monotonic: MonotonicTime(nanoseconds: 1_000_000_000),
        wall: ClusterTime(milliseconds: 1_800_000_000_000))

    private init(
        _ disk: RaftSimulation.SimulatedDisk, _ log: WriteAheadLog, _ recovered: RecoveredLog,
        _ options: ReplicaOptions, _ abilities: Abilities
    ) {
        self.disk = disk
        self.log = log
        replica = Self.replica(recovered, options, abilities, at: now)
    }

    /// - Parameter isLeader: Leads, or else follows member 2; either way in term 1, which has begun with an entry.
    static func started(
        isLeader: Bool, _ options: ReplicaOptions = ReplicaOptions(),
        abilities: Abilities = Abilities()
    ) throws -> HearingReplica {
        let disk = RaftSimulation.SimulatedDisk()
        let (log, recovered) = try recover(disk)
        var member = HearingReplica(disk, log, recovered, options, abilities)
        if isLeader {
            member.pass(.seconds(1))
            try member.hear(
                .message(.preVoteReply(PreVoteReply(term: Term(1), isGranted: true))))
            try member.hear(.promise(.voteGranted(VoteGranted(term: Term(1)))))
            try member.hear(
                .promise(.appendAccepted(AppendAccepted(term: Term(1), match: LogIndex(1)))))
        } else {
            try member.hear(member.append([(.termStart, [])], commit: 1))
        }
        precondition(member.replica.core.commitIndex == LogIndex(1), "the term has not begun")
        return member
    }

    /// An append of the leader's, whose entries follow the log's.
    func append(_ bodies: [(LogEntry.Kind, [UInt8])], commit: UInt64) -> WireMessage {
        let previous = replica.core.logEnd
        let entries = bodies.enumerated().map { offset, body in
            LogEntry(
                kind: body.0, group: .first, term: Term(1), index: previous.index + (offset + 1),
                time: now.wall, commands: [body.1[...]])
        }
        let header = AppendHeader(
            term: Term(1), previous: previous, commit: LogIndex(commit), attempt: 1)
        return .entries(header, entries)
    }

    var header: FrameHeader { FrameHeader(group: .first, clock: now.wall, wall: now.wall) }

    /// Takes a message, and ends the turn.
    mutating func hear(
        _ message: WireMessage, from sender: MemberID = ids[1]
    ) throws(DecodingFailure) {
        try hear(message.encoded(header), from: sender)
    }

    mutating func hear(_ frame: [UInt8], from sender: MemberID = ids[1]) throws(DecodingFailure) {
        defer { endTurn() }
        try replica.receive(Frame(peer: sender, channel: .control, bytes: frame), at: now)
    }

    mutating func pass(_ time: Interval) {
        now = Moment(
            monotonic: now.monotonic + time,
            wall: ClusterTime(
                milliseconds: now.wall.milliseconds + Int64(time.nanoseconds / 1_000_000)))
        endTurn()
    }

    /// The process is killed and started again.
    /// - Parameter state: What it finds in a snapshot that its log follows.
    mutating func restart(restoring state: (any RestoredState)? = nil) throws {
        log.close()
        var recovered: RecoveredLog
        (log, recovered) = try Self.recover(disk)
        if let state {
            let snapshot = Snapshot(last: recovered.origin.last, byteCount: 100, checksum: 1)
            recovered.state = (snapshot, state)
        }
        replica = Self.replica(recovered, replica.options, replica.versions.abilities, at: now)
    }

    /// Does the next jobs that the disk was given.
    mutating func write(_ count: Int) {
        let jobs = Array(owed.prefix(count))
        owed.removeFirst(jobs.count)
        guard !jobs.isEmpty, let done = try? log.perform(jobs) else { return }
        replica.logJobsDone(done, at: now)
    }

    private mutating func endTurn() {
        for _ in 0..<2 {
            replica.endTurn(at: now)
            let output = replica.takeOutput()
            unknown += output.unknown
            frames += output.frames
            for case .read(let read) in output.readerJobs { reads.append(read) }
            owed += output.logJobs
            if !isDiskStuck { write(owed.count) }
        }
    }

    private static func recover(
        _ disk: RaftSimulation.SimulatedDisk
    ) throws -> (WriteAheadLog, RecoveredLog) {
        var options = WriteAheadLog.Options()
        options.firstSegmentBytes = 1 << 12
        return try WriteAheadLog.recover(
            in: disk, founding: founding, salt: UInt64(disk.operationCount), options: options)
    }

    private static func replica(
        _ recovered: RecoveredLog, _ options: ReplicaOptions, _ abilities: Abilities,
        at now: Moment
    ) -> Replica {
        Replica(
            founding.identity, options: options,
            recovered: recovered, abilities: abilities, isCommand: Applier<Counter>.commandCheck,
            random: SplitMix64(seed: 1), secret: 0, at: now)
    }
}
