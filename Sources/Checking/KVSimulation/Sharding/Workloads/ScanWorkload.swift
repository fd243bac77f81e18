// SPDX-License-Identifier: Apache-2.0

internal import RESP

/// Owns one scan through the proxy port, and checks that it and `KEYS` list every key that never changes.
final class ScanWorkload {
    private let violations: Violations
    private var cursor: String = "0"
    private var seen: Set<String> = []

    private static let keys: [String] = (0..<40).map { "stable:\($0)" }.sorted()

    /// Creates the keys. Some values are longer than a chunk of a move.
    static var setup: [[String]] {
        keys.enumerated().map { index, key in
            switch index % 8 {
            case 0: ["HSET", key] + (0..<40).flatMap { ["field\($0)", "value\($0)"] }
            case 1: ["SET", key, String(repeating: "x", count: 700)]
            case 2: ["ZADD", key, "1", "a", "2", "b"]
            case _: ["SET", key, key]
            }
        }
    }

    init(_ violations: Violations) { self.violations = violations }

    /// The next step of the scan. Only one client may call it.
    func scan() -> ClientCall {
        ClientCall(commands: [["SCAN", cursor, "MATCH", "stable:*", "COUNT", "25"]]) {
            [self] result in
            guard case .reply(let reply) = result.outcome, let next = reply[position: 0].text else {
                return nil
            }
            cursor = next
            seen.formUnion(reply[position: 1].texts)
            guard cursor == "0" else { return nil }
            compare(seen.sorted(), "SCAN")
            seen = []
            return nil
        }
    }

    func list() -> ClientCall {
        ClientCall(commands: [["KEYS", "stable:*"]]) { [self] result in
            if case .reply(let reply) = result.outcome { compare(reply.texts.sorted(), "KEYS") }
            return nil
        }
    }

    private func compare(_ found: [String], _ command: String) {
        guard found != Self.keys else { return }
        violations.report(
            "SCAN and KEYS list every key that has not changed",
            found:
                "\(command) lists \(found.count), without \(Self.keys.filter { !found.contains($0) })",
            expected: "\(Self.keys.count) keys")
    }
}
