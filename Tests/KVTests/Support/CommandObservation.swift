// SPDX-License-Identifier: Apache-2.0

import Raft

@testable import KVStateMachine

/// How a command reaches the store.
enum CommandRoute: CaseIterable {
    case alone, transaction, script

    func command(_ words: [[UInt8]], _ id: CommandID, in database: UInt8) throws -> KVCommand? {
        let command = try KVCommand(words, database: database)
        switch self {
        case .alone: return command
        case .transaction:
            var (transaction, writer, id) = (Transaction(), ByteWriter(), id)
            id.database = database
            command.write(to: &writer)
            transaction.append(id, writer.bytes)
            return KVCommand(transaction)
        case .script:
            guard !id.spec.flags.contains(.noscript) else { return nil }
            let call = ["EVAL", ScenarioBench.script, "0"].map(\.bytes)
            return try KVCommand(call + words, database: database)
        }
    }
}

/// All that clients and other members can observe of a command.
struct CommandObservation {
    struct Event: Hashable {
        let kind: Change.Kind
        let database: UInt8
        let key: [UInt8]
        let cause: UInt16
        let value: [UInt8]?
    }

    let reply: KVReply
    let stateHash: UInt64?
    private(set) var events: [Event] = []

    init(_ command: KVCommand, on bench: StoreBench, steps: Int?) {
        bench.store.news.isWatched = true
        reply = bench.apply(command, steps: steps)
        stateHash = bench.stateHash
        while let changes = bench.store.news.takeChanges() {
            Change.visit(changes.bytes) {
                events.append(
                    Event(
                        kind: $0.kind, database: $0.database, key: $0.key, cause: $0.cause.rawValue,
                        value: $0.value)
                )
            }
        }
        bench.store.news.isWatched = false
    }
}
