// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// Writes `INFO server` and `INFO cpu`. It owns nothing.
struct ServerInfo {
    let member: MemberState

    func fields(for view: ClientView) -> InfoLines {
        let uptime: UInt64 = (member.now - member.startedAt) / 1000
        let process: ProcessDescription = member.options.process
        let frequency: UInt64 = 1000 / BackEnd.statusMilliseconds
        var lines: InfoLines = InfoLines()
        lines.add("redis_version", member.view.redisVersion)
        // Redis shows these values too if it was built without Git, and by another compiler than GCC.
        lines.add([
            ("redis_git_sha1", "00000000"), ("redis_git_dirty", "0"), ("gcc_version", "0.0.0"),
        ])
        lines.add("redis_build_id", "kvd-" + process.version)
        lines.add("redis_mode", view.mode)
        lines.add("kvd_version", process.version)
        lines.add("os", process.host.system)
        lines.add([
            ("arch_bits", "64"), ("monotonic_clock", "POSIX clock_gettime"),
            ("multiplexing_api", process.host.multiplexingAPI),
            ("atomicvar_api", "swift-synchronization"),
        ])
        lines.add("process_id", process.id)
        lines.add("process_supervised", "no")
        lines.add("run_id", process.runID)
        lines.add("tcp_port", process.port)
        lines.add("kvd_sentinel_port", process.sentinelPort)
        lines.add("server_time_usec", member.clientTime * 1000)
        lines.add("uptime_in_seconds", uptime)
        lines.add("uptime_in_days", uptime / 86_400)
        lines.add("hz", frequency)
        lines.add("configured_hz", frequency)
        lines.add("lru_clock", member.clientTime / 1000 & 0xFF_FFFF)
        lines.add("executable", Self.oneLine(process.host.executable))
        lines.add("config_file", Self.oneLine(process.host.configFile))
        lines.add("io_threads_active", flag: process.ioThreads > 0)
        lines.add("kvd_io_threads", process.ioThreads)
        for (number, listener) in process.host.listeners.enumerated() {
            lines.add("listener\(number)", Self.oneLine(listener))
        }
        return lines
    }

    /// The main thread is the one that applies commands.
    var cpuFields: InfoLines.Fields {
        guard let usage = member.options.process.services.usage?() else { return [] }
        var times: [(String, UInt64)] = [
            ("used_cpu_sys", usage.process.system), ("used_cpu_user", usage.process.user),
            ("used_cpu_sys_children", usage.children.system),
            ("used_cpu_user_children", usage.children.user),
        ]
        if let thread = usage.callingThread {
            times.append(("used_cpu_sys_main_thread", thread.system))
            times.append(("used_cpu_user_main_thread", thread.user))
        }
        return times.map { ($0, decimal($1, over: 1_000_000, places: 6)) }
    }

    /// A path can contain line breaks.
    private static func oneLine(_ text: String) -> String {
        String(decoding: text.utf8.map { $0 < 0x20 ? 0x20 : $0 }, as: UTF8.self)
    }
}
