// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import RaftSimulation
import Testing

@Suite struct FileSystemTests {
    @Test(.slow) func `a directory of this machine does what members ask of a file system`() throws
    {
        let directory = try TemporaryDirectory()
        let files = POSIXFileSystem(directory: "\(directory.path)/1")
        #expect(Conformance.failure(of: files) == nil)
    }
}
