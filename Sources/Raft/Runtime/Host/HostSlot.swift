// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// A node's claim on its group id and on its host's threads.
///
/// The claim ends when the node has stopped, or when a node that never ran is deallocated.
final class HostSlot: Sendable {
    let diskPools: DiskPools
    private let group: GroupID
    private let router: HostRouter
    /// Nil once the claim has ended.
    private let threads: Locked<HostThreads?>

    /// Claims the group of a transport.
    /// - Throws: `.invalidConfiguration` if another node has claimed it.
    init(_ transport: GroupTransport, router: HostRouter, threads: HostThreads) throws(RaftError) {
        try router.add(transport, runningOn: threads.loops)
        diskPools = threads.disk
        group = transport.group
        self.router = router
        self.threads = Locked(threads)
    }

    deinit { release() }

    /// Ends the claim. Further calls do nothing.
    func release() {
        if threads.withLock({ $0.take() }) != nil { router.remove(group) }
    }
}
