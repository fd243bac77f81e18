// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform

/// Counts the cores that this process can keep busy.
enum UsableCores {
    static func ofProcess() -> Int {
        let status = (try? Files.readAll("/proc/self/status", limit: 1 << 20)) ?? []
        return count(status: String(decoding: status, as: UTF8.self), limits: .ofProcess())
    }

    /// The cores in the affinity mask, but no more than the cgroup's CPU quota pays for.
    /// - Parameter status: The text of `/proc/self/status`.
    static func count(status: String, limits: CgroupLimits) -> Int {
        let key = "Cpus_allowed:"
        let mask = status.split(separator: "\n").first { $0.hasPrefix(key) }?.dropFirst(key.count)
        let allowed = mask?.reduce(0) { $0 + ($1.hexDigitValue?.nonzeroBitCount ?? 0) }
        return max(
            1, min(allowed ?? Process.processorCount, limits.cpu.map { Int($0.cores) } ?? .max))
    }
}
