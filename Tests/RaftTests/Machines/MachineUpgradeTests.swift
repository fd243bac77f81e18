// SPDX-License-Identifier: Apache-2.0

import RaftSimulation
import Testing

@testable import Raft

private struct Released: StateMachine, Codable {
    enum Command: Codable { case add }
    struct Output: Codable { let total: UInt64 }
    var stateHash: UInt64? = 0
    init(_: Void) {}
    mutating func apply(_: Command, _: ApplyContext) -> Output {
        stateHash? += 1
        return Output(total: stateHash ?? 0)
    }
}

/// Adds two commands, of which only one names its version, and a property of the output.
private struct Upgraded: StateMachine, Codable {
    enum Command: Codable { case add, declared, forgotten }
    struct Output: Codable {
        let total: UInt64
        let note: String?
    }
    static var machineVersions: ClosedRange<MachineVersion> {
        MachineVersion(1)...MachineVersion(2)
    }
    static func requiredVersion(of command: Command) -> MachineVersion {
        MachineVersion(command == .declared ? 2 : 1)
    }
    var stateHash: UInt64? = 0
    init(_: Void) {}
    mutating func apply(_: Command, _: ApplyContext) -> Output {
        stateHash? += 1
        return Output(total: stateHash ?? 0, note: "new")
    }
}

struct MachineUpgradeTests {
    @Test func `a new command must name its version`() {
        func failure(with command: Upgraded.Command) -> SimulationFailure? {
            Conformance.upgradeFailure(from: Released.self, to: Upgraded.self, commands: 60) {
                $0.next(below: 2) == 0 ? .add : command
            }
        }
        #expect(failure(with: .declared) == nil)
        #expect(failure(with: .forgotten)?.diagnosis?.fix.contains("requiredVersion(of:)") == true)
    }

    @Test func `a new property of a cached output does not change the state checksum`() throws {
        func checksum<Machine: StateMachine>(_: Machine.Type, _ command: Machine.Command) throws
            -> UInt64? where Machine.Environment == Void
        {
            var batch = ProposalBatch(.open(lifetime: .seconds(60)))
            batch.append(as: CommandToken(Array("token".utf8))) {
                Machine.write(command: command, to: &$0)
            }
            batch.append(
                as: SessionStamp(session: SessionID(1), sequence: 1, acknowledgedThrough: 0)
            ) { Machine.write(command: command, to: &$0) }
            let entry = LogEntry(
                kind: .commands, group: .first, term: Term(1), index: LogIndex(1), time: .zero,
                commandCount: 3,
                commands: batch.stamped(stream: StreamID(rawValue: 1 << 63), first: 1).map {
                    $0.bytes[...]
                })
            var applier = Applier<Machine>(())
            #expect(try applier.apply(entry, awaiting: nil)?.outputs.count == 3)
            guard case .hash(let hash) = applier.digest(mayTakeLong: false) else { return nil }
            return hash
        }
        let old: UInt64 = try #require(try checksum(Released.self, .add))
        #expect(try checksum(Upgraded.self, .add) == old)
    }
}
