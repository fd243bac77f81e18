// SPDX-License-Identifier: Apache-2.0

/// An error from a membership change.
public enum MembershipError: Error, Hashable, Sendable {
    /// The group has no such member.
    case unknownMember(MemberID, among: [MemberID])
    /// The member is already a voter, or will be once it has caught up.
    case votesAlready(MemberID)
    /// The member is already a learner.
    case learnsAlready(MemberID)
    /// An address is empty or longer than 255 bytes.
    case unusableAddress
    /// Another member has this address and is reachable.
    case addressInUse(String, by: MemberID)
    /// The change would leave the group without voters.
    case noVoterLeft
    /// The group would have more than nine voters or 64 members, or no unused ids remain.
    case tooMany
    /// Another request changed the membership at the given index.
    case outdated(since: LogIndex)
    /// Too few of the resulting voters are reachable to form a majority.
    case noMajority(reachable: [MemberID], of: [MemberID])
    /// The request was sent to a leader that did not answer in time. The change may still happen.
    case outcomeUnknown
    /// No leader was known before the timeout.
    case noLeader
    /// Too many membership changes are pending.
    case overloaded
    /// The member that received the request has stopped or is stopping.
    case stopped
}

extension MembershipError: CustomStringConvertible {
    /// A sentence that describes the error and what to do about it.
    public var description: String {
        func list(_ members: [MemberID]) -> String {
            members.isEmpty ? "none" : members.map(\.description).joined(separator: ", ")
        }
        switch self {
        case .unknownMember(let member, let members):
            return "unknown member \(member); the members are \(list(members))"
        case .votesAlready(let member):
            return "member \(member) is already a voter, or becomes one when it has caught up"
        case .learnsAlready(let member): return "member \(member) is already a learner"
        case .unusableAddress: return "invalid peer address: it must have 1 to 255 bytes"
        case .addressInUse(let address, let member):
            return
                "member \(member) is running at \(address); stop it first, or choose another address"
        case .noVoterLeft: return "the change would leave no voter; add another member first"
        case .tooMany:
            return "a cluster can have at most \(Configuration.maximumVoters) voters and "
                + "\(Configuration.maximumMembers) members; remove one first, or add a learner"
        case .outdated(let index):
            return
                "the membership changed meanwhile (at index \(index)); list the members and try again"
        case .noMajority(let reachable, let voters):
            return "the change would leave no reachable majority (voters: \(list(voters)); "
                + "reachable: \(list(reachable))); start the other members, or remove the lost ones first"
        case .outcomeUnknown:
            return "the membership change may or may not take effect; list the members to find out"
        case .noLeader: return "no leader is known; check that a majority of the members is running"
        case .overloaded: return "too many membership changes are pending; try again later"
        case .stopped: return "this member is shutting down; try another member"
        }
    }
}

extension MembershipError: WireCodable {
    private enum Kind: UInt8 {
        case unknownMember, votesAlready, learnsAlready, unusableAddress, addressInUse, noVoterLeft,
            tooMany
        case outdated, noMajority, outcomeUnknown, noLeader, overloaded, stopped
    }

    /// Reads a one-byte case tag followed by the associated values.
    public init(from reader: inout ByteReader) throws(DecodingFailure) {
        let offset = reader.position
        let number = try reader.read(UInt8.self)
        switch Kind(rawValue: number) {
        case .unknownMember:
            self = .unknownMember(try MemberID(from: &reader), among: try [MemberID](from: &reader))
        case .votesAlready: self = .votesAlready(try MemberID(from: &reader))
        case .learnsAlready: self = .learnsAlready(try MemberID(from: &reader))
        case .unusableAddress: self = .unusableAddress
        case .addressInUse:
            self = .addressInUse(try String(from: &reader), by: try MemberID(from: &reader))
        case .noVoterLeft: self = .noVoterLeft
        case .tooMany: self = .tooMany
        case .outdated: self = .outdated(since: try LogIndex(from: &reader))
        case .noMajority:
            self = .noMajority(
                reachable: try [MemberID](from: &reader), of: try [MemberID](from: &reader))
        case .outcomeUnknown: self = .outcomeUnknown
        case .noLeader: self = .noLeader
        case .overloaded: self = .overloaded
        case .stopped: self = .stopped
        case nil:
            throw DecodingFailure("a known membership error code, not \(number)", at: offset)
        }
    }

    /// Writes a one-byte case tag followed by the associated values.
    public func write(to writer: inout ByteWriter) {
        func write(_ kind: Kind) { writer.write(kind.rawValue) }
        switch self {
        case .unknownMember(let member, let members):
            write(.unknownMember)
            member.write(to: &writer)
            members.write(to: &writer)
        case .votesAlready(let member):
            write(.votesAlready)
            member.write(to: &writer)
        case .learnsAlready(let member):
            write(.learnsAlready)
            member.write(to: &writer)
        case .unusableAddress: write(.unusableAddress)
        case .addressInUse(let address, let member):
            write(.addressInUse)
            address.write(to: &writer)
            member.write(to: &writer)
        case .noVoterLeft: write(.noVoterLeft)
        case .tooMany: write(.tooMany)
        case .outdated(let index):
            write(.outdated)
            writer.write(index.rawValue)
        case .noMajority(let reachable, let voters):
            write(.noMajority)
            reachable.write(to: &writer)
            voters.write(to: &writer)
        case .outcomeUnknown: write(.outcomeUnknown)
        case .noLeader: write(.noLeader)
        case .overloaded: write(.overloaded)
        case .stopped: write(.stopped)
        }
    }
}
