// SPDX-License-Identifier: Apache-2.0

internal import KVGateway
internal import KVStateMachine
internal import RESP
internal import Raft

/// A request that is on its way to a group, kept so that it can be sent again.
final class RoutedRequest {
    /// The number of the reply in the connection's ``ReplyQueue``.
    let reply: UInt32
    let version: ProtocolVersion
    let body: Request.Body
    var details: RequestDetails?
    var bytes: [UInt8]
    let target: RequestTarget
    /// True if the client is never sent to another node for it.
    var isForwarded: Bool
    /// Set for one group's part of a request for all keys.
    var fanOut: FanOut?
    /// Set for a flush, once it has been sent.
    var flush: FlushProgress?
    /// For a cluster client's request for all keys: the ``LedSlots/generation`` in which it was first sent.
    var generation: UInt32?
    /// What a group has to know for `CLIENT TRACKING`.
    var tracked: TrackedRequest?
    /// False once its user has lost a permission that it needs. It is then not sent again.
    private(set) var isPermitted: Bool = true
    var link: GroupLink?
    /// When it is given up, in milliseconds; set when it is first redirected.
    var deadline: UInt64 = .max
    /// When a search was first sent.
    var startedAt: UInt64?
    /// When it was last sent again.
    var sentAt: UInt64 = 0
    /// When a blocking command times out, in milliseconds; nil if it never does, or has not been sent.
    private var timesOutAt: UInt64?
    /// The epoch of a blocking command's last route.
    var epoch: UInt32 = 0
    /// True once it has met a lock. It then waits in the ``LockQueue`` of the group's leader.
    var goesToLeader: Bool = false
    /// True once it has failed as a part of a ``Pipeline``.
    var runsAlone: Bool = false
    /// Its index in its ``Pipeline``.
    var position: Int = 0
    /// True if it has waited while an earlier request timed out, so it does not wait for an election too.
    var isOverdue: Bool = false
    /// Set if a ``GroupOperation`` takes the reply instead of the client.
    var completion: ((Reply) -> Void)?
    /// For ``ConnectionRouter/Target/keys``: the slot of each key.
    private(set) var slots: [UInt16] = []

    init(
        reply: UInt32, version: ProtocolVersion, body: Request.Body, details: RequestDetails?,
        bytes: [UInt8], target: RequestTarget, isForwarded: Bool
    ) {
        self.reply = reply
        self.version = version
        self.body = body
        self.details = details
        self.bytes = bytes
        self.target = target
        self.isForwarded = isForwarded
    }

    var byteCount: Int { bytes.count + Self.overhead }

    static var overhead: Int { 128 }

    /// The command, if it is too large to be in ``bytes``.
    var large: LargeRequest? { details?.large }

    var fingerprint: Fingerprint {
        large?.fingerprint ?? Fingerprint(Array(bytes.dropFirst(LogCommand.headerBytes)))
    }

    /// nil if it is no command of the store, is ``large``, or is a read with invalid arguments.
    var command: KVCommand? {
        guard case .read(let id, _) = body else { return try? bytes.fromWire(KVCommand.self) }
        var writer: ByteWriter = ByteWriter()
        writer.write(id.logged)
        return try? (writer.bytes + bytes).fromWire(KVCommand.self)
    }

    var keys: CommandKeys {
        if case .other(.revisions(let database, let keys, _)) = details {
            return CommandKeys(names: keys, in: database)
        }
        if case .read(let id, _) = body {
            return unsafe bytes.withUnsafeBytes { unsafe CommandKeys(of: id, $0) }
        }
        if let large, let id = body.commandID {
            return unsafe large.withBytes {
                unsafe CommandKeys(
                    of: id, UnsafeRawBufferPointer(rebasing: $0[LogCommand.headerBytes...]))
            }
        }
        return command.map { CommandKeys(of: $0) } ?? CommandKeys(names: [])
    }

    /// Without slots, a request becomes an operation, which locks all groups or reports why it is refused.
    func findSlots(in table: RoutingTable?) {
        if isLong, let table, table.supportsDatabases, table.map.groups.count > 1 {
            // The operation finds the slots of so many keys in slices.
            var isBulk: Bool = false
            unsafe withCall { isBulk = unsafe BulkCommand.isSpread($0, $1, over: table.map.owners) }
            if isBulk { return }
        }
        if bytes.count > BulkCommand.minimumBytes, let all = command.flatMap(BulkCommand.slots) {
            return slots = all
        }
        let keys: CommandKeys = keys
        // A transaction has no keys left if all of its commands were invalid. Any group can answer it.
        if keys.refusal == nil, !keys.usesAllKeys { slots = keys.names.isEmpty ? [0] : keys.slots }
    }

    var identity: RetryIdentity {
        if case .log(let extra) = details { return extra.identity.retryIdentity }
        if case .other(.blocking(_, let extra?, _, _)) = details {
            return extra.identity.retryIdentity
        }
        return .none
    }

