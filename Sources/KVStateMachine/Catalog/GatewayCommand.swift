// SPDX-License-Identifier: Apache-2.0

/// A command that a member's gateway answers itself. It never reaches the store.
package enum GatewayCommand: Equatable, Sendable {
    // Exactly-once writes.
    case once, idem, session
    // Transactions, which reach the store as one command.
    case multi, discard, watch, unwatch, revision
    // The connection.
    case ping, echo, hello, auth, client, select, readonly, readwrite, reset, quit
    // The member.
    case command, config, info, time, hash, age, snapshot, scrub, clock, moveLeader, member, region,
        ship
    case operations(OperatorCommand)
    /// The groups and slots of a sharded cluster.
    case group, forward
    /// Access control.
    case acl
    // Pub/Sub.
    case subscribe, unsubscribe, psubscribe, punsubscribe, ssubscribe, sunsubscribe, pubsub
    /// `KV.WATCH`, which streams the changes of keys.
    case follow
    // Topology, for clients that discover which member to connect to.
    case sentinel, cluster, role
    /// Downloads of an RDB file.
    case replconf, sync, psync
    /// `POST` and `Host:`, which a web browser sends when a page makes it connect to this port.
    case browser
}

extension CommandSpec {
    /// The gateway's commands for retries, transactions, Pub/Sub and watching.
    static let gateway: [CommandSpec] = [
        gateway(
            .once, "kv.once", -4, [.write, .denyoom], .generic, since: "1.0.0",
            "Execute a write exactly once, identified by a session and a number",
            syntax: "session number [ACK number] [BLOCK] command [argument ...]",
            complexity: carried
        ).using(KeySpec(.unknown(), .update)),
        gateway(
            .idem, "kv.idem", -3, [.write, .denyoom], .generic, since: "1.0.0",
            "Execute a write exactly once, identified by an idempotency token",
            syntax: "token [PX milliseconds] command [argument ...]",
            complexity: carried
        ).using(KeySpec(.unknown(), .update)),
        gateway(
            .session, "kv.session", -2, [.write, .fast], .generic, since: "1.0.0",
            "Open, keep alive or close a session for KV.ONCE",
            syntax: """
                NEW [TTL seconds]
                KEEPALIVE session
                CLOSE session
                """
        ),

        gateway(
            .multi, "multi", 1, collecting, .transactions, since: "1.2.0",
            "Begin a transaction: collect the commands that follow until EXEC", syntax: ""),
        gateway(
            .discard, "discard", 1, collecting, .transactions, since: "2.0.0",
            "Discard the commands queued since MULTI", syntax: ""),
        gateway(
            .watch, "watch", -2, [.noscript, .stale, .fast, .allowBusy], .transactions,
            since: "2.2.0", "Abort the next EXEC if one of the keys changes",
            syntax: "key [key ...]",
            keys: .all
        )
        .keyFlags(.inspect)
        .reporting(flags: "noscript loading stale fast allow_busy"),
        gateway(
            .unwatch, "unwatch", 1, collecting, .transactions, since: "2.2.0",
            "Stop watching all keys", syntax: ""),
        gateway(
            .revision, "kv.revision", -2, [.readonly, .noscript, .fast], .transactions,
            since: "1.0.0",
            "Get the revision of a key, or make a transaction conditional on it",
            syntax: "key [revision]",
            keys: .one),

        gateway(
            .subscribe, "subscribe", -2, listening, .pubsub, since: "2.0.0",
            "Subscribe to channels", syntax: "channel [channel ...]",
            complexity: "O(N) where N is the number of channels."
        ).reporting(flags: "denyoom pubsub noscript loading stale"),
        gateway(
            .unsubscribe, "unsubscribe", -1, listening, .pubsub, since: "2.0.0",
            "Unsubscribe from the given channels, or from all", syntax: "[channel ...]",
            complexity: "O(N) where N is the number of channels."
        ).reporting(flags: "pubsub noscript loading stale"),
        gateway(
            .psubscribe, "psubscribe", -2, listening, .pubsub, since: "2.0.0",
            "Subscribe to channels that match patterns", syntax: "pattern [pattern ...]",
            complexity: "O(N) where N is the number of patterns."
        ).reporting(flags: "denyoom pubsub noscript loading stale"),
        gateway(
            .punsubscribe, "punsubscribe", -1, listening, .pubsub, since: "2.0.0",
            "Unsubscribe from the given patterns, or from all", syntax: "[pattern ...]",
            complexity: "O(N) where N is the number of patterns."
        ).reporting(flags: "pubsub noscript loading stale"),
        gateway(
            .ssubscribe, "ssubscribe", -2, listening, .pubsub, since: "7.0.0",
            "Subscribe to shard channels", syntax: "shardchannel [shardchannel ...]",
            complexity: "O(N) where N is the number of channels.", from: .redis8Commands
        )
        .using(.from(1, .channel))
        .reporting(flags: "denyoom pubsub noscript loading stale"),
        gateway(
            .sunsubscribe, "sunsubscribe", -1, listening, .pubsub, since: "7.0.0",
            "Unsubscribe from the given shard channels, or from all", syntax: "[shardchannel ...]",
            complexity: "O(N) where N is the number of channels.", from: .redis8Commands
        )
        .using(.from(1, .channel))
        .reporting(flags: "pubsub noscript loading stale"),
        gateway(
            .pubsub, "pubsub", -2, [.pubsub, .loading, .stale], .pubsub, since: "2.8.0",
            "Describe the subscriptions on this member, or on all members",
            syntax: """
                CHANNELS [pattern]
                NUMSUB [channel ...]
                NUMPAT
                SHARDCHANNELS [pattern]
                SHARDNUMSUB [shardchannel ...]
                """, complexity: subcommand
        )
        .containing(
            .init("channels", -2, "pubsub loading stale", .pubsub),
            .init("numsub", -2, "pubsub loading stale", .pubsub),
            .init("numpat", 2, "pubsub loading stale", .pubsub),
            .init("shardchannels", -2, "pubsub loading stale", .pubsub, from: .redis8Scripting),
            .init("shardnumsub", -2, "pubsub loading stale", .pubsub, from: .redis8Scripting),
            .init("help", 2, "loading stale", [])
        ),

        gateway(
            .follow, "kv.watch", -1, listening, .pubsub, since: "1.0.0",
            "Stream the changes of all keys, or of those with a prefix",
            syntax: "[PREFIX prefix] [SINCE revision|NOW]",
            complexity: "O(1) for each change."),
    ]

    /// True if the command is visible to clients, for example in `COMMAND`.
    package var isListed: Bool {
        if case .gateway(.browser) = action { false } else { !isInternal }
    }

    static let local: CommandFlags = [.loading, .stale, .fast]
    static let collecting: CommandFlags = [
        .noscript, .loading, .stale, .fast, .allowBusy,
    ]
    static let listening: CommandFlags = [.pubsub, .noscript, .stale]
    static let always = collecting.union(.noAuth)
    static let carried: StaticString = "That of the command."
    static let subcommand: StaticString = "Depends on subcommand."

    static func gateway(
        _ command: GatewayCommand, _ name: StaticString, _ arity: Int, _ flags: CommandFlags,
        _ group: Group, since: StaticString, _ summary: StaticString, syntax: StaticString,
        complexity: StaticString? = nil, keys: KeyPositions = .none,
        from feature: StoreFeature = .strings
    ) -> CommandSpec {
        CommandSpec(
            0, name, arity, flags, group, since: since, summary, syntax: syntax, keys: keys,
            complexity: complexity, from: feature, .gateway(command))
    }
}
