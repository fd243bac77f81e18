// SPDX-License-Identifier: Apache-2.0

internal import SwiftRaftNumerics

enum RedisFunction: UInt8, CaseIterable {
    case call, pcall, log, setresp, sha1hex, errorReply, statusReply, setRepl, aclCheckCmd,
        replicateCommands, breakpoint, debug

    static let constants = [
        ("LOG_DEBUG", 0), ("LOG_VERBOSE", 1), ("LOG_NOTICE", 2), ("LOG_WARNING", 3),
        ("REPL_NONE", 0), ("REPL_AOF", 1), ("REPL_SLAVE", 2), ("REPL_REPLICA", 2), ("REPL_ALL", 3),
        ("REDIS_VERSION_NUM", 0x07_000F),
    ]
}

extension LuaMachine {
    mutating func redis(_ function: RedisFunction, _ call: Call) throws(Fault) -> Outcome {
        switch function {
        case .call, .pcall, .aclCheckCmd:
            guard let command = try command(call) else {
                let message =
                    call.count == 0
                    ? "Please specify at least one argument for this redis lib call"
                    : "Lua redis lib command arguments must be strings or integers"
                let error = try errorTable(Array("ERR \(message)".utf8))
                if function != .pcall { throw .error(error) }
                return try one(error)
            }
            request = (call.then, function != .pcall)
            return .question(function == .aclCheckCmd ? .mayCall(command) : .call(command))
        case .log:
            guard call.count >= 2 else {
                throw try raised("redis.log() requires two arguments or more.")
            }
            guard let level = try number(argument(call, 1)) else {
                throw try raised("First argument must be a number (log level).")
            }
            guard level >= 0, level < 4 else {
                throw try raised(hasRedis8Libraries ? "Invalid log level." : "Invalid debug level.")
            }
            var message: [UInt8] = []
            for index in 2...call.count {
                let value = argument(call, index)
                guard value.isString || value.isNumber else { continue }
                try surcharge(30)
                message += try (index > 2 ? [32] : []) + chargedText(of: value)
                guard message.count <= limits.memory else { throw .outOfMemory }
            }
            stepsLeft -= 200 + message.count / 4
            return .notice(.log(level: Int(level), message))
        case .setresp:
            guard call.count == 1 else {
                throw try raised("redis.setresp() requires one argument.")
            }
            guard let version = try number(argument(call, 1)), version == 2 || version == 3 else {
                throw try raised("RESP version must be 2 or 3.")
            }
            protocolVersion = Int(version)
            return .results(0)
        case .sha1hex:
            guard call.count == 1 else { throw try raised("wrong number of arguments") }
            let value = argument(call, 1)
            let bytes = value.isString || value.isNumber ? try chargedText(of: value) : []
            try prepay(100 + bytes.count)
            return try one(heap.string(SHA1.hex(bytes)))
        case .errorReply, .statusReply:
            guard call.count == 1, argument(call, 1).isString else {
                return try one(errorTable(Array("ERR wrong number or type of arguments".utf8)))
            }
            let text = heap.bytes(of: argument(call, 1)).array
            try prepay(text.count / 2)
            guard function == .errorReply else { return try one(table("ok", argument(call, 1))) }
            let message = text.first == ASCII.minus ? Array(text.dropFirst()) : text
            let hasCode = message.contains(UInt8(ascii: " "))
            return try one(errorTable((hasCode ? [] : Array("ERR ".utf8)) + message))
        case .setRepl:
            guard call.count == 1 else {
                throw try raised(
                    "redis.set_repl() requires \(hasRedis8Libraries ? "one argument" : "two arguments")."
                )
            }
            // All that a script writes is in the log already.
            guard let flags = try number(argument(call, 1)), (0..<4).contains(flags) else {
                throw try raised(
                    "Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.")
            }
            return .results(0)
        case .replicateCommands: return try one(.true)
        case .breakpoint: return try one(.false)
        case .debug: return .results(0)
        }
    }

