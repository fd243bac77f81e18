// SPDX-License-Identifier: Apache-2.0

internal import Raft

/// A command for operators that the gateway answers. Scripts cannot call it.
package enum OperatorCommand: Sendable {
    case slowLog, commandLog, latency, monitor
    case save, backgroundSave, rewriteLog, lastSave
    case wait, waitForDisks
    case module, lolwut
}

extension CommandSpec {
    static let operations: [CommandSpec] = [
        gateway(
            .operations(.slowLog), "slowlog", -2, inspecting, .server, since: "2.2.12",
            "Read or clear this member's log of slow commands",
            syntax: """
                GET [count]
                LEN
                RESET
                """, complexity: "O(N) where N is the number of entries."
        )
        .containing(
            .init(
                "get", -2, "admin loading stale", [.admin, .dangerous],
                tips: [.toAllNodes, .varies]),
            .init(
                "len", 2, "admin loading stale", [.admin, .dangerous],
                tips: [.toAllNodes, .sum, .varies]),
            .init(
                "reset", 2, "admin loading stale", [.admin, .dangerous],
                tips: [.toAllNodes, .allSucceed]),
            .init("help", 2, "loading stale", [])
        ),
        gateway(
            .operations(.commandLog), "commandlog", -2, inspecting, .server, since: "8.1.0",
            "Read or clear the slow log with Valkey's syntax",
            syntax: """
                GET count SLOW|LARGE-REQUEST|LARGE-REPLY
                LEN SLOW|LARGE-REQUEST|LARGE-REPLY
                RESET SLOW|LARGE-REQUEST|LARGE-REPLY
                """, complexity: "O(N) where N is the number of entries."
        )
        .containing(
            .init("get", 4, "admin loading stale", [.admin, .dangerous]),
            .init("len", 3, "admin loading stale", [.admin, .dangerous]),
            .init("reset", 3, "admin loading stale", [.admin, .dangerous]),
            .init("help", 2, "loading stale", [])
        ),
        gateway(
            .operations(.latency), "latency", -2, inspecting, .server, since: "2.8.13",
            "Report this member's latency spikes and latency histograms",
            syntax: """
                LATEST
                HISTORY event
                GRAPH event
                RESET [event ...]
                HISTOGRAM [command ...]
                DOCTOR
                """, complexity: "O(N) where N is the number of samples or commands."
        )
        .containing(
            .init(
                "latest", 2, "admin noscript loading stale", [.admin, .dangerous],
                tips: [.varies, .toAllNodes, .specialResponse]),
            .init(
                "history", 3, "admin noscript loading stale", [.admin, .dangerous],
                tips: [.varies, .toAllNodes, .specialResponse]),
            .init(
                "graph", 3, "admin noscript loading stale", [.admin, .dangerous],
                tips: [.varies, .toAllNodes, .specialResponse]),
            .init(
                "reset", -2, "admin noscript loading stale", [.admin, .dangerous],
                tips: [.toAllNodes, .sum]),
            .init(
                "histogram", -2, "admin noscript loading stale", [.admin, .dangerous],
                tips: [.varies, .toAllNodes, .specialResponse]),
            .init(
                "doctor", 2, "admin noscript loading stale", [.admin, .dangerous],
                tips: [.varies, .toAllNodes, .specialResponse]),
            .init("help", 2, "loading stale", [])
        ),
        gateway(
            .operations(.monitor), "monitor", 1, inspecting, .server, since: "1.0.0",
            "Stream the commands that this member receives", syntax: ""),
        gateway(
            .operations(.save), "save", 1, [.admin, .noscript], .server, since: "1.0.0",
            "Take a snapshot on this member, and wait until it is on disk", syntax: "",
            complexity: wholeDataset
        ).reporting(flags: "admin noscript no_async_loading no_multi"),
        gateway(
            .operations(.backgroundSave), "bgsave", -1, [.admin, .noscript], .server,
            since: "1.0.0", "Start a snapshot on this member", syntax: "[SCHEDULE]",
            complexity: wholeDataset
        ).reporting(flags: "admin noscript no_async_loading"),
        gateway(
            .operations(.rewriteLog), "bgrewriteaof", 1, [.admin, .noscript], .server,
            since: "1.0.0", "Start a snapshot on this member, which compacts its log", syntax: "",
            complexity: wholeDataset
        ).reporting(flags: "admin noscript no_async_loading"),
        gateway(
            .operations(.lastSave), "lastsave", 1, inspecting.union(.fast), .server, since: "1.0.0",
            "Get the time of this member's last snapshot", syntax: ""
        ).reporting(flags: "loading stale fast").withTips(.varies),
        gateway(
            .operations(.wait), "wait", 3, .blocking, .connection, since: "3.0.0",
            "Wait until other members have the connection's writes on disk",
            syntax: "members milliseconds"
        ).withTips(.toAllShards, .minimum),
        gateway(
            .operations(.waitForDisks), "waitaof", 4, .blocking, .connection, since: "7.2.0",
            "Wait until this member and others have the connection's writes on disk",
            syntax: "0|1 members milliseconds"
        ).withTips(.toAllShards, .minimum),
        gateway(
            .operations(.module), "module", -2, [.admin, .noscript], .server, since: "4.0.0",
            "List the modules of Redis that are built in", syntax: "LIST"
        )
        .containing(
            .init("list", 2, "admin noscript", [.admin, .dangerous], tips: [.unordered]),
            .init("help", 2, "loading stale", [])
        ),
        gateway(
            .operations(.lolwut), "lolwut", -1, [.readonly, .fast], .server, since: "5.0.0",
            "Show a picture and the version", syntax: "[VERSION version]"),

        .storeWrite(
            540, "kv.durable", -1, [.admin, .noscript], .server, since: "1.0.0",
            "Ask the leader how far each member's log is on disk, or report it: (member index)...",
            syntax: "", keys: .none, from: .redis8Commands,
            check: { call throws(KVError) in
                _ = try call.durableIndexes()
                return .small
            },
            run: { store, call throws(KVError) in
                store.news.operations.note(try call.durableIndexes())
                return .ok
            }
        ).ofMembers,
    ]

    private static let inspecting: CommandFlags = [.admin, .noscript, .loading, .stale]
    private static let wholeDataset: StaticString = "O(N) where N is the size of the data."
}

extension CommandCall {
    /// Takes the arguments of `KV.DURABLE`.
    fileprivate mutating func durableIndexes() throws(KVError) -> [OperatorNews.DurableIndex] {
        var indexes: [OperatorNews.DurableIndex] = []
        while !isEmpty {
            guard let member = UInt64(exactly: try integer()).flatMap({ MemberID($0) }), !isEmpty,
                let index = UInt64(exactly: try integer())
            else { throw .syntax }
            indexes.append((member, LogIndex(index)))
        }
        return indexes
    }
}
