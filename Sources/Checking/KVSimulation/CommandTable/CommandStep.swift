// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP

/// Some commands that the ``CommandTableClient`` runs as one call, which is safe to repeat.
struct CommandStep {
    enum Form: Equatable {
        /// One write, or any number of reads.
        case plain
        case transaction
        /// The words before the number of keys, such as `EVAL` and a script.
        case script([String], declaresAllKeys: Bool)
    }

    /// What the reference store does.
    enum Reference: Equatable {
        case same
        /// The same, and every machine version has to agree with it.
        case sameInAllVersions
        /// The same, and no fault excuses a difference.
        case sameWithoutFaults
        /// Nothing, and the reply does not matter.
        case nothing
        /// Nothing, because the script ends at a limit and is undone.
        case undone
        /// The second command is `PERSIST`, whose reply tells whether its key has expired.
        case afterExpiry
        /// The same, but the step sets a TTL that ends at once, so the time of its events is unknown.
        case startsExpiry
        /// The cluster repeats the step until its reply is 0.
        case awaitsExpiry
        /// The cluster repeats the step for a while if slots are moving. Then its keys are compared.
        case awaitsMoves
    }

    let commands: [[String]]
    var form: Form = .plain
    var reference: Reference = .same
    var query: IndexQuery?
    /// After the step, the client asks for a move of this key's slot.
    var keyToMove: String?
    /// nil for the client's usual database.
    var database: UInt8?

    /// Runs the commands in `ARGV`, each after its number of words.
    private static var loop: String {
        "local r, i = {}, 1 while i <= #ARGV do local n = tonumber(ARGV[i]) r[#r + 1] = redis.pcall(unpack(ARGV, i + 1, i + n)) i = i + n + 1 end "
    }
    static var script: String { loop + "return r" }
    static var undoneScript: String { loop + "redis.call('SRANDMEMBER', KEYS[1], -2000000)" }
    static var library: String {
        "#!lua name=steps\nlocal function run(KEYS, ARGV) \(script) end redis.register_function('write', run) "
            + "redis.register_function{function_name = 'read', callback = run, flags = {'no-writes'}}"
    }

    var keys: [String] {
        Set(commands.joined().filter(KeyPool.isKey)).sorted()
    }

    var writes: Bool {
        commands.contains { words in
            guard let id = words.commandID, !id.spec.usesIndexes, id.isScript || !id.isScripting
            else { return false }
            return id.kind == .write || words.contains("STORE") || words.contains("STOREDIST")
        }
    }

    var usesOtherDatabase: Bool { commands.contains { $0[0] == "MOVE" || $0.contains("DB") } }

    /// True if its effect depends on chance or on the time.
    var isUnpredictable: Bool {
        reference != .undone
            && commands.contains { $0[0] == "SPOP" || $0[0] == "XADD" && $0.contains("*") }
    }

    /// - Parameter number: Makes the token of a write.
    func pipeline(_ number: Int) -> [[String]] {
        let token: [String] = writes ? ["KV.IDEM", "step-\(number)", "PX", "3600000"] : []
        switch form {
        case .plain: return commands.map { token + $0 }
        case .transaction: return [["MULTI"]] + commands + [token + ["EXEC"]]
        case .script(let head, let declaresAllKeys):
            var tags: Set<Substring> = []
            let declared: [String] = keys.filter {
                tags.insert($0.suffix(3)).inserted || declaresAllKeys
            }
            let arguments: [String] = commands.flatMap { ["\($0.count)"] + $0 }
            return [token + head + ["\(declared.count)"] + declared + arguments]
        }
    }

    /// One reply for each command.
    func results(in replies: [Value]) -> [Value] {
        guard form != .plain, let last = replies.last else { return replies }
        return last.elements ?? commands.map { _ in last }
    }
}
