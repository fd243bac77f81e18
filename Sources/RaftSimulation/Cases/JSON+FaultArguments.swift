// SPDX-License-Identifier: Apache-2.0

internal import Raft
internal import SwiftRaftJSON

extension MemberID: JSONConvertible {
    init(json: JSON) throws(JSONError) {
        guard let id = MemberID(try UInt64(json: json)) else {
            throw json.error("expected a member id, got \(json.kind)")
        }
        self = id
    }

    var json: JSON { UInt64(rawValue).json }
}

extension FaultTarget: JSONConvertible {
    /// Reads the number of a member, or `"leader"`.
    init(json: JSON) throws(JSONError) {
        if case .string(let text) = json.content {
            guard text == "leader" else {
                throw json.error("expected \"leader\" or a member id, got \"\(text)\"")
            }
            self = .leader
        } else {
            self = .member(try MemberID(json: json))
        }
    }

    var json: JSON {
        switch self {
        case .member(let id): id.json
        case .leader: "leader".json
        }
    }
}

extension CrashKind: JSONConvertible {
    /// Reads a kind of crash: `"stop"`, `"kill"`, or an object with the policy of a power cut.
    init(json: JSON) throws(JSONError) {
        if case .string(let text) = json.content {
            guard let kind = [Self.stop, .kill].first(where: { $0.description == text }) else {
                throw json.error(
                    "expected \"stop\", \"kill\" or a power cut policy, got \"\(text)\"")
            }
            self = kind
        } else {
            self = .powerCut(try CrashPolicy(json: json))
        }
    }

    var json: JSON {
        switch self {
        case .stop, .kill: description.json
        case .powerCut(let policy): policy.json
        }
    }
}

extension CrashPolicy: JSONConvertible {
    init(json: JSON) throws(JSONError) {
        var object = try JSONObject(json)
        let unit: Int = SimulatedDisk.sectorLength
        let sectorLength: Int = try object.readIfPresent("sectorLength") ?? unit
        guard sectorLength > 0, sectorLength.isMultiple(of: unit) else {
            throw json.error(
                "invalid sector length \(sectorLength): expected a multiple of \(unit)")
        }
        self.init(
            try object.read("survival"), tornSectors: try object.readIfPresent("tornSectors"),
            sectorLength: sectorLength,
            growsLengths: try object.readIfPresent("growsLengths") ?? false)
        try object.finish()
    }

    var json: JSON {
        jsonObject([
            ("survival", survival), ("tornSectors", tornSectors),
            ("sectorLength", sectorLength == SimulatedDisk.sectorLength ? nil : sectorLength),
            ("growsLengths", growsLengths ? true : nil),
        ])
    }
}

extension CrashPolicy.Survival: JSONNamed {
    static var named: [Self] { [.nothing, .prefix, .anySubset, .everything] }
}

extension CrashPolicy.TornSector: JSONNamed {
    static var named: [Self] { [.old, .garbage] }
}

extension SimulatedDisk.Operation: JSONNamed {}

extension DiskDamage.Kind: JSONNamed {}

extension DiskDamage.Place: JSONNamed {}

extension FullDisk: JSONNamed {}

extension FaultBudget: JSONNamed {}

extension FileError.Reason: JSONConvertible {
    private static var named: [Self] {
        [
            .notFound, .alreadyExists, .noSpace, .inputOutput, .locked, .permissionDenied,
            .notADirectory, .readOnly,
        ]
    }

    /// Reads a file error's reason: its name, or the system's error number for a reason without a name.
    init(json: JSON) throws(JSONError) {
        if case .integer = json.content {
            self = .other(try Int32(json: json))
            return
        }
        let name = try String(json: json)
        guard let found = Self.named.first(where: { "\($0)" == name }) else {
            throw json.error("unknown file system error \"\(name)\"")
        }
        self = found
    }

    var json: JSON {
        switch self {
        case .other(let number): number.json
        case .notFound, .alreadyExists, .noSpace, .inputOutput, .locked, .permissionDenied,
            .notADirectory, .readOnly:
            "\(self)".json
        }
    }
}
