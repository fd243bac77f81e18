// SPDX-License-Identifier: Apache-2.0

/// Why the members of a group were not changed as asked for.
public enum MembershipError: Error, Hashable, Sendable {
    /// The group has no such member.
    case unknownMember(MemberID, among: [MemberID])
    /// The member has a vote, or will as soon as it has caught up.
    case votesAlready(MemberID)
    /// The member has no vote.
    case learnsAlready(MemberID)
    /// An address is empty or longer than 255 bytes.
    case unusableAddress
    /// Another member is found at the address, and answers.
    case addressInUse(String, by: MemberID)
    /// Nobody would be left to vote.
    case noVoterLeft
    /// There would be more than nine voters or 64 members, or ids are used up.
    case tooMany
    /// Somebody else has changed the members meanwhile, in this entry.
    case outdated(since: LogIndex)
    /// Of those who would vote then only these can be reached: too few to decide anything.
    case noMajority(reachable: [MemberID], of: [MemberID])
    /// Nobody knows whether the members were changed: a leader was asked, and has not answered in time.
    case outcomeUnknown
    /// No leader was known within the time allowed.
    case noLeader
    /// Too many callers want other members.
    case overloaded
    /// The member that was asked has stopped or is stopping.
    case stopped
}

extension MembershipError: CustomStringConvertible {
    /// One sentence: what happened, and what to do.
    public var description: String {
        func list(_ members: [MemberID]) -> String {
            members.isEmpty ? "none" : members.map(\.description).joined(separator: ", ")
        }
        switch self {
        case .unknownMember(let member, let members):
            return "there is no member \(member), only \(list(members))"
        case .votesAlready(let member): return "member \(member) votes already, or will soon"
        case .learnsAlready(let member): return "member \(member) has no vote"
        case .unusableAddress: return "an address has 1 to 255 bytes"
        case .addressInUse(let address, let member):
            return
                "member \(member) answers at \(address): stop it first, or choose another address"
        case .noVoterLeft: return "nobody would be left to vote: add another member first"
        case .tooMany:
            return "there would be more than \(Configuration.mostVoters) voters or "
                + "\(Configuration.mostMembers) members: remove some, or add learners"
        case .outdated(let index):
            return "the members were changed meanwhile, by entry \(index): look at them again"
        case .noMajority(let reachable, let voters):
            return "too few voters would be there to decide anything (of \(list(voters)), "
                + "reached: \(list(reachable))): start the others, or remove those that are gone first"
        case .outcomeUnknown:
            return "it is not known whether the members were changed: look at them"
        case .noLeader: return "no leader is known: look whether a majority of the members runs"
        case .overloaded: return "too many want other members: try again later"
        case .stopped: return "the member that was asked is stopping: ask another one"
        }
    }
}

extension MembershipError: WireCodable {
    private enum Kind: UInt8 {
        case unknownMember, votesAlready, learnsAlready, unusableAddress, addressInUse, noVoterLeft,
            tooMany
        case outdated, noMajority, outcomeUnknown, noLeader, overloaded, stopped
    }

    /// Reads a byte for the kind, and what belongs to it.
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
            throw DecodingFailure("a reason against other members, not \(number)", at: offset)
        }
    }

    /// Writes a byte for the kind, and what belongs to it.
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
