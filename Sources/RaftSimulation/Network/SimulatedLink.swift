// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// One direction of the network path between two members, with its latency and its current faults.
///
/// Faults can overlap, so cuts, clogs and slowdowns are counted, and each one heals separately.
struct SimulatedLink {
    /// The latency of the link without faults.
    let delay: Delay
    /// The number of faults that currently cut the link.
    private(set) var cuts = 0
    /// The number of faults that currently clog the link, which holds its packets back.
    private(set) var clogs = 0
    /// The latency factor of each current slowdown. Only the largest applies.
    private(set) var slownesses: [UInt64] = []
    /// How often the link has been cut. Overlapping cuts count as one.
    private(set) var cutCount = 0
    /// The time at which the current cut began. It is meaningful only while the link is cut.
    private(set) var cutSince = MonotonicTime.zero
    /// The events that are held back until the link is neither cut nor clogged.
    var held: [NetworkEvent] = []
    /// A limit on the link's write size or rate. Only an ordered network applies it.
    var bottleneck: LinkBottleneck?

    /// Whether a connection is open on this link of an unordered network. `connection` is the number of connections
    /// so far, and `flights` the number of frames in flight.
    var isOpen = false
    var connection = 0
    var flights = 0
    /// In an unordered network, the arrival time of the last frame that was sent in order.
    var lastArrival: MonotonicTime = .zero

    init(delay: Delay) { self.delay = delay }

    var isCut: Bool { cuts > 0 }
    var isClogged: Bool { clogs > 0 }
    var isBlocked: Bool { cuts > 0 || clogs > 0 }
    /// The factor by which slowdowns currently multiply the latency.
    var slowness: UInt64 { slownesses.max() ?? 1 }

    /// Adds one fault that cuts the link.
    /// - Returns: True if the link was not cut before.
    mutating func cut(at now: MonotonicTime) -> Bool {
        cuts += 1
        guard cuts == 1 else { return false }
        cutCount += 1
        cutSince = now
        return true
    }

    /// Removes one of the faults that cut the link.
    mutating func heal() { cuts = max(0, cuts - 1) }

    mutating func clog() { clogs += 1 }

    /// Removes one of the faults that hold the link's packets back.
    mutating func unclog() { clogs = max(0, clogs - 1) }

    mutating func slow(by factor: UInt64) { slownesses.append(factor) }

    /// Removes one slowdown with the given factor.
    mutating func quicken(by factor: UInt64) {
        if let index = slownesses.firstIndex(of: factor) { slownesses.remove(at: index) }
    }

    /// Removes all faults that cut the link, hold its packets back or slow it down.
    mutating func healAll() {
        cuts = 0
        clogs = 0
        slownesses = []
    }
}
