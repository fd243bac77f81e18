// SPDX-License-Identifier: Apache-2.0

internal import Raft

extension CommandSpec {
    static let messages: [CommandSpec] = [
        .write(
            250, "publish", 3, [.pubsub, .fast], .pubsub, since: "2.0.0",
            "Send a message to the subscribers of a channel on all members",
            syntax: "channel message", keys: .none,
            complexity: "O(N+M) where N is the number of subscribers and M that of patterns.",
            from: 2
        ) { store, call throws(KVError) in
            guard let place = store.news.add(call.next(), call.next(), of: store.index) else {
                throw .tooManyMessages
            }
            return .published(place)
        }.spanning
    ]
}
