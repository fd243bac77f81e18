// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import Raft
internal import Synchronization

/// Proposes the directory's users, functions and scripts in a data group, ahead of a command that needs them.
package final class DefinitionSync {
    /// When to resume the waiting clients, in milliseconds.
    package private(set) var nextCheck: UInt64 = .max
    private let member: MemberState
    private let writes: WriteBatcher
    private let switchboard: Switchboard
    /// The version and the scripts that are on their way through the log, and whether each script will be kept.
    private var proposedVersion: UInt64?
    private var proposedScripts: [String: Bool] = [:]
    private var waiting: WaitList = WaitList()

    /// How long a script waits for this node's directory to catch up with that of the client's node.
    private static var timeout: UInt64 { 1000 }

    init(_ member: MemberState, _ writes: WriteBatcher, _ switchboard: Switchboard) {
        self.member = member
        self.writes = writes
        self.switchboard = switchboard
    }

    /// - Parameter bytes: A script, or a transaction with scripts, as it will stand in the log.
    /// - Returns: nil if the command may be proposed.
    func prepare(_ command: CommandID, _ bytes: UnsafeRawBufferPointer, for ticket: Ticket) -> Step?
    {
        let wanted = ticket.client.outbox.directoryIndex
        let arguments = unsafe UnsafeRawBufferPointer(rebasing: bytes[LogCommand.headerBytes...])
        let names: [String] = unsafe Definitions.scriptNames(in: command, arguments)
        if switchboard.directoryIndex.load(ordering: .acquiring) < wanted.value {
            // This node's directory lags, and may miss a `SCRIPT LOAD`. So an evictable copy of a script suffices only
            // after the timeout.
            let mayWait: Bool = member.now < wanted.since + Self.timeout
            let isComplete: Bool = member.node.inspect { store in
                ticket.route.definitions == DefinitionsStamp(version: store.definitionsVersion)
                    && names.allSatisfy { store.hasScript(named: $0, isKept: mayWait) }
            }
            guard !isComplete else { return nil }
            // The script could run with permissions that have been revoked, or call a function that has been replaced.
            guard mayWait else {
                ticket.refuse(
                    "TRYAGAIN node \(switchboard.node) lacks the latest users, functions or scripts: retry; not executed"
                )
                return .done
            }
            waiting.add(ticket.client)
            nextCheck = min(nextCheck, member.now + 2)
            return .wait
        }
        guard let definitions = switchboard.definitions.withLock({ $0 }) else { return nil }
        let version: UInt64 = definitions.version
        let isOutdated: Bool = member.node.inspect { $0.definitionsVersion } < version
        if isOutdated, proposedVersion != version {
            // The update may flush the scripts.
            (proposedVersion, proposedScripts) = (version, [:])
            cover(.definitionsProposed)
            writes.append(own: definitions.update) { [weak self] _ in
                if self?.proposedVersion == version { self?.proposedVersion = nil }
            }
        }
        for name in names {
            // Commands in flight could evict a cached copy before this command runs, so the group has to keep it too.
            let isKept: Bool = definitions.keepsScript(named: name)
            guard proposedScripts[name] != isKept,
                isOutdated || !member.node.inspect({ $0.hasScript(named: name, isKept: isKept) }),
                let load = definitions.load(scriptNamed: name, in: member.view.machineVersion)
            else { continue }
            cover(.definitionsProposed)
            proposedScripts[name] = isKept
            writes.append(own: load) { [weak self] _ in self?.proposedScripts[name] = nil }
        }
        return nil
    }

    package func resume() {
        guard member.now >= nextCheck else { return }
        nextCheck = .max
        waiting.scheduleAll()
    }
}
