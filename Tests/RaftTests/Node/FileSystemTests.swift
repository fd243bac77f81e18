// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Glibc
import Raft
import RaftSimulation
import SwiftRaftPlatform
import Testing

@Suite struct FileSystemTests {
    @Test func `a directory is free once it is unlocked, even while a child process starts`() throws
    {
        let directory = try TemporaryDirectory()
        let files = POSIXFileSystem(directory: directory.path)
        try files.lock("LOCK")
        // A child process has such copies between its creation and its `exec`.
        let inherited = try Files.list("/proc/self/fd").compactMap { Int32($0) }.filter {
            var target = [UInt8](repeating: 0, count: 256)
            return readlink("/proc/self/fd/\($0)", &target, target.count) > 0
                && target.starts(with: directory.path.utf8)
        }.map { fcntl($0, F_DUPFD_CLOEXEC, 0) }
        defer { for copy in inherited { close(copy) } }
        #expect(inherited.count == 2)
        files.unlock("LOCK")
        try POSIXFileSystem(directory: directory.path).lock("LOCK")
    }

    @Test(.slow) func `a directory of this machine does what members ask of a file system`() throws
    {
        let directory = try TemporaryDirectory()
        let files = POSIXFileSystem(directory: "\(directory.path)/1")
        #expect(Conformance.failure(of: files) == nil)
    }
}
