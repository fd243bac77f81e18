// SPDX-License-Identifier: Apache-2.0

// Requirements that were added to public protocols. A type that relies on a default gets a warning.

extension Transport {
    /// Does nothing: the transport keeps the peers that it started with, so it cannot reach a member that is added
    /// later.
    @available(*, deprecated, message: "implement connect(to:) to support membership changes")
    public func connect(to peers: [Peer]) {}

    /// Does nothing: the member drops the frame, and the connection stays open.
    @available(*, deprecated, message: "implement refuse(_:because:) to close the connection")
    public func refuse(_ frame: Frame, because reason: String) {}
}

extension FileSystem {
    /// Returns nil: the member notices a full disk only when a write fails.
    @available(*, deprecated, message: "implement space() to be warned before the disk is full")
    public func space() -> FileSystemSpace? { nil }
}
