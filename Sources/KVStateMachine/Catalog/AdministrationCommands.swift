// SPDX-License-Identifier: Apache-2.0

extension CommandSpec {
    /// The gateway's commands about the member and its cluster.
    static let administration: [CommandSpec] = [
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
                """, complexity: "O(N) where N is the number of commands."
        )
        .reporting(flags: "loading stale")
        .withTips(.unordered)
        .containing(
            .init("count", 2, "loading stale", .connection),
            .init("list", -2, "loading stale", .connection, tips: [.unordered]),
            .init("info", -2, "loading stale", .connection, tips: [.unordered]),
            .init("docs", -2, "loading stale", .connection, tips: [.unordered]),
            .init("getkeys", -3, "loading stale", .connection),
            .init("getkeysandflags", -3, "loading stale", .connection),
            .init("help", 2, "loading stale", .connection, from: .redis8Scripting)
        ),
        gateway(
            .config, "config", -2, [.noscript, .loading, .stale, .admin], .server,
            since: "2.0.0", "Get or set the configuration of this member",
            syntax: """
                GET pattern [pattern ...]
                SET name value [name value ...]
                RESETSTAT
                """, complexity: subcommand
        )
        .containing(
            .init("get", -3, "admin noscript loading stale", [.admin, .dangerous]),
            .init(
                "set", -4, "admin noscript loading stale", [.admin, .dangerous],
                tips: [.toAllNodes, .allSucceed]),
            .init(
                "resetstat", 2, "admin noscript loading stale", [.admin, .dangerous],
                tips: [.toAllNodes, .allSucceed]),
            .init("help", 2, "loading stale", [], from: .redis8Scripting)
        ),
        gateway(
            .info, "info", -1, [.loading, .stale, .dangerous], .server, since: "1.0.0",
            "Get information and statistics about this member", syntax: "[section ...]"
        )
        .reporting(flags: "loading stale")
        .withTips(.varies, .toAllShards, .specialResponse),
        gateway(
            .time, "time", 1, local, .server, since: "2.6.0",
            "Get the cluster time", syntax: ""
        ).withTips(.varies),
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
            .clock, "kv.clock", 2, [.noscript, .admin], .server, since: "1.0.0",
            "Compare cluster time with the wall clocks, or move it forward to them",
            syntax: "STATUS|CORRECT"),
        gateway(
            .region, "kv.region", -2, [.noscript, .admin], .server, since: "1.0.0",
            "Show or change whether the cluster is a primary or a standby",
            syntax: """
                STATUS
                PROMOTE
                YIELD cluster-id address [address ...]
                FOLLOW cluster-id address [address ...]
                FORGET [cluster-id]
                CHECK token [cluster-id address [address ...]]
                """,
            complexity: subcommand),
        gateway(
            .ship, "kv.ship", 2, [.noscript, .admin], .server, since: "1.0.0",
            "Read a snapshot or the log, for a standby", syntax: "request"),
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
                CANSTOP [member]
                RELAY member command [argument ...]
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
                MOVEDB database group [CONFIRM] [DRYRUN]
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
            complexity: subcommand
        )
        .containing(
            .init("whoami", 2, "noscript loading stale", []),
            .init("cat", -2, "noscript loading stale", []),
            .init("genpass", -2, "noscript loading stale", []),
            .init("help", 2, "loading stale", []),
            .init(
                "setuser", -3, "admin noscript loading stale", [.admin, .dangerous],
                tips: [.toAllNodes, .allSucceed]),
            .init(
                "deluser", -3, "admin noscript loading stale", [.admin, .dangerous],
                tips: [.toAllNodes, .allSucceed]),
            .init("getuser", 3, "admin noscript loading stale", [.admin, .dangerous]),
            .init("list", 2, "admin noscript loading stale", [.admin, .dangerous]),
            .init("users", 2, "admin noscript loading stale", [.admin, .dangerous]),
            .init("dryrun", -4, "admin noscript loading stale", [.admin, .dangerous]),
            .init("log", -2, "admin noscript loading stale", [.admin, .dangerous]),
            .init("load", 2, "admin noscript loading stale", [.admin, .dangerous]),
            .init(
                "save", 2, "admin noscript loading stale", [.admin, .dangerous],
                tips: [.toAllNodes, .allSucceed])
        ),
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
                """, complexity: subcommand
        )
        .containing(
            .init("slots", 2, "loading stale", .connection, tips: [.varies]),
            .init("shards", 2, "loading stale", .connection, tips: [.varies]),
            .init("nodes", 2, "loading stale", .connection, tips: [.varies]),
            .init("info", 2, "loading stale", .connection, tips: [.varies]),
            .init("myid", 2, "loading stale", .connection),
            .init("keyslot", 3, "loading stale", .connection),
            .init("help", 2, "loading stale", [], from: .redis8Scripting)
        ),
        gateway(
            .role, "role", 1, [.admin, .noscript, .loading, .stale, .fast], .server,
            since: "2.8.12",
            "Get the replication role", syntax: ""
        ).reporting(flags: "noscript loading stale fast"),
        gateway(
            .replconf, "replconf", -1, [.admin, .noscript, .loading, .stale, .allowBusy], .server,
            since: "3.0.0", "Set the options of SYNC", syntax: "[option value ...]"),
        gateway(
            .sync, "sync", 1, [.admin, .noscript], .server, since: "1.0.0",
            "Download all data as an RDB file, after REPLCONF rdb-only 1", syntax: "",
            complexity: "O(N) where N is the size of the data."
        ).reporting(flags: "admin noscript no_async_loading no_multi"),
        gateway(
            .psync, "psync", -3, [.admin, .noscript], .server, since: "2.8.0",
            "Return an error, because kvd cannot have Redis replicas", syntax: "history offset"
        ).reporting(flags: "admin noscript no_async_loading no_multi"),
        gateway(
            .browser, "post", -1, [.loading, .stale, .noAuth], .server, since: "", "", syntax: ""),
        gateway(
            .browser, "host:", -1, [.loading, .stale, .noAuth], .server, since: "", "", syntax: ""),
    ]
}
