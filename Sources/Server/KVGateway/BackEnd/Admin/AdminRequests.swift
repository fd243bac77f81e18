// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// Answers ``AdminRequest``s, and owns the `ACL LOG`.
package final class AdminRequests {
    package let control: ClientControl
    let scriptLimits: ScriptLimitSettings
    package let survey: ClusterSurvey
    package let clock: ClientClock
    package let idleTimes: IdleTimes
    let info: InfoReport
    let inquiries: Inquiries

    private let member: MemberState
    private let reads: ReadBatcher
    private let dataLimit: DataLimit
    private let pubSub: PubSub
    private let blocked: BlockedClients
    private let operations: OperatorRequests
    private let cluster: ClusterRequests
    private var refusals = RefusalLog()
    /// The values of ``ConfigChange/unused(_:_:)``. Only looked up.
    private var unusedValues: [ConfigParameter: Int] = [:]

    private static var isolated: String { "ERR this server cannot ask other members" }

    init(
        _ member: MemberState, _ clients: ClientTable, _ reads: ReadBatcher, _ dataLimit: DataLimit,
        _ pubSub: PubSub, _ blocked: BlockedClients, _ info: InfoReport,
        _ operations: OperatorRequests, _ writes: WriteBatcher, _ memory: ClientMemory
    ) {
        scriptLimits = ScriptLimitSettings(member, writes)
        clock = ClientClock(member, writes)
        idleTimes = IdleTimes(member)
        self.member = member
        control = ClientControl(member, clients)
        survey = ClusterSurvey(member, pubSub, control)
        self.reads = reads
        self.dataLimit = dataLimit
        self.pubSub = pubSub
        self.blocked = blocked
        self.info = info
        self.operations = operations
        cluster = ClusterRequests(member: member)
        inquiries = Inquiries(
            member: member, memory: memory, reads: reads, waits: operations.waits, control: control,
            idleTimes: idleTimes)
    }

    func start(_ request: AdminRequest, _ ticket: Ticket) {
        switch request {
        case .time:
            let reading: Int64 = clock.takeReading()
            ticket.answer { writer, out in
                writer.beginArray(2, to: &out)
                writer.bulk(decimal: reading / 1_000_000, to: &out)
                writer.bulk(decimal: reading % 1_000_000, to: &out)
            }
        case .info(let sections, let view): describe(sections, for: view, ticket)
        case .confirmNotices: ticket.answerOK()
        case .stateHash: findStateHash(ticket)
        case .stateAge: cluster.findStateAge(ticket)
        case .role(let view):
            ticket.answer { member.replicationRole(for: view).append(with: $0, to: &$1) }
        case .clusterInfo: cluster.describeCluster(ticket)
        case .nodeID: cluster.identify(ticket)
        case .listMembers: cluster.listMembers(ticket)
        case .canStop(let node):
            guard let control = member.control, let node = node ?? member.status?.member
            else { return ticket.refuse(Self.isolated) }
            control.canStop(node, ticket)
        case .relay(let question, let node):
            guard let control = member.control else { return ticket.refuse(Self.isolated) }
            control.ask(question, of: node, ticket)
        case .groups(let request):
            guard let control = member.control else {
                return ticket.refuse("ERR this server cannot be sharded")
            }
            control.start(request, ticket)
        case .region(let request):
            guard let control = member.control else {
                return ticket.refuse("ERR this server cannot ship its log")
            }
            control.start(request, ticket)
        case .changeMembers(let changes):
            if let groups = member.groups, groups.map != nil {
                return groups.changeNodes(changes, ticket)
            }
            member.node.changeMembers(changes, after: nil) { ClusterRequests.answer($0, ticket) }
        case .transferLeadership(let successor): cluster.transferLeadership(to: successor, ticket)
        case .skipCommand(let position): cluster.skipCommand(at: position, ticket)
        case .takeSnapshot:
            member.node.takeSnapshot()
            ticket.answerOK()
        case .startScrub:
            member.node.scrub()
            ticket.answerOK()
        case .clockStatus: clock.describe(ticket)
        case .correctClock:
            clock.correct()
            ticket.answerOK()
        case .scrubStatus: cluster.describeDisk(ticket)
        case .readSnapshot(let index, let offset, let count):
            operations.saves.release(index)
            member.node.readSnapshot(at: index, from: offset, count: count) { bytes in
                guard let bytes else { return ticket.refuse(ErrorText.noSnapshot) }
                ticket.answer(byteCount: bytes.count + 16) { $0.bulk(bytes, to: &$1) }
            }
        case .readBackup(let offset, let count):
            guard let groups = member.groups else { return ticket.refuse(ErrorText.noSnapshot) }
            groups.readBackup(count, at: offset, ticket)
        case .getConfig(let patterns):
            guard AdminRequest.readsLoggedConfig(patterns) else {
                return showConfig(patterns, ticket)
            }
            scriptLimits.catchUp { [self] in showConfig(patterns, ticket) }
        case .setConfig(let changes):
            for case .keep(let parameter, let wanted) in changes
            where wanted != value(of: parameter) {
                return ticket.refuse(
                    ErrorText.configFailed(parameter.rawValue, "can't set immutable config"))
            }
            scriptLimits.set(changes, ticket, others: apply)
        case .operations(let request): operations.start(request, ticket)
        case .channels(let topic, let pattern):
            survey.names(of: topic, matching: pattern, ticket) { ticket.answer(words: $0) }
        case .subscriberCounts(let topic, let names):
            survey.countSubscribers(of: names, topic, ticket)
        case .patternCount: survey.countPatterns(ticket)
        case .clientsOfCluster(let own, let words): survey.list(own, words: words, ticket)
        case .refusals(let count):
            ticket.answer { refusals.append(latest: count, at: member.now, with: $0, to: &$1) }
        case .resetRefusals:
            refusals.removeAll()
            ticket.answerOK()
        case .clients(let request): control.start(request, ticket)
        case .unblock(let id, let withError):
            let isUnblocked = blocked.unblock(clientID: id, withError: withError)
            ticket.send(output: .integer(isUnblocked ? 1 : 0), byteCount: 0)
        }
    }

    func logRefusal(
        _ refusal: Refusal?, _ context: RefusalLog.Context, user: [UInt8], client: String
    ) {
        member.diagnostics.count(refusal)
        refusals.add(refusal, context, user, client, at: member.now)
    }

    private func describe(_ sections: InfoSections, for view: ClientView, _ ticket: Ticket) {
        guard let groups = member.groups, groups.canSurveyKeyspace,
            sections.all.contains(.keyspace)
        else {
            return describe(sections, with: info, for: view, ticket)
        }
        groups.surveyKeyspace(ofAllGroups: view.seesAllKeys) { [weak self] lines in
            guard let self, ticket.client.isOpen else { return }
            var info: InfoReport = info
            info.surveyedKeyspace = lines
            describe(sections, with: info, for: view, ticket)
        }
    }

    private func describe(
        _ sections: InfoSections, with info: InfoReport, for view: ClientView, _ ticket: Ticket
    ) {
        let answer: (borrowing KVStore) -> Void = { store in
            let text = info.text(sections, of: store, for: view)
            ticket.answer { $0.verbatim(text, to: &$1) }
        }
        // A read would wait for the entry that is being applied.
        if member.isDegraded { return member.node.withStore(answer) }
        reads.addLocal(for: ticket.client, needsStatus: true, run: answer) { [member] error in
            // A member that is loading its data takes no reads, but can describe itself.
            if member.view.isServing {
                ticket.refuse(error.replyText)
            } else {
                member.node.withStore(answer)
            }
        }
    }

    private func findStateHash(_ ticket: Ticket) {
        reads.addLocal(for: ticket.client, needsStatus: true) { [member] _ in
            // The status has the hash of all replicated state, which is more than the store.
            let index = member.status?.appliedIndex ?? member.appliedIndex
            ticket.answer { writer, out in
                writer.beginArray(2, to: &out)
                writer.integer(Int64(bitPattern: index.rawValue), to: &out)
                writer.bulk(hexadecimal(member.status?.stateHash ?? 0), to: &out)
            }
        } fail: { error in
            ticket.refuse(error.replyText)
        }
    }

    package func apply(_ change: ConfigChange) {
        switch change {
        case .maximumMemory(let bytes): dataLimit.own = bytes
        case .evictionPolicy(let policy): dataLimit.policy = policy
        case .keyEvents(let events): pubSub.keyEvents = events
        case .refusalLogLength(let length): refusals.limit = length
        case .maximumValueBytes(let bytes): member.changeView { $0.configuredValueBytes = bytes }
        case .idleSeconds(let seconds): member.changeView { $0.observation.idleSeconds = seconds }
        case .slowMicroseconds(let threshold):
            member.changeView { $0.observation.slowMicroseconds = threshold }
        case .slowLogLength(let length): member.diagnostics.slowLog.limit = length
        case .latencyMilliseconds(let threshold):
            member.diagnostics.latency.thresholdMilliseconds = threshold
        case .tracksLatency(let isOn): member.diagnostics.statistics.tracksLatency = isOn
        case .percentiles(let numbers): member.diagnostics.statistics.percentiles = numbers
        case .scriptLimits: scriptLimits.configure(change)
        case .unused(let parameter, let value): unusedValues[parameter] = value
        case .keep: break
        case .resetStatistics:
            member.diagnostics.reset(at: member.now)
            for counters in member.frontEnds { counters.reset() }
            member.statistics = GatewayStatistics()
            member.groups?.resetStatistics()
            // As in Redis, the command itself counts.
            member.statistics.commandsProcessed = 1
        }
    }

    private func showConfig(_ patterns: [[UInt8]], _ ticket: Ticket) {
        let found: [ConfigParameter] = ConfigParameter.matching(patterns)
        ticket.answer { writer, out in
            writer.beginMap(found.count, to: &out)
            for parameter in found {
                writer.bulk(parameter.rawValue, to: &out)
                writer.bulk(value(of: parameter), to: &out)
            }
        }
    }

    /// The value that a Redis with kvd's behavior would show.
    private func value(of parameter: ConfigParameter) -> String {
        switch parameter {
        case .aclLogLength: String(refusals.limit)
        case .databases:
            String(member.view.shards?.supportsDatabases == false ? 1 : KVStore.databaseCount)
        case .maximumValue: String(member.view.maximumValueBytes)
        case .maximumClients: String(member.view.maximumClients)
        case .maximumMemory: String(dataLimit.configured ?? 0)
        case .scriptSteps: String(scriptLimits.current.steps)
        case .scriptMemory: String(scriptLimits.current.memory)
        case .clientScope: member.options.clientScope.rawValue
        case .clientMemory: String(member.options.clientMemory)
        case .evictionPolicy: dataLimit.policy.rawValue
        case .evictionSamples: String(unusedValues[parameter] ?? 5)
        case .evictionTenacity, .lfuLogFactor: String(unusedValues[parameter] ?? 10)
        case .lfuDecayTime: String(unusedValues[parameter] ?? 1)
        case .residentMemory: String(member.options.process.residentMemory?.limit ?? 0)
        case .valueCache:
            member.options.process.residentMemory.flatMap {
                $0.budget.cacheBytes == .max ? nil : String($0.budget.cacheBytes)
            } ?? "-1"
        case .keyEvents: pubSub.keyEvents?.text ?? ""
        case .port: String(member.options.process.port)
        case .timeout: String(member.view.observation.idleSeconds)
        case .clusterEnabled: member.view.isSharded ? "yes" : "no"
        case .ioThreads: String(max(1, member.options.process.ioThreads))
        case .slowThreshold, .commandLogThreshold: String(member.view.observation.slowMicroseconds)
        case .slowLogLength, .commandLogLength: String(member.diagnostics.slowLog.limit)
        case .latencyThreshold: String(member.diagnostics.latency.thresholdMilliseconds)
        case .latencyTracking: member.diagnostics.statistics.tracksLatency ? "yes" : "no"
        case .percentiles:
            member.diagnostics.statistics.percentiles.map(CommandStatistics.text(of:))
                .joined(separator: " ")
        case .appendOnly, .appendSync, .save, .replicaReadOnly, .slaveReadOnly,
            .largeRequestBytes, .largeReplyBytes, .hashEntries, .integerSetEntries,
            .sortedSetEntries, .hashValueBytes, .sortedSetValueBytes:
            parameter.constant ?? ""
        }
    }
}

extension Ticket {
    /// Answers with an array of bulk strings.
    fileprivate func answer(words: [[UInt8]]) {
        answer { writer, out in
            writer.beginArray(words.count, to: &out)
            for word in words { writer.bulk(word, to: &out) }
        }
    }
}
