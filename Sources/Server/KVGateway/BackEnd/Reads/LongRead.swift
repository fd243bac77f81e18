// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// Owns the progress of a read of very many keys or elements. It runs in slices, between which its store does not change.
final class LongRead {
    /// The current phase of a long read, with the data that the phase needs.
    enum Stage {
        /// Looking up the keys of a command, whose arguments are in their log format.
        case keys(CommandID, [UInt8])
        /// Computing the answer.
        case computing(LongAnswer)
        /// Waiting for the memory to encode an answer of so many bytes.
        case found(KVAnswer, byteCount: Int)
        /// Encoding a reply that does not point into the store.
        case encoding(ReplyEncoder)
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
    var stage: Stage
    /// True once the memory for the whole reply has been granted.
    var hasMemory: Bool = false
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
    private var size: ReplyBudget = ReplyBudget()
    /// The stage to return to, while a slice of keys with a large value is encoded.
    private var pausedKeys: Stage?
    private let version: MachineVersion

    static var keysPerSlice: Int { 1024 }
    /// The values of a read with longer arguments are loaded slice by slice.
    static var preloadedArgumentBytes: Int { 256 << 10 }

    init(_ stage: Stage, _ ticket: Ticket, _ spooler: ReplySpooler?, in version: MachineVersion) {
        self.version = version
        self.stage = stage
        self.ticket = ticket
        writer = ReplyWriter(version: ticket.version)
        spool = spooler.map(ReplySpool.init)
    }

    /// True if its lookups are keyspace hits and misses. Those of other stages were counted when the read began.
    var countsLookups: Bool { if case .keys = stage { true } else { false } }

    /// True while values that a slice of keys has found are encoded in later slices, so their entries must stay as they are.
    var holdsFoundValues: Bool { pausedKeys != nil }

    /// True once the answer is known, so the read only gets smaller.
    var isComputed: Bool {
        switch stage {
        case .keys, .computing: false
        case .found, .encoding: true
        case .writing(_, let next): next == nil && pausedKeys == nil
        }
    }

    /// The memory of the reply so far.
    var heldBytes: Int {
        switch stage {
        case .keys, .computing, .writing: encoded.count
        case .found(_, let byteCount): byteCount
        case .encoding(let encoder): 2 * encoder.byteCount
        }
    }

    /// True if the current stage is known to point into no value that can be evicted.
    var survivesEvictions: Bool {
        switch stage {
        case .keys, .encoding: true
        case .computing: false
        case .found(let answer, _): if case .pages = PinnedValues(answer) { true } else { false }
        case .writing(let writing, _): if case .pages = writing.pinned { true } else { false }
        }
    }

    /// Prepares the next slice.
    /// - Returns: Whether it can run without waiting for the disk.
    func isLoaded(for length: Int, in store: borrowing KVStore) -> Bool {
        steps = length
        guard store.isTiered, !store.hasFailed else { return true }
        let most: Int = min(length, store.maximumReadSteps)
        switch stage {
        case .keys(let command, let arguments):
            steps = store.sliceLength(atMost: most)
            return unsafe arguments.withUnsafeBytes {
                unsafe ColdReads.preparePart(command, $0, in: store, from: position, steps: steps)
            }
        case .computing(let rest):
            steps = store.sliceLength(atMost: most)
            return rest.isReady(for: steps, in: store)
        case .found, .encoding: return true
        case .writing(let writing, _): return writing.isReady(in: store)
        }
    }

    /// Does one slice.
    /// - Parameter mayHold: Whether there is memory for a reply of the given size in bytes. If not, the next slice asks again.
    /// - Returns: The reply or the error; nil if there is more to do.
    func proceed(in store: borrowing KVStore, at time: Int64, mayHold: (Int) -> Bool)
        -> Result<Reply, KVError>?
    {
        var steps: Int = steps
        switch stage {
        case .keys(let command, let arguments):
            if let error = lookUp(command, arguments, in: store, at: time) {
                return .failure(error)
            }
            guard position == arguments.count, pausedKeys == nil else { return nil }
            if case .none = header { writer.integer(sum, to: &encoded) }
            return .success(finish())
        case .computing(let rest):
            guard let answer = rest.proceed(&steps, in: store) else {
                if store.isTiered { takePrefix(of: rest) }
                return nil
            }
            if store.isTooLong(answer) { return .failure(.replyTooLarge) }
            return accept(answer).map(Result.failure)
        case .found(let answer, let byteCount):
            guard claim(byteCount, mayHold) else { return nil }
            return complete(with: answer, byteCount: byteCount).map(Result.success)
        case .encoding(let encoder):
            guard encoder.measure(&steps), claim(encoder.byteCount, mayHold) else { return nil }
            let isDone: Bool = encoder.encode(&steps)
            spool?.absorb(&encoder.bytes)
            guard isDone else { return nil }
            encoded = exchange(&encoder.bytes, with: [])
            return .success(finish())
        case .writing(let writing, let next):
            let isDone: Bool = writing.proceed(steps: steps)
            spool?.absorb(&writing.bytes)
            guard isDone else { return nil }
            encoded = exchange(&writing.bytes, with: [])
            if case .keys(let command, let arguments) = pausedKeys.take(),
                position < arguments.count
            {
                stage = .keys(command, arguments)
                return nil
            }
            guard let next else { return .success(finish()) }
            stage = .computing(next)
            return nil
        }
    }

    /// Continues with an answer, or with the rest of one whose start has been encoded.
    /// - Returns: The error, if the answer is one.
    func accept(_ answer: KVAnswer) -> KVError? {
        if case .reply(.error(let error)) = answer { return error }
        if case .later(let rest) = answer {
            stage = .computing(rest)
        } else if case .reply(let reply) = answer, case .none = header {
            stage = .encoding(ReplyEncoder(reply, writer))
        } else if case .reply(.array(let replies)) = answer {
            return accept(.array(replies.map(KVAnswer.reply)))
        } else {
            stage = .found(answer, byteCount: answer.byteCount)
        }
        return nil
    }

    private func claim(_ byteCount: Int, _ mayHold: (Int) -> Bool) -> Bool {
        // A link may lead to another node, for which the whole reply is loaded.
        let linkedBytes: Int = ticket.client.outbox.isLink ? spool?.byteCount ?? 0 : 0
        hasMemory = hasMemory || mayHold(linkedBytes + encoded.count + byteCount)
        return hasMemory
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
    private func complete(with answer: KVAnswer, byteCount: Int) -> Reply? {
        if case .array = header, case .array(let items) = answer {
            count(items.count)
            write(items, next: nil)
        } else if case .string = header, case .reply(.bytes(let bytes)) = answer {
            encoded += bytes
            return finish()
        } else {
            stage = .writing(AnswerWriting(answer, writer, byteCount: byteCount))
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
            let before: Int = size.byteCount
            for case .value(let value) in answers { size.add(value: value.count) }
            if size.isTooLarge(in: version) { return .replyTooLarge }
            let valueBytes: Int = size.byteCount
            // Growing later would copy all of it in one step.
            if valueBytes > KVStore.maximumValueBytes {
                encoded.reserveCapacity(KVStore.maximumReplyBytes(in: version))
            }
            if valueBytes - before > KVStore.maximumValueBytes {
                pausedKeys = stage
                write(answers, next: nil)
                return nil
            }
            for answer in answers {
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
