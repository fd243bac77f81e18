// SPDX-License-Identifier: Apache-2.0

import Raft
import SwiftRaftPlatform

/// One release of a program with a ``Ledger``.
protocol LedgerRelease: SendableMetatype {
    static var newest: MachineVersion { get }
}

enum Release1: LedgerRelease { static let newest: MachineVersion = 1 }
enum Release2: LedgerRelease { static let newest: MachineVersion = 2 }
enum Release4: LedgerRelease { static let newest: MachineVersion = 4 }

/// The files of a durable state machine that records every change as a line. A subclass adds the hooks.
class LedgerFiles {
    enum Order: Codable {
        case note(String)
        /// Sets a timer, in milliseconds from the command's time.
        case alarm(Int)
        case fail, failForGood
    }

    enum Mistake { case timerInMemory, timerStays, migrationCommits }

    struct Probe {
        /// Every call of a hook, including those whose transaction was lost.
        var calls: [String] = []
        var (opened, transactions, restored) = (0, 0, 0)
        var failingCall: String?
        var mistake: Mistake?
    }

    struct Contents: Codable {
        var lines: [String] = []
        var alarms: [ClusterTime] = []
        var metadata: [Int: [UInt8]] = [:]
    }

    var contents = Contents()
    let probe: Locked<Probe>
    private let directory: String
    private(set) var isInTransaction = false

    required init(directory: String, _ probe: Locked<Probe>) throws {
        (self.directory, self.probe) = (directory, probe)
        probe.withLock { $0.opened += 1 }
        guard Files.exists(directory + "/ledger") else { return }
        var reader = ByteReader(try Files.readAll(directory + "/ledger", limit: 1 << 20))
        contents = try reader.decode()
    }

    func check(_ call: String) throws {
        guard probe.withLock({ $0.failingCall }) == call else { return }
        throw FileRows.Failure(description: "no such table")
    }

    func record(_ call: String) throws {
        guard isInTransaction else { throw FileRows.Failure(description: "no transaction") }
        probe.withLock { $0.calls.append(call) }
        contents.lines.append(call)
        try check(call)
    }

    func beginTransaction() {
        isInTransaction = true
        probe.withLock { $0.transactions += 1 }
    }

    func apply(_ command: Order, _ context: ApplyContext) throws -> String {
        switch command {
        case .note(let text): contents.lines.append(text)
        case .alarm(let delay): contents.alarms.append(context.now + .milliseconds(delay))
        case .fail, .failForGood: throw FileRows.Failure(description: "CHECK constraint failed")
        }
        return "done"
    }

    func commit(metadata: [(key: Int64, value: [UInt8]?)]) throws {
        for (key, value) in metadata { contents.metadata[Int(key)] = value }
        try store()
        isInTransaction = false
    }

    func store() throws {
        let file = try Files.open(directory + "/next", [.write, .create])
        defer { file.close() }
        try Files.pwrite(file, encoded, at: 0)
        try Files.rename(directory + "/next", to: directory + "/ledger")
    }

    private var encoded: [UInt8] {
        var writer = ByteWriter()
        writer.encode(contents)
        return writer.bytes
    }

    func metadata(for key: Int64) -> [UInt8]? { contents.metadata[Int(key)] }

    func snapshot() -> SnapshotParts {
        var rest: [UInt8]? = encoded
        return { rest.take() }
    }

    static func restore(_ nextPart: SnapshotParts, into directory: String, _ probe: Locked<Probe>)
        throws
    {
        probe.withLock { $0.restored += 1 }
        let copy = try LedgerFiles(directory: directory, probe)
        var reader = ByteReader(try nextPart() ?? [])
        copy.contents = try reader.decode()
        try copy.store()
    }
}

/// A ledger with only the requirements of release 0.4.0. It has members of its own with the names of the later hooks.
final class PlainLedger<Release: LedgerRelease>: LedgerFiles, DurableStateMachine {
    static var machineVersions: ClosedRange<MachineVersion> { .first...Release.newest }

    var nextDeadline: ClusterTime? { .zero }
    func advance(to now: ClusterTime) throws { try record("own advance") }
    func migrate(to version: MachineVersion) throws { try record("own migrate") }
}

/// A ledger with all hooks.
final class Ledger<Release: LedgerRelease>: LedgerFiles, MigratingStateMachine, TimerStateMachine {
    private var mistake: Mistake? { probe.withLock { $0.mistake } }
    private var storedAlarms: [ClusterTime] = []

    required init(directory: String, _ probe: Locked<Probe>) throws {
        try super.init(directory: directory, probe)
        storedAlarms = contents.alarms
    }

    static var machineVersions: ClosedRange<MachineVersion> { .first...Release.newest }

    func migrate(to version: MachineVersion) throws {
        try record("v\(version)")
        if mistake == .migrationCommits { try store() }
    }

    var nextDeadline: ClusterTime? {
        get throws {
            try check("deadline")
            if contents.lines.contains("drop timers") {
                throw FileRows.Failure(description: "no such table")
            }
            return contents.alarms.filter {
                mistake != .timerInMemory || !storedAlarms.contains($0)
            }.min()
        }
    }

    func advance(to now: ClusterTime) throws {
        try record("ring")
        if mistake != .timerStays { contents.alarms.removeAll { $0 <= now } }
    }

    func readStateHash() throws -> UInt64? {
        try check("hash")
        return UInt64(contents.lines.count)
    }

    static func label(of command: Order) -> CommandLabel {
        guard case .failForGood = command else { return CommandLabel("ordinary") }
        return CommandLabel("essential", isSkippable: false)
    }

    static func skip(_ command: Order, _ context: ApplyContext) -> String? {
        "skipped at \(context.position)"
    }
}

extension RaftNode {
    func lines<Store: LedgerFiles>() async throws -> [String] where Machine == Durable<Store> {
        try await query { $0.contents.lines }
    }

    func awaitVersion(_ version: MachineVersion) async throws {
        try await waitUntil { await status().machineVersion == version }
    }
}
