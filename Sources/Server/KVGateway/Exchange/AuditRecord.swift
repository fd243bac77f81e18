// SPDX-License-Identifier: Apache-2.0

/// Consecutive administrative commands of one client for the audit log, without secrets.
package struct AuditRecord {
    /// The user's name as it is stored; nil if the connection has no user.
    let userName: [UInt8]?
    /// The client's address.
    package let client: String
    /// True if the front end has refused the commands.
    package let isRefused: Bool
    /// One line for each command, each with a line feed at its end. A line has the command's words with spaces between
    /// them, in UTF-8 and without control characters.
    package internal(set) var commands: [UInt8] = []

    /// The user's name without spaces or control characters.
    package var user: [UInt8] { userName.map(AuditLog.printable) ?? [UInt8(ascii: "-")] }
}
