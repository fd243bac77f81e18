// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftPlatform

extension TCPTransport: LateClosingTransport {
    package func whenClosed(_ body: @escaping @Sendable () -> Void) {
        // A loop that has not been started may never run.
        guard isStopped, endpoint.loop.hasStarted else { return body() }
        // The loop runs closures in order, so it reaches this one after it has closed the sockets. A loop that has
        // ended releases the closure without running it, which must end the wait too.
        let notice: ReleaseNotice = ReleaseNotice(body)
        endpoint.loop.perform { withExtendedLifetime(notice) {} }
    }
}

/// Calls a closure when its last reference is released.
private final class ReleaseNotice: Sendable {
    private let body: @Sendable () -> Void

    init(_ body: @escaping @Sendable () -> Void) { self.body = body }

    deinit { body() }
}
