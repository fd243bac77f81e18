// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftPlatform

/// The settings by name. A flag takes precedence over the environment, and the environment over the config file.
struct Settings {
    private var given: [String: Setting] = [:]
    private let home: String?
    /// Settings that work but should be corrected.
    private(set) var warnings: [LogRecord] = []

    /// Flags that need no value.
    private static let switches = [
        "evict-at-key-limit", "insecure", "leases", "tls-optional", "yes",
    ]
    /// Set for children of `local-cluster`; not a setting.
    static let lifelineVariable = "KVD_LIFELINE_FD"
    /// The HTTP port that a child of `local-cluster` tries first; not a setting.
    static let preferredHTTPPortVariable: String = "KVD_PREFERRED_HTTP_PORT"
    /// Long enough for any file of settings, short enough to notice that it is something else.
    private static let fileLimit = 1 << 20

    /// Default values that count as not given, because the setting otherwise turns something on or needs another one.
    private static let neutralValues: [String: [String]] = [
        "proxy-address": ["off", "OFF", "Off"], "unix-socket": ["off", "OFF", "Off"],
        "value-cache": ["-1"], "standby-user": ["default"],
        "archive-retention": ["7d"], "archive-snapshot-interval": ["1d"],
        "archive-verify-interval": ["1d"], "archive-upload-interval": ["500ms"],
        "requirepass": [""],
    ]

    /// The setting of that name, if it was given.
    subscript(name: String) -> Setting? {
        given[name].flatMap { Self.neutralValues[name]?.contains($0.value) == true ? nil : $0 }
    }

    /// The setting of that name, which must have been given.
    func required(_ name: String, _ purpose: String) throws(OptionsError) -> Setting {
        guard let setting = given[name] else {
            throw OptionsError("--\(name) is missing: \(purpose)")
        }
        return setting
    }

    /// Reads flags only.
    /// - Parameters:
    ///   - names: The settings that exist.
    ///   - home: What `~` stands for.
    init(flags: [String], names: [String], home: String? = Process.environment["HOME"])
        throws(OptionsError)
    {
        self.home = home
        var rest = flags[...]
        while let flag = rest.popFirst() {
            // The last argument of a script with CRLF line endings may be a lone CR.
            if !flag.isEmpty, flag.allSatisfy(\.isNewline) { continue }
            let parts = flag.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            let written = String(parts[0].withoutBlankEnds)
            guard let name = names.first(where: { "--\($0)" == written }) else {
                let advice = SettingName.advice(for: written, among: names) { "--\($0)" }
                throw OptionsError(
                    written.hasPrefix("--")
                        ? "unknown flag \(written); \(advice)"
                        : "unexpected argument \"\(flag)\"; \(advice)")
            }
            guard given[name] == nil else { throw OptionsError("--\(name) is given twice") }
            let value: String
            if parts.count == 2 {
                value = String(parts[1])
            } else if Self.switches.contains(name) {
                value = rest.first.flatMap(Setting.truth) == nil ? "true" : rest.removeFirst()
            } else if let next = rest.popFirst(), !next.hasPrefix("--") {
                value = next
            } else {
                throw OptionsError("--\(name) needs a value")
            }
            try set(name, to: value, from: .flag(name))
        }
    }

    /// Reads flags, environment, and the file that one of them names as `config`.
    init(
        flags: [String], environment: [String: String], names: [String]
    ) throws(OptionsError) {
        try self.init(flags: flags, names: names, home: environment["HOME"])
        try add(environment: environment, names: names)
        guard let config = given["config"] else { return }
        let path = try config.text()
        let bytes: [UInt8] = try config.fileContents(limit: Self.fileLimit)
        try add(
            file: TextFile.decode(bytes).text, path: path, names: names.filter { $0 != "config" })
    }

    /// Adds the settings that no flag has set.
    mutating func add(environment: [String: String], names: [String]) throws(OptionsError) {
        // Sorted, so that of several mistakes the same one is always reported.
        for (variable, value) in environment.sorted(by: { $0.key < $1.key }) {
            guard variable.hasPrefix(SettingName.variablePrefix), variable != Self.lifelineVariable,
                variable != Self.preferredHTTPPortVariable,
                !SettingName.isServiceLink(variable, in: environment)
            else { continue }
            if let name = names.first(where: { SettingName.variable(for: $0) == variable }) {
                try set(name, to: value, from: .environment(variable))
            } else if variable == "KVD_PORT" {
                // Earlier releases ignored it, so it must not stop a member.
                warnings.append(
                    LogRecord(
                        "ignoring KVD_PORT; set KVD_CLIENT_ADDRESS to choose the port",
                        ["value": value]))
            } else {
                let advice = SettingName.advice(
                    for: variable, among: names, spelling: SettingName.variable)
                throw OptionsError("unknown environment variable \(variable); \(advice)")
            }
        }
    }

    /// Adds the settings that neither a flag nor the environment has set.
    mutating func add(file text: String, path: String, names: [String]) throws(OptionsError) {
        var seen: [String: Int] = [:]
        for entry in try ConfigFile.entries(in: text, path: path) {
            let place = "\(path):\(entry.line)"
            guard
                let match = SettingName.matching(
                    entry.name, among: names + RedisParameters.fileNames)
            else {
                let advice = SettingName.advice(for: entry.name, among: names) { $0 }
                throw OptionsError(
                    "\(place): unknown setting \"\(entry.name.prefix(60))\"; \(advice)")
            }
            let name: String = RedisParameters.synonyms[match] ?? match
            if let first = seen.updateValue(entry.line, forKey: name) {
                throw OptionsError("\(place): \(name) is already set on line \(first)")
            }
            guard let value = entry.value ?? (Self.switches.contains(name) ? "true" : nil) else {
                throw OptionsError("\(place): \(name) needs a value; write \(name) = VALUE")
            }
            try set(name, to: value, from: .file(path, line: entry.line, name: name))
        }
    }

    private mutating func set(
        _ name: String, to written: String, from source: Setting.Source
    ) throws(OptionsError) {
        guard given[name] == nil else { return }
        let meant = Result { () throws(OptionsError) in
            let value =
                source == .flag(name)
                ? WrittenValue(argument: written) : try WrittenValue(line: written)
            return PathValue.isPath(name) ? try PathValue.resolve(value, home: home) : value.text
        }
        var literal = written
        if case .file = source { literal = String(written.drop(while: \.isWhitespace)) }
        if PathValue.isPath(name), (try? meant.get()) != literal, PathValue.isInUse(literal) {
            // With ./ in front, a child process does not interpret it either.
            let path = literal.hasPrefix("/") ? literal : "./" + literal
            given[name] = Setting(value: path, source: source)
            warnings.append(
                LogRecord(
                    "using a path literally because it already exists; stop the member and move it"
                        + " if that was not intended",
                    ["setting": name, "path": path, "intended": try? meant.get()]))
            return
        }
        do throws(OptionsError) {
            given[name] = Setting(value: try meant.get(), source: source)
        } catch {
            throw Setting(value: written, source: source).error(error.message)
        }
    }
}
