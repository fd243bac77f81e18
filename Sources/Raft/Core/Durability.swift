// SPDX-License-Identifier: Apache-2.0

/// Tracks pending disk writes, and holds back the messages that depend on them.
///
/// This type implements "persist before you send" (dissertation §3.8). Each persist request gets a token, and
/// requests complete in token order. A ``Promise`` whose state is not on disk yet is stored here with a token, and is
/// released only when that request has completed.
package struct Durability: Sendable {
    /// Whether a persist request writes a new term or a new vote.
    ///
    /// ``Durability`` uses it to tell when the current term and vote are on disk.
    package enum HardStateChange: Sendable {
        case nothing
        /// The write stores a vote in the current term.
        case vote
        /// The write stores a new term, with or without a vote.
        case term
    }

    /// An outgoing message that is held back until a disk write has completed.
    package enum Held: Sendable {
        case message(Message, MemberID)
        case promise(Promise, MemberID)

        /// True if this message makes an older held message redundant, so that the older one can be dropped.
        func supersedes(_ other: Held) -> Bool {
            switch (self, other) {
            case (.message(let new, let receiver), .message(let old, let otherReceiver)):
                receiver == otherReceiver && new.isSameKind(as: old)
            case (.promise(let new, let receiver), .promise(let old, let otherReceiver)):
                receiver == otherReceiver && new.subsumes(old)
            case (.message, .promise), (.promise, .message): false
            }
        }
    }

    /// The sequence number of the newest request to write to disk.
    package private(set) var lastToken: UInt64 = 0
    /// The sequence number of the newest disk write that has completed.
    package private(set) var persistedToken: UInt64 = 0
    /// The index of the last log entry that is on disk.
    package private(set) var durableIndex: LogIndex
    /// The sequence number of the disk write that stores the current term and vote.
    private var hardStateToken: UInt64 = 0
    /// The sequence number of the disk write that stores the current term.
    private var termToken: UInt64 = 0

    private var requests = Queue<(token: UInt64, last: LogIndex)>()
    private var held = Queue<(token: UInt64, message: Held)>()

    package init(durableIndex: LogIndex) { self.durableIndex = durableIndex }

    /// Whether the current term is on disk.
    package var isTermDurable: Bool { termToken <= persistedToken }

    /// Whether the current term and the vote in it are on disk.
    package var isHardStateDurable: Bool { hardStateToken <= persistedToken }

    /// Registers a new request to write to disk, and returns its token, which is a sequence number.
    /// - Parameters:
    ///   - last: The last index of the log once the request has completed.
    ///   - hardState: Whether the request writes a new term or a new vote.
    package mutating func request(last: LogIndex, bringing hardState: HardStateChange) -> UInt64 {
        assert(
            last >= (requests.last?.last ?? durableIndex),
            "a shorter log must be reported as a truncation first")
        lastToken += 1
        requests.append((lastToken, last))
        switch hardState {
        case .nothing: break
        case .vote: hardStateToken = lastToken
        case .term:
            hardStateToken = lastToken
            termToken = lastToken
        }
        return lastToken
    }

    /// Records that the log was truncated from `index` on.
    ///
    /// Pending requests may still write the old entries. Their last indexes are lowered, so that their completion
    /// does not mark the replacement entries as durable.
    package mutating func truncate(from index: LogIndex) {
        durableIndex = min(durableIndex, index.previous)
        for position in 0..<requests.count where requests[position].last >= index {
            requests[position].last = index.previous
        }
    }

    /// Holds back an outgoing message until all disk writes requested so far have completed.
    package mutating func hold(_ message: Held) { hold(message, until: lastToken) }

    /// Holds a message until the current term is on disk.
    package mutating func holdForTerm(_ message: Held) { hold(message, until: termToken) }

    /// Holds back a message until the disk write `token` has completed, and drops the older messages for that write
    /// that the new one supersedes.
    ///
    /// So repeated messages, such as heartbeat replies, do not pile up while the disk hangs.
    private mutating func hold(_ message: Held, until token: UInt64) {
        assert(token > persistedToken, "a held message must wait for a pending write")
        held.removeAll { $0.token == token && message.supersedes($0.message) }
        held.append((token, message))
    }

    /// Records that all disk writes through the sequence number `token` have completed.
    /// - Returns: The messages that were held for those writes; empty if this completion was already reported.
    package mutating func completed(through token: UInt64) -> [Held] {
        precondition(token <= lastToken, "completion \(token) of a request never made")
        guard token > persistedToken else { return [] }
        persistedToken = token
        while let request = requests.first, request.token <= token {
            durableIndex = max(durableIndex, request.last)
            requests.removeFirst(1)
        }
        assert(UInt64(requests.count) == lastToken - token, "writes must complete in order")
        var released: [Held] = []
        held.removeAll { entry in
            guard entry.token <= token else { return false }
            released.append(entry.message)
            return true
        }
        return released
    }
}

extension Message {
    /// True if this message may replace `other`, an older held message of the same kind.
    ///
    /// A message may be replaced if it is a pre-vote reply, vote refusal, append rejection, heartbeat, heartbeat reply
    /// or commit notice. For any other kind, the result is false even if the two kinds are equal.
    fileprivate func isSameKind(as other: Message) -> Bool {
        switch (self, other) {
        case (.preVoteReply, .preVoteReply), (.voteRefused, .voteRefused),
            (.appendRejected, .appendRejected), (.heartbeat, .heartbeat),
            (.heartbeatReply, .heartbeatReply), (.commitNotice, .commitNotice):
            true
        case (.preVoteReply, _), (.voteRefused, _), (.appendRejected, _), (.heartbeat, _),
            (.heartbeatReply, _), (.commitNotice, _), (.syncNotice, _), (.preVoteRequest, _),
            (.readIndexRequest, _), (.readIndexReply, _), (.transferRequest, _), (.timeoutNow, _):
            false
        }
    }
}

extension Promise {
    fileprivate func subsumes(_ other: Promise) -> Bool {
        switch (self, other) {
        case (.appendAccepted(let new), .appendAccepted(let old)):
            new.term == old.term && new.match >= old.match
        case (.voteRequest, _), (.voteGranted, _), (.appendAccepted, _): self == other
        }
    }
}