    private mutating func raised(_ message: String) throws(Fault) -> Fault {
        .error(try errorTable(Array("ERR \(message)".utf8)))
    }

    /// `{[name] = value}`
    private mutating func table(_ name: String, _ value: Value) throws(Fault) -> Value {
        let table = try heap.table()
        try heap.set(table, name, value)
        return table
    }

    private mutating func errorTable(_ message: [UInt8]) throws(Fault) -> Value {
        stepsLeft -= 20
        return try table("err", heap.string(message))
    }

    /// A command and its arguments; nothing if there is none, or if they are neither text nor numbers.
    private mutating func command(_ call: Call) throws(Fault) -> LuaWords? {
        guard call.count > 0 else { return nil }
        if !isKnownUniquelyReferenced(&spareWords) { spareWords = LuaWords.Storage() }
        let command: LuaWords.Storage = spareWords
        defer { if !command.isSmall { spareWords = LuaWords.Storage() } }
        command.removeAll()
        var bytes = 0
        for index in 1...call.count {
            let value = argument(call, index)
            let start: Int = command.byteCount
            if value.isString {
                let word: ByteView = heap.bytes(of: value)
                if let array = heap.arena.shared.array(of: word) {
                    command.append(sharing: array)
                } else {
                    command.append(word)
                }
            } else if hasRedis8Libraries, let number = value.number, number.isFinite {
                try surcharge(value.integer == nil ? 150 : 20)
                if abs(number) <= 0x1p53, let whole = Int64(exactly: number) {
                    command.append(whole)
                } else {
                    command.append(Array(DoubleText.text(of: number).utf8))
                }
            } else if value.isNumber {
                discardOutput()
                try write(value.double, precision: 17)
                command.append(output.view)
            } else {
                return nil
            }
            let length: Int = command.byteCount - start
            bytes += length + 16
            // Charged here too, because a later argument may be refused.
            try surcharge(10 + length / 16)
            // The same long string may be there many times.
            if bytes > limits.memory { throw .outOfMemory }
        }
        stepsLeft -= bytes / 16
        return LuaWords(command)
    }

    // MARK: Replies

    private static let deepest = 100

    /// What a command's reply is to the script.
    mutating func value(of reply: LuaReply, depth: Int = 0) throws(Fault) -> Value {
        guard depth < Self.deepest else { throw limitFault("reply nested too deeply") }
        stepsLeft -= 5
        switch reply {
        case .integer(let integer): return Value(Double(integer))
        case .bulk(let bytes):
            stepsLeft -= bytes.count / 8
            return try heap.string(bytes)
        case .null: return protocolVersion == 2 ? .false : .nil
        case .status(let text): return try table("ok", heap.string(text))
        case .error(let message): return try errorTable(message)
        case .array(let items):
            let table = try makeTable(positions: items.count, keys: 0)
            for (index, item) in items.enumerated() {
                try heap.set(table, at: index + 1, value(of: item, depth: depth + 1))
            }
            return table
        case .map(let items):
            let map = try heap.table()
            for index in stride(from: 0, to: items.count - 1, by: 2) {
                let key = try value(of: items[index], depth: depth + 1)
                try store(map, key, value(of: items[index + 1], depth: depth + 1))
            }
            return try table("map", map)
        case .set(let items):
            let set = try heap.table()
            for item in items { try store(set, value(of: item, depth: depth + 1), .true) }
            return try table("set", set)
        case .double(let number): return try table("double", Value(foreign: number))
        case .boolean(let truth): return Value(truth)
        case .bigNumber(let digits): return try table("big_number", heap.string(digits))
        case .verbatim(let format, let text):
            let inner = try table("string", heap.string(text))
            try heap.set(inner, "format", heap.string(format))
            return try table("verbatim_string", inner)
        }
    }

