// SPDX-License-Identifier: Apache-2.0

import KVStateMachine
import RESP
import Raft

/// Applies one command per line to a ``StorePair`` that has keys of every type.
///
/// `SAVE` restarts from a snapshot, and `WAIT n` lets n milliseconds pass. `SELECT`, `MULTI` and `EXEC` work as usual.
struct CommandTarget: FuzzTarget {
    let name = "commands"

    private static let snapshot = Result {
        let stores = try StorePair()
        for words in CommandFuzzer.furnishing { try stores.apply(try KVCommand(words)) }
        return try stores.restart()
    }

    var derivedSeeds: [[UInt8]] {
        (0..<20).map { seed in Self.lines(60, seed: seed, where: Self.isLogged) }
    }

    func line(seed: UInt64) -> [UInt8]? { Self.lines(1, seed: seed, where: Self.isLogged) }

    private static func isLogged(_ spec: CommandSpec) -> Bool {
        spec.kind == .read || spec.kind == .write
    }

    /// Generates inline commands from the command table. Some are called through a function.
    static func lines(_ count: Int, seed: UInt64, where isWanted: (CommandSpec) -> Bool) -> [UInt8]
    {
        var fuzzer = CommandFuzzer(seed: seed)
        func quoted(_ word: [UInt8]) -> [UInt8] {
            let isPlain = !word.isEmpty && word.allSatisfy { $0 > 34 }
            return isPlain ? word : String(decoding: word, as: UTF8.self).debugDescription.bytes
        }
        let lines = (0..<count).map { _ in
            let caller = fuzzer.chance(10) ? "FCALL a 0".words : []
            return Array(
                (caller + fuzzer.words(where: isWanted).map(quoted)).joined(separator: [32]))
        }
        return Array(lines.joined(separator: [10]))
    }

    /// The words of the first 300 lines. More commands would cost time without being deeper or wider.
    static func commands(in input: [UInt8]) -> [[[UInt8]]] {
        input.split(separator: 10, maxSplits: 300).prefix(300)
            .compactMap { InlineArguments.split(Array($0)) }.filter { !$0.isEmpty }
    }

    func run(_ input: [UInt8]) throws -> Bool {
        let stores = try StorePair(snapshot: Self.snapshot.get())
        var database: UInt8 = 0
        var transaction: Transaction?
        var isAccepted = false
        for words in Self.commands(in: input) where !stores.isLarge {
            let number = words.last.flatMap { UInt32(String(decoding: $0, as: UTF8.self)) } ?? 0
            switch String(decoding: words[0], as: UTF8.self) {
            case "SAVE": try stores.restart()
            case "WAIT": stores.now += Int64(number)
            case "SELECT": database = UInt8(number % 16)
            case "MULTI": transaction = Transaction()
            case "EXEC": if let queued = transaction.take() { try stores.apply(KVCommand(queued)) }
            default:
                guard let id = CommandID(named: words[0]),
                    let command = try? KVCommand(words, database: database)
                else { continue }
                isAccepted = true
                var writer = ByteWriter()
                command.write(to: &writer)
                transaction?.append(id, writer.bytes)
                if transaction == nil { try stores.apply(command) }
            }
        }
        if !stores.isLarge { try stores.restart() }
        return isAccepted
    }
}
