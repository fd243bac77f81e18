// SPDX-License-Identifier: Apache-2.0

package import Raft

/// Follows the changes of users that a halted member cannot apply, so that it does not enforce outdated permissions.
package struct HeldUserChanges {
    /// True once such a change has turned out to crash the member.
    private var isUnsafe: Bool = false

    package init() {}

    /// Returns the users after a command; nil if it does not change them.
    package mutating func apply(_ held: HeldCommand, to users: UserTable) -> UserTable? {
        var reader: ByteReader = held.bytes
        guard let number = try? reader.read(UInt16.self),
            let name = CommandID(logged: number)?.name,
            name == "kv.setuser" || name == "kv.deluser"
        else { return nil }
        isUnsafe = isUnsafe || held.isCulprit
        var words: [[UInt8]] = []
        while let word = try? reader.readCounted() { words.append(word) }
        guard !isUnsafe, let user = words.first else { return nil }
        if name == "kv.deluser" { return try? users.removing(words).0 }
        return try? users.setting(user, Array(words.dropFirst()), at: held.position.index)
    }
}
