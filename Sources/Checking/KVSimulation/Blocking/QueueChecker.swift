// SPDX-License-Identifier: Apache-2.0

import Raft

/// Owns the history of the shared lists and sorted sets, and checks where their elements went.
///
/// Elements are unique numbers. Producers add them in ascending order at the right end, or with the number as the score.
struct QueueChecker {
    /// Elements that one command adds.
    struct Push {
        let target: WaitTarget
        let elements: ClosedRange<Int>
        let sent: MonotonicTime
        /// nil if the outcome is unknown.
        var acknowledged: MonotonicTime?
    }

    /// An element that a client got.
    struct Pop {
        let element: Int
        let source: WaitTarget
        /// The keys that the command named before the source.
        var skipped: [WaitTarget] = []
        /// nil for an element that was left at the end of the run.
        var isLeft: Bool?
        /// True if the element went to the list ``QueueChecker/processingKey``.
        var isMove = false
        var sent = MonotonicTime(nanoseconds: .max)
        var received = MonotonicTime(nanoseconds: .max)
    }

    /// A pop whose client got no outcome.
    struct UnknownPop {
        let targets: [WaitTarget]
        let evidence: PopEvidence
    }

    static let property = "each element is popped once, from the right key and end"
    /// The destination of `BLMOVE` in each database.
    static let processingKey = "processing"

    private var pushes: [Int: Push] = [:]
    private var pops: [Pop] = []
    /// Once for each element that the pop asked for.
    private var unknownPops: [UnknownPop] = []
    private var hasFinalState = false

    /// Adds a push that was or may have been executed.
    mutating func add(_ push: Push) {
        for element in push.elements { pushes[element] = push }
    }

    mutating func add(_ pop: Pop) { pops.append(pop) }

    mutating func add(_ pop: UnknownPop, count: Int) {
        unknownPops += repeatElement(pop, count: count)
    }

    /// Adds the elements that are left at the end of the run.
    mutating func inspect(_ targets: [WaitTarget], _ query: StoreQuery) {
        hasFinalState = true
        for target in targets {
            let command = [target.kind == .list ? "LRANGE" : "ZRANGE", target.key, "0", "-1"]
            for text in query(target.database, command).texts {
                pops.append(Pop(element: Int(text) ?? -1, source: target))
            }
        }
    }

    /// - Returns: A description of the first violation.
    func violation() -> String? {
        var byElement: [Int: [Pop]] = [:]
        for pop in pops { byElement[pop.element, default: []].append(pop) }
        for pop in pops {
            let name =
                "element \(pop.element) of '\(pop.source.key)' in database \(pop.source.database)"
            guard let push = pushes[pop.element],
                push.target == pop.source || isMoved(push, to: pop.source)
            else { return "\(name) was never pushed there" }
            let others = byElement[pop.element] ?? []
            if others.count(where: { $0.source == pop.source }) > 1
                || others.count(where: { !$0.isMove }) > 1
            {
                return "\(name) was popped twice, or is still there after its pop"
            }
            guard pop.isLeft != nil, let other = pops.first(where: { isDue($0, before: pop, push) })
            else { continue }
            return "\(name) was popped before element \(other.element) of '\(other.source.key)'"
        }
        return hasFinalState ? loss(byElement) : nil
    }

    private func isMoved(_ push: Push, to target: WaitTarget) -> Bool {
        target.key == Self.processingKey && target.database == push.target.database
            && push.target.kind == .list
    }

    /// True if another element was certainly there during a pop, and should have been popped instead.
    private func isDue(_ other: Pop, before pop: Pop, _ push: Push) -> Bool {
        guard other.sent > pop.received, let its = pushes[other.element], its.target == other.source
        else { return false }
        let wasThere = its.acknowledged.map { $0 < pop.sent } ?? false
        if wasThere, pop.skipped.contains(other.source) { return true }
        guard other.source == pop.source, push.target == pop.source else { return false }
        if its.elements == push.elements { return (other.element < pop.element) == pop.isLeft }
        if pop.isLeft == true { return its.acknowledged.map { $0 < push.sent } ?? false }
        return wasThere && push.acknowledged.map { $0 < its.sent } ?? false
    }

    private func loss(_ byElement: [Int: [Pop]]) -> String? {
        let lost: [(key: Int, value: Push)] = pushes.sorted { $0.key < $1.key }.filter {
            element, push in
            push.acknowledged != nil && byElement[element]?.contains { !$0.isMove } != true
        }
        let unexplained: [(key: Int, value: Push)] = LossAccounting.unexplained(
            lost, by: unknownPops
        ) { pop, lost in
            pop.evidence.mayHaveTaken(lost.key)
                && pop.targets.contains { $0 == lost.value.target || isMoved(lost.value, to: $0) }
        }
        return unexplained.first.map { element, push in
            "element \(element) of '\(push.target.key)' in database \(push.target.database) is lost, and no pop with an unknown outcome can have taken it"
        }
    }
}
