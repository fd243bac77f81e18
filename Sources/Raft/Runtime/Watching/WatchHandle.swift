// SPDX-License-Identifier: Apache-2.0

/// A handle that ends a watch started by ``RaftNode/startWatching(_:)``.
///
/// Discarding the handle does not end the watch.
public struct WatchHandle: Sendable {
    let onCancel: @Sendable () -> Void

    /// Ends the watch and releases its closure. Further calls do nothing.
    ///
    /// You can call this method from any thread, and from the closure itself. If you call it off
    /// the event loop, one call of the closure may still be in progress when it returns.
    public func cancel() { onCancel() }
}
