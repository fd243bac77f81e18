// SPDX-License-Identifier: Apache-2.0

/// The subcommands of the command line.
enum Subcommand: String, CaseIterable {
    case run
    case replay
    case shrink
    case coverage
    case listProfiles = "list-profiles"

    var options: [CommandOption] {
        switch self {
        case .run: [.seeds, .minutes, .jobs, .profile, .failFast, .marks, .points, .failAt]
        case .replay: [.trace, .html, .group, .json, .profile, .failAt]
        case .shrink: [.out, .any, .effort, .profile, .failAt]
        case .coverage: [.seeds, .minutes, .jobs, .profile, .allowMissing]
        case .listProfiles: []
        }
    }

    /// The positional arguments, as the help text shows them.
    var operand: String {
        switch self {
        case .run: " [FILE.json…]"
        case .replay, .shrink: " SEED|FILE.json"
        case .coverage, .listProfiles: ""
        }
    }

    var summary: String {
        switch self {
        case .run: "Run a range of seeds, or case files. Exits with 1 if any run fails."
        case .replay: "Run one seed or case file and report on it. Exits with 1 if it fails."
        case .shrink: "Minimize a failing seed or case file, and save the result."
        case .coverage:
            "Count the hits of each coverage point. Exits with 1 if one has none."
        case .listProfiles: "List the values that --profile accepts."
        }
    }
}

extension SimulationCommand where Machine: ~Copyable {
    /// The text for `--help`, which lists all subcommands, their options and the profiles.
    var help: String {
        var text = "Simulate a Raft cluster with injected faults. A seed determines each run.\n"
        for subcommand in Subcommand.allCases {
            text += "\n\(name) \(subcommand.rawValue)\(subcommand.operand)\n"
            text += "    \(subcommand.summary)\n"
            for option in subcommand.options {
                let left = option.value.map { "\(option.name) \($0)" } ?? option.name
                let space = String(repeating: " ", count: max(1, 18 - left.count))
                text += "      \(left)\(space)\(option.summary)\n"
            }
        }
        text += "\nProfiles:\n"
        for (position, profile) in profiles.enumerated() {
            let mark = position == 0 ? " (default)" : ""
            text += "      \(profile.name)\(mark): \(profile.summary)\n"
        }
        return text
            + "\nExit codes: 0 success, 1 property violated or coverage missing, 2 usage error.\n"
    }
}
