// SPDX-License-Identifier: Apache-2.0

import RaftTransport
import SwiftRaftPlatform
import Testing

@testable import Raft

@Suite struct `Containment: commands that only a newer program knows` {
    private struct Old: StateMachine, Codable {
        enum Command: Codable { case add(Int) }

        var total = 0
        init(_: Void) {}
        mutating func apply(_ command: Command, _: ApplyContext) -> Int {
            if case .add(let number) = command { total += number }
            return total
        }
    }

    private struct New: StateMachine, Codable {
        enum Command: Codable {
            case add(Int)
            case declared, undeclared
        }

        static let machineVersions: ClosedRange<MachineVersion> = 1...2
        static func requiredVersion(of command: Command) -> MachineVersion {
            if case .declared = command { 2 } else { 1 }
        }

        var total = 0
        init(_: Void) {}
        mutating func apply(_ command: Command, _: ApplyContext) -> Int {
            if case .add(let number) = command { total += number } else { total = -1 }
            return total
        }
    }

    /// Has a new member propose a command between two ordinary ones, and returns the events of both members.
    private func propose(
        _ command: New.Command, newMemberLeads: Bool
    ) async throws -> [ContainmentEvent.Kind] {
        let (directory, network) = (try TemporaryDirectory(), InMemoryNetwork())
        defer { withExtendedLifetime(directory) {} }
        let events = Locked<[ContainmentEvent.Kind]>([])
        func make<Machine: StateMachine>(_ number: Int) throws -> RaftNode<Machine>
        where Machine.Environment == Void {
            var configuration = NodeConfiguration(member: number, of: ["a", "b"])
            configuration.options.core.setElectionTimeout(.seconds(1))
            let node = try RaftNode<Machine>(
                configuration, transport: network.makeTransport(),
                fileSystem: POSIXFileSystem(directory: "\(directory.path)/\(number)"))
            node.observeContainment { event in events.withLock { $0.append(event.kind) } }
            return node
        }
        let (old, new): (RaftNode<Old>, RaftNode<New>) = (try make(1), try make(2))
        async let oldRun: Void = old.run()
        async let newRun: Void = new.run()
        try await new.ready()
        _ = try await new.transferLeadership(to: newMemberLeads ? new.member : old.member)

        await #expect(throws: ProposalError.rejected(.malformed)) { try await new.propose(command) }
        var batch = ProposalBatch()
        for command in [.add(1), command, .add(2)] {
            batch.append { New.write(command: command, to: &$0) }
        }
        let results = await withCheckedContinuation { done in
            new.submit(batch) { done.resume(returning: $0.map { $0.result.map(\.output) }) }
        }
        #expect(results == [.success(1), .failure(.rejected(.malformed)), .success(3)])
        #expect(try await old.read { $0.total } == 3)
        old.stop()
        new.stop()
        _ = try await (oldRun, newRun)
        return events.withLock { $0 }
    }

    @Test(arguments: [true, false])
    func `a command that needs a later version is rejected alone`(leads: Bool) async throws {
        let events = try await propose(.declared, newMemberLeads: leads)
        #expect(events.first == .versionTooLow(required: 2, active: 1))
    }

    @Test func `an older leader rejects only the command that it cannot decode`() async throws {
        let events = try await propose(.undeclared, newMemberLeads: false)
        #expect(events.first == MemberID(2).map { .undecodable(from: $0) })
    }
}
