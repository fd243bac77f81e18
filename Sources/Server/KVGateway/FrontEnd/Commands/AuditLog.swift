// SPDX-License-Identifier: Apache-2.0

internal import KVStateMachine
internal import RESP

/// Makes an ``AuditRecord`` for each administrative command. It owns nothing.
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
        var command: [UInt8] = []
        command.reserveCapacity(64)
        unsafe append(arguments[0], isUserRule: false, to: &command)
        for index in command.indices where 0x61...0x7A ~= command[index] { command[index] -= 0x20 }
        for index in 1..<min(arguments.count, count) {
            command.append(UInt8(ascii: " "))
            unsafe append(arguments[index], isUserRule: isACL, to: &command)
        }
        if arguments.count > count { command += " …".utf8 }
        connection.chargeQueue(command.count)
        connection.context.outbox.send(
            AuditRecord(
                user: connection.login.user.map { text(of: $0.name) } ?? "-",
                client: connection.info.address, isRefused: isRefused, command: command))
    }

    private static func isAdministrative(_ arguments: RequestArguments) -> Bool {
        func has(_ word: StaticString) -> Bool { arguments.count > 1 && arguments.matches(1, word) }
        return switch arguments.keyword(at: 0) {
        case "acl": has("SETUSER") || has("DELUSER")
        case "config": has("SET")
        case "slowlog", "commandlog", "latency": has("RESET")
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

    private static func text(of name: [UInt8]) -> String {
        guard name.count > maximumWordBytes || !name.allSatisfy(isPrintable) else {
            return String(decoding: name, as: UTF8.self)
        }
        var escaped: [UInt8] = []
        unsafe name.withUnsafeBytes { unsafe append($0, isUserRule: false, to: &escaped) }
        return String(decoding: escaped, as: UTF8.self)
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
