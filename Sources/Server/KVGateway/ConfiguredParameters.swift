// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine

/// The parameters of `CONFIG SET` that a member gets from its flags, its environment or its config file.
package struct ConfiguredParameters: Equatable, Sendable {
    /// Only looked up.
    private var values: [ConfigParameter: String] = [:]

    /// The parameters that have no other option, each with the change that restores its default.
    private static var adjustable: [(parameter: ConfigParameter, reset: ConfigChange)] {
        [
            (.timeout, .idleSeconds(0)), (.keyEvents, .keyEvents(nil)),
            (.slowThreshold, .slowMicroseconds(10_000)), (.slowLogLength, .slowLogLength(128)),
            (.latencyThreshold, .latencyMilliseconds(0)), (.latencyTracking, .tracksLatency(true)),
            (.percentiles, .percentiles([50, 99, 99.9])), (.aclLogLength, .refusalLogLength(128)),
            (.evictionSamples, .unused(.evictionSamples, nil)),
            (.evictionTenacity, .unused(.evictionTenacity, nil)),
            (.lfuLogFactor, .unused(.lfuLogFactor, nil)),
            (.lfuDecayTime, .unused(.lfuDecayTime, nil)),
            (.maximumValue, .maximumValueBytes(.max)),
            // These belong to the cluster, so they stay when one member's option is removed.
            (.scriptSteps, .scriptLimits(steps: nil, memory: nil)),
            (.scriptMemory, .scriptLimits(steps: nil, memory: nil)),
        ]
    }

    package static let names: [String] = adjustable.map(\.parameter.rawValue)

    /// The parameters that have the same value on every member.
    package static let constants: [(name: String, value: String)] = ConfigParameter.allCases
        .compactMap { parameter in parameter.constant.map { (parameter.rawValue, $0) } }

    package init() {}

    package subscript(name: String) -> String? {
        ConfigParameter(rawValue: name).flatMap { values[$0] }
    }

    /// Sets one of ``names``.
    /// - Returns: The reason why the value is invalid, or nil.
    package mutating func set(_ name: String, to value: String) -> String? {
        guard let parameter = ConfigParameter(rawValue: name) else { return "unknown parameter" }
        do throws(ConfigCommands.InvalidValue) {
            _ = try ConfigCommands.change(of: parameter, to: value)
        } catch { return error.reason }
        values[parameter] = value
        return nil
    }

    /// The changes of the parameters that differ. So a value from `CONFIG SET` stays until its setting changes.
    package func changes(from old: ConfiguredParameters) -> [ConfigChange] {
        Self.adjustable.compactMap { parameter, reset in
            guard values[parameter] != old.values[parameter] else { return nil }
            guard let value = values[parameter] else { return reset }
            return try? ConfigCommands.change(of: parameter, to: value)
        }
    }
}

extension ConfigParameter {
    /// The value that a Redis with kvd's behavior would show, if no setting affects it.
    var constant: String? { Self.constants[self] }

    private static let constants: [ConfigParameter: String] = [
        .appendOnly: "yes", .appendSync: "always", .save: "",
        .replicaReadOnly: "no",
        .slaveReadOnly: "no", .largeRequestBytes: "-1", .largeReplyBytes: "-1",
        // The sizes at which the reply of `OBJECT ENCODING` changes.
        .hashEntries: "512", .integerSetEntries: "512", .sortedSetEntries: "128",
        .hashValueBytes: "64", .sortedSetValueBytes: "64",
    ]
}
