// SPDX-License-Identifier: Apache-2.0

/// The keys that a connection wanted to watch, but that kvd could not watch. `EXEC` must not run without their guard.
struct FailedWatches {
    private var keys: [(name: [UInt8], database: UInt8)] = []
    /// True if a key was not remembered, so that another `WATCH` cannot make up for it.
    private var isIncomplete: Bool = false

    private static var maximumKeys: Int { 32 }
    private static var maximumKeyBytes: Int { 512 }
    /// Redirections and mistakes of the client. As in Redis, they do not affect the next transaction.
    private static let ignoredCodes: [String] = [
        "MOVED ", "ASK ", "CROSSSLOT ", "NOAUTH ", "NOPERM ", "ERR ",
    ]

    var isEmpty: Bool { keys.isEmpty && !isIncomplete }

    /// Whether a `WATCH` that gets this error aborts the next transaction.
    static func counts(_ error: [UInt8]) -> Bool {
        !ignoredCodes.contains { error.starts(with: $0.utf8) }
    }

    mutating func add(_ names: [[UInt8]], in database: UInt8) {
        for name in names where !isIncomplete {
            remove(name, in: database)
            isIncomplete = keys.count == Self.maximumKeys || name.count > Self.maximumKeyBytes
            if !isIncomplete { keys.append((name, database)) }
        }
    }

    /// Call this when a key is watched after all.
    mutating func remove(_ name: [UInt8], in database: UInt8) {
        if !keys.isEmpty { keys.removeAll { $0.database == database && $0.name == name } }
    }
}
