// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftHTTP

/// Who a request says that it is from.
struct Credentials: Equatable {
    let user: [UInt8]
    let password: [UInt8]

    /// Reads `Authorization`: a name and a password, or as a token that of the user `default`.
    /// - Returns: nil if there is none, or no password in it.
    init?(_ head: HTTPRequestHead) {
        guard let value = head["authorization"],
            let space = value.firstIndex(of: UInt8(ascii: " "))
        else { return nil }
        let scheme = String(decoding: value[..<space], as: UTF8.self).lowercased()
        let rest = value[space...].drop { $0 == UInt8(ascii: " ") }
        let name: ArraySlice<UInt8>
        switch scheme {
        case "bearer": (name, password) = ([], Array(rest))
        case "basic":
            guard let pair = Base64.decode(rest), let colon = pair.firstIndex(of: UInt8(ascii: ":"))
            else { return nil }
            (name, password) = (pair[..<colon], Array(pair[colon...].dropFirst()))
        default: return nil
        }
        user = name.isEmpty ? Array("default".utf8) : Array(name)
    }
}
