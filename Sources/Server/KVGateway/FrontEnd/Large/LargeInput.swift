// SPDX-License-Identifier: Apache-2.0

package import KVStateMachine
internal import RESP
internal import Raft

/// Owns one connection's turn to hold a ``LargeRequest``, and the command that is streamed into it.
///
/// The turn lasts from the length that announces a large command until the reply to that command or to its transaction.
final class LargeInput {
    enum Stage {
        /// The connection's unread input begins with the command.
        case announced
        case streaming(StreamedCommand)
        /// The command has been started or refused.
        case over
    }

    var stage: Stage = .announced
    /// True once the ``LargeTurns`` have come to this connection.
    var isGranted: Bool = false
    /// The request that has been sent.
    var sent: (reply: UInt32, fingerprint: Fingerprint)?

    /// True until the command has been started or refused.
    var isReceiving: Bool { if case .over = stage { false } else { true } }

    var command: StreamedCommand? {
        if case .streaming(let command) = stage { command } else { nil }
    }

    /// The bytes that the connection holds or has announced, if it needs more input to release them; otherwise 0.
    func bytesAwaitingInput(of connection: Connection) -> Int {
        guard isGranted, !connection.input.isStalled else { return 0 }
        return command.map { $0.request.count + $0.parser.announcedLength }
            ?? connection.transaction.large?.count ?? 0
    }
}

/// A command whose arguments are appended to a ``LargeRequest`` as they arrive.
final class StreamedCommand {
    /// The result of validating it in place.
    struct Shared {
        /// The offset of the first argument, behind any `KV.ONCE` or `KV.IDEM`.
        let argumentsStart: Int
        /// It fails only in a transaction, which queues the error as the command's reply.
        let answer: Result<CommandSpec.AnswerSize, KVError>
    }

    let request: LargeRequest
    var parser: StreamingRequestParser
    /// Where the command begins in the storage. The commands of its transaction precede it.
    let start: Int
    /// Set while it is being started, unless its handler has to copy it like any other command.
    var shared: Shared?
    /// True once its transaction or its request refers to the bytes.
    var isTaken: Bool = false

    /// The free bytes before the arguments: for the length that it has in a transaction, and its id.
    static var headerBytes: Int { 4 + LogCommand.headerBytes }

    init(on connection: Connection) {
        request = connection.transaction.beginLargeCommand() ?? LargeRequest.forClient()
        start = request.storage.count
        request.storage += repeatElement(0, count: Self.headerBytes)
        parser = StreamingRequestParser(
            limits: RequestLimits(
                maximumBulkBytes: connection.context.view.maximumValueBytes,
                maximumRequestBytes: LargeRequest.headroom + LargeRequest.maximumBytes))
    }
}

extension LargeRequest {
    /// An empty command with room for any other, because a client does not announce the total length.
    static func forClient() -> LargeRequest {
        // The rest is for the name of a script's user.
        let request: LargeRequest = LargeRequest(capacity: maximumBytes + 64 << 10)
        request.storage += repeatElement(0, count: LogCommand.headerBytes)
        return request
    }
}

extension Connection {
    /// Has the command at the start of the unread input streamed, once it is this connection's turn.
    func announceLargeCommand() {
        endLargeTurnIfDone()
        if large == nil {
            large = LargeInput()
            notify(.largeTurn(isWanted: true))
        }
        large?.stage = .announced
        input.isStalled = true
        scheduleFlush()
    }

    @inline(never)
    func endLargeTurnIfDone() {
        guard let turn = large, turn.sent.map({ replies.isAwaited($0.reply) }) != true,
            isClosing || !turn.isReceiving && transaction.large == nil
        else { return }
        large = nil
        if isClosing { transaction.end() }
        notify(.largeTurn(isWanted: false))
    }

    /// Sends a command that is not in the payload. The earlier commands must have their replies, and the later ones wait for
    /// its reply, because the node would let them overtake it.
    func send(
        large request: LargeRequest, _ command: LogCommand, _ details: LogDetails,
        _ kind: ReplyQueue.Kind, then effect: AwaitedReply.Effect = .changeLoad
    ) -> UInt32 {
        var command: LogCommand = command
        (command.readConsistency, details.large) = (nil, request)
        let fingerprint: Fingerprint = request.fingerprint
        let number: UInt32 = send(
            .log(command), .log(details), from: context.outbox.payload.bytes.count, kind)
        if awaited == nil { expect(number, effect) }
        large?.sent = (number, fingerprint)
        return number
    }
}

extension LargeRequest {
    package var fingerprint: Fingerprint {
        unsafe withBytes {
            unsafe Fingerprint(UnsafeRawBufferPointer(rebasing: $0[LogCommand.headerBytes...]))
        }
    }
}
