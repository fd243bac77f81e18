// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftJSON

/// One setting of a simulation profile, with the name that it has in the JSON files of stored cases.
struct ProfileField: Sendable {
    /// The dotted path of the field, such as `network.delay`.
    let name: String
    /// Returns this setting's value in a profile, as JSON.
    let json: @Sendable (SimulationProfile) -> JSON
    /// Decodes a JSON value and assigns it to this setting of a profile.
    let set: @Sendable (_ json: JSON, _ profile: inout SimulationProfile) throws(JSONError) -> Void

    /// Copies this field's value from another profile.
    func copy(from other: SimulationProfile, to profile: inout SimulationProfile) {
        do throws(JSONError) {
            try set(json(other), &profile)
        } catch {
            preconditionFailure("\(name) cannot be read back: \(error)")
        }
    }
}

extension ProfileField {
    init<Value: JSONConvertible>(
        _ name: String, _ path: any WritableKeyPath<SimulationProfile, Value> & Sendable
    ) {
        self.name = name
        json = { $0[keyPath: path].json }
        set = { (json, profile) throws(JSONError) in
            profile[keyPath: path] = try Value(json: json)
        }
    }

    /// The setting `options.clockJumpLimit`. A value that was set explicitly is stored even if it equals the default.
    static var clockJumpLimit: ProfileField {
        ProfileField(name: "options.clockJumpLimit") { profile in
            let options = profile.options
            return options.isClockJumpLimitExplicit ? options.clockJumpLimit.json : "default".json
        } set: { (json, profile) throws(JSONError) in
            let isExplicit = json != "default".json
            profile.options.clockJumpLimit =
                isExplicit ? try Interval(json: json) : ReplicaOptions().clockJumpLimit
            profile.options.isClockJumpLimitExplicit = isExplicit
        }
    }
}

extension SimulationProfile: JSONConvertible {
    /// Reads a profile from a JSON object that lists only the settings that differ from the defaults.
    init(json: JSON) throws(JSONError) {
        self.init()
        var object = try JSONObject(json)
        for field in ProfileField.all {
            if let value = object.take(field.name) { try field.set(value, &self) }
        }
        try object.finish()
        guard 1...9 ~= members else { throw json.error("expected 1 to 9 members, got \(members)") }
        guard 0...9 ~= spares else {
            throw json.error("expected 0 to 9 spare members, got \(spares)")
        }
        guard 0...64 ~= hostedGroups else {
            throw json.error("expected 0 to 64 hosted groups, got \(hostedGroups)")
        }
        guard 0...LogHold.maximumCount ~= receivers, repairRounds >= 0 else {
            throw json.error(
                "expected 0 to \(LogHold.maximumCount) receivers, and no negative repairRounds")
        }
        if let problem = options.core.problem { throw json.error(problem) }
    }

    var json: JSON {
        .object(fieldsOfItsOwn.map { ($0.name, $0.json(self)) })
    }

    /// The settings of this profile that differ from the defaults.
    var fieldsOfItsOwn: [ProfileField] {
        let ordinary = SimulationProfile()
        return ProfileField.all.filter { $0.json(self) != $0.json(ordinary) }
    }
}

extension GroupID: JSONConvertible {
    init(json: JSON) throws(JSONError) { self.init(try UInt64(json: json)) }

    var json: JSON { rawValue.json }
}

extension FaultProfile.Kind: JSONNamed {}

extension FaultProfile.Rate: JSONConvertible {
    init(json: JSON) throws(JSONError) {
        var object = try JSONObject(json)
        self.init(
            try object.read("kind"), perTenSeconds: try object.read("perTenSeconds"))
        try object.finish()
    }

    var json: JSON { jsonObject([("kind", kind), ("perTenSeconds", perTenSeconds)]) }
}
