// SPDX-License-Identifier: Apache-2.0

package import KVGateway
internal import RESP
internal import SwiftRaftHTTP

/// One client's connection by HTTP: turns requests into commands for the gateway, and its replies into responses.
///
/// Sans-I/O. Commands go the way that those of Redis clients go, on a connection of the gateway's own: so the same
/// rights, bounds and promises hold. A value is passed on as it comes, in either direction, never held as a whole.
/// Requests that follow each other are answered one by one.
///
/// ```swift
/// session.received(bytes, site)                 // of the client
/// gateway.received(connection, session.takeCommands())
/// session.replied(bytes)                        // of the gateway
/// if let question = session.takeQuestion() { … session.answer(report) }
/// session.send { … }                            // to the client
/// ```
package struct WebSession: ~Copyable {
    private var parser: HTTPRequestParser
    var unread: [UInt8] = []
    var exchange: WebExchange?
    var progress = WebExchange.Progress.over
    private var replies = ReplyReader(limits: ReplyLimits(maximumLineBytes: .max))
    /// Understands the client once it speaks WebSocket.
    var socket: WebSocketParser?
    /// What the gateway was told last of who the client is.
    var credentials: Credentials?
    /// Commands that come before `commands`, each part given to the gateway only when the one before has succeeded; the
    /// first is empty once it was. Behind a wrong password the rest would be carried out for the user `default`, if that
    /// needs none; behind a `MULTI` that was refused, without its condition.
    var gates: [[UInt8]] = []
    /// By which name the client has rightly called this member.
    var knownHost: [UInt8]?
    /// Whether it has ever asked for a stale read.
    var hasReadStale = false
    /// The database that the gateway's connection has selected.
    var database: Int = 0

    /// The value of the `Date` header. The caller keeps it current.
    package var date: String?

    var commands: [UInt8] = []
    var question: WebQuestion?
    var output = WebOutput()
    /// Whether nothing more is taken from the client.
    package internal(set) var isClosing = false
    /// Whether a response was broken off: the client must not take it for a whole one.
    package private(set) var isBroken = false

    /// Whether the client has said that it will send nothing more.
    private var hasInputEnded = false
    private var requestCount = 0
    private var movedBytes = 0
    private var watch = Watch()

    /// Creates a session for a new connection.
    /// - Parameter maximumValueBytes: The longest value that the store takes.
    package init(maximumValueBytes: Int) {
        parser = HTTPRequestParser(limits: HTTPLimits(maximumBodyBytes: maximumValueBytes))
    }

    /// Changes the limit for the values of later requests.
    package mutating func setMaximumValueBytes(_ count: Int) {
        parser.limits.maximumBodyBytes = count
    }

    /// Whether more bytes of the client can be made use of.
    package var wantsInput: Bool {
        if isClosing { return hasRefusedInput }
        if socket != nil { return takesReplies }
        // Who waits for an answer is listened to until it says more: that tells when it is gone, and saves system calls.
        return !hasInputEnded && gates.isEmpty && (goesOnReading || unread.isEmpty)
    }
    /// Whether a request is under way, or the next may begin: not while the client leaves responses lying.
    private var goesOnReading: Bool { exchange == nil ? takesReplies : !progress.isWhole }
    /// False while the request is a `HEAD`.
    var sendsBodies: Bool { exchange?.head.method ?? parser.pendingMethod != .head }
    /// Whether the client gets events.
    package var isWatching: Bool {
        progress.isAnswered && progress.awaited.first == .events
    }
    /// Whether the gateway's replies can be taken.
    package var takesReplies: Bool { output.count < WebOutput.limit }
    /// Whether there is something to send.
    package var hasOutput: Bool { output.count > 0 }
    /// Whether the client sends something that is not wanted any more: it has to be taken before the connection is
    /// closed, or the response may be lost.
    package var hasRefusedInput: Bool {
        guard isClosing, !hasInputEnded else { return false }
        return socket != nil || isReceiving || !unread.isEmpty
    }

    /// Whether the client neither sends nor awaits anything.
    package var isIdle: Bool { exchange == nil && !parser.isInside && !hasOutput }
    /// Whether the client is in the middle of a request.
    package var isReceiving: Bool { exchange == nil ? parser.isInside : !progress.isWhole }
    /// Whether ``goOn(_:)`` may find something to do.
    package var hasUnread: Bool { !unread.isEmpty || !progress.isWhole }
    /// Whether there is something to hand over.
    package var hasCommands: Bool { !(gates.first ?? commands).isEmpty || question != nil }

    /// The client will send nothing more.
    /// - Returns: Whether nothing is owed to it: the connection is over.
    package mutating func inputEnded() -> Bool {
        hasInputEnded = true
        if socket != nil { return !isClosing || !hasOutput }
        guard exchange != nil, progress.isWhole, !isWatching else {
            isClosing = true
            return !hasOutput
        }
        progress.closes = true
        return false
    }

    /// The response to a client that is not admitted; send it and close.
    package static func response(refusing reason: ConnectionRefusal) -> [UInt8] {
        switch reason {
        case .tooManyClients:
            response(
                WebError(
                    .unavailable, "BUSY",
                    "too many connections; try again later or use another member"))
        case .shuttingDown:
            response(
                WebError(
                    .unavailable, "CLUSTERDOWN", "this member is shutting down; try another member")
            )
        }
    }

    /// The response to a client that is overdue in the middle of a request; nil if none is owed. Send it and close.
    package var tooSlow: [UInt8]? {
        guard isReceiving, !isClosing, !hasOutput else { return nil }
        return Self.response(
            WebError(.requestTimeout, "TIMEOUT", "timed out waiting for the rest of the request"),
            date: date)
    }

    private static func response(_ error: WebError, date: String? = nil) -> [UInt8] {
        var session = WebSession(maximumValueBytes: 1)
        session.date = date
        session.fail(error, closes: true)
        var bytes: [UInt8] = []
        _ = unsafe session.send {
            unsafe bytes.append(contentsOf: $0)
            return $0.count
        }
        return bytes
    }

    /// Takes bytes that the client sent.
    package mutating func received(_ bytes: UnsafeRawBufferPointer, _ site: WebSite) {
        movedBytes += bytes.count
        guard !isClosing else { return }
        unsafe unread.append(contentsOf: bytes)
        goOn(site)
    }

    /// Begins what waits, once the request before it is answered.
    package mutating func goOn(_ site: WebSite) {
        if socket != nil { return readMessages() }
        guard hasUnread else { return }
        var bytes: [UInt8] = []
        swap(&bytes, &unread)
        var offset = 0
        var isIncomplete = false
        while !isIncomplete, !isClosing, goesOnReading {
            let result = parser.parse(bytes.span.extracting(offset...))
            switch result {
            case .head(let head, let consumed):
                offset += consumed
                requestCount += 1
                begin(head, site)
            case .body(let range, let consumed):
                takeBody(bytes[offset + range.lowerBound..<offset + range.upperBound])
                offset += consumed
            case .end(let consumed):
                offset += consumed
                progress.isWhole = true
                endRequest()
            case .incomplete: isIncomplete = true
            case .failure(let error): fail(WebError(error), closes: true)
            }
        }
        bytes.removeSubrange(..<offset)
        unread = bytes
    }

    /// What the gateway is to be given; empty if there is nothing.
    package mutating func takeCommands() -> [UInt8] {
        if let first = gates.first {
            gates[0] = []
            return first
        }
        defer { commands = [] }
        return commands
    }

    /// What the shell is to find out, once.
    package mutating func takeQuestion() -> WebQuestion? {
        defer { question = nil }
        return question
    }

    /// Takes bytes of the gateway's replies.
    /// - Returns: How many; the others have to be offered again when the client has taken some.
    package mutating func replied(_ bytes: UnsafeRawBufferPointer) -> Int {
        var taken = 0
        while taken < bytes.count, takesReplies {
            let rest = unsafe UnsafeRawBufferPointer(rebasing: bytes[taken...])
            guard let next = try? unsafe replies.next(rest, most: WebOutput.limit) else {
                breakOff()
                return bytes.count
            }
            taken += next.taken
            switch next.part {
            case .bytes(let range): unsafe takeBytes(UnsafeRawBufferPointer(rebasing: rest[range]))
            case .some(let part): take(part)
            case nil: break
            }
        }
        return taken
    }

    /// Passes bytes of a value to the reader of the awaited reply, or to the client.
    private mutating func takeBytes(_ bytes: UnsafeRawBufferPointer) {
        if progress.awaited.first == .keys { unsafe exchange?.listing.take(bytes) }
        if progress.awaited.first == .events { unsafe exchange?.events.take(bytes) }
        if progress.awaited.first == .round { unsafe exchange?.run?.take(bytes) }
        if progress.isSendingValue { output.append { unsafe $0.append(contentsOf: bytes) } }
    }

    /// Offers what there is to `body`, which says how much of it was taken; nil if the client is gone.
    package mutating func send(_ body: (UnsafeRawBufferPointer) -> Int?) -> Int? {
        let taken = unsafe output.send(body)
        movedBytes += taken ?? 0
        return taken
    }

    /// The gateway has ended its connection, and will say no more.
    package mutating func gatewayEnded() {
        guard let exchange, !isClosing else { return isClosing = true }
        if socket != nil {
            endSocket(.goingAway)
        } else if progress.isAnswered {
            breakOff()
        } else {
            let isWrite = progress.isWhole && exchange.route?.isWrite ?? false
            fail(.lost(isWrite: isWrite), closes: true)
        }
    }

    /// Ends the connection in the middle of a response.
    mutating func breakOff() {
        isBroken = true
        isClosing = true
    }

    /// Ends the exchange, if the request has come and the response is complete.
    mutating func concludeExchange() {
        guard exchange != nil, progress.isAnswered, progress.awaited.first != .events,
            !progress.isSendingValue || progress.awaited.isEmpty
        else { return }
        if progress.closes { return isClosing = true }
        guard progress.isWhole, progress.awaited.isEmpty else { return }
        if progress.transaction == .mayBeOpen { return resetConnection() }
        (exchange, progress) = (nil, .over)
    }
}

