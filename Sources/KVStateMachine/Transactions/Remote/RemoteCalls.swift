// SPDX-License-Identifier: Apache-2.0

/// Determines the replies that the home's commands on ``RemoteKey``s would have with the real values.
///
/// Every command runs on the stand-ins. Its reply is certain if it does not depend on the elements, if a script ignores it, or if the
/// key's group has answered the same calls. Any other reply is a guess, which only serves to find the further calls.
final class RemoteCalls {
    /// A key among the arguments of a command.
    typealias Use = (index: Int, key: RemoteKey)
    /// Takes the reply for the stand-ins, and returns the one for the real values.
    typealias Completion = (KVReply) -> KVReply

    /// True if the results of this round have to be discarded.
    private(set) var hasGuessed: Bool = false
    /// The size of all calls.
    private(set) var byteCount: Int = 0
    private var askedBytes: Int = 0

    /// True if the recorded calls have reached their size limit, so the round should stop.
    var isFull: Bool {
        byteCount > TransactionLimits.replayedBytes
            || askedBytes > TransactionLimits.shippedBytes / 2
    }

    /// Prepares the stand-ins for a command.
    ///
    /// - Parameter hasOneKey: True if the command uses no other key than the first of `uses`.
    func begin(
        _ call: CommandCall, _ uses: [Use], hasOneKey: Bool, ignoresReply: Bool,
        in store: inout KVStore
    ) -> Completion {
        let (command, name): (KVCommand, String) = (KVCommand(call), call.command.name)
        let sources: [Use] = uses.filter { !Self.replaces(call, at: $0.index) }
        if sources.isEmpty {
            for use in uses { matchType(of: use.key, in: &store) }
            return { reply in
                let isKept: Bool =
                    reply.isError
                    || reply == .integer(0) && ["msetnx", "renamenx", "copy"].contains(name)
                for use in uses where !isKept { use.key.isReplaced = true }
                return reply
            }
        }
        if hasOneKey, case .keys = call.command.spec.routing {
            return run(command, on: uses[0].key, ignoresReply: ignoresReply)
        }
        switch name {
        case "exists", "touch": for use in uses { matchType(of: use.key, in: &store) }
        case "rpoplpush", "brpoplpush": return moveElement(uses, isLeft: [false, true], in: &store)
        case "lmove", "blmove":
            return moveElement(
                uses, isLeft: call.allArguments[2...3].map { $0.matches("LEFT") }, in: &store)
        case "smove": return moveMember(call.allArguments[2].bytes, uses, in: &store)
        case _:
            if let choice = KeyChoice(command), choice.isPop {
                return pop(choice, uses, in: &store)
            }
            // After a guess, do not ask for the values for a script's call. The script may make it only because the
            // guess was wrong.
            for use in sources where !hasGuessed || call.turn == 0 { use.key.needsValue = true }
            hasGuessed = true
        }
        return { $0 }
    }

    private static func replaces(_ call: CommandCall, at index: Int) -> Bool {
        switch call.command.name {
        case "del", "unlink", "mset", "msetnx": true
        case "set": call.count == 2
        case "rename", "renamenx", "copy": index == 1
        case "sinterstore", "sunionstore", "sdiffstore", "zinterstore", "zunionstore", "zdiffstore",
            "zrangestore":
            index == 0
        case _: false
        }
    }

    // MARK: One key

    private func run(_ command: KVCommand, on key: RemoteKey, ignoresReply: Bool) -> Completion {
        let effect: CallEffect = CallEffect(command)
        let (isCounted, isMirrored): (Bool, Bool) =
            switch effect {
            case .counts(let kind): (kind == key.kind && key.count != nil, false)
            case .pushes: (key.kind == .list && key.count != nil, false)
            case .inspects, .changesTTL, .appends: (false, key.isMirrored)
            case .adds, .removes, .unknown: (false, false)
            }
        guard
            isCounted || isMirrored
                || ignoresReply && key.hasKind && effect.failsAlike(for: key.kind)
        else {
            let answer: KVReply? = ask(command, of: key)
            return { answer ?? $0 }
        }
        return { [self] reply in
            guard !reply.isError else { return reply }
            if !command.isRead { add(command, to: key) }
            return isCounted ? .integer(key.count ?? 0) : reply
        }
    }

    @discardableResult
    private func add(_ command: KVCommand, to key: RemoteKey) -> KeyOutline.Answer? {
        byteCount += command.byteCount + 16
        return key.add(command)
    }

