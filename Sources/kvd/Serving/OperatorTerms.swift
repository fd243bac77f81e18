// SPDX-License-Identifier: Apache-2.0

/// The library's messages name its API. This replaces those names by the commands and options that do the same.
enum OperatorTerms {
    /// A phrase comes before the shorter ones that it contains.
    private static let terms: [(library: String, kvd: String)] = [
        ("DisasterRecovery in ", "kvd recover --data-dir "),
        ("DisasterRecovery", "kvd recover"),
        ("TCPTransport.join instead of an id", "--join instead of --id"),
        ("TCPTransport.join", "--join"),
        ("RaftNode.correctClock", "kvcli clock correct"),
        ("apply MembershipChange.move to", "run kvcli member move"),
        (
            "NodeConfiguration.initialMembers or the advertised address",
            "--initial-cluster or --advertise-peer-address"
        ),
    ]

    static func translate(_ message: String) -> String {
        terms.reduce(message) { $0.replacing($1.library, with: $1.kvd) }
    }
}
