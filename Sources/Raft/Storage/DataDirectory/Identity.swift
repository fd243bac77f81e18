// SPDX-License-Identifier: Apache-2.0

/// The cluster, group and id of a member. Its files record them, so that another member's files are recognized.
package struct Identity: Hashable, Sendable {
    /// The cluster the member belongs to.
    package let cluster: ClusterID
    /// The group whose log the member stores.
    package let group: GroupID
    /// The member's id.
    package let member: MemberID

    package init(cluster: ClusterID, group: GroupID = .first, member: MemberID) {
        self.cluster = cluster
        self.group = group
        self.member = member
    }
}

extension Identity: CustomStringConvertible {
    /// A phrase such as "member 2 of cluster …", for use in messages.
    package var description: String {
        "member \(member) of cluster \(cluster)"
            + (group == .first ? "" : ", group \(group.rawValue)")
    }
}

extension Identity {
    /// Writes the cluster, group and member ids in 32 bytes.
    func write(to writer: inout ByteWriter) {
        writer.write(cluster.high)
        writer.write(cluster.low)
        writer.write(group.rawValue)
        writer.write(UInt64(member.rawValue))
    }

    /// Reads the cluster, group and member ids from 32 bytes.
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        cluster = ClusterID(high: try reader.read(), low: try reader.read())
        group = GroupID(try reader.read())
        member = try Self.member(from: &reader)
    }

    /// Reads the 32 bytes of identity format 2 and segment format 1: cluster, member, and an incarnation, which is
    /// no longer used.
    init(legacy reader: inout ByteReader) throws(DecodingFailure) {
        cluster = ClusterID(high: try reader.read(), low: try reader.read())
        group = .first
        member = try Self.member(from: &reader)
        _ = try reader.read(UInt64.self)
    }

    static func member(from reader: inout ByteReader) throws(DecodingFailure) -> MemberID {
        let offset = reader.position
        let number = try reader.read(UInt64.self)
        guard let member = MemberID(number) else {
            throw DecodingFailure("a member id, not \(number)", at: offset)
        }
        return member
    }
}
