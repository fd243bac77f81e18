// SPDX-License-Identifier: Apache-2.0

/// The result of a membership change.
public struct MembershipOutcome: Sendable, Hashable {
    /// The index of the committed entry that started the change.
    public let index: LogIndex
    /// The configuration in the entry that started the change. If voters are replaced, further entries
    /// follow automatically.
    public let configuration: Configuration
    /// An invitation for each added member, in the order of the request.
    public let invitations: [Invitation]

    init(
        of changes: [MembershipChange], _ entry: LogEnd, _ configuration: Configuration,
        in inviter: Identity, time: ClusterTime, versions: Versions
    ) {
        index = entry.index
        self.configuration = configuration
        let origin = Origin(
            last: entry, time: time, configuration: configuration,
            configuredAt: entry.index, versions: versions)
        let added = changes.count { if case .add = $0 { true } else { false } }
        var invitations: [Invitation] = []
        for distance in (0..<added).reversed() {
            // The added members got consecutive ids, ending at the highest one.
            guard let id = MemberID(UInt64(configuration.highestID) - UInt64(distance)) else {
                continue
            }
            let identity = Identity(cluster: inviter.cluster, group: inviter.group, member: id)
            invitations.append(Invitation(identity: identity, origin: origin))
        }
        self.invitations = invitations
    }
}

/// The information that a new member needs before it starts: its id and its group.
///
/// Copy the invitation to the new member's machine by any means: it is `Codable`, and converts to
/// and from one line of text. It contains no secret. Pass it to
/// ``NodeConfiguration/init(accepting:in:)`` there. The node then receives the state from the other
/// members. See <doc:Members>.
public struct Invitation: Sendable, Hashable {
    package let identity: Identity
    /// The snapshot metadata at which the member starts. It never receives the log entries up to that point.
    package let origin: Origin

    package init(identity: Identity, origin: Origin) {
        self.identity = identity
        self.origin = origin
    }

    /// Creates the invitation for one initial member of a new group, which then needs no bootstrap.
    ///
    /// An ordinary bootstrap waits for all initial members. Members that accept these invitations
    /// elect a leader as soon as a majority of them runs. Pass the same arguments for every member,
    /// except for `member`.
    ///
    /// - Warning: Accept each member's invitation only once, ever. Nothing detects a member that
    ///   lost its data and accepted again, and such a member can vote twice and lose writes.
    /// - Parameters:
    ///   - member: The member to invite.
    ///   - members: All initial members. They are all voters.
    ///   - group: The id of the group.
    ///   - cluster: A random id. No earlier group with the same group id may have used it.
    ///   - machineVersion: The machine version to start in. All members must support it.
    ///   - time: The cluster time to start at. Pass another group's time if data will move from there
    ///     to this group, so that the data never sees the clock go back.
    /// - Throws: `.invalidConfiguration` if `members` is not a valid list that includes `member`.
    public init(
        initialMember member: MemberID, of members: [Peer], group: GroupID, cluster: ClusterID,
        machineVersion: MachineVersion = .first, time: ClusterTime = .zero
    ) throws(RaftError) {
        let problem =
            members.isEmpty
            ? "the list of initial members is empty"
            : NodeConfiguration(member: member, initialMembers: members).problem
        if let problem { throw RaftError(.invalidConfiguration, problem) }
        self.init(
            identity: Identity(cluster: cluster, group: group, member: member),
            origin: Origin(
                time: time, members: members.sorted { $0.id < $1.id },
                versions: Versions(machine: machineVersion)))
    }

    /// The id that the group assigned to the new member.
    public var member: MemberID { identity.member }

    /// Initializes a data directory for the invited member.
    ///
    /// Accept each invitation only once. A member that loses its data may already have voted, so
    /// you must add it again as a new member.
    /// - Parameter fileSystem: A directory that no member has used, or whose setup never finished.
    /// - Throws: `.directoryUnusable` if the directory holds a member's data, which is left
    ///   unchanged. Also `.directoryLocked`, `.noSpace` or `.inputOutput`.
    public func accept(in fileSystem: any FileSystem) throws(RaftError) {
        try Storage.lock(fileSystem)
        defer { Storage.unlock(fileSystem) }
        if let owner = try Founding.load(from: fileSystem) {
            guard !owner.isEstablished else {
                throw RaftError(
                    .directoryUnusable,
                    "\(fileSystem.location) already holds the data of \(owner.identity) and was not changed; "
                        + "choose an empty or new directory")
            }
            // The earlier setup never finished, so this directory holds no vote or acknowledged entry, and its log
            // can be deleted.
            try reporting { () throws(FileError) in
                for number in (try? Storage.segmentNumbers(in: fileSystem)) ?? [] {
                    try fileSystem.remove(Storage.segmentPath(number))
                }
            }
        }
        var founding = Founding(identity, from: origin)
        // Write the identity, then the log, and only then mark the setup as complete. So a start that finds a
        // complete setup without a log knows that the log was lost.
        try founding.store(in: fileSystem)
        var options = WriteAheadLog.Options()
        // Keep the first log segment of a new group small. Many groups may be created at once, and the first start
        // replaces this segment anyway.
        if origin.last == .zero { options.firstSegmentBytes = 64 << 10 }
        try Storage.makeLog(of: founding, options: options, in: fileSystem)
        founding.isEstablished = true
        try founding.store(in: fileSystem)
    }
}

extension Invitation: WireCodable {
    /// Reads the member's identity and its initial snapshot metadata.
    public init(from reader: inout ByteReader) throws(DecodingFailure) {
        identity = try Identity(from: &reader)
        origin = try Origin(from: &reader)
    }

    /// Writes the member's identity and its initial snapshot metadata.
    public func write(to writer: inout ByteWriter) {
        identity.write(to: &writer)
        origin.write(to: &writer)
    }
}

extension Invitation: LosslessStringConvertible {
    /// The invitation and a checksum as hexadecimal digits, for a command line or a file.
    public var description: String {
        var writer = ByteWriter()
        write(to: &writer)
        writer.write(CRC32C.checksum(writer.bytes, in: 0..<writer.bytes.count))
        return writer.bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
    }

    /// Reads an invitation from its ``description``, or returns `nil` if the text is not one.
    /// - Parameter description: The text. White space in it is ignored.
    public init?(_ description: String) {
        let digits = description.filter { !$0.isWhitespace }.map { $0.hexDigitValue }
        guard digits.count.isMultiple(of: 2), digits.count > 8 else { return nil }
        var bytes: [UInt8] = []
        for position in stride(from: 0, to: digits.count, by: 2) {
            guard let high = digits[position], let low = digits[position + 1] else { return nil }
            bytes.append(UInt8(high << 4 | low))
        }
        let body = 0..<bytes.count - 4
        var trailer = ByteReader(bytes, in: body.upperBound..<bytes.count)
        var reader = ByteReader(bytes, in: body)
        guard (try? trailer.read(UInt32.self)) == CRC32C.checksum(bytes, in: body),
            let invitation = try? Invitation(from: &reader), reader.position == body.upperBound
        else { return nil }
        self = invitation
    }
}

extension Invitation: Codable {
    /// Decodes the invitation from its ``description``.
    public init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        guard let invitation = Invitation(try container.decode(String.self)) else {
            throw DecodingError.dataCorruptedError(
                in: container, debugDescription: "the text is not an invitation, or is damaged")
        }
        self = invitation
    }

    /// Encodes the invitation as its ``description``.
    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(description)
    }
}
