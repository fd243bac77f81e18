// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftPlatform

/// A setting that does not fit the cgroup limits of the process.
enum LimitWarning: Equatable {
    /// The limit leaves no memory for data.
    case memoryLimitTooLow(limit: Int, minimum: Int)
    /// The data may grow until the kernel kills the process. `maximum` is nil if it is not set.
    case dataMayExceedLimit(limit: Int, maximum: Int?, suggested: Int)
    /// The process may use more memory than the kernel allows.
    case residentMemoryExceedsLimit(limit: Int, resident: Int, suggested: Int)
    /// A single busy thread uses up the CPU quota.
    case lessThanOneCore(millicores: Int)
    /// A throttled leader may be paused for so long that the others start an election.
    case electionTimeoutTooShort(milliseconds: Int, period: Int, suggested: Int)

    /// Memory for the program, the log cache and buffers, whatever the size of the data.
    private static let baseBytes = 128 << 20
    /// Memory per byte of `--max-memory`: covers allocator overhead and snapshots.
    private static let dataFactor = 2
    /// The smallest `--max-memory` that is worth suggesting.
    private static let smallestDataBytes = 16 << 20

    /// Compares a member's settings with its limits.
    static func all(for options: ServerOptions, under limits: CgroupLimits) -> [LimitWarning] {
        (limits.memoryBytes.map { memory(options, limit: $0) } ?? [])
            + (limits.cpu.map { cpu(options, quota: $0) } ?? [])
    }

    private static func memory(_ options: ServerOptions, limit: Int) -> [LimitWarning] {
        // The size of the data then says nothing about memory.
        if let resident = options.residentMemory?.limit {
            // A burst can take the process a tenth beyond its setting.
            let fitting = limit / 11 * 10
            guard resident > fitting else { return [] }
            return [
                .residentMemoryExceedsLimit(limit: limit, resident: resident, suggested: fitting)
            ]
        }
        let fixed = baseBytes + options.clientMemory
        let fitting = (limit - fixed) / dataFactor
        if let maximum = options.maximumMemory, maximum <= fitting { return [] }
        guard fitting >= smallestDataBytes else {
            let data = options.maximumMemory ?? smallestDataBytes
            return [.memoryLimitTooLow(limit: limit, minimum: fixed + dataFactor * data)]
        }
        return [
            .dataMayExceedLimit(limit: limit, maximum: options.maximumMemory, suggested: fitting)
        ]
    }

    private static func cpu(_ options: ServerOptions, quota: CgroupLimits.CPUQuota)
        -> [LimitWarning]
    {
        var warnings: [LimitWarning] = []
        if quota.cores < 1 {
            warnings.append(.lessThanOneCore(millicores: Int((quota.cores * 1000).rounded())))
        }
        // Throttling pauses the process for up to one period.
        let period = quota.periodMicroseconds / 1000
        let timeout = Int(options.electionTimeout.nanoseconds / 1_000_000)
        if timeout < 2 * period {
            warnings.append(
                .electionTimeoutTooShort(
                    milliseconds: timeout, period: period, suggested: 3 * period))
        }
        return warnings
    }

    /// The fixed text of the log line.
    var message: String {
        switch self {
        case .memoryLimitTooLow:
            "cgroup memory limit is too low; raise it, or lower --client-memory"
        case .dataMayExceedLimit:
            "data may outgrow the cgroup memory limit; set --max-memory as suggested, or raise the limit"
        case .residentMemoryExceedsLimit:
            "the process may outgrow the cgroup memory limit; set --resident-memory as suggested, or raise the limit"
        case .lessThanOneCore:
            "cgroup CPU limit is below one core; raise it, or requests will stall under load"
        case .electionTimeoutTooShort:
            "cgroup CPU throttling may cause elections; raise --election-timeout, or remove the limit"
        }
    }

    /// The named fields of the log line. Sizes are written as the options take them.
    var fields: [(name: String, value: String)] {
        switch self {
        case .memoryLimitTooLow(let limit, let minimum):
            [("limit", Self.size(limit)), ("needed", Self.size(minimum + (1 << 20) - 1))]
        case .dataMayExceedLimit(let limit, let maximum, let suggested):
            [
                ("limit", Self.size(limit)), ("max_memory", maximum.map(Self.size) ?? "unset"),
                ("suggested", Self.size(suggested)),
            ]
        case .residentMemoryExceedsLimit(let limit, let resident, let suggested):
            [
                ("limit", Self.size(limit)), ("resident_memory", Self.size(resident)),
                ("suggested", Self.size(suggested)),
            ]
        case .lessThanOneCore(let millicores):
            [("millicores", "\(millicores)")]
        case .electionTimeoutTooShort(let milliseconds, let period, let suggested):
            [
                ("election_timeout_ms", "\(milliseconds)"), ("cpu_period_ms", "\(period)"),
                ("suggested_ms", "\(suggested)"),
            ]
        }
    }

    private static func size(_ bytes: Int) -> String { "\(bytes >> 20)mi" }
}
