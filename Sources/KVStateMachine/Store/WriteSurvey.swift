// SPDX-License-Identifier: Apache-2.0

/// What a gateway has to know about a command for the log while disks are full or cluster time is in doubt.
package struct WriteSurvey {
    /// False for a step that ends a transaction across groups, and for administration. Those must always pass.
    package private(set) var isOptional: Bool = false
    /// Whether it has a command that removes data.
    package private(set) var removes: Bool = false
    /// Whether it deletes a key that exists, and does nothing else.
    package var deletesKey: Bool { findsKey && onlyDeletes }
    private var findsKey: Bool = false
    private var onlyDeletes: Bool = true
    /// True for one group's part of a command, whose data may be in another group.
    private var isPart: Bool = false
    package private(set) var hasScripts: Bool = false
    /// The absolute expiry times in its arguments, in milliseconds.
    package private(set) var expiryTimes: [Int64] = []

    private static let removals: [Substring] = """
        hdel hgetdel lpop rpop lmpop blpop brpop blmpop lrem ltrim srem spop zrem zpopmin zpopmax zmpop bzpopmin bzpopmax \
        bzmpop zremrangebyscore zremrangebyrank zremrangebylex xdel xdelex xackdel xack xtrim json.del json.forget json.clear \
        json.arrpop json.arrtrim delex delifeq 
        """.split(separator: " ")

    /// - Parameter arguments: In their log format.
    package init(
        _ command: CommandID, _ arguments: UnsafeRawBufferPointer, in store: borrowing KVStore
    ) {
        let call: CommandCall = CommandCall(command, unsafe ByteView(arguments), now: 0)
        guard command.spec.number == TransactionStep.number else {
            addAll(of: call, in: store)
            return
        }
        guard let part = TransactionStep(call)?.part else { return }
        isPart = true
        part.commands.withCall(at: 0) { addAll(of: $0, in: store) }
    }

    private mutating func addAll(of call: CommandCall, in store: borrowing KVStore) {
        guard call.command.kind == .transaction else { return add(call, in: store) }
        var rest: CommandCall = call
        while !rest.isEmpty {
            if case .command(let item) = rest.item() {
                add(item, in: store)
            } else {
                onlyDeletes = false
            }
        }
    }

    private mutating func add(_ call: CommandCall, in store: borrowing KVStore) {
        if !call.command.spec.flags.contains(.admin) { isOptional = true }
        if call.command.isWritingScript { hasScripts = true }
        let (name, arguments): (String, [ByteView]) = (call.command.name, call.allArguments)
        func namesKey() -> Bool {
            store.databases.read(call.command.database) { keyspace in
                arguments.contains { keyspace.storedEntry(Key($0)) != nil }
            }
        }
        if !["flushall", "flushdb", "del", "unlink", "getdel"].contains(name) {
            onlyDeletes = false
        }
        switch name {
        case "flushall": (removes, findsKey) = (true, true)
        case "flushdb":
            removes = true
            if isPart || store.databases.read(call.command.database, { $0.count > 0 }) {
                findsKey = true
            }
        case "del", "unlink", "getdel":
            removes = true
            if namesKey() { findsKey = true }
        case "expireat", "hexpireat": addExpiry(arguments.dropFirst().first, unit: 1000)
        case "pexpireat", "hpexpireat": addExpiry(arguments.dropFirst().first, unit: 1)
        case "restore" where arguments.contains(where: { $0.matches("ABSTTL") }):
            addExpiry(arguments.dropFirst().first, unit: 1)
        case "set", "getex", "msetex", "hsetex", "hgetex", "increx":
            for (option, time) in zip(arguments, arguments.dropFirst())
            where option.matches("EXAT") || option.matches("PXAT") {
                addExpiry(time, unit: option.matches("EXAT") ? 1000 : 1)
            }
        case "ft.dropindex": removes = true
        case _: if Self.removals.contains(name[...]), isPart || namesKey() { removes = true }
        }
    }

    private mutating func addExpiry(_ argument: ByteView?, unit: Int64) {
        guard let argument, argument.count < 16, let time = Int64(argument.text) else { return }
        expiryTimes.append(time * unit)
    }
}
