// SPDX-License-Identifier: Apache-2.0

/// Owns the writes of a ``KeySetWorkload`` that one watch has seen a part of, and checks that the rest was sent with it.
///
/// The network may split the events, so the client sends `PING`. The rest has to arrive before the reply. This holds only
/// for writes across groups: flow control may pause within one entry, as it does in an unsharded cluster.
final class WatchedTransactions {
    private let violations: Violations
    /// The writes up to this value may have been open at the revision from which the watch continues.
    private let floor: Int
    /// The keys whose events have yet to arrive, by the written value.
    private var missing: [Int: [String]] = [:]

    init(after floor: Int, _ violations: Violations) {
        (self.floor, self.violations) = (floor, violations)
    }

    func receive(_ key: String, value: Int, on connection: ClientConnection) {
        guard value > floor, let keys = KeySetWorkload.sets.first(where: { $0.contains(key) })
        else { return }
        let rest: [String] = missing[value, default: keys].filter { $0 != key }
        missing[value] = rest.isEmpty ? nil : rest
        guard !rest.isEmpty, !connection.isBusy else { return }
        connection.call([["PING"]]) { [weak self] result in
            guard let self, result.isComplete, let late = missing[value] else { return }
            violations.report(
                "a watcher gets a transaction's changes together",
                found: "\(value) for \(key), but not for \(late)",
                expected: "all events before the reply to a later command")
        }
    }
}
