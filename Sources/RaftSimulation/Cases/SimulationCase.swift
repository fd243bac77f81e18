// SPDX-License-Identifier: Apache-2.0

public import Raft
internal import SwiftRaftJSON

/// A stored simulation run: everything that determines it except the code and the workload.
///
/// A seed produces a different run when profile generation changes, but a case does not. Store
/// cases that found bugs as regression tests.
public struct SimulationCase: Sendable {
    /// The seed for all random choices.
    public var seed: UInt64
    /// The run's settings, such as the cluster size, the network and disk delays, and the fault rates.
    public var profile: SimulationProfile
    /// The faults and the times at which they occur.
    public var schedule: [DatedFault]
    /// The client calls to skip, because shrinking found that the failure does not need them.
    public var omittedCalls: [ClientCall]
    /// The property that was violated, or `nil` if all properties held.
    public var property: String?
    /// A human-readable description of the case.
    public var note: String

    /// Creates a stored simulation case from everything that determines its run.
    public init(
        seed: UInt64, profile: SimulationProfile, schedule: [DatedFault],
        omittedCalls: [ClientCall] = [], property: String? = nil, note: String = ""
    ) {
        self.seed = seed
        self.profile = profile
        self.schedule = schedule
        self.omittedCalls = omittedCalls
        self.property = property
        self.note = note
    }
}

extension Simulation where Machine: ~Copyable {
    /// Creates a simulation that replays a stored case.
    public init(
        _ stored: SimulationCase, environment: Machine.Environment,
        workload: SimulationWorkload<Machine>
    ) {
        self.init(
            seed: stored.seed, profile: stored.profile, environment: environment,
            workload: workload)
        schedule = stored.schedule
        omittedCalls = stored.omittedCalls
    }

    /// This simulation as a case that can be saved and replayed. The case names no violated property.
    public var stored: SimulationCase {
        SimulationCase(
            seed: seed, profile: profile, schedule: schedule, omittedCalls: omittedCalls)
    }
}

extension SimulationCase {
    private static var format: Int { 1 }

    /// Parses a case from JSON text.
    /// - Throws: An error with a line and column if the text is invalid or has an unknown name.
    /// - Complexity: O(n).
    public init(json text: [UInt8]) throws(JSONError) {
        var object = try JSONObject(try JSON(parsing: text))
        let format: Int = try object.read("format")
        guard format == Self.format else {
            throw JSONError("unsupported format \(format): expected \(Self.format)", at: nil)
        }
        self.init(
            seed: try object.read("seed"), profile: try object.read("profile"),
            schedule: try object.read("schedule"),
            omittedCalls: try Self.calls(object.readIfPresent("omittedCalls") ?? []),
            property: try object.readIfPresent("property"),
            note: try object.readIfPresent("note") ?? "")
        try object.finish()
    }

    /// The case as JSON text that ``init(json:)`` reads.
    public var jsonText: String {
        jsonObject([
            ("format", Self.format), ("note", note.isEmpty ? nil : note), ("property", property),
            ("seed", seed), ("profile", profile), ("schedule", schedule),
            ("omittedCalls", omittedCalls.isEmpty ? nil : Self.omissions(omittedCalls)),
        ]).indentedText
    }

    private static func calls(_ ranges: [OmittedCalls]) -> [ClientCall] {
        ranges.flatMap { range in
            (range.first...range.last).map { ClientCall(client: range.client, number: $0) }
        }
    }

    static func omissions(_ calls: [ClientCall]) -> [OmittedCalls] {
        var ranges: [OmittedCalls] = []
        for call in calls.sorted() {
            if let last = ranges.last, last.client == call.client, last.last + 1 >= call.number {
                ranges[ranges.count - 1].last = call.number
            } else {
                ranges.append(
                    OmittedCalls(client: call.client, first: call.number, last: call.number))
            }
        }
        return ranges
    }
}

/// A range of consecutive calls of one client that a stored case skips.
struct OmittedCalls {
    let client: Int
    let first: Int
    var last: Int
}

extension OmittedCalls: JSONConvertible {
    init(json: JSON) throws(JSONError) {
        var object = try JSONObject(json)
        client = try object.read("client")
        first = try object.read("first")
        last = try object.read("last")
        try object.finish()
        guard client >= 0, first >= 0, first <= last, last - first < Self.longest else {
            throw json.error("invalid range: calls \(first) to \(last) of client \(client)")
        }
    }

    /// The maximum number of omitted calls in one range of a case file.
    private static var longest: Int { 1_000_000 }

    var json: JSON { jsonObject([("client", client), ("first", first), ("last", last)]) }
}