// Clients that leave something half done.
extension WebSession {
    private struct Watch {
        var stage = Stage.idle
        var moved = 0
        var since: UInt64?
    }

    /// What is waited for.
    private enum Stage: Equatable {
        /// A request.
        case idle
        /// The rest of a head; by its number, as many a second one may begin.
        case head(Int)
        /// That the client sends or takes more.
        case client
        /// An answer of ours.
        case member

        /// For how many seconds.
        var patience: UInt64 {
            switch self {
            case .idle: 75
            case .head: 10
            case .client: 30
            case .member: .max
            }
        }
    }

    private var stage: Stage {
        if hasOutput || isClosing { return .client }
        if exchange != nil { return progress.isWhole ? .member : .client }
        return parser.isInside ? .head(requestCount) : .idle
    }

    /// For so long nothing is sent to who gets events.
    private static var silenceSeconds: UInt64 { 15 }

    /// Looks whether the client is too slow; to be called once in a while.
    /// - Parameter now: Seconds on a clock that never steps.
    /// - Returns: Whether the connection should be closed.
    package mutating func isOverdue(at now: UInt64) -> Bool {
        // Drop by drop a head could take for ever.
        let moved = if case .head = stage { 0 } else { movedBytes }
        if case .member = stage, isWatching, let since = watch.since, moved == watch.moved,
            now - since >= Self.silenceSeconds
        {
            giveSign()
        }
        guard let since = watch.since, stage == watch.stage, moved == watch.moved else {
            watch = Watch(stage: stage, moved: moved, since: now)
            return false
        }
        return now - since >= stage.patience
    }
}
