// SPDX-License-Identifier: Apache-2.0

/// Receives the messages and events of an import.
package protocol ImportReport {
    func say(_ text: String)
    /// Replaces the previous progress text. It is called often.
    func progress(_ text: String)
    /// Reports an item that kvd does not support. Throw to stop the import instead of skipping the item.
    func leaveOut(_ what: String) throws
    /// Reports the limits of kvd that the user has no right to read, so that the data may not fit.
    func warnUnchecked(_ limits: [String])
    /// Called after the checks, before the first write.
    /// - Parameter follows: Whether the import will follow the source's writes until it is asked to switch.
    func willWrite(follows: Bool)
}

/// A failure whose remedy depends on the caller's options, so that the caller words it.
package enum ImportError: Error {
    case inputIsTerminal
    case sourceNeedsPassword(address: String, reply: String)
    case unexpectedSyncReply
    case targetNotEmpty(isLocked: Bool)
    case targetRefused(address: String, reply: String)
    case targetUnreachable(address: String, reason: String)
    case denied(command: String, reply: String)
    case unsupportedItems(source: String, count: Int)
    /// Another import holds the lock, or has taken it by deleting all data.
    case lockLost
    /// The source does not let this user replicate.
    case replicationRefused(String)
    /// The cluster may have only part of the data.
    case incomplete(cause: any Error)
    /// Imported keys do not expire until ``Importer/finish(in:timeout:_:)`` has run.
    case expiriesHeld(cause: any Error)
}
