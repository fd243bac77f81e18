// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// Owns the progress of a read of very many keys or elements. It runs in slices, between which the store does not change.
final class LongRead {
    /// The current phase of a long read, with the data that the phase needs.
    enum Stage {
        /// Looking up the keys of a command, whose arguments are in their log format.
        case keys(CommandID, [UInt8])
        /// Computing the answer.
        case computing(LongAnswer)
        /// Encoding an answer that is known, or the items that are known of one that `next` computes.
        case writing(AnswerWriting, next: LongAnswer? = nil)
    }

    /// What precedes the encoded bytes. It is known only at the end.
    private enum Header {
        case none
        case array(count: Int)
        case string
    }

    let ticket: Ticket
    /// The size of the reply, once it is complete.
    private(set) var replyBytes: Int = 0
    private var stage: Stage
    private let writer: ReplyWriter
    /// The length of the next slice.
    private var steps: Int = LongRead.keysPerSlice

    // The reply so far: what the spool has, and then `encoded`. An ``AnswerWriting`` has the latter while it runs.
    private var header: Header = .none
    private let spool: ReplySpool?
    private var encoded: [UInt8] = []

    // For `keys`: the position of the next key, and the result if it is a sum.
    private var position = 0
    private var sum: Int64 = 0
    private var valueBytes = 0

    static var keysPerSlice: Int { 1024 }
    /// The values of a read with longer arguments are loaded slice by slice.
    static var preloadedArgumentBytes: Int { 256 << 10 }

    init(_ stage: Stage, _ ticket: Ticket, _ spooler: ReplySpooler?) {
        self.stage = stage
        self.ticket = ticket
        writer = ReplyWriter(version: ticket.version)
        spool = spooler.map(ReplySpool.init)
    }

    /// True if its lookups are keyspace hits and misses. Those of other stages were counted when the read began.
    var countsLookups: Bool { if case .keys = stage { true } else { false } }

    /// Whether the next slice can run without waiting for the disk.
    func isLoaded(in store: borrowing KVStore) -> Bool {
        guard store.isTiered, !store.hasFailed else { return true }
        let most: Int = min(Self.keysPerSlice, store.maximumReadSteps)
        switch stage {
        case .keys(let command, let arguments):
            steps = store.sliceLength(atMost: most)
            return unsafe arguments.withUnsafeBytes {
                unsafe ColdReads.preparePart(command, $0, in: store, from: position, steps: steps)
            }
        case .computing(let rest):
            steps = store.sliceLength(atMost: most)
            return rest.isReady(for: steps, in: store)
        case .writing(let writing, _): return writing.isReady(in: store)
        }
    }

    /// Does one slice.
    /// - Parameter mayHold: Whether there is memory for a reply of the given size in bytes.
    /// - Returns: The reply or the error; nil if there is more to do.
    func proceed(in store: borrowing KVStore, at time: Int64, mayHold: (Int) -> Bool)
        -> Result<Reply, KVError>?
    {
        switch stage {
        case .keys(let command, let arguments):
            if let error = lookUp(command, arguments, in: store, at: time) {
                return .failure(error)
            }
            guard position == arguments.count else { return nil }
            if case .none = header { writer.integer(sum, to: &encoded) }
            return .success(finish())
        case .computing(let rest):
            var steps: Int = steps
            guard let answer = rest.proceed(&steps, in: store) else {
                if store.isTiered { takePrefix(of: rest) }
                return nil
            }
            if case .reply(.error(let error)) = answer { return .failure(error) }
            if store.isTooLong(answer) { return .failure(.replyTooLarge) }
            // A link may lead to another node, for which the whole reply is loaded.
            let linkedBytes: Int = ticket.client.outbox.isLink ? spool?.byteCount ?? 0 : 0
            guard mayHold(linkedBytes + encoded.count + answer.byteCount) else {
                return .failure(.noRoomForAnswer)
            }
            return complete(with: answer).map(Result.success)
        case .writing(let writing, let next):
            let isDone: Bool = writing.proceed()
            spool?.absorb(&writing.bytes)
            guard isDone else { return nil }
            encoded = exchange(&writing.bytes, with: [])
            guard let next else { return .success(finish()) }
            stage = .computing(next)
            return nil
        }
    }

    /// Encodes what is known of an answer, so that its values can be evicted.
    private func takePrefix(of rest: LongAnswer) {
        switch rest.takePrefix() {
        case .items(let items) where !items.isEmpty:
            count(items.count)
            write(items, next: rest)
        case .nested(let length, let items):
            if let length {
                count(1)
                writer.beginArray(length, to: &encoded)
            }
            write(items, next: rest)
        case .bytes(let bytes) where !bytes.isEmpty:
            header = .string
            encoded += bytes
            spool?.absorb(&encoded)
        case .items, .bytes, nil: break
        }
    }

    /// - Returns: The reply, unless it has yet to be encoded.
    private func complete(with answer: KVAnswer) -> Reply? {
        if case .array = header, case .array(let items) = answer {
            count(items.count)
            write(items, next: nil)
        } else if case .string = header, case .reply(.bytes(let bytes)) = answer {
            encoded += bytes
            return finish()
        } else {
            stage = .writing(AnswerWriting(answer, writer))
        }
        return nil
    }

    private func write(_ items: [KVAnswer], next: LongAnswer?) {
        let writing: AnswerWriting = AnswerWriting(
            items: items, writer, after: exchange(&encoded, with: []))
        stage = .writing(writing, next: next)
    }

    private func count(_ items: Int) {
        guard case .array(let count) = header else { return header = .array(count: items) }
        header = .array(count: count + items)
    }

    private func finish() -> Reply {
        var head: [UInt8] = []
        let spooledBytes: Int = spool?.byteCount ?? 0
        switch header {
        case .none: break
        case .array(let count): writer.beginArray(count, to: &head)
        case .string:
            let start: Int = writer.bulk(ofCount: spooledBytes + encoded.count, to: &head)
            encoded += head[start...]
            head.removeSubrange(start...)
        }
        replyBytes = head.count + spooledBytes + encoded.count
        if let spool, spooledBytes > 0 {
            return .spooled(SpooledReply(head: head, middle: spool, tail: encoded))
        }
        encoded.insert(contentsOf: head, at: 0)
        return .buffer(exchange(&encoded, with: []))
    }

    private func lookUp(
        _ command: CommandID, _ arguments: [UInt8], in store: borrowing KVStore, at time: Int64
    ) -> KVError? {
        let answer = unsafe arguments.withUnsafeBytes { arguments in
            unsafe store.answerPart(
                command, arguments, from: &position, steps: steps, at: time)
        }
        switch answer {
        case .array(let answers):
            count(answers.count)
            for answer in answers {
                if case .value(let value) = answer { valueBytes += value.count }
                guard valueBytes <= KVStore.maximumReplyBytes else { return .replyTooLarge }
                writer.append(answer, to: &encoded)
                spool?.absorb(&encoded)
            }
            return nil
        case .reply(.integer(let number)):
            sum += number
            return nil
        case .reply(.error(let error)): return error
        case .reply, .value, .elements, .streams, .later:
            preconditionFailure("'\(command.name)' answers for one key")
        }
    }
}
