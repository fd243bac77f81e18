// SPDX-License-Identifier: Apache-2.0

import SwiftRaftPlatform

/// A new path for a test's data directory, which does not exist yet.
///
/// It is in memory if the system has `/dev/shm`, because a busy disk would make members time out.
package func temporaryPath(_ prefix: String) -> String {
    "\(temporaryRoot)/\(prefix)-\(Process.processID)-\(SystemRandom.uint64())"
}

private let temporaryRoot: String = {
    // Members of parallel tests need more than the 256 descriptors that macOS allows by default.
    Descriptors.raiseLimit()
    if Files.isDirectory("/dev/shm") { return "/dev/shm" }
    let root: String = Process.environment["TMPDIR"] ?? "/tmp"
    return root.hasSuffix("/") ? String(root.dropLast()) : root
}()