    /// What the client is told of the script's result.
    mutating func reply(of value: Value) -> LuaReply {
        var room = limits.memory
        do throws(Fault) {
            return try reply(of: value, depth: 0, &room)
        } catch {
            if case .outOfSteps = error { return limitReply(heap.budget.revision.stepLimitError) }
            let message = room < 0 ? "reply of script is too large" : "reached lua stack limit"
            let text: [UInt8] = Array("ERR \(message)".utf8)
            // Redis allows more levels, but it too fails for a table that contains itself.
            let isCyclic: Bool = room >= 0 && Set(replyPath).count < replyPath.count
            return isCyclic ? .error(text) : limitReply(text)
        }
    }

    private mutating func reply(
        of value: Value, depth: Int, _ room: inout Int
    ) throws(Fault) -> LuaReply {
        room -= revision >= .largeScripts ? 48 : 16
        guard depth < Self.deepest, room >= 0 else { throw .outOfMemory }
        try surcharge(10)
        switch value.kind {
        case .string:
            room -= heap.bytes(of: value).count
            try surcharge(heap.bytes(of: value).count / 8)
            let bytes: ByteView = heap.bytes(of: value)
            return .bulk(heap.arena.shared.array(of: bytes) ?? bytes.array)
        case .number: return .integer(Int64(exactly: value.double.rounded(.towardZero)) ?? .min)
        case .boolean:
            if protocolVersion == 3 { return .boolean(value.isTrue) }
            return value.isTrue ? .integer(1) : .null
        case .nil, .null, .closure, .native, .coroutine, .cell: return .null
        case .table: break
        }
        replyPath.removeLast(replyPath.count - depth)
        replyPath.append(value.index)
        if heap.tables[value.index].isList { return try list(value, depth: depth, &room) }
        func field(_ name: String) throws(Fault) -> Value {
            try surcharge(8)
            return heap.get(value, try heap.string(name))
        }
        func line(_ text: Value) throws(Fault) -> [UInt8] {
            try surcharge(heap.bytes(of: text).count / 4)
            room -= heap.bytes(of: text).count
            return heap.bytes(of: text).array.map { $0 == 10 || $0 == 13 ? 32 : $0 }
        }
        // One look at a time, in the order in which Redis does it.
        let error = try field("err")
        if error.isString { return .error(try line(error)) }
        let status = try field("ok")
        if status.isString { return .status(try line(status)) }
        if let number = try field("double").number {
            return .double(heap.budget.revision.portable(number))
        }
        let digits = try field("big_number")
        if digits.isString { return .bigNumber(try line(digits)) }
        let verbatim = try field("verbatim_string")
        if verbatim.isTable {
            let format = heap.get(verbatim, try heap.string("format"))
            let text = heap.get(verbatim, try heap.string("string"))
            if format.isString, text.isString {
                let count = heap.bytes(of: format).count + heap.bytes(of: text).count
                room -= count
                try surcharge(count / 4)
                return .verbatim(format: heap.bytes(of: format).array, heap.bytes(of: text).array)
            }
        }
        for (name, isMap) in [("map", true), ("set", false)] {
            let table = try field(name)
            guard table.isTable else { continue }
            var items: [LuaReply] = []
            var key = Value.nil
            while let entry = try next(table, key) {
                key = entry.key
                items.append(try reply(of: key, depth: depth + 1, &room))
                if isMap { items.append(try reply(of: entry.value, depth: depth + 1, &room)) }
            }
            return isMap ? .map(items) : .set(items)
        }
        return try list(value, depth: depth, &room)
    }

    private mutating func list(
        _ value: Value, depth: Int, _ room: inout Int
    ) throws(Fault) -> LuaReply {
        var items: [LuaReply] = []
        while true {
            let item = heap.get(value, Value(items.count + 1))
            if item.isNil { return .array(items) }
            items.append(try reply(of: item, depth: depth + 1, &room))
        }
    }
}
