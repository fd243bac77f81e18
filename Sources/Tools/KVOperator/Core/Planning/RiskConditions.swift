// SPDX-License-Identifier: Apache-2.0

/// The conditions about risks to a cluster that serves: its archive, its memory and its zones.
struct RiskConditions {
    let seen: Observation
    /// nil if the member list is not known.
    let members: Membership?

    /// An archive that is further behind has a problem, even if no request has failed yet.
    private static let lagLimitMilliseconds: Int = 120_000

    /// A condition is left out if the spec does not use its feature.
    var all: [Condition] { [archive, memory, zones].compactMap { $0 } }

    private var archive: Condition? {
        guard seen.cluster.spec["archive"].isPresent else { return nil }
        let type: String = "ArchiveHealthy"
        let reports: [(pod: String, archive: NodeReport.Archive)] = seen.survey.answers.compactMap {
            answer in answer.report.archive.map { (seen.cluster.pod(answer.ordinal), $0) }
        }
        for (pod, archive) in reports {
            if let problem = archive.problem {
                return Condition(type, false, "ArchiveFailing", "\(pod): \(problem)")
            }
        }
        if reports.contains(where: \.archive.isDamaged) {
            return Condition(
                type, false, "ArchiveDamaged",
                "the archive has a gap or a damaged object: run kvcli archive verify")
        }
        if let late = reports.first(where: { $0.archive.lag > Self.lagLimitMilliseconds }) {
            return Condition(
                type, false, "ArchiveBehind",
                "the archive is more than 2 minutes behind: see kubectl logs \(late.pod)")
        }
        guard let members, reports.count == seen.survey.answers.count else {
            return Condition(type, nil, "NotObserved", "not all pods run with the archive yet")
        }
        guard members.leader.report.role == "primary" else {
            return Condition(type, nil, "NotPrimary", "only a primary writes to its archive")
        }
        guard reports.contains(where: { !$0.archive.isEmpty }) else {
            return Condition(type, nil, "ArchiveEmpty", "nothing can be restored yet")
        }
        return Condition(type, true, "Archiving")
    }

    private var memory: Condition? {
        let settings: MemorySettings = MemorySettings(seen.cluster.spec)
        guard let limit = settings.limit else { return nil }
        let type: String = "MemorySufficient"
        guard let needed = settings.needed else {
            return Condition(
                type, false, "MemoryUnbounded",
                "the data can outgrow the pods' memory limit: set max-memory to a size above 0")
        }
        guard needed > limit else { return Condition(type, true, "SettingsFit") }
        let name: String = settings.resident == nil ? "max-memory" : "resident-memory"
        let mebibytes: Int = Int(exactly: (needed / 0x1p20).rounded(.up)) ?? .max
        let given: String = seen.cluster.spec["resources"]["limits"]["memory"].plainText
        return Condition(
            type, false, "MemoryLimitTooLow",
            "\(name) \(seen.cluster.spec["settings"][name].plainText) needs a memory limit of \(mebibytes)Mi,"
                + " but the limit is \(given): raise it, or lower \(name)")
    }

    private var zones: Condition? {
        guard let label = seen.cluster.spec["zoneLabel"].asString else { return nil }
        let type: String = "ZoneRedundant"
        guard let members else {
            return Condition(type, nil, "NotObserved", "the operator reaches no leader")
        }
        func zone(of node: Membership.Node) -> String? {
            let mapped: String? = members.map?.nodes.first { $0.id == node.id }?.zone
            return seen.pod(node.ordinal)?.object.labels[label].asString
                ?? (mapped == "" ? nil : mapped)
        }
        for name in Set(members.nodes.compactMap(zone)).sorted() {
            if let group = members.groupWithoutMajority(counting: { node, _ in
                zone(of: node) != name
            }) {
                return Condition(
                    type, false, "MajorityInOneZone",
                    "\(group) has no majority without zone \(name): run nodes in at least 3 zones,"
                        + " with at least 3 replicas per group")
            }
        }
        if let node = members.nodes.first(where: { zone(of: $0) == nil }) {
            return Condition(
                type, nil, "NotObserved", "\(seen.cluster.pod(node.ordinal)) has no zone yet")
        }
        return Condition(type, true, "Spread")
    }
}
