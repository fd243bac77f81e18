// SPDX-License-Identifier: Apache-2.0

/// One administrative command for the audit log, without secrets.
package struct AuditRecord {
    package let user: String
    /// The client's address.
    package let client: String
    /// True if the front end has refused the command.
    package let isRefused: Bool
    /// The words with spaces between them, in UTF-8 and without control characters.
    package let command: [UInt8]
}
