// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// The base of the types that each handle one concern of a ``SimulatedGroup``.
class GroupPart {
    unowned let group: SimulatedGroup
    unowned let world: World
    let scheduler: Scheduler
    let profile: SimulationProfile
    let machines: any MachineHost
    let docket: Docket
    let trace: GroupTrace

    init(_ group: SimulatedGroup) {
        self.group = group
        world = group.world
        scheduler = group.scheduler
        profile = group.profile
        machines = group.machines
        docket = group.docket
        trace = GroupTrace(scheduler: group.scheduler, group: group.number)
    }

    final var now: MonotonicTime { scheduler.now }
    final var ids: [MemberID] { group.ids }
    final var members: [SimulatedMember] { group.members }
    final var recorder: SimulationRecorder? { group.recorder }
    final var failure: SimulationFailure? { scheduler.docket.failure }

    final func fail(_ property: String, found: String, expected: String) {
        docket.note(property, found: found, expected: expected)
    }

    final func mark(_ mark: SimulationMark) { world.tally.marks[mark.rawValue] += 1 }
    final func mark(_ mark: ValueMark) { world.tally.valueMarks[mark.rawValue] += 1 }
}
