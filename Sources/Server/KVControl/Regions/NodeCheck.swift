// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVShipping
internal import KVStateMachine

/// What one node can do for a change of roles. The names are part of the protocol between nodes.
struct NodeCheck: Codable, Equatable, Sendable {
    enum Outcome: Codable, Equatable, Sendable {
        case off, pending, ok
        case failed(String)
    }

    var archive: Outcome = .off
    var link: Outcome = .off
    /// `replicated` if the password file does not count, `none` without one, or else a salted hash of its password.
    var password: String = ""
    var hasTLS: Bool = false
    var hasProxyPort: Bool = false
    var hasSentinelPort: Bool = false

    /// Names and values in turn.
    var fields: [KVReply] {
        archive.fields("archive") + link.fields("link") + [.text("password"), .text(password)]
            + [("tls", hasTLS), ("proxy_port", hasProxyPort), ("sentinel_port", hasSentinelPort)]
            .flatMap { name, isOn -> [KVReply] in [.text(name), .integer(isOn ? 1 : 0)] }
    }
}

extension NodeCheck.Outcome {
    fileprivate func fields(_ name: String) -> [KVReply] {
        let words: [String] =
            switch self {
            case .off: [name, "off"]
            case .pending: [name, "pending"]
            case .ok: [name, "ok"]
            case .failed(let problem): [name, "failed", name + "_problem", problem]
            }
        return words.map(KVReply.text)
    }
}
