// SPDX-License-Identifier: Apache-2.0

import Raft

/// Tells the operator that a start will migrate the data directory, which can take long.
enum MigrationNotice {
    /// Logs a line if the directory is the member's, is not in use, and has a legacy format. The node reports any errors.
    static func log(for member: MemberID, in directory: String) {
        let files = POSIXFileSystem(directory: directory)
        guard let stored = try? StoredMember.read(from: files), stored.needsMigration,
            stored.member == member, (try? StoredMember.checkAccess(to: files)) != nil
        else { return }
        Log.shared.write(.info, "migrating the data directory to the current format")
    }
}
