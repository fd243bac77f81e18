// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftPlatform

/// A contact string as it is sent in a handshake: the application's text, followed by the member's start id.
struct Contact: Equatable {
    /// The part of the contact string that the application has set, such as a client address.
    var text: String
    var start: StartID?

    init(text: String) { self.text = text }

    init(decoding encoded: String) {
        let space = encoded.lastIndex(of: " ")
        start = StartID(String(space.map { encoded[$0...].dropFirst() } ?? encoded[...]))
        text = start == nil ? encoded : String(encoded[..<(space ?? encoded.startIndex)])
    }

    /// The contact string to send in a handshake. It omits the start id if the string would be too long with it.
    var encoded: String {
        guard let start else { return text }
        let whole = text.isEmpty ? start.description : "\(text) \(start)"
        return whole.utf8.count <= Handshake.maximumContactLength ? whole : text
    }

    /// The address in a `peer=HOST:PORT` field of the contact string, if there is a valid one.
    var peerAddress: String? {
        let prefix = "peer="
        return text.split(separator: " ").filter { $0.hasPrefix(prefix) }
            .map { String($0.dropFirst(prefix.count)) }
            .first { (try? SocketAddress.check($0)) != nil }
    }
}
