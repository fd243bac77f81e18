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
            Usage(
                process: cpuTime(in: "/proc/self/stat"),
                callingThread: cpuTime(in: "/proc/thread-self/stat"),
                peakResidentBytes: peakResidentBytes)
        }
        return services
    }

    /// Reads `utime` and `stime`, the 12th and 13th fields after the name. Linux counts them in hundredths of a second.
    private static func cpuTime(in path: String) -> Usage.Time {
        let rest: Substring = text(of: path).split(separator: ")").last ?? ""
        let ticks: [UInt64] = rest.split(separator: " ").dropFirst(11).prefix(2).compactMap {
            UInt64($0)
        }
        return ticks.count == 2 ? (ticks[0] * 10_000, ticks[1] * 10_000) : (0, 0)
    }

    private static var peakResidentBytes: Int {
        let line: Substring? = text(of: "/proc/self/status").split(separator: "\n").first {
            $0.hasPrefix("VmHWM:")
        }
        return (line.flatMap { Int($0.filter(\.isNumber)) } ?? 0) * 1024
    }

    private static func text(of path: String) -> String {
        String(decoding: (try? Files.readAll(path, limit: 64 << 10)) ?? [], as: UTF8.self)
    }
}
