// SPDX-License-Identifier: Apache-2.0

import KVClient
import RESP
import Raft
import SwiftRaftJSON
import SwiftRaftNumerics
import SwiftRaftPlatform

/// `kvcli bench`: how many commands the servers carry out, and how long each takes.
struct BenchCommand: Equatable {
    /// What is measured, by the names that redis-benchmark has for it.
    enum Test: String, CaseIterable {
        case ping, set, get, incr, lpush, hset, zadd
        /// One write in ten commands.
        case mixed

        /// Keys are of one type each; `get` and `mixed` read what `set` writes.
        fileprivate var keyword: String {
            switch self {
            case .ping, .set, .get, .mixed: "key"
            case .incr, .lpush, .hset, .zadd: rawValue
            }
        }
    }

    var clients = 50
    var requests = 100_000
    var bytes = 3
    var pipeline = 1
    var keys = 1
    var tests: [Test] = [.set, .get, .mixed]

    static let options = ["-c", "-n", "-d", "-P", "-r", "-t"]
    static let usage = """
        usage: bench [-c CLIENTS] [-n REQUESTS] [-d BYTES] [-P PIPELINE] [-r KEYS] [-t TEST,TEST...]
        """

    /// - Parameter values: What was given with the options.
    init(_ values: [String: String] = [:]) throws(Complaint) {
        func number(_ name: String, _ most: Double, _ usual: Int) throws(Complaint) -> Int {
            Int(try Arguments.number(name, in: values, 1...most, Double(usual)))
        }
        clients = try number("-c", 10_000, clients)
        requests = try number("-n", 1e9, requests)
        bytes = Int(try Arguments.number("-d", in: values, 1...33_554_432, Double(bytes), .bytes))
        pipeline = try number("-P", 10_000, pipeline)
        keys = try number("-r", 1e9, keys)
        guard let names = values["-t"] else { return }
        tests = []
        for name in names.split(whereSeparator: { $0 == "," || $0.isWhitespace }) {
            guard let test = Test(rawValue: name.lowercased()) else {
                let all = Test.allCases.map(\.rawValue).joined(separator: ", ")
                throw Arguments.usage("unknown test \"\(name)\": expected one of: \(all)")
            }
            tests.append(test)
        }
    }

    /// Runs the tests one after the other, prints what came of each, and removes their keys.
    func run(_ arguments: Arguments) async throws(Complaint) {
        let prefix = "kvcli:bench:\(SystemRandom.hexadecimal(byteCount: 4)):"
        var failure: Complaint?
        var reports: [JSON] = []
        var hasWritten = false
        do throws(Complaint) {
            let target = try await arguments.loadTarget()
            for test in tests where !Task.isCancelled {
                if test == .get || test == .mixed, !hasWritten {
                    _ = try await measure(.set, prefix, target, arguments, isShown: false)
                }
                hasWritten = hasWritten || test.keyword == "key" && test != .ping
                let result = try await measure(test, prefix, target, arguments, isShown: true)
                if Task.isCancelled { break }
                switch arguments.format {
                case .json: reports.append(json(test, result))
                case .simple, .table:
                    Console.show(text(test, result))
                }
            }
            if arguments.format == .json {
                Console.write(JSON.array(reports).outputLine, to: .standardOutput)
            }
        } catch {
            failure = error
        }
        await removeKeys(prefix, arguments)
        if let failure { throw failure }
    }

