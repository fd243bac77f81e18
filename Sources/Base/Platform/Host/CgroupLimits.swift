// SPDX-License-Identifier: Apache-2.0

/// The memory and CPU limits that cgroups (v1 or v2) put on this process.
///
/// A cgroup is also bound by the limits of its ancestors, so the lowest visible limit counts.
package struct CgroupLimits: Equatable, Sendable {
    /// The CPU time that a cgroup may use in each period before the kernel pauses it.
    package struct CPUQuota: Equatable, Sendable {
        package var microseconds: Int
        package var periodMicroseconds: Int

        package var cores: Double { Double(microseconds) / Double(periodMicroseconds) }

        package init(microseconds: Int, periodMicroseconds: Int) {
            self.microseconds = microseconds
            self.periodMicroseconds = periodMicroseconds
        }
    }

    /// Nil if memory is not limited.
    package var memoryBytes: Int?
    /// Nil if CPU time is not limited.
    package var cpu: CPUQuota?

    /// Version 1 reports "no limit" as a number close to `Int.max`.
    private static let unlimitedBytes = 1 << 60

    package init(memoryBytes: Int? = nil, cpu: CPUQuota? = nil) {
        self.memoryBytes = memoryBytes
        self.cpu = cpu
    }

    /// The limits of this process. A file that cannot be read means no limit, so the portable back end finds none.
    package static func ofProcess() -> CgroupLimits { CgroupLimits(reading: BackEnd.kernelText) }
}

extension CgroupLimits {
    /// Finds the limits through `/proc/self` and the cgroup file systems.
    /// - Parameter read: Returns the text of a file, or nil if it cannot be read.
    package init(reading read: (String) -> String?) {
        let layout = CgroupLayout(
            memberships: read("/proc/self/cgroup") ?? "", mounts: read("/proc/self/mountinfo") ?? ""
        )
        // "max" and "-1" mean no limit, and yield no number.
        func numbers(_ path: String) -> [Int] {
            (read(path) ?? "").split(whereSeparator: \.isWhitespace)
                .compactMap { Int($0) }.filter { $0 > 0 }
        }
        let unified = layout.directories(of: .unified)
        let memory =
            unified.flatMap { numbers("\($0)/memory.max") + numbers("\($0)/memory.high") }
            + layout.directories(of: .legacy(controller: "memory")).flatMap {
                numbers("\($0)/memory.limit_in_bytes")
            }
        let quotas =
            unified.map { numbers("\($0)/cpu.max") }
            + layout.directories(of: .legacy(controller: "cpu")).map {
                numbers("\($0)/cpu.cfs_quota_us") + numbers("\($0)/cpu.cfs_period_us")
            }
        self.init(
            memoryBytes: memory.filter { $0 < Self.unlimitedBytes }.min(),
            cpu: quotas.filter { $0.count == 2 }
                .map { CPUQuota(microseconds: $0[0], periodMicroseconds: $0[1]) }
                .min { $0.cores < $1.cores })
    }
}
