// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import Testing

@testable import KVStateMachine

extension StoreBench {
    /// What tells the states of a database's keys apart.
    fileprivate func marks(in database: UInt8) -> [[UInt8]: UInt64] {
        var keys: [[UInt8]] = []
        _ = KeyCursor().showKeys(of: store, in: database) {
            keys.append($0.key)
            return true
        }
        var marks: [[UInt8]: UInt64] = [:]
        for key in keys {
            marks[key] = key.withView { key in
                store.databases.read(database) { $0.peek(Key(key))?.stateDigest(KeyHash(key)) }
            }
        }
        return marks
    }
}

@Suite struct `Every command in slices` {
    private static let size = ScenarioBench.Size(count: 40 * ScenarioBench.Size.factor, padding: 60)

    @Test func `has a scenario`() {
        let covered = Set(
            CommandScenarios.all.compactMap { CommandScenarios.command(of: $0)?.name })
        let commands = CommandID.all.filter { $0.kind == .read || $0.kind == .write }
        // These need a sharded store. `GroupBench` applies them both whole and in slices.
        // Only database 0 has indexes. `Every query` does the same for their commands.
        let exempt: [String] =
            (ShardCommands.all + OrderStamp.all + SearchCommands.all + CrossGroupCommands.all
            + GuestCommands.all)
            .map(\.name.description)
        #expect(commands.map(\.name).filter { !covered.contains($0) } == exempt)
        #expect(CommandScenarios.all.filter { CommandScenarios.command(of: $0) == nil } == [])
    }

    @Test(arguments: quickSample(CommandScenarios.groups))
    func `gives the reply, the state and the events that it gives in one piece`(group: String)
        throws
    {
        let whole = try ScenarioBench(Self.size, stepsAtOnce: 3)
        let sliced = try ScenarioBench(Self.size, stepsAtOnce: 3)
        for (line, id) in CommandScenarios.inGroup(group) {
            for (route, database) in zip(CommandRoute.allCases, [0, 1, 0] as [UInt8]) {
                _ = try sliced.prepare(line, in: database)
                let words = try whole.prepare(line, in: database)
                guard let command = try route.command(words, id, in: database) else { continue }
                let expected = CommandObservation(command, on: whole.bench, steps: nil)
                let found = CommandObservation(command, on: sliced.bench, steps: 3)
                #expect(expected.reply.text == nil, "\(line), \(route)")
                let isSame = (found.reply == expected.reply, found.events == expected.events)
                #expect(isSame.0, "the reply of \(line), \(route)")
                #expect(isSame.1, "the events of \(line), \(route)")
                #expect(found.stateHash == expected.stateHash, "\(line), \(route)")
                // Else one difference would be reported for all that follow.
                try #require(isSame.0 && found.stateHash == expected.stateHash)
            }
        }
        sliced.bench.store._checkInvariants()
    }

    @Test(arguments: quickSample(CommandScenarios.groups))
    func `reports each key that it changes in any database, once`(group: String) throws {
        let scene = try ScenarioBench(Self.size, stepsAtOnce: 3)
        for (line, id) in CommandScenarios.inGroup(group) where id.kind == .write {
            for (route, database) in zip(CommandRoute.allCases, [1, 0, 1] as [UInt8]) {
                let words = try scene.prepare(line, in: database)
                guard let command = try route.command(words, id, in: database) else { continue }
                let before = (0...2).map(scene.bench.marks)
                let events = CommandObservation(command, on: scene.bench, steps: 3).events
                for number: UInt8 in 0...2 {
                    let its = events.filter { $0.database == number }
                    if its.contains(where: { $0.kind == .replaced }) { continue }
                    let (old, new) = (before[Int(number)], scene.bench.marks(in: number))
                    let changed = Set(old.keys).union(new.keys).filter { old[$0] != new[$0] }
                    #expect(Set(its.map(\.key)) == changed, "\(line), \(route), database \(number)")
                    // A list that is rotated is popped and pushed.
                    let isRotation =
                        id.spec.keys.last == 2 && line.contains("list list") && group == "list"
                    #expect(its.count == changed.count * (isRotation ? 2 : 1), "\(line), \(route)")
                }
            }
        }
    }
}