    /// - Returns: nil if the reply has to be guessed.
    private func ask(_ command: KVCommand, of key: RemoteKey) -> KVReply? {
        let answer: KeyOutline.Answer? = add(command, to: key)
        askedBytes += key.unaskedBytes
        if !isFull {
            key.ask()
            if let reply = answer?.reply { return reply }
        }
        if !hasGuessed, isFull || answer != nil { key.needsValue = true }
        hasGuessed = true
        return nil
    }

    // MARK: Several keys

    private func moveElement(_ uses: [Use], isLeft: [Bool], in store: inout KVStore) -> Completion {
        let place: [UInt8] = Array((isLeft[0] ? "0" : "-1").utf8)
        for (index, key) in uses {
            if key.kind != .list || !key.hasKind { matchType(of: key, in: &store) }
            guard index == 0, let end = ask(key.command("lindex", place), of: key), !end.isError
            else { continue }
            key.setStandIn(to: end.isNull ? nil : .list, in: &store)
            if case .bytes(let element) = end {
                key.changeStandIn(by: key.command("lset", place, element), in: &store)
            }
        }
        return { [self] reply in
            guard case .bytes(let element) = reply else { return reply }
            for (index, key) in uses {
                let end: String = isLeft[index] ? "l" : "r"
                add(
                    index == 0 ? key.command(end + "pop") : key.command(end + "push", element),
                    to: key)
            }
            return reply
        }
    }

    private func moveMember(_ member: [UInt8], _ uses: [Use], in store: inout KVStore) -> Completion
    {
        for (index, key) in uses {
            if index == 0 || key.kind != .set || !key.hasKind { matchType(of: key, in: &store) }
            guard index == 0, key.key.copiedKind(in: store) == .set else { continue }
            let isMember: Bool = ask(key.command("sismember", member), of: key) != .integer(0)
            // Add a dummy member, which keeps the stand-in from becoming empty.
            key.changeStandIn(by: key.command("sadd", member.isEmpty ? [0] : []), in: &store)
            key.changeStandIn(by: key.command(isMember ? "sadd" : "srem", member), in: &store)
        }
        return { [self] reply in
            for (index, key) in uses where reply == .integer(1) {
                add(key.command(index == 0 ? "srem" : "sadd", member), to: key)
            }
            return reply
        }
    }

    /// A pop takes the first key that exists.
    private func pop(_ choice: KeyChoice, _ uses: [Use], in store: inout KVStore) -> Completion {
        var rest: ArraySlice<Use> = uses[...]
        for (index, name) in choice.keys.enumerated() {
            let remote: RemoteKey? = rest.first?.key.key.name == name ? rest.popFirst()?.key : nil
            if let remote { matchType(of: remote, in: &store) }
            guard DatabaseKey(name, in: choice.database).copiedKind(in: store) != nil else {
                continue
            }
            let answer: KVReply? = remote.flatMap { ask(choice.command(for: index), of: $0) }
            return { answer ?? $0 }
        }
        return { $0 }
    }

    /// Gives the stand-in the type of its key, or removes it if the key does not exist.
    private func matchType(of key: RemoteKey, in store: inout KVStore) {
        guard !key.isMirrored else { return }
        guard let type = ask(key.command("type"), of: key) else {
            // Guess that the key still exists, because a large collection is seldom emptied.
            return key.setStandIn(to: key.kind, in: &store)
        }
        key.setStandIn(to: .named(by: type), in: &store)
    }
}

extension RemoteKey {
    fileprivate func command(_ name: String, _ arguments: [UInt8]...) -> KVCommand {
        guard var id = CommandID(named: Array(name.utf8)) else {
            preconditionFailure("there is no '\(name)'")
        }
        id.database = key.database
        return KVCommand(id, checked: [key.name] + arguments)
    }

    fileprivate func setStandIn(to kind: KeyOutline.Kind?, in store: inout KVStore) {
        guard key.copiedKind(in: store) != kind else { return }
        changeStandIn(by: command("del"), in: &store)
        changeStandIn(by: kind?.creation(as: key.name), in: &store)
        noteStandIn(of: kind)
    }

    fileprivate func changeStandIn(by command: KVCommand?, in store: inout KVStore) {
        command?.withCall(at: store.now) { call in
            var call: CommandCall = call.moved(to: Databases.workspace + key.database)
            _ = store.execute(&call)
        }
    }
}

extension DatabaseKey {
    /// The kind of its copy in the ``Workspace``; nil if that does not exist.
    func copiedKind(in store: borrowing KVStore) -> KeyOutline.Kind? {
        name.withView { name in
            store.databases.read(Databases.workspace + database) {
                $0.peek(Key(name)).map { KeyOutline.Kind($0) }
            }
        }
    }
}
