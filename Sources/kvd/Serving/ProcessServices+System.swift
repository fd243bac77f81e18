// SPDX-License-Identifier: Apache-2.0

import KVGateway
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
                process: time(of: .process), children: time(of: .children),
                callingThread: HostSystem.dividesThreadTime ? time(of: .callingThread) : nil)
        }
        services.peakResidentBytes = { ProcessMemory.peakResidentBytes }
        return services
    }

    private static func time(of scope: ProcessorTime.Scope) -> Usage.Time {
        let time: ProcessorTime = ProcessorTime(of: scope)
        return (time.user, time.system)
    }
}
