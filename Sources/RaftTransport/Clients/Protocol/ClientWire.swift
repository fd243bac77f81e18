// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The constants of the client protocol, which docs/reference/client-protocol.md specifies.
package enum ClientWire {
    /// The first byte of a record from a client.
    package enum Request: UInt8 {
        case authenticate = 1
        case openSession, command, query
        /// Asks for the cluster's status. It exists since protocol version 2.
        case status
        /// Says that the client no longer waits for a running query. It exists since protocol version 3.
        case cancel
    }

    /// The first byte of a record from a service.
    enum Response: UInt8 {
        case welcome = 1
        case refused, members, session, result, failure
        /// Says that a query has started and not ended. It exists since protocol version 3.
        case running
    }

    /// The reason in a `failure` record.
    package enum Failure: UInt8, Sendable {
        /// This attempt was not executed. Another member may be able to serve it.
        case unavailable = 1
        /// This attempt was not executed. The same member may serve it later.
        case overloaded
        /// This attempt may or may not take effect.
        case unknown
        /// This attempt was not executed, and a retry would fail too.
        case invalid, tooLarge
        /// The session has ended, and no attempt with this session id and sequence number has taken effect.
        case sessionEnded
        /// The session has ended. An earlier attempt with this session id and sequence number may have taken effect.
        case sessionEndedInDoubt
        /// The command took effect at the log index in the `failure` record, but its output is not available.
        case outputLost
        /// More specific kinds of `invalid`, since protocol version 2. A client of version 1 gets `invalid` instead.
        case unauthorized, unsupportedRequest, versionNotActive, rejectedByCluster

        /// The public refusal reason for the failure codes that refine `invalid`; nil for those of protocol version 1.
        var refusal: ClientRefusal? {
            switch self {
            case .unauthorized: .unauthorized
            case .unsupportedRequest: .unsupportedRequest
            case .versionNotActive: .versionNotActive
            case .rejectedByCluster: .rejectedByCluster
            case .unavailable, .overloaded, .unknown, .invalid, .tooLarge, .sessionEnded,
                .sessionEndedInDoubt, .outputLost:
                nil
            }
        }
    }

    static let magic: [UInt8] = Array("RAFTCLNT".utf8)
    /// The highest client protocol version. Both ends also support all earlier ones.
    package static let version: UInt16 = 3
    /// The length of the hello that each end sends first: the magic, the protocol version and a 16-byte nonce.
    package static let helloLength = 26
    /// A sender starts a new frame when the current one has about this many bytes. No receiver may limit frames to less.
    static let frameBytes = 64 << 10
    /// The maximum size of a command's output or a query's answer, in bytes.
    static let resultBytes = 16 << 20
    /// The maximum number of unanswered requests on a connection.
    package static let requestsInFlight = 2048
    /// The maximum bytes of unanswered requests on a connection, unless there is only one.
    static let bytesInFlight = 8 << 20

    /// Returns a hello with a new nonce.
    package static func hello(version: UInt16 = version, _ random: () -> UInt64) -> [UInt8] {
        var writer = ByteWriter(magic)
        writer.write(version)
        writer.write(random())
        writer.write(random())
        return writer.bytes
    }

    /// Returns the version in a complete hello, or `nil` if the bytes are not a hello.
    static func version(inHello bytes: [UInt8]) -> UInt16? {
        bytes.starts(with: magic) ? UInt16(bytes[8]) | UInt16(bytes[9]) << 8 : nil
    }

    static func write(_ consistency: ReadConsistency, to writer: inout ByteWriter) {
        switch consistency {
        case .linearizable: writer.write(UInt8(1))
        case .stale: writer.write(UInt8(2))
        case .recent(let age):
            writer.write(UInt8(3))
            writer.write(age.nanoseconds)
        }
    }

    static func readConsistency(
        from reader: inout ByteReader
    ) throws(DecodingFailure) -> ReadConsistency {
        switch try reader.read(UInt8.self) {
        case 1: return .linearizable
        case 2: return .stale
        case 3: return .recent(within: Interval(nanoseconds: try reader.read()))
        case let byte:
            throw DecodingFailure("a consistency level, not \(byte)", at: reader.position)
        }
    }
}

/// The content of a `members` record: a member's view of the leader and of all client addresses.
struct ServiceDirectory: Equatable, WireCodable {
    var term: UInt64
    /// The leader's id, or 0 if no leader is known.
    var leader: UInt16
    /// The members, each with the address of its service.
    var members: [Peer]

    init(term: UInt64, leader: UInt16, members: [Peer]) {
        self.term = term
        self.leader = leader
        self.members = members
    }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(term: try reader.read(), leader: try reader.read(), members: [])
        for _ in 0..<(try reader.read(UInt16.self)) {
            guard let id = MemberID(UInt64(try reader.read(UInt16.self))) else {
                throw DecodingFailure("a member id", at: reader.position)
            }
            members.append(Peer(id: id, address: try String(from: &reader)))
        }
    }

    func write(to writer: inout ByteWriter) {
        writer.write(term)
        writer.write(leader)
        writer.write(UInt16(members.count))
        for member in members {
            writer.write(member.id.rawValue)
            member.address.write(to: &writer)
        }
    }
}
