// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform

/// Matches what was written to the name of a setting, and suggests one when nothing matches.
enum SettingName {
    static let variablePrefix = "KVD_"

    /// What to use in place of the names that redis.conf has.
    private static let replacements = [
        "port": "client-address", "bind": "client-address", "dir": "data-dir",
        "requirepass": "password-file", "password": "password-file", "masterauth": "password-file",
        "clustersecret": "cluster-secret-file", "replicaof": "join", "slaveof": "join",
        "tlsport": "client-address", "protectedmode": "insecure",
        "unixsocketperm": "unix-socket-mode",
    ]

    /// `data-dir` is `KVD_DATA_DIR`.
    static func variable(for name: String) -> String {
        variablePrefix + String(name.uppercased().map { $0 == "-" ? "_" : $0 })
    }

    /// The name that differs at most in case and punctuation: `maxmemory` and `KVD_MAX_MEMORY` are `max-memory`.
    static func matching(_ written: String, among names: [String]) -> String? {
        names.first { letters(of: $0) == letters(of: written) }
    }

    /// The end of an error message about an unknown name.
    /// - Parameter spelling: How to write a name where the unknown one was found.
    static func advice(
        for written: String, among names: [String], spelling: (String) -> String
    ) -> String {
        let wanted = letters(of: written)
        if let name = replacements[wanted], names.contains(name) { return "use \(spelling(name))" }
        let distances = names.map { (name: $0, edits: edits(from: letters(of: $0), to: wanted)) }
        guard let best = distances.min(by: { $0.edits < $1.edits }),
            best.edits <= min(2, wanted.count / 3)
        else { return "see kvd --help" }
        return "did you mean \(spelling(best.name))?"
    }

    /// True for a variable that Kubernetes or Docker sets to describe a service whose name starts with `kvd`.
    static func isServiceLink(_ variable: String, in environment: [String: String]) -> Bool {
        let words = variable.split(separator: "_")
        let protocols: [Substring] = ["TCP", "UDP", "SCTP"]
        if variable.hasPrefix("KVD_SERVICE_") || variable.hasPrefix("KVD_PORT_") { return true }
        for (index, word) in words.enumerated() {
            let rest = Array(words[(index + 1)...])
            if word == "SERVICE", rest == ["HOST"] || rest.first == "PORT" { return true }
            if word == "PORT", rest.count >= 2, UInt16(rest[0]) != nil, protocols.contains(rest[1])
            {
                return true
            }
        }
        // KVD_CLIENT_PORT=6379 is a mistake, KVD_CLIENT_PORT=tcp://10.0.0.1:6379 is a service.
        guard words.last == "PORT", let value = environment[variable]?.uppercased() else {
            return false
        }
        return protocols.contains { value.hasPrefix("\($0)://") }
            || environment["\(variable.dropLast(4))SERVICE_HOST"] != nil
    }

    private static func letters(of name: String) -> String {
        let bare = name.dropFirst(
            name.uppercased().hasPrefix(variablePrefix) ? variablePrefix.count : 0)
        return bare.lowercased().filter { !"-_.\u{2013}\u{2014}".contains($0) && !$0.isBlank }
    }

    /// The Levenshtein distance.
    private static func edits(from a: String, to b: String) -> Int {
        let target = Array(b.utf8.prefix(64))
        var row = Array(0...target.count)
        for (count, byte) in a.utf8.enumerated() {
            var next = [count + 1]
            for (index, other) in target.enumerated() {
                next.append(
                    min(row[index] + (byte == other ? 0 : 1), row[index + 1] + 1, next[index] + 1))
            }
            row = next
        }
        return row[target.count]
    }
}
