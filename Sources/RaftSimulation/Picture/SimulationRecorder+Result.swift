// SPDX-License-Identifier: Apache-2.0

internal import Raft

extension SimulationRecorder {
    /// Returns the recording of a group up to now.
    func recording(of group: SimulatedGroup, seed: UInt64) -> SimulationRecording {
        for member in group.members { see(member, at: group.now) }
        let end = since(group.now)
        let begin =
            limits.window.map { Interval(nanoseconds: end.nanoseconds - min(end, $0).nanoseconds) }
            ?? Interval(nanoseconds: 0)
        var recording = SimulationRecording(
            seed: seed, members: ids, begin: begin, end: end, events: group.scheduler.events,
            acknowledged: group.acknowledged,
            faultCount: group.world.tally.faultCount,
            traceHash: group.scheduler.trace.hash)
        recording.states = states.all.filter { isOpen($0) || $0.end >= begin }.map { span in
            var span = span
            if isOpen(span) { span.end = end }
            return span
        }
        recording.progress = progress(from: begin)
        // A hosted group (an additional Raft group) shares its host's transport, which wraps its frames in envelopes.
        // Those cannot be matched to the recorded frames, so the timeline shows the ones in flight as lost.
        let underWay = (group.isHosted ? [] : group.world.network.underWay).map {
            FlightKey(ids[$0.from], ids[$0.to], $0.bytes)
        }
        recording.messages = messages(underWay: underWay).filter {
            $0.sent >= begin || $0.arrival.map { $0 >= begin } ?? false
        }
        recording.diskJobs = diskJobs.all.filter { ($0.end ?? end) >= begin }
        recording.calls = calls.all.filter { ($0.end ?? end) >= begin }
        recording.faults = faults.all.filter { ($0.end ?? end) >= begin }
        recording.notes = notes.all.filter { $0.time >= begin }
        recording.omissions = omissions(after: begin)
        recording.failure = group.failure.map {
            SimulationRecording.Failure(time: end, failure: $0)
        }
        return recording
    }

    private func isOpen(_ span: Recording.StateSpan) -> Bool {
        openStates.contains { $0.flatMap { states[$0] } == span }
    }

    /// Returns the samples of log positions from `begin` on, preceded by each member's last sample before that time.
    private func progress(from begin: Interval) -> [Recording.Progress] {
        var before: [Recording.Progress?] = Array(repeating: nil, count: ids.count)
        for sample in progress.all where sample.time < begin {
            if let position = ids.firstIndex(of: sample.member) { before[position] = sample }
        }
        return before.compactMap(\.self).sorted { $0.time < $1.time }
            + progress.all.filter { $0.time >= begin }
    }

    private func omissions(after begin: Interval) -> [Recording.Omission] {
        let kept: [(String, Int, Interval?)] = [
            ("messages", flights.omitted, flights.all.first?.message.sent),
            ("log updates", progress.omitted, progress.all.first?.time),
            ("calls", calls.omitted, calls.all.first?.begin),
            ("disk jobs", diskJobs.omitted, diskJobs.all.first?.begin),
            ("role changes", states.omitted, states.all.first?.begin),
            ("faults", faults.omitted, faults.all.first?.begin),
            ("notes", notes.omitted, notes.all.first?.time),
        ]
        return kept.compactMap { what, count, first in
            guard count > 0, let first, first > begin else { return nil }
            return Recording.Omission(what: what, count: count, before: first)
        }
    }
}
