// SPDX-License-Identifier: Apache-2.0

enum MessageCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .storeWrite(
            250, "publish", 3, [.pubsub, .fast], .pubsub, since: "2.0.0",
            "Send a message to the subscribers of a channel on all members",
            syntax: "channel message", keys: .none,
            complexity: "O(N+M) where N is the number of subscribers and M that of patterns.",
            from: .pubSub, run: publish(isSharded: false)
        ).reporting(flags: "pubsub loading stale fast"),
        .storeWrite(
            495, "spublish", 3, [.pubsub, .fast], .pubsub, since: "7.0.0",
            "Send a message to the subscribers of a shard channel on all members",
            syntax: "shardchannel message", keys: .none,
            complexity: "O(N) where N is the number of subscribers.",
            from: .redis8Commands, run: publish(isSharded: true)
        )
        .using(.at(1, .channel))
        .routed(.firstArgument)
        .reporting(flags: "pubsub loading stale fast"),
    ]

    private static func publish(isSharded: Bool) -> CommandSpec.StoreWrite {
        { store, call throws(KVError) in
            let (channel, text) = (call.next(), call.next())
            if isSharded, let sharding = store.sharding, let workspace = sharding.workspace,
                store.semantics.has(.forwardedShardMessages), !sharding.slots.serves(channel.slot)
            {
                try workspace.forward(text, to: channel, in: &store)
                return receivers(of: channel, isSharded: true, in: store)
            }
            // The gateway counts the receivers, unless the reply goes to a script or to another group.
            let isCountedHere: Bool =
                store.semantics.has(.clusterWideClients)
                && (call.turn > 0 || store.sharding?.isRunningPart == true)
            let number: UInt32 = try store.publish(
                News.Message(
                    channel: channel.bytes, text: text.bytes, isSharded: isSharded,
                    isNumbered: !isCountedHere || store.semantics.lacks(.independentCommands)))
            guard isCountedHere else { return .published(number) }
            return receivers(of: channel, isSharded: isSharded, in: store)
        }
    }

    private static func receivers(
        of channel: ByteView, isSharded: Bool, in store: borrowing KVStore
    ) -> KVReply {
        var work: Int = 0
        let count: Int = store.subscribers.receivers(of: channel, isSharded: isSharded, &work)
        store.lookups.pass(bytes: work)
        return .integer(Int64(count))
    }
}
