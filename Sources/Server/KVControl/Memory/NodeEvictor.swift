// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVRouting
internal import KVStateMachine
internal import Raft

/// Makes room on a full node, one round at a time. A round collects offers from all groups of that node, and has them
/// evict the best victims.
final class NodeEvictor {
    private struct Demand {
        let group: GroupNumber
        let kind: MemoryKind
        let bytes: Int
        let id: GroupCallID
    }

    private struct Source: Equatable {
        let group: GroupNumber
        let node: MemberID
    }

    private let backEnd: BackEnd
    private unowned let calls: GroupCalls
    private let switchboard: Switchboard
    /// The groups whose writes wait, in order of arrival.
    private var demands: [Demand] = []
    private var isRunning: Bool = false
    /// What each group freed in the previous round. Only looked up.
    private var taken: [GroupNumber: Int] = [:]
    /// The replicas that have failed to answer, and until when they are avoided in milliseconds.
    private var failures: [(source: Source, until: UInt64)] = []
    /// Since when most of the data has been in groups that offer nothing, in milliseconds.
    private var blindSince: UInt64?

    /// A slow group is waited for. Lost nodes and groups without a majority fail sooner by themselves.
    static var timeoutMilliseconds: UInt64 { 10_000 }
    /// The time for an offer, if another replica could make it.
    private static var offerMilliseconds: UInt64 { 1000 }
    private static var avoidMilliseconds: UInt64 { 3000 }
    /// How long a round waits for such groups, because the others may have only keys that are in use.
    private static var blindMilliseconds: UInt64 { 2500 }
    private static var retryMilliseconds: UInt64 { 20 }

    init(_ backEnd: BackEnd, _ calls: GroupCalls, _ switchboard: Switchboard) {
        (self.backEnd, self.switchboard) = (backEnd, switchboard)
        self.calls = calls
    }

    private var now: UInt64 { backEnd.member.now }

    func makeRoom(for bytes: Int, of kind: MemoryKind, in group: GroupNumber, _ id: GroupCallID) {
        guard id.node == switchboard.node, 0...MemorySize.maximumBytes ~= bytes else { return }
        demands.append(Demand(group: group, kind: kind, bytes: bytes, id: id))
        advance()
    }

    /// Starts a round if writes wait, or if this node is above a limit.
    func advance() {
        guard !isRunning else { return }
        let settings: DatasetOptions = backEnd.dataLimit.settings
        guard settings.evictionPolicy != .noEviction, !backEnd.member.isStandby else {
            return answer(nil) { _ in true }
        }
        answer(.ok) { level(for: $0)?.shortage(for: $0.bytes) ?? 0 == 0 }
        if let demand = demands.first, let level = level(for: demand) {
            return collectOffers(at: level, for: demand.bytes)
        }
        guard backEnd.hasCaughtUp, !backEnd.view.isRetiring else { return }
        for kind in MemoryKind.allCases where kind == .data || settings.evictsAtKeyLimit {
            guard let level = switchboard.memory.read({ $0.level(kind, on: switchboard.node) }),
                level.free < 0
            else { continue }
            return collectOffers(at: level, for: 0)
        }
    }

    private func level(for demand: Demand) -> MemoryLevel? {
        switchboard.memory.read { $0.level(demand.kind, for: demand.group) }
    }

    /// Several nodes may evict for one excess through different replicas, so a round frees only a part of a large one.
    private static func goal(at level: MemoryLevel, for bytes: Int) -> Int {
        min(level.shortage(for: bytes), bytes + level.margin + max(0, -level.free) / 4 + 1)
    }

