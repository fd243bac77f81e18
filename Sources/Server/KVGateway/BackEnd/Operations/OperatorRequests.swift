// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// Answers ``OperatorRequest``s, and owns the parts in which those requests wait.
final class OperatorRequests {
    let monitors: MonitorFeed
    let saves: SaveRequests
    let waits: DurabilityWaits

    private let member: MemberState
    private let memory: ClientMemory
    private let reads: ReadBatcher
    private let dataLimit: DataLimit
    /// The earliest time at which `MEMORY PURGE` starts another trim, in milliseconds.
    private var nextPurge: UInt64 = 0
    private var measured: (moment: Moment, report: MemoryReport)?

    /// When a ``MemoryReport`` was made.
    private struct Moment: Equatable {
        let time: MonotonicTime
        let index: LogIndex
        let limit: Int?
    }

    init(
        _ member: MemberState, _ memory: ClientMemory, _ reads: ReadBatcher, _ writes: WriteBatcher,
        _ dataLimit: DataLimit
    ) {
        self.member = member
        self.memory = memory
        self.reads = reads
        self.dataLimit = dataLimit
        monitors = MonitorFeed(member, memory)
        saves = SaveRequests(member)
        waits = DurabilityWaits(member, writes)
    }

    func start(_ request: OperatorRequest, _ ticket: Ticket) {
        let diagnostics: Diagnostics = member.diagnostics
        switch request {
        case .slowCommands(let count):
            ticket.answer { $0.append(diagnostics.slowLog.latest(count), to: &$1) }
        case .slowLogLength:
            ticket.send(output: .integer(Int64(diagnostics.slowLog.count)), byteCount: 0)
        case .resetSlowLog:
            diagnostics.slowLog.removeAll()
            ticket.answerOK()
        case .latestLatencies: ticket.answer { $0.append(diagnostics.latency.latest, to: &$1) }
        case .latencyAdvice: ticket.answer { $0.verbatim(diagnostics.latency.advice, to: &$1) }
        case .latencyHistory(let event):
            ticket.answer { $0.append(diagnostics.latency.history(of: event), to: &$1) }
        case .latencyGraph(let event):
            guard let graph = diagnostics.latency.graph(of: event, at: member.clientTime) else {
                return ticket.refuse("ERR No samples available for event '\(event.rawValue)'")
            }
            ticket.answer { $0.verbatim(graph, to: &$1) }
        case .resetLatencies(let events):
            ticket.send(output: .integer(Int64(diagnostics.latency.reset(events))), byteCount: 0)
        case .histograms(let calls):
            ticket.answer { diagnostics.statistics.appendHistograms(of: calls, with: $0, to: &$1) }
        case .monitor: monitors.add(ticket)
        case .save:
            // After the read, this member has every write that any member has acknowledged.
            reads.add(for: ticket, .linearizable) { [saves] _ in saves.saveNode(ticket) }
        case .saveForDownload(isStale: true): saves.begin(ticket, repliesWithIndex: true)
        case .saveForDownload(isStale: false):
            reads.add(for: ticket, .linearizable) { [saves] _ in
                saves.begin(ticket, repliesWithIndex: true)
            }
        case .awaitSnapshot(let index): saves.begin(ticket, through: LogIndex(index))
        case .saveInBackground(let reply):
            saves.saveNode(nil)
            ticket.answer { $0.simpleString(reply, to: &$1) }
        case .lastSave: ticket.send(output: .integer(saves.lastSave), byteCount: 0)
        case .wait(let request):
            waits.begin(request, for: ticket.client) { ticket.send(.output($0)) }
        case .memory(let question): answer(question, ticket)
        }
    }

    /// Passes on what an applied entry has for `MONITOR` and `WAIT`.
    func applied(_ news: OperatorNews) {
        // A snapshot brings a new store.
        news.recordsScriptCalls = member.view.observation.hasMonitors
        guard let items = news.take() else { return }
        for call in items.scriptCalls {
            monitors.send(scriptCall: call.words, database: call.database)
        }
        waits.learn(items)
    }

    /// Measuring asks the kernel, so an iteration does it only once, unless the data or its limit changes.
    private var report: MemoryReport {
        let moment: Moment = Moment(
            time: member.time, index: member.appliedIndex, limit: dataLimit.configured)
        if let measured, measured.moment == moment { return measured.report }
        let new: MemoryReport = member.node.inspect { MemoryReport(member, $0, memory, dataLimit) }
        measured = (moment, new)
        return new
    }

    private func answer(_ question: MemoryQuestion, _ ticket: Ticket) {
        switch question {
        case .stats:
            let databases: [DatabaseFigures] = member.node.inspect {
                NodeFigures(member, $0).databases($0)
            }
            ticket.answer { report.appendStatistics(of: databases, with: $0, to: &$1) }
        case .doctor: ticket.answer { $0.verbatim(report.advice, to: &$1) }
        case .allocator: ticket.answer { $0.verbatim(report.allocatorText, to: &$1) }
        case .purge:
            if member.now >= nextPurge {
                nextPurge = member.now + 1000
                member.options.process.services.releaseMemory?()
            }
            ticket.answerOK()
        }
    }
}
