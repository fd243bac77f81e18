// SPDX-License-Identifier: Apache-2.0

/// A message between members about membership changes.
package enum MembershipMessage: Sendable, Equatable {
    /// Forwards a request for a membership change to the leader.
    case request(MembershipRequest)
    /// The leader's reply to a forwarded membership change.
    case reply(MembershipReply)
    /// Tells a removed member that still asks for votes or a snapshot that it is not in the configuration at this
    /// index.
    case dismissal(since: LogIndex)
}

package struct MembershipRequest: Sendable, Hashable {
    package var term: Term
    /// The id that the sender has given to the request. The reply repeats it.
    package var id: UInt64
    package var changes: [MembershipChange]
    /// The index of the configuration that the caller expects to be current; nil to apply the changes
    /// unconditionally.
    package var expected: LogIndex?
}

package struct MembershipReply: Sendable, Hashable {
    package var term: Term
    package var id: UInt64
    /// The entry that begins the change, or the reason why the leader refused it.
    package var result: Result<LogEnd, MembershipError>
}

extension MembershipChange: WireCodable {
    /// Reads a one-byte case tag followed by the associated values.
    public init(from reader: inout ByteReader) throws(DecodingFailure) {
        let offset = reader.position
        switch try reader.read(UInt8.self) {
        case 0: self = .add(address: try String(from: &reader), isLearner: try Bool(from: &reader))
        case 1: self = .remove(try MemberID(from: &reader))
        case 2: self = .promote(try MemberID(from: &reader))
        case 3: self = .demote(try MemberID(from: &reader))
        case 4: self = .move(try MemberID(from: &reader), to: try String(from: &reader))
        case let kind:
            throw DecodingFailure("a known kind of membership change, not \(kind)", at: offset)
        }
    }

    /// Writes a one-byte case tag followed by the associated values.
    public func write(to writer: inout ByteWriter) {
        switch self {
        case .add(let address, let isLearner):
            writer.write(UInt8(0))
            address.write(to: &writer)
            isLearner.write(to: &writer)
        case .remove(let member):
            writer.write(UInt8(1))
            member.write(to: &writer)
        case .promote(let member):
            writer.write(UInt8(2))
            member.write(to: &writer)
        case .demote(let member):
            writer.write(UInt8(3))
            member.write(to: &writer)
        case .move(let member, let address):
            writer.write(UInt8(4))
            member.write(to: &writer)
            address.write(to: &writer)
        }
    }
}

extension MembershipMessage: WireCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        let offset = reader.position
        switch try reader.read(UInt8.self) {
        case 0:
            self = .request(
                MembershipRequest(
                    term: try Term(from: &reader), id: try reader.read(),
                    changes: try [MembershipChange](from: &reader),
                    expected: try Bool(from: &reader) ? try LogIndex(from: &reader) : nil))
        case 1:
            let (term, id) = (try Term(from: &reader), try reader.read(UInt64.self))
            let result: Result<LogEnd, MembershipError> =
                try Bool(from: &reader)
                ? .success(try LogEnd(from: &reader))
                : .failure(try MembershipError(from: &reader))
            self = .reply(MembershipReply(term: term, id: id, result: result))
        case 2: self = .dismissal(since: try LogIndex(from: &reader))
        case let kind:
            throw DecodingFailure("a known kind of membership message, not \(kind)", at: offset)
        }
    }

    package func write(to writer: inout ByteWriter) {
        switch self {
        case .request(let request):
            writer.write(UInt8(0))
            writer.write(request.term.rawValue)
            writer.write(request.id)
            request.changes.write(to: &writer)
            (request.expected != nil).write(to: &writer)
            if let expected = request.expected { writer.write(expected.rawValue) }
        case .reply(let reply):
            writer.write(UInt8(1))
            writer.write(reply.term.rawValue)
            writer.write(reply.id)
            switch reply.result {
            case .success(let end):
                true.write(to: &writer)
                end.write(to: &writer)
            case .failure(let error):
                false.write(to: &writer)
                error.write(to: &writer)
            }
        case .dismissal(let index):
            writer.write(UInt8(2))
            writer.write(index.rawValue)
        }
    }
}
