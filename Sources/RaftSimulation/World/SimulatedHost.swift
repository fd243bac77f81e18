// SPDX-License-Identifier: Apache-2.0

package import Raft

/// Owns what all members on one machine share: its clocks, its installed program, and the state of its disk.
package final class SimulatedHost {
    package let id: MemberID
    /// The storage for the data directories of the additional Raft groups that run on this host.
    package let volume: SimulatedVolume = SimulatedVolume()
    /// The process that runs the members of several Raft groups; nil while it is down, and in runs with one group.
    package internal(set) var process: HostProcess?
    var clock: SimulatedClock = SimulatedClock()
    /// The highest machine version that the installed program can run.
    var program: MachineVersion = .first
    var pausedUntil: MonotonicTime = .zero
    var stalledUntil: MonotonicTime = .zero
    var fullUntil: MonotonicTime = .zero
    /// How long each entry waits for the disk or the CPU before it is applied; nil on a healthy host.
    var applyDelay: Interval?
    var slowness: (factor: UInt64, until: MonotonicTime) = (1, .zero)
    /// The number of frames that the host has handed to the network.
    package internal(set) var sentFrames: Int = 0

    init(
        _ id: MemberID, _ profile: MemberProfile, at now: MonotonicTime, _ random: inout SplitMix64
    ) {
        self.id = id
        clock.wallOffset =
            Int64(random.next(below: 2 * profile.clockOffsetMilliseconds + 1))
            - Int64(profile.clockOffsetMilliseconds)
        clock.bootOffset = random.next(below: 1_000_000_000_000)
        clock.setDrift(
            Int64(random.next(below: 2 * profile.clockDrift + 1)) - Int64(profile.clockDrift),
            at: now)
    }

    /// The host's index in the network, and among the members of the primary group, which has one member on each host.
    var position: Int { Int(id.rawValue) - 1 }
}
