// SPDX-License-Identifier: Apache-2.0

/// Owns the modes in which a connection's commands need the ``ModalDispatcher``.
package struct ConnectionModes {
    /// Which commands get a reply.
    enum Replies {
        case on, off
        /// The current command is `CLIENT REPLY SKIP`.
        case skipNext
        /// The current command follows `CLIENT REPLY SKIP`.
        case skipCurrent
    }

    var replies = Replies.on { didSet { update() } }
    /// nil while tracking is off.
    package var tracking: ConnectionTracking? { didSet { update() } }
    /// Set while further commands may join the awaited change of subscriptions: the place of its command, and its batch.
    var subscriptionChange: (command: UInt16, batch: UInt64)? { didSet { update() } }
    /// True from a change of users until its reply. Other commands wait, so that they see the new users.
    var changesUsers: Bool = false { didSet { update() } }
    /// True if no mode is set, so that commands can bypass the ``ModalDispatcher``.
    private(set) var isPlain = true
    /// The approximate memory of the tracked prefixes.
    private(set) var byteCount = 0

    private mutating func update() {
        isPlain = replies == .on && tracking == nil && subscriptionChange == nil && !changesUsers
        byteCount = tracking?.settings.byteCount ?? 0
    }
}