    var consistency: ReadConsistency {
        switch body {
        case .read(_, let consistency): consistency
        case .log(let command): command.readConsistency ?? .linearizable
        case .other:
            if case .other(.blocking(_, _, _, isStale: true)) = details {
                .stale
            } else if case .other(.revisions(_, _, let consistency)) = details {
                consistency
            } else {
                .linearizable
            }
        }
    }

    /// True if it is a command with keys or a message, and needs no treatment of its own.
    var mayJoinPipeline: Bool {
        guard !runsAlone, !goesToLeader, tracked == nil, deadline == .max, isPermitted, !isLong,
            let id = body.commandID, !id.spec.isInternal
        else { return false }
        guard case .slot = target else { return isMessage || !slots.isEmpty }
        return id.isOfOneKey || id.name != "scan"
    }

    /// True for a `PUBLISH` behind commands for keys.
    var isMessage: Bool { if case .message = target { true } else { false } }

    /// True if it has to pass the ``LongRequestGate``.
    var isLong: Bool { bytes.count >= 768 << 10 }

    /// The slot that routes a command for one group.
    var slot: UInt16 { if case .slot(let slot) = target { slot } else { slots.first ?? 0 } }

    /// The groups of its keys, in ascending order.
    func groups(by owners: SlotOwners) -> [GroupNumber] {
        group(by: owners).map { [$0] } ?? Set(slots.map { owners[$0].group }).sorted()
    }

    /// Calls `body` with a command of the store, and its arguments in their log format.
    @inline(__always)
    func withCall(_ body: (CommandID, UnsafeRawBufferPointer) -> Void) {
        guard let id = self.body.commandID, !bytes.isEmpty || isRead else { return }
        let start: Int = isRead ? 0 : LogCommand.headerBytes
        unsafe bytes.withUnsafeBytes {
            unsafe body(id, UnsafeRawBufferPointer(rebasing: $0[start...]))
        }
    }

    var mayHaveLongReply: Bool {
        if case .log(let extra) = details, !extra.reads.isEmpty { return true }
        return if case .log(let command) = body {
            command.answerElements != nil || command.hasScripts
        } else { true }
    }

    /// True if it takes a ``GroupOperation``.
    func needsOperation(in table: RoutingTable) -> Bool {
        if goesToLeader, KeyReservation.isNeeded(for: self, in: table) { return true }
        if target == .keys { return group(by: table.map.owners) == nil }
        return target == .allGroups && isForwarded && table.supportsTransactions
            && consistency == .linearizable
            && table.groupsWithKeys(isForwarded: true).count > 1
    }

    /// The group that has all of its keys; nil if there are several, or it is not routed by keys.
    func group(by owners: SlotOwners) -> GroupNumber? {
        if case .slot(let slot) = target { return owners[slot].group }
        if isMessage { return .directory }
        let first: GroupNumber? = slots.first.map { owners[$0].group }
        return slots.allSatisfy { owners[$0].group == first } ? first : nil
    }

    /// - Parameter user: nil if the user has been deleted.
    func recheck(as user: User?) {
        var body: Request.Body = body
        if case .other(.blocking(let command, _, _, _)) = details { body = .log(command) }
        let request: Request = Request(
            reply: reply, version: version, bytes: bytes.indices, body: body)
        guard let user,
            unsafe large?.withBytes({ unsafe request.isPermitted(for: user, $0) })
                ?? bytes.withUnsafeBytes({ unsafe request.isPermitted(for: user, $0) })
        else {
            return isPermitted = false
        }
    }

    var isWrite: Bool {
        if case .log(let command) = body { command.readConsistency == nil } else { isWaiting }
    }

    var isRead: Bool {
        if case .read = body { true } else { false }
    }

    /// True if the request is a blocking command.
    var isWaiting: Bool {
        if case .other(.blocking) = details { true } else { false }
    }

    /// Shortens the timeout of a blocking command by the time since it was first sent. Otherwise every move would restart it.
    func updateTimeout(at now: UInt64) {
        guard case .other(.blocking(let command, let extra, var wait, let isStale)) = details,
            wait.timeout > 0
        else { return }
        guard let end = timesOutAt else { return timesOutAt = now + UInt64(wait.timeout) }
        wait.timeout = Int64(clamping: end > now ? end - now : 1)
        details = .other(.blocking(command, extra, wait, isStale: isStale))
    }

    /// Takes an `XREAD` whose `$` the first group has resolved. The client would send `$` again, and miss entries.
    func continueWaiting(as resolved: [UInt8]) {
        guard resolved != bytes,
            case .other(.blocking(let command, let extra, _, let isStale)) = details,
            let wait = try? BlockingRequest(
                command.id, Array(resolved.dropFirst(LogCommand.headerBytes)))
        else { return }
        bytes = resolved
        details = .other(.blocking(command, extra, wait, isStale: isStale))
        isForwarded = true
    }
}
