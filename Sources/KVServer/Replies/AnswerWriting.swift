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
    private(set) var bytes: [UInt8] = []

    /// The approximate number of values that one slice encodes.
    private static let partsAtOnce = 16 << 10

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

    init(_ answer: KVAnswer, _ writer: ReplyWriter) {
        self.writer = writer
        begin(answer)
    }

    /// Encodes the next slice.
    /// - Returns: True if the answer is completely encoded.
    func proceed() -> Bool {
        var left = Self.partsAtOnce
        while left > 0, let rest = rests.popLast() {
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
                let end = min(next + left / elements.partsEach + 1, elements.elementCount)
                writer.append(elements, next..<end, to: &bytes)
                left -= (end - next) * elements.partsEach
                if end < elements.elementCount { rests.append(.elements(elements, next: end)) }
            case .streams(let streams, var next):
                let isDone = writer.append(
                    streams, from: &next, most: left / 16 + 1, to: &bytes)
                left = 0
                if !isDone { rests.append(.streams(streams, next: next)) }
            }
        }
        return rests.isEmpty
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
        case .value, .later: writer.append(answer, to: &bytes)
        }
    }

    private func begin(_ reply: KVReply) {
        switch reply {
        case .array(let replies):
            writer.beginArray(replies.count, to: &bytes)
            rests.append(.replies(replies, nil, next: 0))
        case .grouped(let replies, let grouping):
            writer.beginGroup(replies.count, grouping, to: &bytes)
            rests.append(.replies(replies, grouping, next: 0))
        case .ok, .null, .integer, .bytes, .type, .error, .unmet, .double, .noArray, .published,
            .marked, .boolean:
            writer.append(reply, to: &bytes)
        }
    }
}
