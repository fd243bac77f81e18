// SPDX-License-Identifier: Apache-2.0

extension CommandSpec {
    /// The notifications of a command for consumer groups. Delivering an entry has none.
    var notifyingGroupChanges: CommandSpec {
        notifying(variants: [
            .standard: [], .createdGroup: ["xgroup-create"], .movedGroup: ["xgroup-setid"],
            .destroyedGroup: ["xgroup-destroy"], .createdConsumer: ["xgroup-createconsumer"],
            .deletedConsumer: ["xgroup-delconsumer"],
        ])
    }
}

extension Keyspace {
    /// Changes a stream in a later slice of a command, and records for notifications whether that created a consumer.
    mutating func changeGroups<Result>(of key: [UInt8], _ body: (PackedTree) -> Result) -> Result {
        var hasNewConsumer: Bool = false
        let result: Result = changeAgain(key, .stream) { tree in
            tree.hasNewConsumer = false
            defer { hasNewConsumer = tree.hasNewConsumer }
            return body(tree)
        }
        if hasNewConsumer, unsafe news.isWatched { news.streamsWithNewConsumer.insert(key) }
        return result
    }
}
