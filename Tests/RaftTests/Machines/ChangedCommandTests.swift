// SPDX-License-Identifier: Apache-2.0

import Fuzzing
import Raft
import RaftSimulation
import SwiftRaftPlatform
import Testing

private struct Tally<Command: Codable & Sendable>: StateMachine, Codable {
    var count = 0
    init(_: Void) {}
    mutating func apply(_: Command, _: ApplyContext) -> Int {
        count += 1
        return count
    }
}

/// A ledger that only counts its commands.
private final class DurableTally<Request: Codable & Sendable>: LedgerFiles, DurableStateMachine {
    typealias Command = Request
    typealias Output = Int

    func apply(_: Command, _: ApplyContext) -> Int {
        contents.lines.append("")
        return contents.lines.count
    }
}

private enum Released: Codable { case add(item: String, note: String?), ping }
private enum RenamedField: Codable { case add(name: String, note: String?), ping }
private struct AlsoWireCodable: Codable, WireCodable {
    let name: String
    init(from reader: inout ByteReader) throws(DecodingFailure) { name = try String(from: &reader) }
    func write(to writer: inout ByteWriter) { name.write(to: &writer) }
}
private enum RequiredField: Codable { case add(item: String, note: String?, count: Int), ping }
private enum RenamedCase: Codable { case insert(item: String, note: String?), ping }
private enum ChangedType: Codable { case add(item: Int, note: String?), ping }
private enum RenamedOptional: Codable { case add(item: String, comment: String?), ping }
private enum AddedOptional: Codable { case add(item: String, note: String?, count: Int?), ping }

/// A program whose `Codable` commands no longer fit the log is found at its start, or by the upgrade check.
@Suite(.timeLimit(.minutes(1)))
struct ChangedCommandTests {
    private let add = Released.add(item: "nail", note: "rusty")

    /// A stopped member whose log has an `add` before the given number of snapshots.
    private func makeMember<Machine: StateMachine>(
        _: Machine.Type, _ environment: Machine.Environment, snapshots: Int, isLarge: Bool = false
    ) async throws -> MachineGroup<Machine> where Machine.Command == Released {
        let group = try MachineGroup<Machine>(environment)
        if isLarge {
            group.configure = {
                ($0.options.commandBytes, $0.options.largeCommandBytes) = (16, 1000)
            }
        }
        let node = try group.start()
        try await node.snapshot()
        _ = try await node.propose(add, as: CommandToken([1]))
        for _ in 0..<snapshots {
            _ = try await node.propose(.ping)
            try await node.snapshot()
        }
        try await group.stop()
        return group
    }

    private func expectRefusal<Old, New: StateMachine>(
        of _: New.Type, _ environment: New.Environment, after old: MachineGroup<Old>
    ) async throws {
        let segments = try Files.list(old.path() + "/wal").sorted()
        let error = try await MachineGroup<New>(upgrading: old, environment).failureOfStart()
        #expect(
            error?.code == .undecodableEntry && error?.message.contains("add a new case") == true)
        #expect(try Files.list(old.path() + "/wal").sorted() == segments)
    }

    @Test(arguments: [0, 1])
    func `a program that cannot decode a logged command does not start, and the old one does`(
        snapshots: Int
    )
        async throws
    {
        let old = try await makeMember(Tally<Released>.self, (), snapshots: snapshots)
        try await expectRefusal(of: Tally<RenamedField>.self, (), after: old)
        try await expectRefusal(of: Tally<RequiredField>.self, (), after: old)
        try await expectRefusal(of: Tally<RenamedCase>.self, (), after: old)
        try await expectRefusal(of: Tally<ChangedType>.self, (), after: old)
        #expect(try await old.start().propose(add).output == 2 + snapshots)
        try await old.stop()
    }

    @Test(arguments: [0, 1], [false, true])
    func `a durable state machine is refused before its files are opened`(
        snapshots: Int, isLarge: Bool
    )
        async throws
    {
        let (probe, unused) = (Locked(LedgerFiles.Probe()), Locked(LedgerFiles.Probe()))
        let old = try await makeMember(
            Durable<DurableTally<Released>>.self, probe, snapshots: snapshots, isLarge: isLarge)
        try await expectRefusal(of: Durable<DurableTally<RenamedField>>.self, unused, after: old)
        try await expectRefusal(of: Durable<DurableTally<AlsoWireCodable>>.self, unused, after: old)
        #expect(unused.withLock { $0.opened } == 0)
        #expect(try await old.start().propose(add).output == 2 + snapshots)
        try await old.stop()
    }

    @Test func `a command may change once two snapshots follow its last use`() async throws {
        let old = try await makeMember(Tally<Released>.self, (), snapshots: 2)
        #expect(
            try await MachineGroup<Tally<RenamedCase>>(upgrading: old, ()).failureOfStart() == nil)
    }

    @Test func `a renamed optional property gives a warning, and an added one does not`()
        async throws
    {
        let old = try await makeMember(Tally<Released>.self, (), snapshots: 1)
        func warnings<Command: Codable & Sendable>(of _: Command.Type) async throws -> Int {
            let group = MachineGroup<Tally<Command>>(upgrading: old, ())
            #expect(try await group.failureOfStart() == nil)
            return group.events.withLock { $0 }.count { $0.description.contains("ignores a part") }
        }
        #expect(try await warnings(of: RenamedOptional.self) == 1)
        #expect(try await warnings(of: AddedOptional.self) == 0)
    }

    @Test func `the upgrade check finds each change, also in a durable state machine`() {
        func isFound<Command: Codable & Sendable>(_ command: Command) -> [Bool] {
            let probe = Locked(LedgerFiles.Probe())
            return [
                Conformance.upgradeFailure(
                    from: Tally<Released>.self, to: Tally<Command>.self, commands: 1
                ) {
                    _ in command
                },
                Conformance.upgradeFailure(
                    from: (Durable<DurableTally<Released>>.self, probe),
                    to: (Durable<DurableTally<Command>>.self, probe), commands: 1
                ) { _ in command },
            ].map { $0 != nil }
        }
        #expect(isFound(RenamedField.add(name: "a", note: nil)) == [true, true])
        #expect(isFound(RequiredField.add(item: "a", note: nil, count: 1)) == [true, true])
        #expect(isFound(RenamedCase.insert(item: "a", note: nil)) == [true, true])
        #expect(isFound(ChangedType.add(item: 1, note: nil)) == [true, true])
        #expect(isFound(AddedOptional.add(item: "a", note: "b", count: 1)) == [false, false])
    }
}
