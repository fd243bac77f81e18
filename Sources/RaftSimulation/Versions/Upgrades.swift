// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Simulates upgrades and downgrades of the members' programs, and owns the checker of machine versions.
final class Upgrades: GroupPart {
    lazy var versionChecker: VersionChecker = VersionChecker(docket: docket)

    /// The machine versions that the newest program supports.
    static func newestProgram(
        of machine: ClosedRange<MachineVersion>, _ profile: VersionProfile
    ) -> ClosedRange<MachineVersion> {
        if profile.endsAtNewest { return machine }
        let oldest = machine.lowerBound
        var newest = MachineVersion(oldest.rawValue + UInt32(max(1, profile.count) - 1))
        if machine.upperBound > oldest { newest = min(newest, machine.upperBound) }
        return oldest...newest
    }

    /// The highest machine version of the oldest program.
    private var oldestProgram: UInt32 {
        let (lowest, highest): (UInt32, UInt32) = (
            group.programs.lowerBound.rawValue, group.programs.upperBound.rawValue
        )
        return highest - UInt32(min(UInt64(highest - lowest), max(1, profile.versions.count) - 1))
    }

    /// Chooses the release that each member starts with: the oldest, or a random one if the profile mixes them.
    func installPrograms(_ random: SplitMix64) {
        var random = random
        let count = UInt64(group.programs.upperBound.rawValue - oldestProgram) + 1
        for member in members {
            let age = profile.versions.isMixed ? random.next(below: count) : 0
            member.host.program = MachineVersion(oldestProgram + UInt32(age))
        }
    }

    /// Replaces a member's program with a newer one, or with an older one if `change` is negative.
    /// - Returns: False if there is no such program.
    func upgrade(_ member: SimulatedMember, by change: Int64, downFor time: Interval) -> Bool {
        let (lowest, highest) = (oldestProgram, group.programs.upperBound.rawValue)
        let wanted = Int64(member.host.program.rawValue) + change
        let program = MachineVersion(
            UInt32(min(max(wanted, Int64(lowest)), Int64(highest))))
        guard program != member.host.program else { return false }
        if program < member.host.program { mark(.downgraded) }
        install(program, on: member, downFor: time)
        return true
    }

    /// Installs another program on a member's host. A running member is killed, and restarts after `time`.
    func install(
        _ program: MachineVersion, on member: SimulatedMember, downFor time: Interval
    ) {
        if member.isUp {
            group.supervisor.crash(member, .kill)
            group.supervisor.planRestart(member, after: time)
        }
        member.host.program = program
    }

    /// Decides whether a member had a reason to exit because its program does not support the machine version.
    ///
    /// If a committed version is indeed too new for it, the newest program is installed, as an operator would do.
    func verdictOnVersion(_ member: SimulatedMember) -> LossLedger.Verdict {
        guard let newest = versionChecker.newest, newest > member.host.program else {
            return .unexcused
        }
        mark(.outdatedStopped)
        if group.isHosted {
            member.host.process?.after(.milliseconds(100)) { [self] in
                world.primary.upgrades.install(
                    group.programs.upperBound, on: member.primary, downFor: .milliseconds(10))
            }
        } else {
            member.host.program = group.programs.upperBound
        }
        return .startAgain(after: group.losses.restartDelay(of: member))
    }

    /// Handles a member that was downgraded during the bootstrap, and so must refuse an offer to bootstrap with a
    /// machine version that its earlier program had announced. The member is upgraded again shortly afterwards.
    /// - Returns: False if that is not why it refuses the frame.
    func undoDowngrade(of member: SimulatedMember, refusing frame: Frame) -> Bool {
        guard let (_, message) = try? WireMessage.decode(frame.head, frame.tail),
            case .bootstrap(.offer(_, _, let versions)) = message,
            versions.machine > member.host.program, member.hasRun(versions.machine, since: .zero)
        else { return false }
        scheduler.after(.milliseconds(100)) { [unowned self] in
            guard versions.machine > member.host.program else { return }
            install(group.programs.upperBound, on: member, downFor: .milliseconds(10))
        }
        return true
    }

    /// Checks the machine version with which a member starts from the initial state of the cluster.
    func checkBootstrap(of member: SimulatedMember, at origin: Origin) {
        let version = origin.versions.machine
        let isFirst = versionChecker.newest == nil
        let founders = members.prefix(profile.members)
        // The initial members must support the group's first machine version. An additional (hosted) Raft group is
        // exempt, because the program that creates it chooses that version.
        let unable =
            isFirst && !group.isHosted ? founders.filter { !$0.hasRun(version, since: .zero) } : []
        versionChecker.founded(in: version, member: member.id, unable: unable.map(\.id))
        if isFirst { machines.beginReference(at: origin) }
    }

    /// Checks a log entry that raises the machine version: every member must have run a program that supports the new
    /// version at some time during the last election timeout.
    ///
    /// A leader may raise the version only if all members have confirmed their support, in reply to a query that is
    /// that recent.
    func checkVersionRise(_ rise: LogIndex?, by leader: SimulatedMember) {
        guard rise != leader.judgedRise else { return }
        leader.judgedRise = rise
        guard let rise, let entry = leader.replica?.log.window.entry(at: rise),
            let version = try? entry.versions().machine
        else { return }
        // Add a margin, because the leader's clock may be 5% slow.
        let timeout = profile.options.core.electionTimeoutMaximum.nanoseconds
        let begin = now.minus(Interval(nanoseconds: timeout + timeout / 10))
        let known = leader.replica?.core.configuration
        let unable = members.filter {
            known?.contains($0.id) == true && !$0.hasRun(version, since: begin)
        }
        versionChecker.raised(to: version, by: leader.id, unable: unable.map(\.id))
        mark(.versionRaised)
    }
}

extension SimulatedMember {
    /// Records the start of an incarnation.
    func beginLife() { lives.append(Life(program: host.program, end: nil)) }

    /// Records the end of the current incarnation.
    func endLife(at now: MonotonicTime) {
        guard let last = lives.indices.last, lives[last].end == nil else { return }
        lives[last].end = now
    }

    /// Whether the member has run a program that supports a machine version at any time since `begin`.
    func hasRun(_ version: MachineVersion, since begin: MonotonicTime) -> Bool {
        lives.contains { $0.program >= version && ($0.end.map { $0 >= begin } ?? true) }
    }
}