    private func collectOffers(at level: MemoryLevel, for bytes: Int, attempts: Int = 3) {
        isRunning = true
        failures.removeAll { [now] in $0.until <= now }
        let policy: EvictionPolicy = backEnd.dataLimit.policy.known(in: backEnd.view.machineVersion)
        let groups: [(group: GroupNumber, bytes: Int)] = switchboard.memory.read {
            $0.evictableGroups(at: level, by: policy)
        }
        let (total, goal): (Int, Int) = (
            groups.reduce(0) { $0 + $1.bytes }, Self.goal(at: level, for: bytes)
        )
        var offers: [(source: Source, offer: VictimOffer)] = []
        var covered: Int = 0
        var needsRetry: Bool = false
        let all: Countdown = Countdown { [self] in
            if needsRetry, attempts > 1 {
                return collectOffers(at: level, for: bytes, attempts: attempts - 1)
            }
            blindSince = 2 * covered < total ? blindSince ?? now : nil
            if let blindSince, now < blindSince + Self.blindMilliseconds {
                // Without another replica to turn to, one that has failed gets a new chance.
                let lost: [GroupNumber] = groups.map(\.group).filter { sources(of: $0).isEmpty }
                failures.removeAll { lost.contains($0.source.group) }
                return finish(level, hasProgressed: false)
            }
            evict(offers, at: level, for: bytes)
        }
        for (group, size) in groups {
            let sources: [Source] = sources(of: group)
            guard let source = sources.first else { continue }
            let mayRetry: Bool = sources.count > 1
            let share: Int = max(
                taken[group] ?? 0, Int(Double(size) / Double(total) * Double(goal)))
            ask(
                .offer(policy, level.kind, bytes: min(goal, 2 * share)), of: source,
                isBrief: mayRetry, all
            ) { reply in
                if reply == nil, mayRetry { needsRetry = true }
                guard let offer = VictimOffer(reply), !offer.ranks.isEmpty || !offer.hasMore else {
                    return
                }
                offers.append((source, offer))
                covered += size
            }
        }
        all.leave()
    }

    private func evict(
        _ offers: [(source: Source, offer: VictimOffer)], at old: MemoryLevel, for bytes: Int
    ) {
        // The offers have brought the current sizes of their groups.
        let goal: Int =
            switchboard.memory.read { $0.level(old.kind, on: old.node) }.map {
                Self.goal(at: $0, for: bytes)
            } ?? 0
        var hasProgressed: Bool = goal == 0
        let all: Countdown = Countdown { [self] in finish(old, hasProgressed: hasProgressed) }
        taken = [:]
        let counts: [Int] = VictimOffer.choose(freeing: goal, from: offers.map(\.offer))
        for ((source, offer), count) in zip(offers, counts) where count > 0 {
            taken[source.group] = offer.sizes.prefix(count).reduce(0) { $0 + Int($1) }
            ask(.evict(count: count), of: source, all) { reply in
                if case .integer(1...) = reply { hasProgressed = true }
                if reply == .ok { hasProgressed = true }
            }
        }
        all.leave()
    }

    private func finish(_ full: MemoryLevel, hasProgressed: Bool) {
        calls.after(milliseconds: hasProgressed ? 0 : Self.retryMilliseconds) { [self] in
            isRunning = false
            answer(hasProgressed ? .ok : nil) {
                $0.kind == full.kind && level(for: $0)?.node == full.node
            }
            if hasProgressed || !demands.isEmpty { advance() }
        }
    }

    /// The replicas that are reachable and have not failed recently, the best first.
    private func sources(of group: GroupNumber) -> [Source] {
        switchboard.memory.read { $0.choosers(of: group) }.map { Source(group: group, node: $0) }
            .filter { source in
                !failures.contains { $0.source == source }
                    && (source.node == switchboard.node
                        || calls.table?.place(of: source.node)?.isDown != true)
            }
    }

    private func ask(
        _ question: EvictionQuestion, of source: Source, isBrief: Bool = false, _ all: Countdown,
        _ body: @escaping (KVReply?) -> Void
    ) {
        calls.ask(
            .eviction(question), of: source.group, on: source.node,
            timeout: isBrief ? Self.offerMilliseconds : Self.timeoutMilliseconds, in: all
        ) { [self] reply in
            if reply == nil { failures.append((source, now + Self.avoidMilliseconds)) }
            body(reply)
        }
    }

    private func answer(_ reply: KVReply?, where isDone: (Demand) -> Bool) {
        for demand in exchange(&demands, with: []) {
            if isDone(demand) {
                switchboard.deliver(.result(demand.id, reply))
            } else {
                demands.append(demand)
            }
        }
    }
}
