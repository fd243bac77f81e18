// SPDX-License-Identifier: Apache-2.0

import KVStateMachine

/// `kvcli completion`: has a shell complete the names of commands and options.
enum ShellCompletion: String, CaseIterable {
    case bash, zsh, fish

    /// What the shell is to read.
    var script: String {
        switch self {
        case .bash: Self.bashScript
        // zsh understands what is written for bash.
        case .zsh: "#compdef kvcli\nautoload -U +X bashcompinit && bashcompinit\n" + Self.bashScript
        case .fish: Self.fishScript
        }
    }

    private static let valueOptions = [
        "--endpoints", "-w", "--write-out", "--consistency", "--timeout", "--db", "--user",
        "--password-file", "--cacert", "--cert", "--key",
    ]
    private static let otherOptions = ["-x", "--tls", "--pipe", "--help", "--version"]

    /// The first words of commands, each with what may be the second.
    private static let names: [(first: String, seconds: [String])] = {
        var names: [(first: String, seconds: [String])] = []
        for entry in CommandTable.shell.entries {
            let words = entry.name.map { $0.lowercased() }
            if names.last?.first != words[0] { names.append((words[0], [])) }
            if words.count > 1 { names[names.count - 1].seconds.append(words[1]) }
        }
        return names
    }()

    private static var bashScript: String {
        let cases = names.filter { !$0.seconds.isEmpty }.map { name in
            "        \(name.first)) choices=\"\(name.seconds.joined(separator: " "))\" ;;\n"
        }
        let first = (names.map(\.first) + valueOptions + otherOptions).joined(separator: " ")
        return """
            _kvcli() {
                local word=${COMP_WORDS[COMP_CWORD]} place=1 choices=
                while [[ $place -lt $COMP_CWORD && ${COMP_WORDS[place]} == -* ]]; do
                    case ${COMP_WORDS[place]} in
                    \(valueOptions.joined(separator: "|"))) place=$((place + 2)) ;;
                    *) place=$((place + 1)) ;;
                    esac
                done
                if [[ $place -eq $COMP_CWORD ]]; then
                    choices="\(first)"
                elif [[ $place -eq $((COMP_CWORD - 1)) ]]; then
                    case ${COMP_WORDS[place]} in
            \(cases.joined())        esac
                elif [[ ${COMP_WORDS[COMP_CWORD - 1]} == -w ]]; then
                    choices="simple table json"
                fi
                COMPREPLY=($(compgen -W "$choices" -- "$word"))
            }
            complete -o default -F _kvcli kvcli

            """
    }

    private static var fishScript: String {
        var lines: [String] = []
        for name in names {
            let summary = CommandID(named: Array(name.first.utf8)).map { "\($0.spec.summary)" }
            let note = summary.map { " -d '\($0.replacing("'", with: "\\'"))'" } ?? ""
            lines.append("complete -c kvcli -n __fish_use_subcommand -a '\(name.first)'\(note)")
            if !name.seconds.isEmpty {
                let words = name.seconds.joined(separator: " ")
                lines.append(
                    "complete -c kvcli -n '__fish_seen_subcommand_from \(name.first)' -a '\(words)'"
                )
            }
        }
        for option in valueOptions + otherOptions {
            let isLong = option.hasPrefix("--")
            let needsValue = valueOptions.contains(option) ? " -r" : ""
            lines.append(
                "complete -c kvcli -\(isLong ? "l" : "s") \(option.drop { $0 == "-" })\(needsValue)"
            )
        }
        return lines.joined(separator: "\n") + "\n"
    }
}
