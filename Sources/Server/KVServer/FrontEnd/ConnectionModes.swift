// SPDX-License-Identifier: Apache-2.0

/// Owns the modes that `CLIENT REPLY` and `CLIENT TRACKING` set for one connection.
struct ConnectionModes {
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
    var tracking: ConnectionTracking? { didSet { update() } }
    /// True if no mode is set, so that commands can bypass the ``ModalDispatcher``.
    private(set) var isPlain = true
    /// The approximate memory of the tracked prefixes.
    private(set) var byteCount = 0

    private mutating func update() {
        isPlain = replies == .on && tracking == nil
        byteCount = tracking?.settings.byteCount ?? 0
    }
}