    private func measure(
        _ test: Test, _ prefix: String, _ target: Load.Target, _ arguments: Arguments,
        isShown: Bool
    ) async throws(Complaint) -> Load.Result {
        let writer = CommandWriter(self, test, prefix)
        let plan = Load.Plan(
            target: target, clients: min(clients, requests), pipeline: pipeline, requests: requests,
            slot: target.leaders == nil || test == .ping
                ? nil : slots(of: prefix + test.keyword + ":"),
            command: { writer.append($0, to: &$1) })
        let start = SystemClock.monotonicNanoseconds()
        let isTerminal = FileDescriptor.standardError.isTerminal
        var shownAt = start
        let name = isShown ? test.rawValue : "writing keys"
        let result = try await Load.run(plan) { count in
            let now = SystemClock.monotonicNanoseconds()
            guard isTerminal, now - shownAt > 200_000_000 else { return }
            shownAt = now
            let rate = Double(count) / (Double(now - start) / 1e9)
            Console.write(
                "\r\(name): \(count * 100 / requests) %, \(Int(rate).grouped)/s".padded(to: 60)
                    + "\r",
                to: .standardError)
        }
        if isTerminal { Console.write("\r".padded(to: 60) + "\r", to: .standardError) }
        if let loss = result.firstLoss, result.lost == plan.clients || result.count == 0 {
            throw Complaint("\(test.rawValue): all connections failed: \(loss)", .cannotConnect)
        }
        if let error = result.firstError, result.errors == result.count {
            throw Complaint("\(test.rawValue): all requests failed: \(error)", .failure)
        }
        return result
    }

    /// Returns a function from a command's number to its slot. A table keeps hashing out of the measured time.
    private func slots(of prefix: String) -> @Sendable (Int) -> UInt16 {
        let slot: @Sendable (Int) -> UInt16 = { KeySlot.of((prefix + Self.digits($0)).word) }
        let (table, keys) = ((0..<min(keys, 1 << 20)).map(slot), keys)
        return { number in
            let key = Self.place(of: number, among: keys)
            return key < table.count ? table[key] : slot(key)
        }
    }

    /// Removes what the tests have written, whichever of them were run.
    private func removeKeys(_ prefix: String, _ arguments: Arguments) async {
        guard tests.contains(where: { $0 != .ping }), let client = try? arguments.makeClient()
        else { return }
        let keywords = Set((tests + [.set]).map(\.keyword)).sorted()
        let count = min(keys, requests)
        // In a task of its own, as this one may have been cancelled.
        await Task {
            for keyword in keywords {
                for start in stride(from: 0, to: count, by: 1000) {
                    let names = (start..<min(start + 1000, count)).map { number in
                        let key = keys <= requests ? number : Self.place(of: number, among: keys)
                        return Array((prefix + keyword + ":" + Self.digits(key)).utf8)
                    }
                    await client.removeKeys(names, with: "UNLINK")
                }
            }
            await client.close()
        }.value
    }

    /// Which key a command is about: any, but always the same.
    fileprivate static func place(of number: Int, among keys: Int) -> Int {
        if keys == 1 { return 0 }
        var random = SplitMix64(seed: UInt64(number))
        return Int(random.next() % UInt64(keys))
    }

    fileprivate static func digits(_ number: Int) -> String {
        String("\(1_000_000_000_000 + number)".dropFirst())
    }
}

/// Writes the commands of a test, of which only the key changes.
private struct CommandWriter: Sendable {
    private let isMixed: Bool
    private let keys: Int
    /// The command and where the digits of its key stand; behind it that of the write in a mixed test.
    private var templates: [(bytes: [UInt8], place: Int?)] = []

    init(_ bench: BenchCommand, _ test: BenchCommand.Test, _ prefix: String) {
        isMixed = test == .mixed
        keys = bench.keys
        let key = prefix + test.keyword + ":" + BenchCommand.digits(0)
        let value = String(repeating: "x", count: bench.bytes)
        let commands: [[String]] =
            switch test {
            case .ping: [["PING"]]
            case .set: [["SET", key, value]]
            case .get: [["GET", key]]
            case .incr: [["INCR", key]]
            case .lpush: [["LPUSH", key, value]]
            case .hset: [["HSET", key, "field", value]]
            case .zadd: [["ZADD", key, "1", value]]
            case .mixed: [["GET", key], ["SET", key, value]]
            }
        let name = Array(key.utf8)
        for command in commands {
            let bytes: [UInt8] = command.map(\.word).request
            let start = bytes.indices.first { bytes[$0...].starts(with: name) }
            templates.append((bytes, start.map { $0 + name.count - 12 }))
        }
    }

