// SPDX-License-Identifier: Apache-2.0

/// A transport whose sockets can still be open when ``Transport/stop()`` returns.
package protocol LateClosingTransport: Transport {
    /// Calls `body` once, on any thread, when the work that `stop()` has started is complete.
    ///
    /// If the transport has not been stopped, there is no such work, and `body` is called at once.
    func whenClosed(_ body: @escaping @Sendable () -> Void)
}
