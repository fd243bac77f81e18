// SPDX-License-Identifier: Apache-2.0

/// The frames that host processes exchange on behalf of their applications and of the Raft groups that they run.
///
/// An envelope starts with a byte that is no `WireMessage` format, so both can share a connection.
/// Little endian:
///
/// | offset | bytes | |
/// | --- | --- | --- |
/// | 0 | 1 | format, `0xE1` |
/// | 1 | 1 | kind: `0x80` for records, `0x81` for an application packet |
/// | 2 | … | the records back to back, or the packet |
///
/// A record:
///
/// | offset | bytes | |
/// | --- | --- | --- |
/// | 0 | 8 | group |
/// | 8 | 2 | sending member |
/// | 10 | 2 | receiving member |
/// | 12 | 1 | 1 if the sender has a cluster id, or 0 while it bootstraps |
/// | 13 | 16 | the sender's cluster id, or zeros |
/// | 29 | 4 | length of the message; 0 means that the sender has stopped |
/// | 33 | … | the message |
///
/// No kind equals a `WireMessage.Kind`, because a transport looks at that byte to find long entries.
enum HostEnvelope {
    case records([Record])
    case packet([UInt8])

    /// One message between two members of one of the additional Raft groups that share the hosts' processes.
    struct Record {
        let group: GroupID
        let sender: Introduction
        let receiver: MemberID
        /// The message as a frame from the sending member, or `nil` if that member has stopped.
        let frame: Frame?
    }

    static let format: UInt8 = 0xE1
    private static let recordsKind: UInt8 = 0x80
    private static let packetKind: UInt8 = 0x81
    private static let recordHeaderLength = 33

    /// Returns whether a frame between hosts carries hosted groups' messages or an application
    /// packet, not a `WireMessage`.
    static func isEnvelope(_ frame: Frame) -> Bool { frame.head.first == format }

    /// Returns the bytes of a frame that carries an application's packet to another host.
    static func encode(packet: [UInt8]) -> [UInt8] { [format, packetKind] + packet }

    /// Appends one group's message to a frame for another host, after the frame's header if `writer` is empty.
    /// - Parameters:
    ///   - frame: The message and its receiver. Its tail is not written, and must follow the record.
    ///   - sender: The sending member.
    ///   - group: The group of both members.
    ///   - writer: The envelope so far.
    static func append(
        _ frame: Frame, from sender: Introduction, in group: GroupID, to writer: inout ByteWriter
    ) {
        if writer.bytes.isEmpty {
            writer.bytes.reserveCapacity(2 + recordHeaderLength + frame.head.count)
            writer.write(format)
            writer.write(recordsKind)
        }
        writer.write(group.rawValue)
        writer.write(sender.member.rawValue)
        writer.write(frame.peer.rawValue)
        (sender.cluster != nil).write(to: &writer)
        (sender.cluster ?? ClusterID(high: 0, low: 0)).write(to: &writer)
        writer.write(UInt32(frame.byteCount))
        writer.bytes.append(contentsOf: frame.head)
    }

    /// Decodes a frame between hosts into the groups' messages or an application packet. ``isEnvelope(_:)`` must be true.
    /// - Throws: If the kind is unknown or any record is malformed.
    init(_ frame: Frame) throws(DecodingFailure) {
        let bytes = frame.bytes
        var reader = ByteReader(bytes)
        _ = try reader.skip(1)
        let kind = try reader.read(UInt8.self)
        if kind == Self.packetKind {
            self = .packet(try reader.read(count: reader.remaining))
            return
        }
        guard kind == Self.recordsKind else {
            throw DecodingFailure("a known kind of envelope, not \(kind)", at: 1)
        }
        var records: [Record] = []
        while reader.remaining > 0 {
            let group = GroupID(try reader.read())
            let sender = try Self.member(from: &reader)
            let receiver = try Self.member(from: &reader)
            let hasCluster = try Bool(from: &reader)
            let cluster = try ClusterID(from: &reader)
            let range = try reader.skip(Int(try reader.read(UInt32.self)))
            records.append(
                Record(
                    group: group,
                    sender: Introduction(cluster: hasCluster ? cluster : nil, member: sender),
                    receiver: receiver,
                    frame: range.isEmpty
                        ? nil
                        : Frame(
                            peer: sender, channel: frame.channel,
                            copying: unsafe bytes.span.bytes.extracting(range))))
        }
        self = .records(records)
    }

    private static func member(from reader: inout ByteReader) throws(DecodingFailure) -> MemberID {
        guard let member = MemberID(UInt64(try reader.read(UInt16.self))) else {
            throw DecodingFailure("a member id, not 0", at: reader.position - 2)
        }
        return member
    }
}
