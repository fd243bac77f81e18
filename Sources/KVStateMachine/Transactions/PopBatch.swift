// SPDX-License-Identifier: Apache-2.0

/// Assigns each of several multi-key pops to one key, using the lengths that a read has found.
///
/// Each pop runs on one key. A pop skips a key only on the condition that the earlier pops empty it.
package struct PopBatch {
    /// A pop of one client.
    package struct Pop {
        let choice: KeyChoice
        /// False if the client keeps blocking when there is no element. The transaction then need not confirm that
        /// there is none.
        let isFinal: Bool

        package init(_ choice: KeyChoice, isFinal: Bool) {
            (self.choice, self.isFinal) = (choice, isFinal)
        }
    }

    /// The transaction that runs the pops.
    package struct Assignment {
        /// The command for each of the leading pops; nil if no element is left for it. The remaining pops need another
        /// batch.
        package fileprivate(set) var commands: [KVCommand?] = []
        package fileprivate(set) var hints: TransactionPlan.Hints = TransactionPlan.Hints()
        /// For each key, whether it has more elements than pops.
        package fileprivate(set) var hasSurplus: [Bool] = []
    }

    /// The distinct keys of all pops.
    package private(set) var keys: [DatabaseKey] = []
    private let pops: [Pop]
    private let isOfLists: Bool
    /// For each pop, the indexes of its keys.
    private var indexes: [[Int]] = []

    /// The limit on the estimated reply size. It is well below the size at which a participant refuses the batch.
    private static var maximumReplyBytes: Int { CommitWork.recoveredReplyBytes / 4 }

    /// - Parameter pops: All for lists, or all for sorted sets, in database 0.
    package init(_ pops: [Pop]) {
        (self.pops, isOfLists) = (pops, pops.first?.choice.isOfLists ?? true)
        var known: [[UInt8]: Int] = [:]
        for pop in pops {
            for name in pop.choice.keys where known[name] == nil {
                known[name] = keys.count
                keys.append(DatabaseKey(name, in: 0))
            }
            indexes.append(pop.choice.keys.compactMap { known[$0] })
        }
    }

    /// A read that returns the length of each key. For more than one pop, the memory usage of each key follows.
    package var survey: KVCommand {
        let measured: [DatabaseKey] = pops.count > 1 ? keys : []
        return KVCommand(
            atomically: keys.map { KVCommand(own: isOfLists ? "llen" : "zcard", $0.name) }
                + measured.map { KVCommand(own: "memory", Array("usage".utf8), $0.name) })
    }

    /// True if the survey has found no element.
    package func isEmpty(by survey: [KVReply]) -> Bool {
        survey.prefix(keys.count).allSatisfy { $0 == .integer(0) }
    }

    /// - Parameter slack: How many further pops each skipped key gets, for the elements that arrive after the survey.
    package func assign(by survey: [KVReply], slack: Int) -> Assignment {
        // A key of another type is never skipped, so that its pops get the error.
        var lengths: [Int] = keys.map { _ in Int(Int32.max) }
        for case (let index, .integer(let length)) in zip(keys.indices, survey) {
            lengths[index] = min(lengths[index], Int(length))
        }
        var counts: [Int] = keys.map { _ in 0 }
        var isSkipped: [Bool] = keys.map { _ in false }
        var assignment: Assignment = Assignment()
        var replyBytes: Int = 0
        for (pop, own) in zip(pops, indexes) {
            guard pop.isFinal || own.contains(where: { counts[$0] < lengths[$0] }) else {
                assignment.commands.append(nil)
                continue
            }
            let chosen: Int? = own.firstIndex { counts[$0] < lengths[$0] + slack }
            if let key = chosen.map({ own[$0] }), lengths[key] > 0,
                case .integer(let size) = survey.dropFirst(keys.count + key).first
            {
                replyBytes += Int(size) / lengths[key] * min(lengths[key], pop.choice.popCount)
                if replyBytes > Self.maximumReplyBytes, counts.contains(where: { $0 > 0 }) { break }
            }
            for index in own.prefix(chosen ?? own.count) { isSkipped[index] = true }
            if let chosen { counts[own[chosen]] += 1 }
            assignment.commands.append(chosen.map(pop.choice.command))
        }
        assignment.hints.conditions = keys.indices.filter { isSkipped[$0] }.map {
            KeyCondition(key: keys[$0], test: .hasAtMost(UInt32(counts[$0]), isList: isOfLists))
        }
        assignment.hints.isBatch = counts.reduce(0, +) > 1
        assignment.hasSurplus = zip(lengths, counts).map { $0 > $1 }
        return assignment
    }
}
