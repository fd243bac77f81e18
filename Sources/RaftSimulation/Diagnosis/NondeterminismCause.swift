// SPDX-License-Identifier: Apache-2.0

/// Infers why identically treated state machine instances had different results, from the pattern in those results.
struct NondeterminismCause {
    typealias Diagnosis = SimulationFailure.Diagnosis

    let mismatch: Mismatch
    /// The name of the state machine's type.
    let machine: String

    private static let sortFix =
        "Sort the elements before you use their order, and break ties by a unique key."
    private static let randomFix =
        "Draw random values before you propose, and put them in the command."
    private static let clockFix = "Read the time from context.now."
    private static let sharingFix =
        "Keep all mutable state in stored properties that each instance owns."

    /// The most sets and dictionaries that a diagnosis lists as possible causes of nondeterminism.
    private static let maximumSuspects = 8

    private var results: [Sample] { mismatch.results }
    private var root: String { mismatch.root(machine: machine) }

    var diagnosis: Diagnosis {
        let (first, other) = (results[0], results[mismatch.other])
        let difference = ValueDifference(first.tree, other.tree)
        if mismatch.subject == .sharedState {
            return Diagnosis(
                evidence: "Applying the command to other instances changed "
                    + "\(difference?.change(from: root) ?? "the state") in this one.",
                cause: "The instances share a reference, such as a static object or an object in "
                    + "the environment.", fix: Self.sharingFix)
        }
        if first.bytes == other.bytes {
            return Diagnosis(
                evidence: "The two states encode to the same bytes.",
                cause: "\(machine).stateHash depends on more than the encoded state.",
                fix: "Hash only what the snapshot contains, with Sets and Dictionaries in sorted "
                    + "order.")
        }
        guard let difference else { return .unstableEncoding(of: root) }
        return iterationOrder(choosing: \.alternatives)
            ?? iterationOrder(choosing: \.numericAlternatives)
            ?? trend(at: difference) ?? unexplained(difference)
    }

    /// Looks for a set or dictionary whose iteration order predicts the result of every state machine instance.
    /// - Parameter alternatives: The elements that two instances may have picked from it.
    private func iterationOrder(
        choosing alternatives: (ValueDifference) -> (left: String, right: String)?
    ) -> Diagnosis? {
        let choices = results.compactMap { result in
            let partner = result.differs(from: results[0]) ? 0 : mismatch.other
            return ValueDifference(result.tree, results[partner].tree).flatMap(alternatives)
        }
        guard choices.count == results.count else { return nil }
        for states in mismatch.states {
            for path in states[0].unorderedPaths {
                let ownIsEarlier = zip(states, choices).compactMap { state, choice -> Bool? in
                    guard let collection = state[path],
                        let own = collection.position(of: choice.left),
                        let other = collection.position(of: choice.right), own != other
                    else { return nil }
                    return own < other
                }
                guard ownIsEarlier.count == results.count, Set(ownIsEarlier).count == 1 else {
                    continue
                }
                let name = machine + path.joined()
                let type = states[0][path]?.kind == .set ? "Set" : "Dictionary"
                return Diagnosis(
                    evidence: "On all \(results.count) instances, the result follows the order in "
                        + "which that instance iterates over \(name).",
                    cause: "The result depends on the iteration order of the \(type) \(name), "
                        + "which differs between instances.", fix: Self.sortFix)
            }
        }
        return nil
    }

