// SPDX-License-Identifier: Apache-2.0

package import Raft

/// The simulator's state for running several Raft groups on each host: hooks for the hosts' processes, and the routing
/// of faults to replicas.
package final class Hosting {
    /// What one host sends to another: a frame of a Raft group, or a packet of the host's own program.
    package enum Message {
        /// A frame of the additional (hosted) Raft group with this id, or of the primary group if the id is nil.
        case frame(Frame, GroupID?)
        case packet
    }

    /// A filter that a scripted test can set. A message for which it returns true is dropped.
    package var drops: ((_ from: MemberID, _ to: MemberID, Message) -> Bool)?
    /// Called when a host's process has started its member of the primary group, so that it can
    /// start its other replicas.
    var onStart: (HostProcess) -> Void = { _ in }
    /// The longest time that a frame has waited in a host's outbox. It is added to the age of every delivered frame.
    var longestOutboxWait: Interval = .milliseconds(0)
    var random: SplitMix64

    private unowned let world: World
    /// With the fault budget `minority`, the only host that may lose data, so that every group of
    /// three keeps a majority.
    private var victim: MemberID?

    init(_ world: World, random: SplitMix64) {
        self.world = world
        self.random = random
    }

    /// Returns whether the fault budget lets a host lose the data of its replicas. With the budget `minority`, the
    /// first call picks its host as the only one that may.
    package func takeLoss(on host: MemberID) -> Bool {
        let budget: FaultBudget = world.profile.faults.budget
        guard budget == .minority else { return budget == .unlimited }
        victim = victim ?? host
        return victim == host
    }

    /// Chooses the host for a fault that targets the leader: the host of a random group's leader.
    func drawLeader() -> SimulatedMember? {
        random.pick(world.groups.compactMap(\.leader))?.primary
    }

    /// Redirects a fault that targets a single member to one of the replicas on that member's host, in most cases.
    /// - Parameter group: The group whose member the fault must hit, or nil to choose a group at random.
    /// - Returns: Whether the fault had an effect, or nil if it was not redirected. The caller then injects it into the
    ///   host or its member of the primary group.
    func passOn(_ fault: Fault, to group: SimulatedGroup?) -> Bool? {
        guard let (target, aim) = Self.aim(fault) else {
            record(fault)
            return nil
        }
        let host: SimulatedHost = world.primary.resolve(target).host
        if let group {
            guard group.isHosted else { return nil }
            return group.members.last { $0.host === host }.map {
                group.faults.inject(aim(.member($0.id)))
            } ?? false
        }
        let replicas: [SimulatedMember] = host.process?.replicas ?? []
        // Always redirect a fault that destroys data away from the primary group, to a replica of another group. A host
        // that loses its member of the primary group loses all of its replicas, and only an operator could repair that.
        guard fault.isDestroying || random.below(replicas.count + 1) > 0 else { return nil }
        guard let replica = random.pick(replicas) else { return false }
        if fault.isDestroying, !(replica.group.losses.mayDestroy(replica) && takeLoss(on: host.id))
        {
            return false
        }
        let aimed: Fault = aim(.member(replica.id))
        world.scheduler.log(
            "the fault hits group \(replica.group.profile.options.group.rawValue): \(aimed)")
        return replica.group.faults.inject(aimed)
    }

    /// For a fault that hits a single member, returns its target and a function that retargets it. Otherwise returns
    /// nil.
    private static func aim(_ fault: Fault) -> (FaultTarget, (FaultTarget) -> Fault)? {
        switch fault {
        case .failDisk(let target, let operation, let reason, let time):
            (target, { .failDisk($0, operation, reason, downFor: time) })
        case .crashWriting(let target, let kind, let limit, let time):
            (target, { .crashWriting($0, kind, within: limit, downFor: time) })
        case .wipe(let target, let time): (target, { .wipe($0, downFor: time) })
        case .damageDisk(let target, let damage): (target, { .damageDisk($0, damage) })
        case .lie(let target): (target, { .lie(to: $0) })
        case .transfer(let target, _): (target, { .transfer(asking: $0, to: nil) })
        case .crash, .crashAll, .pause, .partition, .flap, .clog, .slow, .reset, .wrongAddress,
            .foreignCluster, .stallDisk, .stepClock, .fallReading, .fillDisk, .slowDisk,
            .driftClock, .freezeClock, .startTwice, .changeMembers, .upgrade:
            nil
        }
    }

    /// Copies a host-level fault into the timeline of each additional (hosted) Raft group, mapping
    /// hosts to that group's members.
    private func record(_ fault: Fault) {
        guard let span = world.primary.recorder?.faults.all.last else { return }
        for group in world.groups.dropFirst() {
            func member(on host: MemberID) -> MemberID? {
                group.members.last { $0.host.id == host }?.id
            }
            let links: [SimulationRecording.FaultSpan.Link] = span.links.compactMap {
                guard let from = member(on: $0.from), let to = member(on: $0.to) else { return nil }
                return .init(from: from, to: to)
            }
            group.recorder?.faults.append(
                .init(
                    text: "hosts: \(span.text)", members: span.members.compactMap(member),
                    links: links, begin: span.begin, end: span.end))
        }
    }
}
