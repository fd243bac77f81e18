// SPDX-License-Identifier: Apache-2.0

/// A consumer group that a command has used, for the clients that wait for it. A ``Change`` names only the stream.
package struct ChangedGroup {
    package let stream: DatabaseKey
    /// nil if it may be any group of the stream.
    package let name: [UInt8]?
}

/// The consumer groups that the commands of one log entry have used.
package struct ChangedGroups {
    /// nil if they are too many, so that any group may have changed.
    package private(set) var all: [ChangedGroup]? = []
    private var byteCount: Int = 0

    /// The limit on the size of the keys and names, with `overhead` for each group.
    private static var maximumBytes: Int { 1 << 20 }
    private static var overhead: Int { 64 }

    package init() {}

    mutating func add(_ name: ByteView?, of key: ByteView, in database: UInt8) {
        byteCount += key.count + (name?.count ?? 0) + Self.overhead
        guard byteCount <= Self.maximumBytes else { return all = nil }
        all?.append(ChangedGroup(stream: DatabaseKey(key.bytes, in: database), name: name?.bytes))
    }
}

extension Change.Cause {
    /// True if the command changes one consumer group, and no entries. It reports a ``ChangedGroup``.
    var concernsOneGroup: Bool { command.map { Self.groupCommands.contains($0.place) } ?? false }

    private static let groupCommands: [UInt16] = [
        "xreadgroup", "xgroup", "xack", "xnack", "xclaim", "xautoclaim",
    ].compactMap { (name: String) in CommandID(named: Array(name.utf8))?.place }
}

extension Keyspace {
    /// Every command that ``Change/Cause/concernsOneGroup`` has to call this.
    @inline(__always)
    func willChange(group name: ByteView, of key: ByteView) {
        if news.recordsGroups { news.changedGroups.add(name, of: key, in: number) }
    }
}
