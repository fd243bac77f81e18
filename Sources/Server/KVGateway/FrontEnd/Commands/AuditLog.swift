// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP

/// Adds each administrative command to an ``AuditRecord``. It owns nothing.
enum AuditLog {
    private static var maximumWords: Int { 64 }
    private static var maximumWordBytes: Int { 128 }

    /// Sends the record for a command to the back end, unless the command changes nothing.
    @inline(never)
    static func record(_ arguments: RequestArguments, on connection: Connection, isRefused: Bool) {
        guard isAdministrative(arguments) else { return }
        let isACL: Bool = arguments.matches(0, "ACL")
        // A mistyped rule or the value of an unknown parameter may be a secret too.
        let mayHaveSecret: Bool =
            isRefused && isACL && arguments.matches(1, "SETUSER")
            || arguments.matches(0, "CONFIG")
                && (isRefused
                    || (2..<arguments.count).contains { arguments.matches($0, "REQUIREPASS") })
        // The payload of `RESTORE` is a user's value.
        let count: Int = mayHaveSecret || arguments.matches(0, "RESTORE") ? 3 : maximumWords
        var byteCount: Int = 0
        connection.context.outbox.audit(
            user: connection.login.user?.name, client: connection.info.address, isRefused: isRefused
        ) { lines in
            let start: Int = lines.count
            unsafe append(arguments[0], isUserRule: false, to: &lines)
            for index in start..<lines.count where 0x61...0x7A ~= lines[index] {
                lines[index] -= 0x20
            }
            for index in 1..<min(arguments.count, count) {
                lines.append(UInt8(ascii: " "))
                unsafe append(arguments[index], isUserRule: isACL, to: &lines)
            }
            if arguments.count > count { lines += " …".utf8 }
            lines.append(UInt8(ascii: "\n"))
            byteCount = lines.count - start
        }
        connection.chargeQueue(byteCount)
    }

    private static func isAdministrative(_ arguments: RequestArguments) -> Bool {
        func isNamed(_ name: StaticString) -> Bool { arguments.matches(0, name) }
        func has(_ word: StaticString) -> Bool { arguments.count > 1 && arguments.matches(1, word) }
        if isNamed("SLOWLOG") || isNamed("COMMANDLOG") || isNamed("LATENCY") { return has("RESET") }
        if isNamed("ACL") { return has("SETUSER") || has("DELUSER") }
        if isNamed("CONFIG") { return has("SET") }
        if isNamed("CLIENT") { return true }
        return switch arguments.keyword(at: 0) {
        case "role", "lastsave", "module", "replconf": false
        case "kv.member" where has("RELAY"): arguments.count > 4 && arguments.matches(4, "KILL")
        case "kv.member": !has("LIST") && !has("CANSTOP")
        case "kv.group" where has("UPLOAD"): arguments.count == 5 && arguments.matches(4, "")
        case "kv.group": !has("LIST") && !has("STATUS") && !has("SELECT")
        // A backup is read in many parts.
        case "kv.snapshot" where has("READ"): arguments.count > 3 && arguments.matches(3, "0")
        case "kv.scrub", "kv.clock", "kv.region": !has("STATUS")
        // A standby polls many times a second.
        case "kv.ship": false
        case _: true
        }
    }

    /// Returns a user's name without spaces or control characters.
    static func printable(_ name: [UInt8]) -> [UInt8] {
        guard name.count > maximumWordBytes || !name.allSatisfy(isPrintable) else { return name }
        var escaped: [UInt8] = []
        unsafe name.withUnsafeBytes { unsafe append($0, isUserRule: false, to: &escaped) }
        return escaped
    }

    /// Appends a word without passwords, spaces or control characters.
    private static func append(
        _ word: UnsafeRawBufferPointer, isUserRule: Bool, to out: inout [UInt8]
    ) {
        if !isUserRule, word.count <= maximumWordBytes, unsafe word.allSatisfy(isPrintable) {
            return unsafe out.append(contentsOf: word)
        }
        for index in 0..<min(word.count, maximumWordBytes) {
            let byte: UInt8 = unsafe word[index]
            if isPrintable(byte) {
                out.append(byte)
            } else {
                out += ("\\x" + String(byte, radix: 16)).utf8
            }
            if isUserRule, "<>#!".utf8.contains(byte) { return out += "…".utf8 }
        }
        if word.count > maximumWordBytes { out += "…".utf8 }
    }

    private static func isPrintable(_ byte: UInt8) -> Bool { 0x21...0x7E ~= byte }
}
