// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP

/// Formats one line for each administrative command, without secrets. It owns nothing.
enum AuditLog {
    private static var maximumWords: Int { 64 }
    private static var maximumWordBytes: Int { 128 }

    /// Sends the line for a command to the back end, unless the command changes nothing.
    @inline(never)
    static func record(_ arguments: RequestArguments, on connection: Connection, isRefused: Bool) {
        guard isAdministrative(arguments) else { return }
        let user = connection.login.user?.name ?? Array("-".utf8)
        // A mistyped rule or the value of an unknown parameter may be a secret too.
        let mayHaveSecret =
            isRefused && arguments.matches(0, "ACL") && arguments.matches(1, "SETUSER")
            || arguments.matches(0, "CONFIG")
                && (isRefused
                    || (2..<arguments.count).contains { arguments.matches($0, "REQUIREPASS") })
        // The payload of `RESTORE` is a user's value.
        let count = mayHaveSecret || arguments.matches(0, "RESTORE") ? 3 : maximumWords
        let words = (0..<min(arguments.count, count)).map { index in
            index == 0
                ? arguments.string(at: 0).uppercased()
                : escaped(arguments.bytes(at: index), isUserRule: arguments.matches(0, "ACL"))
        }
        let line =
            "audit: user=\(escaped(user)) client=\(connection.info.address)"
            + (isRefused ? " refused: " : " ") + words.joined(separator: " ")
            + (arguments.count > count ? " …" : "")
        connection.log(.audit(line), byteCount: line.utf8.count)
    }

    private static func isAdministrative(_ arguments: RequestArguments) -> Bool {
        let word = arguments.count > 1 ? arguments.string(at: 1).lowercased() : ""
        return switch (arguments.string(at: 0).lowercased(), word) {
        case ("acl", _): word == "setuser" || word == "deluser"
        case ("config", _): word == "set"
        case ("kv.member", "relay"): arguments.count > 4 && arguments.matches(4, "KILL")
        case ("kv.member", _): word != "list" && word != "canstop"
        case ("kv.group", "upload"): arguments.count == 5 && arguments.matches(4, "")
        case ("kv.group", _): !["list", "status", "select"].contains(word)
        // A backup is read in many parts.
        case ("kv.snapshot", "read"): arguments.count > 3 && arguments.matches(3, "0")
        case ("kv.scrub", _), ("kv.clock", _), ("kv.region", _): word != "status"
        // A standby polls many times a second.
        case ("kv.ship", _): false
        case ("slowlog", _), ("commandlog", _), ("latency", _): word == "reset"
        case ("role", _), ("lastsave", _), ("module", _), ("replconf", _): false
        case _: true
        }
    }

    /// A word without passwords, spaces or control characters.
    private static func escaped(_ word: [UInt8], isUserRule: Bool = false) -> String {
        if isUserRule, let index = word.firstIndex(where: "<>#!".utf8.contains) {
            return escaped(Array(word[...index])) + "…"
        }
        let text = word.prefix(maximumWordBytes).map { byte in
            0x21...0x7E ~= byte ? String(UnicodeScalar(byte)) : "\\x" + String(byte, radix: 16)
        }.joined()
        return word.count > maximumWordBytes ? text + "…" : text
    }
}
