// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftLua

/// A read whose result is computed in slices. The store must not change between them.
package final class LongAnswer {
    typealias Part = (borrowing Keyspace, inout Int) -> KVAnswer?
    typealias Preparation = (borrowing Keyspace, _ steps: Int) -> Bool
    typealias StorePart = (borrowing KVStore, inout Int) -> KVAnswer?
    typealias StorePreparation = (borrowing KVStore, _ steps: Int) -> Bool

    fileprivate enum Work {
        case keyspace(Part, Preparation?)
        /// A transaction, which may read any database.
        case store(StorePart, StorePreparation)
    }

    /// The start of an answer that is a list or a string.
    package enum Prefix {
        case items([KVAnswer])
        /// Some elements of an item that is a list. The first of them come with the length of that list.
        case nested(count: Int?, [KVAnswer])
        case bytes([UInt8])
    }

    private let work: Work
    private let prefix: (() -> Prefix)?
    /// The database that it reads.
    var database: UInt8 = 0
    /// The keys of other groups that it reads.
    var guests: GuestKeys?
    /// Returns the rest of the read, once that no longer needs an unchanged store. It then replaces this answer.
    package internal(set) var detach: (borrowing KVStore) -> (any DetachedRead)? = { _ in nil }

    fileprivate init(_ work: Work, _ prefix: (() -> Prefix)?) {
        (self.work, self.prefix) = (work, prefix)
    }

    /// False if all of its values have to be loaded before it begins.
    var preparesSlices: Bool { if case .keyspace(_, nil) = work { false } else { true } }

    /// See ``LongWork/isReady(for:in:)``.
    package func isReady(for steps: Int, in store: borrowing KVStore) -> Bool {
        switch work {
        case .keyspace(_, let prepare):
            store.databases.read(database) { prepare?($0, steps) ?? true }
        case .store(_, let prepare): prepare(store, steps)
        }
    }

    /// Takes the part of the answer that is known so far. That part is valid until the next slice is prepared.
    ///
    /// The final answer is then the rest of that list or string, or an error that replaces all of it.
    /// - Returns: nil if the answer is available only as a whole.
    package func takePrefix() -> Prefix? { prefix?() }

    /// Runs one slice.
    /// - Parameter steps: The approximate budget. On return, it holds the unused steps.
    /// - Returns: The answer if the read has finished, otherwise nil.
    package func proceed(_ steps: inout Int, in store: borrowing KVStore) -> KVAnswer? {
        store.lookups.guests = guests
        defer { store.lookups.guests = nil }
        return switch work {
        case .keyspace(let part, _): store.databases.read(database) { part($0, &steps) }
        case .store(let part, _): part(store, &steps)
        }
    }
}

extension KVAnswer {
    /// Runs `part` as the first slice, and returns its result, or a long answer that calls it until it has one.
    /// - Parameters:
    ///   - firstSteps: Shortens the first slice of a read that bypasses the log.
    ///   - expectedSteps: About the most that the read takes. If they fit, it gets ``FirstSlices/spareSteps`` in its first slice.
    ///   - isReady: Prepares each later slice: see ``LongWork/isReady(for:in:)``.
    ///   - takePrefix: See ``LongAnswer/takePrefix()``.
    static func inParts(
        in keyspace: borrowing Keyspace, firstSteps: Int? = nil, expectedSteps: Int = .max,
        _ part: @escaping LongAnswer.Part,
        isReady: LongAnswer.Preparation? = nil, takePrefix: (() -> LongAnswer.Prefix)? = nil
    ) -> KVAnswer {
        let left: Int = keyspace.lookups.firstSlices?.spareSteps ?? 0
        // With value files, only the data of an ordinary slice have been loaded.
        let spare: Int = expectedSteps <= left && !keyspace.isTiered ? left : 0
        return firstSlice(in: keyspace, steps: firstSteps, spare: spare, mayWait: isReady != nil) {
            part(keyspace, &$0)
        } ?? .later(LongAnswer(.keyspace(part, isReady), takePrefix))
    }

    /// The same for work that reads the whole store.
    /// - Parameter isQuery: True if its first slice counts against ``FirstSlices/querySteps``.
    static func inParts(
        ofStore store: borrowing KVStore, isQuery: Bool = true,
        _ part: @escaping LongAnswer.StorePart,
        isReady: @escaping LongAnswer.StorePreparation,
        takePrefix: @escaping () -> LongAnswer.Prefix
    ) -> KVAnswer {
        let shared: Int? = isQuery ? store.lookups.firstSlices?.querySteps : nil
        let length: Int? = shared.map { max($0, FirstSlices.minimumSteps) }
        return firstSlice(in: store.databases.first, steps: length, mayWait: true) { steps in
            let before: Int = steps
            let answer: KVAnswer? = part(store, &steps)
            if isQuery { store.lookups.firstSlices?.querySteps -= before - steps }
            return answer
        } ?? .later(LongAnswer(.store(part, isReady), takePrefix))
    }

    /// - Returns: nil if more slices have to follow.
    private static func firstSlice(
        in keyspace: borrowing Keyspace, steps firstSteps: Int?, spare: Int = 0, mayWait: Bool,
        _ part: (inout Int) -> KVAnswer?
    ) -> KVAnswer? {
        if keyspace.isTiered, mayWait, keyspace.allocator.cache?.probe.defersFirstSlice == true {
            return nil
        }
        let stepsAtOnce: Int = min(
            keyspace.lookups.stepsAtOnce, firstSteps ?? .max,
            keyspace.lookups.firstSlices?.steps ?? .max)
        var steps: Int = stepsAtOnce + spare
        let answer: KVAnswer? = part(&steps)
        keyspace.lookups.pass(stepsAtOnce + spare - steps)
        if spare > 0, steps < spare { keyspace.lookups.firstSlices?.spareSteps = max(0, steps) }
        return answer
    }

