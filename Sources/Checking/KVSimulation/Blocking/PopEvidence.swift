// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP
internal import Raft

/// What a member has proposed while one client's blocking pop was open there. It bounds what that pop can have taken.
final class PopEvidence {
    /// True once the member's state has had an element for the client. An earlier pop excuses no loss.
    var hasSeenElement: Bool = false
    private let targets: [WaitTarget]
    /// The elements that those proposals have popped.
    private var elements: Set<Int> = []
    /// The proposals that have no outcome, because it is pending or unknown.
    private var openCount: Int = 0

    private let reply: Reply = Reply()
    /// For each proposal with an unknown outcome: the replies of all pops that it may have been for.
    private var doubts: [[Reply]] = []

    private final class Reply {
        /// True once the client has a reply that leaves no doubt about what it has taken.
        var isCertain: Bool = false
    }

    init(for targets: [WaitTarget]) { self.targets = targets }

    func mayHaveTaken(_ element: Int) -> Bool { openCount > 0 || elements.contains(element) }

    /// Records a reply that leaves no doubt.
    /// - Returns: True if it hides an unknown outcome, because no other client can be told about that any more.
    func noteCertainReply() -> Bool {
        reply.isCertain = true
        return doubts.contains { $0.allSatisfy(\.isCertain) }
    }

    /// Credits the blocking pops of a batch to the open pops that have a key in common with them.
    /// - Returns: The handler of the batch's results.
    static func record(_ batch: ProposalBatch, for open: [PopEvidence]) -> (ProposalResult<KVReply>)
        -> Void
    {
        guard !open.isEmpty else { return { _ in } }
        let candidates: [[PopEvidence]] = batch.commands.map { bytes in
            var reader: ByteReader = ByteReader(Array(bytes))
            guard let command = try? KVCommand(from: &reader), command.id.name.hasPrefix("b") else {
                return []
            }
            return open.filter { evidence in
                evidence.hasSeenElement
                    && evidence.targets.contains {
                        $0.database == command.id.database
                            && bytes.firstRange(of: $0.key.utf8) != nil
                    }
            }
        }
        for evidence in candidates.joined() { evidence.openCount += 1 }
        return { result in
            let pops: [PopEvidence] = candidates[result.ordinal]
            for evidence in pops { evidence.take(result.result, among: pops) }
        }
    }

    private func take(_ result: Result<Applied<KVReply>, ProposalError>, among pops: [PopEvidence])
    {
        if case .failure(.outcomeUnknown) = result {
            return doubts.append(pops.map(\.reply))
        }
        openCount -= 1
        guard case .success(let applied) = result else { return }
        elements.formUnion(
            Value(applied.output).outline.split { !$0.isNumber }.compactMap { Int($0) })
    }
}
