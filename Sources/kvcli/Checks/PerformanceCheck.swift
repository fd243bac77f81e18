// SPDX-License-Identifier: Apache-2.0

import RESP
import SwiftRaftJSON
import SwiftRaftNumerics
import SwiftRaftPlatform

/// `kvcli check perf`: writes as fast as the cluster takes it, and finds out what it waits for.
struct PerformanceCheck: Equatable {
    static let options = ["--seconds", "-c", "--http"]
    static let usage = "usage: check perf [--seconds SECONDS] [-c CLIENTS] [--http HOST:PORT]"

    var seconds = 5.0
    var clients = 64
    /// Where one member tells its metrics.
    var web = MemberWeb.defaultAddress

    init(_ values: [String: String] = [:]) throws(Complaint) {
        seconds = try Arguments.number("--seconds", in: values, 0.1...3600, seconds, .seconds)
        clients = Int(try Arguments.number("-c", in: values, 1...10_000, Double(clients)))
        web = MemberWeb.address(in: values)
    }

    /// What a member was doing meanwhile.
    struct Member: Equatable {
        var id = ""
        /// Where it tells its metrics.
        var endpoint: String
        var isLeader = false
        /// The parts of the time, 0 to 1, in which it waited for its disk, and in which it worked for clients.
        var disk = 0.0
        var work = 0.0
        /// How many processors it kept busy.
        var processors = 0.0
        /// How long its disk took to write to the log, for 99 % of the writes, in seconds.
        var slowestWrite: Double?
    }

    /// What most of the time went to.
    enum Bottleneck: String {
        case disk, processor, network
    }

    func run(_ target: Load.Target, _ arguments: Arguments) async throws(Complaint)
        -> ExitCode
    {
        let cluster: String
        do throws(Complaint) {
            cluster = try await MemberWeb.get("/v1/cluster", at: web, arguments)
        } catch {
            throw Complaint(
                "cannot read the metrics: \(error.message). Name a member's HTTP address with --http HOST:PORT",
                error.code)
        }
        let reports = await EndpointReport.askAll(arguments.endpoints, for: .health, arguments)
        for report in reports {
            guard let id = report.raft["raft_cluster_id"], !cluster.contains(id) else { continue }
            throw Complaint(
                "\(web) and \(report.endpoint) belong to different clusters. Name a member's HTTP"
                    + " address with --http HOST:PORT", .invalidInput)
        }
        let known = MemberWeb.members(in: cluster)
        let addresses = known.map(\.address)
        Console.note("Running writes for \(seconds) s...")
        let before = await metrics(addresses, arguments)
        let start = SystemClock.monotonicNanoseconds()
        let key = "kvcli:check:\(SystemRandom.hexadecimal(byteCount: 4))"
        // Enough keys to reach all groups.
        let keys = target.isSharded ? (0..<2048).map { "\(key):\($0)" } : [key]
        let value = String(repeating: "x", count: 100)
        let requests: [[UInt8]] = keys.map {
            ["SET", $0, value, "PX", "60000"].map(\.word).request
        }
        let slots = keys.map { KeySlot.of($0.word) }
        let plan = Load.Plan(
            target: target, clients: clients, slot: { slots[$0 % slots.count] },
            command: { $1 += requests[$0 % requests.count] })
        let result = try await Load.run(plan, for: .seconds(seconds))
        let elapsed = Double(SystemClock.monotonicNanoseconds() - start) / 1e9
        let after = await metrics(addresses, arguments)
        await arguments.remove(keys)
        if Task.isCancelled { return .interrupted }
        guard result.count > result.errors else {
            throw Complaint(
                "no write succeeded: \(result.firstError ?? result.firstLoss ?? "no reply arrived")",
                .failure)
        }
        let members = known.compactMap { id, address -> Member? in
            guard let old = before[address], let new = after[address] else { return nil }
            let change: MemberMetrics = new.since(old)
            return Member(
                id: id, endpoint: address, isLeader: new["raft_is_leader"] == 1,
                disk: change["raft_log_write_duration_seconds_sum"] / elapsed,
                work: change["raft_turn_duration_seconds_sum"] / elapsed,
                processors: change["process_cpu_seconds_total"] / elapsed,
                slowestWrite: change.quantile(0.99, of: "raft_log_write_duration_seconds"))
        }
        let silent = known.filter { before[$0.address] == nil || after[$0.address] == nil }
        if !silent.isEmpty {
            Console.complain(
                "no metrics from member \(silent.map(\.id).joined(separator: ", ")); it may be down"
            )
        }
        if target.isSharded {
            Console.show(shardedReport(members, result, arguments.format))
            return .success
        }
        Console.show(
            arguments.format == .json
                ? json(members, result).outputLine : text(members, result, arguments.format))
        return .success
    }

    private func metrics(
        _ addresses: [String], _ arguments: Arguments
    ) async -> [String: MemberMetrics] {
        var all: [String: MemberMetrics] = [:]
        for address in addresses {
            let text = try? await MemberWeb.get(
                "/metrics", at: address, arguments)
            all[address] = text.map { MemberMetrics($0) }
        }
        return all
    }

