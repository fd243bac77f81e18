// SPDX-License-Identifier: Apache-2.0

package import Raft

/// The subscriber counts that the members have logged. It is part of the replicated state.
///
/// A data group has a copy of the directory's table, in which the members are the nodes.
package struct SubscriberTable: Sendable {
    /// One row for each member that has subscribers, sorted by member.
    private var rows: [(member: MemberID, counts: SubscriberCounts)] = []
    /// The contribution to the state hash; 0 if the table is empty.
    package private(set) var digest: UInt64 = 0

    package init() {}

    var isEmpty: Bool { rows.isEmpty }

    /// The members that have subscribers.
    package var members: [MemberID] { rows.map(\.member) }

    package subscript(member: MemberID) -> SubscriberCounts {
        get { rows.first { $0.member == member }?.counts ?? SubscriberCounts() }
        set {
            rows.removeAll { $0.member == member }
            if newValue.byteCount > 0 {
                rows.insert((member, newValue), at: rows.count { $0.member < member })
            }
            digest = rows.reduce(0) { (sum: UInt64, row) in
                (sum &+ UInt64(row.member.rawValue)) &* 0x94D0_49BB_1331_11EB &+ row.counts.digest
            }
        }
    }

    /// The number of clients that get a message, counting a client once for each of its matching subscriptions.
    package func receivers(of channel: [UInt8], isSharded: Bool, excluding member: MemberID? = nil)
        -> Int
    {
        var work: Int = 0
        return channel.withView {
            receivers(of: $0, isSharded: isSharded, excluding: member, &work)
        }
    }

    /// - Parameter work: Counts the compared bytes.
    func receivers(
        of channel: ByteView, isSharded: Bool, excluding member: MemberID? = nil, _ work: inout Int
    ) -> Int {
        var sum: Int = count(
            of: channel, isSharded ? .shardChannel : .channel, excluding: member, &work)
        for row in rows where !isSharded && row.member != member {
            sum += row.counts.patternSubscribers(of: channel, &work)
        }
        return sum
    }

    /// The subscribers of exactly this name.
    func count(
        of name: ByteView, _ topic: Topic, excluding member: MemberID? = nil, _ work: inout Int
    ) -> Int {
        guard !isEmpty, name.count <= SubscriberCounts.maximumNameBytes else { return 0 }
        let wanted: Subscription = Subscription(topic, name.bytes)
        work += rows.count * wanted.byteCount
        return rows.reduce(0) { $0 + ($1.member == member ? 0 : $1.counts.count(of: wanted)) }
    }

    /// The different names that have subscribers, in an order that is the same on all members.
    func names(of topic: Topic, _ work: inout Int) -> [[UInt8]] {
        var seen: Set<[UInt8]> = []
        var names: [[UInt8]] = []
        for row in rows {
            work += 2048 + 4 * row.counts.byteCount
            for entry in row.counts.all
            where entry.topic == topic && seen.insert(entry.name).inserted {
                names.append(entry.name)
            }
        }
        return names
    }

    /// Writes the number of members in 2 bytes, and then the members.
    ///
    /// A member is its id in 2 bytes, the number of its subscriptions in 4, and the subscriptions.
    func write(to writer: inout ByteWriter) {
        writer.write(UInt16(rows.count))
        for row in rows {
            let entries: [Subscription] = row.counts.all
            writer.write(row.member.rawValue)
            writer.write(UInt32(entries.count))
            for entry in entries { entry.write(to: &writer) }
        }
    }

    init(restoring reader: inout ByteReader) throws(DecodingFailure) {
        for _ in 0..<(try reader.read(UInt16.self)) {
            guard let member = MemberID(UInt64(try reader.read(UInt16.self))) else {
                throw DecodingFailure("the id of a member", at: reader.position - 2)
            }
            var counts: SubscriberCounts = SubscriberCounts()
            for _ in 0..<(try reader.read(UInt32.self)) {
                counts.set(try Subscription(from: &reader))
            }
            self[member] = counts
        }
        guard !isEmpty else {
            throw DecodingFailure("at least one subscriber", at: reader.position)
        }
    }
}
