// SPDX-License-Identifier: Apache-2.0

enum JSONFunction: UInt8, CaseIterable {
    case encode, decode, encodeSparseArray, encodeMaxDepth, decodeMaxDepth, encodeNumberPrecision,
        encodeKeepBuffer, encodeInvalidNumbers, decodeInvalidNumbers, new
}

/// What a script has asked of `cjson`; the next one begins anew.
struct JSONOptions {
    var convertsSparseArrays = false
    var sparseRatio = 2
    var sparseSafe = 10
    var encodeDepth = 1000
    var decodeDepth = 1000
    var precision = 14
    var encodesInvalidNumbers = false
    var decodesInvalidNumbers = true
    /// True if decoded arrays get a metatable, so that an empty one is encoded as `[]` again.
    var marksArrays = false
}

extension LuaMachine {
    mutating func json(_ function: JSONFunction, _ call: Call) throws(Fault) -> Outcome {
        switch function {
        case .encode:
            guard call.count == 1 else { throw argumentFault(call, 1, "expected 1 argument") }
            try beginOutput(0)
            try encode(argument(call, 1), depth: 0)
            return try finishOutput()
        case .decode:
            guard call.count == 1 else { throw argumentFault(call, 1, "expected 1 argument") }
            let text = try stringArgument(call, 1)
            if text.count >= 2, text[0] == 0 || text[1] == 0 {
                throw fault("JSON parser does not support UTF-16 or UTF-32")
            }
            try prepay(text.count * 3)
            var reader = JSONReader(
                text: text, takesInvalidNumbers: jsonOptions.decodesInvalidNumbers)
            let token = reader.next(&output)
            let value = try decode(token, &reader, depth: 0)
            let end = reader.next(&output)
            guard end == .end else { throw unexpected(end, "the end", reader) }
            return try one(value)
        case .encodeSparseArray:
            if call.count > 0 { jsonOptions.convertsSparseArrays = argument(call, 1).isTrue }
            jsonOptions.sparseRatio = try option(call, 2, jsonOptions.sparseRatio, 0...Int.max)
            jsonOptions.sparseSafe = try option(call, 3, jsonOptions.sparseSafe, 0...Int.max)
            try push(Value(jsonOptions.convertsSparseArrays))
            try push(Value(jsonOptions.sparseRatio))
            try push(Value(jsonOptions.sparseSafe))
            return .results(3)
        case .encodeMaxDepth:
            jsonOptions.encodeDepth = try option(call, 1, jsonOptions.encodeDepth, 1...1000)
            return try one(Value(jsonOptions.encodeDepth))
        case .decodeMaxDepth:
            jsonOptions.decodeDepth = try option(call, 1, jsonOptions.decodeDepth, 1...1000)
            return try one(Value(jsonOptions.decodeDepth))
        case .encodeNumberPrecision:
            jsonOptions.precision = try option(call, 1, jsonOptions.precision, 1...16)
            return try one(Value(jsonOptions.precision))
        case .encodeKeepBuffer: return try one(.true)
        case .encodeInvalidNumbers:
            if call.count > 0 { jsonOptions.encodesInvalidNumbers = argument(call, 1).isTrue }
            return try one(Value(jsonOptions.encodesInvalidNumbers))
        case .decodeInvalidNumbers:
            if call.count > 0 { jsonOptions.decodesInvalidNumbers = argument(call, 1).isTrue }
            return try one(Value(jsonOptions.decodesInvalidNumbers))
        case .new: return try one(heap.get(world.globals, heap.string("cjson")))
        }
    }

    private mutating func option(
        _ call: Call, _ index: Int, _ present: Int, _ range: ClosedRange<Int>
    ) throws(Fault) -> Int {
        let value = try integerArgument(call, index, default: present)
        guard range.contains(value) else {
            throw argumentFault(
                call, index, "expected integer between \(range.lowerBound) and \(range.upperBound)")
        }
        return value
    }

    // MARK: Encoding

    private mutating func unencodable(_ value: Value, _ reason: String) -> Fault {
        fault("Cannot serialise \(value.typeName): \(reason)")
    }

    private mutating func encode(_ value: Value, depth: Int) throws(Fault) {
        try spend(15)
        try reserveOutput(32)
        switch value.kind {
        case .string: try encodeString(heap.bytes(of: value))
        case .number: try encodeNumber(value)
        case .boolean: output.append(value.isTrue ? "true" : "false")
        case .nil, .null: output.append("null")
        case .table:
            guard depth < jsonOptions.encodeDepth else {
                throw fault("Cannot serialise, excessive nesting (\(depth + 1))")
            }
            let length: Int? = try arrayLength(value)
            if length == 0, isMarkedAsArray(value) { return output.append("[]") }
            guard let count = length, count > 0 else {
                return try encodeObject(value, depth: depth + 1)
            }
            for position in 1...count {
                output.append(UInt8(ascii: position == 1 ? "[" : ","))
                try encode(heap.get(value, Value(position)), depth: depth + 1)
            }
            output.append(UInt8(ascii: "]"))
        case .closure, .native, .coroutine, .cell: throw unencodable(value, "type not supported")
        }
    }

    private func isMarkedAsArray(_ table: Value) -> Bool {
        let metatable: Value = heap.tables[table.index].metatable
        return hasRedis8Libraries && metatable.isTable
            && heap.get(metatable, world.arrayMark).isTrue
    }

