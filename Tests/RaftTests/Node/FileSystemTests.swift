// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import RaftSimulation
import SwiftRaftPlatform
import Testing

#if canImport(Glibc)
    import Glibc
#else
    import Darwin
#endif

@Suite struct FileSystemTests {
    @Test func `a directory is free once it is unlocked, even while a child process starts`() throws
    {
        let directory = try TemporaryDirectory()
        let files = POSIXFileSystem(directory: directory.path)
        try files.lock("LOCK")
        // A child process has such copies between its creation and its `exec`.
        let locked = [directory.path, directory.path + "/LOCK"]
        let inherited = try Files.list("/dev/fd").compactMap { Int32($0) }.filter { number in
            locked.contains { Files.isNamed(FileDescriptor(rawValue: number), $0) }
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
