// SPDX-License-Identifier: Apache-2.0

import KVControl
import KVGateway
import SwiftRaftPlatform

/// Owns the event loops that serve client connections, and assigns new connections to them in rotation.
///
/// Without I/O threads there is one such loop, the node's own. The first loop also accepts connections and does their TLS
/// handshakes, so the `accept` methods are called on it.
final class ClientThreads {
    /// nil without I/O threads.
    let queues: ThreadQueues?

    /// The loop for the connections to other members. With enough I/O threads, it has a thread of its own.
    let peerLoop: EventLoop

    private let applyLoop: EventLoop
    private let loops: [EventLoop]
    private var clients: [ClientLoop] = []
    private var webServers: [HTTPServer] = []
    private var nextClient = 0
    private var nextWebServer = 0

    /// The most threads that `auto` starts. More would only wait for the apply thread.
    private static let automaticLimit = 6
    /// With fewer I/O threads, cores are too scarce for the peer thread to make up for its wake-ups.
    private static let leastForPeerThread: Int = 2

    /// The number of I/O threads for `--io-threads auto`.
    ///
    /// Two cores are left for the apply thread, the peer thread and the log. With no more than those, one thread is faster.
    static func automaticCount(cores: Int) -> Int { min(max(0, cores - 2), automaticLimit) }

    init(count: Int, applyLoop: EventLoop) throws(SystemError) {
        var ioLoops: [EventLoop] = []
        for number in 0..<count { ioLoops.append(try EventLoop(name: "kvd-io-\(number + 1)")) }
        self.applyLoop = applyLoop
        peerLoop = count >= Self.leastForPeerThread ? try EventLoop(name: "kvd-peers") : applyLoop
        loops = ioLoops.isEmpty ? [applyLoop] : ioLoops
        queues = ioLoops.isEmpty ? nil : ThreadQueues(applyLoop: applyLoop, ioLoops: ioLoops)
    }

    /// The number of I/O threads.
    var count: Int { queues?.frontEndCount ?? 0 }

    /// Wakes the loop of a front end, from any thread.
    var wake: @Sendable (Int) -> Void { { [loops] in loops[$0].wake() } }

    /// The loop for the listening sockets.
    var acceptLoop: EventLoop { loops[0] }

    /// Puts the gateway's front ends on the loops. Call it after ``ClientServer/start()``, whose replies HTTP passes on.
    func attach(_ gateway: Gateway, reporter: MemberReporter, httpNames: [String]) {
        clients = zip(gateway.frontEnds, loops).map { ClientLoop($0, loop: $1, queues: queues) }
        webServers = clients.map {
            HTTPServer($0, reporter, on: applyLoop, names: httpNames, sharingWith: loops.count)
        }
    }

    /// Starts the I/O threads.
    func start() {
        for loop in loops + [peerLoop] where loop !== applyLoop { loop.start() }
    }

    func accept(_ socket: Socket, from address: SocketAddress, as kind: FrontEnd.Kind) {
        let target = clients[nextClient]
        nextClient = (nextClient + 1) % clients.count
        target.loop.execute { target.accept(socket, from: address, as: kind) }
    }

    func acceptHTTP(_ socket: Socket, from address: SocketAddress) {
        webServers[nextWebServer].accept(socket, from: address)
        nextWebServer = (nextWebServer + 1) % webServers.count
    }
}
