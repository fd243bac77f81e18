// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
package import RESP

/// Handles the commands that change or list subscriptions, including `KV.WATCH`. It owns nothing.
///
/// A change waits for all earlier replies, so that no message overtakes them, and later commands wait for the change.
/// Further calls of the same command join the change until its batch is sent, and are confirmed with it.
package enum PubSubCommands {
    /// `SUBSCRIBE channel [channel …]`, `PSUBSCRIBE pattern [pattern …]`, `SSUBSCRIBE channel [channel …]`
    package static func subscribe(
        to topic: Topic, _ arguments: RequestArguments, on connection: Connection
    )
        -> Step
    {
        let joins: Bool = connection.modes.subscriptionChange != nil
        guard joins || connection.replies.isSettled else { return .wait }
        guard connection.canCollect(arguments.extent + arguments.count * Subscriptions.overhead)
        else { return connection.refuse(ErrorText.tooManySubscriptions) }
        let (added, reply) = connection.subscriptions.add(
            arguments.all(from: 1), to: topic, ReplyWriter(version: connection.version))
        connection.updateUsage()
        if joins { return join(.subscribesAlso(added), arguments, reply, on: connection) }
        if connection.routing?.forwards == true { connection.notify(.forwards) }
        // The directory's back end counts the subscribers of all groups for `PUBSUB`.
        if case .slot = connection.routing?.target {
            connection.notify(.subscribed(topic, added))
        }
        return change(.subscribe(topic, added), of: topic, reply, on: connection)
    }

    /// `UNSUBSCRIBE [channel …]`, `PUNSUBSCRIBE [pattern …]`, `SUNSUBSCRIBE [channel …]`
    static func unsubscribe(
        from topic: Topic, _ arguments: RequestArguments, on connection: Connection
    ) -> Step {
        let joins: Bool = connection.modes.subscriptionChange != nil
        guard joins || connection.replies.isSettled else { return .wait }
        let names =
            arguments.count > 1 ? arguments.all(from: 1) : connection.subscriptions.all(topic)
        let (removed, reply) = connection.subscriptions.remove(
            names, from: topic, ReplyWriter(version: connection.version))
        if removed.isEmpty { return connection.answer { $1 += reply } }
        if joins { return join(.unsubscribed(topic, removed), arguments, reply, on: connection) }
        connection.routing?.repeatToGroups(.unsubscribed(topic, removed))
        return change(.unsubscribe(topic, removed), of: topic, reply, on: connection)
    }

    private static func change(
        _ request: OtherRequest, of topic: Topic, _ reply: [UInt8], on connection: Connection
    ) -> Step {
        let step: Step = connection.send(request, then: .confirmSubscriptions(reply))
        // The shard channels of a sharded cluster belong to different groups.
        guard topic != .shardChannel || connection.routing == nil else { return step }
        connection.modes.subscriptionChange = (
            connection.calls.current, connection.context.outbox.sequence.current
        )
        connection.input.awaitsReply = false
        return step
    }

    /// The reply is sent right behind that of the change, so no message comes between them.
    private static func join(
        _ notice: Notice, _ arguments: RequestArguments, _ reply: [UInt8], on connection: Connection
    ) -> Step {
        connection.chargeQueue(arguments.extent)
        connection.notify(notice)
        return connection.answer(encoded: reply)
    }

    /// `KV.WATCH [PREFIX prefix] [SINCE revision | SINCE NOW]`
    static func watchChanges(_ arguments: RequestArguments, on connection: Connection) -> Step {
        guard connection.replies.isSettled else { return .wait }
        var request = WatchRequest(database: connection.database)
        var revision: String?
        for index in stride(from: 1, to: arguments.count, by: 2) {
            let isPrefix = arguments.matches(index, "PREFIX")
            guard isPrefix || arguments.matches(index, "SINCE"), index + 1 < arguments.count else {
                return connection.refuse(.syntax)
            }
            if isPrefix {
                request.prefix = arguments.bytes(at: index + 1)
            } else if arguments.matches(index + 1, "NOW") {
                (request.start, revision) = (.now, "NOW")
            } else if ShardedRevision.isValid(arguments.string(at: index + 1)) {
                (request.start, revision) = (.beginning, arguments.string(at: index + 1))
            } else {
                let text = arguments.string(at: index + 1)
                revision = text
                guard let position = ChangePosition(text) else {
                    return connection.refuse(ErrorText.revision(arguments, index + 1))
                }
                request.start = .after(position, text: text)
            }
            guard unsafe arguments[index + 1].count <= KVStore.maximumKeyBytes else {
                return connection.refuse(.tooLarge(limit: KVStore.maximumKeyBytes))
            }
        }
        if let routing = connection.routing {
            if connection.context.view.isSuperseded {
                return connection.refuse(ErrorText.standbyRead)
            }
            return routing.watchChanges(prefix: request.prefix, since: revision)
        }
        connection.subscriptions.beginWatching(request.prefix)
        return connection.send(.watchChanges(request), then: .watchChanges)
    }

    /// `PUBSUB CHANNELS [pattern] | NUMSUB [channel …] | NUMPAT | SHARDCHANNELS [pattern] | SHARDNUMSUB [channel …] | HELP`
    static func pubsub(_ arguments: RequestArguments, on connection: Connection) -> Step {
        let count = arguments.count
        let word = arguments.keyword(at: 1)
        let topic: Topic = word.hasPrefix("shard") ? .shardChannel : .channel
        func ask(_ request: AdminRequest) -> Step {
            connection.context.options.clientScope == .member
                ? connection.batch(request, arguments) : connection.ask(request)
        }
        switch word {
        case "channels" where count <= 3, "shardchannels" where count <= 3:
            let pattern = count == 3 ? arguments.bytes(at: 2) : [UInt8(ascii: "*")]
            return ask(.channels(topic, pattern: pattern))
        case "numsub", "shardnumsub":
            return ask(.subscriberCounts(topic, arguments.all(from: 2)))
        case "numpat" where count == 2: return ask(.patternCount)
        case "help" where count == 2: return connection.answer(encoded: help)
        case "channels", "shardchannels", "numpat", "help":
            return connection.refuse(ErrorText.wrongArity("pubsub|" + word))
        case _: return connection.refuse(ErrorText.unknownSubcommand(arguments, of: "PUBSUB"))
        }
    }

    private static let help: [UInt8] = ReplyWriter.encode(lines: [
        "PUBSUB <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
        "CHANNELS [<pattern>]",
        "    Return the channels that clients have subscribed to (see --client-scope).",
        "NUMPAT", "    Return how many patterns they have subscribed to.",
        "NUMSUB [<channel> ...]",
        "    Return how many of them have subscribed to each channel.",
        "SHARDCHANNELS [<pattern>]",
        "    Return the shard channels that they have subscribed to.",
        "SHARDNUMSUB [<shardchannel> ...]",
        "    Return how many of them have subscribed to each shard channel.",
        "HELP", "    Prints this help.",
    ])
}

/// Parses a revision of a sharded cluster, which lists a position for each group, as in `1:57,2:31.4-9c01f3`.
package enum ShardedRevision {
    package static func isValid(_ text: String) -> Bool {
        text.split(separator: ",").allSatisfy { parse($0) != nil } && !text.isEmpty
    }

    package static func parse(_ text: Substring) -> (group: GroupNumber, position: ChangePosition)?
    {
        let parts: [Substring] = text.split(separator: ":")
        guard parts.count == 2, let group = GroupNumber(parts[0]),
            let position = ChangePosition(String(parts[1]))
        else { return nil }
        return (group, position)
    }
}
