// SPDX-License-Identifier: Apache-2.0

extension Peer: WireCodable {
    /// Reads an 8-byte id followed by the address.
    public init(from reader: inout ByteReader) throws(DecodingFailure) {
        let id = try Identity.member(from: &reader)
        self.init(id: id, address: try String(from: &reader))
    }

    /// Writes an 8-byte id followed by the address.
    public func write(to writer: inout ByteWriter) {
        writer.write(UInt64(id.rawValue))
        address.write(to: &writer)
    }
}

extension MemberID: WireCodable {
    /// Reads a member id that is stored as a little-endian 64-bit integer.
    /// - Throws: If the bytes are missing, or the number is not a valid member id.
    public init(from reader: inout ByteReader) throws(DecodingFailure) {
        self = try Identity.member(from: &reader)
    }

    /// Writes the member id as a little-endian 64-bit integer.
    public func write(to writer: inout ByteWriter) { writer.write(UInt64(rawValue)) }
}

extension Configuration.Change: WireCodable {
    /// Reads the members, the voters and the joint consensus flag.
    public init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(
            members: try [MemberID](from: &reader), voters: try [MemberID](from: &reader),
            isJoint: try Bool(from: &reader))
    }

    /// Writes the members, the voters and the joint consensus flag.
    public func write(to writer: inout ByteWriter) {
        members.write(to: &writer)
        voters.write(to: &writer)
        isJoint.write(to: &writer)
    }
}

extension Configuration: WireCodable {
    /// Reads the members, the voters, the joining members, the pending change and the highest member id ever assigned.
    /// - Throws: If the bytes are malformed or describe an invalid configuration.
    public init(from reader: inout ByteReader) throws(DecodingFailure) {
        let offset = reader.position
        self.init(
            members: try [Peer](from: &reader), voters: try [MemberID](from: &reader),
            joining: try [MemberID](from: &reader), change: try Change?(from: &reader),
            highestID: try reader.read())
        guard isSound else { throw DecodingFailure("a valid membership configuration", at: offset) }
    }

    /// Writes the members, the voters, the joining members, the pending change and the highest id.
    public func write(to writer: inout ByteWriter) {
        members.write(to: &writer)
        voters.write(to: &writer)
        joining.write(to: &writer)
        change.write(to: &writer)
        writer.write(highestID)
    }

    private var isSound: Bool {
        func areSound(_ voters: [MemberID], among members: [MemberID]) -> Bool {
            1...Self.maximumVoters ~= voters.count && Set(voters).count == voters.count
                && Set(voters).isSubset(of: members)
        }
        let ids = members.map(\.id)
        guard Set(ids).count == ids.count, areSound(voters, among: ids),
            joining.isEmpty || areSound(voters + joining, among: ids)
        else { return false }
        guard let change else { return true }
        return areSound(change.voters, among: change.members)
            && Set(change.members).isSubset(of: ids)
    }
}

extension LogEntry {
    /// Decodes the configuration in a ``Kind/configuration`` entry.
    /// - Throws: If the payload is not exactly one valid configuration.
    package func configuration() throws(DecodingFailure) -> Configuration {
        var reader = ByteReader(bytes, in: Self.headerLength..<bytes.count)
        let configuration = try Configuration(from: &reader)
        try reader.finish()
        return configuration
    }

    /// The part of this entry that the core sees: its term, its size, and its configuration if it has one.
    var stub: EntryStub {
        guard kind == .configuration, let configuration = try? configuration() else {
            return EntryStub(term: term, byteCount: bytes.count)
        }
        return EntryStub(
            term: term, byteCount: bytes.count, meaning: .configuration(configuration))
    }
}
