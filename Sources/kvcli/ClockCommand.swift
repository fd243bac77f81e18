// SPDX-License-Identifier: Apache-2.0

import KVClient
import SwiftRaftJSON
import SwiftRaftPlatform

/// `kvcli clock`: compares the time of every replica with the wall clocks, or corrects it.
enum ClockCommand: Equatable {
    case status
    case correct(isConfirmed: Bool)

    /// One replica's reply to `KV.CLOCK STATUS`.
    private struct Reading {
        let endpoint: String
        let group: Int
        let fields: ReplyFields

        subscript(name: String) -> Int { fields.number(name) ?? 0 }

        /// How far a majority's wall clocks are ahead; nil if they disagree.
        var majorityOffset: Int? { self["majority_agrees"] == 1 ? self["majority_offset_ms"] : nil }

        var isRight: Bool { majorityOffset.map { $0.magnitude <= 10_000 } ?? false }
    }

    static let options: [String] = ["--yes"]
    static let usage: String = "usage: clock status | clock correct [--yes]"

    init?(_ word: String, _ values: [String: String]) {
        guard word == "correct" || word == "status" && values.isEmpty else { return nil }
        self = word == "status" ? .status : .correct(isConfirmed: values["--yes"] != nil)
    }

    func run(_ endpoints: [String], _ arguments: Arguments) async throws(Complaint) -> ExitCode {
        var readings: [Reading] = try await Self.ask(endpoints, arguments)
        if case .correct(let isConfirmed) = self, !readings.allSatisfy(\.isRight) {
            try Self.confirm(readings, isConfirmed: isConfirmed)
            for _ in 0..<20 where !readings.allSatisfy(\.isRight) {
                readings = try await Self.ask(endpoints, arguments, correcting: true)
                try? await Task.sleep(for: .milliseconds(250))
            }
        }
        Self.show(readings, arguments.format)
        guard let wrong = readings.first(where: { !$0.isRight }) else { return .success }
        guard let offset = wrong.majorityOffset else { throw Self.disagreement }
        throw Complaint(
            offset > 0
                ? "cluster time is \(offset / 1000) s behind the wall clocks; if they are right, run: kvcli clock correct"
                : "cluster time is \(offset / -1000) s ahead of the wall clocks; the leader corrects that within seconds, unless a member runs a release before 0.4.0",
            .failure)
    }

    private static var disagreement: Complaint {
        Complaint(
            "no majority of the wall clocks agrees to within 10 s; correct the clocks, or start the missing members",
            .failure)
    }

    private static func confirm(_ readings: [Reading], isConfirmed: Bool) throws(Complaint) {
        let leaders: [Reading] = readings.filter { $0["leader"] == 1 }
        guard Set(leaders.map(\.group)) == Set(readings.map(\.group)) else {
            throw Complaint(
                "cannot reach the leader of every group; nothing was changed", .noLeader)
        }
        guard leaders.allSatisfy({ $0.majorityOffset != nil }) else { throw disagreement }
        let jumps: [Int] = leaders.filter { $0["keeps_ttls"] == 0 }.compactMap(\.majorityOffset)
        guard let jump = jumps.max(), jump > 0 else { return }
        Console.show(
            "Cluster time will move forward by \(jump / 1000) s. Keys, tokens and sessions with less\ntime left expire at once. This cannot be undone.\n\n",
            to: .standardError)
        guard !isConfirmed else { return }
        try StandardInput.confirm("Move cluster time?", orAddYes: "to move cluster time")
    }

    /// Asks all replicas of the members that can be reached.
    private static func ask(
        _ endpoints: [String], _ arguments: Arguments, correcting corrects: Bool = false
    ) async throws(Complaint) -> [Reading] {
        var (readings, failure): ([Reading], Complaint?) = ([], nil)
        for endpoint in endpoints {
            do throws(ClientError) {
                let client: KVClient = try arguments.makeClient(at: [endpoint])
                for group in [0] + (try await DiskCheck.dataGroups(of: client)) {
                    if group != 0 { _ = try await client.call("KV.GROUP", "SELECT", "\(group)") }
                    if corrects { _ = try await client.call("KV.CLOCK", "CORRECT") }
                    readings.append(
                        Reading(
                            endpoint: endpoint, group: group,
                            fields: ReplyFields(try await client.call("KV.CLOCK", "STATUS"))))
                }
                await client.close()
            } catch {
                failure = Complaint(error, endpointCount: 1)
                if !corrects, endpoints.count > 1 { Console.complain("\(endpoint): \(error)") }
            }
        }
        if readings.isEmpty, let failure { throw failure }
        return readings
    }

    private static func show(_ readings: [Reading], _ format: Arguments.Format) {
        guard format != .json else {
            let objects: [JSON] = readings.map { reading in
                [
                    "endpoint": .string(reading.endpoint), "group": .integer(reading.group),
                    "time": .integer(reading["time"]),
                    "wallOffsetMs": .integer(reading["wall_offset_ms"]),
                    "majorityOffsetMs": .integer(reading.majorityOffset),
                    "logLeadMs": .integer(reading["log_lead_ms"]),
                ]
            }
            Console.write(JSON.array(objects).outputLine, to: .standardOutput)
            return
        }
        func seconds(_ milliseconds: Int?) -> String {
            milliseconds.map { "\($0 < 1000 ? "" : "+")\($0 / 1000) s" } ?? "-"
        }
        let rows: [[String]] = readings.map {
            [
                $0.endpoint, "\($0.group)", Int64($0["time"]).timeText,
                seconds($0["wall_offset_ms"]), seconds($0.majorityOffset),
                seconds($0["log_lead_ms"]),
            ]
        }
        Console.show(
            Table(
                header: ["ENDPOINT", "GROUP", "TIME", "OWN CLOCK", "MAJORITY", "LOG"], rows: rows
            ).text(isBoxed: format == .table))
    }
}
