// SPDX-License-Identifier: Apache-2.0

enum ExpiryCommands: CommandFamily {
    static let all: [CommandSpec] = [
        .write(
            20, "persist", 2, [.fast, .unlimited], .generic, since: "2.2.0",
            "Remove the time to live of a key",
            syntax: "key"
        ) { persist($1.key(), in: &$0) }.keyFlags("RW update").loading(.metadata),
        .read(
            21, "ttl", 2, .fast, .generic, since: "1.0.0",
            "Get the time to live of a key in seconds", syntax: "key"
        ) {
            let left = timeToLive(of: $1.key(), at: $1.now, in: $0)
            return .reply(.integer(left < 0 ? left : left / 1000 + (left % 1000 >= 500 ? 1 : 0)))
        }.loading(.nothing).withTips(.varies),
        .read(
            22, "pttl", 2, .fast, .generic, since: "2.6.0",
            "Get the time to live of a key in milliseconds", syntax: "key"
        ) { .reply(.integer(timeToLive(of: $1.key(), at: $1.now, in: $0))) }.loading(.nothing)
            .withTips(.varies),
        expiryTime(153, "expiretime", "Get the Unix time in seconds at which a key expires", 1000)
            .loading(.nothing),
        expiryTime(
            154, "pexpiretime", "Get the Unix time in milliseconds at which a key expires", 1
        ).loading(.nothing),
        expire(
            23, "expire", .seconds, since: "1.0.0", "Set the time to live of a key in seconds",
            syntax: "key seconds [NX | XX | GT | LT]"
        ).keyFlags("RW update").loading(.metadata),
        expire(
            24, "pexpire", .milliseconds, since: "2.6.0",
            "Set the time to live of a key in milliseconds",
            syntax: "key milliseconds [NX | XX | GT | LT]"
        ).keyFlags("RW update").notifying("expire").loading(.metadata),
        expire(
            25, "expireat", .unixSeconds, since: "1.2.0",
            "Set the Unix time in seconds at which a key expires",
            syntax: "key unix-seconds [NX | XX | GT | LT]"
        ).keyFlags("RW update").notifying("expire").loading(.metadata),
        expire(
            26, "pexpireat", .unixMilliseconds, since: "2.6.0",
            "Set the Unix time in milliseconds at which a key expires",
            syntax: "key unix-milliseconds [NX | XX | GT | LT]"
        ).keyFlags("RW update").notifying("expire").loading(.metadata),
    ]

    private static func expiryTime(
        _ number: UInt16, _ name: StaticString, _ summary: StaticString, _ unit: Int64
    ) -> CommandSpec {
        .read(
            number, name, 2, .fast, .generic, since: "7.0.0", summary, syntax: "key",
            from: .collections
        ) {
            guard let entry = $0.inspect($1.key()) else { return .reply(.integer(-2)) }
            guard entry.hasDeadline else { return .reply(.integer(-1)) }
            let time: Int64 = entry.deadline.shifted(by: -$0.clock.lead)
            return .reply(.integer(time / unit + (time % unit >= 500 ? 1 : 0)))
        }
    }

    private static func expire(
        _ number: UInt16, _ name: StaticString, _ unit: CommandCall.TimeUnit, since: StaticString,
        _ summary: StaticString, syntax: StaticString
    ) -> CommandSpec {
        .write(
            number, name, -3, [.fast, .unlimited], .generic, since: since, summary, syntax: syntax,
            check: afterKey { call throws(KVError) in
                _ = try call.deadline(unit)
                _ = try DeadlineCondition(&call)
            }
        ) { keyspace, call throws(KVError) in
            let (key, deadline) = (call.key(), try call.deadline(unit))
            return expire(key, at: deadline, if: try DeadlineCondition(&call), in: &keyspace)
        }.withOptions(from: .redis7Commands)
    }
}

/// The options `[NX
/// XX] [GT
/// LT]` of the `EXPIRE` commands. A key without a TTL counts as expiring last.
private struct DeadlineCondition {
    private var onlyWithout = false
    private var onlyWith = false
    private var onlyLater = false
    private var onlyEarlier = false

    init(_ call: inout CommandCall) throws(KVError) {
        while !call.isEmpty {
            if call.take("NX") {
                onlyWithout = true
            } else if call.take("XX") {
                onlyWith = true
            } else if call.take("GT") {
                onlyLater = true
            } else if call.take("LT") {
                onlyEarlier = true
            } else {
                throw KVError("ERR Unsupported option \(call.next().text)")
            }
        }
        guard !onlyWithout || !onlyWith && !onlyLater && !onlyEarlier else {
            throw KVError("ERR NX and XX, GT or LT options at the same time are not compatible")
        }
        guard !onlyLater || !onlyEarlier else {
            throw KVError("ERR GT and LT options at the same time are not compatible")
        }
    }

    func holds(for old: Int64?, _ new: Int64) -> Bool {
        guard let old else { return !onlyWith && !onlyLater }
        return !onlyWithout && (!onlyLater || new > old) && (!onlyEarlier || new < old)
    }
}

extension ExpiryCommands {
    /// The remaining TTL in milliseconds; -2 if the key does not exist, and -1 if it has no TTL.
    ///
    /// The store's time stands still while nothing is written, but a TTL should keep counting down. So this uses the
    /// caller's `now`. A TTL that reaches 0 here does not remove the key: only the log's time does.
    fileprivate static func timeToLive(of key: Key, at now: Int64, in keyspace: borrowing Keyspace)
        -> Int64
    {
        guard let entry = keyspace.inspect(key) else { return -2 }
        return entry.hasDeadline ? max(0, entry.deadline - now) : -1
    }

    /// Redis' `expireGenericCommand`: a deadline that has passed removes the key.
    fileprivate static func expire(
        _ key: Key, at deadline: Int64, if condition: DeadlineCondition, in keyspace: inout Keyspace
    ) -> KVReply {
        guard let position = keyspace.find(key) else { return .integer(0) }
        let old = position.entry.hasDeadline ? position.entry.deadline : nil
        guard condition.holds(for: old, deadline) else { return .integer(0) }
        if deadline <= keyspace.now {
            keyspace.remove(key, at: position)
        } else {
            keyspace.setDeadline(of: key, at: position, to: deadline)
        }
        return .integer(1)
    }

    fileprivate static func persist(_ key: Key, in keyspace: inout Keyspace) -> KVReply {
        guard let position = keyspace.find(key), position.entry.hasDeadline else {
            return .integer(0)
        }
        keyspace.setDeadline(of: key, at: position, to: nil)
        return .integer(1)
    }
}
