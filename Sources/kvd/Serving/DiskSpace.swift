// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftPlatform

/// Knows how much room the data directory has. Asks on a thread of its own: a file system that hangs must hold up nobody.
final class DiskSpace: Sendable {
    private let latest: Locked<FileSystemSpace?>
    private let worker: Worker<Void>

    /// Begins to ask.
    init(of directory: String) {
        let latest = Locked<FileSystemSpace?>(nil)
        self.latest = latest
        worker = Worker(name: "kvd-space", capacity: 1) { _ in
            let space = POSIXFileSystem(directory: directory).space()
            latest.withLock { $0 = space }
        }
        _ = worker.submit(())
    }

    /// As it was when somebody asked before; nil as long as there is no answer.
    var space: FileSystemSpace? {
        _ = worker.submit(())
        return latest.withLock { $0 }
    }
}
