// SPDX-License-Identifier: Apache-2.0

internal import RESP

/// The text of an error reply, with what it means if it is the server's own.
struct ErrorReply {
    let text: String
    /// The first word.
    let code: Substring

    init(_ text: String) {
        self.text = text
        code = text[..<(text.utf8.firstIndex(of: UInt8(ascii: " ")) ?? text.endIndex)]
    }

    /// Whether the server refused the command for a reason that may pass.
    var isTemporaryRefusal: Bool { TemporaryErrors.isRefusal(text) }

    /// Whether the server sends this to a connection that it does not accept, and then closes it.
    var rejectsConnection: Bool {
        code == "DENIED" || text.hasPrefix("ERR max number of clients")
            || text.hasPrefix("ERR this port requires TLS")
    }

    /// Whether only a sharded cluster refuses the command. An attempt from before the cluster became
    /// sharded may have been executed.
    var isCausedBySharding: Bool {
        code == "CROSSSLOT" || code == "ERR" && text.contains("a sharded cluster")
    }

    /// Whether the command may or may not take effect.
    var isDoubt: Bool { code == "INDOUBT" || code == "ACKNOWLEDGED" }

    /// Whether the doubt is one that no retry resolves.
    var hasSessionEnded: Bool { text.hasPrefix("INDOUBT the session has ended") }

    /// Whether this attempt was refused before the cluster looked at its stamp. Such a reply says
    /// nothing about earlier attempts.
    var refusesAttemptOnly: Bool {
        if text.hasPrefix("ERR the command crashed the server") { return false }
        return text.hasSuffix("not executed") || ["NOPERM", "NOAUTH"].contains(code)
            || isCausedBySharding
    }

    /// Whether every member refuses the command, whatever its state.
    var isMalformedCommand: Bool {
        text.hasPrefix("ERR unknown command ") || text.hasPrefix("ERR wrong number of arguments")
    }

    /// Whether the server lacks `KV.ONCE`, `KV.IDEM` or `KV.SESSION`, or the user may not run it.
    var refusesStamps: Bool {
        if code == "NOPERM" {
            return text.split(separator: "'").dropFirst().first?.hasPrefix("kv.") ?? false
        }
        return unknownCommand?.hasPrefix("KV.") ?? false
    }

    /// Whether the member is too old for the `BLOCK` option of `KV.ONCE`.
    var refusesStampedWait: Bool { unknownCommand?.hasPrefix("BLOCK") ?? false }

    /// Whether a transaction has certainly ended when `EXEC` or `DISCARD` gets this reply.
    var endsTransaction: Bool {
        isDoubt
            || ["EXECABORT", "CLUSTERDOWN", "TRYAGAIN", "NOSESSION", "REPLYGONE"].contains(code)
    }

    /// Whether the client would act on this text if it were the server's.
    /// - Parameter isStamped: Whether the command carried a stamp. Then the server is kvd, whose
    ///   refusals all end in "not executed".
    func looksLikeServerState(isStamped: Bool) -> Bool {
        if isDoubt || code == "REPLYGONE" { return true }
        guard isStamped else { return isTemporaryRefusal }
        return refusesStamps
            || (isTemporaryRefusal || code == "NOSESSION") && text.hasSuffix("not executed")
            || text.hasPrefix("ERR max number of clients")
    }

    private var unknownCommand: String? {
        let start = "ERR unknown command "
        return text.hasPrefix(start) ? text.dropFirst(start.count + 1).prefix(8).uppercased() : nil
    }
}
