// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A command that the gateway of a member answers by itself: it never comes to the store.
package enum GatewayCommand: Equatable, Sendable {
    // Exactly once.
    case once, idem, session
    // What becomes one command of the store.
    case multi, discard, watch, unwatch, revision
    // The connection.
    case ping, echo, hello, auth, client, select, readonly, readwrite, reset, quit
    // The member.
    case command, config, info, time, hash, age, snapshot, scrub, moveLeader, member
    case operations(OperatorCommand)
    /// The groups and slots of a sharded cluster.
    case group, forward
    /// Who may use it, and what for.
    case acl
    // Messages.
    case subscribe, unsubscribe, psubscribe, punsubscribe, ssubscribe, sunsubscribe, pubsub
    /// Changes of keys.
    case follow
    // The members, for clients that look for whom to talk to.
    case sentinel, cluster, role
    /// Downloads of an RDB file.
    case replconf, sync, psync
    /// What a web browser sends when a page makes it talk to this port.
    case browser
}

extension CommandSpec {
    /// In the order of ``GatewayCommand``.
    static let gateway: [CommandSpec] = [
        gateway(
            .once, "kv.once", -4, [.write, .denyoom], .generic, since: "1.0.0",
            "Execute a write exactly once, identified by a session and a number",
            syntax: "session number [ACK number] [BLOCK] command [argument ...]",
            complexity: carried),
        gateway(
            .idem, "kv.idem", -3, [.write, .denyoom], .generic, since: "1.0.0",
            "Execute a write exactly once, identified by an idempotency token",
            syntax: "token [PX milliseconds] command [argument ...]",
            complexity: carried),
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
            keys: .all),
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
            complexity: "O(N) where N is the number of channels."),
        gateway(
            .unsubscribe, "unsubscribe", -1, listening, .pubsub, since: "2.0.0",
            "Unsubscribe from the given channels, or from all", syntax: "[channel ...]",
            complexity: "O(N) where N is the number of channels."),
        gateway(
            .psubscribe, "psubscribe", -2, listening, .pubsub, since: "2.0.0",
            "Subscribe to channels that match patterns", syntax: "pattern [pattern ...]",
            complexity: "O(N) where N is the number of patterns."),
        gateway(
            .punsubscribe, "punsubscribe", -1, listening, .pubsub, since: "2.0.0",
            "Unsubscribe from the given patterns, or from all", syntax: "[pattern ...]",
            complexity: "O(N) where N is the number of patterns."),
        gateway(
            .ssubscribe, "ssubscribe", -2, listening, .pubsub, since: "7.0.0",
            "Subscribe to shard channels", syntax: "shardchannel [shardchannel ...]",
            complexity: "O(N) where N is the number of channels.", from: KVStore.redis8Version),
        gateway(
            .sunsubscribe, "sunsubscribe", -1, listening, .pubsub, since: "7.0.0",
            "Unsubscribe from the given shard channels, or from all", syntax: "[shardchannel ...]",
            complexity: "O(N) where N is the number of channels.", from: KVStore.redis8Version),
        gateway(
            .pubsub, "pubsub", -2, [.pubsub, .loading, .stale], .pubsub, since: "2.8.0",
            "Describe the subscriptions on this member",
            syntax: """
                CHANNELS [pattern]
                NUMSUB [channel ...]
                NUMPAT
                SHARDCHANNELS [pattern]
                SHARDNUMSUB [shardchannel ...]
                """, complexity: subcommand),

        gateway(
            .follow, "kv.watch", -1, listening, .pubsub, since: "1.0.0",
            "Stream the changes of all keys, or of those with a prefix",
            syntax: "[PREFIX prefix] [SINCE revision|NOW]",
            complexity: "O(1) for each change."),

        gateway(
            .ping, "ping", -1, .fast, .connection, since: "1.0.0",
            "Check that the connection works", syntax: "[message]"
        ),
        gateway(
            .echo, "echo", 2, local, .connection, since: "1.0.0", "Get the argument back",
            syntax: "message"),
        gateway(
            .hello, "hello", -1, always, .connection, since: "6.0.0",
            "Choose the version of the protocol",
            syntax: "[2|3 [AUTH user password] [SETNAME name]]"),
        gateway(
            .auth, "auth", -2, always, .connection, since: "1.0.0",
            "Authenticate the connection", syntax: "[user] password"),
        gateway(
            .client, "client", -2, [.noscript, .loading, .stale], .connection, since: "2.4.0",
            "Inspect and control connections, and track keys for client-side caching",
            syntax: """
                ID
                INFO
                LIST [filter value ...]
                KILL address|filter [value] [filter value ...]
                PAUSE milliseconds [WRITE | ALL]
                UNPAUSE
                REPLY ON|OFF|SKIP
                TRACKING ON|OFF [REDIRECT id] [PREFIX prefix ...] [BCAST] [OPTIN] [OPTOUT] [NOLOOP]
                CACHING YES|NO
                GETREDIR
                TRACKINGINFO
                CAPA capability [capability ...]
                GETNAME
                SETNAME name
                SETINFO LIB-NAME|LIB-VER text
                NO-EVICT ON|OFF
                NO-TOUCH ON|OFF
                UNBLOCK id [TIMEOUT | ERROR]
                """, complexity: subcommand),
        gateway(
            .select, "select", 2, local, .connection, since: "1.0.0",
            "Select the database, 0 to 15", syntax: "database"),
        gateway(
            .readonly, "readonly", -1, local, .cluster, since: "3.0.0",
            "Turn on stale reads, optionally with a maximum age", syntax: "[MAXAGE milliseconds]"
        ),
        gateway(
            .readwrite, "readwrite", 1, local, .cluster, since: "3.0.0",
            "Turn off stale reads", syntax: ""),
        gateway(
            .reset, "reset", 1, always, .connection, since: "6.2.0",
            "Reset the connection to its initial state", syntax: ""),
        gateway(
            .quit, "quit", -1, always, .connection, since: "1.0.0", "Close the connection",
            syntax: ""),

        gateway(
            .command, "command", -1, [.loading, .stale], .server, since: "2.8.13",
            "Describe commands",
            syntax: """
                COUNT
                LIST [FILTERBY <MODULE name | ACLCAT category | PATTERN pattern>]
                INFO [name ...]
                DOCS [name ...]
                GETKEYS command [argument ...]
                GETKEYSANDFLAGS command [argument ...]
                """, complexity: "O(N) where N is the number of commands."),
        gateway(
            .config, "config", -2, [.noscript, .loading, .stale, .admin], .server,
            since: "2.0.0", "Get or set the configuration of this member",
            syntax: """
                GET pattern [pattern ...]
                SET name value [name value ...]
                RESETSTAT
                """, complexity: subcommand),
        gateway(
            .info, "info", -1, [.loading, .stale, .dangerous], .server, since: "1.0.0",
            "Get information and statistics about this member", syntax: "[section ...]"),
        gateway(
            .time, "time", 1, local, .server, since: "2.6.0",
            "Get the cluster time", syntax: ""),
        gateway(
            .hash, "kv.hash", 1, [.readonly, .stale, .fast], .server, since: "1.0.0",
            "Get this member's applied index and the hash of its state there", syntax: ""),
        gateway(
            .age, "kv.age", 1, [.readonly, .stale, .fast], .server, since: "1.0.0",
            "Get the milliseconds since this member's state was last known to be current",
            syntax: ""),
        gateway(
            .snapshot, "kv.snapshot", -1, [.noscript, .loading, .admin], .server, since: "1.0.0",
            "Start a snapshot on this member, or read a part of one",
            syntax: "[SAVE | WAIT index | READ index offset count]",
            complexity: subcommand),
        gateway(
            .scrub, "kv.scrub", -1, [.noscript, .admin], .server, since: "1.0.0",
            "Start to verify and repair this member's files, or show the results",
            syntax: "[STATUS]"),
        gateway(
            .moveLeader, "kv.moveleader", -1, [.noscript, .admin], .server, since: "1.0.0",
            "Transfer leadership and return the id of the new leader", syntax: "[member]"),
        gateway(
            .member, "kv.member", -2, [.noscript, .admin], .server, since: "1.0.0",
            "List or change the members of the cluster",
            syntax: """
                LIST
                ADD address [LEARNER]
                REMOVE member
                PROMOTE member
                DEMOTE member
                MOVE member address
                """,
            complexity: subcommand),
        gateway(
            .group, "kv.group", -2, [.noscript, .admin], .server, since: "1.0.0",
            "List or change the groups and slots of a sharded cluster",
            syntax: """
                LIST
                STATUS
                ADD count [REPLICAS count] [CONFIRM] [DRYRUN]
                REMOVE group [CONFIRM] [DRYRUN]
                MOVE first-slot last-slot group [CONFIRM] [DRYRUN]
                REBALANCE [REPLICAS count] [CONFIRM] [DRYRUN]
                SKIP group position
                DRAIN node [CONFIRM] [DRYRUN]
                UNDRAIN node [CONFIRM] [DRYRUN]
                CANCEL
                REPAIR group [EMPTY] [FROM token slots ...] [FORCE] [CONFIRM] [DRYRUN]
                UPLOAD token offset bytes
                SNAPSHOT milliseconds node [node ...]
                PAUSE milliseconds
                SELECT group
                """,
            complexity: subcommand),
        gateway(
            .forward, "kv.forward", 1, always, .cluster, since: "1.0.0",
            "Forward this connection's commands to any group; return 1 if the cluster is sharded",
            syntax: ""),
        gateway(
            .acl, "acl", -2, [.admin, .noscript], .server, since: "6.0.0",
            "Manage users and their permissions",
            syntax: """
                SETUSER name [rule ...]
                DELUSER name [name ...]
                GETUSER name
                LIST
                USERS
                WHOAMI
                CAT [category]
                DRYRUN name command [argument ...]
                GENPASS [bits]
                LOG [count|RESET]
                """,
            complexity: subcommand),
        gateway(
            .sentinel, "sentinel", -2, [.noscript, .loading, .stale], .server, since: "2.8.4",
            "Answer Redis Sentinel queries for the master named kvd",
            syntax: """
                MASTERS
                MASTER name
                REPLICAS name
                SENTINELS name
                GET-MASTER-ADDR-BY-NAME name
                MYID
                """, complexity: subcommand),
        gateway(
            .cluster, "cluster", -2, [.loading, .stale], .cluster, since: "3.0.0",
            "Describe the members as one shard of a Redis Cluster",
            syntax: """
                INFO
                NODES
                SLOTS
                SHARDS
                MYID
                KEYSLOT key
                """, complexity: subcommand),
        gateway(
            .role, "role", 1, [.admin, .noscript, .loading, .stale, .fast], .server,
            since: "2.8.12",
            "Get the replication role", syntax: ""),
        gateway(
            .replconf, "replconf", -1, [.admin, .noscript, .loading, .stale, .allowBusy], .server,
            since: "3.0.0", "Set the options of SYNC", syntax: "[option value ...]"),
        gateway(
            .sync, "sync", 1, [.admin, .noscript], .server, since: "1.0.0",
            "Download all data as an RDB file, after REPLCONF rdb-only 1", syntax: "",
            complexity: "O(N) where N is the size of the data."),
        gateway(
            .psync, "psync", -3, [.admin, .noscript], .server, since: "2.8.0",
            "Return an error, because kvd cannot have Redis replicas", syntax: "history offset"),
        gateway(
            .browser, "post", -1, [.loading, .stale, .noAuth], .server, since: "", "", syntax: ""),
        gateway(
            .browser, "host:", -1, [.loading, .stale, .noAuth], .server, since: "", "", syntax: ""),
    ]

    /// Whether the command is one that clients may know of.
    package var isListed: Bool {
        if case .gateway(.browser) = action { false } else { !isInternal }
    }

    private static let local: CommandFlags = [.loading, .stale, .fast]
    private static let collecting: CommandFlags = [
        .noscript, .loading, .stale, .fast, .allowBusy,
    ]
    private static let listening: CommandFlags = [.pubsub, .noscript, .stale]
    private static let always = collecting.union(.noAuth)
    private static let carried: StaticString = "That of the command."
    private static let subcommand: StaticString = "Depends on subcommand."

    static func gateway(
        _ command: GatewayCommand, _ name: StaticString, _ arity: Int, _ flags: CommandFlags,
        _ group: Group, since: StaticString, _ summary: StaticString, syntax: StaticString,
        complexity: StaticString? = nil, keys: KeyPositions = .none,
        from version: MachineVersion = .first
    ) -> CommandSpec {
        CommandSpec(
            number: 0, name: name, arity: arity, flags: flags, keys: keys, group: group,
            since: since, summary: summary, syntax: syntax,
            complexity: complexity ?? keys.complexity,
            version: version,
            action: .gateway(command))
    }
}
