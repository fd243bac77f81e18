// SPDX-License-Identifier: Apache-2.0

import KVGateway
import Raft

/// Reads the settings that have the names and values of `CONFIG SET`.
enum RedisParameters {
    /// Other names that a config file may use for a setting.
    static let synonyms: [String: String] = [
        "maxmemory-clients": "client-memory",
        "commandlog-execution-slower-than": "slowlog-log-slower-than",
        "commandlog-slow-execution-max-len": "slowlog-max-len",
    ]

    /// The names that only a config file may have. A flag would show `requirepass` to other users, and the rest add nothing.
    static let fileNames: [String] =
        ["requirepass", "port", "databases", "cluster-enabled"]
        + ConfiguredParameters.constants.map(\.name) + synonyms.keys.sorted()

    static func read(_ settings: Settings, clientPort: UInt16) throws(OptionsError)
        -> ConfiguredParameters
    {
        for (name, value) in ConfiguredParameters.constants {
            try require(settings[name], in: [value], "kvd supports only \"\(value)\"")
        }
        try require(
            settings["port"], in: ["\(clientPort)"], "use client-address to change the port")

        try require(settings["databases"], in: ["16", "1"], "kvd has 16 databases")
        if let setting = settings["cluster-enabled"], try setting.truth(),
            settings["groups"] == nil, settings["join"] == nil
        {
            throw setting.error("does not shard a cluster; also set groups, or remove the line")
        }
        var parameters: ConfiguredParameters = ConfiguredParameters()
        for name in ConfiguredParameters.names {
            guard let setting = settings[name] else { continue }
            if let reason = parameters.set(name, to: try value(of: setting, named: name)) {
                throw setting.error("invalid value \"\(setting.value)\": \(reason)")
            }
        }
        return parameters
    }

    /// Converts kvd's spellings of durations, switches and lists to those of Redis.
    private static func value(of setting: Setting, named name: String) throws(OptionsError)
        -> String
    {
        func rounded(_ unit: String, nanoseconds: UInt64) throws(OptionsError) -> String {
            if Int(setting.value) != nil { return setting.value }
            let exact: UInt64 = try setting.duration(in: 0...Int(Int32.max), unit: unit).nanoseconds
            return String((exact + nanoseconds - 1) / nanoseconds)
        }
        switch name {
        case "timeout": return try rounded("s", nanoseconds: 1_000_000_000)
        case "latency-monitor-threshold": return try rounded("ms", nanoseconds: 1_000_000)
        case "slowlog-log-slower-than" where setting.value.last?.isLetter == true:
            return try rounded("ms", nanoseconds: 1000)
        case "latency-tracking": return try setting.truth() ? "yes" : "no"
        case "latency-tracking-info-percentiles" where !setting.value.isEmpty:
            return try setting.list().joined(separator: " ")
        case _: return setting.value
        }
    }

    private static func require(_ setting: Setting?, in values: [String], _ advice: String)
        throws(OptionsError)
    {
        guard let setting, !values.contains(setting.value.lowercased()) else { return }
        throw setting.error("unsupported value \"\(setting.value)\": \(advice)")
    }
}
