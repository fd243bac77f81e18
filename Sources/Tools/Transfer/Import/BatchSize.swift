// SPDX-License-Identifier: Apache-2.0

/// Counts the commands that an import sends together.
struct BatchSize {
    private var commands: Int = 0
    private var bytes: Int = 0
    private var lastDatabase: Int = 0

    /// With more commands, the replies would be too long for kvd to keep for a retry.
    var isFull: Bool { commands >= 400 || bytes >= 256 << 10 }

    /// An upper bound on what a member charges for queuing the commands, with those of the import's lock.
    var queuedBytes: Int { bytes + 64 * commands + 512 }

    /// An upper bound on a command's size in the log.
    static func bytes(of command: [[UInt8]]) -> Int { command.reduce(0) { $0 + $1.count + 8 } }

    mutating func add(_ command: [[UInt8]], database: Int) {
        commands += database == lastDatabase ? 1 : 2
        bytes += Self.bytes(of: command)
        lastDatabase = database
    }
}
