// SPDX-License-Identifier: Apache-2.0

/// Builds a large reply in slices, between which the store must not change.
///
/// It is a class so that the partial reply is not copied with each slice.
final class ReplyBuilder {
    /// A description of a reply, whose items are created lazily.
    enum Part {
        case answer(KVAnswer)
        /// A list of `count` items, each created from its index.
        case list(count: Int, KVGrouping?, (Int) -> Part)
    }

    /// An array that is being filled.
    private struct Level {
        enum Source {
            case items(count: Int, (Int) -> Part)
            case elements(ElementAnswer)
        }

        let source: Source
        let grouping: KVGrouping?
        var next = 0
        var replies: [KVReply] = []
    }

    private let semantics: Semantics
    /// The stack of unfinished arrays, with the innermost last.
    private var levels: [Level] = []
    private var result: KVReply?
    /// The size so far; nil if it is not limited.
    private var size: ReplyBudget?
    /// The answer that is being copied; nil for a list.
    private var answer: KVAnswer?
    private lazy var pinned: PinnedValues = answer.map(PinnedValues.init) ?? .all
    /// True for a builder that only tells a probe which elements another one will copy.
    private var isProbe: Bool = false

    /// - Parameter isLimited: True if the result is an error for a reply that is too large.
    init(_ part: Part, _ semantics: Semantics, isLimited: Bool = false) {
        self.semantics = semantics
        size = isLimited ? ReplyBudget() : nil
        if case .answer(let answer) = part { self.answer = answer }
        _ = begin(part)
    }

    private init(probing other: ReplyBuilder) {
        (semantics, size, isProbe) = (other.semantics, other.size, true)
        levels = other.levels.map { Level(source: $0.source, grouping: $0.grouping, next: $0.next) }
    }

    /// See ``LongWork/isReady(for:in:)``.
    func isReady(for steps: Int, in keyspace: borrowing Keyspace) -> Bool {
        guard case .pages = pinned else { return true }
        return keyspace.prepareSlice(keeping: pinned) {
            var left: Int = steps
            _ = ReplyBuilder(probing: self).proceed(&left)
        }
    }

    /// Builds a reply in one piece.
    static func whole(_ part: Part) -> KVReply {
        let builder = ReplyBuilder(part, .current)
        while true {
            var steps = Int.max
            if let reply = builder.proceed(&steps) { return reply }
        }
    }

    /// - Returns: The reply, when it is complete.
    func proceed(_ steps: inout Int) -> KVReply? {
        while !isTooLarge, let level = levels.indices.last {
            guard steps > 0 else { return nil }
            let next = levels[level].next
            switch levels[level].source {
            case .items(let count, let item):
                guard next < count else { break }
                levels[level].next += 1
                steps -= 1 + semantics.steps(forBytes: begin(item(next)))
                continue
            case .elements(let elements):
                let weight = semantics.lacks(.boundedWork) ? 1 : elements.partsEach
                let wanted = max(1, min(steps, 1 << 40) * 8 / weight)
                let slice = elements.slice(wanted, from: next, steps: steps, semantics)
                if isProbe {
                    elements.require(next..<next + slice.count)
                } else {
                    elements.forEach(next..<next + slice.count) {
                        levels[level].replies.append(KVReply($0))
                    }
                }
                steps -= slice.count * weight / 8 + 1 + slice.byteSteps
                levels[level].next += slice.count
                if levels[level].next < elements.elementCount { continue }
            }
            let done = levels.removeLast()
            add(done.grouping.map { .grouped(done.replies, $0) } ?? .array(done.replies))
        }
        return isTooLarge ? .error(.replyTooLarge) : result
    }

    private var isTooLarge: Bool { size?.isTooLarge(semantics) == true }

    /// - Returns: How many bytes were copied.
    private func begin(_ part: Part) -> Int {
        size?.add(KVReply.overhead, long: 0)
        switch part {
        case .list(let count, let grouping, let item):
            levels.append(Level(source: .items(count: count, item), grouping: grouping))
        case .answer(.array(let answers)):
            return begin(.list(count: answers.count, nil) { .answer(answers[$0]) })
        case .answer(.streams(let streams)):
            let answers = streams.flatMap {
                [.reply(.bytes($0.key)), KVAnswer.elements($0.entries)]
            }
            return begin(.list(count: answers.count, .keyed) { .answer(answers[$0]) })
        case .answer(.elements(let elements)):
            size?.add(KVAnswer.elements(elements))
            levels.append(Level(source: .elements(elements), grouping: elements.grouping))
        case .answer(let answer):
            let bytes = answer.valueBytes
            size?.add(bytes, long: answer.longBytes)
            add(KVReply(answer))
            return bytes
        }
        return 0
    }

    private func add(_ reply: KVReply) {
        if levels.isEmpty { result = reply } else { levels[levels.count - 1].replies.append(reply) }
    }
}
