// SPDX-License-Identifier: Apache-2.0

/// The pops that block, or that take several keys.
enum ListPopCommands: CommandFamily {
    static let all: [CommandSpec] = [
        BlockingPop.entry(
            190, "blpop", [], .list, .list, since: "2.0.0",
            "Pop the first element of the first non-empty list, or block"
        ) { tree in tree.popElement(at: .first) }
        .keyFlags(.take)
        .notifying("lpop")
        .loading(.listEnd(.first))
        .reporting(flags: "write blocking"),
        BlockingPop.entry(
            191, "brpop", [], .list, .list, since: "2.0.0",
            "Pop the last element of the first non-empty list, or block"
        ) { tree in tree.popElement(at: .last) }
        .keyFlags(.take)
        .notifying("rpop")
        .loading(.listEnd(.last))
        .reporting(flags: "write blocking"),
        .write(
            192, "blmove", 6, [.denyoom, .blocking], .list, since: "6.2.0",
            "Pop an element from one list and push it to another, or block",
            syntax: "source destination LEFT|RIGHT LEFT|RIGHT timeout",
            keys: .two, complexity: "O(1)", from: .collections,
            check: { call throws(KVError) in
                (_, _) = (call.next(), call.next())
                (_, _) = (try call.end(), try call.end())
                _ = try call.next().timeout()
                return .elements(1)
            }
        ) { keyspace, call throws(KVError) in
            let (source, target) = (call.key(), call.key())
            return try ListCommands.move(
                from: source, try call.end(), to: target, try call.end(), by: call.command,
                in: &keyspace)
        }
        .using(.at(1, .take), .at(2, "RW insert"))
        .notifyingListMove
        .loading(.listEnd(nil))
        .reporting(flags: "write denyoom blocking"),
        .write(
            193, "brpoplpush", 4, [.denyoom, .blocking], .list, since: "2.2.0",
            "Pop the last element of one list and prepend it to another, or block",
            syntax: "source destination timeout",
            keys: .two, complexity: "O(1)", from: .collections,
            check: { call throws(KVError) in
                (_, _) = (call.next(), call.next())
                _ = try call.next().timeout()
                return .elements(1)
            }
        ) { keyspace, call throws(KVError) in
            try ListCommands.move(
                from: call.key(), .last, to: call.key(), .first, by: call.command, in: &keyspace)
        }
        .using(.at(1, .take), .at(2, "RW insert"))
        .notifyingListMove
        .loading(.listEnd(nil))
        .reporting(flags: "write denyoom blocking"),
        MultiplePop.entry(
            76, "lmpop", .list, .list, "Pop elements from the first non-empty list",
            syntax: "key-count key [key ...] LEFT|RIGHT [COUNT count]"
        )
        .keyFlags(.take)
        .notifying("lpop")
        .loading(.listEnd(nil, hasCount: true)),
        MultiplePop.entry(
            196, "blmpop", .list, .list, waits: true,
            "Pop elements from the first non-empty list, or block",
            syntax: "timeout key-count key [key ...] LEFT|RIGHT [COUNT count]"
        )
        .keyFlags(.take)
        .notifying("lpop")
        .loading(.listEnd(nil, hasCount: true))
        .reporting(flags: "write blocking"),
    ]
}

extension PackedTree {
    fileprivate func popElement(at end: ListEnd) -> [KVReply] {
        let place = end == .first ? 0 : count - 1
        let reply = KVReply.bytes(elements.element(at: place).name.bytes)
        remove(place..<place + 1)
        return [reply]
    }
}

extension CommandSpec {
    /// Adds the keyspace notifications of `LMOVE`, `RPOPLPUSH` and their blocking variants.
    var notifyingListMove: CommandSpec {
        notifying("rpop", laterKeys: "lpush")
            .notifying(variants: [.at(.first): ["lpop"], .pushed(at: .last): ["rpush"]])
            .recordingOwnChanges(from: .release4Replies)
    }
}
