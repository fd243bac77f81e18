// SPDX-License-Identifier: Apache-2.0

/// An answer that takes long to find: worked on in parts, while the store stays as it is.
package final class LongAnswer {
    typealias Part = (borrowing KVStore, inout Int) -> KVAnswer?

    private let part: Part
    /// Whose keys it is about.
    var database: UInt8 = 0

    fileprivate init(_ part: @escaping Part) { self.part = part }

    /// Does some more.
    /// - Parameter steps: About how much; then how much of that is left over.
    /// - Returns: The answer, when all is done.
    package func proceed(_ steps: inout Int, in store: borrowing KVStore) -> KVAnswer? {
        store.withDatabase(database) { part($0, &steps) }
    }
}

extension KVAnswer {
    /// After how many steps an answer is found later.
    private static let stepsAtOnce = 1024

    /// What `part` answers in the end, called as often as it takes.
    static func inParts(in store: borrowing KVStore, _ part: @escaping LongAnswer.Part) -> KVAnswer
    {
        var steps = stepsAtOnce
        let answer = part(store, &steps)
        store.lookups.pass(stepsAtOnce - steps)
        return answer ?? .later(LongAnswer(part))
    }

    /// The list of what `body` makes of elements one after the other.
    /// - Parameters:
    ///   - most: How many answers there may be.
    ///   - stepsEach: How many steps it takes to make one.
    ///   - finish: Makes the answer of the list.
    static func list(
        _ elements: Elements, _ places: Range<Int>, most: Int = .max, stepsEach: Int = 1,
        in store: borrowing KVStore,
        _ finish: @escaping ([KVReply]) -> KVReply = { .array($0) },
        _ body: @escaping (Element) -> KVReply?
    ) -> KVAnswer {
        var found: [KVReply] = []
        var left = places
        var room = KVStore.maximumReplyBytes
        return .inParts(in: store) { _, steps in
            while !left.isEmpty, found.count < most {
                guard steps > 0 else { return nil }
                let end = left.lowerBound + min(max(1, steps / stepsEach), left.count)
                steps -= (end - left.lowerBound) * stepsEach
                elements.visit(left.lowerBound..<end) { element in
                    if let reply = body(element) {
                        room -= reply.valueBytes + KVReply.overhead
                        found.append(reply)
                    }
                    return found.count < most && room >= 0
                }
                guard room >= 0 else { return .reply(.error(.replyTooLarge)) }
                left = end..<left.upperBound
            }
            return .reply(finish(found))
        }
    }

    /// The same answer, found by now.
    func found(in store: borrowing KVStore) -> KVAnswer {
        guard case .later(let answer) = self else { return self }
        while true {
            var steps = Int.max
            if let found = answer.proceed(&steps, in: store) { return found }
        }
    }
}

/// An answer on its way through the log.
struct LoggedAnswer: LongWork {
    private enum Progress {
        case finding(LongAnswer)
        /// Of so many elements copies are made already.
        case copying(ElementAnswer, Int)
    }

    private var progress: Progress
    private var replies: [KVReply] = []
    /// See ``KVStore/carryOut(_:isInTransaction:steps:)``.
    private let isInTransaction: Bool

    /// - Returns: nil if the answer can be given at once.
    init?(_ answer: KVAnswer, isInTransaction: Bool) {
        switch answer {
        case .later(let more): progress = .finding(more)
        case .elements(let elements) where elements.count > Self.copiedAtOnce:
            progress = .copying(elements, 0)
        case .elements, .value, .array, .streams, .reply: return nil
        }
        self.isInTransaction = isInTransaction
    }

    private static let copiedAtOnce = 1024

    mutating func proceed(_ steps: inout Int, on store: inout KVStore) -> KVReply? {
        switch progress {
        case .finding(let answer):
            guard let found = answer.proceed(&steps, in: store) else { return nil }
            if let refusal = store.refusal(of: found, isInTransaction: isInTransaction) {
                return .error(refusal)
            }
            guard case .elements(let elements) = found else { return KVReply(found) }
            progress = .copying(elements, 0)
            return proceed(&steps, on: &store)
        case .copying(let elements, let start):
            guard steps > 0 else { return nil }
            let end = min(elements.elementCount, start + min(steps, 1 << 40) * 8)
            elements.forEach(start..<end) { replies.append(KVReply($0)) }
            steps -= (end - start) / 8 + 1
            guard end == elements.elementCount else {
                progress = .copying(elements, end)
                return nil
            }
            return elements.grouping.map { .grouped(replies, $0) } ?? .array(replies)
        }
    }
}
