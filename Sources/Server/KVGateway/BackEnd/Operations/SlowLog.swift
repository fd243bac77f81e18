// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine

/// Owns the entries of `SLOWLOG`, from all front ends.
package struct SlowLog {
    /// A slow command with its id and its start in seconds of cluster time.
    private typealias Entry = (id: Int64, time: Int64, command: SlowCommand)

    /// `slowlog-max-len`
    var limit: Int = 128 {
        didSet { trim() }
    }

    /// The oldest first.
    private var entries: ArraySlice<Entry> = []
    private var nextID: Int64 = 0

    var count: Int { entries.count }

    /// - Parameter now: Cluster time in milliseconds.
    mutating func add(_ command: SlowCommand, at now: Int64) {
        entries.append((nextID, (now - Int64(command.microseconds / 1000)) / 1000, command))
        nextID += 1
        trim()
    }

    mutating func removeAll() { entries = [] }

    /// The reply to `SLOWLOG GET`.
    package func latest(_ count: Int) -> KVReply {
        .array(
            entries.suffix(count).reversed().map { id, time, command in
                .array([
                    .integer(id), .integer(time), .integer(Int64(command.microseconds)),
                    .array(command.words.map { .bytes($0) }), .bytes(Array(command.address.utf8)),
                    .bytes(Array(command.clientName.utf8)),
                ])
            })
    }

    /// A slice frees the dropped entries when it next grows.
    private mutating func trim() { entries.removeFirst(max(0, entries.count - limit)) }
}
