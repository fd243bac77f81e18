// SPDX-License-Identifier: Apache-2.0

/// The errors that a script has met because of limits that Redis does not have.
///
/// A script can catch such an error, and raise or return it again with more text around it. So its final error is searched
/// for their messages.
struct LimitRecord {
    private var messages: [[UInt8]] = []

    private static var maximumCount: Int { 8 }
    private static var searchedBytes: Int { 4096 }

    mutating func note(_ message: [UInt8]) {
        // The start is enough, and a script may drop the error code.
        let code: Int = message.prefix { (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains($0) }
            .count
        let start: [UInt8] = Array(message.dropFirst(code > 2 ? code + 1 : 0).prefix(128))
        guard !messages.contains(start) else { return }
        if messages.count == Self.maximumCount { messages.removeLast() }
        messages.append(start)
    }

    /// Whether a script's reply is one of the errors.
    func explains(_ reply: LuaReply) -> Bool {
        guard case .error(let text) = reply else { return false }
        return messages.contains { message in
            text.indices.prefix(Self.searchedBytes).contains { text[$0...].starts(with: message) }
        }
    }
}

extension LuaMachine {
    /// Marks an error of the host as one that Redis does not have: see ``endedAtLimit``.
    package mutating func noteLimit(_ message: [UInt8]) {
        guard revision >= .largeScripts else { return }
        stepsLeft -= 100
        metLimits.note(message)
    }

    /// An error that a script can catch, and that Redis would not raise here.
    mutating func limitFault(_ message: String) -> Fault {
        noteLimit(Array(message.utf8))
        return fault(message)
    }

    /// The reply of a script that a limit has ended.
    mutating func limitReply(_ message: [UInt8]) -> LuaReply {
        noteLimit(message)
        return .error(message)
    }
}
