// SPDX-License-Identifier: Apache-2.0

package import Raft

/// What a command will probably do to a key that clients can wait for, judged by its words alone.
package struct QueueEffect {
    package let database: UInt8
    package let key: [UInt8]
    /// nil for a script.
    package let type: DataType?
    /// The number of elements that it adds; -1 for a blocking pop.
    package var count: Int
    /// True if the key has an element directly after the command, unless the command fails.
    package var isCertain: Bool
    /// Identifies a script or a command that often adds nothing; nil for a push.
    package var source: UInt64?

    private enum Kind: UInt8 {
        case other, listPush, move, sortedSetAdd, streamAdd, script, pop, blockingPop, container
    }

    /// By command number.
    private static let kinds: [Kind] = {
        let names: [(Kind, String)] = [
            (.listPush, "lpush rpush"), (.move, "lmove rpoplpush"), (.sortedSetAdd, "zadd zincrby"),
            (.streamAdd, "xadd"), (.script, "eval evalsha fcall"),
            (.pop, "lpop rpop lmpop spop zpopmin zpopmax zmpop getdel"),
            (.blockingPop, "blpop brpop blmpop bzpopmin bzpopmax bzmpop"),
        ]
        var kinds: [Kind] = Array(repeating: .other, count: 1 << 12)
        for (kind, list) in names {
            for id in list.split(separator: " ").compactMap({ CommandID(named: Array($0.utf8)) }) {
                kinds[Int(id.spec.number)] = kind
            }
        }
        for number in [Transaction.command.spec.number, SlotEnvelope.number] {
            kinds[Int(number)] = .container
        }
        return kinds
    }()

    /// The most commands of a transaction, or keys of a script, that are examined.
    private static var maximumItems: Int { 256 }

    /// Whether a command replies only with data that it removes.
    package static func isPop(_ command: CommandID) -> Bool { kind(of: command) == .pop }

    /// Calls `body` with the effects of a valid command.
    package static func visit(
        _ command: CommandID, _ arguments: UnsafeRawBufferPointer, _ body: (QueueEffect) -> Void
    ) {
        guard kind(of: command) != .other else { return }
        visit(CommandCall(command, unsafe ByteView(arguments), now: 0), isAlone: true, body)
    }

    /// The same for bytes from the log, which may be invalid.
    package static func visit(logged bytes: ByteReader, _ body: (QueueEffect) -> Void) {
        var (head, whole): (ByteReader, ByteReader) = (bytes, bytes)
        guard let number = try? head.read(UInt16.self), let id = CommandID(logged: number),
            kind(of: id) != .other,
            var command = try? KVCommand(from: &whole)
        else { return }
        if let envelope = command.envelope { command = KVCommand(checked: envelope.contents) }
        command.withCall(at: 0) { visit($0, isAlone: false, body) }
    }

    private static func kind(of command: CommandID) -> Kind {
        let number: Int = Int(command.spec.number)
        return number < kinds.count ? kinds[number] : .other
    }

    private static func visit(_ call: CommandCall, isAlone: Bool, _ body: (QueueEffect) -> Void) {
        var rest: CommandCall = call
        func add(
            _ key: [UInt8], _ type: DataType?, count: Int = 1, isCertain: Bool = false,
            source: UInt64? = nil
        ) {
            body(
                QueueEffect(
                    database: call.command.database, key: key, type: type, count: count,
                    isCertain: isCertain && isAlone, source: source))
        }
        switch kind(of: call.command) {
        case .other, .pop: break
        case .listPush: add(rest.next().bytes, .list, count: rest.count, isCertain: true)
        case .move:
            _ = rest.next()
            add(rest.next().bytes, .list, source: UInt64(call.command.spec.number))
        case .sortedSetAdd:
            add(rest.next().bytes, .sortedSet, count: rest.count / 2, isCertain: rest.count == 2)
        case .streamAdd: add(rest.next().bytes, .stream, isCertain: !rest.take("NOMKSTREAM"))
        case .script:
            let script: UInt64 = ValueDigest(rest.next()).rawValue
            var left: Int = min(Int(clamping: (try? rest.integer()) ?? 0), maximumItems)
            while left > 0, !rest.isEmpty {
                add(rest.next().bytes, nil, source: script)
                left -= 1
            }
        case .blockingPop:
            guard !isAlone else { return }
            for key in CommandKeys(of: call).names.prefix(maximumItems) {
                add(key.name, nil, count: -1)
            }
        case .container:
            guard call.command.kind == .transaction else { return }
            var left: Int = maximumItems
            while left > 0, !rest.isEmpty {
                left -= 1
                guard case .command(let item) = rest.item(), kind(of: item.command) != .container
                else { continue }
                visit(item, isAlone: false, body)
            }
        }
    }
}
