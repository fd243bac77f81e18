// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine

/// Owns the list of clients that run `MONITOR`, and sends them the commands of all front ends.
final class MonitorFeed {
    private let member: MemberState
    private let memory: ClientMemory
    private var monitors: [Client] = []

    init(_ member: MemberState, _ memory: ClientMemory) {
        self.member = member
        self.memory = memory
    }

    /// The front ends learn of the monitor before its client gets the reply, so it misses no later command.
    func add(_ ticket: Ticket) {
        if !monitors.contains(where: { $0 === ticket.client }) { monitors.append(ticket.client) }
        announce()
        ticket.send(.output(.ok))
    }

    func remove(_ client: Client) {
        guard !monitors.isEmpty else { return }
        monitors.removeAll { $0 === client }
        announce()
    }

    /// Sends a line to every monitor, and evicts the monitors that have too much unread output.
    func send(_ line: [UInt8]) {
        let time: String = decimal(UInt64(clamping: member.clientTime), over: 1000, places: 6)
        let text: [UInt8] = Array("+\(time) ".utf8) + line + "\r\n".utf8
        for client in monitors where client.wantsEvents {
            if client.outputBytes + text.count <= member.options.maximumPushedBytes,
                memory.hasRoom(for: text.count, client)
            {
                client.send(.monitorLine(text), byteCount: text.count)
            } else {
                client.evict(.unreadMessages)
            }
        }
    }

    func send(scriptCall words: [[UInt8]], database: UInt8) {
        let words: [[UInt8]] = CommandSummary.monitor.words(of: words)
        send(CommandSummary.monitorLine(words, database: database, client: "lua"))
    }

    private func announce() {
        let hasMonitors: Bool = !monitors.isEmpty
        guard hasMonitors != member.view.observation.hasMonitors else { return }
        member.changeView { $0.observation.hasMonitors = hasMonitors }
        member.node.withStore { $0.news.operations.recordsScriptCalls = hasMonitors }
    }
}
