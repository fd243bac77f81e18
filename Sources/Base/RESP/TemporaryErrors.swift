// SPDX-License-Identifier: Apache-2.0

/// The error replies of kvd and Redis after which another attempt may succeed. All clients use this one list.
package enum TemporaryErrors {
    private static let refusalCodes: [Substring] = [
        "CLUSTERDOWN", "BUSY", "LOADING", "TRYAGAIN", "MASTERDOWN", "NOMASTERLINK",
    ]

    /// True if the server has refused the command for a reason that may pass.
    package static func isRefusal(_ text: String) -> Bool {
        refusalCodes.contains(text.prefix { $0 != " " })
            || text.hasPrefix("ERR max number of clients")
    }

    /// True if a command that is safe to repeat should be sent again. No retry resolves the doubt of a session that has ended.
    package static func allowsRetry(_ text: String) -> Bool {
        isRefusal(text) || text.hasPrefix("INDOUBT") && !text.hasPrefix("INDOUBT the session")
    }
}
