// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform

/// A locked directory for temporary files. It replaces what an interrupted process has left there.
package final class ScratchDirectory {
    package let path: String
    private let lock: FileDescriptor

    package init(_ path: String) throws {
        try Files.makeDirectory(path)
        let lock: FileDescriptor = try Files.open(path)
        guard (try? Files.tryLock(lock)) != false else {
            lock.close()
            throw ArchiveError.refused("another restore is using \(path)")
        }
        (self.path, self.lock) = (path, lock)
        Self.empty(path)
    }

    deinit { lock.close() }

    package func remove() {
        Self.empty(path)
        try? Files.removeDirectory(path)
    }

    private static func empty(_ path: String) {
        guard (try? Files.readLink(path)) == nil else { return }
        for name in (try? Files.list(path)) ?? []
        where (try? Files.unlink("\(path)/\(name)")) == nil {
            empty("\(path)/\(name)")
            try? Files.removeDirectory("\(path)/\(name)")
        }
    }
}
