// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A report that a ``ClientService`` refused a connection or a request.
public struct ClientServiceEvent: Hashable, Sendable, CustomStringConvertible {
    /// The client, as far as it is known.
    public let client: ClientIdentity
    /// The category of the refusal.
    public let refusal: ClientRefusal
    /// The details of the refusal. They are not escaped, and may contain text from the client.
    public let message: String

    /// One line for a log: a fixed message, followed by escaped `name=value` fields.
    public var description: String { record.description }

    var record: LogRecord {
        LogRecord(
            "refused a client",
            [
                "reason": refusal, "address": client.address, "secret_name": client.secretName,
                "certificate": client.certificateName, "error": message,
            ]
        )
    }
}
