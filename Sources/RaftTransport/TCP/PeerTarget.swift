// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftPlatform

/// A peer and its parsed address.
struct PeerTarget: Sendable {
    /// An address that has been parsed without a name lookup.
    enum Location: Sendable {
        /// An IP address.
        case numeric(SocketAddress)
        /// A host name with a port. The addresses that it resolves to may change.
        case name(String)

        /// Reads `host:port`, without looking anything up.
        init(_ text: String) throws(AddressError) {
            if let colon = text.utf8.lastIndex(of: UInt8(ascii: ":")),
                Location.isPort(text[colon...].dropFirst()), Location.isName(text[..<colon].utf8)
            {
                self = .name(text)
            } else {
                self = .numeric(try SocketAddress(parsing: text))
            }
        }

        private static func isPort(_ text: Substring) -> Bool {
            text.utf8.allSatisfy(isDigit) && UInt16(text) != nil
        }

        private static func isDigit(_ byte: UInt8) -> Bool {
            (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte)
        }

        /// Whether a host needs a name lookup, because it is neither an IP address nor a malformed one.
        ///
        /// A host whose last label has only digits counts as IPv4. One with a colon or a leading bracket counts as
        /// IPv6.
        private static func isName(_ host: Substring.UTF8View) -> Bool {
            guard !host.contains(UInt8(ascii: ":")), host.first != UInt8(ascii: "[") else {
                return false
            }
            let label = host.split(separator: UInt8(ascii: ".")).last ?? host[...]
            return !label.allSatisfy(isDigit)
        }
    }

    /// The peer's member id.
    let id: MemberID
    /// The peer's `host:port`, as it was given.
    let address: String
    /// The peer's parsed address.
    let location: Location

    /// Whether the text is a well-formed `host:port` of at most 255 bytes, as a member's address must be.
    static func isValid(_ address: String) -> Bool {
        address.utf8.count <= 255 && (try? Location(address)) != nil
    }

    /// Parses the peers other than `member`, in order of id, and skips those with an invalid address.
    static func readable(_ peers: [Peer], except member: MemberID?) -> [PeerTarget] {
        peers.sorted { $0.id < $1.id }.compactMap { try? all([$0], except: member).first }
    }

    /// Parses the peers other than `member`, in order of id. Throws for an invalid address or a duplicate id.
    static func all(
        _ peers: [Peer], except member: MemberID?
    ) throws(RaftError) -> [PeerTarget] {
        var targets: [PeerTarget] = []
        for peer in peers.sorted(by: { $0.id < $1.id }) where peer.id != member {
            guard targets.last?.id != peer.id else {
                throw RaftError(
                    .invalidConfiguration, "member \(peer.id) is listed twice as a peer")
            }
            do throws(AddressError) {
                let location = try Location(peer.address)
                targets.append(PeerTarget(id: peer.id, address: peer.address, location: location))
            } catch {
                throw RaftError(.invalidConfiguration, "member \(peer.id): \(error)")
            }
        }
        return targets
    }
}
