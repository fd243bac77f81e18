// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP

/// Owns the state of encoding one answer as RESP incrementally, in slices.
///
/// It is a class so that the bytes already encoded are not copied for each slice.
final class AnswerWriting {
    /// A partly encoded aggregate, with the index of its next element.
    private enum Rest {
        case answers([KVAnswer], next: Int)
        case replies([KVReply], KVGrouping?, next: Int)
        case elements(ElementAnswer, next: Int)
        case streams([StreamAnswer], next: Int)
    }

    private let writer: ReplyWriter
    /// The stack of unfinished aggregates. The innermost is last.
    private var rests: [Rest] = []
    /// What is encoded so far. The owner may remove bytes from the start.
    var bytes: [UInt8] = []
    private var pending: PendingStrings = PendingStrings()
    /// How many of the next elements of a collection with cold parts are known to be in memory.
    private var loadedCount: Int = 0

    /// The average size of a value.
    private var partBytes: Int = 1
    /// False if the elements of collections are known to be short enough to be copied at once.
    private var mayHaveLongStrings: Bool = true

    /// The approximate number of values that one slice encodes.
    private static let partsAtOnce = 16 << 10

    /// A slice ends after the value with which it reaches this many bytes.
    private static let bytesAtOnce: Int = 1 << 20

    /// True if the answer has too many values to encode in one slice.
    static func isLong(_ answer: KVAnswer) -> Bool { size(of: answer) > partsAtOnce }

    private static func size(of answer: KVAnswer) -> Int {
        switch answer {
        case .value, .later: 0
        case .array(let answers): answers.reduce(answers.count) { $0 + size(of: $1) }
        case .elements(let elements): elements.count * elements.partsEach
        case .streams(let streams):
            streams.reduce(0) { $0 + $1.entries.count * $1.entries.partsEach }
        case .reply(.array(let replies)), .reply(.grouped(let replies, _)): replies.count
        case .reply: 0
        }
    }

    /// - Parameter byteCount: That of the answer, if it is known.
    init(_ answer: KVAnswer, _ writer: ReplyWriter, byteCount: Int? = nil) {
        self.writer = writer
        let byteCount: Int = byteCount ?? answer.byteCount
        if case .elements = answer { partBytes = 1 + byteCount / max(1, Self.size(of: answer)) }
        mayHaveLongStrings = byteCount > KVStore.maximumValueBytes
        // Growing step by step would need up to three times the memory of the reply.
        bytes.reserveCapacity(byteCount / 4 * 5)
        begin(answer)
    }

    /// Continues an array without its header.
    /// - Parameter bytes: The items before these, or their end.
    init(items: [KVAnswer], _ writer: ReplyWriter, after bytes: consuming [UInt8]) {
        (self.writer, self.bytes) = (writer, bytes)
        rests = [.answers(items, next: 0)]
    }

    /// What the rest of the answer points into.
    var pinned: PinnedValues {
        PinnedValues(
            answers: [pending.strings]
                + rests.map { rest -> KVAnswer in
                    switch rest {
                    case .answers(let answers, let next): .array(Array(answers[next...]))
                    case .replies: .array([])
                    case .elements(let elements, _): .elements(elements)
                    case .streams(let streams, let next): .streams(Array(streams[next...]))
                    }
                })
    }

    /// Has the cold elements of the next slice loaded.
    func isReady(in store: borrowing KVStore) -> Bool {
        guard pending.isEmpty, case .elements(let elements, let next) = rests.last else {
            return true
        }
        // The store does not probe if nothing is cold.
        loadedCount = Self.partsAtOnce / elements.partsEach
        return store.prepareSlice(keeping: pinned) {
            loadedCount = elements.require(next..<next + loadedCount, steps: 1024)
        }
    }

    /// Encodes the next slice.
    /// - Parameter steps: Its length, of which 1024 make a whole slice.
    /// - Returns: True if the answer is completely encoded.
    func proceed(steps: Int = 1024) -> Bool {
        let byteCount: Int = steps * Self.bytesAtOnce / 1024
        var left: Int = max(1, min(steps * Self.partsAtOnce / 1024, byteCount / partBytes))
        let limit: Int = bytes.count + byteCount
        guard pending.isEmpty else {
            pending.copy(max(1, byteCount), to: &bytes)
            return pending.isEmpty && rests.isEmpty
        }
        while left > 0, bytes.count < limit, pending.isEmpty, let rest = rests.popLast() {
            left -= 1
            switch rest {
            case .answers(let answers, let next):
                guard next < answers.count else { continue }
                rests.append(.answers(answers, next: next + 1))
                begin(answers[next])
            case .replies(let replies, let grouping, let next):
                guard next < replies.count else { continue }
                rests.append(.replies(replies, grouping, next: next + 1))
                writer.beginPair(next, grouping, to: &bytes)
                begin(replies[next])
            case .elements(let elements, let next):
                var end = min(next + left / elements.partsEach + 1, elements.elementCount)
                let loaded: Int = exchange(&loadedCount, with: 0)
                if elements.mayBeCold, next + loaded < end { (end, left) = (next + loaded, 0) }
                append(elements, next..<end)
                left -= (end - next) * elements.partsEach
                if end < elements.elementCount { rests.append(.elements(elements, next: end)) }
            case .streams(let streams, let next):
                guard next < streams.count else { continue }
                rests.append(.streams(streams, next: next + 1))
                writer.begin(streams[next], to: &bytes)
                begin(.elements(streams[next].entries))
            }
        }
        return pending.isEmpty && rests.isEmpty
    }

    private func append(_ elements: ElementAnswer, _ part: Range<Int>) {
        guard mayHaveLongStrings else { return writer.append(elements, part, to: &bytes) }
        pending.append(part, of: elements, writer, to: &bytes)
    }

    private func begin(_ answer: KVAnswer) {
        switch answer {
        case .array(let answers):
            writer.beginArray(answers.count, to: &bytes)
            rests.append(.answers(answers, next: 0))
        case .elements(let elements):
            writer.begin(elements, to: &bytes)
            rests.append(.elements(elements, next: 0))
        case .streams(let streams):
            writer.begin(streams, to: &bytes)
            rests.append(.streams(streams, next: 0))
        case .reply(let reply): begin(reply)
        case .value, .later: pending.append(answer, writer, to: &bytes)
        }
    }

    private func begin(_ reply: KVReply) {
        switch reply {
        case .array(let replies):
            writer.beginArray(replies.count, to: &bytes)
            rests.append(.replies(replies, nil, next: 0))
        case .grouped(let replies, let grouping):
            let isRESP3: Bool = writer.version == .resp3
            if let variant = KVReply.variant(of: replies, grouping, isRESP3: isRESP3) {
                return begin(variant)
            }
            writer.beginGroup(replies.count, grouping, to: &bytes)
            rests.append(.replies(replies, grouping, next: 0))
        case .bytes: pending.append(.reply(reply), writer, to: &bytes)
        case .ok, .null, .integer, .type, .error, .unmet, .double, .noArray, .published,
            .marked, .boolean:
            writer.append(reply, to: &bytes)
        }
    }
}
