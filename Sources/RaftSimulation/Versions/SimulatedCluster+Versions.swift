// SPDX-License-Identifier: Apache-2.0

public import Raft

extension SimulatedCluster where Machine: ~Copyable {
    /// Returns the machine version that is active at a member's last applied entry.
    public func machineVersion(of id: MemberID) -> MachineVersion { machines.version(position(id)) }

    /// Returns the highest machine version that a member's program supports.
    public func program(of id: MemberID) -> MachineVersion { member(id).host.program }

    /// Upgrades the usable members to the newest program, one at a time.
    ///
    /// If those are all the members of the group, the machine version must then rise to the newest one.
    func demandRise(of core: [SimulatedMember]) {
        let newest = group.programs.upperBound
        guard group.programs.lowerBound < newest else { return }
        let property = "a member whose program was replaced takes its place again"
        for member in core where member.host.program < newest && failure == nil {
            group.upgrades.install(newest, on: member, downFor: .milliseconds(1))
            _ = run(within: .seconds(1)) { member.isUp }
            demand(property, of: core, replayTime)
        }
        guard core.count == group.checks.logs.electorate.members.count,
            timesOut(after: .seconds(10), awaiting: { self.hasRisen(core, to: newest) })
        else { return }
        let versions = core.map { "\($0.id) at version \(machines.version($0.position))" }
        group.fail(
            "the machine version rises in the end when all members can run more",
            found: "after 10 s \(versions.joined(separator: ", ")): \(states)",
            expected: "all members at version \(newest)")
    }

    /// An upper bound on the time that a member needs to replay its whole log, one entry at a time.
    var replayTime: Interval {
        .milliseconds(10_000 + 5 * group.checks.logs.lastCommitted.rawValue)
    }

    private func hasRisen(_ core: [SimulatedMember], to version: MachineVersion) -> Bool {
        core.allSatisfy { machines.version($0.position) == version }
    }
}
