// SPDX-License-Identifier: Apache-2.0

/// Counts the cores that this process can keep busy.
package enum UsableCores {
    /// On the portable back end, this is the number of all cores.
    package static func ofProcess() -> Int {
        count(status: BackEnd.kernelText(of: "/proc/self/status") ?? "", limits: .ofProcess())
    }

    /// The cores in the affinity mask, but no more than the cgroup's CPU quota pays for.
    /// - Parameter status: The text of `/proc/self/status`.
    package static func count(status: String, limits: CgroupLimits) -> Int {
        let key = "Cpus_allowed:"
        let mask = status.split(separator: "\n").first { $0.hasPrefix(key) }?.dropFirst(key.count)
        let allowed = mask?.reduce(0) { $0 + ($1.hexDigitValue?.nonzeroBitCount ?? 0) }
        return max(
            1, min(allowed ?? Process.processorCount, limits.cpu.map { Int($0.cores) } ?? .max))
    }
}
