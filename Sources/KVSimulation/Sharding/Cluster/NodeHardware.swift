// SPDX-License-Identifier: Apache-2.0

internal import KVServer
internal import Raft
internal import RaftSimulation

/// Owns what outlasts a node's process: its clocks and its disk.
///
/// Each data directory is a `SimulatedDisk` of its own, but they become slow or full together.
final class NodeHardware {
    let id: MemberID
    var clock: SimulatedClock = SimulatedClock()
    let directoryDisk: SimulatedDisk = SimulatedDisk()
    var replicaDisks: [ReplicaName: SimulatedDisk] = [:]
    /// The longest time that a disk operation takes.
    var diskLatency: Interval = .milliseconds(1)
    var diskStalledUntil: MonotonicTime = .zero
    var fullness: FullDisk? {
        didSet { for disk in disks { disk.fill(fullness) } }
    }
    /// The settings of the current process; nil if it keeps all values in memory.
    var valueOptions: ValueOptions?
    /// The value file that a fault has damaged, if any.
    var damagedValues: (disk: SimulatedDisk, path: String)?
    /// True once the node has left the cluster. It is not started again.
    var isRemoved: Bool = false
    var random: SplitMix64

    init(_ id: MemberID, random: SplitMix64) {
        self.id = id
        self.random = random
    }

    var replicaNames: [ReplicaName] { replicaDisks.keys.sorted() }
    var disks: [SimulatedDisk] { [directoryDisk] + replicaNames.compactMap { replicaDisks[$0] } }

    /// Draws the time at which a disk operation ends that starts now.
    func diskDone(after now: MonotonicTime) -> MonotonicTime {
        max(now, diskStalledUntil)
            + Interval(nanoseconds: random.next(below: diskLatency.nanoseconds))
    }
}
