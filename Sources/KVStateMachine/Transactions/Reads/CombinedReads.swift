// SPDX-License-Identifier: Apache-2.0

/// Answers the reads of a transaction that combine keys of several groups, such as `SINTER`, outside the log.
///
/// The group with the largest values answers each read, and gets copies of the others. The caller sends the requests, and makes
/// sure that no key changes meanwhile.
package struct CombinedReads {
    package enum Progress {
        case needsRequests
        /// A slot has moved, or a value has grown.
        case outdated
        case refused(KVError)
        /// The replies, by the index of their commands.
        case done([Int: KVReply])
    }

    /// The keys of one read that belong to one part, and so to one group.
    private struct Share {
        let part: Int
        var keys: [[UInt8]] = []
        var size: Int = 0
        var bytes: [UInt8]?
    }

    private struct Read {
        let item: Int
        let command: KVCommand
        /// Once the sizes are known, the largest comes first.
        var shares: [Share]
    }

    private enum Stage { case measuring, fetching, answering }

    private var reads: [Read] = []
    private var stage: Stage = .measuring

    package var isEmpty: Bool { reads.isEmpty }

    /// True for the supported reads, whose replies do not point into the values of their keys.
    static func accepts(_ command: KVCommand) -> Bool {
        command.id.database == 0
            && [
                "sinter", "sunion", "sdiff", "sintercard", "zinter", "zunion", "zdiff",
                "zintercard", "pfcount", "lcs",
            ].contains(command.id.name)
    }

    /// - Parameter keys: Each with the index of its part.
    mutating func add(_ command: KVCommand, as item: Int, keys: [(name: [UInt8], part: Int)]) {
        var (shares, seen): ([Share], Set<[UInt8]>) = ([], [])
        for (name, part) in keys where seen.insert(name).inserted {
            let index: Int = shares.firstIndex { $0.part == part } ?? shares.count
            if index == shares.count { shares.append(Share(part: part)) }
            shares[index].keys.append(name)
        }
        reads.append(Read(item: item, command: command, shares: shares))
    }

    /// The `MULTI` blocks to send next, each to the group of a part.
    package var requests: [(part: Int, command: KVCommand)] {
        let smallBytes: Int = TransactionLimits.standInBytes / max(1, reads.count)
        let id: CommandID = KVCommand(
            own: stage == .answering ? "kv.combine" : "kv.lend", [], [], []
        ).id
        return pending.map { part, places in
            let items: [KVCommand] = places.map { read, index in
                let shares: [Share] = reads[read].shares
                let head: [[UInt8]] =
                    switch stage {
                    case .measuring: [Array("\(smallBytes)".utf8)]
                    case .fetching: [Array("\(shares[index].size)".utf8)]
                    case .answering:
                        [
                            reads[read].command.encoded,
                            shares.dropFirst().flatMap { $0.bytes ?? [] },
                        ]
                    }
                return KVCommand(id, checked: head + shares[index].keys)
            }
            return (part, KVCommand(atomically: items))
        }
    }

    /// Takes the replies to the ``requests``.
    package mutating func take(_ replies: [KVReply]) -> Progress {
        var answers: [Int: KVReply] = [:]
        for ((_, places), block) in zip(pending, replies) {
            guard block.elements.count == places.count else { return .outdated }
            for ((read, index), reply) in zip(places, block.elements) {
                guard !reply.isNull else { return .outdated }
                if stage == .answering {
                    answers[reads[read].item] = reply
                    continue
                }
                guard case .integer(let size) = reply.elements.first else { return .outdated }
                reads[read].shares[index].size = Int(size)
                if case .bytes(let bytes) = reply.elements.last {
                    reads[read].shares[index].bytes = bytes
                }
            }
        }
        guard stage != .answering else { return .done(answers) }
        if exchange(&stage, with: .fetching) == .measuring {
            for index in reads.indices {
                reads[index].shares.sort { ($0.size, $0.part) > ($1.size, $1.part) }
            }
            let shipped: Int = reads.flatMap { $0.shares.dropFirst() }.reduce(0) { $0 + $1.size }
            guard shipped <= TransactionLimits.shippedBytes else { return .refused(.shipsTooMuch) }
        } else if !pending.isEmpty {
            return .outdated
        }
        if pending.isEmpty { stage = .answering }
        return .needsRequests
    }

    /// The shares that this stage asks about, by part.
    private var pending: [(key: Int, value: [(read: Int, share: Int)])] {
        let places: [(read: Int, share: Int)] = reads.indices.flatMap { read in
            reads[read].shares.indices.filter { index in
                switch stage {
                case .measuring: true
                case .fetching: index > 0 && reads[read].shares[index].bytes == nil
                case .answering: index == 0
                }
            }.map { (read, $0) }
        }
        return Dictionary(grouping: places) { reads[$0.read].shares[$0.share].part }.sorted {
            $0.key < $1.key
        }
    }
}