    /// What a write waits for: the leader, and the quickest majority of disks, its own among them or not.
    static func bottleneck(_ members: [Member]) -> (what: Bottleneck, share: Double) {
        let leader = members.first(where: \.isLeader)
        let disk = members.map(\.disk).sorted().dropFirst(members.count / 2).first ?? 0
        let work = leader?.work ?? 0
        let rest = max(0, 1 - max(disk, work))
        let shares: [(Bottleneck, Double)] = [(.disk, disk), (.processor, work), (.network, rest)]
        return shares.max { $0.1 < $1.1 } ?? (.network, rest)
    }

    /// A member that writes to its log far more slowly than all others.
    static func laggard(_ members: [Member]) -> Member? {
        let sorted = members.sorted { $0.slowestWrite ?? 0 > $1.slowestWrite ?? 0 }
        guard sorted.count > 1, let slowest = sorted[0].slowestWrite,
            slowest >= max(0.02, 3 * (sorted[1].slowestWrite ?? 0))
        else { return nil }
        return sorted[0]
    }

    func text(_ members: [Member], _ result: Load.Result, _ format: Arguments.Format) -> String {
        let rows = members.map { member in
            [
                member.id, member.endpoint, member.isLeader ? "leader" : "follower",
                Self.percent(member.disk),
                member.slowestWriteText,
                Self.percent(member.work), BenchCommand.rounded(member.processors, 2),
            ]
        }
        let table = Table(
            header: ["ID", "MEMBER", "ROLE", "DISK", "LOG WRITE P99", "BUSY", "CPUS"],
            rows: rows)
        let (what, share) = Self.bottleneck(members)
        let slow = members.filter { $0.disk >= share * 0.9 }.map(\.id).joined(separator: ", ")
        let explanation =
            switch what {
            case .disk:
                """
                The bottleneck is the disk: a majority waited for it \(Self.percent(share)) of the time.
                Members with the busiest disks: \(slow).
                For faster fsync, use a dedicated SSD with power-loss protection.
                """
            case .processor:
                """
                The bottleneck is the processor: the leader was busy \(Self.percent(share)) of the time.
                Give the leader a faster core, or one that it does not share.
                """
            case .network where members.count == 1:
                """
                The member was mostly idle: disk and processor were unused \(Self.percent(share)) of the time.
                Try more clients (-c), and check whether other processes load its machine.
                """
            case .network:
                """
                The bottleneck is the network between the members, or other load on their
                machines: disk and processor were unused \(Self.percent(share)) of the time.
                """
            }
        let warning = Self.laggard(members).map { member in
            """
            Member \(member.id) is slow: its log writes take far longer than those of the others.
            Check its disk, and the other load on its machine.
            Writes wait for this member only when it is needed for a majority.

            """
        }
        return """
            \(headline(result))

            \(table.text(isBoxed: format == .table))
            \(warning ?? "")\(explanation)

            """
    }

    /// A node's times are sums over its replicas, so they do not show what one group waits for.
    private func shardedReport(_ nodes: [Member], _ result: Load.Result, _ format: Arguments.Format)
        -> String
    {
        guard format != .json else {
            let rows: [JSON] = nodes.map {
                [
                    "id": .string($0.id), "member": .string($0.endpoint),
                    "processors": .verbatim(BenchCommand.rounded($0.processors, 2)),
                ]
            }
            let report: JSON = [
                "perSecond": .integer(Int64(result.perSecond)), "bottleneck": .null,
                "members": .array(rows),
            ]
            return report.outputLine
        }
        let rows = nodes.map {
            [$0.id, $0.endpoint, $0.slowestWriteText, BenchCommand.rounded($0.processors, 2)]
        }
        let table = Table(header: ["ID", "NODE", "LOG WRITE P99", "CPUS"], rows: rows)
        return """
            \(headline(result))

            \(table.text(isBoxed: format == .table))
            The cluster is sharded. If a node uses all its cores, or its log writes are
            slow, add nodes and run: kvcli rebalance

            """
    }

    private func headline(_ result: Load.Result) -> String {
        let latency = { BenchCommand.milliseconds(result.nanoseconds(at: $0)) }
        return "\(Int(result.perSecond).grouped) writes/s by \(clients) clients: "
            + "p50 \(latency(0.5)), p99 \(latency(0.99)), max \(latency(1)) ms"
    }

    private func json(_ members: [Member], _ result: Load.Result) -> JSON {
        let rows = members.map { member in
            JSON.object([
                ("id", .string(member.id)),
                ("member", .string(member.endpoint)),
                ("leader", .bool(member.isLeader)),
                ("disk", .verbatim(BenchCommand.rounded(member.disk, 2))),
                ("work", .verbatim(BenchCommand.rounded(member.work, 2))),
                ("processors", .verbatim(BenchCommand.rounded(member.processors, 2))),
            ])
        }
        return .object([
            ("perSecond", .integer(Int64(result.perSecond))),
            ("bottleneck", .string(Self.bottleneck(members).what.rawValue)),
            ("members", .array(rows)),
        ])
    }

    private static func percent(_ part: Double) -> String {
        "\(Int((min(part, 1) * 100).rounded())) %"
    }
}

extension PerformanceCheck.Member {
    fileprivate var slowestWriteText: String {
        slowestWrite.map { "\(BenchCommand.rounded($0 * 1000, 2)) ms" } ?? "-"
    }

}
