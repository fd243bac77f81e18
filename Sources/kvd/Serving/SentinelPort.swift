// SPDX-License-Identifier: Apache-2.0

import KVGateway
import SwiftRaftPlatform

/// The second client port. It serves every command, but there only the leader reports the master role.
struct SentinelPort {
    let listener: ClientListener
    /// The address that clients are given for it; nil if it is not known how they reach it.
    private let advertised: String?

    private static let contactKey = "sentinel="

    /// Opens the port; nil if it is turned off.
    /// - Parameter client: The address of the client port.
    init?(_ options: ServerOptions, client: SocketAddress, loop: EventLoop) throws(SystemError) {
        switch options.sentinel.address {
        case .off: return nil
        case .given(let address): listener = try ClientListener(address, loop: loop)
        case .derived:
            let asked = Int(options.clientAddress.port)
            let port = asked == 0 ? 0 : UInt16(exactly: asked + SentinelOptions.portOffset) ?? 0
            do throws(SystemError) {
                listener = try ClientListener(client.with(port: port), loop: loop)
            } catch {
                // An announced address depends on this port. Otherwise a port that nobody asked for must not fail the start.
                guard options.sentinel.advertised == nil else { throw error }
                listener = try ClientListener(client.with(port: 0), loop: loop)
            }
        }
        // If clients reach the client port through address translation, they may not reach this port at all.
        let isDirect = options.advertisedClientAddress == nil
        advertised =
            options.sentinel.advertised ?? (isDirect ? options.advertised(listener.address) : nil)
    }

    /// The field that announces the port in the handshake between members.
    var contact: String { advertised.map { " " + Self.contactKey + $0 } ?? "" }

    /// The Sentinel address that a member announces in its handshake, if any.
    static func address(in contact: String) -> HostAndPort? {
        guard let field = contact.split(separator: " ").first(where: { $0.hasPrefix(contactKey) })
        else { return nil }
        let address = String(field.dropFirst(contactKey.count))
        return (try? SocketAddress.check(address)) == nil ? nil : HostAndPort(address)
    }
}
