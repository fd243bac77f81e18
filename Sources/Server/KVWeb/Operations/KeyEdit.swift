// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftHTTP
internal import SwiftRaftJSON

/// A write under `/v1/key`: its commands, and the meaning of their replies.
struct KeyEdit: WebOperation {
    /// The meaning of the command's reply.
    enum Reply {
        case ignored
        /// A number below 1 means that the target is missing. The text is the error message.
        case found(orElse: String)
        /// Zero means that the element exists already.
        case added
        case entryID
        /// A null means that nothing was written. The text is the error message.
        case written(orElse: String)
    }

    let command: StoreCommand
    /// True if the request's body is the argument that follows ``command``.
    var takesValue: Bool = false
    /// The arguments after the body.
    var options: [String] = []
    var reply: Reply = .ignored
    /// Commands that run in one transaction with ``command``. Each has no effect if ``command`` fails.
    var followUps: [StoreCommand] = []
    /// The key, with the request's condition and idempotency token.
    var change = KeyChange(key: [])

    var isWrite: Bool { true }

    /// True if the commands must follow `MULTI`.
    var isTransaction: Bool { change.revision != nil || !followUps.isEmpty }

    /// The number of replies, without the one to `MULTI`.
    var replyCount: Int { isTransaction ? conditionCount + followUps.count + 2 : 1 }

    private var conditionCount: Int { change.revision == nil ? 0 : 1 }

    /// The encoded commands before and after a body of this length.
    func commands(valueBytes: Int) -> (start: ArraySlice<UInt8>, tail: [UInt8]) {
        change.encode(
            command.words, valueBytes: takesValue ? valueBytes : nil, options: options,
            followUps: followUps)
    }

    func proceed(after replies: [StoreReply]) throws(WebError) -> OperationStep {
        var result: StoreReply = replies.last ?? .null
        try Self.check(replies)
        if isTransaction {
            if case .null = result { throw .revisionChanged }
            try Self.check(result.elements)
            result = result[conditionCount]
        }
        // The commands for field TTLs reply with a list of one number.
        let number: Int64 = result.integer ?? result[0].integer ?? 0
        switch reply {
        case .ignored: break
        case .found(let message): if number < 1 { throw .notFound(message) }
        case .added:
            if number < 1 { throw WebError(.conflict, "EXISTS", "the element already exists") }
        case .written(let message):
            if case .null = result { throw .notFound(message) }
        case .entryID: return .respond(["id": result.json])
        }
        return .respond(nil)
    }

    /// Throws the first error among the replies.
    private static func check(_ replies: [StoreReply]) throws(WebError) {
        for reply in replies {
            if reply.error == "ERR no such key" { throw .keyNotFound }
            if reply.error == "ERR index out of range" {
                throw .notFound("the list has no element at this index")
            }
            if reply.error?.hasPrefix("BUSYGROUP") == true {
                throw WebError(.conflict, "EXISTS", "the consumer group already exists")
            }
            try reply.checked()
        }
    }
}
