// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform

/// Finds out whether the user may run an import's commands, without running them.
struct PermissionCheck {
    private let target: ImportTarget
    /// If true, the cluster is asked about every command, and otherwise about one of each name.
    private let hasKeyPatterns: Bool
    private var allowedNames: Set<String> = []

    init(_ target: ImportTarget) throws {
        self.target = target
        let anyKey: String = SystemRandom.hexadecimal(byteCount: 8)
        hasKeyPatterns = try target.denial(of: ["SET", anyKey, "", "GET"].map(\.word)) != nil
    }

    mutating func require(_ command: [[UInt8]]) throws {
        var name: String = command[0].keyword
        if ["FUNCTION", "SCRIPT", "XGROUP"].contains(name) { name = command.summary }
        guard allowedNames.insert(name).inserted || hasKeyPatterns,
            let denial = try target.denial(of: command)
        else { return }
        throw ImportError.denied(command: command.summary, reply: denial)
    }
}
