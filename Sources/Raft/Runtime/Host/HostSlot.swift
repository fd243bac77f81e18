// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftPlatform

/// A node's claim on its group id and on its host's threads.
///
/// The claim ends when the node has stopped, or when a node that never ran is deallocated.
final class HostSlot: Sendable {
    let diskPools: DiskPools
    private let group: GroupID
    private let router: HostRouter
    /// Keeps the host's shared threads running for this node; nil once the node has released them.
    private let threads: Locked<HostThreads?>

    /// Registers a node's transport with its host, which reserves the group id for that node.
    /// - Throws: `.invalidConfiguration` if the group already has a node on this host.
    init(_ transport: GroupTransport, router: HostRouter, threads: HostThreads) throws(RaftError) {
        try router.add(transport, runningOn: threads.loops)
        diskPools = threads.disk
        group = transport.group
        self.router = router
        self.threads = Locked(threads)
    }

    deinit { release() }

    /// Frees the group id for another node, and releases the host's threads. Further calls do nothing.
    func release() {
        if threads.withLock({ $0.take() }) != nil { router.remove(group) }
    }
}
