// SPDX-License-Identifier: Apache-2.0

/// Answers other members' requests for copies of their damaged values. It also works for a state without value files.
final class ValueDonor {
    private struct Request {
        let peer: MemberID
        let address: ValueAddress
        let locator: [UInt8]
    }

    /// A peer's request for a value, with the possible local copies, which are tried one after the other.
    private final class Answer {
        let request: Request
        var candidates: ArraySlice<ValueCopy>
        /// The bytes of each piece of the copy that is being tried; nil until their reads are requested.
        var pieces: [[UInt8]?]?
        var loadCount: Int = 0

        init(_ request: Request, _ candidates: [ValueCopy]) {
            self.request = request
            self.candidates = candidates[...]
        }
    }

    private var waiting: Queue<Request> = Queue()
    private var answers: [Answer] = []

    /// The limit on peers' waiting requests for values. A further one is dropped; its sender times out and asks again.
    private static var maximumWaiting: Int { 256 }
    static var maximumAnswers: Int { 4 }

    var isIdle: Bool { waiting.isEmpty && answers.isEmpty }

    /// Whether ``advance(_:copies:)`` can do more without waiting for the disk.
    var hasMore: Bool {
        !waiting.isEmpty && answers.count < Self.maximumAnswers
            || answers.contains { $0.loadCount == 0 }
    }

    func add(_ address: ValueAddress, locator: [UInt8], from peer: MemberID) {
        guard waiting.count < Self.maximumWaiting else { return }
        waiting.append(Request(peer: peer, address: address, locator: locator))
    }

    /// Starts on waiting requests for values, and continues those whose disk reads have finished.
    /// - Returns: The finished requests, each with its value, or with no bytes if this member lacks it.
    func advance(_ files: ValueFiles?, copies: ([UInt8]) -> [ValueCopy])
        -> [(peer: MemberID, address: ValueAddress, bytes: [UInt8])]
    {
        while answers.count < Self.maximumAnswers, let request = waiting.popFirst() {
            let released: [ValueAddress] = files?.released.matching(request.address) ?? []
            answers.append(
                Answer(request, copies(request.locator) + released.map { ValueCopy([.stored($0)]) })
            )
        }
        var finished: [(peer: MemberID, address: ValueAddress, bytes: [UInt8])] = []
        answers.removeAll { answer in
            guard let bytes = Self.proceed(answer, files) else { return false }
            finished.append((answer.request.peer, answer.request.address, bytes))
            return true
        }
        return finished
    }

    /// Tries the possible local copies of a requested value in turn, until one has the right length and checksum.
    /// - Returns: The value; no bytes if no copy matches; nil while disk reads are in progress.
    private static func proceed(_ answer: Answer, _ files: ValueFiles?) -> [UInt8]? {
        while let candidate = answer.candidates.first {
            if answer.pieces == nil { load(candidate, for: answer, files) }
            guard answer.loadCount == 0 else { return nil }
            let pieces: [[UInt8]] = (answer.pieces.take() ?? []).compactMap { $0 }
            answer.candidates.removeFirst()
            if let bytes = candidate.select(pieces.reduce(into: []) { $0 += $1 }),
                answer.request.address.matches(bytes)
            {
                return bytes
            }
        }
        return []
    }

    private static func load(_ candidate: ValueCopy, for answer: Answer, _ files: ValueFiles?) {
        answer.pieces = Array(repeating: nil, count: candidate.pieces.count)
        for (position, piece) in candidate.pieces.enumerated() {
            switch piece {
            case .bytes(let bytes): answer.pieces?[position] = bytes
            case .stored(let address):
                guard let files else { continue }
                answer.loadCount += 1
                // If the local copy is damaged too, fail its read at once instead of waiting for a repair. Two members
                // could otherwise wait for each other's repairs.
                files.loads.add(
                    ValueLoads.Load(address: address, awaitsRepair: false) { bytes in
                        answer.pieces?[position] = bytes
                        answer.loadCount -= 1
                    })
            }
        }
    }
}
