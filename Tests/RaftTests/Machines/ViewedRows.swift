// SPDX-License-Identifier: Apache-2.0

import Raft
import RaftTransport
import SwiftRaftPlatform

/// Blocks a thread of the library until the test releases it.
struct Blocker: Sendable {
    private let entries = Locked(0)
    private let gate = Gate()

    /// How many calls have blocked so far.
    var count: Int { entries.withLock { $0 } }

    func block() {
        entries.withLock { $0 += 1 }
        gate.wait()
    }

    func release() { gate.open() }

    func waitForEntries(_ wanted: Int = 1) async throws { try await waitUntil { count >= wanted } }
}

/// ``FileRows`` with two read views, which are copies of the rows.
final class ViewedRows: ReadViewStateMachine {
    struct Probe {
        var (openViews, mostViews) = (0, 0)
        /// For each instance that was released, how many views were open then.
        var viewsAtRelease: [Int] = []
        var failsToOpenViews = false
        /// Blocks every command.
        var commandBlocker: Blocker?
    }

    final class View: Sendable {
        let rows: [Int]
        let interrupts = Locked(0)
        private let onInterrupt = Locked<(@Sendable (Int) -> Void)?>(nil)
        private let probe: Locked<Probe>

        init(_ rows: [Int], _ probe: Locked<Probe>) {
            (self.rows, self.probe) = (rows, probe)
            probe.withLock {
                $0.openViews += 1
                $0.mostViews = max($0.mostViews, $0.openViews)
            }
        }

        deinit { probe.withLock { $0.openViews -= 1 } }

        /// Returns the rows once the blocker is released, or the view has been interrupted so many times.
        func rows(after blocker: Blocker, orInterrupts limit: Int = 1) -> [Int] {
            onInterrupt.withLock { $0 = { if $0 >= limit { blocker.release() } } }
            blocker.block()
            return rows
        }

        fileprivate func interrupt() {
            let count = interrupts.withLock {
                $0 += 1
                return $0
            }
            onInterrupt.withLock { $0 }?(count)
        }
    }

    static var maximumReadViews: Int { 2 }

    private let base: FileRows
    private let probe: Locked<Probe>
    var rows: [Int] { base.contents.rows }

    init(directory: String, _ probe: Locked<Probe>) throws {
        base = try FileRows(directory: directory, Locked(FileRows.Probe()))
        self.probe = probe
    }

    deinit { probe.withLock { $0.viewsAtRelease.append($0.openViews) } }

    func makeReadView() throws -> View {
        if probe.withLock({ $0.failsToOpenViews }) { throw RaftError(.inputOutput, "no view") }
        return View(rows, probe)
    }

    static func interrupt(_ view: View) { view.interrupt() }

    func apply(_ command: Int, _ context: ApplyContext) throws -> Int {
        probe.withLock { $0.commandBlocker }?.block()
        return try base.apply(command, context)
    }

    func commit(metadata: [(key: Int64, value: [UInt8]?)]) throws {
        try base.commit(metadata: metadata)
    }

    func metadata(for key: Int64) throws -> [UInt8]? { try base.metadata(for: key) }

    func snapshot() throws -> SnapshotParts { try base.snapshot() }

    static func restore(_ nextPart: SnapshotParts, into directory: String, _: Locked<Probe>) throws
    {
        try FileRows.restore(nextPart, into: directory, Locked(FileRows.Probe()))
    }
}

/// One member of ``ViewedRows`` with the row 1. Only the timeouts that a test sets can expire.
struct ViewedMember: Sendable {
    typealias Machine = Durable<ViewedRows>

    let probe = Locked(ViewedRows.Probe())
    let group: MachineGroup<Machine>
    let node: RaftNode<Machine>
    var counts: ViewedRows.Probe { probe.withLock { $0 } }

    init(_ configure: @escaping (inout ReplicaOptions) -> Void = { _ in }) async throws {
        group = try MachineGroup(probe)
        group.configure = {
            ($0.options.readTimeout, $0.options.proposalTimeout) = (.seconds(600), .seconds(600))
            configure(&$0.options)
        }
        node = try group.start()
        _ = try await node.propose(1)
        // A member's first start opens and releases one more instance, to write the header.
        probe.withLock { $0.viewsAtRelease = [] }
    }

    /// Runs `body` with a client of a service that offers the queries.
    func serve(
        _ queries: [AnyRaftQuery<Machine>], responseTimeout: Duration = .seconds(600),
        _ body: (RaftClient<Machine>) async throws -> Void
    ) async throws {
        let service = try ClientService(node, listen: "127.0.0.1:0", secret: nil, queries: queries)
        let serving = Task { try await service.run() }
        defer { serving.cancel() }
        var options = RaftClientOptions()
        (options.timeout, options.responseTimeout) = (.seconds(600), responseTimeout)
        let client = try RaftClient<Machine>([service.address], options: options)
        defer { client.close() }
        try await body(client)
    }
}

extension Task where Failure == any Error {
    /// The task's value. If the test runs out of time, the task is cancelled with it.
    var outcome: Success {
        get async throws {
            try await withTaskCancellationHandler {
                try await value
            } onCancel: {
                cancel()
            }
        }
    }
}
