// SPDX-License-Identifier: Apache-2.0

// Blocking pops. The logged command itself never blocks. The client's gateway does the waiting, and proposes the
// command when an element may be available.
enum BlockingPop {
    /// - Parameter take: Pops from a non-empty collection, and returns the reply items that follow the key.
    static func entry(
        _ number: UInt16, _ name: StaticString, _ flags: CommandFlags, _ group: CommandSpec.Group,
        _ type: DataType, since: StaticString, _ summary: StaticString,
        _ take: @escaping @Sendable (PackedTree) -> [KVReply]
    ) -> CommandSpec {
        .write(
            number, name, -3, flags.union([.blocking]), group, since: since, summary,
            syntax: "key [key ...] timeout",
            keys: .allButLast, complexity: "O(N) where N is the number of keys.",
            from: .collections,
            check: { call throws(KVError) in
                var last = call.next()
                while !call.isEmpty { last = call.next() }
                _ = try last.timeout()
                return .elements(1)
            }
        ) { keyspace, call throws(KVError) in
            while true {
                let key = call.key()
                // The last argument is the timeout, not a key.
                guard !call.isEmpty else { return .noArray }
                let taken: [KVReply] = try keyspace.change(key, type) { tree throws(KVError) in
                    tree.isEmpty ? [] : take(tree)
                }
                if !taken.isEmpty { return .array([.bytes(key.bytes.bytes)] + taken) }
            }
        }
    }
}

extension ByteView {
    /// Parses a timeout in seconds, and returns it in milliseconds, rounded up. Zero means no timeout.
    func timeout() throws(KVError) -> Int64 {
        guard let seconds = double else {
            throw KVError("ERR timeout is not a float or out of range")
        }
        guard seconds < 9e15 else { throw KVError("ERR timeout is out of range") }
        guard seconds >= 0 else { throw KVError("ERR timeout is negative") }
        return Int64((seconds * 1000).rounded(.up))
    }
}
