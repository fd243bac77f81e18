// SPDX-License-Identifier: Apache-2.0

import KVServer
import Raft
import SwiftRaftPlatform

extension ProcessServices {
    /// The services of the real process.
    static var system: ProcessServices {
        var services = ProcessServices()
        services.currentTime = { MonotonicTime(nanoseconds: SystemClock.monotonicNanoseconds()) }
        services.releaseMemory = { Thread.spawn(name: "kvd-trim") { ProcessMemory.giveBack() } }
        services.warn = { Log.shared.write(.warning, $0) }
        services.usage = {
            let process: [UInt64] = cpuTimes(in: "/proc/self/stat")
            let thread: [UInt64] = cpuTimes(in: "/proc/thread-self/stat")
            return Usage(
                process: (process[0], process[1]), children: (process[2], process[3]),
                callingThread: (thread[0], thread[1]),
                peakResidentBytes: ProcFile.bytes(of: "VmHWM:", in: "/proc/self/status"))
        }
        return services
    }

    /// Reads `utime`, `stime`, `cutime` and `cstime` in microseconds. They are the 12th to 15th fields after the name,
    /// in hundredths of a second.
    private static func cpuTimes(in path: String) -> [UInt64] {
        let rest: Substring = ProcFile.text(of: path).split(separator: ")").last ?? ""
        let ticks: [UInt64] = rest.split(separator: " ").dropFirst(11).prefix(4).compactMap {
            UInt64($0)
        }
        return ticks.count == 4 ? ticks.map { $0 * 10_000 } : [0, 0, 0, 0]
    }
}
