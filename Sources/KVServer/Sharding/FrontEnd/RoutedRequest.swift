// SPDX-License-Identifier: Apache-2.0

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
    let target: ConnectionRouter.Target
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
    /// When it was last sent again.
    var sentAt: UInt64 = 0

    init(
        reply: UInt32, version: ProtocolVersion, body: Request.Body, details: RequestDetails?,
        bytes: [UInt8], target: ConnectionRouter.Target, isForwarded: Bool
    ) {
        self.reply = reply
        self.version = version
        self.body = body
        self.details = details
        self.bytes = bytes
        self.target = target
        self.isForwarded = isForwarded
    }

    var byteCount: Int { bytes.count + 128 }

    /// - Parameter user: nil if the user has been deleted.
    func recheck(as user: User?) {
        let request: Request = Request(
            reply: reply, version: version, bytes: bytes.indices, body: body)
        guard let user, unsafe bytes.withUnsafeBytes({ unsafe request.isPermitted(for: user, $0) })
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
