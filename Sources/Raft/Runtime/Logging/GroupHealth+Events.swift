// SPDX-License-Identifier: Apache-2.0

extension GroupHealth {
    /// Returns a log event for each problem that has begun or ended since `old`.
    func events(since old: GroupHealth) -> [RaftLogEvent] {
        var events: [RaftLogEvent] = []
        func add(_ level: NodeEvent.LogLevel, _ message: String, _ fields: LogRecord.Fields) {
            events.append(RaftLogEvent(level, LogRecord(message, fields)))
        }
        for slow in degradedMembers where !old.degradedMembers.contains(slow) {
            add(
                .warning, "a member is degraded",
                ["member": slow.member, "cause": slow.cause.name, "detail": slow.cause])
        }
        for slow in old.degradedMembers
        where !degradedMembers.contains(where: { $0.member == slow.member }) {
            add(.info, "a member no longer reports that it is degraded", ["member": slow.member])
        }
        for link in missingLinks where !old.missingLinks.contains(link) {
            add(
                .warning,
                "a link between two members is missing; check DNS, the firewall and the MTU",
                ["sender": link.sender, "receiver": link.receiver])
        }
        if missingLinks.isEmpty, !old.missingLinks.isEmpty {
            add(.info, "no link between running members is missing", [:])
        }
        if let lostEntry, old.lostEntry == nil {
            add(
                .error,
                "the leader is missing committed entries; keep this member's data directory",
                ["index": lostEntry])
        }
        return events
    }
}