    /// Builds a list in slices, by mapping the elements with `body` and dropping the nil results.
    /// - Parameters:
    ///   - most: The maximum number of items in the list.
    ///   - stepsEach: The cost of one element in steps.
    ///   - finish: Turns the finished list into the reply.
    static func list(
        _ elements: Elements, _ places: Range<Int>, most: Int = .max, stepsEach: Int = 1,
        in keyspace: borrowing Keyspace, _ semantics: Semantics,
        _ finish: @escaping ([KVReply]) -> KVReply = { .array($0) },
        _ body: @escaping (Element) -> KVReply?
    ) -> KVAnswer {
        var found: [KVReply] = []
        var left = places
        var size: ReplyBudget = ReplyBudget()
        return .inParts(in: keyspace) { _, steps in
            while !left.isEmpty, found.count < most {
                guard steps > 0 else { return nil }
                let end = left.lowerBound + min(max(1, steps / stepsEach), left.count)
                var (next, byteSteps) = (left.lowerBound, 0)
                elements.visit(next..<end) { element in
                    next += 1
                    if let reply = body(element) {
                        let bytes = reply.valueBytes
                        size.add(bytes + KVReply.overhead, long: reply.longBytes)
                        byteSteps += semantics.steps(forBytes: bytes)
                        found.append(reply)
                    }
                    return found.count < most && !size.isTooLarge(semantics) && byteSteps < steps
                }
                steps -= (end - left.lowerBound) * stepsEach + byteSteps
                if size.isTooLarge(semantics) { return .reply(.error(.replyTooLarge)) }
                left = next..<left.upperBound
            }
            return .reply(finish(found))
        } isReady: { keyspace, steps in
            keyspace.prepareSlice(reading: elements) {
                let next: Range<Int> = left.prefix(steps / stepsEach + 1)
                elements.require(next)
                guard elements.isCertain else { return }
                var bytes: Int = 0
                elements.visit(next) {
                    bytes += body($0)?.valueBytes ?? 0
                    return bytes < 2 * steps * Semantics.bytesPerStep
                }
            }
        }
    }

    /// Runs a long answer to completion without a pause. Any other answer is returned as it is.
    func found(in store: borrowing KVStore) -> KVAnswer {
        guard case .later(let answer) = self else { return self }
        while true {
            var steps = Int.max
            if let found = answer.proceed(&steps, in: store) { return found }
        }
    }
}

/// The work of a logged read: computing its answer in slices, and then copying it into a reply.
struct LoggedAnswer: StoreWork {
    private enum Progress {
        case finding(LongAnswer)
        case copying(ReplyBuilder)
    }

    private var progress: Progress
    /// See ``KVStore/execute(_:isInTransaction:steps:)``.
    private let isInTransaction: Bool
    private let semantics: Semantics
    /// Set if the memory of a script limits the answer.
    private let scriptLimits: LuaLimits?

    /// - Returns: nil if the answer can be given at once.
    init?(
        _ answer: KVAnswer, isInTransaction: Bool, _ semantics: Semantics,
        scriptLimits: LuaLimits? = nil
    ) {
        switch answer {
        case .value, .reply: return nil
        case .later(let more): progress = .finding(more)
        case .elements(let elements) where semantics.lacks(.boundedWork):
            guard elements.count > 1024 else { return nil }
            progress = .copying(ReplyBuilder(.answer(answer), semantics))
        case .elements, .array, .streams:
            guard semantics.has(.boundedWork), answer.valueBytes > Self.bytesCopiedAtOnce else {
                return nil
            }
            progress = .copying(ReplyBuilder(.answer(answer), semantics))
        }
        self.isInTransaction = isInTransaction
        self.semantics = semantics
        self.scriptLimits = scriptLimits
    }

    static let bytesCopiedAtOnce = 8 << 10

    func isReady(for steps: Int, in store: borrowing KVStore) -> Bool {
        switch progress {
        case .finding(let answer): answer.isReady(for: steps, in: store)
        case .copying(let builder): builder.isReady(for: steps, in: store.databases.first)
        }
    }

    mutating func proceed(_ steps: inout Int, on store: inout KVStore) -> KVReply? {
        switch progress {
        case .finding(let answer):
            guard let found = answer.proceed(&steps, in: store) else { return nil }
            if let scriptLimits {
                guard found.byteCount <= scriptLimits.memory else {
                    return .error(.scriptMemory(for: "the reply", scriptLimits))
                }
            } else if let refusal = store.refusal(of: found, isInTransaction: isInTransaction) {
                return .error(refusal)
            }
            switch found {
            case .elements: break
            case .array, .streams: if semantics.lacks(.boundedWork) { return KVReply(found) }
            case .value, .reply, .later: return KVReply(found)
            }
            progress = .copying(ReplyBuilder(.answer(found), semantics))
            // The copying may need other values. In a script, a pause would change what it is charged.
            if store.isTiered, !isInTransaction, steps < 1 << 32 { return nil }
            return proceed(&steps, on: &store)
        case .copying(let builder): return builder.proceed(&steps)
        }
    }
}
