// SPDX-License-Identifier: Apache-2.0

/// Admits the commands that other members forward to a leader, and queues them until they are appended.
///
/// It is reset whenever a leadership begins or ends. During one leadership, it admits the messages of each stream at
/// most once, in order and without gaps.
struct Admissions: Sendable {
    /// How far the leader has admitted the commands that one member forwards.
    private struct Entry: Sendable {
        let member: MemberID
        var stream: StreamID
        var position: UInt64
        /// The index of the entry with the commands that the member forwarded last; nil once that entry is committed.
        var awaited: LogIndex?
    }

    /// The commands of one forwarded message that the leader has admitted.
    struct Forwarded: Sendable {
        let member: MemberID
        let count: Int
        let bytes: [UInt8]
    }

    /// One record for each member that forwards commands, sorted by member id.
    private var entries: [Entry] = []
    private var queue: Queue<Forwarded> = Queue()
    private let isCommand: CommandCheck

    init(isCommand: @escaping CommandCheck) { self.isCommand = isCommand }

    /// Forgets all stream positions and queued commands when a leadership begins or ends.
    mutating func reset() {
        entries = []
        queue.removeAll()
    }

    /// Queues the commands of a forwarded message, if the message is the next in its sender's sequence.
    /// - Returns: Whether commands were replaced by rejections, because this program cannot decode them.
    mutating func receive(_ forward: Forward, from peer: MemberID) throws(DecodingFailure) -> Bool {
        // Check the commands first: one in the log that cannot be applied would stop every member, at every start.
        let isDecodable: Bool = try forward.check(isCommand)
        guard admit(forward, from: peer) else { return false }
        var bytes: [UInt8] = forward.bytes
        if !isDecodable {
            bytes = RejectedRecord.replacing(in: bytes) { !$0.isWhole(isCommand) }.bytes
        }
        queue.append(Forwarded(member: peer, count: Int(forward.count), bytes: bytes))
        return !isDecodable
    }

    var hasNext: Bool { !queue.isEmpty }

    /// Removes and returns the oldest queued forwarded commands, for the leader to append.
    mutating func takeNext() -> Forwarded? { queue.popFirst() }

    /// The acknowledgment that tells a member how many of its forwarded messages were admitted; nil if it sent none.
    func receipt(for peer: MemberID, in term: Term) -> ForwardAdmitted? {
        guard let entry = entries.first(where: { $0.member == peer }) else { return nil }
        return ForwardAdmitted(term: term, stream: entry.stream, position: entry.position)
    }

    /// Returns whether a forwarded message is the next in its sender's sequence, and if so, counts it as admitted.
    private mutating func admit(_ forward: Forward, from member: MemberID) -> Bool {
        guard forward.stream.member == member else { return false }
        let index = position(of: member)
        if entries[index].stream < forward.stream {
            // The member has restarted. Messages from its previous incarnation are no longer admitted.
            entries[index].stream = forward.stream
            entries[index].position = 0
        }
        guard entries[index].stream == forward.stream,
            entries[index].position + 1 == forward.position
        else { return false }
        entries[index].position = forward.position
        return true
    }

    /// Records the index of the log entry that holds the latest commands that a member has forwarded.
    mutating func placed(_ member: MemberID, at index: LogIndex) {
        assert(
            entries.allSatisfy { ($0.awaited ?? .zero) <= index },
            "forwarded commands must be appended in log order")
        entries[position(of: member)].awaited = index
    }

    /// The members whose forwarded commands are not committed yet, each with the index of its latest commands.
    var uncommitted: [(MemberID, LogIndex)] {
        entries.compactMap { entry in entry.awaited.map { (entry.member, $0) } }
    }

    /// Returns the members whose latest forwarded commands are now committed, and stops tracking those commands.
    mutating func committed(through index: LogIndex) -> [(MemberID, LogIndex)] {
        var members: [(MemberID, LogIndex)] = []
        for position in entries.indices {
            guard let awaited = entries[position].awaited, awaited <= index else { continue }
            entries[position].awaited = nil
            members.append((entries[position].member, awaited))
        }
        return members
    }

    private mutating func position(of member: MemberID) -> Int {
        if let index = entries.firstIndex(where: { $0.member == member }) { return index }
        entries.append(
            Entry(member: member, stream: StreamID(rawValue: 0), position: 0, awaited: nil))
        entries.sort { $0.member < $1.member }
        return entries.firstIndex { $0.member == member } ?? 0
    }
}

extension Forward {
    /// Checks that this message of forwarded commands holds exactly `count` records, all with the sender's stream id.
    /// - Returns: Whether this program can decode all of them. The sender may run a newer release.
    fileprivate func check(_ isCommand: CommandCheck) throws(DecodingFailure) -> Bool {
        var isDecodable: Bool = true
        var reader = ByteReader(bytes)
        for _ in 0..<count {
            let offset = reader.position
            let record = try CommandRecord(from: &reader)
            let isWhole: Bool = record.isWhole(isCommand)
            isDecodable = isDecodable && isWhole
            guard record.stream == stream, record.sequence < 1 << 62,
                isWhole || record.command != nil
            else { throw DecodingFailure("a valid command from the sender's stream", at: offset) }
        }
        try reader.finish()
        return isDecodable
    }
}
