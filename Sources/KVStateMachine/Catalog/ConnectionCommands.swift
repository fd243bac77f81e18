// SPDX-License-Identifier: Apache-2.0

extension CommandSpec {
    /// The gateway's commands about a client's connection.
    static let connections: [CommandSpec] = [
        gateway(
            .ping, "ping", -1, .fast, .connection, since: "1.0.0",
            "Check that the connection works", syntax: "[message]"
        ).withTips(.toAllShards, .allSucceed),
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
                """, complexity: subcommand
        )
        .containing(
            .init("id", 2, "noscript loading stale", .connection),
            .init("info", 2, "noscript loading stale", .connection, tips: [.varies]),
            .init("getname", 2, "noscript loading stale", .connection),
            .init(
                "setname", 3, "noscript loading stale", .connection,
                tips: [.toAllNodes, .allSucceed]),
            .init(
                "setinfo", 4, "noscript loading stale", .connection,
                tips: [.toAllNodes, .allSucceed]),
            .init("no-touch", 3, "noscript loading stale", .connection),
            .init("help", 2, "loading stale", .connection),
            .init("caching", 3, "noscript loading stale", .connection, from: .redis8Scripting),
            .init("capa", -3, "noscript loading stale", .connection, from: .redis8Scripting),
            .init("getredir", 2, "noscript loading stale", .connection, from: .redis8Scripting),
            .init("reply", 3, "noscript loading stale", .connection, from: .redis8Scripting),
            .init("tracking", -3, "noscript loading stale", .connection, from: .redis8Scripting),
            .init("trackinginfo", 2, "noscript loading stale", .connection, from: .redis8Scripting),
            .init(
                "list", -2, "admin noscript loading stale", [.admin, .dangerous, .connection],
                tips: [.varies]),
            .init(
                "no-evict", 3, "admin noscript loading stale", [.admin, .dangerous, .connection]),
            .init(
                "unblock", -3, "admin noscript loading stale", [.admin, .dangerous, .connection]),
            .init(
                "kill", -3, "admin noscript loading stale", [.admin, .dangerous, .connection],
                from: .redis8Scripting),
            .init(
                "pause", -3, "admin noscript loading stale", [.admin, .dangerous, .connection],
                from: .redis8Scripting),
            .init(
                "unpause", 2, "admin noscript loading stale", [.admin, .dangerous, .connection],
                from: .redis8Scripting)
        ),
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
    ]
}
