// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Checks that every member uses the machine version that the log sets, from the same index on.
struct VersionChecker {
    private let docket: Docket
    /// The committed version changes. Each version is in force from the entry after `index` on.
    private var steps: [(index: LogIndex, version: MachineVersion)] = []

    init(docket: Docket) { self.docket = docket }

    /// The machine version in force after the last committed entry; nil until the cluster is bootstrapped.
    var newest: MachineVersion? { steps.last?.version }

    /// Checks the machine version with which a member starts from the initial state of the cluster.
    /// - Parameter unable: The members that have never run a program that supports this version.
    mutating func founded(in version: MachineVersion, member: MemberID, unable: [MemberID]) {
        if !unable.isEmpty {
            docket.note(
                "a cluster is founded in a version that all members can run",
                found: "version \(version), which members \(unable) do not support",
                expected: "a version that all members support")
        }
        guard let first = steps.first else {
            steps.append((LogIndex.zero, version))
            return
        }
        guard first.version != version else { return }
        docket.note(
            "all members begin in the same version", found: "\(version) on \(member)",
            expected: "\(first.version)")
    }

    /// Records the machine version that a committed entry sets, if any, and checks that it is higher than the last.
    mutating func committed(_ entry: LogEntry) {
        guard entry.kind == .versions, let last = steps.last,
            let version = try? entry.versions().machine
        else { return }
        if version <= last.version {
            docket.note(
                "along the log the machine version rises",
                found: "entry \(entry.index) sets version \(version)",
                expected: "more than \(last.version)")
        }
        steps.append((entry.index, version))
    }

    /// Checks the machine version that is in force on a member after it has applied an entry.
    /// - Parameter said: The version that the member reports, if it reports one.
    func applied(
        _ entry: LogEntry, on member: MemberID, running programs: ClosedRange<MachineVersion>,
        in version: MachineVersion, says said: MachineVersion?
    ) {
        if let said, said != version {
            docket.note(
                "a member says that it goes by the version it goes by",
                found: "\(member): \(said)", expected: "\(version)")
        }
        guard let step = steps.last(where: { $0.index <= entry.index }) else { return }
        if version != step.version {
            docket.note(
                "every member goes by the version that the log says",
                found: "member \(member) uses version \(version) after entry \(entry.index)",
                expected: "version \(step.version), since entry \(step.index)")
        }
        guard !programs.contains(step.version) else { return }
        docket.note(
            "a member applies nothing under a version that its program cannot run",
            found: "\(member), which runs \(programs.words), applies entry \(entry.index)",
            expected:
                "the member stops: version \(step.version) is in force since entry \(step.index)")
    }

    /// Checks that all members support the machine version that a leader raises the cluster to.
    /// - Parameter unable: The members that have run no program with this version for the last election timeout.
    func raised(to version: MachineVersion, by leader: MemberID, unable: [MemberID]) {
        guard !unable.isEmpty else { return }
        docket.note(
            "the machine version rises when all members can run the next one",
            found:
                "\(leader) raises the version to \(version), which members \(unable) do not support",
            expected: "a version that every member recently supported")
    }
}