    func append(_ number: Int, to out: inout [UInt8]) {
        let template = templates[isMixed && number % 10 == 0 ? 1 : 0]
        let start = out.count
        out += template.bytes
        guard keys > 1, let place = template.place else { return }
        var rest = BenchCommand.place(of: number, among: keys)
        var index = start + place + 11
        while rest > 0 {
            out[index] = UInt8(ascii: "0") + UInt8(rest % 10)
            rest /= 10
            index -= 1
        }
    }
}

// What is told.
extension BenchCommand {
    private static let quantiles: [(name: String, value: Double)] = [
        ("p50", 0.5), ("p99", 0.99), ("p99.9", 0.999), ("max", 1),
    ]

    func text(_ test: Test, _ result: Load.Result) -> String {
        let head =
            "\(test.rawValue): \(Int(result.perSecond).grouped)/s".padded(to: 24)
            + Self.quantiles.map { name, value in
                "\(name) \(Self.milliseconds(result.nanoseconds(at: value)))"
            }.joined(separator: "  ") + " ms\n"
        var rows: [(bound: UInt64, count: Int)] = []
        var faster: Int = 0
        for power in [10_000, 100_000, 1_000_000, 10_000_000, 100_000_000, 1_000_000_000]
            as [UInt64]
        {
            for factor in [1, 2, 5] as [UInt64] {
                let count = Int(result.latencies.count(through: power * factor))
                rows.append((power * factor, count - faster))
                faster = count
            }
        }
        let isSeen = { (row: (bound: UInt64, count: Int)) in row.count * 1000 >= result.count }
        guard let first = rows.firstIndex(where: isSeen), let last = rows.lastIndex(where: isSeen)
        else { return head }
        let most = rows.map(\.count).max() ?? 1
        let bars = rows[first...last].map { row in
            let share = Double(row.count) * 100 / Double(result.count)
            let bar = String(repeating: "#", count: row.count * 50 / max(most, 1))
            let bound = "\(Double(row.bound) / 1e6)".replacing(".0", with: "")
            return "  <= \(bound) ms".padded(to: 15)
                + "\(Self.rounded(share, 1)) %".leftPadded(to: 7) + "  \(bar)".trimmed + "\n"
        }
        var notes = ""
        if let error = result.firstError { notes += "  \(result.errors) errors, first: \(error)\n" }
        if let loss = result.firstLoss { notes += "  \(result.lost) connections lost: \(loss)\n" }
        return head + bars.joined() + notes
    }

    func json(_ test: Test, _ result: Load.Result) -> JSON {
        let latencies = Self.quantiles.map { name, value in
            (name, JSON.verbatim(Self.milliseconds(result.nanoseconds(at: value))))
        }
        return .object([
            ("test", .string(test.rawValue)),
            ("requests", .integer(result.count)),
            ("clients", .integer(clients)),
            ("bytes", .integer(bytes)),
            ("pipeline", .integer(pipeline)),
            ("keys", .integer(keys)),
            ("perSecond", .integer(Int64(result.perSecond))),
            ("errors", .integer(result.errors)),
            ("milliseconds", .object(latencies)),
        ])
    }

    /// With three digits that count, or two behind the point.
    static func milliseconds(_ nanoseconds: UInt64) -> String {
        let value = Double(nanoseconds) / 1e6
        return rounded(value, value < 10 ? 2 : value < 100 ? 1 : 0)
    }

    /// With so many digits behind the point, 0 to 2.
    static func rounded(_ value: Double, _ digits: Int) -> String {
        let factor = [1, 10, 100][digits]
        let whole = Int((value * Double(factor)).rounded())
        guard digits > 0 else { return "\(whole)" }
        return "\(whole / factor)." + "\(factor + whole % factor)".dropFirst()
    }
}
