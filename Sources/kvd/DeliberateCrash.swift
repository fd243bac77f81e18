// SPDX-License-Identifier: Apache-2.0

#if DEBUG
    import KVStateMachine
    import SwiftRaftPlatform

    /// Makes a debug build crash at chosen commands, for the tests of containment. Release builds lack it.
    enum DeliberateCrash: String {
        case trap, overflow, kill

        /// Reads `SWIFT_RAFT_CRASH=word=kind,…`. The member dies at each logged command that contains one of the words.
        static func install() {
            guard let setting = Process.environment["SWIFT_RAFT_CRASH"] else { return }
            let rules: [[Substring]] = setting.split(separator: ",").map {
                $0.split(separator: "=")
            }
            KVStore.beforeCommand = { command in
                let text: String = command.description.lowercased()
                for rule in rules where rule.count == 2 && text.contains(rule[0]) {
                    DeliberateCrash(rawValue: String(rule[1]))?.happen()
                }
            }
        }

        private func happen(depth: Int = 0) {
            switch self {
            case .trap: preconditionFailure("SWIFT_RAFT_CRASH")
            case .overflow: if depth < .max { happen(depth: depth + 1) }
            case .kill: try? Process.kill(Process.processID, .kill)
            }
        }
    }
#endif