    /// Looks for a number that changes with the order in which the instances ran, which suggests a counter or a clock.
    private func trend(at difference: ValueDifference) -> Diagnosis? {
        let values = results.compactMap { $0.tree[difference.path] }
        let numbers = ValueTree.varyingNumbers(in: values)
        guard numbers.count == results.count else { return nil }
        let steps = zip(numbers, numbers.dropFirst()).map { $1 - $0 }
        let path = difference.path(from: root)
        if steps[0] != 0, steps.allSatisfy({ $0 == steps[0] }) {
            let start = values.prefix(3).map(\.text).joined(separator: ", ")
            return Diagnosis(
                evidence: "From each instance to the next, \(path) changes by the same amount: "
                    + "\(start), and so on.",
                cause: "The instances probably share a counter: a static or global variable, or "
                    + "an object that all of them refer to.", fix: Self.sharingFix)
        }
        guard steps.allSatisfy({ $0 >= 0 }) else { return nil }
        let evidence = "The later an instance ran, the larger \(path) is, in uneven steps."
        if Self.isTimestamp(numbers[0]), steps.contains(where: { $0 > 0 }) {
            return Diagnosis(
                evidence: evidence, cause: "\(machine) probably reads a system clock.",
                fix: Self.clockFix)
        }
        // Require at least three increases from one instance to the next, because one or two could be a coincidence.
        guard steps.count(where: { $0 > 0 }) > 2 else { return nil }
        return Diagnosis(
            evidence: evidence,
            cause: "\(machine) probably reads a system clock, or a static or global counter.",
            fix: "\(Self.clockFix) \(Self.sharingFix)")
    }

    private func unexplained(_ difference: ValueDifference) -> Diagnosis {
        let spread =
            "\(results.count) instances had \(Set(results.map(\.bytes)).count) different results."
        if difference.isReordering {
            return Diagnosis(
                evidence: "\(spread) These two have the same elements in a different order.",
                cause: "The order probably comes from a Set or Dictionary, which may be a "
                    + "temporary one, or from shuffled().", fix: Self.sortFix)
        }
        let suspects = reorderedCollections
        let fix = "\(Self.randomFix) \(Self.clockFix)"
        guard !suspects.isEmpty else {
            return Diagnosis(
                evidence: "\(spread) No Set or Dictionary in the state explains them.",
                cause: "\(machine) probably uses system randomness, such as random(in:) or UUID(). "
                    + "A system clock, a temporary Set or Dictionary or a static variable can look "
                    + "the same.", fix: fix)
        }
        // Name the suspected collections only if the list is complete, because a partial list could omit the real
        // cause. The list is also incomplete if the state before the entry is unknown.
        let isComplete = mismatch.isExact && suspects.count <= Self.maximumSuspects
        let names = isComplete ? suspects.joined(separator: ", ") : "some of their collections"
        return Diagnosis(
            evidence: "\(spread) These two also iterate over \(names) in different orders, which "
                + "may be unrelated.",
            cause: "Either system randomness, a system clock, or the iteration order of a Set or "
                + "Dictionary. The replays cannot tell which.", fix: "\(Self.sortFix) \(fix)")
    }

    /// The sorted names of the collections that have the same elements in different orders in the
    /// two instances that are compared.
    private var reorderedCollections: [String] {
        let other = mismatch.other
        let paths = mismatch.states.flatMap { states in
            states[0].unorderedPaths.filter { path in
                let orders = [0, other].map { states[$0][path]?.children.map(\.step) ?? [] }
                return orders[0] != orders[1] && orders[0].sorted() == orders[1].sorted()
            }
        }
        return Set(paths.map { machine + $0.joined() }).sorted()
    }

    /// Returns the diagnosis for replays that agree with each other, but not with the original run.
    static func changedSinceFirstRun(
        _ first: Sample, replay: Sample, machine: String
    ) -> Diagnosis {
        let evidence = "Replays that run side by side agree, but differ from the original run."
        let values = ValueDifference(first.tree, replay.tree)?.values ?? []
        let numbers = ValueTree.varyingNumbers(in: values)
        if numbers.count == 2, let old = numbers.first, let new = numbers.last,
            isTimestamp(old), old < new, new < old * 1.01
        {
            return Diagnosis(
                evidence: "\(evidence) The value looks like a timestamp, and has grown.",
                cause: "\(machine) probably reads a system clock.", fix: clockFix)
        }
        return Diagnosis(
            evidence: evidence,
            cause: "\(machine) probably reads something outside itself that has changed since: a "
                + "static or global variable, a shared object, a file or a clock.",
            fix: "\(sharingFix) \(clockFix)")
    }

    /// Whether a number is large enough to be a timestamp since 1970 or 2001, in seconds or any smaller unit.
    private static func isTimestamp(_ number: Double) -> Bool { number >= 1e8 }
}
