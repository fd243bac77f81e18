// SPDX-License-Identifier: Apache-2.0

import KVClient

extension ExitCode {
    init(_ error: ClientError) {
        self =
            switch error {
            case .cannotConnect: .cannotConnect
            case .outcomeUnknown: .outcomeUnknown
            case .notExecuted: .noLeader
            case .connectionLost, .timeout: .inputOutput
            case .cancelled: .interrupted
            case .server, .protocolError, .replyGone: .failure
            }
    }
}

extension Complaint {
    /// Says what happened, to what, and what to do.
    init(_ error: ClientError, endpointCount: Int) {
        let advice =
            switch error {
            case .cannotConnect(_, let reason) where reason.contains("certificate required"):
                "Give a client certificate with --cert and --key, or check that this is the client port and not the peer port."
            case .cannotConnect(_, let reason) where reason.contains("certificate"):
                "Use --cacert to name the CA that signed the members' certificates."
            case .cannotConnect:
                "Check that kvd is running, or set --endpoints HOST:PORT,..."
            case .outcomeUnknown(_, let reason) where reason.contains("the change is stored"):
                "Repeat the command to confirm it."
            case .outcomeUnknown(_, let reason) where reason.contains("transaction is committed"):
                "See: kvcli group status"
            case .outcomeUnknown: "Check whether it took effect before you repeat it."
            case .notExecuted(_, let message) where message.contains("skip-command"): ""
            case .notExecuted(_, let message) where message.hasPrefix("TRYAGAIN a key is locked"):
                ""
            case .notExecuted(_, let message) where message.contains("open transactions"):
                "See: kvcli group status"
            case .notExecuted:
                "Repeat the command when a majority is up."
                    + " See: kvcli endpoint status, and in a sharded cluster kvcli group status"
            case .timeout:
                "The command had no effect. Raise --timeout, or see: kvcli endpoint health"
            case .connectionLost: "The command had no effect, so you can repeat it."
            case .protocolError: "Check that this is kvd's client port, and whether it needs --tls."
            case .replyGone: "The command was applied once. Do not repeat it."
            case .server(let message) where message.hasPrefix("NOAUTH"):
                "Give the password with --password-file FILE or in KVCLI_PASSWORD."
            case .server(let message) where message.hasPrefix("WRONGPASS"):
                "Check --user and --password-file."
            case .server(let message) where message.contains("serves only stale reads"):
                "With kvcli, add --consistency stale."
            case .server, .cancelled: ""
            }
        let scope =
            endpointCount > 1 && error.isAboutReaching ? "all endpoints failed; last error: " : ""
        let text = scope + error.description
        let stop = text.hasSuffix(".") ? "" : "."
        self.init(advice.isEmpty ? text : "\(text)\(stop) \(advice)", ExitCode(error))
    }
}

extension ClientError {
    /// Whether other endpoints were tried before this was reported.
    fileprivate var isAboutReaching: Bool {
        switch self {
        case .cannotConnect, .notExecuted: true
        case .outcomeUnknown, .server, .protocolError, .timeout, .connectionLost, .replyGone,
            .cancelled:
            false
        }
    }
}
