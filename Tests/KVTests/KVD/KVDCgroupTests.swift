// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform
import Testing

@testable import kvd

@Suite struct KVDCgroupTests {
    private static let unifiedMount =
        "30 23 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate\n"

    private func limits(
        in cgroup: String, mounts: String = unifiedMount, _ files: [String: String]
    ) -> CgroupLimits {
        CgroupLimits { path in
            switch path {
            case "/proc/self/cgroup": cgroup
            case "/proc/self/mountinfo": "22 1 8:1 / / rw - ext4 /dev/sda1 rw\n" + mounts
            default:
                path.hasPrefix("/sys/fs/cgroup/") ? files[String(path.dropFirst(15))] : nil
            }
        }
    }

    private func warnings(_ flags: [String], _ limits: CgroupLimits) throws -> [LimitWarning] {
        let member = ["--id", "1", "--data-dir", "d", "--initial-cluster", "1=127.0.0.1:1"]
        let options = try ServerOptions(Settings(flags: member + flags, names: ServerOptions.names))
        return LimitWarning.all(for: options, under: limits)
    }

    @Test func `a container with cgroup v2 has its limits at the mount point`() {
        let found = limits(
            in: "0::/\n", ["memory.max": "1073741824\n", "cpu.max": "50000 100000\n"])
        #expect(found.memoryBytes == 1 << 30)
        #expect(found.cpu == .init(microseconds: 50_000, periodMicroseconds: 100_000))
    }

    @Test func `the lowest limit of a cgroup and its ancestors counts`() {
        let found = limits(
            in: "0::/system.slice/kvd.service\n",
            [
                "system.slice/kvd.service/memory.max": "4000\n",
                "system.slice/kvd.service/cpu.max": "20000 10000\n",
                "system.slice/memory.max": "max\n", "system.slice/memory.high": "3000\n",
                "system.slice/cpu.max": "150000 100000\n", "other.slice/memory.max": "1000\n",
            ])
        #expect(found.memoryBytes == 3000)
        #expect(found.cpu?.cores == 1.5)
    }

    @Test func `a container with cgroup v1 has only its own part of each hierarchy mounted`() {
        let found = limits(
            in: "5:cpuset:/\n4:memory:/docker/a:b\n2:cpu,cpuacct:/docker/a:b\n0::/\n",
            mounts: """
                39 36 0:35 / /sys/fs/cgroup/cpuset ro - cgroup cgroup rw,cpuset
                40 36 0:36 /docker/a:b /sys/fs/cgroup/memory ro master:9 - cgroup cgroup rw,memory
                41 36 0:37 /docker/a:b /sys/fs/cgroup/cpu,cpuacct ro - cgroup cgroup rw,cpu,cpuacct
                """,
            [
                "memory/memory.limit_in_bytes": "536870912\n",
                "cpu,cpuacct/cpu.cfs_quota_us": "200000\n",
                "cpu,cpuacct/cpu.cfs_period_us": "100000\n",
            ])
        #expect(found.memoryBytes == 512 << 20)
        #expect(found.cpu?.cores == 2)
    }

    @Test func `the values that mean unlimited give no limit`() {
        #expect(
            limits(in: "0::/\n", ["memory.max": "max\n", "cpu.max": "max 100000\n"])
                == CgroupLimits())
        let legacy = limits(
            in: "1:cpu,memory:/\n",
            mounts: "40 36 0:36 / /sys/fs/cgroup/all rw - cgroup cgroup rw,cpu,memory\n",
            [
                "all/memory.limit_in_bytes": "9223372036854771712\n",
                "all/cpu.cfs_quota_us": "-1\n", "all/cpu.cfs_period_us": "100000\n",
            ])
        #expect(legacy == CgroupLimits())
    }

    @Test func `missing, malformed or unrelated files give no limit`() {
        #expect(CgroupLimits { _ in nil } == CgroupLimits())
        #expect(CgroupLimits { _ in "x - y\n::\n" } == CgroupLimits())
        #expect(limits(in: "0::/\n", ["memory.max": "", "cpu.max": "5 0"]) == CgroupLimits())
        #expect(limits(in: "0::/../outside\n", ["memory.max": "1000"]) == CgroupLimits())
    }

    @Test func `without limits no setting causes a warning`() throws {
        #expect(try warnings(["--election-timeout", "100"], CgroupLimits()) == [])
    }

    @Test func `a memory limit needs a max-memory that fits, and the suggested one does`() throws {
        let limits = CgroupLimits(memoryBytes: 2 << 30)
        #expect(
            try warnings([], limits) == [
                .dataMayExceedLimit(limit: 2 << 30, maximum: nil, suggested: 832 << 20)
            ])
        let tooHigh = try #require(try warnings(["--max-memory", "833mi"], limits).first)
        #expect(tooHigh.fields.map(\.value) == ["2048mi", "833mi", "832mi"])
        #expect(try warnings(["--max-memory", "832mi"], limits) == [])
    }

    @Test func `client memory counts against the memory limit`() throws {
        let limits = CgroupLimits(memoryBytes: 256 << 20)
        #expect(
            try warnings(["--max-memory", "32mi"], limits) == [
                .memoryLimitTooLow(limit: 256 << 20, minimum: 448 << 20)
            ])
        #expect(try warnings(["--max-memory", "32mi", "--client-memory", "64mi"], limits) == [])
    }

    @Test func `a CPU limit below one core causes a warning`() throws {
        let half = CgroupLimits(cpu: .init(microseconds: 50_000, periodMicroseconds: 100_000))
        let one = CgroupLimits(cpu: .init(microseconds: 100_000, periodMicroseconds: 100_000))
        #expect(try warnings([], half) == [.lessThanOneCore(millicores: 500)])
        #expect(try warnings([], one) == [])
    }

    @Test func `the election timeout must outlast a throttling pause`() throws {
        let limits = CgroupLimits(cpu: .init(microseconds: 500_000, periodMicroseconds: 250_000))
        #expect(
            try warnings([], limits) == [
                .electionTimeoutTooShort(milliseconds: 300, period: 250, suggested: 750)
            ])
        #expect(try warnings(["--election-timeout", "750"], limits) == [])
    }
}

@Suite struct `The automatic number of I/O threads` {
    @Test(
        arguments: [
            ("3", nil, 0), ("f", nil, 2), ("ffff,ffffffff", nil, 6), ("ff", 350_000, 1),
            ("ff", 50_000, 0),
        ] as [(String, Int?, Int)])
    func `follows the affinity mask and the CPU quota`(mask: String, quota: Int?, threads: Int) {
        let limits = CgroupLimits(
            memoryBytes: nil,
            cpu: quota.map { .init(microseconds: $0, periodMicroseconds: 100_000) })
        let status = "Name:\tkvd\nCpus_allowed:\t\(mask)\nCpus_allowed_list:\t0-1\n"
        #expect(
            ClientThreads.automaticCount(cores: UsableCores.count(status: status, limits: limits))
                == threads)
    }
}
