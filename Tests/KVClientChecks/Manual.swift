// SPDX-License-Identifier: Apache-2.0

// swift-format-ignore-file

import KVClient

/// The examples of docs/reference/swift-client.md. `readme.py` compares them line by line.
func manual(_ client: KVClient) async throws {
    struct User: Codable { var name: String; var visits = 0 }

    try await client.set("user:1", to: User(name: "Ann"), expires: .after(.seconds(3600)))
    let user = try await client.get("user:1", as: User.self)
    try await client.hset("stock", fields: ["apples": 12, "pears": 3])
    let stock = try await client.hgetall("stock", as: Int.self)
    try await client.zadd("scores", members: [("ann", 7), ("bob", 9)])
    let best = try await client.zrange("scores", reversed: true, limit: 0..<10)
    for try await key in client.scan(matching: "user:*") { print(key) }

    let (count, name) = await client.pipeline(KV.incr("count"), KV.hget("user", field: "name"))
    print(try count.get(), try name.get() ?? "nobody")

    try await client.transaction(KV.decr("stock:apples"), KV.rpush("orders", elements: ["apples"]))

    try await client.transaction(watching: ["user:1"]) { transaction in
        guard var user = try await client.get("user:1", as: User.self) else { return }
        user.visits += 1
        try await transaction.commit(KV.set("user:1", to: user, expires: .unchanged))
    }

    let script = "return redis.call('HINCRBY', KEYS[1], ARGV[1], ARGV[2])"
    let left = try await client.eval(script, keys: ["stock"], arguments: ["apples", -2], as: Int.self)

    while let order = try await client.blmove("orders", to: "packing:1", timeout: .milliseconds(100)) {
        try await client.transaction(KV.incr("packed:\(order)"), KV.lrem("packing:1", element: order, count: 1))
    }

    let news = try await client.subscribe(to: ["news"])
    try await client.publish("hello", to: "news")
    for try await event in news.prefix(1) {
        switch event {
        case .message(let message): print(try message.value(as: String.self))
        case .reconnected: print("messages may have been lost")
        }
    }

    var users: [String: User] = [:]
    for try await change in try await client.changes(prefix: "user:") {
        switch change.kind {
        case .begin: users = [:]
        case .key, .set: users[change.key] = try change.value(as: User.self)
        case .deleted, .expired: users[change.key] = nil
        case .ready: print("\(users.count) users")
        }
        if change.kind == .ready { break }    // remove this line to keep following
    }

    try await client.withLock("lock:report") { lock in
        print("send this token with writes to other systems:", lock.fencingToken)
        try await lock.transaction(KV.incr("reports"))    // runs only while the lock is held
    }

    expect(user?.name, "Ann")
    expect(stock, ["apples": 12, "pears": 3])
    expect(best, ["bob", "ann"])
    expect(left, 10)
    expect(users.mapValues(\.visits), ["user:1": 1])
    expect(try await client.mget(keys: ["packed:apples", "reports"]), ["1", "1"])
}
