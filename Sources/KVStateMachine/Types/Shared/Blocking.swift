// SPDX-License-Identifier: Apache-2.0

internal import Raft

// Commands that wait until there is something to take. In the log they don't wait: the gateway that the client talks to
// does, and proposes them when there may be something.
extension CommandSpec {
    static let blocking: [CommandSpec] = [
        pop(
            190, "blpop", [], .list, .list, since: "2.0.0",
            "Pop the first element of the first non-empty list, or block"
        ) { tree in tree.popElement(at: .first) },
        pop(
            191, "brpop", [], .list, .list, since: "2.0.0",
            "Pop the last element of the first non-empty list, or block"
        ) { tree in tree.popElement(at: .last) },
        .write(
            192, "blmove", 6, [.denyoom, .noscript, .blocking], .list, since: "6.2.0",
            "Pop an element from one list and push it to another, or block",
            syntax: "source destination LEFT|RIGHT LEFT|RIGHT timeout",
            keys: .two, complexity: "O(1)", from: 3,
            check: { call throws(KVError) in
                (_, _) = (call.next(), call.next())
                (_, _) = (try call.end(), try call.end())
                _ = try call.next().timeout()
                return .elements(1)
            }
        ) { store, call throws(KVError) in
            let (source, target) = (call.key(), call.key())
            return try store.move(from: source, try call.end(), to: target, try call.end())
        },
        .write(
            193, "brpoplpush", 4, [.denyoom, .noscript, .blocking], .list, since: "2.2.0",
            "Pop the last element of one list and prepend it to another, or block",
            syntax: "source destination timeout",
            keys: .two, complexity: "O(1)", from: 3,
            check: { call throws(KVError) in
                (_, _) = (call.next(), call.next())
                _ = try call.next().timeout()
                return .elements(1)
            }
        ) { store, call throws(KVError) in
            try store.move(from: call.key(), .last, to: call.key(), .first)
        },
        pop(
            194, "bzpopmin", .fast, .sortedSet, .sortedSet, since: "5.0.0",
            "Pop the lowest-scored member of the first non-empty sorted set, or block"
        ) { tree in tree.popMember(at: .first) },
        pop(
            195, "bzpopmax", .fast, .sortedSet, .sortedSet, since: "5.0.0",
            "Pop the highest-scored member of the first non-empty sorted set, or block"
        ) { tree in tree.popMember(at: .last) },
    ]

    /// - Parameter take: Takes something out of a collection that is not empty, and says what.
    private static func pop(
        _ number: UInt16, _ name: StaticString, _ flags: CommandFlags, _ group: Group,
        _ type: KVType, since: StaticString, _ summary: StaticString,
        _ take: @escaping @Sendable (PackedTree) -> [KVReply]
    ) -> CommandSpec {
        .write(
            number, name, -3, flags.union([.noscript, .blocking]), group, since: since, summary,
            syntax: "key [key ...] timeout",
            keys: .allButLast, complexity: "O(N) where N is the number of keys.", from: 3,
            check: { call throws(KVError) in
                var last = call.next()
                while !call.isEmpty { last = call.next() }
                _ = try last.timeout()
                return .elements(1)
            }
        ) { store, call throws(KVError) in
            while true {
                let key = call.key()
                // What comes last is the timeout.
                guard !call.isEmpty else { return .noArray }
                let taken: [KVReply] = try store.change(key, type) { tree throws(KVError) in
                    tree.isEmpty ? [] : take(tree)
                }
                if !taken.isEmpty { return .array([.bytes(key.bytes.bytes)] + taken) }
            }
        }
    }
}

extension PackedTree {
    fileprivate func popElement(at end: ListEnd) -> [KVReply] {
        let place = end == .first ? 0 : count - 1
        let reply = KVReply.bytes(elements.element(at: place).name.bytes)
        remove(place..<place + 1)
        return [reply]
    }

    fileprivate func popMember(at end: ListEnd) -> [KVReply] {
        let place = end == .first ? 0 : count - 1
        let member = elements.element(at: place)
        let replies: [KVReply] = [.bytes(member.name.bytes), .double(member.score)]
        removeMembers(place..<place + 1)
        return replies
    }
}

extension ByteView {
    /// The milliseconds, rounded up, that so many seconds are; 0 stands for any time.
    func timeout() throws(KVError) -> Int64 {
        guard let seconds = double else {
            throw KVError("ERR timeout is not a float or out of range")
        }
        guard seconds < 9e15 else { throw KVError("ERR timeout is out of range") }
        guard seconds >= 0 else { throw KVError("ERR timeout is negative") }
        return Int64((seconds * 1000).rounded(.up))
    }
}
