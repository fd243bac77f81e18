// SPDX-License-Identifier: Apache-2.0

import SwiftRaftLua

/// A script that is run to its end, with a host that knows a few commands.
struct ScriptRun {
    var reply = LuaReply.null
    /// The commands that it called, their words separated by spaces.
    var commands: [String] = []
    var log: [String] = []
    /// How often it stopped because its turn was over.
    var pauses = 0

    /// - Parameters:
    ///   - slice: After how many steps it has to pause.
    ///   - answer: What a command answers.
    init(
        _ text: String, keys: [String] = [], arguments: [String] = [],
        limits: LuaLimits = LuaLimits(steps: 20_000_000, memory: 16 << 20), random: UInt64 = 0,
        slice: Int = .max, answer: ([String]) -> LuaReply = { _ in .status(Array("OK".utf8)) }
    ) {
        var machine = LuaMachine(limits: limits)
        self.init(
            text, keys: keys, arguments: arguments, random: random, slice: slice, on: &machine,
            answer: answer)
    }

    /// The same on a machine that may have run others before.
    init(
        _ text: String, keys: [String] = [], arguments: [String] = [], random: UInt64 = 0,
        slice: Int = .max, on machine: inout LuaMachine,
        answer: ([String]) -> LuaReply = { _ in .status(Array("OK".utf8)) }
    ) {
        do throws(LuaSyntaxError) {
            machine.start(
                try LuaScript(Array(text.utf8)), keys: keys.map { Array($0.utf8) },
                arguments: arguments.map { Array($0.utf8) }, random: random)
        } catch {
            reply = .error(error.message)
            return
        }
        while true {
            switch machine.run(steps: slice) {
            case .call(let command):
                let words = command.map { String(decoding: $0, as: UTF8.self) }
                commands.append(words.joined(separator: " "))
                machine.answer(answer(words))
            case .log(_, let text): log.append(String(decoding: text, as: UTF8.self))
            case .mayCall: machine.answer(.boolean(true))
            case .paused: pauses += 1
            case .finished(let reply):
                self.reply = reply
                return
            }
        }
    }
}

/// The reply of a script; text where it is text.
func run(_ text: String, keys: [String] = [], arguments: [String] = []) -> String {
    describe(ScriptRun(text, keys: keys, arguments: arguments).reply)
}

/// A reply in one line: `1`, `"text"`, `+OK`, `-ERR …`, `nil`, `[…]`.
func describe(_ reply: LuaReply) -> String {
    func text(_ bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }
    func list(_ items: [LuaReply]) -> String { items.map(describe).joined(separator: " ") }
    return switch reply {
    case .integer(let integer): "\(integer)"
    case .bulk(let bytes): "\"\(text(bytes))\""
    case .null: "nil"
    case .status(let bytes): "+\(text(bytes))"
    case .error(let bytes): "-\(text(bytes))"
    case .array(let items): "[\(list(items))]"
    case .map(let items): "%[\(list(items))]"
    case .set(let items): "~[\(list(items))]"
    case .double(let number): ",\(number)"
    case .boolean(let truth): "#\(truth)"
    case .bigNumber(let digits): "(\(text(digits))"
    case .verbatim(let format, let bytes): "=\(text(format)):\(text(bytes))"
    }
}
