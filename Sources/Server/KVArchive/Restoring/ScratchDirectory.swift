// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform

/// A locked directory for temporary files. Of what an interrupted restore has left there, it keeps the ``SavedProgress``.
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
        Self.empty(path, keepingProgress: true)
    }

    deinit { Files.unlockAndClose(lock) }

    /// The files from which a restore can resume.
    var savedFiles: [String] {
        ((try? Files.list(path)) ?? []).filter { $0.hasPrefix(SavedProgress.prefix) }
    }

    package var hasProgress: Bool { !savedFiles.isEmpty }

    /// Removes the other files, and the directory if that leaves it empty.
    package func keepProgress() {
        Self.empty(path, keepingProgress: true)
        try? Files.removeDirectory(path)
    }

    func discardProgress() { for name in savedFiles { try? Files.unlink("\(path)/\(name)") } }

    package func remove() {
        Self.empty(path)
        try? Files.removeDirectory(path)
    }

    private static func empty(_ path: String, keepingProgress: Bool = false) {
        guard (try? Files.readLink(path)) == nil else { return }
        for name in (try? Files.list(path)) ?? []
        where !(keepingProgress && name.hasPrefix(SavedProgress.prefix))
            && (try? Files.unlink("\(path)/\(name)")) == nil
        {
            empty("\(path)/\(name)")
            try? Files.removeDirectory("\(path)/\(name)")
        }
    }
}
