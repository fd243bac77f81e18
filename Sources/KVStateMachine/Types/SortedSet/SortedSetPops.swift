// SPDX-License-Identifier: Apache-2.0

/// The pops that block, or that take several keys.
enum SortedSetPopCommands: CommandFamily {
    static let all: [CommandSpec] = [
        BlockingPop.entry(
            194, "bzpopmin", .fast, .sortedSet, .sortedSet, since: "5.0.0",
            "Pop the lowest-scored member of the first non-empty sorted set, or block"
        ) { tree in tree.popMember(at: .first) }
        .keyFlags(.take)
        .notifying("zpopmin")
        .loading(.scoreEnd(.first))
        .reporting(flags: "write blocking fast"),
        BlockingPop.entry(
            195, "bzpopmax", .fast, .sortedSet, .sortedSet, since: "5.0.0",
            "Pop the highest-scored member of the first non-empty sorted set, or block"
        ) { tree in tree.popMember(at: .last) }
        .keyFlags(.take)
        .notifying("zpopmax")
        .loading(.scoreEnd(.last))
        .reporting(flags: "write blocking fast"),
        MultiplePop.entry(
            112, "zmpop", .sortedSet, .sortedSet, "Pop members from the first non-empty sorted set",
            syntax: "key-count key [key ...] MIN|MAX [COUNT count]"
        )
        .keyFlags(.take)
        .notifying("zpopmin")
        .loading(.scoreEnd(nil, hasCount: true)),
        MultiplePop.entry(
            197, "bzmpop", .sortedSet, .sortedSet, waits: true,
            "Pop members from the first non-empty sorted set, or block",
            syntax: "timeout key-count key [key ...] MIN|MAX [COUNT count]"
        )
        .keyFlags(.take)
        .notifying("zpopmin")
        .loading(.scoreEnd(nil, hasCount: true))
        .reporting(flags: "write blocking"),
    ]
}

extension PackedTree {
    fileprivate func popMember(at end: ListEnd) -> [KVReply] {
        let place = end == .first ? 0 : count - 1
        let member = elements.element(at: place)
        let replies: [KVReply] = [.bytes(member.name.bytes), .double(member.score)]
        removeMembers(place..<place + 1)
        return replies
    }
}