    /// The largest key, if the table is to be an array.
    private mutating func arrayLength(_ table: Value) throws(Fault) -> Int? {
        try surcharge(heap.tables[table.index].slots / 4)
        guard let (count, largest) = heap.tables[table.index].positions() else { return nil }
        try spend(count)
        let (most, overflows) = count.multipliedReportingOverflow(by: jsonOptions.sparseRatio)
        if jsonOptions.sparseRatio > 0, !overflows, largest > most, largest > jsonOptions.sparseSafe
        {
            guard jsonOptions.convertsSparseArrays else {
                throw unencodable(table, "excessively sparse array")
            }
            return nil
        }
        return largest
    }

    private mutating func encodeObject(_ table: Value, depth: Int) throws(Fault) {
        output.append(UInt8(ascii: "{"))
        var key = Value.nil
        while let entry = try next(table, key) {
            try spend(5)
            if !key.isNil { output.append(UInt8(ascii: ",")) }
            key = entry.key
            if key.isString {
                try encodeString(heap.bytes(of: key))
            } else if key.isNumber {
                output.append(UInt8(ascii: "\""))
                try encodeNumber(key)
                output.append(UInt8(ascii: "\""))
            } else {
                throw unencodable(key, "table key must be a number or string")
            }
            output.append(UInt8(ascii: ":"))
            try encode(entry.value, depth: depth)
        }
        output.append(UInt8(ascii: "}"))
    }

    private mutating func encodeNumber(_ value: Value) throws(Fault) {
        if !value.double.isFinite {
            guard jsonOptions.encodesInvalidNumbers else {
                throw unencodable(value, "must not be NaN or Inf")
            }
            if value.double.isNaN { return output.append("nan") }
        }
        try write(value.double, precision: jsonOptions.precision)
    }

    @inline(__always)
    private static func needsNoEscape(_ byte: UInt8) -> Bool {
        byte >= 32 && byte != 127 && byte != UInt8(ascii: "\"") && byte != ASCII.backslash
            && byte != UInt8(ascii: "/")
    }

    private mutating func encodeString(_ text: ByteView) throws(Fault) {
        try reserveOutput(text.count * 6 + 2)
        try prepay(text.count / 4)
        output.append(UInt8(ascii: "\""))
        var plain: Int = 0
        while plain < text.count, Self.needsNoEscape(text[plain]) { plain += 1 }
        output.append(text[0..<plain])
        for index in plain..<text.count {
            let byte = text[index]
            switch byte {
            case UInt8(ascii: "\""), ASCII.backslash, UInt8(ascii: "/"):
                output.append(ASCII.backslash)
                output.append(byte)
            case 8: output.append("\\b")
            case 9: output.append("\\t")
            case 10: output.append("\\n")
            case 12: output.append("\\f")
            case 13: output.append("\\r")
            case 0..<32, 127:
                try surcharge(2)
                output.append(ASCII.backslash)
                output.append(UInt8(ascii: "u"))
                output.append(UInt8(ascii: "0"))
                output.append(UInt8(ascii: "0"))
                output.append(ASCII.hexDigit(byte >> 4))
                output.append(ASCII.hexDigit(byte & 15))
            case _: output.append(byte)
            }
        }
        output.append(UInt8(ascii: "\""))
    }

    // MARK: Decoding

    private mutating func unexpected(
        _ token: JSONReader.Token, _ expected: String, _ reader: JSONReader
    ) -> Fault {
        fault("Expected \(expected) but found \(token.name) at character \(reader.start + 1)")
    }

    private mutating func decode(
        _ token: JSONReader.Token, _ reader: inout JSONReader, depth: Int
    ) throws(Fault) -> Value {
        switch token {
        case .string: return try heap.prepaidString(output.view)
        case .number(let number): return Value(foreign: number)
        case .boolean(let truth): return Value(truth)
        case .null: return .null
        case .openObject, .openArray:
            guard depth < jsonOptions.decodeDepth else {
                throw fault(
                    "Found too many nested data structures (\(depth + 1)) at character \(reader.index)"
                )
            }
            let table = try heap.table()
            if token == .openObject {
                try decodeObject(into: table, &reader, depth: depth + 1)
            } else {
                try decodeArray(into: table, &reader, depth: depth + 1)
                if jsonOptions.marksArrays {
                    heap.tables[table.index].metatable = world.arrayMetatable
                }
            }
            return table
        case .closeObject, .closeArray, .colon, .comma, .end, .wrong:
            throw unexpected(token, "value", reader)
        }
    }

    private mutating func decodeObject(
        into table: Value, _ reader: inout JSONReader, depth: Int
    ) throws(Fault) {
        var token = reader.next(&output)
        if token == .closeObject { return }
        while true {
            guard token == .string else { throw unexpected(token, "object key string", reader) }
            let key = try heap.prepaidString(output.view)
            token = reader.next(&output)
            guard token == .colon else { throw unexpected(token, "colon", reader) }
            token = reader.next(&output)
            try heap.set(table, key, decode(token, &reader, depth: depth))
            token = reader.next(&output)
            if token == .closeObject { return }
            guard token == .comma else { throw unexpected(token, "comma or object end", reader) }
            token = reader.next(&output)
        }
    }

    private mutating func decodeArray(
        into table: Value, _ reader: inout JSONReader, depth: Int
    ) throws(Fault) {
        var token = reader.next(&output)
        if token == .closeArray { return }
        var position = 1
        while true {
            try heap.set(table, at: position, decode(token, &reader, depth: depth))
            position += 1
            token = reader.next(&output)
            if token == .closeArray { return }
            guard token == .comma else { throw unexpected(token, "comma or array end", reader) }
            token = reader.next(&output)
        }
    }
}
