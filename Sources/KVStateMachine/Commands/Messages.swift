// SPDX-License-Identifier: Apache-2.0

internal import Raft

extension CommandSpec {
    static let messages: [CommandSpec] = [
        .write(
            250, "publish", 3, [.pubsub, .fast], .pubsub, since: "2.0.0",
            "Send a message to the subscribers of a channel on all members",
            syntax: "channel message", keys: .none,
            complexity: "O(N+M) where N is the number of subscribers and M that of patterns.",
            from: 2, run: publish(isSharded: false)
        ).spanning,
        .write(
            495, "spublish", 3, [.pubsub, .fast], .pubsub, since: "7.0.0",
            "Send a message to the subscribers of a shard channel on all members",
            syntax: "shardchannel message", keys: .none,
            complexity: "O(N) where N is the number of subscribers.",
            from: KVStore.redis8Version, run: publish(isSharded: true)
        ).spanning,
    ]

    private static func publish(isSharded: Bool) -> Write {
        { store, call throws(KVError) in
            let (channel, text) = (call.next(), call.next())
            guard
                let place = store.news.add(channel, text, isSharded: isSharded, of: store.logIndex)
            else {
                throw .tooManyMessages
            }
            return .published(place)
        }
    }
}
